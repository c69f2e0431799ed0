//! Keeps a forgotten `--type` from publishing the records of a private type.

use std::{iter, time::Duration};

use minidlt_client::{ClientError, NodeClient};
use minidlt_import::{RecordError, Records};
use minidlt_wire::ListedRecordType;
use serde_json::Value;

use super::flags::Submit;

const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);

impl Submit {
    /// Refuses untyped public records if the first resembles a private type. A failed lookup
    /// refuses nothing.
    pub async fn check_untyped(
        &self,
        mut records: Records,
        is_stream: bool,
        node: Option<&NodeClient>,
    ) -> Result<Records, ClientError> {
        let Some(node) = node.filter(|_| self.record_type.is_none() && !self.allows_private())
        else {
            return Ok(records);
        };
        let Ok(types) = node.within(LOOKUP_TIMEOUT, node.record_types()).await else {
            return Ok(records);
        };
        let file = self.file.display().to_string();
        let check = move || -> Result<Records, RecordError> {
            let Some(first) = records.next() else { return Ok(Box::new(iter::empty())) };
            if let Ok(record) = &first
                && let Some(ListedRecordType { name, .. }) =
                    types.iter().find(|of| resembles(&record.value, of))
            {
                let what = format!(
                    "these look like records of the private type {name}; add --type {name}, or \
                     --force to publish them permanently"
                );
                return Err(RecordError::Unclear { file, what });
            }
            Ok(Box::new(iter::once(first).chain(records)))
        };
        if !is_stream {
            return Ok(check()?);
        }
        // Waiting here for the first line of a pipe would block Ctrl-C.
        let refused = |error: RecordError| -> Records { Box::new(iter::once(Err(error))) };
        Ok(Box::new(
            iter::once_with(check).flat_map(move |checked| checked.unwrap_or_else(refused)),
        ))
    }
}

/// Whether a record has the key of an active private type, and one of its holder fields if it has
/// any.
fn resembles(record: &Value, of: &ListedRecordType) -> bool {
    let Some(rules) = of.keyed.as_ref().filter(|_| of.standing.is_active()) else { return false };
    let Some(privacy) = &rules.private else { return false };
    let has = |field: &str| {
        record.get(field).or(field.split('.').try_fold(record, |at, name| at.get(name))).is_some()
    };
    let has_holder =
        |pointer: &str| record.pointer(pointer).is_some() || has(&pointer[1..].replace('/', "."));
    rules.key.iter().all(|field| has(field))
        && (privacy.pointers().next().is_none() || privacy.pointers().any(has_holder))
}

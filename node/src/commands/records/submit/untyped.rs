//! Keeps a forgotten `--type` from publishing the records of a private type.

use std::iter;

use minidlt_client::{ClientError, NodeClient, submission::untyped::PrivateTypes};
use minidlt_import::{RecordError, Records};

use super::flags::Submit;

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
        let types = PrivateTypes::fetch(node).await;

        let file = self.file.display().to_string();
        let check = move || -> Result<Records, RecordError> {
            let Some(first) = records.next() else { return Ok(Box::new(iter::empty())) };
            if let Ok(record) = &first
                && let Some(name) = types.lookalike(&record.value)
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

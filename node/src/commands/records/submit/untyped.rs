//! Keeps a forgotten `--type` from publishing the records of a private type.

use std::{iter, time::Duration};

use minidlt_client::{ClientError, NodeClient, Session, submission::untyped::PrivateTypes};
use minidlt_import::{RecordError, Records};
use tokio::time::timeout;

use super::flags::Submit;

const LOOKUP_TIMEOUT: Duration = Duration::from_secs(10);

impl Submit {
    /// Makes [that check](Self::check_untyped) with any node that answers, for records that are not
    /// sent now.
    pub async fn check_unsent(
        &self,
        records: Records,
        is_stream: bool,
        session: &Session,
    ) -> Result<Records, ClientError> {
        if !self.may_lack_type() {
            return Ok(records);
        }

        // Records can be signed offline, so no node may be waited for long.
        let answering = timeout(LOOKUP_TIMEOUT, session.first_answering()).await;
        let node = answering.ok().and_then(Result::ok).map(|(node, _)| node);
        self.check_untyped(records, is_stream, node.as_ref()).await
    }

    fn may_lack_type(&self) -> bool {
        self.record_type.is_none() && !self.allows_private()
    }

    /// Refuses untyped public records if the first resembles a private type. A failed lookup
    /// refuses nothing.
    pub async fn check_untyped(
        &self,
        mut records: Records,
        is_stream: bool,
        node: Option<&NodeClient>,
    ) -> Result<Records, ClientError> {
        let Some(node) = node else { return Ok(records) };
        if !self.may_lack_type() {
            return Ok(records);
        }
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

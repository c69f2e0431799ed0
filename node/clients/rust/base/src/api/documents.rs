//! Documents: files that belong to public records. Any node gives them, and none is trusted.

use std::time::{Duration, Instant};

use minidlt_protocol::transaction::Operation;
use minidlt_wire::ProblemKind;
use tokio::time::sleep;

use super::attachments::AttachmentFile;
use crate::{error::ClientError, transport::node::NodeClient};

/// Limit: how long nodes are asked for a document, or for its receipt, while they are still getting
/// it.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(15);
const PAUSE: Duration = Duration::from_millis(300);

/// Names these files as the documents of an operation's records, or of its only edit.
pub fn attach(operation: &mut Operation, files: &[AttachmentFile]) -> Result<(), ClientError> {
    let documents = match operation {
        _ if files.is_empty() => return Ok(()),
        Operation::Record { documents, .. } => documents,
        Operation::Revise(edits) if edits.len() == 1 => &mut edits[0].documents,
        _ => {
            return Err(ClientError::Usage(
                "documents belong to records, or to a single keyed record".into(),
            ));
        }
    };
    *documents = AttachmentFile::named(files);
    Ok(())
}

/// Asks one node after another for a document. The error is `not-ready` only if each says that it
/// lacks it.
pub async fn from_any<T>(
    nodes: &[NodeClient],
    request: impl AsyncFn(&NodeClient) -> Result<T, ClientError>,
) -> Result<T, ClientError> {
    let began = Instant::now();
    loop {
        let mut lacking = None;
        let mut failure = None;
        let mut may_come = false;
        for node in nodes {
            match request(node).await {
                Ok(given) => return Ok(given),
                Err(error @ (ClientError::File { .. } | ClientError::Usage(_))) => {
                    return Err(error);
                }
                Err(error) if error.is(ProblemKind::NotReady) => {
                    (may_come, lacking) = (true, Some(error))
                }
                // A node may not have the block yet.
                Err(error) => {
                    (may_come, failure) = (may_come || error.is(ProblemKind::NotFound), Some(error))
                }
            }
        }
        if !may_come || began.elapsed() >= TIMEOUT {
            return Err(failure.or(lacking).unwrap_or_else(ClientError::no_node));
        }
        sleep(PAUSE).await;
    }
}

//! Commits what the load needs to be there, such as a contract or a record type.

use std::time::{Duration, Instant};

use minidlt_client_base::{
    NodeClient,
    changes::{decide, result_of},
    time::now,
};
use minidlt_protocol::{
    state::ExecutionResult,
    transaction::{Operation, TransactionBytes},
    types::{Hash, Height},
};
use tokio::time::sleep;

use super::{error::BenchError, users::Users};

/// How long the bench waits for the next block of a node that is behind. Then it goes on without
/// that node.
const BEHIND: Duration = Duration::from_secs(30);
const PAUSE: Duration = Duration::from_millis(50);

/// Commits a transaction that must succeed, and waits until the author's nodes have its block.
pub async fn commit(
    users: &mut Users,
    by: &[String],
    operation: Operation,
    what: &str,
) -> Result<(), BenchError> {
    let (id, bytes) = users.sign(by, operation, now())?;
    let nodes = users.session(by)?.nodes;
    // The previous transaction may have gone to another organisation's node.
    all_reach(&nodes, users.height).await;
    users.height = succeed(&nodes, &id, &bytes, what).await?;
    all_reach(&nodes, users.height).await;
    Ok(())
}

/// Submits a transaction that must succeed. Returns the height of its block.
pub async fn succeed(
    nodes: &[NodeClient],
    id: &Hash,
    bytes: &TransactionBytes,
    what: &str,
) -> Result<Height, BenchError> {
    match result_of(decide(nodes, id, bytes).await?) {
        Ok((height, ExecutionResult::Ok | ExecutionResult::Returned(_))) => Ok(height),
        Ok((_, ExecutionResult::Failed { reason })) | Err(reason) => {
            Err(BenchError::Preparing { what: what.to_owned(), reason })
        }
    }
}

/// Waits until the nodes that answer have the block at this height. A quorum needs no slow node, so
/// after a long load one may be minutes behind.
pub async fn all_reach(nodes: &[NodeClient], height: Height) {
    for node in nodes {
        let mut reached = Height::GENESIS;
        let mut since = Instant::now();
        while let Ok(status) = node.status().await
            && status.height < height
            && since.elapsed() < BEHIND
        {
            if status.height > reached {
                reached = status.height;
                since = Instant::now();
            }
            sleep(PAUSE).await;
        }
    }
}

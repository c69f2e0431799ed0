//! Messages to and from the Store.

use std::sync::Arc;

use actix::Message;
use minidlt_protocol::{
    block::{DecidedBlock, Head},
    registry::Registry,
};

/// Executes a decided block and commits it, in one synced write. The answer means that the block is
/// on disk: a Store that cannot write stops the process.
#[derive(Debug, Clone, Message)]
#[rtype(result = "CommittedBlock")]
pub struct Commit(pub Arc<DecidedBlock>);

/// Writes what is only in the write-ahead log of the database to its tables, so that the next start
/// need not do it.
#[derive(Debug, Clone, Copy, Message)]
#[rtype(result = "()")]
pub struct Flush;

/// The answer to `Commit`: the block is on disk.
#[derive(Debug, Clone, Message)]
#[rtype(result = "()")]
pub struct CommittedBlock {
    pub head: Head,
    pub block: Arc<DecidedBlock>,
    /// The registry after the block.
    pub registry: Arc<Registry>,
}

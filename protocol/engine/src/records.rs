//! Reading committed records, which a contract may do.

use std::sync::Arc;

use minidlt_core::types::{Hash, Height, Timestamp};
use minidlt_rules::transaction::TransactionBytes;
use minidlt_state::{Empty, Memory, StateError, StateReader};

/// A committed transaction and its position in the chain.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CommittedTransaction {
    pub height: Height,
    /// The position in its block, from 0.
    pub position: u64,
    /// The time of its block.
    pub created: Timestamp,
    pub transaction: TransactionBytes,
    /// Whether it took effect.
    pub is_ok: bool,
}

/// Reads the state and the committed transactions from a snapshot of a store.
pub trait RecordReader: StateReader {
    /// A committed transaction. `None` if there is none with this id, or if this reader has no blocks.
    fn committed(&self, id: &Hash) -> Result<Option<CommittedTransaction>, StateError>;
}

impl<R: RecordReader + ?Sized> RecordReader for Arc<R> {
    fn committed(&self, id: &Hash) -> Result<Option<CommittedTransaction>, StateError> {
        (**self).committed(id)
    }
}

impl RecordReader for Memory {
    fn committed(&self, _: &Hash) -> Result<Option<CommittedTransaction>, StateError> {
        Ok(None)
    }
}

impl RecordReader for Empty {
    fn committed(&self, _: &Hash) -> Result<Option<CommittedTransaction>, StateError> {
        Ok(None)
    }
}

//! Reading committed records, which a contract may do.

use std::sync::Arc;

use minidlt_core::types::{Hash, Height, Timestamp};
use minidlt_rules::{
    private::{ID_PREFIX_BYTES, PrivateRecord},
    transaction::{TransactionBytes, private_record},
};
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
    /// A committed transaction. `None` if there is none with this id, or if this reader has no
    /// blocks.
    fn committed(&self, id: &Hash) -> Result<Option<CommittedTransaction>, StateError>;
    /// The id of the committed transaction that begins with these bytes. They are too many for two
    /// to share them.
    fn id_with_prefix(&self, prefix: &[u8]) -> Result<Option<Hash>, StateError>;

    /// The private record with this id, and its transaction. This decodes a whole batch.
    fn private_record(
        &self,
        id: &Hash,
    ) -> Result<Option<(PrivateRecord, CommittedTransaction)>, StateError> {
        let Some(transaction) = self.id_with_prefix(&id.as_bytes()[..ID_PREFIX_BYTES])? else {
            return Ok(None);
        };
        let found = self.committed(&transaction)?;
        Ok(found.and_then(|found| {
            Some((private_record((transaction, &found.transaction), id)?, found))
        }))
    }
}

impl<R: RecordReader + ?Sized> RecordReader for Arc<R> {
    fn committed(&self, id: &Hash) -> Result<Option<CommittedTransaction>, StateError> {
        (**self).committed(id)
    }

    fn id_with_prefix(&self, prefix: &[u8]) -> Result<Option<Hash>, StateError> {
        (**self).id_with_prefix(prefix)
    }
}

impl RecordReader for Memory {
    fn committed(&self, _: &Hash) -> Result<Option<CommittedTransaction>, StateError> {
        Ok(None)
    }

    fn id_with_prefix(&self, _: &[u8]) -> Result<Option<Hash>, StateError> {
        Ok(None)
    }
}

impl RecordReader for Empty {
    fn committed(&self, _: &Hash) -> Result<Option<CommittedTransaction>, StateError> {
        Ok(None)
    }

    fn id_with_prefix(&self, _: &[u8]) -> Result<Option<Hash>, StateError> {
        Ok(None)
    }
}

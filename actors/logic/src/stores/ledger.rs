//! The committed blocks, and the state after them.

use std::{collections::BTreeMap, sync::Arc};

use minidlt_protocol::{
    block::{Block, DecidedBlock, Head},
    contract::SharedReader,
    inventory::{Commitment, ContentKind, InventoryChange},
    keyed::Moment,
    private::PrivateRecord,
    state::ExecutionResult,
    transaction::{Body, SignedTransaction, TransactionBytes, open},
    types::{Hash, Height, Name},
};

use super::error::ReadError;

pub trait LedgerStore {
    fn head(&self) -> Head;
    /// The tables of the state, from which keyed records are read.
    fn state(&self) -> SharedReader;
    /// The version of the state after a block.
    fn state_version(&self, height: Height) -> Result<u64, ReadError>;
    /// The values that a key of the state has had, the oldest first. At most `limit` changes count.
    fn values_of(&self, key: &[u8], limit: usize) -> Result<Vec<Vec<u8>>, ReadError>;

    /// A block from height 1 on.
    fn block(&self, height: Height) -> Result<Option<Block>, ReadError>;
    /// A block as it was committed, if it is one of the latest and still in memory.
    fn recent(&self, height: Height) -> Option<Arc<DecidedBlock>>;
    /// The hash of a block from height 1 on.
    fn block_hash(&self, height: Height) -> Result<Option<Hash>, ReadError>;
    /// The id of the network for which a block was signed.
    fn network_at(&self, height: Height) -> Hash;
    /// The end of a block that exists.
    fn moment(&self, height: Height) -> Result<Moment, ReadError>;

    fn locate(&self, id: &Hash) -> Result<Option<Inclusion>, ReadError>;
    fn transaction(&self, id: &Hash) -> Result<Option<(Inclusion, TransactionBytes)>, ReadError>;
    fn private_record(&self, id: &Hash) -> Result<Option<CommittedPrivate>, ReadError>;

    /// Which of these transactions are committed.
    fn contain(&self, ids: &[Hash]) -> Result<Vec<bool>, ReadError> {
        ids.iter().map(|id| Ok(self.locate(id)?.is_some())).collect()
    }
}

/// Decodes a committed transaction.
pub fn open_stored(
    id: &Hash,
    bytes: &TransactionBytes,
) -> Result<(SignedTransaction, Body), ReadError> {
    open(bytes.as_slice()).map_err(|error| ReadError(format!("transaction {id}: {error}")))
}

/// The place and the result of a committed transaction.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Inclusion {
    pub height: Height,
    /// Its position in the block, from 0.
    pub position: usize,
    pub outcome: ExecutionResult,
}

/// A private record on the ledger, or the extract of a decision.
#[derive(Clone)]
pub struct CommittedPrivate {
    pub transaction: Hash,
    /// The organisation of its author.
    pub by: Name,
    /// Whether the transaction took effect.
    pub is_ok: bool,
    pub kind: ContentKind,
    pub record: PrivateRecord,
}

impl CommittedPrivate {
    /// Returns the private records of a stored transaction, by their ids.
    pub fn all(
        transaction: Hash,
        (inclusion, bytes): (Inclusion, TransactionBytes),
    ) -> Result<BTreeMap<Hash, Self>, ReadError> {
        let (_, body) = open_stored(&transaction, &bytes)?;
        let is_ok = inclusion.outcome.is_ok();
        let changes = InventoryChange::of_body(transaction, &body, is_ok);
        Ok(Self::among(changes, transaction, &body.author.organisation, is_ok))
    }

    /// The same for these changes of a transaction, whose author is of the organisation `by`.
    pub fn among(
        changes: Vec<InventoryChange<'_>>,
        transaction: Hash,
        by: &Name,
        is_ok: bool,
    ) -> BTreeMap<Hash, Self> {
        let committed = |change| match change {
            InventoryChange::Store(Commitment { id, kind, record })
            | InventoryChange::Discard(Commitment { id, kind, record }) => Some((
                id,
                Self { transaction, by: by.clone(), is_ok, kind, record: record.into_owned() },
            )),
            InventoryChange::Share(_) | InventoryChange::Purge(_) => None,
        };
        changes.into_iter().filter_map(committed).collect()
    }
}

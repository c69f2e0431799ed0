//! The state of the ledger: keys and values in a Jellyfish Merkle tree, whose root each header
//! certifies.
//!
//! Keys are visible ASCII. Any ICS-23 verifier can check proofs of the state. Reading and writing
//! go through a [`StateReader`], so that the same code runs over a node's database and over memory.
//! What the entries mean is decided in the crates above. Records with a key lie in a second tree,
//! and keep their earlier revisions by themselves: of them, only the latest version can be read.

#![forbid(unsafe_code)]

mod checksum;
mod current;
mod memory;
mod past;
mod prefetch;
mod row;
mod tree;

use std::{collections::BTreeMap, sync::Arc};

use minidlt_core::types::Hash;
use thiserror::Error;

pub use self::{
    checksum::{verify_checksum, with_checksum},
    current::{StateRow, for_each_with_prefix, range, value},
    memory::Memory,
    past::{rebuild, versions_of},
    prefetch::Prefetch,
    row::{encode as encode_row, version_of},
    tree::{
        NOTHING, RECORDS, RECORDS_ROOT, REVISIONS, RecordPath, Stale, StateUpdate, is_of_records,
        leaf_version, proof_from, prove, siblings, specification, stale, stale_with, update,
        update_replacing, written,
    },
};

/// Entries of the state to write. `None` removes an entry.
pub type Writes = BTreeMap<Vec<u8>, Option<Vec<u8>>>;

/// The tables of the state in a node's store. Every value ends with a checksum.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Table {
    /// The tree without its leaves.
    Pages,
    /// The keys and values that each version wrote.
    Leaves,
    /// Every key that ever had a value, in order, with its latest value.
    Current,
}

/// A key and its value.
pub type Entry = (Vec<u8>, Vec<u8>);

/// Reads the state from a snapshot of a store.
pub trait StateReader {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StateError>;
    /// The first entries from `from` (included) to `to` (excluded), ordered by key, at most
    /// `limit`.
    fn range(
        &self,
        table: Table,
        from: &[u8],
        to: &[u8],
        limit: usize,
    ) -> Result<Vec<Entry>, StateError>;

    /// See [`leaf_version`]. A store that drops [`Stale`] pages answers without them, so that all
    /// values stay readable.
    fn leaf_version(&self, version: u64, key: &Hash) -> Result<Option<u64>, StateError> {
        leaf_version(self, version, key)
    }
}

impl<R: StateReader + ?Sized> StateReader for Arc<R> {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StateError> {
        (**self).get(table, key)
    }

    fn range(
        &self,
        table: Table,
        from: &[u8],
        to: &[u8],
        limit: usize,
    ) -> Result<Vec<Entry>, StateError> {
        (**self).range(table, from, to, limit)
    }

    fn leaf_version(&self, version: u64, key: &Hash) -> Result<Option<u64>, StateError> {
        (**self).leaf_version(version, key)
    }
}

/// The empty state before genesis.
pub struct Empty;

impl StateReader for Empty {
    fn get(&self, _: Table, _: &[u8]) -> Result<Option<Vec<u8>>, StateError> {
        Ok(None)
    }

    fn range(&self, _: Table, _: &[u8], _: &[u8], _: usize) -> Result<Vec<Entry>, StateError> {
        Ok(vec![])
    }
}

/// The state cannot be read, or is inconsistent.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("the ledger's state cannot be read: {0}")]
pub struct StateError(pub String);

/// All entries of this version of the main tree. A restart carries them over.
pub fn entries(
    reader: &impl StateReader,
    version: u64,
) -> Result<BTreeMap<Vec<u8>, Vec<u8>>, StateError> {
    let mut entries = BTreeMap::new();
    for_each_with_prefix(reader, version, &[], |key, value| drop(entries.insert(key, value)))?;
    entries.retain(|key, _| !is_of_records(key));
    Ok(entries)
}

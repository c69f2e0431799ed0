//! Reads the rows of many records. The ids of a transaction's records begin alike, so one seek
//! finds all their rows of one kind. Mostly there are none.

use std::{cell::RefCell, collections::BTreeMap};

use minidlt_logic::stores::{Note, VaultNotes};
use minidlt_protocol::{
    private::{ContentId, ID_PREFIX_BYTES},
    types::{Hash, Name},
};
use rocksdb::PrefixRange;
use serde::de::DeserializeOwned;

use super::{
    Vault, VaultError, notes,
    rows::{self, ENTRY, Entry, LACKING, VaultRow},
};

/// So many reads in one transaction are made singly, because a seek costs as much.
const SINGLE_READS: usize = 3;

/// Keep it only for one pass: it may miss what is written after its creation.
pub struct BulkReader<'a> {
    vault: &'a Vault,
    /// For each kind of row, the transaction that was read last.
    recent: RefCell<BTreeMap<u8, TransactionRows>>,
}

#[derive(Default)]
struct TransactionRows {
    prefix: Vec<u8>,
    reads: usize,
    /// In order. `None` until they are loaded.
    rows: Option<Vec<VaultRow>>,
}

impl Vault {
    pub fn bulk_reader(&self) -> BulkReader<'_> {
        BulkReader { vault: self, recent: RefCell::default() }
    }
}

impl BulkReader<'_> {
    pub(super) fn entry(&self, id: &ContentId) -> Result<Option<Entry>, VaultError> {
        match self.vault.keys.decrypted(id) {
            Some(decrypted) => Ok(Some(decrypted.entry.clone())),
            None => self.read(ENTRY, id),
        }
    }

    pub(super) fn has(&self, kind: u8, id: &ContentId) -> Result<bool, VaultError> {
        self.there(&rows::key(kind, id))
    }

    pub(super) fn read<T: DeserializeOwned>(
        &self,
        kind: u8,
        id: &ContentId,
    ) -> Result<Option<T>, VaultError> {
        let decode =
            |rows: &[VaultRow]| rows.first().map(|(_, value)| self.vault.decode(value)).transpose();
        self.with_loaded(&rows::key(kind, id), decode)?.unwrap_or_else(|| self.vault.read(kind, id))
    }

    fn there(&self, key: &[u8]) -> Result<bool, VaultError> {
        let is_there =
            self.with_loaded(key, |rows| rows.first().is_some_and(|(first, _)| **first == *key))?;
        is_there.map_or_else(|| self.vault.there(key), Ok)
    }

    /// Looks at the rows whose keys begin with `start`, which names a record. `None` if they are
    /// better read singly.
    fn with_loaded<T>(
        &self,
        start: &[u8],
        look: impl FnOnce(&[VaultRow]) -> T,
    ) -> Result<Option<T>, VaultError> {
        let prefix = &start[..=ID_PREFIX_BYTES];
        let mut recent = self.recent.borrow_mut();
        let transaction = recent.entry(prefix[0]).or_default();
        if transaction.prefix != prefix {
            *transaction = TransactionRows { prefix: prefix.to_vec(), reads: 0, rows: None };
        }
        transaction.reads += 1;
        if transaction.rows.is_none() && transaction.reads > SINGLE_READS {
            transaction.rows =
                Some(self.vault.rows_in(PrefixRange(prefix)).collect::<Result<_, _>>()?);
        }
        let Some(rows) = &transaction.rows else { return Ok(None) };
        let rest = &rows[rows.partition_point(|(key, _)| **key < *start)..];
        let count = rest.iter().take_while(|(key, _)| key.starts_with(start)).count();
        Ok(Some(look(&rest[..count])))
    }
}

impl VaultNotes for BulkReader<'_> {
    fn own(&self) -> &Name {
        &self.vault.own
    }

    fn noted(&self, record: &Hash, note: Note) -> Result<Vec<Name>, VaultError> {
        let start = notes::key(record, note, "");
        let names = |found: &[VaultRow]| {
            found.iter().filter_map(|(key, _)| rows::name_after(&start, key)).collect()
        };
        self.with_loaded(&start, names)?.map_or_else(|| self.vault.noted(record, note), Ok)
    }

    fn is_noted(&self, record: &Hash, note: Note, organisation: &Name) -> Result<bool, VaultError> {
        self.there(&notes::key(record, note, organisation.as_str()))
    }

    fn is_purged(&self, record: &Hash) -> Result<bool, VaultError> {
        self.there(&rows::purged(record))
    }

    fn is_lacking(&self, id: &ContentId) -> Result<bool, VaultError> {
        self.has(LACKING, id)
    }

    fn is_held_or_lacking(&self, id: &ContentId) -> Result<bool, VaultError> {
        self.vault.is_held_or_lacking(id)
    }
}

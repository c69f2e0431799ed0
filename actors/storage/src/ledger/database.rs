//! The open database.

use minidlt_config::Lock;
pub use minidlt_logic::stores::ReadError;
use minidlt_protocol::{
    genesis::Lineage,
    state::{Entry, StateError},
    types::Identity,
};
use rocksdb::{
    ColumnFamily, DB, DBPinnableSlice, Direction, IteratorMode, ReadOptions, WriteBatch,
    WriteOptions,
};

use super::{
    mark::Mark, recent::Recent, replaced_pages::ReplacedPages, schema::Family, tag_cache::TagCache,
};

/// The writer and all readers share the database. It is closed when the last of them is dropped.
pub struct Database {
    pub db: DB,
    /// `None` if the database is only read.
    pub mark: Option<Mark>,
    pub lineage: Lineage,
    pub node: Identity,
    /// The latest blocks that this process has committed.
    pub recent: Recent,
    pub replaced_pages: ReplacedPages,
    pub tags: TagCache,
    /// Holds the lock which tells other processes that the ledger is in use.
    pub _lock: Option<Lock>,
}

/// The handle of a column family. Every database here was opened with all of them.
pub fn handle(db: &DB, family: Family) -> &ColumnFamily {
    db.cf_handle(family.name()).expect("a database is opened with all families")
}

impl Database {
    pub fn new(
        db: DB,
        mark: Option<Mark>,
        lineage: Lineage,
        node: Identity,
        lock: Option<Lock>,
    ) -> Self {
        Self {
            db,
            mark,
            lineage,
            node,
            recent: Recent::default(),
            replaced_pages: ReplacedPages::default(),
            tags: TagCache::default(),
            _lock: lock,
        }
    }

    /// A new batch, which begins with the write mark. RocksDB writes such log data in the order of
    /// the batch, and only to its log. It has room for so many bytes before it grows.
    pub fn batch(&self, bytes: usize) -> WriteBatch {
        let mut batch = WriteBatch::with_capacity_bytes(bytes);
        if let Some(mark) = &self.mark {
            batch.put_log_data(mark);
        }
        batch
    }

    /// Writes a [`Self::batch`], while no other thread does.
    pub fn write(&self, batch: WriteBatch, options: &WriteOptions) -> Result<(), rocksdb::Error> {
        let _alone = self.mark.as_ref().map(Mark::lock);
        self.db.write_opt(batch, options)
    }

    pub fn get(
        &self,
        family: Family,
        key: &[u8],
    ) -> Result<Option<DBPinnableSlice<'_>>, rocksdb::Error> {
        self.db.get_pinned_cf(handle(&self.db, family), key)
    }

    /// The first rows from `from` (included) to `to` (excluded), at most `limit`.
    pub fn rows(
        &self,
        family: Family,
        from: &[u8],
        to: &[u8],
        limit: usize,
    ) -> Result<Vec<Entry>, StateError> {
        let mut options = ReadOptions::default();
        options.set_iterate_upper_bound(to);
        let mode = IteratorMode::From(from, Direction::Forward);
        let rows = self.db.iterator_cf_opt(handle(&self.db, family), options, mode).take(limit);
        rows.map(|row| {
            let (key, value) = row.map_err(|error| StateError(error.to_string()))?;
            Ok((key.into_vec(), value.into_vec()))
        })
        .collect()
    }
}

/// Converts an error of RocksDB.
pub(super) fn unreadable(error: rocksdb::Error) -> ReadError {
    ReadError(error.to_string())
}

//! The recomputed state: only its latest version, so that it needs nothing of the ledger that it is
//! compared with.
//!
//! What was written lately is in memory. When that is full, it becomes one table file of a RocksDB,
//! together with the caller's position. RocksDB takes a file as a whole or not at all, so the
//! database is a checkpoint at any moment.
//!
//! | key | value |
//! |---|---|
//! | `c`, key of the state | its row of [`Table::Current`] |
//! | `p`, key of a page without its version | the newest page in that place |
//! | `-` | the position |

use std::{
    collections::BTreeMap,
    fs, iter,
    path::{Path, PathBuf},
    sync::{Arc, OnceLock},
};

use minidlt_protocol::{
    state::{
        CommittedTransaction, Entry, RecordReader, StateError, StateReader, StateUpdate, Table,
    },
    types::Hash,
};
use rocksdb::{
    Cache, DB, DBCompressionType, Direction, ErrorKind, IngestExternalFileOptions, IteratorMode,
    ReadOptions, SstFileWriter,
};
use tempfile::TempDir;

use super::{
    super::{database::Database, table_options},
    Options, ScratchSpace, VerifyError,
};
use crate::rocks::{self, StoreError};

const DIRECTORY: &str = "verified-state";
/// The table file while it is written.
const NEXT_FILE: &str = "next-table";
const POSITION: &[u8] = b"-";
/// The length of the version, with which the keys of pages begin.
const VERSION_BYTES: usize = 8;
/// Memory that a row needs besides its key and value, about.
const ROW_BYTES: usize = 112;
const ROWS_AT_ONCE: usize = 128;
const CACHE_BYTES: usize = 32 << 20;
const OPEN_FILES: usize = 64;
const BLOOM_BITS_PER_KEY: f64 = 10.0;

pub struct Scratch {
    space: ScratchSpace,
    recent: BTreeMap<Vec<u8>, Vec<u8>>,
    bytes: usize,
    /// `None` until it is needed.
    disk: Option<Disk>,
    /// For earlier transactions only.
    ledger: Arc<Database>,
}

struct Disk {
    db: DB,
    options: rocksdb::Options,
    path: PathBuf,
    /// Why a row could not be read. Execution passes on only a text, which would blame the ledger.
    failure: OnceLock<rocksdb::Error>,
    _temporary: Option<TempDir>,
}

impl Scratch {
    pub fn open(ledger: Arc<Database>, options: &Options<'_>) -> Result<Self, VerifyError> {
        let space = options.scratch.clone();
        let disk =
            matches!(space, ScratchSpace::Checkpoint(_)).then(|| Disk::open(&space)).transpose()?;
        Ok(Self { space, recent: BTreeMap::new(), bytes: 0, disk, ledger })
    }

    /// The directory of a checkpoint, and the position that was saved last.
    pub fn position(&self) -> Result<Option<(&Path, Vec<u8>)>, VerifyError> {
        let Some(Disk { db, path, .. }) = &self.disk else { return Ok(None) };
        Ok(db
            .get(POSITION)
            .map_err(|error| failed(path, &error))?
            .map(|position| (&**path, position)))
    }

    /// How much memory [`Self::save`] would free.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    pub fn apply(&mut self, update: StateUpdate) {
        for (table, key, value) in update.entries {
            let Some(key) = key_of(table, &key) else { continue };
            let beside = ROW_BYTES + key.len();
            self.bytes += beside + value.capacity();
            self.bytes -=
                self.recent.insert(key, value).map_or(0, |former| beside + former.capacity());
        }
    }

    /// Moves all rows from memory to the disk.
    pub fn save(&mut self, position: Vec<u8>) -> Result<(), VerifyError> {
        let disk = match &mut self.disk {
            Some(disk) => disk,
            none => none.insert(Disk::open(&self.space)?),
        };
        self.recent.insert(POSITION.into(), position);
        disk.add(&self.recent)?;
        (self.recent, self.bytes) = Default::default();
        Ok(())
    }

    /// The cause of a [`StateError`], if it lies here.
    pub fn failure(&self) -> Option<VerifyError> {
        let Disk { path, failure, .. } = self.disk.as_ref()?;
        Some(failed(path, failure.get()?))
    }

    /// All rows of [`Table::Current`], in order.
    pub fn current(&self) -> impl Iterator<Item = Result<Entry, StateError>> {
        let mut from = Some(Vec::new());
        let pages =
            iter::from_fn(move || {
                // Keys are UTF-8, so none of them contains this byte.
                let rows = self.range(Table::Current, &from.take()?, &[u8::MAX], ROWS_AT_ONCE);
                from = rows
                    .as_ref()
                    .ok()
                    .and_then(|rows| rows.last())
                    .map(|(last, _)| [last.as_slice(), &[0]].concat());
                Some(rows.map_or_else(
                    |error| vec![Err(error)],
                    |rows| rows.into_iter().map(Ok).collect(),
                ))
            });
        pages.flatten()
    }
}

/// `None` for leaves: only earlier versions are read from them. A page of another version than the
/// one that is asked for would be noticed, because its checksum covers its whole key.
fn key_of(table: Table, key: &[u8]) -> Option<Vec<u8>> {
    match table {
        Table::Current => Some([b"c", key].concat()),
        Table::Pages => Some([b"p", key.get(VERSION_BYTES..)?].concat()),
        Table::Leaves => None,
    }
}

impl StateReader for Scratch {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StateError> {
        let Some(key) = key_of(table, key) else { return Ok(None) };
        match (self.recent.get(&key), &self.disk) {
            (None, Some(disk)) => disk.db.get(key).map_err(|error| disk.unreadable(error)),
            (found, _) => Ok(found.cloned()),
        }
    }

    fn range(
        &self,
        table: Table,
        from: &[u8],
        to: &[u8],
        limit: usize,
    ) -> Result<Vec<Entry>, StateError> {
        let bounds = key_of(table, from).zip(key_of(table, to)).filter(|(from, to)| from < to);
        let Some((from, to)) = bounds else { return Ok(vec![]) };
        let mut rows = BTreeMap::new();
        if let Some(disk) = &self.disk {
            let mut options = ReadOptions::default();
            options.set_iterate_upper_bound(to.clone());
            for row in disk
                .db
                .iterator_opt(IteratorMode::From(&from, Direction::Forward), options)
                .take(limit)
            {
                let (key, value) = row.map_err(|error| disk.unreadable(error))?;
                rows.insert(key[1..].to_vec(), value.into_vec());
            }
        }
        // No row is ever removed, so the first of both are the first of all.
        rows.extend(
            self.recent
                .range(from..to)
                .take(limit)
                .map(|(key, value)| (key[1..].to_vec(), value.clone())),
        );
        Ok(rows.into_iter().take(limit).collect())
    }
}

impl RecordReader for Scratch {
    fn id_with_prefix(&self, prefix: &[u8]) -> Result<Option<Hash>, StateError> {
        self.ledger.id_with_prefix(prefix)
    }

    /// Also finds transactions of later blocks, which the caller ignores because of their height.
    /// The row that leads to the transaction is checked later, with the other
    /// [indexes](super::indexes).
    fn committed(&self, id: &Hash) -> Result<Option<CommittedTransaction>, StateError> {
        self.ledger.committed(id)
    }
}

impl Disk {
    fn open(space: &ScratchSpace) -> Result<Self, VerifyError> {
        let (path, _temporary) = space.directory(DIRECTORY)?;
        let mut options = rocksdb::Options::default();
        let mut table = table_options(&Cache::new_lru_cache(CACHE_BYTES));
        table.set_bloom_filter(BLOOM_BITS_PER_KEY, false);
        options.set_block_based_table_factory(&table);
        options.create_if_missing(true);
        crate::open_files::bound(&mut options, OPEN_FILES);
        options.set_keep_log_file_num(1);
        // Most of it is hashes.
        options.set_compression_type(DBCompressionType::None);
        let db = rocks::open_derived(&path, &options).map_err(|error| match error {
            StoreError::Io(reason) => VerifyError::scratch(&path, reason),
            damage @ StoreError::Damaged(_) => VerifyError::checkpoint(&path, damage),
        })?;
        Ok(Self { db, options, path, failure: OnceLock::new(), _temporary })
    }

    fn add(&self, rows: &BTreeMap<Vec<u8>, Vec<u8>>) -> Result<(), VerifyError> {
        let next = self.path.join(NEXT_FILE);
        // After a crash, it may be a second name of a table. So it must not be overwritten.
        if next.exists() {
            fs::remove_file(&next).map_err(|error| VerifyError::scratch(&next, error))?;
        }
        let add = || {
            let mut file = SstFileWriter::create(&self.options);
            let mut moving = IngestExternalFileOptions::default();
            file.open(&next)?;
            rows.iter().try_for_each(|(key, value)| file.put(key, value))?;
            file.finish()?;
            moving.set_move_files(true);
            self.db.ingest_external_file_opts(&moving, vec![&next])
        };
        add().map_err(|error| failed(&self.path, &error))
    }

    fn unreadable(&self, error: rocksdb::Error) -> StateError {
        StateError(self.failure.get_or_init(|| error).to_string())
    }
}

fn failed(path: &Path, error: &rocksdb::Error) -> VerifyError {
    match error.kind() {
        ErrorKind::Corruption => VerifyError::checkpoint(path, error),
        _ => VerifyError::scratch(path, error),
    }
}

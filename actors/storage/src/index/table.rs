//! The database of the index. It is a RocksDB database of its own, beside that of the ledger.
//!
//! | key | value |
//! |---|---|
//! | 0 | the version of this layout |
//! | 1, a [`Subject`] | its [`IndexProgress`] |
//! | 2, number of the field (2 bytes), key of a value, first height of a part (8 bytes) | places (12 bytes each) |
//! | 3, height | time of the block, number of transactions up to it (8 bytes each) |
//! | 4, a [`Attribute`], name, a zero byte, first height of a part | places |
//! | 5, number of the field, first height of a part, key of a value | places, the same as in 2 |
//! | 6, number of a type's field, key of a value, a record's key in the state | the length of the latter (2 bytes) |
//! | 7, a record's key in the state, a zero byte, the key of a record that names it | likewise |
//!
//! **Parts.** The chain is divided into parts with about [`PART_PLACES`] places each. The rows of 2
//! are for single values. To find the next place of a range of values, all of its rows there would
//! have to be read. In 5, only those of one part have to be read, which takes a moment. Places that
//! are in two lists are found quickly, too: a row of 2 or 4 has all places of a part.
//!
//! **Why not in the ledger's database.** The whole index can be made again. So it is not synced, it
//! is not in backups, and if it is damaged, it is deleted. In the ledger's database, each commit
//! would have to sync the writes of the index, too.
//!
//! **Damage.** An index that cannot be opened, or that has no readable `IndexProgress`, is made
//! again. If damage is found later, the query gets an error, and a note makes the next start create
//! a new index. Errors that may be temporary, such as too many open files, do not delete an index.
//!
//! **Crashes.** Entries and the progress are one write. Of writes that were not synced, RocksDB
//! keeps all up to some point. So after a crash, the index is that of an earlier height, and
//! continues from there.

use std::{
    fmt::Display,
    fs, io,
    path::{Path, PathBuf},
    sync::Once,
};

use minidlt_protocol::{
    codec,
    keyed::RecordId,
    types::{Hash, Height, Timestamp},
};
use rocksdb::{
    Cache, DB, DBCompressionType, DBRawIterator, Direction, IteratorMode, MergeOperands, Options,
    ReadOptions, WriteBatch,
};
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::{
    query::{Attribute, PRIVATE},
    subject::Subject,
};
use crate::{
    ledger::{NEW_TABLES_PER_COMPACTION, table_options},
    rocks::{self, StoreError},
};

const LAYOUT: u32 = 9;

const LAYOUT_KEY: &[u8] = &[0];
const STANDINGS: u8 = 1;
const PLACES: u8 = 2;
const BLOCKS: u8 = 3;
const TRAITS: u8 = 4;
const PARTS: u8 = 5;
const RECORDS: u8 = 6;
const LINKS: u8 = 7;

/// A part of the chain ends with the block with which it reaches so many transactions, or places of
/// a field's values.
pub const PART_PLACES: u32 = 10_000;

/// Most bytes of an encoded [`IndexProgress`].
const MAX_STANDING_BYTES: usize = 256;

/// Limit: the cache of the index's database. With two write buffers, it takes about 32 MiB.
const CACHE_BYTES: usize = 16 << 20;
/// Limit: each of its write buffers.
const WRITE_BUFFER_BYTES: usize = 8 << 20;
const MAX_LOG_BYTES: u64 = 16 << 20;
/// Limit: its open files.
pub const MAX_OPEN_FILES: usize = 128;
const INFO_LOG_BYTES: usize = 1 << 20;

/// The file which notes that the index in its directory is damaged.
const DAMAGED_FILE: &str = "damaged";

/// Why the index cannot be used.
#[derive(Debug, Error)]
pub enum IndexError {
    #[error("the index {}: {reason}; if that does not pass, start the node again without that \
             directory", path.display())]
    Unusable { path: PathBuf, reason: String },
    #[error(
        "the index {} is damaged: {reason}; the node rebuilds it at its next start",
        path.display()
    )]
    Damaged { path: PathBuf, reason: String },
}

/// The place of a transaction in the chain.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct TransactionPosition {
    pub height: Height,
    pub position: u32,
}

pub const PLACE_BYTES: usize = 12;

impl TransactionPosition {
    pub fn first_of(height: Height) -> Self {
        Self { height, position: 0 }
    }

    pub fn last_of(height: Height) -> Self {
        Self { height, position: u32::MAX }
    }

    pub fn to_bytes(self) -> [u8; PLACE_BYTES] {
        let mut bytes = [0; PLACE_BYTES];
        bytes[..8].copy_from_slice(&self.height.get().to_be_bytes());
        bytes[8..].copy_from_slice(&self.position.to_be_bytes());
        bytes
    }

    pub fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let (height, position) = bytes.split_first_chunk::<8>()?;
        let position = u32::from_be_bytes(position.try_into().ok()?);
        Some(Self { height: Height::new(u64::from_be_bytes(*height)), position })
    }
}

/// The progress of an index.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct IndexProgress {
    /// The number of the field in keys.
    pub number: u16,
    /// The next height to index.
    pub next: Height,
    /// The hash of the block before that. It shows whether the index belongs to this chain.
    pub after: Hash,
    /// The first height of the last part, and how many places or transactions that part has.
    pub part: Height,
    pub places: u32,
}

/// What the index has about a block besides its transactions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BlockFacts {
    pub created: Timestamp,
    /// The number of transactions in all blocks up to this one.
    pub transactions: u64,
}

/// A key and its value.
pub type IndexRow<'a> = (&'a [u8], &'a [u8]);

pub struct Table {
    db: DB,
    path: PathBuf,
    noted: Once,
    /// Whether it had private records when it was opened.
    pub had_private: bool,
}

impl Table {
    /// Opens the index. Creates a new one if there is none, or if it is damaged.
    pub fn open(directory: &Path) -> Result<Self, IndexError> {
        let opened = match fs::read_to_string(directory.join(DAMAGED_FILE)) {
            Ok(reason) => Err(IndexError::Damaged { path: directory.into(), reason }),
            Err(_) => Self::begin(directory),
        };
        match opened {
            Err(IndexError::Damaged { reason, .. }) => {
                log::warn!(
                    path:% = directory.display(), error:% = reason;
                    "the index {} is rebuilt: {reason}", directory.display()
                );
                let unusable =
                    |reason: String| IndexError::Unusable { path: directory.into(), reason };
                // Only its own files: the directory may be a disk of its own.
                DB::destroy(&Options::default(), directory)
                    .map_err(|error| unusable(error.to_string()))?;
                if let Err(error) = fs::remove_file(directory.join(DAMAGED_FILE))
                    && error.kind() != io::ErrorKind::NotFound
                {
                    return Err(unusable(error.to_string()));
                }
                Self::begin(directory)
            }
            opened => opened,
        }
    }

    fn begin(directory: &Path) -> Result<Self, IndexError> {
        let path = || directory.to_owned();
        let db = rocks::open_derived(directory, &options()).map_err(|trouble| match trouble {
            StoreError::Damaged(reason) => IndexError::Damaged { path: path(), reason },
            StoreError::Io(reason) => IndexError::Unusable { path: path(), reason },
        })?;
        let mut table = Self { db, path: path(), noted: Once::new(), had_private: false };
        if table.get(LAYOUT_KEY)?.is_none_or(|layout| layout != LAYOUT.to_be_bytes()) {
            table.empty()?;
        }
        // If these cannot be read, the index is made again, too.
        table.standings()?;
        table.had_private = table.has_trait(Attribute::Operation, PRIVATE)?;
        Ok(table)
    }

    /// Removes all entries.
    pub fn empty(&self) -> Result<(), IndexError> {
        let mut batch = WriteBatch::default();
        batch.delete_range(&[0_u8][..], &[u8::MAX][..]);
        batch.put(LAYOUT_KEY, LAYOUT.to_be_bytes());
        self.db.write(batch).map_err(|error| self.unusable(error))
    }

    fn unusable(&self, error: rocksdb::Error) -> IndexError {
        match StoreError::from(error) {
            StoreError::Damaged(reason) => self.damaged(reason),
            StoreError::Io(reason) => IndexError::Unusable { path: self.path.clone(), reason },
        }
    }

    /// The error for content that was never written. It is noted, so that the next start makes the
    /// index again.
    pub fn damaged(&self, reason: impl Display) -> IndexError {
        let reason = reason.to_string();
        self.noted.call_once(|| {
            if let Err(error) = fs::write(self.path.join(DAMAGED_FILE), &reason) {
                log::error!(
                    path:% = self.path.display(), error:%;
                    "that the index {} is damaged cannot be noted: {error}", self.path.display()
                );
            }
        });
        IndexError::Damaged { path: self.path.clone(), reason }
    }

    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, IndexError> {
        self.db.get(key).map_err(|error| self.unusable(error))
    }

    /// All indexes, with their progress.
    pub fn standings(&self) -> Result<Vec<(Subject, IndexProgress)>, IndexError> {
        let mut standings = Vec::new();
        for row in self.db.iterator(IteratorMode::From(&[STANDINGS], Direction::Forward)) {
            let (key, value) = row.map_err(|error| self.unusable(error))?;
            let Some(subject) = key.strip_prefix(&[STANDINGS]) else { break };
            let subject = std::str::from_utf8(subject).ok().and_then(Subject::from_text);
            let subject =
                subject.ok_or_else(|| self.damaged("the name of an index does not read"))?;
            let standing =
                codec::decode(&value, MAX_STANDING_BYTES).map_err(|error| self.damaged(error))?;
            standings.push((subject, standing));
        }
        Ok(standings)
    }

    pub fn write(&self, Batch(batch): Batch) -> Result<(), IndexError> {
        self.db.write(batch).map_err(|error| self.unusable(error))
    }

    /// Writes rows as a whole, so that readers need not merge all additions to them each time. Only
    /// the thread that writes the index may call this: an addition made meanwhile would be lost.
    pub fn put_together(&self, keys: &[Vec<u8>]) -> Result<(), IndexError> {
        let mut batch = WriteBatch::default();
        for key in keys {
            if let Some(row) = self.get(key)? {
                batch.put(key, row);
            }
        }
        self.write(Batch(batch))
    }

    /// The number of transactions up to an indexed block.
    pub fn transactions_up_to(&self, height: Height) -> Result<u64, IndexError> {
        if height == Height::GENESIS {
            Ok(0)
        } else {
            Blocks::new(self).at(height).map(|facts| facts.transactions)
        }
    }

    /// An iterator over the keys from `from` on and before `to`.
    pub fn keys(&self, from: Vec<u8>, to: Vec<u8>) -> DBRawIterator<'_> {
        let mut options = ReadOptions::default();
        options.set_iterate_lower_bound(from);
        options.set_iterate_upper_bound(to);
        self.db.raw_iterator_opt(options)
    }

    /// An iterator over the rows of a value, a trait or a target of links. All their keys begin
    /// with `prefix`.
    pub fn parts(&self, prefix: &[u8]) -> DBRawIterator<'_> {
        self.keys(prefix.to_vec(), [prefix, &[0xff; PLACE_BYTES]].concat())
    }

    /// Whether there is any transaction with a trait.
    pub fn has_trait(&self, kind: Attribute, name: &str) -> Result<bool, IndexError> {
        let mut rows = self.parts(&trait_key(kind, name));
        rows.seek_to_first();
        Ok(self.row(&rows)?.is_some())
    }

    /// The key in the state with which a row of records or links ends.
    pub fn record_of<'r>(&self, (key, length): IndexRow<'r>) -> Result<&'r [u8], IndexError> {
        let begin = length
            .try_into()
            .ok()
            .and_then(|length| key.len().checked_sub(u16::from_be_bytes(length).into()));
        begin.map(|begin| &key[begin..]).ok_or_else(|| self.damaged("an entry names no record"))
    }

    pub fn id_of(&self, state_key: &[u8]) -> Result<RecordId, IndexError> {
        RecordId::of_state_key(state_key).ok_or_else(|| self.damaged("an entry names no record"))
    }

    /// The row at which an iterator is. `None` at the end.
    pub fn row<'r>(&self, rows: &'r DBRawIterator<'_>) -> Result<Option<IndexRow<'r>>, IndexError> {
        match rows.item() {
            Some(row) => Ok(Some(row)),
            // An iterator that has failed has no row either.
            None => rows.status().map(|()| None).map_err(|error| self.unusable(error)),
        }
    }
}

/// Reads what the index has about single blocks.
pub struct Blocks<'a> {
    table: &'a Table,
    rows: DBRawIterator<'a>,
    /// The last result, since the same block is often needed again.
    last: Option<(Height, BlockFacts)>,
}

impl<'a> Blocks<'a> {
    pub fn new(table: &'a Table) -> Self {
        Self { table, rows: table.keys(vec![BLOCKS], vec![BLOCKS + 1]), last: None }
    }

    /// What the index has about an indexed block.
    pub fn at(&mut self, height: Height) -> Result<BlockFacts, IndexError> {
        if let Some((_, facts)) = self.last.filter(|(last, _)| *last == height) {
            return Ok(facts);
        }
        let key = block_key(height);
        self.rows.seek(key);
        let row = self.table.row(&self.rows)?.filter(|(found, _)| *found == key);
        let facts = row.and_then(|(_, row)| row.split_first_chunk::<8>()).and_then(
            |(created, transactions)| {
                let transactions = u64::from_be_bytes(transactions.try_into().ok()?);
                Some(BlockFacts {
                    created: Timestamp::from_millis(u64::from_be_bytes(*created)),
                    transactions,
                })
            },
        );
        let facts = facts
            .ok_or_else(|| self.table.damaged(format_args!("it has no entry of block {height}")))?;
        self.last = Some((height, facts));
        Ok(facts)
    }
}

/// Entries that are written together.
pub struct Batch(WriteBatch);

impl Batch {
    pub fn new() -> Self {
        Self(WriteBatch::default())
    }

    pub fn bytes(&self) -> usize {
        self.0.size_in_bytes()
    }

    pub fn put_standing(&mut self, subject: &Subject, standing: &IndexProgress) {
        self.0.put(standing_key(subject), codec::encode(standing));
    }

    /// Removes an index with all its entries.
    pub fn remove(&mut self, subject: &Subject, number: u16) {
        self.0.delete(standing_key(subject));
        self.0.delete_range(records_key(number, &[]), records_key(number + 1, &[]));
        self.0.delete_range(places_key(number, &[]), places_key(number + 1, &[]));
        self.0.delete_range(
            part_key(number, Height::GENESIS, &[]),
            part_key(number + 1, Height::GENESIS, &[]),
        );
    }

    pub fn put_block(&mut self, height: Height, BlockFacts { created, transactions }: BlockFacts) {
        let value = [created.millis().to_be_bytes(), transactions.to_be_bytes()].concat();
        self.0.put(block_key(height), value);
    }

    /// Adds a record, by its key in the state, to those with a prefix.
    pub fn add_record(&mut self, mut prefix: Vec<u8>, record: &[u8]) {
        prefix.extend_from_slice(record);
        self.0.put(prefix, (record.len() as u16).to_be_bytes());
    }

    /// Adds places to a row.
    pub fn add_places(&mut self, key: &[u8], places: &[[u8; PLACE_BYTES]]) {
        self.0.merge(key, places.as_flattened());
    }
}

fn standing_key(subject: &Subject) -> Vec<u8> {
    [&[STANDINGS], subject.to_text().as_bytes()].concat()
}

/// The beginning of all keys for the records that ever had a value.
pub fn records_key(number: u16, value: &[u8]) -> Vec<u8> {
    [&[RECORDS][..], &number.to_be_bytes(), value].concat()
}

/// The beginning of all keys for the records that ever named this one.
pub fn links_key(target: &RecordId) -> Vec<u8> {
    [&[LINKS][..], &target.state_key(), &[0]].concat()
}

/// The beginning of all keys for the places of a value.
pub fn places_key(number: u16, value: &[u8]) -> Vec<u8> {
    let mut key = Vec::with_capacity(11 + value.len());
    key.push(PLACES);
    key.extend_from_slice(&number.to_be_bytes());
    key.extend_from_slice(value);
    key
}

/// The key for the places of a value in one part of the chain.
pub fn part_key(number: u16, part: Height, value: &[u8]) -> Vec<u8> {
    let mut key = Vec::with_capacity(11 + value.len());
    key.push(PARTS);
    key.extend_from_slice(&number.to_be_bytes());
    key.extend_from_slice(&part.get().to_be_bytes());
    key.extend_from_slice(value);
    key
}

/// The part that a key of [`part_key`] belongs to.
pub fn part_of(key: &[u8]) -> Option<Height> {
    Some(Height::new(u64::from_be_bytes(*key.get(3..)?.first_chunk()?)))
}

/// Adds the part of the chain to the beginning of a key.
pub fn in_part(mut begin: Vec<u8>, part: Height) -> Vec<u8> {
    begin.extend_from_slice(&part.get().to_be_bytes());
    begin
}

fn block_key(height: Height) -> [u8; 9] {
    let mut key = [BLOCKS; 9];
    key[1..].copy_from_slice(&height.get().to_be_bytes());
    key
}

/// The beginning of all keys for the places of a trait. No name contains a zero byte.
pub fn trait_key(kind: Attribute, name: &str) -> Vec<u8> {
    [&[TRAITS, kind.byte()], name.as_bytes(), &[0]].concat()
}

/// Appends places to a row. Places that are added again, after a crash or a failure, change
/// nothing.
fn add(_: &[u8], there: Option<&[u8]>, added: &MergeOperands) -> Option<Vec<u8>> {
    // Readers of many short rows spend most of their time here, so it allocates once.
    let parts = || there.into_iter().chain(added);
    let mut all = Vec::with_capacity(parts().map(<[u8]>::len).sum());
    parts().for_each(|part| all.extend_from_slice(part));
    let places = all.as_chunks::<PLACE_BYTES>().0;
    if places.is_sorted_by(|place, next| place < next) {
        return Some(all);
    }
    let mut places = places.to_vec();
    places.sort_unstable();
    places.dedup();
    Some(places.into_flattened())
}

fn options() -> Options {
    let mut options = Options::default();
    options.set_merge_operator_associative("places", add);
    options.create_if_missing(true);
    options.set_block_based_table_factory(&table_options(&Cache::new_lru_cache(CACHE_BYTES)));
    options.set_write_buffer_size(WRITE_BUFFER_BYTES);
    options.set_db_write_buffer_size(2 * WRITE_BUFFER_BYTES);
    options.set_max_total_wal_size(MAX_LOG_BYTES);
    options.set_level_zero_file_num_compaction_trigger(NEW_TABLES_PER_COMPACTION);
    options.set_compression_type(DBCompressionType::Lz4);
    crate::open_files::bound(&mut options, MAX_OPEN_FILES);
    options.set_max_log_file_size(INFO_LOG_BYTES);
    options.set_keep_log_file_num(2);
    options.set_stats_dump_period_sec(0);
    options
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn index_row_keeps_its_places_when_it_is_written_as_a_whole() {
        let directory = tempfile::tempdir().unwrap();
        let table = Table::open(directory.path()).unwrap();
        let place = |height| TransactionPosition::first_of(Height::new(height)).to_bytes();
        let add = |places: &[[u8; PLACE_BYTES]]| {
            let mut batch = Batch::new();
            batch.add_places(b"row", places);
            table.write(batch).unwrap();
        };
        add(&[place(1)]);
        add(&[place(2)]);
        table.put_together(&[b"row".to_vec(), b"none".to_vec()]).unwrap();
        assert_eq!(table.get(b"row").unwrap().unwrap(), [place(1), place(2)].concat());
        add(&[place(2), place(3)]);
        assert_eq!(table.get(b"row").unwrap().unwrap(), [place(1), place(2), place(3)].concat());
        assert_eq!(table.get(b"none").unwrap(), None);
    }
}

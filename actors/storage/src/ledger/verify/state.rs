//! Recomputes the state from genesis, and compares what each block writes with what is stored.
//!
//! A ledger may be far larger than the memory. So what a block writes is dropped once it is found to be stored, and later
//! blocks read it from there. Only the keys of the state stay in memory: about 100 bytes for each, besides the key.
//! Records with a key need none: the store has all their revisions, and execution reads that of its moment.

use std::{collections::BTreeMap, sync::Arc};

use minidlt_protocol::{
    state::{
        self, CommittedTransaction, Entry, RecordReader, StateError, StateReader, StateUpdate, Table, is_of_records,
    },
    types::{Hash, Height},
};

use super::{
    super::{database::Database, schema::Family},
    FirstBad, bad,
    rows::{Row, Rows, unreadable},
};

/// A row that a block writes.
pub type WrittenRow = (Family, Vec<u8>, Vec<u8>);

/// The state after the last verified block. Pages and leaves are read from the store, where they never change.
pub struct RecomputedState {
    database: Arc<Database>,
    /// For each key that ever had a value, the last version that wrote it, and the block that made this version.
    latest: BTreeMap<Vec<u8>, (Height, u64)>,
}

impl StateReader for RecomputedState {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StateError> {
        match table {
            Table::Current if !is_of_records(key) => {
                self.latest.get(key).map(|(_, version)| self.current(key, *version)).transpose()
            }
            _ => self.database.get(table, key),
        }
    }

    fn range(&self, table: Table, from: &[u8], to: &[u8], limit: usize) -> Result<Vec<Entry>, StateError> {
        match table {
            Table::Current if !is_of_records(from) => {
                let keys = self.latest.range(from.to_vec()..to.to_vec()).take(limit);
                keys.map(|(key, (_, version))| Ok((key.clone(), self.current(key, *version)?))).collect()
            }
            _ => self.database.range(table, from, to, limit),
        }
    }
}

impl RecordReader for RecomputedState {
    /// Also finds transactions of later blocks, or of none. The caller ignores them because of their height.
    fn committed(&self, id: &Hash) -> Result<Option<CommittedTransaction>, StateError> {
        self.database.committed(id)
    }
}

impl RecomputedState {
    pub fn new(database: Arc<Database>) -> Self {
        Self { database, latest: BTreeMap::new() }
    }

    /// Goes on to the next version. What it wrote must be found in the store before anybody reads the state again.
    pub fn advance(&mut self, height: Height, version: u64, written: &StateUpdate) {
        let current = written.entries.iter().filter(|(table, key, _)| *table == Table::Current && !is_of_records(key));
        self.latest.extend(current.map(|(_, key, _)| (key.clone(), (height, version))));
    }

    fn current(&self, key: &[u8], version: u64) -> Result<Vec<u8>, StateError> {
        state::written(&*self.database, version, key)
    }

    /// Checks that exactly these keys are stored, each with its latest value.
    /// `records` is the number of rows of records that were found to be right.
    pub fn compare(&self, rows: &Rows<'_>, head: Height, mut records: u64) -> Result<(), FirstBad> {
        let family = Family::State(Table::Current);
        let mut expected = self.latest.iter();
        for row in rows.all(family) {
            let (key, value) = row.map_err(|error| unreadable(head, family, &error))?;
            if is_of_records(&key) {
                let unwritten =
                    || bad(head, format_args!("{}: a record is not what the blocks lead to", family.name()));
                records = records.checked_sub(1).ok_or_else(unwritten)?;
                continue;
            }
            match expected.next() {
                Some((ours, (height, version))) if **ours == *key => {
                    let right = self.current(ours, *version).map_err(|error| bad(*height, error))?;
                    if *right != *value {
                        return Err(wrong(family, *height, &key, NOT_RIGHT));
                    }
                }
                Some((ours, (height, _))) if **ours < *key => return Err(wrong(family, *height, ours, MISSING)),
                _ => return Err(wrong(family, head, &key, TOO_MANY)),
            }
        }
        match expected.next() {
            Some((ours, (height, _))) => Err(wrong(family, *height, ours, MISSING)),
            None => Ok(()),
        }
    }
}

const NOT_RIGHT: &str = "is not what the blocks lead to";
const MISSING: &str = "is missing";
const TOO_MANY: &str = "is one too many";

fn wrong(family: Family, height: Height, key: &[u8], what: &str) -> FirstBad {
    bad(height, format_args!("{}: the entry under {} {what}", family.name(), hex::encode(key)))
}

type StoredRows<'a> = Box<dyn Iterator<Item = Result<Row, rocksdb::Error>> + 'a>;

/// The stored rows with which the written ones are compared, block by block.
pub struct StoredState<'a> {
    rows: &'a Rows<'a>,
    /// Each block adds its rows after all earlier ones. So they are read once, in order.
    growing: BTreeMap<Family, StoredRows<'a>>,
    /// How many rows of the history were found. Its rows are in the order of the state's keys.
    history: u64,
    /// How many rows of records were found as a block wrote them. Later blocks have replaced the others.
    records: u64,
}

impl<'a> StoredState<'a> {
    pub fn new(rows: &'a Rows<'a>) -> Self {
        let growing = [Family::State(Table::Pages), Family::State(Table::Leaves), Family::Versions];
        let growing = growing.map(|family| (family, Box::new(rows.all(family)) as StoredRows<'a>));
        Self { rows, growing: growing.into(), history: 0, records: 0 }
    }

    /// Checks that what this block writes is stored. The latest values of keys are compared at the end, because later
    /// blocks replace them.
    pub fn compare(&mut self, height: Height, written: Vec<WrittenRow>) -> Result<(), FirstBad> {
        let written: BTreeMap<_, _> = written.into_iter().map(|(family, key, value)| ((family, key), value)).collect();
        for ((family, key), right) in written {
            if let Some(rows) = self.growing.get_mut(&family) {
                let found = rows.next().transpose().map_err(|error| unreadable(height, family, &error))?;
                compare_next(family, height, (&key, &right), found)?;
            } else if family == Family::History {
                let found = self.rows.get(family, &key, height)?.ok_or_else(|| wrong(family, height, &key, MISSING))?;
                if found != right {
                    return Err(wrong(family, height, &key, NOT_RIGHT));
                }
                self.history += 1;
            } else if is_of_records(&key) {
                let found = self.rows.get(family, &key, height)?.ok_or_else(|| wrong(family, height, &key, MISSING))?;
                let version = |row| state::version_of(&key, row).map_err(|error| bad(height, error));
                if found == right {
                    self.records += 1;
                } else if version(&found)? <= version(&right)? {
                    return Err(wrong(family, height, &key, NOT_RIGHT));
                }
            }
        }
        Ok(())
    }

    /// Checks that nothing more is stored than the blocks wrote. Returns the number of rows that records must have.
    pub fn end(self, head: Height) -> Result<u64, FirstBad> {
        for (family, mut rows) in self.growing {
            if let Some((key, _)) = rows.next().transpose().map_err(|error| unreadable(head, family, &error))? {
                return Err(wrong(family, head, &key, TOO_MANY));
            }
        }
        let (family, right) = (Family::History, self.history);
        match self.rows.count(family, head)? {
            found if found == right => Ok(self.records),
            found => Err(bad(head, format_args!("{}: {found} entries, the blocks lead to {right}", family.name()))),
        }
    }
}

fn compare_next(
    family: Family,
    height: Height,
    (key, right): (&[u8], &[u8]),
    found: Option<Row>,
) -> Result<(), FirstBad> {
    match found {
        Some((found, value)) if *found == *key && *value == *right => Ok(()),
        Some((found, _)) if *found == *key => Err(wrong(family, height, key, NOT_RIGHT)),
        Some((found, _)) if *found < *key => Err(wrong(family, height, &found, TOO_MANY)),
        _ => Err(wrong(family, height, key, MISSING)),
    }
}

//! A cache for rows of the state that were read lately, such as balances and the upper pages of the
//! trees.

use std::sync::Arc;

use minidlt_protocol::{
    state::{CommittedTransaction, Entry, REVISIONS, RecordReader, StateError, StateReader, Table},
    types::Hash,
};
use quick_cache::{Equivalent, Weighter, sync::Cache};

use super::tag_cache::TagCache;

/// Limit: memory for rows of the state. The least used go. All pages of a state with a million keys
/// would need about 140 MiB.
const BYTES: u64 = 64 << 20;
/// The number of rows to expect, at least. The cache decides by it how to divide itself.
const ROWS: usize = 1_000;
/// Memory that a row needs besides its key and value, about.
const ROW_BYTES: u64 = 112;
/// The length of the version, with which the keys of pages begin.
const VERSION_BYTES: usize = 8;

/// The key of a row without its version. A page keeps this key from version to version, and only
/// its newest version is cached.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Place(Table, Box<[u8]>);

/// A [`Place`] to look for.
#[derive(Debug, Clone, Copy, Hash)]
struct PlaceRef<'a>(Table, &'a [u8]);

impl Equivalent<Place> for PlaceRef<'_> {
    fn equivalent(&self, Place(table, place): &Place) -> bool {
        self.0 == *table && *self.1 == **place
    }
}

#[derive(Debug, Clone)]
struct CachedValue {
    /// The version of a page. Other rows have none.
    version: Option<Version>,
    value: Arc<[u8]>,
}

type Version = [u8; VERSION_BYTES];

/// A store of the state with a cache. After each write to the store, [`Self::written`] must be
/// called.
pub struct StateCache<R> {
    store: Arc<R>,
    rows: Cache<Place, CachedValue, Bytes>,
}

#[derive(Clone)]
struct Bytes;

impl Weighter<Place, CachedValue> for Bytes {
    fn weight(&self, Place(_, place): &Place, row: &CachedValue) -> u64 {
        ROW_BYTES + (place.len() + row.value.len()) as u64
    }
}

impl<R> StateCache<R> {
    pub fn new(store: Arc<R>) -> Self {
        Self { store, rows: Cache::with_weighter(ROWS, BYTES, Bytes) }
    }

    /// Updates the cached ones among rows that were just written to the store. Most new rows are
    /// never read by a block.
    pub fn written(&self, entries: &[(Table, Vec<u8>, Vec<u8>)]) {
        for (table, key, value) in entries {
            if let Some((version, place)) =
                split(*table, key).filter(|(_, place)| self.rows.contains_key(place))
            {
                self.keep(version, place, value);
            }
        }
    }

    fn keep(&self, version: Option<Version>, PlaceRef(table, place): PlaceRef<'_>, value: &[u8]) {
        self.rows.insert(Place(table, place.into()), CachedValue { version, value: value.into() });
    }
}

/// Divides a key into the version of a page and the rest. `None` for rows that are rarely read, or
/// cached elsewhere.
fn split(table: Table, key: &[u8]) -> Option<(Option<Version>, PlaceRef<'_>)> {
    let (version, place) = match table {
        Table::Pages => key.split_first_chunk().map(|(version, place)| (Some(*version), place))?,
        // Postings and old revisions would push out the balances and pages that the next block
        // needs.
        Table::Current if key.starts_with(REVISIONS.as_bytes()) => return None,
        Table::Current if TagCache::is_for(table, key) => return None,
        Table::Current => (None, key),
        Table::Leaves => return None,
    };
    Some((version, PlaceRef(table, place)))
}

impl<R: StateReader> StateReader for StateCache<R> {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StateError> {
        let Some((version, place)) = split(table, key) else { return self.store.get(table, key) };
        if let Some(row) = self.rows.get(&place).filter(|row| row.version == version) {
            return Ok(Some(row.value.to_vec()));
        }
        let found = self.store.get(table, key)?;
        if let Some(value) = &found {
            self.keep(version, place, value);
        }
        Ok(found)
    }

    fn range(
        &self,
        table: Table,
        from: &[u8],
        to: &[u8],
        limit: usize,
    ) -> Result<Vec<Entry>, StateError> {
        self.store.range(table, from, to, limit)
    }
}

impl<R: RecordReader> RecordReader for StateCache<R> {
    fn id_with_prefix(&self, prefix: &[u8]) -> Result<Option<Hash>, StateError> {
        self.store.id_with_prefix(prefix)
    }

    fn committed(&self, id: &Hash) -> Result<Option<CommittedTransaction>, StateError> {
        self.store.committed(id)
    }
}

#[cfg(test)]
mod tests {
    use std::{collections::BTreeMap, sync::Mutex};

    use minidlt_protocol::state::{Memory, Writes, update, value};
    use proptest::{collection, prelude::*};

    use super::*;

    /// A store that can be written to, like that of a node.
    struct Store(Mutex<Memory>);

    impl StateReader for Store {
        fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StateError> {
            self.0.lock().unwrap().get(table, key)
        }

        fn range(&self, _: Table, _: &[u8], _: &[u8], _: usize) -> Result<Vec<Entry>, StateError> {
            Ok(vec![])
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(32))]

        #[test]
        fn state_cache_returns_the_same_as_the_store(versions in collection::vec(collection::btree_map(0_u8..40, 0_u8..4, 1..20), 1..8)) {
            let store = Arc::new(Store(Mutex::new(Memory::of(vec![]))));
            let state_cache = StateCache::new(store.clone());
            let (mut rows, mut known, mut past) = (Vec::new(), BTreeMap::new(), Vec::new());
            for (writes, version) in versions.into_iter().zip(0..) {
                let writes: Writes =
                    writes.into_iter().map(|(key, value)| (vec![key], (value > 0).then(|| vec![value]))).collect();
                let made = update(&state_cache, version, &writes).unwrap();
                prop_assert_eq!(&made, &update(&*store, version, &writes).unwrap());
                state_cache.written(&made.entries);
                rows.extend(made.entries);
                *store.0.lock().unwrap() = Memory::of(rows.clone());
                known.extend(writes);
                past.push(known.clone());
                // Earlier versions must stay readable, although newer ones have replaced their
                // pages in the cache.
                for (version, known) in (0..).zip(&past) {
                    for (key, expected) in known {
                        prop_assert_eq!(&value(&state_cache, version, key).unwrap(), expected);
                        prop_assert_eq!(&value(&state_cache, version, key).unwrap(), expected, "asked again");
                    }
                }
            }
        }
    }
}

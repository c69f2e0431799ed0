//! Reads neighbouring rows of [`Table::Current`] at once. The keys of a sheet mostly follow each
//! other, so one seek replaces a lookup for each.

use std::ops::Range;

use minidlt_core::types::Hash;

use super::{Entry, StateError, StateReader, Table};

/// A seek takes about as long as this many lookups.
const LOOKUPS_PER_SEEK: usize = 8;
/// At most one row is read for this many lookups. That is what scattered keys waste.
const LOOKUPS_PER_ROW: usize = 4;

/// A reader with the rows of one range of keys in memory. The `range` of the inner reader must list
/// every row.
pub struct Prefetch<'a, R: ?Sized> {
    reader: &'a R,
    /// `rows` has all rows with these keys.
    known: Range<Vec<u8>>,
    rows: Vec<Entry>,
}

impl<'a, R: StateReader + ?Sized> Prefetch<'a, R> {
    /// Prepares for this many lookups of keys in a range.
    pub fn new(
        reader: &'a R,
        mut known: Range<Vec<u8>>,
        lookups: usize,
    ) -> Result<Self, StateError> {
        if lookups < LOOKUPS_PER_SEEK {
            return Ok(Self { reader, known: Range::default(), rows: Vec::new() });
        }
        let limit = lookups / LOOKUPS_PER_ROW;
        let rows = reader.range(Table::Current, &known.start, &known.end, limit)?;
        if let Some((last, _)) = rows.get(limit - 1) {
            known.end.clone_from(last);
        }
        Ok(Self { reader, known, rows })
    }

    /// Prepares for lookups of these keys.
    pub fn of(reader: &'a R, keys: &[Vec<u8>]) -> Result<Self, StateError> {
        let ends = keys.iter().min().zip(keys.iter().max());
        let range = ends.map(|(first, last)| first.clone()..[last.as_slice(), &[0]].concat());
        let range = range.unwrap_or_default();
        let mut prefetch = Self::new(reader, range.clone(), keys.len())?;
        // If most rows so far are wanted, the keys are those of neighbouring records.
        let wanted = keys.iter().filter(|key| prefetch.row(key).is_some()).count();
        if prefetch.known.end < range.end && 2 * wanted > prefetch.rows.len() {
            let rest =
                Self::new(reader, prefetch.known.end..range.end, keys.len() * LOOKUPS_PER_ROW)?;
            // The rest begins with this row.
            prefetch.rows.pop();
            prefetch.rows.extend(rest.rows);
            prefetch.known.end = rest.known.end;
        }
        Ok(prefetch)
    }

    fn row(&self, key: &[u8]) -> Option<&Vec<u8>> {
        let at = self.rows.binary_search_by(|(found, _)| found.as_slice().cmp(key)).ok()?;
        Some(&self.rows[at].1)
    }
}

impl<R: StateReader + ?Sized> StateReader for Prefetch<'_, R> {
    fn get(&self, table: Table, key: &[u8]) -> Result<Option<Vec<u8>>, StateError> {
        let Range { start, end } = &self.known;
        if table != Table::Current
            || end.is_empty()
            || !(start.as_slice()..end.as_slice()).contains(&key)
        {
            return self.reader.get(table, key);
        }
        Ok(self.row(key).cloned())
    }

    fn range(
        &self,
        table: Table,
        from: &[u8],
        to: &[u8],
        limit: usize,
    ) -> Result<Vec<Entry>, StateError> {
        self.reader.range(table, from, to, limit)
    }

    fn leaf_version(&self, version: u64, key: &Hash) -> Result<Option<u64>, StateError> {
        self.reader.leaf_version(version, key)
    }
}

#[cfg(test)]
mod tests {
    use proptest::{collection, prelude::*};

    use super::*;
    use crate::{Empty, Memory};

    proptest! {
        #[test]
        fn answers_are_those_of_the_reader(
            stored in collection::btree_set(0_u8..60, 0..20),
            keys in collection::vec(collection::vec(0_u8..60, 1..3), 0..60),
        ) {
            let reader = Memory::of(stored.into_iter().map(|key| (Table::Current, vec![key], vec![key])).collect());
            let prefetch = Prefetch::of(&reader, &keys).unwrap();
            for key in 0..60 {
                prop_assert_eq!(prefetch.get(Table::Current, &[key]), reader.get(Table::Current, &[key]));
            }
        }
    }

    #[test]
    fn existing_neighbours_are_read_together() {
        let keys: Vec<_> = (0..20).map(|key| vec![key]).collect();
        let reader =
            Memory::of(keys.iter().map(|key| (Table::Current, key.clone(), key.clone())).collect());
        let Prefetch { known, rows, .. } = Prefetch::of(&reader, &keys).unwrap();
        let prefetch = Prefetch { reader: &Empty, known, rows };
        for key in keys {
            assert_eq!(prefetch.get(Table::Current, &key), Ok(Some(key)));
        }
    }

    #[test]
    fn neighbours_need_no_further_lookup() {
        let reader = Memory::of(vec![(Table::Current, vec![19], vec![1])]);
        let keys: Vec<_> = (0..20).map(|key| vec![key]).collect();
        let Prefetch { known, rows, .. } = Prefetch::of(&reader, &keys).unwrap();
        assert_eq!(
            Prefetch { reader: &Empty, known, rows }.get(Table::Current, &[19]),
            Ok(Some(vec![1]))
        );
    }
}

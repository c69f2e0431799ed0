//! Reads the rows of the index that consist of one prefix and a record's state key.
//!
//! A list asks for later and later keys, and mostly for the very next one. A step takes a fraction of
//! the time of a seek, which searches each table of the database anew.

use rocksdb::DBRawIterator;

use super::table::{IndexError, Table};

pub(super) struct RowCursor<'a> {
    prefix: Vec<u8>,
    rows: DBRawIterator<'a>,
    /// `rows` stands on the first row at or after this key. `None` before the first seek.
    target: Option<Vec<u8>>,
}

impl<'a> RowCursor<'a> {
    pub fn new(table: &'a Table, prefix: Vec<u8>) -> Self {
        Self { rows: table.parts(&prefix), prefix, target: None }
    }

    /// Returns the first state key at or after `from`.
    pub fn seek(&mut self, table: &Table, from: &[u8]) -> Result<Option<Vec<u8>>, IndexError> {
        let target = [&self.prefix, from].concat();
        let goes_forward = self.target.as_ref().is_some_and(|last| *last <= target);

        if goes_forward && self.is_before(&target) {
            self.rows.next();
        }
        if !goes_forward || self.is_before(&target) {
            self.rows.seek(&target);
        }
        self.target = Some(target);

        let row = table.row(&self.rows)?;
        Ok(row.map(|(key, _)| key[self.prefix.len()..].to_vec()))
    }

    fn is_before(&self, target: &[u8]) -> bool {
        self.rows.key().is_some_and(|key| key < target)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::index::table::{Batch, records_key};

    #[test]
    fn cursor_finds_the_same_rows_in_any_order_of_seeks() {
        let directory = tempfile::tempdir().unwrap();
        let table = Table::open(directory.path()).unwrap();
        let keys = [2, 3, 4, 8];
        let mut batch = Batch::new();
        for key in keys {
            batch.add_record(records_key(1, b"a"), &[key]);
        }
        batch.add_record(records_key(1, b"b"), &[1]);
        table.write(batch).unwrap();

        let mut cursor = RowCursor::new(&table, records_key(1, b"a"));
        for first in 0..10 {
            for second in 0..10 {
                for from in [first, second] {
                    let expected = keys.iter().find(|key| **key >= from).map(|key| vec![*key]);
                    assert_eq!(cursor.seek(&table, &[from]).unwrap(), expected, "from {from}");
                }
            }
        }
    }
}

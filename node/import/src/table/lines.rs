//! Records with lines: rows that share a key are one record, and each row is an item of one of its
//! lists.
//!
//! An extra pass finds the record of each row. So rows need not be adjacent, and are held only
//! until their record is complete.

use std::{
    collections::HashMap,
    hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher},
    ops::Range,
};

use super::{Cell, TableRow, conversion::Column, matching::Grouping, total::LineSums};
use crate::RecordError;

/// Limit: most rows of a table with lines. Each takes up to 100 bytes of memory.
const MAX_ROWS: usize = 5_000_000;
/// Limit: most rows of one record. No record has room for more lines.
const MAX_RECORD_ROWS: usize = 20_000;
/// Limit: memory for the rows of incomplete records.
const MAX_PENDING_BYTES: usize = 128 << 20;

const TOTAL_AS_LINE: &str =
    "this row is the total of the lines above it; delete it, or rename it if it is a line";
pub const CHANGED: &str = "the file has changed since it was first read; load it again";

#[derive(Debug)]
struct Entry {
    line: u64,
    record: usize,
    has_item: bool,
}

/// The record of each row.
#[derive(Debug, Default)]
pub struct RowIndex {
    entries: Vec<Entry>,
    /// The number of rows of each record.
    sizes: Vec<usize>,
}

/// The columns that are read and have a value in this row, with their positions.
fn filled<'a>(
    columns: &'a [Column],
    row: &'a TableRow,
) -> impl Iterator<Item = (usize, &'a Column)> {
    columns
        .iter()
        .enumerate()
        .filter(move |(at, column)| column.is_read() && row.cell(*at).is_some())
}

pub fn has_item(columns: &[Column], row: &TableRow) -> bool {
    filled(columns, row).any(|(_, column)| column.target.is_line)
}

impl RowIndex {
    /// `rows` are all those of the table, so that `selected` cannot cut a record unnoticed.
    pub fn new(
        rows: impl Iterator<Item = TableRow>,
        (columns, grouping): (&[Column], &Grouping),
        selected: &Range<u64>,
        file: &str,
    ) -> Result<Self, RecordError> {
        let mut index = Self::default();
        let mut records = HashMap::new();
        let mut skipped = HashMap::new();
        let mut above: Option<(Vec<Option<String>>, usize)> = None;
        let mut sums = LineSums::default();
        let first_of_item =
            columns.iter().position(|column| column.target.is_line).unwrap_or_default();
        // If two keys collide, their rows disagree on the key, and are refused.
        let hasher = BuildHasherDefault::<DefaultHasher>::default();
        for (count, row) in rows.filter(|row| !row.is_blank()).enumerate() {
            let refuse = |what: String| Err(RecordError::at_line(file, row.line, what));
            let value = |at: &usize| {
                let cell = row.cell(*at)?;
                Some(
                    columns[*at]
                        .value(cell)
                        .ok()
                        .flatten()
                        .map_or_else(|| cell.text(), |value| value.to_string()),
                )
            };
            let key: Vec<_> = grouping.key.iter().map(value).collect();
            let scope: Vec<_> = grouping.scope.iter().filter_map(value).collect();
            let continues = |known: &[Option<String>]| {
                key.iter().zip(known).all(|(part, known)| part.is_none() || part == known)
                    && filled(columns, &row)
                        .all(|(at, column)| column.target.is_line || grouping.key.contains(&at))
                    && !sums.is_total(columns, &row)
            };
            let new = index.sizes.len();
            let record = if key.contains(&None) {
                above
                    .as_ref()
                    .filter(|(known, _)| continues(known))
                    .map_or(new, |(_, record)| *record)
            } else {
                let record = *records.entry(hasher.hash_one((&key, &scope[..]))).or_insert(new);
                // A line that is added to an export need not repeat the owner.
                records.insert(hasher.hash_one((&key, &scope[..0])), record);
                record
            };
            if above.as_ref().is_some_and(|(_, previous)| *previous != record) {
                sums = LineSums::default();
            }
            if selected.contains(&row.line) && sums.is_total_with_key(columns, &row) {
                return refuse(TOTAL_AS_LINE.into());
            }
            sums.add(columns, &row);
            if record == new || !key.contains(&None) {
                above = Some((key, record));
            }
            index.sizes.resize(new.max(record + 1), 0);
            if selected.contains(&row.line) {
                index.entries.push(Entry {
                    line: row.line,
                    record,
                    has_item: has_item(columns, &row),
                });
                index.sizes[record] += 1;
            } else if row.cell(first_of_item).is_some() {
                skipped.insert(record, row.line);
            }
            if let Some(line) = skipped.get(&record).filter(|_| index.sizes[record] > 0) {
                return refuse(format!(
                    "--rows cuts line {line} off its record; select that line, or delete it"
                ));
            }
            if index.sizes[record] > MAX_RECORD_ROWS {
                return refuse(format!(
                    "more than {MAX_RECORD_ROWS} rows have this key; split the record"
                ));
            }
            if count > MAX_ROWS {
                return refuse(format!(
                    "a table with lines is limited to {MAX_ROWS} rows; split the file"
                ));
            }
        }
        Ok(index)
    }

    pub fn has_repeated_key(&self) -> bool {
        self.sizes.iter().any(|size| *size > 1)
    }

    fn position(&self, line: u64) -> Option<usize> {
        self.entries.binary_search_by_key(&line, |entry| entry.line).ok()
    }

    /// The line of an item of the record that begins at the line `first`.
    pub fn line_of(&self, first: u64, item: usize) -> Option<u64> {
        let rest = &self.entries[self.position(first)?..];
        rest.iter()
            .filter(|entry| entry.record == rest[0].record && entry.has_item)
            .nth(item)
            .map(|entry| entry.line)
    }
}

/// The rows of incomplete records.
#[derive(Default)]
pub struct PendingRows {
    records: HashMap<usize, Vec<TableRow>>,
    bytes: usize,
}

impl PendingRows {
    /// Returns all rows of its record if this is the last one.
    pub fn add(
        &mut self,
        row: TableRow,
        index: &RowIndex,
    ) -> Result<Option<Vec<TableRow>>, String> {
        let bytes = |row: &TableRow| {
            row.cells.iter().map(|cell| 2 * size_of::<Cell>() + cell.text().len()).sum::<usize>()
        };
        let record = index.entries[index.position(row.line).ok_or(CHANGED)?].record;
        self.bytes += bytes(&row);
        if self.bytes > MAX_PENDING_BYTES {
            let line = row.line;
            let limit = MAX_PENDING_BYTES >> 20;
            return Err(format!(
                "at line {line}, incomplete records take more than {limit} MiB; sort the rows by \
                 key"
            ));
        }
        let rows = self.records.entry(record).or_default();
        rows.push(row);
        if rows.len() < index.sizes[record] {
            return Ok(None);
        }
        self.bytes -= rows.iter().map(bytes).sum::<usize>();
        Ok(self.records.remove(&record))
    }

    pub fn is_empty(&self) -> bool {
        self.records.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_incomplete_records_count_towards_the_memory_limit() {
        let entries: Vec<_> = (0..)
            .zip([0, 0, 1, 2, 3])
            .map(|(line, record)| Entry { line, record, has_item: true })
            .collect();
        let index = RowIndex { entries, sizes: vec![2; 4] };
        let mut pending =
            PendingRows { bytes: MAX_PENDING_BYTES - 2_500, ..PendingRows::default() };
        let mut add = |line| {
            pending.add(
                TableRow { line, cells: vec![Cell::Text("x".repeat(1_000))], labels: Vec::new() },
                &index,
            )
        };
        assert_eq!(
            [0, 1, 2, 3].map(|line| add(line).unwrap().is_some()),
            [false, true, false, false]
        );
        assert!(add(4).unwrap_err().ends_with("sort the rows by key"));
    }
}

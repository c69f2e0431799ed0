//! Tables: a heading with names, then one record, or one line of a record, in each row.
//!
//! ```text
//! text  → encoding → quotation marks → cells ┐
//!                                            ├→ rows → survey (heading, field and type of each column) → rows again → records
//! workbook → the sheet's cells ──────────────┘
//! ```
//!
//! A table is read twice, because a column has one type, which even its last cell may decide. Only
//! the cells of a workbook's sheet are held in memory.

mod assignment;
mod columns;
mod conversion;
mod currency;
mod date;
mod heading;
mod label;
mod lines;
mod matching;
mod number;
mod pattern;
mod quotes;
mod record;
mod row_writer;
mod separated;
mod survey;
mod total;
mod workbook;

use std::{
    collections::{BTreeMap, BTreeSet},
    io::{Read, Seek},
    iter,
    ops::Range,
    sync::Arc,
};

use serde_json::Number;

use self::{
    conversion::Column,
    label::Label,
    lines::{CHANGED, PendingRows, RowIndex},
    matching::Grouping,
    quotes::QuoteError,
    separated::{Dialect, Rows},
    survey::survey,
    workbook::Sheet,
};
pub use self::{
    conversion::{CellWriter, Kind},
    date::{DateOrder, Day, Offset},
    matching::{CANCELLED, CONTENT, OWNER, PLACE, REVISION},
    number::{Decimal, fits_spreadsheet},
    row_writer::RowWriter,
    workbook::{Book, FLOAT_FORMAT},
};
use crate::{
    Accept, Audience, Findings, NOT_LIVE, PartialRecord, RecordError, SiftedRecords, Skip,
    doubt::Subject, schema::Fields, text,
};

/// What the user says about a table. The rest is found out.
#[derive(Debug, Clone, Default)]
pub struct Options {
    pub encoding: Option<&'static encoding_rs::Encoding>,
    pub separator: Option<u8>,
    pub decimal: Option<Decimal>,
    /// The line of the first row and, if given, of the last. The first is the heading, unless there
    /// are `names`.
    pub rows: Option<(u64, Option<u64>)>,
    pub skipped: BTreeSet<Skip>,
    /// The doubts that do not refuse the file.
    pub accepted: Vec<Accept>,
    /// The names of the columns, in place of a heading.
    pub names: Vec<String>,
    pub sheet: Option<String>,
    /// The types of columns by heading or field. Each of these columns must exist.
    pub kinds: BTreeMap<String, Kind>,
    /// Headings, each with its field. A column whose field is empty is left out.
    pub map: Vec<(String, String)>,
    pub dates: Option<DateOrder>,
    /// The UTC offset or the zone of times that have none.
    pub offset: Option<Offset>,
    /// The fields of the record type. Their columns may be missing.
    pub schema: Option<Fields>,
    pub audience: Audience,
}

/// A column of a table that is read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReadColumn {
    pub heading: String,
    /// The field, after the objects that it is within.
    pub path: Vec<String>,
    pub kind: Kind,
    /// Whether an empty cell is read as `null`.
    pub has_empty_nulls: bool,
    /// Whether the path begins with the list that gets an item from each row.
    pub is_line: bool,
}

#[derive(Debug, Clone, PartialEq)]
pub enum Cell {
    /// Text that may be a number.
    Spelled(String),
    /// Text that stays text, even if it looks like a number.
    Text(String),
    Number(Number),
    Bool(bool),
}

impl Cell {
    pub fn is_blank(&self) -> bool {
        matches!(self, Self::Spelled(text) | Self::Text(text) if text.trim().is_empty())
    }

    /// Whether it is a date or a time in any usual notation.
    pub fn is_date(&self) -> bool {
        matches!(self, Self::Spelled(text) | Self::Text(text) if pattern::is_date(text))
    }

    /// Whether it is a date such as `2026-03-02`.
    pub fn is_day(&self) -> bool {
        let (Self::Spelled(text) | Self::Text(text)) = self else { return false };
        let is_of_day = |(at, byte): (usize, u8)| {
            if matches!(at, 4 | 7) { byte == b'-' } else { byte.is_ascii_digit() }
        };
        text.len() == 10 && text.bytes().enumerate().all(is_of_day)
    }

    pub fn text(&self) -> String {
        match self {
            Self::Spelled(text) | Self::Text(text) => text.clone(),
            Self::Number(number) => number.to_string(),
            Self::Bool(is) => is.to_string(),
        }
    }
}

#[derive(Debug, Clone, PartialEq)]
pub struct TableRow {
    /// The line number from 1, as in editors and spreadsheets.
    pub line: u64,
    pub cells: Vec<Cell>,
    /// What a workbook shows beside numbers, each after the index of its cell.
    pub labels: Vec<(usize, Label)>,
}

impl TableRow {
    pub fn is_blank(&self) -> bool {
        self.cells.iter().all(Cell::is_blank)
    }

    /// The cell of a column, unless it is empty.
    pub fn cell(&self, at: usize) -> Option<&Cell> {
        self.cells.get(at).filter(|cell| !cell.is_blank())
    }

    fn labels_of(&self, at: usize) -> impl Iterator<Item = &Label> {
        self.labels.iter().filter(move |(cell, _)| *cell == at).map(|(_, label)| label)
    }

    /// The text of the first cell that is not empty.
    pub fn first_text(&self) -> String {
        self.cells.iter().find(|cell| !cell.is_blank()).map(Cell::text).unwrap_or_default()
    }

    pub fn filled(&self) -> usize {
        self.cells.iter().filter(|cell| !cell.is_blank()).count()
    }
}

/// The result of the survey of a table.
#[derive(Debug, Default)]
pub struct Layout {
    /// The line of the heading or, without one, of the first record.
    top: u64,
    /// The lines with records. Rows that are added below them later are ignored, because they were
    /// not checked.
    lines: Range<u64>,
    columns: Vec<Column>,
    grouping: Option<Grouping>,
    index: RowIndex,
    /// Whether a field with a unit gets 19 from a cell that shows 19%.
    reads_percent: bool,
}

/// How to read a table.
#[derive(Clone)]
pub struct Plan {
    rows: Source,
    layout: Arc<Layout>,
}

#[derive(Clone)]
enum Source {
    Text(Dialect, BTreeSet<Skip>),
    Sheet(Arc<Sheet>),
}

/// Surveys a table of text. If `separator` is `None`, it is detected.
pub fn look(
    source: &mut (impl Read + Seek),
    file: &str,
    options: &Options,
    separator: Option<u8>,
) -> Result<(super::Plan, Findings), RecordError> {
    let encoding = text::decide(source, options.encoding, file)?;
    let dialect = Dialect::find(source, encoding, separator, file)?;

    let rows = Rows::new(&mut *source, dialect, file.into()).without(&options.skipped);
    let (layout, findings) = survey(rows, file, options, Some(dialect.separator))?;

    source.rewind().map_err(|reason| RecordError::io(file, reason))?;
    let rows = Rows::new(source, dialect, file.into()).without(&options.skipped);
    let layout = Arc::new(layout.indexed(rows, file, options)?);
    let rows = Source::Text(dialect, options.skipped.clone());
    Ok((super::Plan::Table(Plan { rows, layout }), findings))
}

/// Surveys a sheet of a workbook.
pub fn look_at_sheet(
    source: &mut impl Read,
    book: Book,
    file: &str,
    options: &Options,
) -> Result<(super::Plan, Findings), RecordError> {
    let sheet = Arc::new(workbook::open(source, book, file, options)?);
    let after = |last: Option<u64>| last.map_or(u64::MAX, |last| last.saturating_add(1));
    let lines = options.rows.map_or(0..u64::MAX, |(first, last)| first..after(last));

    let (layout, mut findings) = survey(Sheet::rows(&sheet, lines), file, options, None)?;
    let layout = Arc::new(layout.indexed(Sheet::rows(&sheet, 0..u64::MAX), file, options)?);
    findings.doubts.extend(sheet.doubts(&layout));
    Ok((super::Plan::Table(Plan { rows: Source::Sheet(sheet), layout }), findings))
}

impl Plan {
    pub fn columns(&self) -> Vec<ReadColumn> {
        let read = self.layout.columns.iter().filter(|column| column.is_read());
        read.map(|one| ReadColumn {
            heading: one.heading.clone(),
            path: one.target.path.clone(),
            kind: one.kind,
            has_empty_nulls: one.has_empty_nulls(),
            is_line: one.target.is_line,
        })
        .collect()
    }

    /// Returns a column of the lines, if nothing but some headings suggests that there are any. Such
    /// a table is read without them.
    pub fn possible_lines(&self) -> Option<Subject> {
        let Layout { columns, grouping, index, .. } = &*self.layout;
        let column = columns.iter().find(|column| column.target.is_line)?;
        let lines =
            Subject::PossibleLines { column: column.heading.clone(), field: column.target.name() };
        (grouping.as_ref()?.may_be_flat && !index.has_repeated_key()).then_some(lines)
    }

    /// The line of the item that a JSON pointer leads into, for the record that begins at the line
    /// `first`.
    pub fn item_line(&self, first: u64, pointer: &str) -> Option<u64> {
        let list = self.layout.grouping.as_ref()?.list.name.replace('~', "~0").replace('/', "~1");
        let item = pointer.strip_prefix(&format!("/{list}/"))?.split('/').next()?;
        self.layout.index.line_of(first, item.parse().ok()?)
    }

    pub fn sifted(&self, source: impl Read + Send + 'static, file: &str) -> SiftedRecords {
        match &self.rows {
            Source::Text(dialect, skipped) => {
                self.of_rows(Rows::new(source, *dialect, file.into()).without(skipped), file)
            }
            Source::Sheet(sheet) => {
                self.of_rows(Sheet::rows(sheet, self.layout.lines.clone()), file)
            }
        }
    }

    fn of_rows(
        &self,
        mut rows: impl Iterator<Item = RowResult> + Send + 'static,
        file: &str,
    ) -> SiftedRecords {
        let layout = self.layout.clone();
        let file = file.to_owned();
        let mut pending = Some(PendingRows::default());
        Box::new(iter::from_fn(move || {
            let next = layout.next_record(&mut rows, pending.as_mut()?, &file);
            // An error about the whole file ends it.
            pending.take_if(|_| matches!(next, Err(RecordError::Unclear { .. })));
            next.transpose()
        }))
    }
}

type RowResult = Result<TableRow, RecordError>;

impl Layout {
    /// Finds the record of each row, if there are lines. The survey has reported the errors of the
    /// selected rows.
    fn indexed(
        mut self,
        rows: impl Iterator<Item = RowResult>,
        file: &str,
        options: &Options,
    ) -> Result<Self, RecordError> {
        if let Some(grouping) = &self.grouping {
            // Without a heading, the table may begin above the selected rows.
            let top = if options.names.is_empty() { self.lines.start } else { 0 };
            let rows = rows.flatten().filter(|row| row.line >= top);
            self.index = RowIndex::new(rows, (&self.columns[..], grouping), &self.lines, file)?;
        }
        Ok(self)
    }

    fn next_record(
        &self,
        rows: impl Iterator<Item = RowResult>,
        pending: &mut PendingRows,
        file: &str,
    ) -> Result<Option<PartialRecord>, RecordError> {
        let unclear = |what: String| RecordError::Unclear { file: file.into(), what };
        let list = self.grouping.as_ref().map(|grouping| &grouping.list);
        for row in rows {
            let mut row = row?;
            if row.is_blank() || !self.lines.contains(&row.line) {
                continue;
            }
            if self.columns.iter().skip(row.cells.len()).any(Column::is_read) {
                return Err(RecordError::at_line(
                    file,
                    row.line,
                    "it has lost cells since the file was first read",
                ));
            }
            if is_cancellation(&self.columns, &row) {
                return Err(RecordError::at_line(file, row.line, NOT_LIVE));
            }
            if self.reads_percent {
                label::scale_percentages(&mut row, |at| {
                    self.columns.get(at).is_some_and(|column| column.unit().is_some())
                });
            }
            let whole = if list.is_some() {
                pending.add(row, &self.index).map_err(unclear)?
            } else {
                Some(vec![row])
            };
            if let Some(whole) = whole {
                return Ok(Some(record::record(&self.columns, list, &whole)));
            }
        }
        if pending.is_empty() { Ok(None) } else { Err(unclear(CHANGED.into())) }
    }
}

/// Whether a row of an export of the chain cancels its record.
fn is_cancellation(columns: &[Column], row: &TableRow) -> bool {
    let result = row.cell(PLACE.len() - 1);
    columns.iter().map(|column| &column.heading).take(PLACE.len()).eq(PLACE)
        && result.is_some_and(|cell| cell.text() == CANCELLED)
}

/// The line and message of an error about quotation marks.
pub fn line_of(reason: &std::io::Error) -> Option<(u64, String)> {
    let error: &QuoteError = reason.get_ref()?.downcast_ref()?;
    Some((error.line(), error.to_string()))
}

#[cfg(test)]
mod lines_tests;
#[cfg(test)]
mod tests;
#[cfg(test)]
mod typed_tests;

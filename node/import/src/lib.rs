//! Reads files as records: JSON, JSON lines, tables and workbooks.
//!
//! What is on the ledger stays there, so nothing is guessed silently. A file is either read as it
//! is plainly meant, with notes about each decision, or refused with the line and what to do. A
//! doubt about what would be committed is such a refusal. The crate does no I/O of its own, and
//! builds for WebAssembly.

mod audience;
mod doubt;
mod envelope;
pub mod formulas;
mod json;
pub mod limits;
mod note;
mod schema;
mod table;
pub mod text;
pub mod workbook;

use std::{
    convert::identity,
    fmt,
    io::{self, Read, Seek},
    str::FromStr,
};

use encoding_rs::{Encoding, UTF_8};
pub use minidlt_client_core::exports::HOLDERS;
use minidlt_client_core::merge::{self, EXPORT_CELLS};
pub use minidlt_parse::{exact, names};
use serde_json::Value;
use thiserror::Error;

pub use self::{
    audience::Audience,
    doubt::{Accept, Skip},
    limits::MAX_VALUE_BYTES,
    note::Note,
    schema::{Field, Fields, Moment, Type, with_order},
    table::{
        Book, CANCELLED, CONTENT, CellWriter, DateOrder, Day, Decimal, FLOAT_FORMAT, Kind, OWNER,
        Offset, Options, PLACE, REVISION, ReadColumn, RowWriter,
    },
};
use self::{doubt::Doubt, note::shortened, text::Utf8Reader};

/// The format of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    /// One value, an array with one record in each element, or several values one after another.
    Json,
    /// One value on each line.
    JsonLines,
    /// A heading with names, then one record in each row. Cells are separated by commas or similar
    /// characters.
    Table,
    /// A table whose cells are separated by tabs.
    Tabs,
    /// A sheet of a workbook.
    Workbook(Book),
}

impl Format {
    /// The format for the extension of a file name.
    pub fn of_extension(extension: &str) -> Option<Self> {
        extension.to_ascii_lowercase().parse().ok()
    }
}

impl FromStr for Format {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text {
            "json" => Ok(Self::Json),
            "jsonl" | "ndjson" => Ok(Self::JsonLines),
            "csv" => Ok(Self::Table),
            "tsv" => Ok(Self::Tabs),
            "xlsx" => Ok(Self::Workbook(Book::Xlsx)),
            "xls" => Ok(Self::Workbook(Book::Xls)),
            "ods" => Ok(Self::Workbook(Book::Ods)),
            other => {
                Err(format!("{other:?} is not a format; use json, jsonl, csv, xlsx, xls or ods"))
            }
        }
    }
}

/// The position of a record in its file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Place {
    Line(u64),
    /// The number of the record, from 1.
    Element(u64),
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Line(line) => write!(f, "line {line}"),
            Self::Element(element) => write!(f, "record {element}"),
        }
    }
}

#[derive(Debug, Clone, PartialEq)]
pub struct Record {
    pub place: Place,
    pub value: Value,
}

/// Most refused records that are listed.
const MAX_FAULTS: usize = 20;

/// Why the export of a cancelled record is refused.
const NOT_LIVE: &str = "it is an export of a cancelled record, and would be loaded as an active \
                        one; remove all rows of that record, or export with record list";

/// The refused records of a file, with their positions and the reasons.
#[derive(Debug, Default)]
pub struct Faults {
    pub listed: Vec<(Place, String)>,
    /// The number of refused records that are not listed.
    pub more: u64,
}

impl Faults {
    pub fn add(&mut self, place: Place, what: String) {
        if self.listed.len() < MAX_FAULTS {
            self.listed.push((place, shortened(what)))
        } else {
            self.more += 1
        }
    }

    /// An error that lists them, if there are any.
    pub fn into_result(mut self, file: &str) -> Result<(), RecordError> {
        match self.listed.len() {
            0 => Ok(()),
            1 => {
                let (place, what) = self.listed.remove(0);
                Err(RecordError::Invalid { file: file.into(), place, what })
            }
            _ => Err(RecordError::Several { file: file.into(), faults: self }),
        }
    }
}

/// Why a file cannot be read.
#[derive(Debug, Error)]
pub enum RecordError {
    #[error("{file}: cannot be read: {reason}")]
    Io { file: String, reason: io::Error },
    #[error("{file}: {place}: {what}")]
    Invalid { file: String, place: Place, what: String },
    #[error(
        "{file}: {} of its records are refused; nothing was signed",
        faults.listed.len() as u64 + faults.more
    )]
    Several { file: String, faults: Faults },
    #[error(
        "{file}: {} doubts about it remain; nothing was signed",
        faults.listed.len() as u64 + faults.more
    )]
    Doubts { file: String, faults: Faults },
    #[error("{file}: {what}")]
    Unclear { file: String, what: String },
}

impl RecordError {
    /// The errors that this one counts, or else itself.
    pub fn into_each(self) -> Vec<Self> {
        let (Self::Several { file, faults } | Self::Doubts { file, faults }) = &self else {
            return vec![self];
        };
        let listed = faults.listed.iter().cloned();
        listed.map(|(place, what)| Self::Invalid { file: file.clone(), place, what }).collect()
    }

    fn at_line(file: &str, line: u64, what: impl Into<String>) -> Self {
        Self::Invalid { file: file.into(), place: Place::Line(line), what: shortened(what.into()) }
    }

    /// Turns an I/O error into one about the text, if the text caused it.
    fn io(file: &str, reason: io::Error) -> Self {
        let text = reason
            .get_ref()
            .and_then(|inner| inner.downcast_ref::<text::TextError>())
            .map(ToString::to_string);
        match (table::line_of(&reason), text) {
            (Some((line, what)), _) => Self::at_line(file, line, what),
            (None, Some(what)) => Self::Unclear { file: file.into(), what },
            (None, None) => Self::Io { file: file.into(), reason },
        }
    }
}

pub type Records = Box<dyn Iterator<Item = Result<Record, RecordError>> + Send>;

/// A cell of a table that does not fit its column.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RefusedCell {
    /// Its field, with the position of the item if it is in a line: `lines.0.price`.
    pub column: String,
    pub text: String,
    pub line: u64,
    /// Whether it contradicts another row or its unit.
    pub is_conflict: bool,
    pub reason: String,
}

/// A record, and the cells of its row that are refused. The record may lack them.
#[derive(Debug, Clone, PartialEq)]
pub struct PartialRecord {
    pub record: Record,
    pub refused: Vec<RefusedCell>,
    /// If rows are items of a list, the line of each item.
    pub item_lines: Vec<u64>,
}

impl PartialRecord {
    fn into_record(mut self, file: &str) -> Result<Record, RecordError> {
        if self.refused.is_empty() {
            return Ok(self.record);
        }
        let RefusedCell { line, reason, .. } = self.refused.swap_remove(0);
        Err(RecordError::at_line(file, line, reason))
    }
}

pub type SiftedRecords = Box<dyn Iterator<Item = Result<PartialRecord, RecordError>> + Send>;

/// The way in which a file is read, found by [`look`].
#[derive(Clone)]
pub struct Layout {
    file: String,
    plan: Plan,
    audience: Audience,
}

#[derive(Clone)]
enum Plan {
    Json { format: Format, encoding: &'static Encoding },
    Table(table::Plan),
}

/// What the first reading of a file has found, besides how to read it.
#[derive(Debug, Default)]
struct Findings {
    notes: Vec<Note>,
    doubts: Vec<Doubt>,
}

/// Reads a whole file to find out how to read its records, and refuses it if a doubt remains.
/// `file` is its name in errors. Show the notes to people.
pub fn look(
    source: &mut (impl Read + Seek),
    file: &str,
    format: Format,
    options: &Options,
) -> Result<(Layout, Vec<Note>), RecordError> {
    let (mut plan, mut findings) = survey(source, file, format, options)?;

    if let Plan::Table(table) = &plan
        && let Some(lines) = table.possible_lines()
    {
        drop(plan);
        source.rewind().map_err(|reason| RecordError::io(file, reason))?;
        let schema = options.schema.clone().map(Fields::without_lines);
        (plan, findings) = survey(source, file, format, &Options { schema, ..options.clone() })?;
        findings.doubts.iter_mut().for_each(|doubt| doubt.suggest(&lines));
    }

    doubt::settle(findings.doubts, &options.accepted, file)?;
    let layout = Layout { file: file.into(), plan, audience: options.audience.clone() };
    Ok((layout, findings.notes))
}

fn survey(
    source: &mut (impl Read + Seek),
    file: &str,
    format: Format,
    options: &Options,
) -> Result<(Plan, Findings), RecordError> {
    match format {
        Format::Table => table::look(source, file, options, options.separator),
        Format::Tabs => table::look(source, file, options, options.separator.or(Some(b'\t'))),
        Format::Workbook(book) => table::look_at_sheet(source, book, file, options),
        Format::Json | Format::JsonLines
            if options.rows.is_some() || !options.skipped.is_empty() =>
        {
            let what = "--rows and --skip apply only to tables; remove the records from the file";
            Err(RecordError::Unclear { file: file.into(), what: what.into() })
        }
        Format::Json | Format::JsonLines => {
            let encoding = text::decide(source, options.encoding, file)?;
            let first = json::first(Utf8Reader::new(&mut *source, encoding));
            source.rewind().map_err(|reason| RecordError::io(file, reason))?;

            let notes = first.as_ref().and_then(envelope::note).into_iter().collect();
            Ok((Plan::Json { format, encoding }, Findings { notes, doubts: Vec::new() }))
        }
    }
}

impl Layout {
    /// Reads the records. `source` is the same file, at its start.
    pub fn records(&self, source: impl Read + Send + 'static) -> Records {
        match &self.plan {
            Plan::Json { format, encoding } => json::records(
                Utf8Reader::new(source, encoding),
                &self.file,
                *format,
                self.audience.clone(),
            ),
            Plan::Table(_) => {
                let file = self.file.clone();
                Box::new(self.sifted(source).map(move |sifted| sifted?.into_record(&file)))
            }
        }
    }

    /// Reads the records for somebody who can correct them: a refused cell does not hide the rest
    /// of its row.
    pub fn sifted(&self, source: impl Read + Send + 'static) -> SiftedRecords {
        match &self.plan {
            Plan::Json { .. } => {
                let whole =
                    |record| PartialRecord { record, refused: Vec::new(), item_lines: Vec::new() };
                Box::new(self.records(source).map(move |record| record.map(whole)))
            }
            Plan::Table(plan) => {
                let rows = plan.sifted(source, &self.file);
                let file = self.file.clone();
                let audience = self.audience.clone();
                Box::new(rows.map(move |row| {
                    let row = row?;
                    Ok(PartialRecord {
                        record: audience.admit(row.record, identity, &file)?,
                        ..row
                    })
                }))
            }
        }
    }

    /// The place of an error at this JSON pointer of a record: the line of its item, or else the
    /// record's own place.
    pub fn place_of(&self, record: Place, pointer: Option<&str>) -> Place {
        let (Plan::Table(plan), Place::Line(first), Some(pointer)) = (&self.plan, record, pointer)
        else {
            return record;
        };
        plan.item_line(first, pointer).map_or(record, Place::Line)
    }

    /// The columns of a table that are read, in their order.
    pub fn columns(&self) -> Vec<ReadColumn> {
        match &self.plan {
            Plan::Json { .. } => Vec::new(),
            Plan::Table(plan) => plan.columns(),
        }
    }

    /// The fields that a table has columns for, without those that an export adds. `None` for
    /// JSON, which has whole records.
    pub fn fields(&self) -> Option<Vec<String>> {
        let mut fields: Vec<String> = Vec::new();
        for name in self.columns().into_iter().filter_map(|column| column.path.into_iter().next()) {
            if !EXPORT_CELLS.contains(&name.as_str()) && !fields.contains(&name) {
                fields.push(name);
            }
        }
        matches!(self.plan, Plan::Table(_)).then_some(fields)
    }

    /// A row, with what the `current` record has and the table has no column for, and with its
    /// empty texts.
    pub fn merge(&self, current: &Value, row: Value) -> Value {
        merge::merge(
            current,
            row,
            &self.merged_columns(),
            self.fields().map(FromIterator::from_iter).as_ref(),
        )
    }

    /// The columns, as the client core takes them.
    pub fn merged_columns(&self) -> Vec<merge::Column> {
        self.columns()
            .into_iter()
            .map(|ReadColumn { path, has_empty_nulls, .. }| merge::Column { path, has_empty_nulls })
            .collect()
    }
}

/// Reads JSON or JSON lines from a stream, without looking at the whole first.
pub fn stream(
    source: impl Read + Send + 'static,
    file: &str,
    format: Format,
    options: &Options,
) -> Records {
    let text = Utf8Reader::new(source, options.encoding.unwrap_or(UTF_8));
    json::records(text, file, format, options.audience.clone())
}

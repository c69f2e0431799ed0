//! Reads files as records: JSON, JSON lines, tables and workbooks.
//!
//! What is on the ledger stays there, so nothing is guessed silently. A file is either read as it
//! is plainly meant, with notes about each decision, or refused with the line and what to do. The
//! crate does no I/O of its own, and builds for WebAssembly.

mod audience;
mod envelope;
pub mod formulas;
mod json;
mod schema;
mod table;
pub mod text;
pub mod workbook;

use std::{
    fmt,
    io::{self, Read, Seek},
    str::FromStr,
};

use encoding_rs::Encoding;
use minidlt_client_core::merge;
pub use minidlt_parse::{exact, names};
use serde_json::Value;
use thiserror::Error;

pub use self::{
    audience::Audience,
    schema::{Field, Fields, Moment, Type, with_order},
    table::{
        Book, CONTENT, CellWriter, DateOrder, Day, Decimal, FLOAT_FORMAT, Kind, OWNER, Offset,
        Options, PLACE, REVISION, ReadColumn, RowWriter,
    },
};
use self::{names::typed, text::Utf8Reader};

/// Longest text of one record, in bytes. An encoded record is much smaller, but escapes can make
/// its text long.
pub const MAX_VALUE_BYTES: usize = 1 << 20;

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
            "ods" => Ok(Self::Workbook(Book::Ods)),
            other => Err(format!("{other:?} is not a format; use json, jsonl, csv, xlsx or ods")),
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

/// A decision about a file that people should know.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize)]
#[serde(tag = "code", rename_all = "kebab-case")]
pub enum Note {
    Encoding {
        line: u64,
        encoding: &'static str,
    },
    Title {
        line: u64,
        cell: String,
    },
    /// The heading has a value of a column as its name.
    Heading {
        line: u64,
        cell: String,
    },
    /// The first record of a table whose columns the user named may be a heading.
    FirstRecord {
        line: u64,
    },
    /// A record may be a total.
    Total {
        line: u64,
        cell: String,
    },
    /// A column is text although some cells are numbers.
    Text {
        column: String,
        line: u64,
        cell: String,
        why: &'static str,
    },
    /// What could be a whole number is read as a fraction, because of a cell in another column.
    Fraction {
        column: String,
        line: u64,
        cell: String,
        decider: String,
    },
    /// Headings that are not the names of their fields, and these.
    Matched {
        columns: Vec<(String, String)>,
    },
    /// Columns that the type has no fields for.
    Unknown {
        columns: Vec<String>,
    },
    /// Each row is an item of this list.
    Lines {
        list: String,
    },
    /// A column is read as a field of the record, although lines have such a field.
    PossibleLines {
        column: String,
        field: String,
    },
    /// The table is an export of the chain.
    Export,
    /// The JSON is an export of records.
    Envelope,
    /// The file is an export from which the records cannot be taken.
    WholeExport,
    HiddenRows {
        line: u64,
        more: usize,
    },
    HiddenColumn {
        column: String,
    },
    /// The results of formulas may not be those that a spreadsheet program would compute.
    Formula {
        line: u64,
    },
    /// A spreadsheet program has taken only some cells of a column for dates.
    SwappedDate {
        column: String,
        line: u64,
        cell: String,
    },
    /// A field with a unit gets the fraction that a workbook stores for a percentage.
    Percentage {
        column: String,
        line: u64,
        cell: String,
        shown: String,
    },
    /// A number format shows a word that the unit of the field does not confirm.
    FormatWord {
        column: String,
        line: u64,
        word: String,
    },
}

impl Note {
    /// Opening and saving is not enough: LibreOffice keeps the results that it finds.
    const RECALCULATE: &str = "open the file in a spreadsheet program, have it recalculate all \
                               (Excel: Ctrl+Alt+F9, LibreOffice: Ctrl+Shift+F9), and save it";
}

impl fmt::Display for Note {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Encoding { line, encoding } => {
                write!(
                    f,
                    "line {line} is not UTF-8, so the file is read as {encoding}; use --encoding \
                     to override this"
                )
            }
            Self::Title { line, cell } => write!(f, "line {line} is skipped as a title: {cell:?}"),
            Self::Heading { line, cell } => {
                write!(
                    f,
                    "line {line} is taken as the heading, with {cell:?} as a name; if the heading \
                     is missing, use --names NAME,…"
                )
            }
            Self::FirstRecord { line } => {
                write!(
                    f,
                    "line {line} is taken as a record; if it is a heading, use --rows {}-",
                    line + 1
                )
            }
            Self::Total { line, cell } => {
                write!(
                    f,
                    "line {line} is taken as a record; if {cell:?} is a total or a note, remove \
                     it, or use --rows"
                )
            }
            Self::Text { column, line, cell, why } => {
                write!(
                    f,
                    "column {column:?} is text, as line {line} has {cell:?}{why}; use --number {} \
                     to override this",
                    typed(&[column])
                )
            }
            Self::Fraction { column, line, cell, decider } => {
                let sign = if cell.contains(',') { "point" } else { "comma" };
                write!(
                    f,
                    "line {line} has a fraction in column {column:?}, {cell:?}, as another column \
                     has {decider:?}; --decimal {sign} reads it as a whole number"
                )
            }
            Self::Matched { columns } => {
                let matched =
                    columns.iter().map(|(heading, field)| format!("{heading:?} is {field:?}"));
                write!(
                    f,
                    "column {}; use --map HEADING=FIELD to override this",
                    matched.collect::<Vec<_>>().join(", ")
                )
            }
            Self::Unknown { columns } => {
                let headings: Vec<_> =
                    columns.iter().map(|heading| format!("{heading:?}")).collect();
                write!(
                    f,
                    "the type has no field for column {}; use --map HEADING=FIELD to choose one, \
                     or --map HEADING= to skip a column",
                    headings.join(", ")
                )
            }
            Self::Lines { list } => {
                write!(f, "rows with the same key are one record, with a line of {list:?} in each")
            }
            Self::PossibleLines { column, field } => {
                let flag = typed(&[format!("{column}={field}")]);
                write!(
                    f,
                    "no key repeats, so each row is a record without lines; to read lines, use \
                     --map {flag}"
                )
            }
            Self::Export => write!(
                f,
                "it is an export, so the columns from {} to {CONTENT} are left out",
                PLACE[0]
            ),
            Self::Envelope => {
                write!(f, "it is an export, so the records are taken from {CONTENT:?}")
            }
            Self::WholeExport => f.write_str(
                "it is an export, but each row is read whole, with its place on the ledger; to \
                 load the records themselves, use a file from: minidlt export records --format \
                 jsonl",
            ),
            Self::HiddenRows { line, more: 0 } => {
                write!(
                    f,
                    "line {line} is hidden, but is read like all others; delete it if it is not to \
                     be submitted"
                )
            }
            Self::HiddenRows { line, more } => write!(
                f,
                "line {line} and {more} more are hidden, but are read like all others; delete them \
                 if they are not to be submitted"
            ),
            Self::HiddenColumn { column } => {
                write!(
                    f,
                    "column {column:?} is hidden, but is read like all others; delete it if it is \
                     not to be submitted"
                )
            }
            Self::Percentage { column, line, cell, shown } => {
                write!(
                    f,
                    "in column {column:?}, line {line} shows {shown}%, and is read as {cell}; to \
                     load {shown}, remove the percent format and enter {shown}"
                )
            }
            Self::FormatWord { column, line, word } => {
                write!(
                    f,
                    "in column {column:?}, line {line} shows {word:?}, which is ignored; check \
                     that the numbers are in the unit of the field"
                )
            }
            Self::SwappedDate { column, line, cell } => {
                write!(
                    f,
                    "column {column:?} has both dates and texts, so day and month may be swapped \
                     in {cell:?} in line {line}, and in its other dates; compare them with their \
                     source"
                )
            }
            Self::Formula { line } => {
                write!(
                    f,
                    "formulas, as in line {line}, may not have been computed; to be sure, {}",
                    Self::RECALCULATE
                )
            }
        }
    }
}

/// Most refused records that are listed.
const MAX_FAULTS: usize = 20;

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
            self.listed.push((place, what))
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
    #[error("{file}: {what}")]
    Unclear { file: String, what: String },
}

impl RecordError {
    fn at_line(file: &str, line: u64, what: impl Into<String>) -> Self {
        Self::Invalid { file: file.into(), place: Place::Line(line), what: what.into() }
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

/// Reads a whole file to find out how to read its records. `file` is its name in errors. Show the
/// notes to people.
pub fn look(
    source: &mut (impl Read + Seek),
    file: &str,
    format: Format,
    options: &Options,
) -> Result<(Layout, Vec<Note>), RecordError> {
    let (plan, notes) = match format {
        Format::Table => table::look(source, file, options, options.separator)?,
        Format::Tabs => table::look(source, file, options, options.separator.or(Some(b'\t')))?,
        Format::Workbook(book) => table::look_at_sheet(source, book, file, options)?,
        Format::Json | Format::JsonLines => {
            let found = text::look_through(source, options.encoding)
                .map_err(|reason| RecordError::io(file, reason))?;
            let export = json::first(Utf8Reader::new(&mut *source, found.encoding))
                .as_ref()
                .and_then(envelope::note);
            source.rewind().map_err(|reason| RecordError::io(file, reason))?;
            (
                Plan::Json { format, encoding: found.encoding },
                found.note().into_iter().chain(export).collect(),
            )
        }
    };
    if let Plan::Table(table) = &plan
        && let Some(doubt) = table.doubt()
    {
        drop(plan);
        source.rewind().map_err(|reason| RecordError::io(file, reason))?;
        let schema = options.schema.clone().map(|fields| fields.with_key(Vec::new()));
        let (layout, notes) = look(source, file, format, &Options { schema, ..options.clone() })?;
        return Ok((layout, [notes, vec![doubt]].concat()));
    }
    Ok((Layout { file: file.into(), plan, audience: options.audience.clone() }, notes))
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
                    row.and_then(|row| audience.check(&row.record, &file).map(|()| row))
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

    /// The fields that a table has columns for, without [`REVISION`] and [`OWNER`]. `None` for
    /// JSON, which has whole records.
    pub fn fields(&self) -> Option<Vec<String>> {
        let mut fields: Vec<String> = Vec::new();
        for name in self.columns().into_iter().filter_map(|column| column.path.into_iter().next()) {
            if name != REVISION && name != OWNER && !fields.contains(&name) {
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
    audience: Audience,
) -> Records {
    json::records(Utf8Reader::by_its_beginning(source), file, format, audience)
}

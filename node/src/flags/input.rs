//! Reads a file of records, and checks all of it before anything is signed. Flags say how to read
//! it, if the file does not show this clearly.

use std::path::Path;

use minidlt_client::{
    ClientError,
    submission::{
        Requirements, Survey,
        input::{self, Input, InputFile},
        look_through,
    },
};
use minidlt_import::{
    Accept, Audience, DateOrder, Decimal, Fields, Format, Kind, Layout, Offset, Options,
    RecordError, Records, Skip, text,
};
use minidlt_protocol::{limits::MAX_TRANSACTION_BYTES, record_type::RecordType};

use super::names::{Names, trimmed};
use crate::say;

#[derive(Debug, Default, PartialEq, clap::Args)]
#[command(next_help_heading = "Input format")]
pub struct InputFlags {
    /// Input format: json (an object, an array or a sequence of objects), jsonl, csv (also with
    /// semicolons, tabs or pipes), xlsx, xls or ods [default: from the file extension]
    #[arg(long)]
    pub format: Option<Format>,
    /// Text encoding, such as windows-1252 [default: UTF-8, or that of a byte order mark]
    #[arg(long, value_name = "NAME", value_parser = encoding)]
    encoding: Option<Encoding>,
    /// CSV delimiter: a single character, or tab [default: detected]
    #[arg(long, value_name = "CHARACTER", value_parser = separator)]
    separator: Option<u8>,
    /// Decimal separator: point or comma [default: detected]
    #[arg(long, value_name = "SIGN")]
    decimal: Option<Decimal>,
    /// Range of lines to read, such as 3-562 or 3-, starting with the heading (with --names, the
    /// first record)
    #[arg(long, value_name = "FIRST-LAST", value_parser = rows)]
    rows: Option<Rows>,
    /// Leave out these lines, or the hidden rows and columns, as in 4,9 or hidden
    #[arg(long, value_name = "LINE,…", value_delimiter = ',')]
    skip: Vec<Skip>,
    /// Load what is otherwise refused as doubtful: totals, hidden, formulas, dates, formats, percent
    /// or statements. The refusal names the one that applies
    #[arg(long, value_name = "DOUBT,…", value_delimiter = ',')]
    accept: Vec<Accept>,
    /// Column names for a table without a heading; escape a comma in a name as \,
    #[arg(long, value_name = "NAME,…", value_parser = trimmed)]
    names: Vec<Names>,
    /// The worksheet to read [default: the only visible, non-empty sheet]
    #[arg(long, value_name = "NAME")]
    sheet: Option<String>,
    /// Always read these columns as text
    #[arg(long, value_name = "COLUMN,…", value_parser = trimmed)]
    text: Vec<Names>,
    /// Read these columns as numbers, including values such as 1,234.50 or 007
    #[arg(long, value_name = "COLUMN,…", value_parser = trimmed)]
    number: Vec<Names>,
    /// Map a column to a field; HEADING= skips the column [default: with --type, the field with
    /// that name or title]
    #[arg(long, value_name = "HEADING=FIELD", value_parser = mapping)]
    map: Vec<(String, String)>,
    /// Date order for the type's date fields: dmy, mdy or ymd; two-digit years then mean 1969 to
    /// 2068 [default: detected]
    #[arg(long, value_name = "ORDER")]
    dates: Option<DateOrder>,
    /// Time zone or UTC offset, such as Europe/Berlin, +01:00 or Z, for values without one in the
    /// type's date-time and time fields
    #[arg(long, value_name = "OFFSET", allow_hyphen_values = true)]
    utc_offset: Option<Offset>,
}

type Encoding = &'static text::Encoding;
type Rows = (u64, Option<u64>);

impl InputFlags {
    /// Whether a flag is given that documents do not take.
    pub fn is_for_sheets(&self) -> bool {
        *self != Self { accept: self.accept.clone(), ..Self::default() }
    }

    pub fn accepts(&self, doubt: Accept) -> bool {
        self.accept.contains(&doubt)
    }

    /// The options, with the fields of the record type.
    pub fn options(
        &self,
        schema: Option<Fields>,
        audience: Audience,
    ) -> Result<Options, ClientError> {
        let text = self.text.concat();
        let number = self.number.concat();
        if let Some(both) = text.iter().find(|name| number.contains(name)) {
            return Err(ClientError::Usage(format!(
                "column {both:?} is listed in both --text and --number; choose one"
            )));
        }
        let of = |names: &[String], kind| {
            names.iter().map(move |name| (name.clone(), kind)).collect::<Vec<_>>()
        };
        Ok(Options {
            encoding: self.encoding,
            separator: self.separator,
            decimal: self.decimal,
            rows: self.rows,
            skipped: self.skip.iter().copied().collect(),
            accepted: self.accept.clone(),
            names: self.names.concat(),
            sheet: self.sheet.clone(),
            kinds: of(&text, Kind::Text).into_iter().chain(of(&number, Kind::Number)).collect(),
            map: self.map.clone(),
            dates: self.dates,
            offset: self.utc_offset.clone(),
            schema,
            audience,
        })
    }
}

/// Finds out how a file is read.
pub fn look(file: &InputFile, options: &Options) -> Result<Layout, ClientError> {
    file.look(options, &say::notices()).map_err(list_faults)
}

/// Checks all records of a file.
pub fn check(
    file: &InputFile,
    records: Records,
    wanted: &Requirements,
    of: Option<&RecordType>,
) -> Result<Survey, ClientError> {
    look_through(records, file.name(), wanted, of).map_err(list_faults)
}

/// The records of a file that shows by itself how it is read. A pipe of JSON lines is not checked.
pub fn checked(path: &Path) -> Result<Records, ClientError> {
    let file = match input::open(path, None)? {
        Input::File(file) => file,
        Input::Stream(pipe) => return Ok(pipe.records(&Options::default())),
    };
    let looked = look(&file, &Options::default())?;
    check(
        &file,
        file.records(&looked)?,
        &Requirements { bytes: MAX_TRANSACTION_BYTES, ..Requirements::default() },
        None,
    )?;
    Ok(file.records(&looked)?)
}

/// Reports each refused record, before the line that says how many there are.
pub fn list_faults(error: RecordError) -> ClientError {
    if let RecordError::Several { file, faults } | RecordError::Doubts { file, faults } = &error {
        faults
            .listed
            .iter()
            .for_each(|(place, what)| say::note(format_args!("{file}: {place}: {what}")));
        if faults.more > 0 {
            say::note(format_args!("… and {} more", faults.more));
        }
    }
    error.into()
}

fn encoding(name: &str) -> Result<Encoding, String> {
    text::encoding(name)
        .ok_or_else(|| "not known; use one such as utf-8, utf-16le or windows-1252".into())
}

fn separator(text: &str) -> Result<u8, String> {
    match text.as_bytes() {
        b"tab" | b"\\t" => Ok(b'\t'),
        [sign] if sign.is_ascii_punctuation() && *sign != b'"' || *sign == b'\t' => Ok(*sign),
        _ => Err("expected one character such as ';', or tab".into()),
    }
}

/// A heading may have a `=` of its own.
fn mapping(text: &str) -> Result<(String, String), String> {
    let (heading, field) =
        text.rsplit_once('=').ok_or("expected HEADING=FIELD, or HEADING= to skip a column")?;
    Ok((heading.trim().into(), field.trim().into()))
}

fn rows(text: &str) -> Result<Rows, String> {
    let expected =
        || "expected a range of lines such as 3-562, or 3- to read to the end".to_owned();
    let (first, last) = text.split_once('-').unwrap_or((text, ""));
    let line = |text: &str| text.parse::<u64>().ok().filter(|line| *line > 0).ok_or_else(expected);
    let first = line(first)?;
    let last = if last.is_empty() { None } else { Some(line(last)?) };
    if last.is_none_or(|last| last >= first) { Ok((first, last)) } else { Err(expected()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reading_flags_are_checked() {
        assert_eq!(
            (separator("tab"), separator(";"), separator("|")),
            (Ok(b'\t'), Ok(b';'), Ok(b'|'))
        );
        assert!(separator("\"").is_err() && separator("::").is_err() && separator("a").is_err());
        assert_eq!(
            (rows("3-562"), rows("3-"), rows("3")),
            (Ok((3, Some(562))), Ok((3, None)), Ok((3, None)))
        );
        assert!(rows("0-3").is_err() && rows("3-2").is_err() && rows("-3").is_err());
        assert_eq!(mapping("kg (1=t) = weight"), Ok(("kg (1=t)".into(), "weight".into())));
        assert!(mapping("Note=").is_ok() && mapping("Note").is_err());
        assert!(encoding("latin1").is_ok() && encoding("klingon").is_err());
    }
}

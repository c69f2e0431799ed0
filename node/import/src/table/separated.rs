//! Reads rows of text with separated cells: CSV (RFC 4180), and the variants that spreadsheets and
//! databases write.

use std::{
    collections::BTreeSet,
    io::{Read, Seek, SeekFrom},
};

use encoding_rs::Encoding;

use super::{Cell, TableRow, quotes::Quotes};
use crate::{RecordError, Skip, limits::MAX_COLUMNS, text::Utf8Reader};

/// The separators that are detected, the most common first.
const SEPARATORS: [u8; 4] = *b",;\t|";
/// The part of a table from which its separator is detected.
const SAMPLE_BYTES: u64 = 64 << 10;

/// How the text of a table is split into cells.
#[derive(Debug, Clone, Copy)]
pub struct Dialect {
    pub encoding: &'static Encoding,
    pub separator: u8,
    /// Whether the first line only names the separator.
    pub says_separator: bool,
}

impl Dialect {
    /// Detects the dialect from the beginning of a table. Leaves the source at its start.
    pub fn find(
        source: &mut (impl Read + Seek),
        encoding: &'static Encoding,
        named: Option<u8>,
        file: &str,
    ) -> Result<Self, RecordError> {
        let mut sample = Vec::new();
        let read =
            Utf8Reader::new(&mut *source, encoding).take(SAMPLE_BYTES).read_to_end(&mut sample);
        read.and_then(|_| source.seek(SeekFrom::Start(0)))
            .map_err(|reason| RecordError::io(file, reason))?;
        let said = said_separator(&sample);
        let dialect = Self { encoding, separator: b',', says_separator: said.is_some() };
        let separator = match named.or(said) {
            Some(separator) => separator,
            None => dialect.likely(&sample, file)?,
        };
        Ok(Self { separator, ..dialect })
    }

    /// The separator that gives the most consecutive rows of the sample the same number of cells,
    /// and more than one. The other rows may be titles or notes.
    fn likely(self, sample: &[u8], file: &str) -> Result<u8, RecordError> {
        let whole_rows = match sample.iter().rposition(|byte| *byte == b'\n') {
            Some(end) if sample.len() as u64 == SAMPLE_BYTES => &sample[..=end],
            _ => sample,
        };
        let heights =
            SEPARATORS.map(|separator| (separator, self.height(whole_rows, separator, file)));
        let most = heights.iter().filter_map(|(_, height)| *height).max();
        let fits = |(separator, height): (u8, Option<usize>)| {
            (height.is_some() && height == most).then_some(separator)
        };

        let fitting: Vec<u8> = heights.into_iter().filter_map(fits).collect();
        match fitting[..] {
            [only] => Ok(only),
            // A column may contain lists separated by bars.
            [b',', b'|'] => Ok(b','),
            // Either there is one column, or the rows differ in length, which the survey reports
            // with the line.
            [] => Ok(most_in_first_line(whole_rows)),
            _ => Err(RecordError::Unclear {
                file: file.into(),
                what: "the separator is ambiguous; choose one with --separator".into(),
            }),
        }
    }

    /// The number of rows of the table that this separator makes of the sample. A table reaches the
    /// end, or has most of the rows. Its records may end with a separator.
    fn height(self, sample: &[u8], separator: u8, file: &str) -> Option<usize> {
        let rows = Rows::new(sample, Self { separator, ..self }.decoded(), file.into());
        let widths: Vec<_> = rows
            .map_while(Result::ok)
            .filter(|row| !row.is_blank())
            .map(|row| row.cells.len())
            .collect();

        let mut rest = &widths[..];
        while let Some(&first) = rest.first() {
            let fits = |width: &&usize| first > 1 && (first..=first + 1).contains(*width);
            let height = rest.iter().take_while(fits).count();
            if height == rest.len() || 2 * height > widths.len() {
                return Some(height);
            }
            rest = &rest[height.max(1)..];
        }
        None
    }

    /// The dialect for a sample that is already decoded to UTF-8.
    fn decoded(self) -> Self {
        Self { encoding: encoding_rs::UTF_8, ..self }
    }
}

/// The separator in a first line such as `sep=;`, which tells spreadsheets how to open the file.
fn said_separator(sample: &[u8]) -> Option<u8> {
    let line = sample.split(|byte| matches!(byte, b'\r' | b'\n')).next()?;
    match line
        .strip_prefix(b"sep=")
        .or_else(|| line.strip_prefix(b"\"sep=")?.strip_suffix(b"\""))?
    {
        [separator] if separator.is_ascii() => Some(*separator),
        _ => None,
    }
}

fn most_in_first_line(sample: &[u8]) -> u8 {
    let line = sample
        .split(|byte| matches!(byte, b'\r' | b'\n'))
        .find(|line| !line.is_empty())
        .unwrap_or_default();
    let count = |separator: u8| line.iter().filter(|byte| **byte == separator).count();
    // `max_by_key` returns the last of several, so the order is reversed to prefer the first
    // separator.
    SEPARATORS.into_iter().rev().max_by_key(|separator| count(*separator)).unwrap_or(b',')
}

/// The rows of a text.
pub struct Rows<R> {
    file: String,
    reader: csv::Reader<Quotes<Utf8Reader<R>>>,
    row: csv::StringRecord,
    skipped: BTreeSet<Skip>,
    failed: bool,
}

impl<R: Read> Rows<R> {
    pub fn new(source: R, dialect: Dialect, file: String) -> Self {
        let text = Quotes::new(Utf8Reader::new(source, dialect.encoding), dialect.separator);
        let mut options = csv::ReaderBuilder::new();
        let reader = options
            .has_headers(false)
            .flexible(true)
            .delimiter(dialect.separator)
            .from_reader(text);
        Self {
            file,
            reader,
            row: csv::StringRecord::new(),
            skipped: dialect.says_separator.then_some(Skip::Line(1)).into_iter().collect(),
            failed: false,
        }
    }

    pub fn without(mut self, skipped: &BTreeSet<Skip>) -> Self {
        self.skipped.extend(skipped);
        self
    }

    fn read(&mut self) -> Result<Option<TableRow>, RecordError> {
        let line = self.reader.position().line();
        match self.reader.read_record(&mut self.row) {
            Ok(true) if self.row.len() > MAX_COLUMNS => {
                let what =
                    format!("a table is limited to {MAX_COLUMNS} columns; check its separator");
                Err(RecordError::at_line(&self.file, line, what))
            }
            Ok(true) => {
                let line = self.row.position().map_or(line, csv::Position::line);
                Ok(Some(TableRow {
                    line,
                    cells: self.row.iter().map(cell).collect(),
                    labels: Vec::new(),
                }))
            }
            Ok(false) => Ok(None),
            Err(error) => Err(self.failure(error, line)),
        }
    }

    fn failure(&self, error: csv::Error, line: u64) -> RecordError {
        match error.into_kind() {
            csv::ErrorKind::Io(reason) => RecordError::io(&self.file, reason),
            _ => RecordError::at_line(&self.file, line, "not CSV"),
        }
    }
}

impl<R: Read> Iterator for Rows<R> {
    type Item = Result<TableRow, RecordError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.failed {
            return None;
        }
        let mut row = self.read();
        while matches!(&row, Ok(Some(row)) if self.skipped.contains(&Skip::Line(row.line))) {
            row = self.read();
        }
        self.failed = row.is_err();
        row.transpose()
    }
}

/// Reads a cell. `="0071"` is the way to keep a spreadsheet from changing text to a number.
fn cell(text: &str) -> Cell {
    match text.strip_prefix("=\"").and_then(|rest| rest.strip_suffix('"')) {
        Some(inner) if !inner.contains('"') => Cell::Text(inner.into()),
        _ => Cell::Spelled(text.into()),
    }
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use encoding_rs::UTF_8;

    use super::*;

    fn separator(text: &str) -> Result<char, String> {
        let found = Dialect::find(&mut Cursor::new(text), UTF_8, None, "f");
        found.map(|dialect| char::from(dialect.separator)).map_err(|error| error.to_string())
    }

    #[test]
    fn separator_gives_all_rows_the_same_number_of_cells() {
        for (text, found) in [
            ("a,b\n1,2\n", ','),
            ("a;b\n1,5;2,5\n", ';'),
            ("a\tb c\n1\t2,5 3\n", '\t'),
            ("a|b\n1|2\n", '|'),
            ("sep=|\na,b\n", '|'),
            ("Trades;;\n\nday;ticker;price\n2026-03-02;DEKA;41,20\n", ';'),
            ("id,name|alias\n1,x|y\n", ','),
            ("city\tnote\nParis\tfar, far\n", '\t'),
            ("note\nhello; world\nx\n", ','),
            ("day,sum,unit\n1,\"1,800.00\"\t,HKD\n2,\"9.50\"\t,HKD\n", ','),
            ("Konto;1;Giro;EUR;x\nvon;bis\nTag;Text;Betrag\n1;a;2,50\n2;b;3,50\n", ';'),
            ("note\n", ','),
            ("a;b\n", ';'),
            ("a;b;c\n1;2\n1;2;3;4;5\n", ';'),
            ("", ','),
        ] {
            assert_eq!(separator(text), Ok(found), "{text:?}");
        }
        for ambiguous in ["a;b|c\n1;2|3\n", "ticker;price, EUR\nDEKA;41,20\n"] {
            assert!(separator(ambiguous).unwrap_err().contains("--separator"), "{ambiguous}");
        }
        let long = format!("a;b\n{}", "1;\"x,\ny\"\n".repeat(20_000));
        assert_eq!(separator(&long), Ok(';'));
    }

    #[test]
    fn csv_rows_have_the_line_numbers_of_the_file() {
        let dialect = Dialect { encoding: UTF_8, separator: b';', says_separator: true };
        let rows =
            Rows::new(&b"sep=;\r\na;b\r\n\r\n\"1\r\n\";=\"07\"\r\n;\r\n"[..], dialect, "f".into());
        let rows: Vec<TableRow> = rows.map(Result::unwrap).collect();
        let lines: Vec<(u64, usize)> = rows.iter().map(|row| (row.line, row.cells.len())).collect();
        assert_eq!(lines, [(2, 2), (3, 1), (4, 2), (6, 2)]);
        assert_eq!(rows[2].cells, [Cell::Spelled("1\r\n".into()), Cell::Text("07".into())]);
        assert!(rows[1].is_blank() && rows[3].is_blank());
    }
}

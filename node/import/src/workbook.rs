//! A workbook (.xlsx) with one sheet. Text stays text, whatever it looks like, so no spreadsheet
//! runs it, and none takes zeros from an identifier.
//!
//! Until an export is complete, its rows are kept as JSON, a line each: a workbook cannot be
//! continued. Office Open XML is ISO/IEC 29500.

use std::io::{self, BufRead, BufWriter, Seek, Write};

use serde_json::Value;
use thiserror::Error;
use zip::{ZIP64_BYTES_THR, ZipWriter, write::SimpleFileOptions};

use crate::{
    CellWriter, Day, FLOAT_FORMAT, Kind, Moment, exact, formulas::defuse, schema::Shape,
    table::fits_spreadsheet,
};

/// Most rows of a sheet, the heading included.
const MAX_ROWS: u64 = 1 << 20;
/// The longest text of a cell, in units of UTF-16.
const MAX_TEXT: usize = 32_767;
/// Amounts with more decimals become text.
const MAX_PLACES: usize = 15;
/// The longest list of a drop-down, in units of UTF-16.
const MAX_CHOICES_TEXT: usize = 255;
/// The columns of a sheet.
const MAX_COLUMNS: usize = 1 << 14;
/// Midnight of 1970-01-01, in days of a spreadsheet.
const EPOCH_DAYS: f64 = 25_569.0;
const DAY_MILLIS: f64 = 86_400_000.0;

const HEAD: &str = r#"<?xml version="1.0" encoding="UTF-8" standalone="yes"?>"#;
const MAIN: &str = "http://schemas.openxmlformats.org/spreadsheetml/2006/main";
const RELATIONS: &str = "http://schemas.openxmlformats.org/package/2006/relationships";
const OFFICE: &str = "http://schemas.openxmlformats.org/officeDocument/2006/relationships";

/// Why a workbook cannot hold an export.
#[derive(Debug, Error)]
pub enum TooLarge {
    #[error(
        "a sheet of a workbook has at most {MAX_ROWS} rows; export fewer blocks with --from and \
         --to, or --format csv"
    )]
    Rows,
    #[error(
        "a text exceeds the limit of {MAX_TEXT} characters for a workbook cell; use --format csv"
    )]
    Text,
}

/// The number format of a cell.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Style {
    General,
    /// For milliseconds since 1970.
    Time,
    /// For texts. Values that people type into the column stay text, too.
    Text,
    /// For texts such as `2024-01-31`.
    Date,
    /// For numbers such as `27.0`.
    Float,
    Heading,
    /// For texts such as `2.50`, which become numbers and keep their decimals. Numbers that people
    /// type are shown with at least the given number of decimals.
    Amount(usize),
}

impl Style {
    const PLAIN: [Self; 6] =
        [Self::General, Self::Time, Self::Text, Self::Date, Self::Float, Self::Heading];

    /// Its position in `styles`. A column without decimals is general, so that it hides no fraction
    /// that people type.
    fn index(self) -> usize {
        match self {
            Self::Amount(places @ 1..) => Self::PLAIN.len() + places.min(MAX_PLACES),
            style => Self::PLAIN.iter().position(|plain| *plain == style).unwrap_or_default(),
        }
    }
}

pub struct Column {
    pub style: Style,
    /// What a drop-down offers.
    pub choices: Vec<String>,
    /// Parses a time into milliseconds since 1970. If this is set, each text that is a date or a
    /// time is written as a date or time cell.
    pub find_time: Option<fn(&str) -> Option<u64>>,
}

impl Column {
    /// Returns the column for a field of a schema.
    pub fn of(writer: &CellWriter) -> Self {
        let Shape { choices, moment, .. } = &writer.field.shape;
        let style = match writer.kind() {
            Kind::Text if *moment == Some(Moment::Date) => Style::Date,
            Kind::Text | Kind::Json => Style::Text,
            Kind::Number | Kind::Boolean => {
                writer.places(&Value::Null, &Value::Null).map_or(Style::General, Style::Amount)
            }
        };
        let text = |one: &Value| one.as_str().map_or_else(|| one.to_string(), String::from);
        Self {
            style,
            choices: choices.iter().filter(|one| !one.is_null()).map(text).collect(),
            find_time: None,
        }
    }
}

pub fn check_rows(rows: u64) -> Result<(), TooLarge> {
    if rows < MAX_ROWS { Ok(()) } else { Err(TooLarge::Rows) }
}

/// Adds a row in the form from which [`write()`] reads it.
pub fn put_row(text: &mut Vec<u8>, row: Vec<Value>) -> Result<(), TooLarge> {
    let row: Vec<Value> = row.into_iter().map(plain).collect();
    let is_long =
        |value: &Value| value.as_str().is_some_and(|text| text.encode_utf16().count() > MAX_TEXT);
    if row.iter().any(is_long) {
        return Err(TooLarge::Text);
    }
    text.extend_from_slice(Value::from(row).to_string().as_bytes());
    text.push(b'\n');
    Ok(())
}

/// The value as a cell can hold it.
fn plain(value: Value) -> Value {
    match value {
        // Long integers are often identifiers. A spreadsheet keeps floats as the ledger does, but
        // shows fewer digits.
        Value::Number(number) if !number.is_f64() && !fits_spreadsheet(&number.to_string()) => {
            number.to_string().into()
        }
        Value::Array(_) | Value::Object(_) => value.to_string().into(),
        value => value,
    }
}

/// Writes the workbook. The first row is the heading.
pub fn write<W: Write + Seek>(
    mut rows: impl BufRead + Seek,
    to: W,
    columns: &[Column],
) -> io::Result<W> {
    // LibreOffice 7.4 cannot open Zip64, so it is used only for a sheet that needs it. The size
    // must be known in advance, so a first pass only counts the bytes.
    let mut size = Size(0);
    write_sheet(&mut rows, &mut size, columns)?;
    rows.rewind()?;

    let mut zip = ZipWriter::new(to);
    let options = SimpleFileOptions::default();
    for (name, content) in [
        ("[Content_Types].xml", content_types()),
        ("_rels/.rels", relations(&[("officeDocument", "xl/workbook.xml")])),
        ("xl/workbook.xml", workbook()),
        (
            "xl/_rels/workbook.xml.rels",
            relations(&[("worksheet", "worksheets/sheet1.xml"), ("styles", "styles.xml")]),
        ),
        ("xl/styles.xml", styles()),
    ] {
        zip.start_file(name, options)?;
        write!(zip, "{HEAD}{content}")?;
    }

    zip.start_file("xl/worksheets/sheet1.xml", options.large_file(size.0 >= ZIP64_BYTES_THR))?;
    write_sheet(rows, BufWriter::new(&mut zip), columns)?;
    Ok(zip.finish()?)
}

/// Counts the bytes that are written to it.
struct Size(u64);

impl Write for Size {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0 += bytes.len() as u64;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn write_sheet(rows: impl BufRead, mut sheet: impl Write, columns: &[Column]) -> io::Result<()> {
    // The heading stays in view, and columns are wide enough for a time.
    write!(
        sheet,
        r#"{HEAD}<worksheet xmlns="{MAIN}"><sheetViews><sheetView workbookViewId="0"><pane ySplit="1" topLeftCell="A2" activePane="bottomLeft" state="frozen"/></sheetView></sheetViews><cols>"#
    )?;
    for (number, column) in (1..=MAX_COLUMNS).zip(columns) {
        let style = column.style.index();
        write!(
            sheet,
            r#"<col min="{number}" max="{number}" width="19" customWidth="1" style="{style}"/>"#
        )?;
    }

    sheet.write_all(b"</cols><sheetData>")?;
    for (at, line) in rows.lines().enumerate() {
        let row: Vec<Value> = serde_json::from_str(&line?)?;
        sheet.write_all(b"<row>")?;
        for (value, column) in row.iter().zip(columns) {
            let text = value.as_str().filter(|_| column.find_time.is_some()).unwrap_or_default();
            let time = column.find_time.filter(|_| text.len() > 10).and_then(|find| find(text));
            match time {
                _ if at == 0 => write_cell(&mut sheet, value, Style::Heading)?,
                Some(time) => write_cell(&mut sheet, &time.into(), Style::Time)?,
                None if Day::serial(text).is_some() => write_cell(&mut sheet, value, Style::Date)?,
                None => write_cell(&mut sheet, value, column.style)?,
            }
        }
        sheet.write_all(b"</row>")?;
    }

    write!(sheet, "</sheetData>{}</worksheet>", drop_downs(columns))?;
    sheet.flush()
}

/// Returns the XML of the drop-downs for columns with choices. Lists that a workbook cannot hold
/// are left out.
fn drop_downs(columns: &[Column]) -> String {
    let drop_down = |(at, Column { choices, .. }): (usize, &Column)| {
        let list = choices.join(",");
        let name = column_name(at);
        let fits = (1..=MAX_CHOICES_TEXT).contains(&list.encode_utf16().count())
            // A choice is entered as if it were typed, also as a formula.
            && choices.iter().all(|one| !one.contains([',', '"']) && defuse(one) == *one);
        fits.then(|| {
            format!(
                r#"<dataValidation type="list" allowBlank="1" showErrorMessage="1" sqref="{name}2:{name}{MAX_ROWS}"><formula1>"{}"</formula1></dataValidation>"#,
                escaped(&list)
            )
        })
    };

    let lists: String = columns.iter().enumerate().filter_map(drop_down).collect();
    if lists.is_empty() { lists } else { format!("<dataValidations>{lists}</dataValidations>") }
}

/// `A` for 0, `AA` for 26.
fn column_name(at: usize) -> String {
    let before = (at / 26).checked_sub(1).map(column_name).unwrap_or_default();
    before.chars().chain(('A'..='Z').nth(at % 26)).collect()
}

fn write_cell(sheet: &mut impl Write, value: &Value, style: Style) -> io::Result<()> {
    let is_whole_float = value.is_f64() && value.as_f64().and_then(exact::whole).is_some();
    let s = if is_whole_float { Style::Float } else { style }.index();

    if let (Style::Amount(_), Value::String(text)) = (style, value) {
        let places = text.split_once('.').map_or(0, |(_, fraction)| fraction.len());
        if places > MAX_PLACES
            || !fits_spreadsheet(text)
            || text.contains('e')
            || exact::number(text).is_none()
        {
            return write_cell(sheet, value, Style::Text);
        }
        return write!(sheet, r#"<c s="{}"><v>{text}</v></c>"#, Style::PLAIN.len() + places);
    }

    if let Some(days) = value.as_str().filter(|_| style == Style::Date).and_then(Day::serial) {
        return write!(sheet, r#"<c s="{s}"><v>{days}</v></c>"#);
    }

    match value {
        Value::Number(millis) if style == Style::Time => {
            let days = EPOCH_DAYS + millis.as_f64().unwrap_or_default() / DAY_MILLIS;
            write!(sheet, r#"<c s="{s}"><v>{days}</v></c>"#)
        }
        Value::Number(number) => write!(sheet, r#"<c s="{s}"><v>{number}</v></c>"#),
        Value::Bool(is) => write!(sheet, r#"<c t="b"><v>{}</v></c>"#, u8::from(*is)),
        Value::String(text) => {
            write!(
                sheet,
                r#"<c s="{s}" t="inlineStr"><is><t xml:space="preserve">{}</t></is></c>"#,
                escaped(text)
            )
        }
        _ => write!(sheet, r#"<c s="{s}"/>"#),
    }
}

/// Escapes the characters that are special in XML, or that XML cannot hold. For example, a workbook
/// has `_x0007_` for the character 7.
fn escaped(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len());
    for (at, letter) in text.char_indices() {
        match letter {
            '&' => escaped.push_str("&amp;"),
            '<' => escaped.push_str("&lt;"),
            '>' => escaped.push_str("&gt;"),
            '\r' => escaped.push_str("&#13;"),
            '\t' | '\n' => escaped.push(letter),
            '\0'..' ' | '\u{fffe}' | '\u{ffff}' => {
                escaped.push_str(&format!("_x{:04X}_", u32::from(letter)))
            }
            '_' if is_escape(&text.as_bytes()[at..]) => escaped.push_str("_x005F_"),
            _ => escaped.push(letter),
        }
    }
    escaped
}

/// Whether a text begins like an escaped character.
fn is_escape(text: &[u8]) -> bool {
    matches!(
        text,
        [b'_', b'x', a, b, c, d, b'_', ..]
            if [a, b, c, d].into_iter().all(u8::is_ascii_hexdigit)
    )
}

fn content_types() -> String {
    const TYPES: &str = "application/vnd.openxmlformats-";
    let part = |name: &str, kind: &str| {
        format!(
            r#"<Override PartName="/xl/{name}.xml" ContentType="{TYPES}officedocument.spreadsheetml.{kind}+xml"/>"#
        )
    };
    format!(
        r#"<Types xmlns="http://schemas.openxmlformats.org/package/2006/content-types"><Default Extension="rels" ContentType="{TYPES}package.relationships+xml"/>{}{}{}</Types>"#,
        part("workbook", "sheet.main"),
        part("worksheets/sheet1", "worksheet"),
        part("styles", "styles"),
    )
}

fn relations(parts: &[(&str, &str)]) -> String {
    let parts = (1..).zip(parts).map(|(id, (kind, target))| {
        format!(r#"<Relationship Id="rId{id}" Type="{OFFICE}/{kind}" Target="{target}"/>"#)
    });
    format!(r#"<Relationships xmlns="{RELATIONS}">{}</Relationships>"#, parts.collect::<String>())
}

fn workbook() -> String {
    format!(
        r#"<workbook xmlns="{MAIN}" xmlns:r="{OFFICE}"><sheets><sheet name="export" sheetId="1" r:id="rId1"/></sheets></workbook>"#
    )
}

/// Returns the style sheet, with a cell format for each [`Style`].
fn styles() -> String {
    let mut formats = String::new();
    let mut cells = String::new();
    for (id, places) in (167..).zip(0..=MAX_PLACES) {
        let fraction = if places == 0 {
            String::new()
        } else {
            format!(".{:#<MAX_PLACES$}", "0".repeat(places))
        };
        formats += &format!(r###"<numFmt numFmtId="{id}" formatCode="#,##0{fraction}"/>"###);
        cells += &format!(r#"<xf numFmtId="{id}" applyNumberFormat="1" xfId="0"/>"#);
    }

    format!(
        r#"<styleSheet xmlns="{MAIN}"><numFmts count="{}"><numFmt numFmtId="164" formatCode="yyyy\-mm\-dd\ hh:mm:ss"/><numFmt numFmtId="165" formatCode="yyyy\-mm\-dd"/><numFmt numFmtId="166" formatCode="{FLOAT_FORMAT}"/>{formats}</numFmts><fonts count="2"><font><sz val="11"/><name val="Calibri"/></font><font><b/><sz val="11"/><name val="Calibri"/></font></fonts><fills count="2"><fill><patternFill patternType="none"/></fill><fill><patternFill patternType="gray125"/></fill></fills><borders count="1"><border/></borders><cellStyleXfs count="1"><xf/></cellStyleXfs><cellXfs count="{}"><xf xfId="0"/><xf numFmtId="164" applyNumberFormat="1" xfId="0"/><xf numFmtId="49" applyNumberFormat="1" xfId="0"/><xf numFmtId="165" applyNumberFormat="1" xfId="0"/><xf numFmtId="166" applyNumberFormat="1" xfId="0"/><xf fontId="1" applyFont="1" xfId="0"/>{cells}</cellXfs><cellStyles count="1"><cellStyle name="Normal" xfId="0" builtinId="0"/></cellStyles></styleSheet>"#,
        4 + MAX_PLACES,
        7 + MAX_PLACES
    )
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use crate::{Book, Format, Options, look};
    use serde_json::json;

    use super::*;

    #[test]
    fn only_long_integers_become_text() {
        for (number, is_text) in [
            (json!(3.3000000000000003), false),
            (json!(0.1), false),
            (json!(1e300), false),
            (json!(-123_456_789_012_345_i64), false),
            (json!(1_000_000_000_000_000_000_u64), false),
            (json!(1_234_567_890_123_456_u64), true),
        ] {
            assert_eq!(plain(number.clone()).is_string(), is_text, "{number}");
        }
    }

    #[test]
    fn amounts_show_their_decimals_and_long_ones_stay_text() {
        let cell = |text: &str| {
            let mut xml = Vec::new();
            write_cell(&mut xml, &text.into(), Style::Amount(0)).unwrap();
            String::from_utf8(xml).unwrap()
        };
        assert_eq!(cell("2.50"), r#"<c s="8"><v>2.50</v></c>"#);
        assert!(cell("12345678901234.56").contains("inlineStr"));
        let styles = styles();
        let xf = styles.split_once("<cellXfs").unwrap().1.split("<xf ").nth(9).unwrap();
        assert!(xf.contains("169") && styles.contains("169\" formatCode=\"#,##0.00#"));
    }

    #[test]
    fn workbook_keeps_each_value() {
        let row = json!([
            1797847662186_u64,
            "00123",
            "=1+1",
            27.18,
            "4006381333931000001",
            4006381333931000001_u64,
            true,
            "a\u{7}<&>_x0007_\r b",
            null,
            [1]
        ]);
        let names =
            json!(["created", "sku", "f", "price", "ean", "long", "open", "odd", "none", "list"]);
        let mut rows = Vec::new();
        for row in [names, row] {
            put_row(&mut rows, row.as_array().unwrap().clone()).unwrap();
        }
        let column = |at| Column {
            style: if at == 0 { Style::Time } else { Style::General },
            choices: Vec::new(),
            find_time: None,
        };
        let columns: Vec<_> = (0..10).map(column).collect();
        let bytes = write(Cursor::new(&rows), Cursor::new(vec![]), &columns).unwrap().into_inner();
        let mut zip = zip::ZipArchive::new(Cursor::new(&bytes)).unwrap();
        for index in 0..zip.len() {
            let header = usize::try_from(zip.by_index(index).unwrap().header_start()).unwrap();
            assert_ne!(bytes[header + 18..][..4], [0xff; 4], "the size of a part says Zip64");
        }
        let (looked, _) =
            look(&mut Cursor::new(&bytes), "t", Format::Workbook(Book::Xlsx), &Options::default())
                .unwrap();
        let records: Vec<Value> =
            looked.records(Cursor::new(bytes)).map(|record| record.unwrap().value).collect();
        let expected = json!({
            "created": "2026-12-21T10:07:42.186", "sku": "00123", "f": "=1+1", "price": 27.18,
            "ean": "4006381333931000001",
            "long": "4006381333931000001",
            "open": true,
            "odd": "a\u{7}<&>_x0007_\r b",
            "none": "", "list": "[1]",
        });
        assert_eq!(records, [expected]);
        assert!(put_row(&mut rows, vec!["x".repeat(MAX_TEXT + 1).into()]).is_err());
        assert_eq!([0, 25, 26, 702].map(column_name), ["A", "Z", "AA", "AAA"]);
        assert!(check_rows(MAX_ROWS - 1).is_ok() && check_rows(MAX_ROWS).is_err());
    }
}

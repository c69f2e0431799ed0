//! Turns rows into the text of a format.

use serde_json::Value;

use super::{
    formulas::defuse,
    rows::{Format, What, columns, text_of, values},
    workbook,
    workbook::TooLarge,
};

/// Without this before them, some spreadsheets misread all letters beyond ASCII.
pub const BYTE_ORDER_MARK: &str = "\u{feff}";

/// What the rows of a file have.
pub struct Table {
    what: What,
    pub format: Format,
    fields: Vec<String>,
    columns: Vec<String>,
}

impl Table {
    pub fn new(what: What, format: Format, fields: Vec<String>) -> Self {
        Self { what, format, columns: columns(what, &fields), fields }
    }
}

/// Adds the first row, except to JSON lines, which have none.
pub fn put_heading(text: &mut Vec<u8>, table: &Table) -> Result<(), TooLarge> {
    if table.format == Format::Spreadsheet {
        text.extend_from_slice(BYTE_ORDER_MARK.as_bytes());
    }
    match table.format {
        Format::Jsonl => Ok(()),
        _ => put(text, table.format, [table.columns.iter().map(|column| column.clone().into()).collect()]),
    }
}

pub fn put_rows(text: &mut Vec<u8>, table: &Table, things: Vec<Value>) -> Result<(), TooLarge> {
    let Table { what, format, fields, columns } = table;
    if *format == Format::Jsonl {
        for thing in things {
            text.extend_from_slice(thing.to_string().as_bytes());
            text.push(b'\n');
        }
        return Ok(());
    }
    put(text, *format, things.iter().map(|thing| values(*what, thing, columns, fields)))
}

/// Adds rows of cells. Writing to memory cannot fail, but a workbook does not take every text.
fn put(text: &mut Vec<u8>, format: Format, rows: impl IntoIterator<Item = Vec<Value>>) -> Result<(), TooLarge> {
    if format == Format::Xlsx {
        return rows.into_iter().try_for_each(|row| workbook::put_row(text, row));
    }
    let mut csv = csv::Writer::from_writer(text);
    for row in rows {
        let cells = row.into_iter().map(text_of);
        let _infallible = match format {
            Format::Spreadsheet => csv.write_record(cells.map(|cell| defuse(&cell))),
            _ => csv.write_record(cells),
        };
    }
    Ok(())
}

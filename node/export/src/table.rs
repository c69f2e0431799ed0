//! Turns rows into the text of a format.

use minidlt_client_base::time::parse_time;
use minidlt_import::{
    CONTENT, CellWriter, Fields,
    formulas::defuse,
    workbook::{self, Column, Style, TooLarge},
};
use serde::Serialize;
use serde_json::Value;

use super::{
    records::Record,
    rows::{Format, What, columns, named, record_values, text_of, values},
};

/// Without this before them, some spreadsheets misread all letters beyond ASCII.
pub const BYTE_ORDER_MARK: &str = "\u{feff}";
/// The column with the time of a block. A field of a record with this name has another one.
const TIME: &str = "created";

/// What the rows of a file have.
pub struct Table {
    /// `None` if each row is a record, without its place in the chain.
    what: Option<What>,
    pub format: Format,
    /// The fields that are written as they are.
    fields: Vec<String>,
    /// The columns up to these fields.
    columns: Vec<String>,
    /// The fields that follow. They are written so that they can be loaded again.
    typed: Vec<TypedColumn>,
}

struct TypedColumn {
    name: String,
    writer: CellWriter,
    choices: Vec<Value>,
}

impl Table {
    /// Blocks, transactions or records. If `fields` names none, records have those of their `schema`.
    pub fn new(what: What, format: Format, fields: Vec<String>, schema: Option<&Fields>) -> Self {
        let typed = schema.filter(|_| fields.is_empty()).map(|schema| typed(schema, schema.names()));
        Self { what: Some(what), format, columns: columns(what, &fields), fields, typed: typed.unwrap_or_default() }
    }

    /// Objects, with a column for each of these members.
    pub fn of_members(format: Format, schema: &Fields, names: Vec<String>) -> Self {
        Self { what: None, format, fields: Vec::new(), columns: Vec::new(), typed: typed(schema, names) }
    }

    /// Any rows under these headings.
    pub fn of_columns(format: Format, columns: Vec<String>) -> Self {
        Self { what: None, format, fields: Vec::new(), columns, typed: Vec::new() }
    }

    /// How a workbook shows the columns.
    pub fn sheet_columns(&self) -> Vec<Column> {
        let style = |name: &String| if name == TIME && self.what.is_some() { Style::Time } else { Style::General };
        let own = self.columns.iter().map(|name| Column {
            style: style(name),
            choices: Vec::new(),
            find_time: self.what.is_none().then_some(sql_time),
        });
        let typed = self.typed.iter().map(|TypedColumn { writer, choices, .. }| Column::of(writer, choices));
        own.chain(typed).collect()
    }

    fn heading(&self) -> Vec<Value> {
        let typed = self.typed.iter().map(|TypedColumn { name, .. }| match self.what {
            Some(_) if name == CONTENT => format!("{CONTENT}.{name}"),
            Some(what) => named(what, name),
            None => name.clone(),
        });
        self.columns.iter().cloned().chain(typed).map(Value::from).collect()
    }

    fn typed_cells(&self, record: &Value) -> impl Iterator<Item = Value> {
        let is_safe = move |text: &str| self.format != Format::Spreadsheet || defuse(text) == text;
        self.typed.iter().map(move |column| column.writer.cell(record.get(&column.name), is_safe))
    }
}

/// What is written as a line of JSON, or as cells.
pub trait ExportRow: Serialize {
    fn cells(&self, table: &Table) -> Vec<Value>;
}

impl ExportRow for Record<'_> {
    fn cells(&self, table: &Table) -> Vec<Value> {
        let mut cells = record_values(self, &table.fields);
        cells.extend(table.typed_cells(self.content));
        cells
    }
}

/// A block, a transaction, or a record without its place.
impl ExportRow for Value {
    fn cells(&self, table: &Table) -> Vec<Value> {
        table.what.map_or_else(|| table.typed_cells(self).collect(), |what| values(what, self))
    }
}

/// A time as SQL writes it, in milliseconds since 1970.
fn sql_time(text: &str) -> Option<u64> {
    Some(parse_time(&format!("{text}Z")).ok()?.millis())
}

fn typed(schema: &Fields, names: Vec<String>) -> Vec<TypedColumn> {
    let column = |name: String| {
        let field = schema.get(&name);
        TypedColumn { name, choices: field.shape.choices.clone(), writer: CellWriter::new(field) }
    };
    names.into_iter().map(column).collect()
}

/// Adds the first row, except to JSON lines, which have none.
pub fn put_heading(text: &mut Vec<u8>, table: &Table) -> Result<(), TooLarge> {
    if table.format == Format::Spreadsheet {
        text.extend_from_slice(BYTE_ORDER_MARK.as_bytes());
    }
    match table.format {
        Format::Jsonl => Ok(()),
        _ => put(text, table.format, [table.heading()]),
    }
}

pub fn put_rows(text: &mut Vec<u8>, table: &Table, rows: &[impl ExportRow]) -> Result<(), TooLarge> {
    if table.format == Format::Jsonl {
        for row in rows {
            let _infallible = serde_json::to_writer(&mut *text, row);
            text.push(b'\n');
        }
        return Ok(());
    }
    put(text, table.format, rows.iter().map(|row| row.cells(table)))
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

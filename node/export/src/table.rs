//! Turns rows into the text of a format.

use minidlt_client_base::time::parse_time;
use minidlt_import::{
    CONTENT, CellWriter, Fields, HOLDERS, RowWriter,
    formulas::defuse,
    workbook::{self, Column, Style, TooLarge},
};
use serde::Serialize;
use serde_json::Value;

use super::{
    error::ExportError,
    privacy::PrivateRecords,
    records::Record,
    rows::{Format, What, cell_text, columns, holders_cell, named, record_values, values},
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
    typed: RowWriter,
    /// Whether a last column has the holders of each private row.
    marks_private: bool,
}

impl Table {
    /// Blocks, transactions or records. If `fields` names none, records have those of their
    /// `schema`.
    pub fn new(what: What, format: Format, fields: Vec<String>, schema: Option<&Fields>) -> Self {
        let typed = schema
            .filter(|_| fields.is_empty())
            .map(|schema| RowWriter::new(schema, &schema.names()));
        Self {
            what: Some(what),
            format,
            columns: columns(what, &fields),
            fields,
            typed: typed.unwrap_or_default(),
            marks_private: false,
        }
    }

    /// If the table may get private records, it marks them, so that no load publishes them. A table
    /// of blocks has only the number of their transactions.
    pub fn marking(self, private: PrivateRecords) -> Self {
        let has_contents = self.what != Some(What::Blocks);
        Self { marks_private: has_contents && private == PrivateRecords::Included, ..self }
    }

    /// Objects, with a column for each of these members.
    pub fn of_members(format: Format, schema: &Fields, names: Vec<String>) -> Self {
        Self { typed: RowWriter::new(schema, &names), ..Self::of_columns(format, Vec::new()) }
    }

    /// Any rows under these headings.
    pub fn of_columns(format: Format, columns: Vec<String>) -> Self {
        Self {
            what: None,
            format,
            fields: Vec::new(),
            columns,
            typed: RowWriter::default(),
            marks_private: false,
        }
    }

    /// How a workbook shows the columns.
    pub fn sheet_columns(&self) -> Vec<Column> {
        let style = |name: &String| {
            if name == TIME && self.what.is_some() { Style::Time } else { Style::General }
        };
        let own = self.columns.iter().map(|name| Column {
            style: style(name),
            choices: Vec::new(),
            find_time: self.what.is_none().then_some(sql_time),
        });
        let mark = Column { style: Style::General, choices: Vec::new(), find_time: None };
        let typed = self.typed.columns.iter().map(Column::of);
        own.chain(typed).chain(self.marks_private.then_some(mark)).collect()
    }

    fn heading(&self) -> Vec<Value> {
        let typed =
            self.typed.columns.iter().map(CellWriter::heading).map(|name| match self.what {
                Some(_) if name == CONTENT => format!("{CONTENT}.{name}"),
                Some(what) => named(what, name),
                None => name.into(),
            });
        let mark = self.marks_private.then(|| HOLDERS.to_owned());
        self.columns.iter().cloned().chain(typed).chain(mark).map(Value::from).collect()
    }

    /// How many rows it takes: one, or one for each line.
    pub fn count(&self, row: &impl ExportRow) -> usize {
        if self.format == Format::Jsonl { 1 } else { self.typed.items(row.content()).len() }
    }

    fn rows(&self, row: &impl ExportRow) -> Vec<Vec<Value>> {
        let is_safe = |text: &str| !self.format.is_csv() || defuse(text) == text;
        let mut rows = self.typed.rows(row.content(), self.format == Format::Xlsx, is_safe);
        let own = row.cells(self);
        for later in &mut rows[1..] {
            // The last of these cells has the whole record, which is not repeated.
            let place = own.split_last().map(|(_, place)| [place, &[Value::Null][..]].concat());
            later.splice(..0, place.unwrap_or_default());
        }
        rows[0].splice(..0, own);

        if self.marks_private {
            let mark = holders_cell(row.holders().iter().filter_map(Value::as_str));
            rows.iter_mut().for_each(|cells| cells.push(mark.clone()));
        }
        rows
    }
}

/// What is written as a line of JSON, or as cells.
pub trait ExportRow: Serialize {
    /// The cells before those of a type's fields.
    fn cells(&self, table: &Table) -> Vec<Value>;

    /// The record that has these fields.
    fn content(&self) -> &Value {
        &Value::Null
    }

    /// Those who hold the private content that it shows.
    fn holders(&self) -> &[Value] {
        &[]
    }
}

impl ExportRow for Record<'_> {
    fn cells(&self, table: &Table) -> Vec<Value> {
        record_values(self, &table.fields)
    }

    fn content(&self) -> &Value {
        self.content
    }

    fn holders(&self) -> &[Value] {
        self.holders.map_or(&[], Vec::as_slice)
    }
}

/// A block, a transaction, or a record without its place.
impl ExportRow for Value {
    fn cells(&self, table: &Table) -> Vec<Value> {
        table.what.map(|what| values(what, self)).unwrap_or_default()
    }

    fn content(&self) -> &Value {
        self
    }

    fn holders(&self) -> &[Value] {
        let transaction = &self["transaction"];
        let mut shown =
            transaction["private"].as_array().into_iter().flatten().chain([transaction]);
        if shown.all(|one| one[CONTENT].is_null()) {
            return &[];
        }

        // All private records of a batch have the same holders.
        let operation = &transaction["operation"];
        let terms = operation.get("private").unwrap_or(&operation["batch"]["private"][0]);
        terms["holders"].as_array().map_or(&[], Vec::as_slice)
    }
}

/// Refuses a column for a field that the type lacks, which would stay empty.
pub fn check_columns(columns: &[String], fields: &Fields) -> Result<(), ExportError> {
    for column in columns {
        let top = column.split('.').next().unwrap_or_default();
        if !fields.expects(column) && !fields.expects(top) {
            return Err(ExportError::UnknownColumn(column.clone()));
        }
    }
    Ok(())
}

/// A time as SQL writes it, in milliseconds since 1970.
fn sql_time(text: &str) -> Option<u64> {
    Some(parse_time(&format!("{text}Z")).ok()?.millis())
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

pub fn put_rows(
    text: &mut Vec<u8>,
    table: &Table,
    rows: &[impl ExportRow],
) -> Result<(), TooLarge> {
    if table.format == Format::Jsonl {
        for row in rows {
            let _infallible = serde_json::to_writer(&mut *text, row);
            text.push(b'\n');
        }
        return Ok(());
    }
    put(text, table.format, rows.iter().flat_map(|row| table.rows(row)))
}

/// Adds rows of cells. Writing to memory cannot fail, but a workbook does not take every text.
fn put(
    text: &mut Vec<u8>,
    format: Format,
    rows: impl IntoIterator<Item = Vec<Value>>,
) -> Result<(), TooLarge> {
    if format == Format::Xlsx {
        return rows.into_iter().try_for_each(|row| workbook::put_row(text, row));
    }
    let mut csv = csv::Writer::from_writer(text);
    for row in rows {
        let cells = row.into_iter().map(|cell| defuse(&cell_text(cell)));
        let _infallible = csv.write_record(cells);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn column_must_be_a_field_of_the_type() {
        let fields = Fields::of(&json!({"properties": {"price": {}, "by": {}}}));
        assert!(check_columns(&["price".into(), "by.name".into()], &fields).is_ok());

        let said = check_columns(&["Price".into()], &fields).unwrap_err().to_string();
        assert!(said.contains(r#"no field "Price""#), "{said}");
    }

    #[test]
    fn transaction_is_marked_if_it_shows_a_private_content() {
        let terms = json!({"holders": ["A", "B"]});
        let single = json!({"private": terms});
        let batch = json!({"batch": {"private": [terms]}});

        for (transaction, count) in [
            (json!({"operation": single, "content": {"kg": 1}}), 2),
            (json!({"operation": batch, "private": [{"content": {"kg": 1}}]}), 2),
            (json!({"operation": single}), 0),
            (json!({"operation": batch, "private": [{}]}), 0),
        ] {
            assert_eq!(json!({"transaction": transaction}).holders().len(), count, "{transaction}");
        }
    }
}

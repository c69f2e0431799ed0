//! Writes the console's exports and templates, with the code of `minidlt export`.

use std::io::Cursor;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_import::{
    CellWriter, Fields, RowWriter,
    workbook::{Column, Style, TooLarge, check_rows, put_row, write},
};
use serde::Deserialize;
use serde_json::Value;

#[derive(Deserialize)]
pub struct WantedColumn {
    field: String,
    heading: String,
    /// Whether its values are milliseconds since 1970.
    #[serde(default)]
    time: bool,
}

pub struct Workbook {
    columns: Vec<Column>,
    writer: RowWriter,
    rows: Vec<u8>,
    count: u64,
}

impl Workbook {
    pub fn new(
        schema: &Value,
        wanted: &[WantedColumn],
        lines: Option<&str>,
    ) -> Result<Self, String> {
        let fields = lines.into_iter().try_fold(Fields::of(schema), Fields::with_lines)?;
        let writer = RowWriter::new(
            &fields,
            &wanted.iter().map(|column| column.field.clone()).collect::<Vec<_>>(),
        );
        let mut columns = Vec::new();
        let mut headings = Vec::new();
        let mut rows = Vec::new();
        for cells in &writer.columns {
            let name = fields.lines().filter(|_| cells.is_line()).unwrap_or(&cells.field.name);
            let Some(WantedColumn { heading, time, .. }) =
                wanted.iter().find(|one| one.field == name)
            else {
                continue;
            };
            let title = cells.is_line().then(|| format!("{heading} / {}", title(cells, &writer)));
            headings.push(Value::from(title.unwrap_or_else(|| heading.clone())));
            columns.push(if *time {
                Column { style: Style::Time, ..Column::of(cells) }
            } else {
                Column::of(cells)
            });
        }
        put_row(&mut rows, headings).map_err(code)?;
        Ok(Self { columns, writer, rows, count: 0 })
    }

    pub fn add(&mut self, record: &Value) -> Result<(), String> {
        self.writer.rows(record, true, |_| true).into_iter().try_for_each(|row| {
            self.count += 1;
            check_rows(self.count).and_then(|()| put_row(&mut self.rows, row)).map_err(code)
        })
    }

    /// The file, in base64.
    pub fn finish(self) -> Result<String, String> {
        let file = write(Cursor::new(self.rows), Cursor::new(Vec::new()), &self.columns);
        file.map(|file| STANDARD.encode(file.into_inner())).map_err(|error| error.to_string())
    }
}

/// The title of a field of lines, or its name if the title could mean another one.
fn title<'a>(cells: &'a CellWriter, writer: &RowWriter) -> &'a str {
    let others = writer
        .columns
        .iter()
        .filter(|other| other.is_line() && other.field.name != cells.field.name);
    let mut taken = others.flat_map(|other| other.field.title.iter().chain([&other.field.name]));
    let title = cells
        .field
        .title
        .as_ref()
        .filter(|title| !taken.any(|other| other.eq_ignore_ascii_case(title)));
    title.unwrap_or(&cells.field.name)
}

fn code(limit: TooLarge) -> String {
    if matches!(limit, TooLarge::Rows) { "too-many-rows" } else { "text-too-long" }.into()
}

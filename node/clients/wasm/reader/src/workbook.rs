//! Writes the console's exports and templates, with the code of `minidlt export`.

use std::io::Cursor;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_import::{
    CellWriter, Fields,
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

#[derive(Default)]
pub struct Workbook {
    columns: Vec<Column>,
    writers: Vec<(String, CellWriter)>,
    rows: Vec<u8>,
    count: u64,
}

impl Workbook {
    pub fn new(schema: &Value, wanted: Vec<WantedColumn>) -> Result<Self, String> {
        let (mut workbook, fields) = (Self::default(), Fields::of(schema));
        put_row(&mut workbook.rows, wanted.iter().map(|column| column.heading.clone().into()).collect())
            .map_err(code)?;
        for WantedColumn { field, time, .. } in wanted {
            let writer = CellWriter::new(fields.get(&field));
            let column = Column::of(&writer, &fields.get(&field).shape.choices);
            workbook.columns.push(if time { Column { style: Style::Time, ..column } } else { column });
            workbook.writers.push((field, writer));
        }
        Ok(workbook)
    }

    pub fn add(&mut self, row: &Value) -> Result<(), String> {
        self.count += 1;
        let cells = self.writers.iter().map(|(field, writer)| writer.cell(row.get(field), |_| true));
        check_rows(self.count).and_then(|()| put_row(&mut self.rows, cells.collect())).map_err(code)
    }

    /// The file, in base64.
    pub fn finish(self) -> Result<String, String> {
        let file = write(Cursor::new(self.rows), Cursor::new(Vec::new()), &self.columns);
        file.map(|file| STANDARD.encode(file.into_inner())).map_err(|error| error.to_string())
    }
}

fn code(limit: TooLarge) -> String {
    if matches!(limit, TooLarge::Rows) { "too-many-rows" } else { "text-too-long" }.into()
}

//! Rows that are no records, such as the answer to a query.

use std::path::Path;

use serde::{Serialize, Serializer};
use serde_json::Value;

use super::{
    error::ExportError,
    rows::Format,
    table::{ExportRow, Table, put_heading, put_rows},
    table_file::TableFile,
};

pub struct Grid {
    table: Table,
    columns: Vec<String>,
}

/// In JSON, an object with its members in the order of the columns.
struct Cells<'a>(&'a [String], Vec<Value>);

impl Serialize for Cells<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().zip(&self.1))
    }
}

impl ExportRow for Cells<'_> {
    fn cells(&self, _: &Table) -> Vec<Value> {
        self.1.clone()
    }
}

impl Grid {
    /// A heading that is there already gets a number: readers of JSON would keep only one of them.
    pub fn new(format: Format, headings: &[String]) -> Self {
        let mut columns: Vec<String> = Vec::new();
        for heading in headings {
            let mut choices = [heading.clone()]
                .into_iter()
                .chain((2..).map(|number| format!("{heading}_{number}")));
            columns.extend(choices.find(|name| !columns.contains(name)));
        }
        Self { table: Table::of_columns(format, columns.clone()), columns }
    }

    /// The first line. Not for a workbook, which needs a file.
    pub fn heading(&self) -> Result<Vec<u8>, ExportError> {
        let mut text = Vec::new();
        put_heading(&mut text, &self.table)?;
        Ok(text)
    }

    pub fn line(&self, cells: Vec<Value>) -> Result<Vec<u8>, ExportError> {
        let mut text = Vec::new();
        put_rows(&mut text, &self.table, &[Cells(&self.columns, cells)])?;
        Ok(text)
    }

    pub fn begin_file(&self, out: &Path) -> Result<TableFile, ExportError> {
        TableFile::of(out, Table::of_columns(self.table.format, self.columns.clone()))
    }

    pub fn add(&self, file: &mut TableFile, cells: Vec<Value>) -> Result<(), ExportError> {
        file.add_all(&[Cells(&self.columns, cells)])
    }
}

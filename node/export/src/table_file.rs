//! Rows of JSON as a file: JSON lines, CSV or a workbook.

use std::{
    io::{self, BufReader, Seek as _, Write as _},
    path::{Path, PathBuf},
    slice,
};

use minidlt_client_base::files::OutputFile;
use minidlt_import::{Fields, workbook};
use serde_json::Value;

use super::{
    error::{ExportError, FileError},
    file::failed,
    rows::Format,
    table::{ExportRow, Table, put_heading, put_rows},
};

/// What an error says could not be done with the file.
const WRITTEN: &str = "be written";

/// A file that gets its name when it is complete. Only its owner can read it.
pub struct TableFile {
    out: PathBuf,
    table: Table,
    part: OutputFile,
    count: u64,
}

impl TableFile {
    /// A table of records of a type. The `columns` name members of the rows.
    pub fn begin(
        out: &Path,
        format: Format,
        schema: Fields,
        columns: Vec<String>,
    ) -> Result<Self, ExportError> {
        Self::of(out, Table::of_members(format, &schema, columns))
    }

    pub(super) fn of(out: &Path, table: Table) -> Result<Self, ExportError> {
        if out.symlink_metadata().is_ok() {
            return Err(FileError::Exists(out.to_owned()).into());
        }
        let part = OutputFile::private(out).map_err(failed(out, WRITTEN))?;
        let records = Self { part, out: out.to_owned(), table, count: 0 };
        let mut text = Vec::new();
        put_heading(&mut text, &records.table)?;
        records.write(&text)?;
        Ok(records)
    }

    pub fn add(&mut self, row: &Value) -> Result<(), ExportError> {
        self.add_all(slice::from_ref(row))
    }

    pub(super) fn add_all(&mut self, rows: &[impl ExportRow]) -> Result<(), ExportError> {
        let mut text = Vec::new();
        self.count += rows.iter().map(|row| self.table.count(row) as u64).sum::<u64>();
        if self.table.format == Format::Xlsx {
            workbook::check_rows(self.count)?;
        }
        put_rows(&mut text, &self.table, rows)?;
        self.write(&text)
    }

    /// Returns the number of rows. Never replaces a file that came there meanwhile.
    pub fn finish(mut self) -> Result<u64, ExportError> {
        if self.table.format == Format::Xlsx {
            self.part = self.workbook().map_err(failed(&self.out, WRITTEN))?;
        }

        match self.part.finish() {
            Ok(()) => Ok(self.count),
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
                Err(FileError::Came(self.out).into())
            }
            Err(error) => Err(failed(&self.out, WRITTEN)(error).into()),
        }
    }

    /// Makes a workbook of the rows that were written.
    fn workbook(&self) -> io::Result<OutputFile> {
        let file = OutputFile::private(&self.out)?;
        let mut rows = self.part.as_file();
        rows.rewind()?;

        let columns = self.table.sheet_columns();
        workbook::write(BufReader::new(rows), file.as_file().try_clone()?, &columns)?;
        Ok(file)
    }

    fn write(&self, text: &[u8]) -> Result<(), ExportError> {
        Ok(self.part.as_file().write_all(text).map_err(failed(&self.out, WRITTEN))?)
    }
}

#[cfg(test)]
mod tests;

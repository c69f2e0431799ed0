//! Rows of JSON as a file: JSON lines, CSV or a workbook.

use std::{
    fs::Permissions,
    io::{self, BufReader, Seek as _, Write as _},
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    slice,
};

use minidlt_client_base::{ClientError, files::persist_new};
use minidlt_config::sync_parent;
use minidlt_import::{Fields, workbook};
use serde_json::Value;
use tempfile::{Builder, NamedTempFile};

use super::{
    error::{ExportError, FileError},
    file::{failed, only_for_owner},
    rows::Format,
    table::{ExportRow, Table, put_heading, put_rows},
};

/// What an error says could not be done with the file.
const WRITTEN: &str = "be written";

/// A file that gets its name when it is complete.
pub struct TableFile {
    out: PathBuf,
    table: Table,
    part: NamedTempFile,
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
        let mut records = Self { part: part(out)?, out: out.to_owned(), table, count: 0 };
        let mut text = Vec::new();
        put_heading(&mut text, &records.table)?;
        records.write(&text)?;
        Ok(records)
    }

    /// For a file with private records.
    pub fn only_for_owner(&self) {
        only_for_owner(self.part.as_file());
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
            let workbook = part(&self.out)?;
            let rows = self.part.as_file().metadata();
            let _is_set =
                rows.and_then(|rows| workbook.as_file().set_permissions(rows.permissions()));
            let written = self.part.rewind().and_then(|()| {
                workbook::write(
                    BufReader::new(self.part.as_file()),
                    workbook.as_file().try_clone()?,
                    &self.table.sheet_columns(),
                )
            });
            written.map_err(failed(&self.out, WRITTEN))?;
            self.part = workbook;
        }
        self.part.as_file().sync_all().map_err(failed(&self.out, WRITTEN))?;
        match persist_new(self.part, &self.out) {
            Ok(()) => {}
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
                return Err(FileError::Came(self.out).into());
            }
            Err(error) => return Err(failed(&self.out, WRITTEN)(error).into()),
        }
        sync_parent(&self.out).map_err(failed(&self.out, WRITTEN))?;
        Ok(self.count)
    }

    fn write(&mut self, text: &[u8]) -> Result<(), ExportError> {
        Ok(self.part.write_all(text).map_err(failed(&self.out, WRITTEN))?)
    }
}

/// A file without its name, in the same directory. It goes if the program ends early.
fn part(out: &Path) -> Result<NamedTempFile, ClientError> {
    let directory =
        out.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    // Others may read it as they may any new file.
    let part = Builder::new().permissions(Permissions::from_mode(0o666)).tempfile_in(directory);
    part.map_err(failed(out, WRITTEN))
}

#[cfg(test)]
mod tests;

//! The records that a search has found, as a file: JSON lines, CSV or a workbook.

use std::{
    fs::Permissions,
    io::{self, BufReader, Seek as _, Write as _},
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
};

use minidlt_config::sync_parent;
use serde_json::Value;
use tempfile::{Builder, NamedTempFile};

use super::{
    error::{ExportError, FileError},
    file::{failed, only_for_owner},
    rows::{Format, What, found},
    table::{Table, put_heading, put_rows},
    workbook,
};
use crate::error::ClientError;

/// What an error says could not be done with the file.
const WRITTEN: &str = "be written";

/// A file that gets its name when it is complete.
pub struct SearchExport {
    out: PathBuf,
    table: Table,
    part: NamedTempFile,
    pub count: u64,
}

impl SearchExport {
    pub fn begin(out: &Path, format: Format, fields: Vec<String>) -> Result<Self, ExportError> {
        if out.symlink_metadata().is_ok() {
            return Err(FileError::Exists(out.to_owned()).into());
        }
        let table = Table::new(What::Records, format, fields);
        let mut records = Self { part: part(out)?, out: out.to_owned(), table, count: 0 };
        let mut text = Vec::new();
        put_heading(&mut text, &records.table)?;
        records.write(&text)?;
        Ok(records)
    }

    /// Adds the records of a transaction, as `GET /v1/transactions` has it: those that were searched for or, without a
    /// search, all.
    pub fn add(&mut self, transaction: Value) -> Result<(), ExportError> {
        if transaction["transaction"]["content"].is_object() {
            only_for_owner(self.part.as_file());
        }
        let (mut text, rows) = (Vec::new(), found(transaction));
        self.count += rows.len() as u64;
        if self.table.format == Format::Xlsx {
            workbook::check_rows(self.count)?;
        }
        put_rows(&mut text, &self.table, rows)?;
        self.write(&text)
    }

    /// Never replaces a file that came there meanwhile.
    pub fn finish(mut self) -> Result<u64, ExportError> {
        if self.table.format == Format::Xlsx {
            let workbook = part(&self.out)?;
            let rows = self.part.as_file().metadata();
            let _is_set = rows.and_then(|rows| workbook.as_file().set_permissions(rows.permissions()));
            let written = self
                .part
                .rewind()
                .and_then(|()| workbook::write(BufReader::new(self.part.as_file()), workbook.as_file().try_clone()?));
            written.map_err(failed(&self.out, WRITTEN))?;
            self.part = workbook;
        }
        self.part.as_file().sync_all().map_err(failed(&self.out, WRITTEN))?;
        match self.part.persist_noclobber(&self.out) {
            Ok(_) => {}
            Err(error) if error.error.kind() == io::ErrorKind::AlreadyExists => {
                return Err(FileError::Came(self.out).into());
            }
            Err(error) => return Err(failed(&self.out, WRITTEN)(error.error).into()),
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
    let directory = out.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    // Others may read it as they may any new file.
    let part = Builder::new().permissions(Permissions::from_mode(0o666)).tempfile_in(directory);
    part.map_err(failed(out, WRITTEN))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use serde_json::json;

    use super::*;

    #[test]
    fn found_records_are_written_without_the_others_of_their_transactions() {
        let directory = tempfile::tempdir().unwrap();
        let out = directory.path().join("found.csv");
        let fields = || vec!["price".to_owned()];
        let mut records = SearchExport::begin(&out, Format::Csv, fields()).unwrap();
        let transaction = |matches: Value| {
            json!({
                "id": "aa", "height": 7, "position": 1, "created": 5, "matches": matches, "result": {"status": "ok"},
                "transaction": {
                    "author": {"name": "x", "organisation": "O"},
                    "operation": {"record": {"type": "trade", "contents": [{"price": 1}, {"price": 2}]}},
                }
            })
        };
        records.add(transaction(json!([1]))).unwrap();
        records.add(transaction(json!([]))).unwrap();
        assert!(!out.exists(), "it is not complete");
        assert_eq!(records.finish().unwrap(), 3);
        let text = fs::read_to_string(&out).unwrap();
        let expected = "height,position,index,created,id,author,type,result,price\n7,1,1,5,aa,x@O,trade,ok,2\n\
                        7,1,0,5,aa,x@O,trade,ok,1\n7,1,1,5,aa,x@O,trade,ok,2\n";
        assert_eq!(text, expected);
        let said = SearchExport::begin(&out, Format::Csv, fields()).err().unwrap().to_string();
        assert!(said.contains("there is a file already"), "{said}");
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
    }
}

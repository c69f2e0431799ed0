//! The records that a search has found, as a file: JSON lines, CSV or a workbook.

use std::path::Path;

use minidlt_import::Fields;
use minidlt_protocol::types::{Height, Timestamp};
use serde::Deserialize;
use serde_json::Value;

use super::{
    error::ExportError,
    records::{Place, Transaction},
    rows::{Format, What},
    table::Table,
    table_file::TableFile,
};

/// A transaction that a search has found.
#[derive(Deserialize)]
struct Found {
    id: String,
    height: Height,
    position: usize,
    created: Timestamp,
    #[serde(default)]
    matches: Vec<usize>,
    #[serde(default)]
    result: Value,
    transaction: Transaction,
}

/// A file that gets its name when it is complete.
pub struct SearchExport {
    file: TableFile,
    has_private: bool,
}

impl SearchExport {
    /// If `fields` names no columns, they are those of the `schema`, which all records must have.
    pub fn begin(
        out: &Path,
        format: Format,
        fields: Vec<String>,
        schema: Option<&Fields>,
    ) -> Result<Self, ExportError> {
        let file = TableFile::of(out, Table::new(What::Records, format, fields, schema))?;
        Ok(Self { file, has_private: false })
    }

    /// Adds the records of a transaction, as `GET /v1/transactions` has it: those that were
    /// searched for or, without a search, all.
    pub fn add(&mut self, transaction: Value) -> Result<(), ExportError> {
        let Found { id, height, position, created, matches, result, mut transaction } =
            serde_json::from_value(transaction).map_err(|_| ExportError::NoTransaction)?;
        transaction.id = id;
        transaction.result = result;
        if transaction.shows_private() {
            self.has_private = true;
        }
        let records = transaction.records(Place { height, position, created });
        let found: Vec<_> = records
            .filter(|record| matches.is_empty() || matches.contains(&record.index))
            .collect();
        self.file.add_all(&found)
    }

    pub fn has_private(&self) -> bool {
        self.has_private
    }

    pub fn finish(self) -> Result<u64, ExportError> {
        self.file.finish()
    }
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
        let mut records = SearchExport::begin(&out, Format::Csv, fields(), None).unwrap();
        let transaction = |matches: Value| {
            json!({
                "id": "aa",
                "height": 7,
                "position": 1,
                "created": 5,
                "matches": matches,
                "result": {"status": "ok"},
                "transaction": {
                    "author": {"name": "x", "organisation": "O"},
                    "operation": {
                        "record": {"type": "trade", "contents": [{"price": 1}, {"price": 2}]},
                    },
                }
            })
        };
        records.add(transaction(json!([1]))).unwrap();
        records.add(transaction(json!([]))).unwrap();
        assert!(!out.exists(), "it is not complete");
        assert_eq!(records.finish().unwrap(), 3);
        let text = fs::read_to_string(&out).unwrap();
        let expected = "height,position,index,created,id,author,type,result,price\n\
                        7,1,1,5,aa,x@O,trade,ok,2\n\
                        7,1,0,5,aa,x@O,trade,ok,1\n7,1,1,5,aa,x@O,trade,ok,2\n";
        assert_eq!(text, expected);
        let said =
            SearchExport::begin(&out, Format::Csv, fields(), None).err().unwrap().to_string();
        assert!(said.contains("the file already exists"), "{said}");
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
    }
}

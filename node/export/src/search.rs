//! The records that a search has found, as a file: JSON lines, CSV or a workbook.

use std::path::Path;

use minidlt_import::Fields;
use minidlt_protocol::types::{Height, Timestamp};
use serde::Deserialize;
use serde_json::Value;

use super::{
    error::ExportError,
    privacy::PrivateRecords,
    records::{Place, Transaction},
    rows::{Format, What},
    table::{Table, check_columns},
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
    private: PrivateRecords,
}

impl SearchExport {
    /// If `fields` names no columns, they are those of the `schema`, which all records must have.
    pub fn begin(
        out: &Path,
        format: Format,
        fields: Vec<String>,
        schema: Option<&Fields>,
        private: PrivateRecords,
    ) -> Result<Self, ExportError> {
        if let Some(schema) = schema {
            check_columns(&fields, schema)?;
        }

        let table = Table::new(What::Records, format, fields, schema).marking(private);
        Ok(Self { file: TableFile::of(out, table)?, private })
    }

    /// Adds the records of a transaction, as `GET /v1/transactions` has it: those that were
    /// searched for or, without a search, all.
    pub fn add(&mut self, transaction: Value) -> Result<(), ExportError> {
        let Found { id, height, position, created, matches, result, mut transaction } =
            serde_json::from_value(transaction).map_err(|_| ExportError::NoTransaction)?;
        transaction.id = id;
        transaction.result = result;

        let records = transaction.records(Place { height, position, created });
        let mut found: Vec<_> = records
            .filter(|record| matches.is_empty() || matches.contains(&record.index))
            .collect();

        if found.iter().any(|record| record.holders.is_some()) && !self.private.admit()? {
            found.retain(|record| record.holders.is_none());
        }
        self.file.add_all(&found)
    }

    pub fn finish(self) -> Result<u64, ExportError> {
        self.file.finish()
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use serde_json::json;

    use super::{
        PrivateRecords::{Included, LeftOut, Unstated},
        *,
    };

    #[test]
    fn private_record_is_exported_only_on_request_and_with_its_holders() {
        let batch = json!({
            "edits": [{"type": "lot", "content": {"kg": 1}}],
            "private": [{"type": "lot", "holders": ["A", "B"]}],
        });
        let transaction =
            json!({"operation": {"batch": batch}, "private": [{"content": {"kg": 2}}]});
        let found = json!({"id": "aa", "height": 7, "position": 1, "created": 5, "transaction": transaction});

        let rows = |private| -> Result<Vec<String>, ExportError> {
            let directory = tempfile::tempdir().unwrap();
            let out = directory.path().join("found.csv");
            let mut file =
                SearchExport::begin(&out, Format::Csv, vec!["kg".into()], None, private)?;
            file.add(found.clone())?;
            file.finish()?;

            let text = fs::read_to_string(out).unwrap();
            Ok(text.lines().map(|line| line.splitn(9, ',').last().unwrap().into()).collect())
        };
        assert!(matches!(rows(Unstated), Err(ExportError::Private)));
        assert_eq!(rows(LeftOut).unwrap(), ["kg", "1"]);
        assert_eq!(rows(Included).unwrap(), ["kg,_holders", "1,", "2,\"A, B\""]);
    }

    #[test]
    fn found_records_are_written_without_the_others_of_their_transactions() {
        let directory = tempfile::tempdir().unwrap();
        let out = directory.path().join("found.csv");
        let fields = || vec!["price".to_owned()];
        let begin = || SearchExport::begin(&out, Format::Csv, fields(), None, Unstated);
        let mut records = begin().unwrap();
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
        let said = begin().err().unwrap().to_string();
        assert!(said.contains("the file already exists"), "{said}");
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
    }
}

//! The rows of an export: one line of JSON or CSV for each block, transaction or record.

use std::{fmt, path::Path};

use minidlt_client_base::{ClientError, api::blocks::RawBlock};
use minidlt_import::{CONTENT, PLACE, formulas::defuse};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use super::records::Record;

/// What is exported, each on a line of its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum What {
    Blocks,
    Transactions,
    Records,
}

impl fmt::Display for What {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Blocks => "blocks",
            Self::Transactions => "transactions",
            Self::Records => "records",
        })
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Format {
    /// A line of JSON for each
    #[serde(alias = "json")]
    Jsonl,
    /// CSV. Spreadsheets would run some texts as formulas, so these get an apostrophe before them
    Csv,
    /// The same with a byte order mark, without which some spreadsheets misread UTF-8
    Spreadsheet,
    /// A workbook for spreadsheets, in which text stays text, and numbers and times are such
    Xlsx,
}

impl Format {
    /// Returns the format for a file: the given one, or else the one that its extension names.
    /// Refuses a format that the extension contradicts.
    pub fn of_file(out: &Path, given: Option<Self>) -> Result<Self, ClientError> {
        let extension = out.extension().unwrap_or_default().to_ascii_lowercase();
        let remedy = match (extension.to_str(), given) {
            (Some("xlsx"), None | Some(Self::Xlsx)) => return Ok(Self::Xlsx),
            (Some("csv"), None | Some(Self::Spreadsheet)) => return Ok(Self::Spreadsheet),
            (Some("csv"), Some(Self::Csv)) => return Ok(Self::Csv),
            (Some("xlsx" | "csv"), _) => "leave out --format, or use another extension",
            (Some("xls" | "ods"), _) => "use .xlsx",
            _ => return Ok(given.unwrap_or(Self::Jsonl)),
        };

        let out = out.display();
        Err(ClientError::Usage(format!("{out} would not match its extension; {remedy}")))
    }

    pub(super) fn is_csv(self) -> bool {
        matches!(self, Self::Csv | Self::Spreadsheet)
    }
}

const OF_TRANSACTION: [&str; 8] =
    ["height", "position", "created", "id", "author", "operation", "result", "transaction"];
const OF_BLOCK: [&str; 10] = [
    "height",
    "hash",
    "previous",
    "created",
    "round",
    "proposer",
    "transactions_root",
    "results_root",
    "state_root",
    "transactions",
];

fn fixed(what: What) -> &'static [&'static str] {
    match what {
        What::Blocks => &OF_BLOCK,
        What::Transactions => &OF_TRANSACTION,
        What::Records => &PLACE,
    }
}

/// The columns of CSV. For records, they end with the given fields or, if there are none, with one
/// column for the whole record as JSON.
pub fn columns(what: What, fields: &[String]) -> Vec<String> {
    let fields = match what {
        What::Records if fields.is_empty() => vec![CONTENT.to_owned()],
        _ => fields.iter().map(|field| named(what, field)).collect(),
    };
    fixed(what).iter().map(|name| (*name).to_owned()).chain(fields).collect()
}

/// The heading of a field. One that has the name of a column before it is called `content.NAME`.
pub fn named(what: What, field: &str) -> String {
    if fixed(what).contains(&field) { format!("{CONTENT}.{field}") } else { field.into() }
}

/// A block with all that the API says about it.
pub fn whole(RawBlock { height, hash, previous, created, content, more }: RawBlock) -> Value {
    let mut whole = Map::new();
    whole.insert("height".into(), json!(height));
    whole.insert("hash".into(), json!(hash));
    whole.insert("previous".into(), json!(previous));
    whole.insert("created".into(), json!(created));
    whole.extend(more);
    whole.insert("content".into(), content.into());
    whole.into()
}

/// Returns a row for each transaction of a block, with all that the API says about it.
pub fn transactions(RawBlock { height, created, content, .. }: RawBlock) -> Vec<Value> {
    let row = |(position, mut transaction): (usize, Value)| {
        let mut row = json!({ "height": height, "position": position, "created": created });
        row["result"] = transaction
            .as_object_mut()
            .and_then(|members| members.remove("result"))
            .unwrap_or_default();
        row["transaction"] = transaction;
        row
    };
    content.into_iter().enumerate().map(row).collect()
}

/// The cells of a block or a transaction.
pub fn values(what: What, thing: &Value) -> Vec<Value> {
    fixed(what).iter().map(|name| fixed_value(what, thing, name)).collect()
}

/// The cells of a record: its place, and these fields or, if there are none, all of it.
pub fn record_values(record: &Record<'_>, fields: &[String]) -> Vec<Value> {
    let whole = fields.is_empty().then(|| json_cell(record.content).into());
    let fields =
        fields.iter().map(|field| value_of(record.content, field).cloned().unwrap_or_default());
    record.place().into_iter().chain(whole).chain(fields).collect()
}

/// A value as JSON that needs no apostrophe, which would change a text in it. Only behind a
/// semicolon can a formula begin in JSON.
fn json_cell(value: &Value) -> String {
    let json = value.to_string();
    if defuse(&json) == json { json } else { json.replace(';', r"\u003b") }
}

fn fixed_value(what: What, thing: &Value, name: &str) -> Value {
    let identity = |value: &Value| match (value["name"].as_str(), value["organisation"].as_str()) {
        (Some(name), Some(organisation)) => format!("{name}@{organisation}").into(),
        _ => value.clone(),
    };
    let of = if what == What::Transactions { &thing["transaction"] } else { thing };
    match (what, name) {
        (_, "author" | "proposer") => identity(&of[name]),
        (_, "result") => thing["result"]["status"].clone(),
        (What::Blocks, "transactions") => thing["content"].as_array().map_or(0, Vec::len).into(),
        (What::Transactions, "id") => of["id"].clone(),
        (What::Transactions, "operation") => of["operation"]
            .as_object()
            .and_then(|members| members.keys().next())
            .cloned()
            .unwrap_or_default()
            .into(),
        _ => thing[name].clone(),
    }
}

/// The value with this name. If there is none, `field` is a path of names with dots, as in queries.
fn value_of<'a>(content: &'a Value, field: &str) -> Option<&'a Value> {
    content.get(field).or_else(|| {
        field.split('.').try_fold(content, |within, name| within.as_object()?.get(name))
    })
}

/// The cell that marks a private row. It is empty for a public one.
pub fn holders_cell<'a>(holders: impl IntoIterator<Item = &'a str>) -> Value {
    let names = Vec::from_iter(holders);
    if names.is_empty() { Value::Null } else { names.join(", ").into() }
}

/// Like [`text_of`], for a cell of CSV.
pub fn cell_text(value: Value) -> String {
    if value.is_object() || value.is_array() { json_cell(&value) } else { text_of(value) }
}

/// The text of a cell: text as it is, nothing for null, everything else as JSON.
pub fn text_of(value: Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text,
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn block() -> RawBlock {
        let hash = "ab".repeat(32);
        let transaction = |id: &str, operation: Value, result: Value| {
            let author = json!({"name": "x", "organisation": "O"});
            json!({"id": id, "author": author, "operation": operation, "result": result})
        };
        serde_json::from_value(json!({
            "height": 7, "hash": hash, "previous": hash, "created": 5, "round": 0,
            "proposer": {
                "name": "node0",
                "organisation": "O",
            }, "transactions_root": hash, "results_root": hash,
            "state_root": hash,
            "content": [
                transaction("aa", json!({"record": {"contents": [1]}}), json!({"status": "ok"})),
                transaction("bb", json!({"change": {}}), json!({
                    "status": "failed",
                    "reason": "r",
                })),
            ],
        }))
        .unwrap()
    }

    #[test]
    fn extension_chooses_the_format_and_cannot_be_contradicted() {
        for (out, given, format) in [
            ("x.XLSX", None, Some(Format::Xlsx)),
            ("x.csv", None, Some(Format::Spreadsheet)),
            ("x.csv", Some(Format::Csv), Some(Format::Csv)),
            ("x", None, Some(Format::Jsonl)),
            ("x.txt", Some(Format::Csv), Some(Format::Csv)),
            ("x.xlsx", Some(Format::Jsonl), None),
            ("x.csv", Some(Format::Xlsx), None),
            ("x.xls", None, None),
        ] {
            assert_eq!(Format::of_file(Path::new(out), given).ok(), format, "{out} as {given:?}");
        }
    }

    #[test]
    fn json_in_a_cell_is_no_formula_and_keeps_its_meaning() {
        let record = json!({"note": "a;=1+1"});
        let cell = json_cell(&record);
        assert_eq!(defuse(&cell), cell);
        assert_eq!(serde_json::from_str::<Value>(&cell).unwrap(), record);
    }

    #[test]
    fn exported_field_with_the_name_of_another_column_gets_its_own() {
        let fields = ["price", "type", "id", "operation"].map(str::to_owned);
        let named = columns(What::Records, &fields);
        assert_eq!(named[..8], PLACE);
        assert_eq!(named[8..], ["price", "content.type", "content.id", "operation"]);
    }

    #[test]
    fn exported_transactions_and_blocks_have_all_columns() {
        let cells = |what, thing| values(what, thing).into_iter().map(text_of).collect::<Vec<_>>();
        let whole = whole(block());
        let told = transactions(block());
        assert_eq!(
            cells(What::Transactions, &told[1])[..7],
            ["7", "1", "5", "bb", "x@O", "change", "failed"]
        );
        let row = cells(What::Blocks, &whole);
        assert_eq!([&row[0], &row[5], &row[9]], ["7", "node0@O", "2"]);
        let within = &whole["content"][1];
        assert_eq!((&within["result"]["reason"], &within["id"]), (&json!("r"), &json!("bb")));
        assert_eq!(
            (&told[1]["result"]["reason"], told[1]["transaction"].get("result")),
            (&json!("r"), None),
            "told once"
        );
        assert_eq!(whole["round"], 0);
    }
}

//! The rows of an export: one line of JSON or CSV for each block, transaction or record.

use std::{fmt, path::Path};

use minidlt_import::{CONTENT, PLACE};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use crate::api::blocks::RawBlock;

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
    /// CSV for programs, with every text as it is
    Csv,
    /// CSV for spreadsheets, which would run some texts as formulas: these get an apostrophe before them
    Spreadsheet,
    /// A workbook for spreadsheets, in which text stays text, and numbers and times are such
    Xlsx,
}

impl Format {
    /// A warning if the file's ending promises something else. The ending does not decide: scripts rely on the default.
    pub fn misfit(self, out: &Path) -> Option<String> {
        let ending = out.extension()?.to_str()?.to_ascii_lowercase();
        let fits = match ending.as_str() {
            "xlsx" => self == Self::Xlsx,
            "csv" => matches!(self, Self::Csv | Self::Spreadsheet),
            _ => true,
        };
        (!fits).then(|| format!("{} will not be what its ending says; give --format {ending}", out.display()))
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

/// The columns of CSV. For records, they end with the given fields or, if there are none, with one column for the whole
/// record as JSON.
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

/// The block itself, its transactions or its records, each with all that the API says about it.
pub fn things(what: What, block: RawBlock) -> Vec<Value> {
    let RawBlock { height, hash, previous, created, content, more } = block;
    if what == What::Blocks {
        let mut whole = Map::new();
        whole.insert("height".into(), json!(height));
        whole.insert("hash".into(), json!(hash));
        whole.insert("previous".into(), json!(previous));
        whole.insert("created".into(), json!(created));
        whole.extend(more);
        whole.insert("content".into(), content.into());
        return vec![whole.into()];
    }
    let mut things = Vec::new();
    for (position, mut transaction) in content.into_iter().enumerate() {
        let place = json!({ "height": height, "position": position, "created": created });
        let result = transaction.as_object_mut().and_then(|members| members.remove("result")).unwrap_or_default();
        if what == What::Transactions {
            let mut row = place;
            row["result"] = result;
            row["transaction"] = transaction;
            things.push(row);
            continue;
        }
        things.extend(records(&place, transaction, &result));
    }
    things
}

/// The records in a transaction that a search has found: those that meet the conditions or, without conditions, all.
pub fn found(mut found: Value) -> Vec<Value> {
    let place = json!({ "height": found["height"], "position": found["position"], "created": found["created"] });
    let (mut transaction, matches) = (found["transaction"].take(), found["matches"].take());
    transaction["id"] = found["id"].take();
    let matches = matches.as_array().filter(|matches| !matches.is_empty());
    let is_wanted = |row: &Value| matches.is_none_or(|matches| matches.contains(&row["index"]));
    let rows = records(&place, transaction, &found["result"]);
    rows.into_iter().filter(is_wanted).collect()
}

/// The records of a transaction. A private one is there if the node shows it to this user. Of records with a key, each new
/// content is one; a cancellation has none, and edits that failed have left none.
fn records(place: &Value, mut transaction: Value, result: &Value) -> Vec<Value> {
    let mut operation = transaction["operation"].take();
    let (holders, contents): (_, Vec<_>) = match (transaction["content"].take(), operation["revise"].take()) {
        (_, Value::Array(_)) if result["status"] == "failed" => return Vec::new(),
        (_, Value::Array(edits)) => {
            let content =
                |(index, mut edit): (usize, Value)| Some((index, edit["type"].take(), edit.get_mut("content")?.take()));
            (Value::Null, edits.into_iter().enumerate().filter_map(content).collect())
        }
        (Value::Null, _) => {
            let mut record = operation["record"].take();
            let contents: Vec<Value> = serde_json::from_value(record["contents"].take()).unwrap_or_default();
            let typed =
                contents.into_iter().enumerate().map(|(index, content)| (index, record["type"].clone(), content));
            (Value::Null, typed.collect())
        }
        (private, _) => {
            (operation["private"]["holders"].take(), vec![(0, operation["private"]["type"].take(), private)])
        }
    };
    let row = |(index, record_type, content): (usize, Value, Value)| {
        let mut row = place.clone();
        row["index"] = json!(index);
        row["id"] = transaction["id"].clone();
        row["author"] = transaction["author"].clone();
        row["type"] = record_type;
        if holders.is_array() {
            row["holders"] = holders.clone();
        }
        row["result"] = result.clone();
        row["content"] = content;
        row
    };
    contents.into_iter().map(row).collect()
}

/// A block, transaction or record as a row, with a value for each column.
pub fn values(what: What, thing: &Value, columns: &[String], fields: &[String]) -> Vec<Value> {
    let fixed = columns.len() - if what == What::Records { fields.len().max(1) } else { 0 };
    let mut values: Vec<Value> = columns[..fixed].iter().map(|name| fixed_value(what, thing, name)).collect();
    if what == What::Records {
        match fields {
            [] => values.push(thing["content"].to_string().into()),
            fields => values
                .extend(fields.iter().map(|field| value_of(&thing["content"], field).cloned().unwrap_or_default())),
        }
    }
    values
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
        (What::Transactions, "operation") => {
            of["operation"].as_object().and_then(|members| members.keys().next()).cloned().unwrap_or_default().into()
        }
        _ => thing[name].clone(),
    }
}

/// The value with this name. If there is none, `field` is a path of names with dots, as in queries.
fn value_of<'a>(content: &'a Value, field: &str) -> Option<&'a Value> {
    content.get(field).or_else(|| field.split('.').try_fold(content, |within, name| within.as_object()?.get(name)))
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
        let records = json!({"record": {"type": "trade", "contents": [
            {"ISIN": "A,1", "price": 1.5, "by": {"name": "n"}}, {"ISIN": null, "price": [1]}]}});
        serde_json::from_value(json!({
            "height": 7, "hash": hash, "previous": hash, "created": 5, "round": 0,
            "proposer": {"name": "node0", "organisation": "O"}, "transactions_root": hash, "results_root": hash,
            "state_root": hash,
            "content": [
                transaction("aa", records, json!({"status": "ok"})),
                transaction("bb", json!({"change": {}}), json!({"status": "failed", "reason": "r"})),
                transaction("cc", json!({"private": {"root": hash}}), json!({"status": "ok"})),
                {"id": "dd", "author": {"name": "x", "organisation": "O"}, "result": {"status": "ok"},
                 "operation": {"private": {"root": hash, "type": "secret"}}, "content": {"ISIN": "B"}},
            ],
        }))
        .unwrap()
    }

    fn table(what: What, fields: &[&str]) -> Vec<Vec<String>> {
        let fields: Vec<String> = fields.iter().map(|field| (*field).to_owned()).collect();
        let columns = columns(what, &fields);
        let rows: Vec<Vec<String>> = things(what, block())
            .iter()
            .map(|thing| values(what, thing, &columns, &fields).into_iter().map(text_of).collect())
            .collect();
        assert!(rows.iter().all(|row| row.len() == columns.len()));
        rows
    }

    #[test]
    fn exported_records_have_the_requested_fields() {
        let rows = table(What::Records, &["ISIN", "price", "by.name"]);
        assert_eq!(rows[0], ["7", "0", "0", "5", "aa", "x@O", "trade", "ok", "A,1", "1.5", "n"]);
        assert_eq!(rows[1], ["7", "0", "1", "5", "aa", "x@O", "trade", "ok", "", "[1]", ""]);
        assert_eq!(rows[2], ["7", "3", "0", "5", "dd", "x@O", "secret", "ok", "B", "", ""]);
        assert_eq!(rows.len(), 3, "a change is no record, and of a private one there is only what the node shows");
        assert!(table(What::Records, &[])[1].last().unwrap().contains("\"ISIN\":null"));
    }

    #[test]
    fn exported_records_with_a_key_are_the_new_contents() {
        let edits = json!([{"type": "lot", "before": {"kg": 1}}, {"type": "box", "before": {}, "content": {"kg": 2}}]);
        let rows = |status| records(&json!({}), json!({"operation": {"revise": edits}}), &json!({"status": status}));
        let told = |row: &Value| json!([row["index"], row["type"], row["content"]]);
        assert_eq!(rows("ok").iter().map(told).collect::<Vec<_>>(), [json!([1, "box", {"kg": 2}])]);
        assert!(rows("failed").is_empty());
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
        let rows = table(What::Transactions, &[]);
        assert_eq!(rows[1][..7], ["7", "1", "5", "bb", "x@O", "change", "failed"]);
        let rows = table(What::Blocks, &[]);
        assert_eq!((rows[0][0].as_str(), rows[0][5].as_str(), rows[0][9].as_str()), ("7", "node0@O", "4"));
        let whole = &things(What::Blocks, block())[0];
        let told = &whole["content"][1];
        assert_eq!((&told["result"]["reason"], &told["id"]), (&json!("r"), &json!("bb")));
        let told = &things(What::Transactions, block())[1];
        assert_eq!((&told["result"]["reason"], told["transaction"].get("result")), (&json!("r"), None), "told once");
        assert_eq!(whole["round"], 0);
    }
}

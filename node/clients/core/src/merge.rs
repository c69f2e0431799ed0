//! Merges a row of a table into its record. A node replaces whole fields, but a table may have only a part of one, such
//! as `address.city`, and cannot tell an empty text from a missing one.

use std::collections::BTreeSet;

use minidlt_rules::keyed::merged;
use serde::Deserialize;
use serde_json::Value;

/// The columns of an export that are not fields.
pub const REVISION: &str = "_revision";
pub const OWNER: &str = "_owner";

#[derive(Debug, Clone, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Column {
    /// The field, after the objects that contain it.
    pub path: Vec<String>,
    /// Whether an empty cell is read as `null`.
    #[serde(default)]
    pub has_empty_nulls: bool,
}

/// The top-level fields that have columns. `None` without columns: rows are then whole records.
pub fn fields(columns: &[Column]) -> Option<BTreeSet<String>> {
    let names = columns.iter().filter_map(|column| column.path.first());
    (!columns.is_empty()).then(|| names.filter(|name| *name != REVISION && *name != OWNER).cloned().collect())
}

/// The content that a row gives a record.
pub fn merge(record: &Value, mut row: Value, columns: &[Column], fields: Option<&BTreeSet<String>>) -> Value {
    complete(&mut row, record, columns);
    merged(fields, record, &row)
}

/// Removes those differences from a row that only its table causes.
pub(crate) fn complete(row: &mut Value, record: &Value, columns: &[Column]) {
    if let Some(cells) = row.as_object_mut().filter(|_| !columns.is_empty()) {
        cells.retain(|name, value| value != "" || record.get(name).is_some());
        fill(row, record, &Vec::from_iter(columns), 0);
    }
}

fn fill(row: &mut Value, record: &Value, columns: &[&Column], depth: usize) {
    for (name, value) in record.as_object().into_iter().flatten() {
        let within: Vec<_> = columns.iter().copied().filter(|column| column.path.get(depth) == Some(name)).collect();
        let own = within.iter().find(|column| column.path.len() == depth + 1);
        let is_empty = row.get(name).is_none_or(|cell| cell.is_null() && own.is_some_and(|own| own.has_empty_nulls));
        if is_empty && (within.is_empty() || value == "") {
            row[name] = value.clone();
        } else if own.is_none() && !within.is_empty() && (is_empty || row[name].is_object()) {
            let mut object = row[name].clone();
            fill(&mut object, value, &within, depth + 1);
            if !object.is_null() {
                row[name] = object;
            }
        }
    }
}

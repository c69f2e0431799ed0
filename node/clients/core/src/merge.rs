//! Merges a row of a table into its record. A node replaces whole fields, but a table may have only
//! a part of one, such as `address.city` or `lines.price`, and cannot tell an empty text from a
//! missing one.

use std::collections::BTreeSet;

use minidlt_rules::{advice::merged, keyed::is_same};
use serde::Deserialize;
use serde_json::Value;

use crate::exports::HOLDERS;

pub const REVISION: &str = "_revision";
pub const OWNER: &str = "_owner";
/// The columns of an export that are not fields.
pub const EXPORT_CELLS: [&str; 3] = [REVISION, OWNER, HOLDERS];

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
    let names = names.filter(|name| !EXPORT_CELLS.contains(&name.as_str()));
    (!columns.is_empty()).then(|| names.cloned().collect())
}

/// The content that a row gives a record.
pub fn merge(
    record: &Value,
    mut row: Value,
    columns: &[Column],
    fields: Option<&BTreeSet<String>>,
) -> Value {
    complete(&mut row, record, columns);
    merged(fields, record, &row)
}

/// Removes those differences from a row that only its table causes.
pub(crate) fn complete(row: &mut Value, record: &Value, columns: &[Column]) {
    if let Some(cells) = row.as_object_mut().filter(|_| !columns.is_empty()) {
        let has_parts = |name: &String| {
            columns.iter().any(|column| column.path.len() > 1 && column.path[0] == *name)
        };
        cells.retain(|name, value| {
            record.get(name).is_some()
                || !(value == "" || (is_empty_list(value) && has_parts(name)))
        });
        fill(row, record, &columns.iter().collect::<Vec<_>>(), 0);
    }
}

fn fill(row: &mut Value, record: &Value, columns: &[&Column], depth: usize) {
    for (name, value) in record.as_object().into_iter().flatten() {
        // Most cells are filled, and have no parts.
        if matches!(row.get(name), Some(Value::String(_) | Value::Number(_) | Value::Bool(_))) {
            continue;
        }
        let within: Vec<_> =
            columns.iter().copied().filter(|column| column.path.get(depth) == Some(name)).collect();
        let own = within.iter().find(|column| column.path.len() == depth + 1);
        let is_empty = row
            .get(name)
            .is_none_or(|cell| cell.is_null() && own.is_some_and(|own| own.has_empty_nulls));
        let has_parts = own.is_none() && !within.is_empty();
        // Empty cells are all that a table can show of a value without members.
        let has_members =
            |value: &Value| value.as_object().is_some_and(|members| !members.is_empty());
        let is_hidden = has_parts
            && !value.as_array().map_or(value.is_object(), |items| items.iter().any(has_members));
        if (is_empty && (within.is_empty() || value == ""))
            || (is_hidden && (is_empty || is_empty_list(&row[name])))
        {
            row[name] = value.clone();
        } else if has_parts
            && let (Some(Value::Array(lines)), Value::Array(old)) = (row.get_mut(name), value)
        {
            fill_lines(lines, old, &within, depth + 1);
        } else if has_parts && (is_empty || row[name].is_object()) {
            let mut object = row[name].clone();
            fill(&mut object, value, &within, depth + 1);
            if !object.is_null() {
                row[name] = object;
            }
        }
    }
}

fn is_empty_list(value: &Value) -> bool {
    value.as_array().is_some_and(Vec::is_empty)
}

/// Completes each line from the old one that it stands for: an equal one, or else the only one with
/// the same first column and the same first text. Positions would give a line the values of its
/// deleted neighbour.
fn fill_lines(lines: &mut [Value], old: &[Value], columns: &[&Column], depth: usize) {
    fn cell<'a>(line: &'a Value, path: &[String]) -> &'a Value {
        Some(path.iter().fold(line, |object, name| &object[name]))
            .filter(|value| *value != "")
            .unwrap_or(&Value::Null)
    }
    let paths: Vec<_> = columns.iter().map(|column| &column.path[depth..]).collect();
    let mut unused: Vec<_> = old.iter().collect();
    let mut changed = Vec::new();
    for line in lines.iter_mut().filter(|line| line.is_object()) {
        match unused
            .iter()
            .position(|old| paths.iter().all(|path| is_same(cell(line, path), cell(old, path))))
        {
            Some(at) => fill(line, unused.remove(at), columns, depth),
            None => changed.push(line),
        }
    }
    let is_text = |text: &str| !text.contains('.') || text.parse::<f64>().is_err();
    for line in changed {
        let is_origin = |at: &usize| {
            let text =
                paths.iter().find(|path| cell(unused[*at], path).as_str().is_some_and(is_text));
            paths
                .iter()
                .take(1)
                .chain(text)
                .all(|path| is_same(cell(line, path), cell(unused[*at], path)))
        };
        let origins: Vec<_> = (0..unused.len()).filter(is_origin).collect();
        if let [at] = origins[..] {
            fill(line, unused.remove(at), columns, depth);
        }
    }
}

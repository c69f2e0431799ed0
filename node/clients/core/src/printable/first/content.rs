//! The content of a record, as nested tables.

use std::collections::BTreeSet;

use serde_json::{Map, Value};

use crate::printable::page::{Facts, escape, fraction};

/// A list of objects with more fields is shown item by item.
const MAX_COLUMNS: usize = 10;

pub struct Column<'a> {
    pub heading: &'a str,
    pub is_number: bool,
}

pub fn content(content: &Value) -> String {
    format!("<div>{}</div>\n", value(content))
}

fn value(shown: &Value) -> String {
    match shown {
        Value::Object(members) => object(members),
        Value::Array(items) => list(items),
        Value::String(text) => escape(text),
        Value::Number(number) if number.is_f64() => fraction(number.as_f64().unwrap_or_default()),
        other => other.to_string(),
    }
}

/// Lists come last.
fn object(members: &Map<String, Value>) -> String {
    let mut members: Vec<_> = members.into_iter().collect();
    members.sort_by_key(|(name, member)| (member.is_array(), *name));
    let mut facts = Facts::default();
    members.into_iter().for_each(|(name, member)| facts.add_html(name, &value(member)));
    facts.into_html()
}

/// In a table, texts come before numbers.
fn list(items: &[Value]) -> String {
    let names: BTreeSet<_> =
        items.iter().filter_map(Value::as_object).flat_map(Map::keys).collect();
    if names.len() > MAX_COLUMNS || !items.iter().all(Value::is_object) {
        return format!(
            "<ol>{}</ol>",
            items
                .iter()
                .map(|item| format!("<li>{}</li>", value(item)))
                .collect::<Vec<_>>()
                .concat()
        );
    }
    let is_number =
        |name: &str| items.iter().filter_map(|item| item.get(name)).all(Value::is_number);
    let mut columns: Vec<_> = names
        .into_iter()
        .map(|name| Column { heading: name, is_number: is_number(name) })
        .collect();
    columns.sort_by_key(|column| column.is_number);
    let row = |item: &Value| {
        columns
            .iter()
            .map(|column| item.get(column.heading).map(value).unwrap_or_default())
            .collect()
    };
    table(&columns, items.iter().map(row))
}

/// The cells are HTML.
pub fn table(columns: &[Column<'_>], rows: impl Iterator<Item = Vec<String>>) -> String {
    let line = |tag: &str, cells: Vec<String>| {
        let mut html = String::from("<tr>");
        for (column, cell) in columns.iter().zip(cells) {
            let class = if column.is_number { " class=\"number\"" } else { "" };
            html += &format!("<{tag}{class}>{cell}</{tag}>");
        }
        html + "</tr>\n"
    };
    let head = line("th", columns.iter().map(|column| escape(column.heading)).collect());
    let body: String = rows.map(|row| line("td", row)).collect();
    format!("<table>\n<thead>{head}</thead>\n{body}</table>\n")
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn names_and_values_stay_text() {
        let html = value(&json!({"<i>": ["<i>"], "lines": [{"<i>": "</td><i>\u{202e}001"}]}));
        assert!(
            !html.contains("<i>") && html.contains("&lt;/td&gt;&lt;i&gt;[U+202E]001"),
            "{html}"
        );
    }
}

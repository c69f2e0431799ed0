//! The content of a record. Its single values come first. Each list then gets the whole width of
//! the page, and may continue on the next.

use std::collections::BTreeSet;

use serde_json::{Map, Value};

use super::table::{Column, caption_html, tables};
use crate::printable::page::{Facts, escape, fraction};

/// A list whose objects have more fields together is shown item by item.
const MAX_COLUMNS: usize = 40;

pub fn content(content: &Value) -> String {
    let mut html = String::new();
    add_section(&mut html, "", content);
    html
}

/// `path` names the value, as in `lines 2, taxes`.
fn add_section(html: &mut String, path: &str, value: &Value) {
    match value {
        Value::Object(members) => add_object(html, path, members),
        Value::Array(items) if !is_single(value) => add_list(html, path, items),
        single => {
            let mut facts = Facts::default();
            facts.add(if path.is_empty() { "content" } else { path }, text(single));
            *html += &facts.into_html();
        }
    }
}

fn add_object(html: &mut String, path: &str, members: &Map<String, Value>) {
    let mut members: Vec<_> = members.iter().collect();
    members.sort_by_key(|(name, _)| *name);
    let (singles, others): (Vec<_>, Vec<_>) =
        members.into_iter().partition(|(_, member)| is_single(member));

    if !singles.is_empty() {
        *html += &format!("<table>{}\n", caption_html(path));
        for (name, member) in singles {
            let label = escape(name);
            let value = escape(&text(member));
            *html += &format!("<tr><th scope=\"row\">{label}</th><td>{value}</td></tr>\n");
        }
        *html += "</table>\n";
    }

    for (name, member) in others {
        let inner = if path.is_empty() { name.clone() } else { format!("{path}, {name}") };
        add_section(html, &inner, member);
    }
}

fn add_list(html: &mut String, path: &str, items: &[Value]) {
    let is_flat = |item: &Value| item.as_object().is_some_and(|item| item.values().all(is_single));
    let names: BTreeSet<_> =
        items.iter().filter_map(Value::as_object).flat_map(Map::keys).collect();
    if names.len() > MAX_COLUMNS || !items.iter().all(is_flat) {
        for (index, item) in items.iter().enumerate() {
            add_section(html, format!("{path} {}", index + 1).trim_start(), item);
        }
        return;
    }

    // Texts come before numbers.
    let mut columns: Vec<_> = names.into_iter().map(|name| column(name, items)).collect();
    columns.sort_by_key(|column| column.is_number);
    *html += &tables(path, &columns);
}

fn column(name: &str, items: &[Value]) -> Column {
    let values: Vec<_> = items.iter().map(|item| item.get(name)).collect();
    let is_number = values.iter().flatten().all(|value| is_number(value));
    let has_fraction = values.iter().flatten().any(|value| value.is_f64());

    let mut cells = Vec::new();
    for value in values {
        let mut cell = value.map(text).unwrap_or_default();
        if has_fraction && value.is_some_and(Value::is_number) && !cell.contains('.') {
            cell += ".00";
        }
        cells.push(cell);
    }
    Column { heading: name.into(), is_number, cells }
}

/// Whether it fits one cell.
fn is_single(value: &Value) -> bool {
    match value {
        Value::Object(members) => members.is_empty(),
        Value::Array(items) => items.iter().all(|item| !item.is_object() && !item.is_array()),
        _ => true,
    }
}

/// An exact amount is a text such as `1250.00`.
fn is_number(value: &Value) -> bool {
    let Some(text) = value.as_str() else { return value.is_number() };
    let digits = text.strip_prefix('-').unwrap_or(text).replacen('.', "", 1);
    !digits.is_empty() && digits.bytes().all(|digit| digit.is_ascii_digit())
}

/// A list has a line for each item.
pub fn text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Array(items) => items.iter().map(text).collect::<Vec<_>>().join("\n"),
        Value::Number(number) if number.is_f64() => fraction(number.as_f64().unwrap_or_default()),
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn names_and_values_stay_text() {
        let html = content(&json!({
            "<i>": ["<i>"],
            "<i>s": [{"<i>": "</td><i>\u{202e}001"}],
            "<i>t": [{"<i>": {"<i>": 1}}, "<i>"],
        }));
        assert!(!html.contains("<i>"), "{html}");
        assert!(html.contains("&lt;/td&gt;&lt;i&gt;[U+202E]001"), "{html}");
    }

    #[test]
    fn list_that_is_too_wide_continues_with_the_numbers_of_its_rows() {
        let line: Map<_, _> =
            (0..12).map(|at| (format!("amount{at:02}"), json!(1_234_567.25))).collect();

        let html = content(&json!({"lines": [line, {"amount00": 1}]}));
        assert_eq!(html.matches("1234567.25").count(), 12);
        assert!(html.contains("<caption>lines (part 2 of 2)</caption>"), "{html}");
        assert_eq!(html.matches("<tr><td class=\"number\">2</td>").count(), 2, "{html}");
        assert!(html.contains(">1.00<"), "{html}");
    }
}

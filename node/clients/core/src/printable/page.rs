//! Writes the HTML of a printable proof. All text passes through [`escape`].

use std::{collections::BTreeSet, fmt::Display};

use minidlt_core::{
    calendar::rfc3339,
    content::Content,
    private::Attachment,
    types::{Hash, Height, Name, Timestamp},
};
use serde_json::{Map, Value};

const HEAD: &str = r#"<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<meta name="viewport" content="width=device-width, initial-scale=1">
<style>
body { font: 11pt/1.4 system-ui, sans-serif; max-width: 52em; margin: 2em auto; padding: 0 1em; }
h1 { font-size: 1.5em; }
h2 { font-size: 1.1em; margin-top: 2em; break-after: avoid; }
h1, h2, p, td { overflow-wrap: anywhere; }
table { border-collapse: collapse; width: 100%; margin: .5em 0; font-variant-numeric: tabular-nums; }
tr { break-inside: avoid; }
th, td { border-bottom: 1px solid #ccc; padding: .25em .75em .25em 0; text-align: left; vertical-align: top; }
th, td { overflow: hidden; unicode-bidi: isolate; }
th[scope=row] { width: 11em; font-weight: normal; color: #555; }
.number { text-align: right; }
td.number { white-space: nowrap; }
</style>
"#;
/// A list of objects with more fields is shown item by item.
const MAX_COLUMNS: usize = 10;

pub struct Page(String);

pub struct Column<'a> {
    pub heading: &'a str,
    pub is_number: bool,
}

/// The state of the ledger that a proof is about.
pub struct Basis {
    pub network: Hash,
    pub height: Height,
    pub time: Timestamp,
}

/// Pairs of a label and its value.
#[derive(Default)]
pub struct Facts(String);

impl Facts {
    pub fn add(&mut self, label: &str, value: impl Display) {
        self.add_html(label, &escape(&value.to_string()));
    }

    pub fn add_names(&mut self, label: &str, names: &[Name]) {
        if !names.is_empty() {
            self.add(label, names.iter().map(Name::as_str).collect::<Vec<_>>().join(", "));
        }
    }

    pub fn add_attachment(&mut self, Attachment { name, bytes, sha256 }: &Attachment) {
        self.add("Attachment", format_args!("SHA-256 {sha256}, {bytes} bytes: {name}"));
    }

    fn add_html(&mut self, label: &str, html: &str) {
        self.0 += &format!("<tr><th scope=\"row\">{}</th><td>{html}</td></tr>\n", escape(label));
    }

    fn into_html(self) -> String {
        format!("<table>\n{}</table>\n", self.0)
    }
}

impl Page {
    pub fn new(title: &str) -> Self {
        let mut page = Self(HEAD.into());
        page.element("title", title);
        page.element("h1", title);
        page
    }

    pub fn heading(&mut self, text: &str) {
        self.element("h2", text);
    }

    pub fn paragraph(&mut self, text: &str) {
        self.element("p", text);
    }

    fn element(&mut self, tag: &str, text: &str) {
        self.0 += &format!("<{tag}>{}</{tag}>\n", escape(text));
    }

    pub fn facts(&mut self, facts: Facts) {
        self.0 += &facts.into_html();
    }

    pub fn table(&mut self, columns: &[Column<'_>], rows: impl Iterator<Item = Vec<String>>) {
        self.0 += &table(columns, rows.map(|row| row.iter().map(|cell| escape(cell)).collect()));
    }

    pub fn content(&mut self, content: &Content) -> Result<(), String> {
        self.0 += &format!(
            "<div>{}</div>\n",
            value(&content.to_json().map_err(|error| error.to_string())?)
        );
        Ok(())
    }

    /// `limits` say what is not proven.
    pub fn finish(mut self, basis: &Basis, limits: &[&str]) -> String {
        self.heading("How to verify this");
        let mut facts = Facts::default();
        facts.add("Network", basis.network);
        facts.add("Ledger as of", format_args!("block {}, {}", basis.height, time(basis.time)));
        self.facts(facts);
        self.paragraph(
            "This file contains its proof. A printout does not, and opening the file checks \
             nothing. Get the network's genesis file and its verification page from a member that \
             you trust, and drop both files on that page. Or run: minidlt verify-receipt FILE \
             --genesis genesis.yaml",
        );
        self.paragraph(
            &[limits, &["Later changes are not shown. Verification names any further limits."]]
                .concat()
                .join(" "),
        );
        self.0
    }
}

pub fn time(time: Timestamp) -> String {
    rfc3339(time).replace('T', " ").replace(".000Z", "Z").replace('Z', " UTC")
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

/// With all its digits, and with at least two decimals if it has any.
fn fraction(number: f64) -> String {
    let text = number.to_string();
    text.split_once('.')
        .map_or_else(|| text.clone(), |(whole, decimals)| format!("{whole}.{decimals:0<2}"))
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
fn table(columns: &[Column<'_>], rows: impl Iterator<Item = Vec<String>>) -> String {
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

/// Also shows the characters that hide or reorder text. They are listed, because the tables of
/// Unicode change.
fn escape(text: &str) -> String {
    let mut html = String::new();
    for letter in text.chars() {
        match letter {
            '&' => html.push_str("&amp;"),
            '<' => html.push_str("&lt;"),
            '>' => html.push_str("&gt;"),
            '"' => html.push_str("&quot;"),
            '\n' => html.push_str("<br>"),
            '\0'..='\u{1f}'
            | '\u{7f}'..='\u{9f}'
            | '\u{ad}'
            | '\u{61c}'
            | '\u{200b}'..='\u{200f}'
            | '\u{2028}'..='\u{202e}'
            | '\u{2060}'..='\u{206f}'
            | '\u{feff}'
            | '\u{fffd}' => html += &format!("[U+{:04X}]", u32::from(letter)),
            _ => html.push(letter),
        }
    }
    html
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

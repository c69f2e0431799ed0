//! Writes the HTML of a printable proof. All text passes through [`escape`].

use std::fmt::Display;

use minidlt_core::{
    calendar::rfc3339,
    content::Content,
    decimal::Decimal,
    private::Attachment,
    types::{Hash, Height, Name, Timestamp},
};
use serde_json::Value;

const HEAD: &str = r#"<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<meta name="viewport" content="width=device-width, initial-scale=1">
"#;

/// What differs between the pages of the formats.
#[derive(Clone, Copy)]
pub struct Layout {
    pub style: &'static str,
    /// Returns the HTML of a record's content.
    pub content: fn(&Value) -> String,
    pub verify_command: &'static str,
}

pub struct Page {
    layout: Layout,
    html: String,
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

    pub fn add_html(&mut self, label: &str, html: &str) {
        self.0 += &format!("<tr><th scope=\"row\">{}</th><td>{html}</td></tr>\n", escape(label));
    }

    pub fn into_html(self) -> String {
        format!("<table>\n{}</table>\n", self.0)
    }
}

impl Page {
    pub fn new(layout: Layout, title: &str) -> Self {
        let style = layout.style;
        let mut page = Self { layout, html: format!("{HEAD}<style>\n{style}</style>\n") };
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
        self.html += &format!("<{tag}>{}</{tag}>\n", escape(text));
    }

    pub fn facts(&mut self, facts: Facts) {
        self.html += &facts.into_html();
    }

    pub fn add_html(&mut self, html: &str) {
        self.html += html;
    }

    pub fn content(&mut self, content: &Content) -> Result<(), String> {
        let content = content.to_json().map_err(|error| error.to_string())?;
        self.html += &(self.layout.content)(&content);
        Ok(())
    }

    /// `limits` say what is not proven.
    pub fn finish(mut self, basis: &Basis, limits: &[&str]) -> String {
        self.heading("How to verify this");
        let mut facts = Facts::default();
        facts.add("Network", basis.network);
        facts.add("Ledger as of", format_args!("block {}, {}", basis.height, time(basis.time)));
        self.facts(facts);
        let command = self.layout.verify_command;
        self.paragraph(&format!(
            "This file contains its proof. A printout does not, and opening the file checks \
             nothing. Get the network's genesis file and its verification page from a member that \
             you trust, and drop both files on that page. Or run: minidlt {command} FILE \
             --genesis genesis.yaml",
        ));
        self.paragraph(
            &[limits, &["Later changes are not shown. Verification names any further limits."]]
                .concat()
                .join(" "),
        );
        self.html
    }
}

pub fn time(time: Timestamp) -> String {
    rfc3339(time).replace('T', " ").replace(".000Z", "Z").replace('Z', " UTC")
}

/// With thousands separators, and at least so many decimals.
pub fn amount(amount: Decimal, decimals: u32) -> String {
    let text = amount.grouped();
    let (whole, fraction) = text.split_once('.').unwrap_or((&text, ""));
    format!("{whole}.{fraction:0<0$}", decimals as usize).trim_end_matches('.').into()
}

/// With all its digits, and with at least two decimals if it has any.
pub fn fraction(number: f64) -> String {
    let text = number.to_string();
    text.split_once('.')
        .map_or_else(|| text.clone(), |(whole, decimals)| format!("{whole}.{decimals:0<2}"))
}

/// Also shows the characters that hide or reorder text. They are listed, because the tables of
/// Unicode change.
pub fn escape(text: &str) -> String {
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

/// The start of a period.
pub fn start(since: Timestamp) -> String {
    if since.millis() == 0 { "the beginning".into() } else { time(since) }
}

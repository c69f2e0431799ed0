//! Reads the keywords of one mapping, and notes each mistake at its line.

use std::{fmt::Display, slice, str::FromStr};

use serde_json::{Map, Value};

use crate::{
    mistake::{Mistake, Mistakes},
    scenario::steps::listed,
    source::Source,
};

pub struct Mapping<'a> {
    source: &'a Source,
    /// Empty, or with a final dot.
    prefix: String,
    members: &'a Map<String, Value>,
    /// Those that were asked for. Any other is a mistake.
    keywords: Vec<&'static str>,
    pub mistakes: &'a mut Mistakes,
}

impl<'a> Mapping<'a> {
    pub fn new(
        source: &'a Source,
        prefix: String,
        members: &'a Map<String, Value>,
        mistakes: &'a mut Mistakes,
    ) -> Self {
        Self { source, prefix, members, keywords: vec![], mistakes }
    }

    pub fn has(&self, keyword: &str) -> bool {
        self.members.contains_key(keyword)
    }

    /// The empty `place` is the mapping itself.
    pub fn report(&mut self, place: &str, cause: impl ToString) {
        let line = self.source.line_of(&format!("{}{place}", self.prefix)).unwrap_or(1);
        self.mistakes.add(Mistake {
            file: self.source.path.clone(),
            line,
            cause: cause.to_string(),
        });
    }

    pub fn optional<T>(
        &mut self,
        keyword: &'static str,
        read: impl FnOnce(&'a Value) -> Result<T, String>,
    ) -> Option<T> {
        self.keywords.push(keyword);
        let value = read(self.members.get(keyword)?);
        value.inspect_err(|cause| self.report(keyword, format_args!("{keyword}: {cause}"))).ok()
    }

    pub fn required<T>(
        &mut self,
        keyword: &'static str,
        read: impl FnOnce(&'a Value) -> Result<T, String>,
    ) -> Option<T> {
        if !self.has(keyword) {
            self.report("", format_args!("`{keyword}` is missing"));
        }
        self.optional(keyword, read)
    }

    pub fn exclude(&mut self, keyword: &str, other: &str) {
        if self.has(keyword) && self.has(other) {
            self.report(other, format_args!("`{other}` does not go with `{keyword}`; remove one"));
        }
    }

    pub fn require_any(&mut self, keywords: &[&str]) {
        if !keywords.iter().any(|keyword| self.has(keyword)) {
            self.report("", format_args!("the step needs one of: {}", keywords.join(", ")));
        }
    }

    pub fn finish(mut self) {
        let known = listed(&self.keywords, ", ");
        for name in self.members.keys() {
            if !self.keywords.contains(&name.as_str()) {
                self.report(
                    name,
                    format_args!("unknown keyword `{name}`; here you can use: {known}"),
                );
            }
        }
    }
}

pub fn text(value: &Value) -> Result<&str, String> {
    let text =
        value.as_str().ok_or("expected one value; quote a text that has a colon or brackets")?;
    if text.trim().is_empty() { Err("it is empty; give a value".into()) } else { Ok(text) }
}

pub fn parsed<T: FromStr<Err: Display>>(value: &Value) -> Result<T, String> {
    let text = text(value)?;
    text.parse().map_err(|error| format!("{text:?}: {error}"))
}

pub fn members(value: &Value) -> Result<&Map<String, Value>, String> {
    value
        .as_object()
        .filter(|members| !members.is_empty())
        .ok_or_else(|| "expected {NAME: VALUE, …}".into())
}

/// A single item needs no brackets.
pub fn list<'a, T>(
    value: &'a Value,
    read: impl FnMut(&'a Value) -> Result<T, String>,
) -> Result<Vec<T>, String> {
    match value.as_array().map_or(slice::from_ref(value), Vec::as_slice) {
        [] => Err("the list is empty; give at least one item".into()),
        items => items.iter().map(read).collect(),
    }
}

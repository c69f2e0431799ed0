//! The content of a record.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::members::Org;

/// The field with which a party fills a record up to its limit.
pub const PADDING: &str = "padding";

/// In hundredths.
pub type Amount = i64;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fields(pub Map<String, Value>);

impl Fields {
    pub fn with(mut self, field: &str, value: impl Into<Value>) -> Self {
        self.0.insert(field.into(), value.into());
        self
    }

    /// The text at a pointer such as `/to`. Anything else is a constant, as in a type file.
    pub fn text<'a>(&'a self, source: &'a str) -> Option<&'a str> {
        source.strip_prefix('/').map_or(Some(source), |field| self.0.get(field)?.as_str())
    }

    pub fn party(&self, source: &str) -> Option<Org> {
        Org::of(self.text(source)?)
    }

    pub fn amount(&self, source: &str) -> Option<Amount> {
        let number = source
            .strip_prefix('/')
            .map_or_else(|| source.parse().ok(), |field| self.0.get(field)?.as_f64());
        Some((number? * 100.0).round() as Amount)
    }

    pub fn state(&self) -> &str {
        self.text("/status").unwrap_or_default()
    }

    /// This content with those fields replaced. Null removes one.
    pub fn merged(&self, changes: &Map<String, Value>) -> Self {
        let mut merged = self.clone();
        merged.0.extend(changes.clone());
        merged.0.retain(|_, value| !value.is_null());
        merged
    }

    pub fn differences<'a>(&'a self, other: &'a Self) -> BTreeSet<&'a str> {
        let all = self.0.keys().chain(other.0.keys());
        all.filter(|field| self.0.get(*field) != other.0.get(*field)).map(String::as_str).collect()
    }
}

//! The holders and readers of a private type that a signature accepts.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::registry::Privacy;
use minidlt_core::types::Name;

/// Holders and readers of a private type that a signature accepts. From version 6 of the rules on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TypeAcceptance {
    /// The type.
    pub name: Name,
    /// Entries of its `holders`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub holders: Vec<String>,
    /// Entries of its `readers`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub readers: Vec<Name>,
}

impl TypeAcceptance {
    /// Returns one that accepts nothing yet.
    pub fn new(name: Name) -> Self {
        Self { name, holders: vec![], readers: vec![] }
    }

    /// Returns the entries that a change of an existing type adds, or `None` if there are none.
    /// `before` is `None` if the type was public.
    pub fn of_additions(name: &Name, before: Option<&Privacy>, after: &Privacy) -> Option<Self> {
        let stored = after.replacing(before);
        let Privacy { mut holders, mut readers, .. } = after.as_written();
        if let Some(before) = before {
            holders.retain(|entry| !before.holders.contains(entry));
            readers.retain(|reader| !before.readers.contains(reader));
        }
        holders.retain(|entry| stored.accepted.contains_key(entry));

        Self::unless_empty(name, holders, readers)
    }

    pub(super) fn unless_empty(
        name: &Name,
        holders: Vec<String>,
        readers: Vec<Name>,
    ) -> Option<Self> {
        if holders.is_empty() && readers.is_empty() {
            return None;
        }
        Some(Self { name: name.clone(), holders, readers })
    }

    /// Returns its holders, and then its readers.
    pub fn entries(&self) -> impl Iterator<Item = &str> {
        self.holders.iter().map(String::as_str).chain(self.readers.iter().map(Name::as_str))
    }
}

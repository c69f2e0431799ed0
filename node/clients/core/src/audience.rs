//! Who sees which private rows.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use minidlt_core::types::Name;
use minidlt_rules::{
    api::rows::PrivateFields,
    keyed::FieldChange,
    private::PrivateRecord,
    registry::{KeyRules, Policy, organisation_of},
    transaction::Operation,
};
use serde::Serialize;
use serde_json::{Value, json};

#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Audience {
    /// With those who join or leave.
    pub holders: Vec<Name>,
    pub readers: Vec<Name>,
    pub joining: Vec<Name>,
    pub leaving: Vec<Name>,
}

/// The rows of each audience. Public rows have none.
#[derive(Debug, Default)]
pub struct Audiences(pub BTreeMap<Audience, Vec<usize>>);

impl From<PrivateFields> for Audience {
    fn from(PrivateFields { holders, readers, joining, leaving, .. }: PrivateFields) -> Self {
        Self { holders, readers, joining, leaving }
    }
}

impl From<&PrivateRecord> for Audience {
    fn from(record: &PrivateRecord) -> Self {
        let PrivateRecord { holders, readers, joining, leaving, .. } = record.clone();
        Self { holders, readers, joining, leaving }
    }
}

impl fmt::Display for Audience {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "private to {}", listed(&self.holders))?;
        if !self.readers.is_empty() {
            write!(f, "; read by {}", listed(&self.readers))?;
        }
        self.joining.iter().try_for_each(|name| write!(f, "; {name} joins"))?;
        self.leaving
            .iter()
            .try_for_each(|name| write!(f, "; {name} leaves, and still sees this revision"))
    }
}

impl Audiences {
    pub fn of(operation: &Operation) -> Self {
        let mut all = Self::default();
        let rows = operation.edits().len()..;
        operation
            .private_records()
            .iter()
            .zip(rows)
            .for_each(|(record, row)| all.add(row, record.into()));
        all
    }

    pub(crate) fn add(&mut self, row: usize, audience: Audience) {
        self.0.entry(audience).or_default().push(row);
    }

    /// Such as `2 records private to Farm, Mill`.
    pub fn lines(&self) -> Vec<String> {
        let line = |(audience, rows): (&Audience, &Vec<usize>)| {
            format!("{} record{} {audience}", rows.len(), if rows.len() == 1 { "" } else { "s" })
        };
        self.0.iter().map(line).collect()
    }

    pub fn to_json(&self) -> Value {
        let with_rows = |(audience, rows): (&Audience, &Vec<usize>)| {
            let mut audience = json!(audience);
            audience["rows"] = json!(rows);
            audience
        };
        self.0.iter().map(with_rows).collect()
    }
}

pub fn listed(names: &[Name]) -> String {
    names.iter().map(Name::as_str).collect::<Vec<_>>().join(", ")
}

/// The parties that an amendment of a private record newly names, and that will not hold it.
pub fn outsiders(rules: &KeyRules, changes: &[FieldChange], holders: &[Name]) -> BTreeSet<Name> {
    let before: Value = changes.iter().map(|change| (&change.field, json!(change.from))).collect();
    let after: Value = changes.iter().map(|change| (&change.field, json!(change.to))).collect();
    let pointers = rules
        .policies()
        .flat_map(Policy::pointers)
        .chain(rules.private.iter().flat_map(|it| it.pointers()));
    let changed = pointers.filter(|pointer| before.pointer(pointer) != after.pointer(pointer));
    let party =
        |text: &str| if rules.moves.is_empty() { text.parse().ok() } else { organisation_of(text) };
    let named = changed.filter_map(|pointer| party(after.pointer(pointer)?.as_str()?));
    named.filter(|name| !holders.is_empty() && !holders.contains(name)).collect()
}

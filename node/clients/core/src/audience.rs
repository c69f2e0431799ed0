//! Who sees which private rows.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use minidlt_core::types::Name;
use minidlt_rules::{
    api::rows::PrivateFields,
    keyed::{Edit, FieldChange},
    private::PrivateRecord,
    registry::{KeyRules, Policy, organisation_of},
    transaction::Operation,
};
use serde::Serialize;
use serde_json::{Value, json};

use crate::sheet::{Change, changes_version};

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

    pub fn of_changes(changes: &[Change]) -> Self {
        let mut all = Self::default();
        for change in changes.iter().filter(|change| change.is_private()) {
            all.add(change.row, change.private.clone().into());
        }
        all
    }

    /// Returns the number of private rows.
    pub fn row_count(&self) -> usize {
        self.0.values().map(Vec::len).sum()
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

/// Returns the parties that a private change newly names, and that will not get it.
pub fn outsiders(rules: &KeyRules, change: &Change) -> BTreeSet<Name> {
    if !change.is_private() {
        return BTreeSet::new();
    }

    // An upgrade is a record's only chance to get a holder that its type has gained.
    let mut parties = if change.edit.before.is_none() || changes_version(&change.edit) {
        parties_of_creation(rules, &change.edit)
    } else {
        parties_of_amendment(rules, &change.fields)
    };

    let PrivateFields { holders, readers, .. } = &change.private;
    parties.retain(|party| !holders.contains(party) && !readers.contains(party));
    parties
}

fn parties_of_creation(rules: &KeyRules, edit: &Edit) -> BTreeSet<Name> {
    // An entry of `holders` or `readers` leaves its party out only if it was added later.
    let privacy = rules.private.as_ref();
    let is_holder_field = |pointer: &&str| {
        privacy.is_some_and(|privacy| privacy.pointers().any(|own| own == *pointer))
    };
    let signer_fields =
        rules.policies().flat_map(Policy::pointers).filter(|pointer| !is_holder_field(pointer));
    let added_entries = privacy.iter().flat_map(|privacy| privacy.accepted.keys());

    let entries: Vec<&str> = signer_fields.chain(added_entries.map(String::as_str)).collect();
    if entries.is_empty() {
        return BTreeSet::new();
    }

    let content = json!(edit.content);
    let party = |entry: &str| {
        if entry.starts_with('/') { party_at(rules, &content, entry) } else { entry.parse().ok() }
    };
    entries.into_iter().filter_map(party).collect()
}

fn parties_of_amendment(rules: &KeyRules, changes: &[FieldChange]) -> BTreeSet<Name> {
    let before: Value = changes.iter().map(|change| (&change.field, json!(change.from))).collect();
    let after: Value = changes.iter().map(|change| (&change.field, json!(change.to))).collect();

    let signer_fields = rules.policies().flat_map(Policy::pointers);
    let holder_fields = rules.private.iter().flat_map(|privacy| privacy.pointers());
    signer_fields
        .chain(holder_fields)
        .filter(|pointer| before.pointer(pointer) != after.pointer(pointer))
        .filter_map(|pointer| party_at(rules, &after, pointer))
        .collect()
}

/// Returns the organisation that a field names. Only with moves does a sub-account name one.
fn party_at(rules: &KeyRules, content: &Value, pointer: &str) -> Option<Name> {
    let text = content.pointer(pointer)?.as_str()?;
    if rules.moves.is_empty() { text.parse().ok() } else { organisation_of(text) }
}

//! What is indexed: what every node always indexes, the fields that its operator chose, and those
//! of record types.

use std::{collections::BTreeSet, fmt};

use minidlt_protocol::{
    registry::{RecordType, Registry},
    types::Name,
    values::Formats,
};

/// What one index is about. Those of one type sort together, after those of no type.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Subject {
    /// `None` for the records of all types, and of none.
    pub record_type: Option<Name>,
    pub field: String,
}

/// Everything that is always indexed. No field has an empty name.
pub const ALWAYS: Subject = Subject { record_type: None, field: String::new() };

impl Subject {
    /// All that is to be indexed with these settings and these types.
    pub fn wanted(fields: &[String], registry: &Registry) -> BTreeSet<Self> {
        let chosen = fields.iter().map(|field| Self { record_type: None, field: field.clone() });
        let of_types = registry.record_types.iter().flat_map(|(name, record_type)| {
            fields_of(record_type)
                .map(|field| Self { record_type: Some(name.clone()), field: field.clone() })
        });
        [ALWAYS].into_iter().chain(chosen).chain(of_types).collect()
    }

    /// No name of a field has a zero byte.
    pub fn to_text(&self) -> String {
        self.record_type
            .as_ref()
            .map_or_else(|| self.field.clone(), |name| format!("{}\0{name}", self.field))
    }

    pub fn from_text(text: &str) -> Option<Self> {
        Some(match text.split_once('\0') {
            Some((field, name)) => {
                Self { record_type: Some(name.parse().ok()?), field: field.into() }
            }
            None => Self { record_type: None, field: text.into() },
        })
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}", self.field)?;
        self.record_type.iter().try_for_each(|name| write!(f, " in the type {name}"))
    }
}

/// A [`sole_key`] needs no index: the state is ordered by it.
pub fn fields_of(record_type: &RecordType) -> impl Iterator<Item = &String> {
    let of_key = record_type.keyed.iter().flat_map(|rules| {
        let key = rules.key.iter().filter(|_| sole_key(record_type).is_none());
        key.chain(rules.references.keys())
    });
    record_type.indexes.iter().chain(of_key)
}

/// The field of a type's key, if that has only one, and it is no amount or time: the state has
/// those as written.
pub fn sole_key(record_type: &RecordType) -> Option<&str> {
    match record_type.keyed.as_ref()?.key.as_slice() {
        [field] if Formats::of_type(record_type).get(field).is_none() => Some(field),
        _ => None,
    }
}

/// Whether revisions of this type may have links. A type that was changed may have had references
/// before.
pub fn may_link(record_type: &RecordType) -> bool {
    record_type
        .keyed
        .as_ref()
        .is_some_and(|rules| !rules.references.is_empty() || record_type.revision > 0)
}

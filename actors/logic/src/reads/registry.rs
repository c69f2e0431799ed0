//! Entries of the registry.

use minidlt_protocol::{
    advice::may_have_private,
    comparison::SignedTypes,
    record_type::RecordType,
    registry::{EntryKey, Registry},
    types::{Height, Name},
};
use minidlt_wire::{
    AtHeight, Books, ListedRecordType, NamedEntry, Organisations,
    ProblemKind::{Internal, NotFound},
    VersionedTypes,
};
use serde_json::Value;

use super::error::{Error, Result};
use crate::LocalNode;

pub fn organisations(registry: &Registry) -> Organisations {
    Organisations { organisations: registry.organisations.values().cloned().collect() }
}

pub fn books(registry: &Registry) -> Books {
    Books { books: named(&registry.books) }
}

/// `signed` has the types in which users of the caller's organisation `own` have signed private
/// records.
pub fn record_types(
    LocalNode { state, registry, .. }: &LocalNode<'_>,
    own: &Name,
    signed: &SignedTypes,
) -> Result<VersionedTypes> {
    let listed = registry
        .record_types
        .iter()
        .map(|(name, found)| ListedRecordType::of(name.clone(), found.clone()));
    let mut types = VersionedTypes::new(listed, registry);

    types.requires_public_only = signed.require_public_only(None, registry);
    for entry in &mut types.record_types {
        entry.requires_public_only = signed.require_public_only(Some(&entry.listed.name), registry);
        if entry.listed.keyed.is_some() {
            entry.may_have_private = may_have_private(state, registry, &entry.listed.name, own)?;
        }
    }
    Ok(types)
}

/// Shows the value that an entry had after a block.
pub fn entry(key: &EntryKey, height: Height, value: Option<Vec<u8>>) -> Result<AtHeight<Value>> {
    let Some(value) = value else {
        let detail =
            format!("the ledger has no {key} as of block {height}; with proof=true it proves that");
        return Err(Error::not_found_at(height, detail));
    };

    let value = key.readable(&value).map_err(|error| {
        log::error!(
            height = height.get(), error:%;
            "the state's entry {key} does not read: {error}"
        );
        Error::new(Internal, format!("the state's entry {key} does not read"))
    })?;
    Ok(AtHeight { height, key: key.to_string(), value })
}

pub fn type_version<'a>(
    name: &Name,
    version: u64,
    registry: &'a Registry,
) -> Result<&'a RecordType> {
    let Some(RecordType { terms: current, .. }) = registry.record_types.get(name) else {
        return Err(Error::new(NotFound, format!("there is no record type {name}")));
    };
    let missing = || {
        Error::new(
            NotFound,
            format!("type {name} has no version {version}; its current one is {current}"),
        )
    };
    registry.type_version(name, version).ok_or_else(missing)
}

pub fn named<'a, T: Clone + 'a>(
    entries: impl IntoIterator<Item = (&'a Name, &'a T)>,
) -> Vec<NamedEntry<T>> {
    entries
        .into_iter()
        .map(|(name, entry)| NamedEntry { name: name.clone(), entry: entry.clone() })
        .collect()
}

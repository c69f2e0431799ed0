//! The entry that a new or changed policy, record type or book gets, and whether it is valid beside
//! the others.

use std::collections::BTreeSet;

use super::{
    ChangeRefused, SetBook, SetPolicy, SetRecordType,
    checks::{check_changeable, check_not_hosted, check_stays_open},
};
use crate::{
    record_type::{RecordType, Schema},
    registry::{Book, Entry, EntryKey, KeyRules, MemberStatus, PolicyEntry, Registry},
};
use minidlt_core::types::{Name, Timestamp};

pub fn set_policy(set: &SetPolicy, registry: &Registry) -> Result<Entry, ChangeRefused> {
    let key = || EntryKey::Policy(set.name.clone());
    let before = registry.policies.get(&set.name);
    let revision =
        next_revision(key, set.revision, before.map(|it| (MemberStatus::Active, it.revision)))?;
    if before.is_some_and(|before| before.policy == set.policy) {
        return Err(ChangeRefused::Nothing(key()));
    }
    Ok(Entry::Policy(set.name.clone(), PolicyEntry { policy: set.policy.clone(), revision }))
}

pub fn set_record_type(
    set: &SetRecordType,
    registry: &Registry,
    created: Timestamp,
) -> Result<Vec<Entry>, ChangeRefused> {
    let mut entries = vec![type_entry(set, registry, created)?];
    validate(&entries[0], registry)?;
    advance_dependents(&mut entries, registry);
    Ok(entries)
}

pub fn set_book(set: &SetBook, registry: &Registry) -> Result<Entry, ChangeRefused> {
    let entry = book_entry(set, registry)?;
    validate(&entry, registry)?;
    Ok(entry)
}

pub fn type_entry(
    set: &SetRecordType,
    registry: &Registry,
    created: Timestamp,
) -> Result<Entry, ChangeRefused> {
    let key = || EntryKey::RecordType(set.name.clone());
    let before = registry.record_types.get(&set.name);
    let revision = next_revision(key, set.revision, before.map(|it| (it.standing, it.revision)))?;
    // Compiling is slow, so an unchanged schema is not compiled again. Clones share the compiled
    // one.
    let schema = match before.filter(|before| *before.schema.content() == set.schema) {
        Some(before) => before.schema.clone(),
        // A rule of blocks has checked it.
        None if registry.rules.meters_schema_compiling() => Schema::compile(&set.schema)?,
        None => Schema::compile_by(&set.schema, registry.rules)?,
    };
    let standing = set.standing.unwrap_or_default();
    // The records of this block are not counted, and those of the next one may have the same time.
    let begins = before.map_or(Timestamp::from_millis(0), |_| created.plus_millis(1));
    let has_tally = set.tally || set.keyed.as_ref().is_some_and(KeyRules::has_readers);
    let tally_since = before.and_then(|before| before.tally_since).or(has_tally.then_some(begins));
    let mut after = RecordType { tally_since, standing, revision, ..set.to_type(schema) };
    if let Some(privacy) = after.keyed.as_mut().and_then(|rules| rules.private.as_mut()) {
        *privacy = before
            .map_or_else(|| privacy.as_written(), |before| privacy.replacing(before.privacy()));
    }
    if let Some(before) = before {
        use crate::registry::{filled_fields, key_formats};

        let checked = filled_fields::check(before, &after, registry)
            .and_then(|()| key_formats::check(before, &after, registry.rules));
        checked.map_err(|error| ChangeRefused::BadType {
            name: set.name.clone(),
            reason: error.into(),
        })?;
    }
    let is_new_version = before.is_some_and(|before| {
        registry.is_versioned(&set.name) && !after.has_terms_under(before, registry.rules)
    });
    after.terms = match before {
        None => 0,
        Some(before) if !registry.rules.has_type_versions() => after.terms_after(before),
        Some(before) => before.terms + u64::from(is_new_version),
    };
    if before.is_some_and(|before| after == RecordType { revision, ..before.clone() }) {
        return Err(ChangeRefused::Nothing(key()));
    }
    Ok(Entry::RecordType(set.name.clone(), after))
}

pub fn book_entry(set: &SetBook, registry: &Registry) -> Result<Entry, ChangeRefused> {
    let key = || EntryKey::Book(set.name.clone());
    let before = registry.books.get(&set.name);
    let revision =
        next_revision(key, set.revision, before.map(|book| (MemberStatus::Active, book.revision)))?;
    set.keeper.iter().try_for_each(|keeper| check_not_hosted(keeper, registry))?;
    let after = Book {
        revision,
        closed_through: before.and_then(|it| it.closed_through),
        // Programs that know no units must still be able to change the issuer.
        unit: set.unit.as_deref().or(before.and_then(|it| it.unit.as_deref())).map(String::from),
        ..set.to_book()
    };
    Ok(Entry::Book(set.name.clone(), after))
}

/// The registry has the entry that this one replaces, and those that it refers to.
pub fn validate(entry: &Entry, registry: &Registry) -> Result<(), ChangeRefused> {
    match entry {
        Entry::RecordType(name, after) => {
            let checked = after.check_definition(name, registry);
            checked.map_err(|reason| ChangeRefused::BadType { name: name.clone(), reason })?;
            check_stays_open(name, after, registry)
        }
        Entry::Book(name, after) => validate_book(name, after, registry),
        _ => Ok(()),
    }
}

fn validate_book(name: &Name, after: &Book, registry: &Registry) -> Result<(), ChangeRefused> {
    let before = registry.books.get(name);
    after
        .check_definition(name, registry)
        .map_err(|reason| ChangeRefused::BadBook { name: name.clone(), reason })?;
    if before.is_none_or(|before| before.issue != after.issue) {
        after
            .check_policy(registry)
            .map_err(|reason| ChangeRefused::BadIssuer { name: name.clone(), reason })
    } else if before.and_then(|it| it.authority.as_ref()) == after.authority.as_ref()
        && before.and_then(|it| it.unit.as_deref()) == after.unit.as_deref()
    {
        Err(ChangeRefused::Nothing(EntryKey::Book(name.clone())))
    } else {
        Ok(())
    }
}

/// Gives one new version to each type whose checks read a type that gets one. The revisions of
/// added entries stay, so that changes of several types can be signed at the same time.
pub fn advance_dependents(entries: &mut Vec<Entry>, registry: &Registry) {
    let mut dependents = BTreeSet::new();
    for entry in entries.iter() {
        if let Entry::RecordType(name, after) = entry
            && registry.record_types.get(name).is_some_and(|before| before.terms < after.terms)
        {
            dependents.extend(registry.dependent_types(name));
        }
    }
    for name in dependents.into_iter().filter(|name| registry.is_versioned(name)) {
        let current = &registry.record_types[name];
        let terms = current.terms + 1;
        match entries
            .iter_mut()
            .find(|entry| matches!(entry, Entry::RecordType(own, _) if own == name))
        {
            Some(Entry::RecordType(_, after)) => after.terms = terms,
            _ => entries
                .push(Entry::RecordType(name.clone(), RecordType { terms, ..current.clone() })),
        }
    }
}

/// The revision that an entry gets when it is set. `found` has the status and revision of the
/// existing one.
fn next_revision(
    key: impl Fn() -> EntryKey,
    named: Option<u64>,
    found: Option<(MemberStatus, u64)>,
) -> Result<u64, ChangeRefused> {
    match (named, found) {
        (None, None) => Ok(0),
        (None, Some(_)) => Err(ChangeRefused::Exists(key())),
        (Some(_), None) => Err(ChangeRefused::Missing(key())),
        (Some(named), Some((status, found))) => {
            check_changeable(key, status, (named, found)).map(|()| found + 1)
        }
    }
}

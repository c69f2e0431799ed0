//! The entries of the registry on which the holders' check of one record depends, apart from its
//! signers.
//!
//! A proof must have all of them: without an organisation or a version, a valid record could look
//! invalid.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::{
    books::{Moves, organisation_of},
    keyed::RecordId,
    private::{PrivateContent, PrivateRecord},
    registry::{EntryKey, KeyRules, Policy, RecordType, Registry, TYPE_VERSION_KIND},
    transaction::Transaction,
    types::Name,
};

/// Their keys in the state. Some may be absent. `contents` are those of the revision, and of the
/// one that it replaces.
pub(super) fn definition_keys(
    private: &PrivateRecord,
    contents: &[PrivateContent],
    registry: &Registry,
) -> BTreeSet<String> {
    let Some(name) = &private.record_type else { return BTreeSet::new() };
    let mut keys = vec![EntryKey::Rules, EntryKey::RecordType(name.clone())];
    let mut organisations: BTreeSet<_> = private.holders.iter().cloned().collect();
    let mut pointers = BTreeSet::new();
    let current = registry.record_types.get(name).map_or(0, |record_type| record_type.terms);
    for version in
        registry.type_versions(name).filter_map(|terms| registry.type_version(name, terms))
    {
        let Some(rules) = &version.keyed else { continue };
        let mut policies: Vec<_> = version.policies().collect();
        keys.extend(rules.references.values().cloned().map(EntryKey::RecordType));
        for rule in &rules.moves {
            keys.push(EntryKey::Book(rule.book.clone()));
            let Some(book) = registry.books.get(&rule.book) else { continue };
            keys.extend(book.assets.clone().map(EntryKey::RecordType));
            policies.extend(book.issue.iter().chain(book.authority.as_ref()));
        }
        organisations.extend(
            contents.iter().flat_map(|content| account_owners(name, rules, content, registry)),
        );
        if let Some(privacy) = &rules.private {
            organisations
                .extend(privacy.holders.iter().filter_map(|holder| holder.parse::<Name>().ok()));
            pointers.extend(privacy.pointers());
        }
        organisations.extend(policies.iter().copied().flat_map(Policy::organisations).cloned());
        pointers.extend(policies.into_iter().flat_map(Policy::pointers));
    }
    for content in contents.iter().filter_map(|content| content.record.to_json().ok()) {
        let parties =
            pointers.iter().filter_map(|pointer| content.pointer(pointer).and_then(Value::as_str));
        organisations.extend(parties.filter_map(organisation_of));
    }
    keys.extend(organisations.into_iter().map(EntryKey::Organisation));
    let versions = (0..current).map(|terms| format!("{TYPE_VERSION_KIND}/{name}/{terms}"));
    keys.iter().map(ToString::to_string).chain(versions).collect()
}

/// The organisations whose accounts a content names. Like the check, this stops at the first that
/// is unknown, so invented names cannot make a proof too large.
fn account_owners(
    name: &Name,
    rules: &KeyRules,
    content: &PrivateContent,
    registry: &Registry,
) -> BTreeSet<Name> {
    // Only assets depend on the key.
    let id = RecordId { record_type: name.clone(), key: String::new(), owner: None };
    let moves = Moves::of(rules, &id, &content.record).unwrap_or_default();
    let mut owners = BTreeSet::new();
    let accounts = moves
        .transfers
        .iter()
        .flat_map(|transfer| [transfer.from.as_deref(), transfer.to.as_deref()]);
    for owner in accounts.flatten().filter_map(organisation_of) {
        let is_known = registry.organisations.contains_key(&owner);
        owners.insert(owner);
        if !is_known {
            break;
        }
    }
    owners
}

/// The versions of types that may judge a transaction. An upgrade also runs the checks of an
/// earlier one.
pub(super) fn versions_for<'a>(
    transaction: &Transaction,
    registry: &'a Registry,
) -> Vec<&'a RecordType> {
    let mut stated = BTreeSet::new();
    for private in transaction.private_records() {
        stated.extend(private.record_type.as_ref().map(|name| (name, private.terms())));
    }
    let mut versions = Vec::new();
    for (name, terms) in stated {
        let numbers = registry.type_versions(name).filter(|number| *number < terms).chain([terms]);
        versions.extend(numbers.filter_map(|number| registry.type_version(name, number)));
    }
    versions
}

/// Whether the check of a transaction may look at other records.
pub(super) fn has_references(transaction: &Transaction, registry: &Registry) -> bool {
    versions_for(transaction, registry)
        .into_iter()
        .flat_map(|version| &version.keyed)
        .any(|rules| !rules.references.is_empty())
}

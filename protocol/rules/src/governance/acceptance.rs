//! Records that an organisation accepts holders and readers that were added to a private type.
//!
//! | who accepts | by | which entries |
//! |---|---|---|
//! | the organisation of an admin | `accept_record_type` | those that it names |
//! | that of each admin who signs a change | `accepts` in `set_definitions` | those that it adds and names |
//! | a new member | `accepts` in its request | those that it names |
//!
//! The last two need version 6 of the rules. All name entries instead of a revision, so that
//! organisations can accept at the same time, and nobody accepts what was added afterwards.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    AcceptRecordType, ChangeRefused, JoinRequest, SetDefinitions, checks::check_changeable,
    type_acceptance::TypeAcceptance,
};
use crate::registry::{DefinitionError, Entry, EntryKey, Privacy, RecordType, Registry, Role};
use minidlt_core::{
    codec::clip,
    types::{Identity, Name},
};

impl TypeAcceptance {
    /// Returns the entries that an organisation has not accepted, or `None` if there are none.
    pub fn pending(name: &Name, organisation: &Name, privacy: &Privacy) -> Option<Self> {
        let pending = AcceptRecordType::pending(name.clone(), organisation.clone(), privacy)?;
        Self::unless_empty(name, pending.holders, pending.readers)
    }

    /// Returns the first entry that is not in the list of its kind.
    fn first_outside<'a>(&'a self, holders: &[String], readers: &[Name]) -> Option<&'a str> {
        if let Some(holder) = self.holders.iter().find(|entry| !holders.contains(entry)) {
            return Some(holder);
        }
        self.readers.iter().find(|reader| !readers.contains(reader)).map(Name::as_str)
    }

    fn not_added(&self, entry: &str) -> ChangeRefused {
        let reason = DefinitionError::NotAdded(clip(entry));
        ChangeRefused::BadType { name: self.name.clone(), reason }
    }

    /// Notes an organisation for each entry. Refuses one that was not added to the type.
    fn apply(&self, record_type: &mut RecordType, by: &Name) -> Result<(), ChangeRefused> {
        let Some(privacy) = privacy_of(record_type) else { return Ok(()) };

        for (entry, is_listed) in self.listed_in(privacy) {
            match privacy.accepted.get_mut(entry) {
                Some(organisations) if is_listed => _ = organisations.insert(by.clone()),
                _ => return Err(self.not_added(entry)),
            }
        }
        Ok(())
    }

    /// Returns each entry, and whether the type has it in the same list.
    fn listed_in(&self, privacy: &Privacy) -> Vec<(&str, bool)> {
        let mut entries = Vec::new();
        for holder in &self.holders {
            entries.push((holder.as_str(), privacy.holders.contains(holder)));
        }
        for reader in &self.readers {
            entries.push((reader.as_str(), privacy.readers.contains(reader)));
        }
        entries
    }
}

fn privacy_of(record_type: &mut RecordType) -> Option<&mut Privacy> {
    record_type.keyed.as_mut()?.private.as_mut()
}

pub(super) fn accept_record_type(
    accept: &AcceptRecordType,
    registry: &Registry,
) -> Result<Entry, ChangeRefused> {
    let AcceptRecordType { name, organisation, holders, readers } = accept.clone();
    let key = || EntryKey::RecordType(accept.name.clone());
    let before = registry.record_types.get(&name).ok_or_else(|| ChangeRefused::Missing(key()))?;
    check_changeable(key, before.standing, (before.revision, before.revision))?;

    let mut after = before.clone();
    TypeAcceptance { name, holders, readers }.apply(&mut after, &organisation)?;
    if after == *before {
        return Err(ChangeRefused::Nothing(key()));
    }

    after.revision += 1;
    Ok(Entry::RecordType(accept.name.clone(), after))
}

/// Notes in the new entries of a change that the admins among its signers accept what it names.
pub(super) fn accept_with_change(
    set: &SetDefinitions,
    signers: &[Identity],
    entries: &mut [Entry],
    registry: &Registry,
) -> Result<(), ChangeRefused> {
    let mut organisations = BTreeSet::new();
    for signer in signers {
        if registry.active_user(signer).is_some_and(|user| user.roles.contains(&Role::Admin)) {
            organisations.insert(&signer.organisation);
        }
    }

    for acceptance in &set.accepts {
        let name = &acceptance.name;
        let after = entries.iter_mut().find_map(|entry| match entry {
            Entry::RecordType(changed, after) if changed == name => Some(after),
            _ => None,
        });
        let Some(after) = after else {
            return Err(ChangeRefused::Missing(EntryKey::RecordType(name.clone())));
        };

        // A signer sees only what the change adds.
        let added = after.privacy().and_then(|privacy| {
            let before = registry.record_types.get(name)?;
            TypeAcceptance::of_additions(name, before.privacy(), privacy)
        });
        let outside = match &added {
            Some(added) => acceptance.first_outside(&added.holders, &added.readers),
            None => acceptance.entries().next(),
        };
        if let Some(entry) = outside {
            return Err(acceptance.not_added(entry));
        }

        for organisation in &organisations {
            acceptance.apply(after, organisation)?;
        }
    }
    Ok(())
}

/// Returns the types whose entries a new member accepts. An entry that its type has lost since the
/// request is ignored, so that it does not void the request.
pub(super) fn accept_on_joining(request: &JoinRequest, registry: &Registry) -> Vec<Entry> {
    let mut changed = BTreeMap::new();
    for acceptance in request.accepts.as_slice() {
        let Some(before) = registry.record_types.get(&acceptance.name) else { continue };
        let after = changed.entry(&acceptance.name).or_insert_with(|| before.clone());
        let Some(privacy) = privacy_of(after) else { continue };

        for (entry, is_listed) in acceptance.listed_in(privacy) {
            if is_listed && let Some(organisations) = privacy.accepted.get_mut(entry) {
                organisations.insert(request.organisation.clone());
            }
        }
    }

    let mut entries = Vec::new();
    for (name, mut after) in changed {
        if registry.record_types.get(name) != Some(&after) {
            after.revision += 1;
            entries.push(Entry::RecordType(name.clone(), after));
        }
    }
    entries
}

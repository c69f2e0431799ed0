//! Who holds and who reads the records of a private type.
//!
//! A majority sets types, and must not get records that way. So an entry that is added to an
//! existing type applies to a record only if the record's other holders have accepted it.

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{
    Registry,
    policy::{party_at, value_at},
};
use minidlt_core::{private::is_false, types::Name};

/// Makes all new records of a type private.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Privacy {
    /// Organisations, or JSON pointers to fields that name one, or one of its accounts. An empty
    /// field names nobody.
    pub holders: Vec<String>,
    /// Organisations that get each revision after its commit.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub readers: Vec<Name>,
    /// Set by the ledger: the type existed before it was private, so it may have public records.
    #[serde(default, skip_serializing_if = "is_false")]
    pub converted: bool,
    /// Set by the ledger: the holders and readers that were added later, each with who has accepted
    /// it.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub accepted: BTreeMap<String, BTreeSet<Name>>,
}

impl Privacy {
    /// Without what the ledger sets.
    pub fn as_written(&self) -> Self {
        Self { holders: self.holders.clone(), readers: self.readers.clone(), ..Self::default() }
    }

    pub fn pointers(&self) -> impl Iterator<Item = &str> {
        self.holders.iter().map(String::as_str).filter(|entry| is_pointer(entry))
    }

    /// The fixed holders, and the readers.
    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        let fixed = self.holders.iter().map(String::as_str).filter(|entry| !is_pointer(entry));
        fixed.chain(self.readers.iter().map(Name::as_str))
    }

    /// As the ledger stores it for an existing type, which had `before`.
    pub fn replacing(&self, before: Option<&Self>) -> Self {
        let had_holder =
            |entry: &String| before.map_or(is_pointer(entry), |it| it.holders.contains(entry));
        let holders = self.holders.iter().map(|entry| (entry.as_str(), had_holder(entry)));
        let readers = self
            .readers
            .iter()
            .map(|name| (name.as_str(), before.is_some_and(|it| it.readers.contains(name))));
        let accepted = holders.chain(readers).filter_map(|(entry, is_kept)| {
            Some((
                entry.to_owned(),
                if is_kept { before?.accepted.get(entry)?.clone() } else { BTreeSet::new() },
            ))
        });
        Self {
            converted: before.is_none_or(|it| it.converted),
            accepted: accepted.collect(),
            ..self.as_written()
        }
    }

    /// Whether an entry was added later, and this organisation has not accepted it.
    pub fn awaits(&self, entry: &str, organisation: &Name) -> bool {
        entry != organisation.as_str()
            && self.accepted.get(entry).is_some_and(|by| !by.contains(organisation))
    }

    /// The readers of a revision with these holders, in order.
    pub fn readers_for(&self, holders: &[Name], registry: &Registry) -> Vec<Name> {
        let others = self
            .readers
            .iter()
            .filter(|reader| registry.is_active(reader) && !holders.contains(reader));
        let readers =
            others.filter(|reader| self.applies((reader.as_str(), reader), holders, registry));
        readers.cloned().collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// The holders that a content names. `present` have the record anyway: its holders, or the
    /// author of a new one.
    pub fn named(&self, content: &Value, present: &[Name], registry: &Registry) -> BTreeSet<Name> {
        let all = self.members(content, registry).into_iter();
        let (mut added, certain): (Vec<_>, Vec<_>) = all.partition(|(entry, name)| {
            self.accepted.contains_key(*entry) && !present.contains(name)
        });
        let mut others: Vec<Name> =
            certain.iter().map(|(_, name)| name).chain(present).cloned().collect();
        // In two steps, so that an organisation that does not get the record has no say.
        added.retain(|(entry, name)| self.applies((entry, name), &others, registry));
        others.extend(added.iter().map(|(_, name)| name.clone()));
        added.retain(|(entry, name)| self.applies((entry, name), &others, registry));
        certain.into_iter().chain(added).map(|(_, name)| name).collect()
    }

    /// Those that a content names through an entry that the other holders have accepted, or need
    /// not accept.
    pub(crate) fn agreed(
        &self,
        content: &Value,
        holders: &[Name],
        registry: &Registry,
    ) -> BTreeSet<Name> {
        let all = self.members(content, registry).into_iter();
        all.filter(|(entry, name)| self.applies((entry, name), holders, registry))
            .map(|(_, name)| name)
            .collect()
    }

    /// The first entry of `holders` through which a content names this member.
    pub(crate) fn entry_naming(
        &self,
        member: &Name,
        content: &Value,
        registry: &Registry,
    ) -> Option<&str> {
        let mut members = self.members(content, registry).into_iter();
        members.find(|(_, name)| name == member).map(|(entry, _)| entry)
    }

    /// The entries of `holders` that name a member, each with it.
    fn members(&self, content: &Value, registry: &Registry) -> Vec<(&str, Name)> {
        let member = |entry: &str| {
            if is_pointer(entry) {
                party_at(content, entry, true)
                    .filter(|name| registry.organisations.contains_key(name))
            } else {
                entry.parse().ok().filter(|name| registry.is_active(name))
            }
        };
        self.holders.iter().filter_map(|entry| Some((entry.as_str(), member(entry)?))).collect()
    }

    /// A field for a holder that has changed, and is neither empty nor a member; with its value.
    pub(crate) fn stranger<'a>(
        &self,
        before: &Value,
        content: &'a Value,
        registry: &Registry,
    ) -> Option<(&str, &'a Value)> {
        let mut values =
            self.pointers().filter_map(|pointer| Some((pointer, value_at(content, pointer)?)));
        values.find(|&(pointer, value)| {
            let is_member = party_at(content, pointer, true)
                .is_some_and(|name| registry.organisations.contains_key(&name));
            !(is_member
                || value.is_null()
                || *value == ""
                || value_at(before, pointer) == Some(value))
        })
    }

    fn applies(&self, (entry, name): (&str, &Name), holders: &[Name], registry: &Registry) -> bool {
        !holders.iter().any(|holder| {
            holder != name && self.awaits(entry, holder) && registry.is_active(holder)
        })
    }
}

fn is_pointer(entry: &str) -> bool {
    entry.starts_with('/')
}

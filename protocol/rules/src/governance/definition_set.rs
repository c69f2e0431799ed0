//! Several definitions in one change.
//!
//! ```text
//! the registry before ─▶ who must sign, the revisions, the versions
//! the registry after  ─▶ whether each definition is valid beside the others
//! ```

use super::{
    Change, ChangeRefused, SetDefinitions, TypeAcceptance,
    definitions::{advance_dependents, book_entry, set_policy, type_entry, validate},
};
use crate::registry::{Agreement, Entry, EntryKey, Privacy, Registry};
use minidlt_core::types::{Name, Timestamp};

/// Limit: most books, record types and policies that one transaction sets.
pub const MAX_DEFINITIONS: usize = 64;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DefinitionRefusal {
    pub key: EntryKey,
    pub reason: ChangeRefused,
}

impl SetDefinitions {
    /// Makes each admin who signs it accept the holders and readers that it adds. `privacy_of` tells
    /// those that a type has now.
    pub fn accept_additions<'a>(&mut self, privacy_of: impl Fn(&Name) -> Option<&'a Privacy>) {
        self.accepts.clear();
        for set in self.record_types.iter().filter(|set| set.revision.is_some()) {
            let Some(after) = set.keyed.as_ref().and_then(|rules| rules.private.as_ref()) else {
                continue;
            };
            self.accepts.extend(TypeAcceptance::of_additions(
                &set.name,
                privacy_of(&set.name),
                after,
            ));
        }
    }

    /// Each definition as a change of its own, without what it accepts.
    pub fn parts(&self) -> impl Iterator<Item = Change> {
        let books = self.books.iter().cloned().map(Change::SetBook);
        let types = self.record_types.iter().cloned().map(Change::SetRecordType);
        books.chain(types).chain(self.policies.iter().cloned().map(Change::SetPolicy))
    }

    /// In the same order.
    pub fn keys(&self) -> impl Iterator<Item = EntryKey> {
        let books = self.books.iter().map(|set| EntryKey::Book(set.name.clone()));
        let types = self.record_types.iter().map(|set| EntryKey::RecordType(set.name.clone()));
        books.chain(types).chain(self.policies.iter().map(|set| EntryKey::Policy(set.name.clone())))
    }

    pub(crate) fn check_form(&self) -> Result<(), String> {
        let mut keys: Vec<_> = self.keys().collect();
        if !(1..=MAX_DEFINITIONS).contains(&keys.len()) {
            return Err(format!(
                "it sets {} definitions; a transaction takes 1 to {MAX_DEFINITIONS}",
                keys.len()
            ));
        }
        keys.sort_unstable();
        if let Some(pair) = keys.windows(2).find(|pair| pair[0] == pair[1]) {
            return Err(format!("it sets {} twice", pair[0]));
        }
        if self.accepts.len() > self.record_types.len() {
            return Err("it accepts holders of more types than it sets".into());
        }
        // Signers would take it for an ordinary policy.
        match self.policies.iter().find(|set| Agreement::of_policy(&set.name).is_some()) {
            Some(set) => Err(format!(
                "the policy {} adopts rules, which needs a transaction of its own",
                set.name
            )),
            None => Ok(()),
        }
    }

    /// The entries as it leaves them, or the first refusal of each definition that has one. It
    /// checks no invariants.
    pub fn entries(
        &self,
        registry: &Registry,
        created: Timestamp,
    ) -> Result<Vec<Entry>, Vec<DefinitionRefusal>> {
        let books = self.books.iter().map(|set| book_entry(set, registry));
        let types = self.record_types.iter().map(|set| type_entry(set, registry, created));
        let policies = self.policies.iter().map(|set| set_policy(set, registry));
        let mut entries = Vec::new();
        let mut refusals = Vec::new();
        for (key, entry) in self.keys().zip(books.chain(types).chain(policies)) {
            match entry {
                Ok(entry) => entries.push(entry),
                Err(reason) => refusals.push(DefinitionRefusal { key, reason }),
            }
        }
        let stated = entries.len();
        advance_dependents(&mut entries, registry);

        let mut after = registry.clone();
        after.keep_versions(&entries);
        let replaced: Vec<_> = entries.iter().map(|entry| after.put(entry.clone())).collect();
        for (entry, before) in entries[..stated].iter().zip(replaced) {
            // Each is judged as if it were the last to change.
            match before {
                Some(before) => after.put(before),
                None => after.take(&entry.key()),
            };
            if let Err(reason) = validate(entry, &after) {
                refusals.push(DefinitionRefusal { key: entry.key(), reason });
            }
            after.put(entry.clone());
        }
        if refusals.is_empty() { Ok(entries) } else { Err(refusals) }
    }
}

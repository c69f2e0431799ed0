//! Who erases which revisions of a purged record.
//!
//! Up to version 4 of the rules, everybody erases all of them. From version 5 on, a purge binds
//! those who signed it:
//!
//! | an organisation that | erases |
//! |---|---|
//! | has signed a purge | all revisions |
//! | has not | each revision whose holders have all signed, or were removed before a purge |
//!
//! So a former holder keeps its revisions, and so do their readers and the recipients of their
//! shares.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::{
    private::{PrivateRecord, Purge},
    registry::Registry,
};
use minidlt_core::{
    codec,
    types::{Hash, Name, RulesVersion},
};
use minidlt_state::{StateError, StateRow};

/// The purges of one record that have taken effect.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Purges {
    #[serde(default, skip_serializing_if = "minidlt_core::private::is_false")]
    binds_all: bool,
    signed: BTreeSet<Name>,
    /// All that were no longer members at the last purge. To select the holders would take a pass
    /// over all revisions.
    removed: BTreeSet<Name>,
}

impl Purges {
    /// Those after which nobody keeps anything.
    pub fn complete() -> Self {
        Self { binds_all: true, ..Self::default() }
    }

    /// `registry` is the one before the purge's block.
    pub fn add(&mut self, purge: &Purge, registry: &Registry) {
        let removed = registry.organisations.keys().filter(|name| !registry.is_active(name));
        self.add_by(purge, registry.rules, removed.cloned());
    }

    /// Adds a purge without needing a registry. `removed` are the organisations that were removed
    /// before the purge's block.
    pub fn add_by(
        &mut self,
        purge: &Purge,
        rules: RulesVersion,
        removed: impl IntoIterator<Item = Name>,
    ) {
        if self.binds_all || !rules.purge_binds_only_signers() {
            *self = Self::complete();
            return;
        }
        self.removed.extend(removed);
        self.signed
            .extend(purge.holders.iter().filter(|holder| !self.removed.contains(holder)).cloned());
    }

    /// Whether the record was never purged.
    pub fn is_empty(&self) -> bool {
        !self.binds_all && self.signed.is_empty()
    }

    /// Those that erase even the revisions that others keep.
    pub fn signers(&self) -> impl Iterator<Item = &Name> {
        self.signed.iter()
    }

    /// Whether an organisation must erase all revisions.
    pub fn binds(&self, organisation: &Name) -> bool {
        self.binds_all || self.signed.contains(organisation)
    }

    /// Whether everybody must erase a revision with these holders.
    pub fn erases_everywhere(&self, holders: &[Name]) -> bool {
        holders.iter().all(|holder| self.binds(holder) || self.removed.contains(holder))
    }

    /// Whether an organisation that got this revision must erase it.
    pub fn erases(&self, revision: &PrivateRecord, organisation: &Name) -> bool {
        self.erases_held_by(&revision.holders, organisation)
    }

    /// Returns whether an organisation must erase a revision that it got. `holders` includes those
    /// that join or leave with the revision.
    pub fn erases_held_by(&self, holders: &[Name], organisation: &Name) -> bool {
        self.binds(organisation) || self.erases_everywhere(holders)
    }

    /// Where the state has those of a record that may have former holders. Those of other records
    /// are complete.
    pub fn state_key(subject: &Hash) -> Vec<u8> {
        format!("purged-by/{subject}").into_bytes()
    }

    pub fn decode(value: &[u8]) -> Result<Self, StateError> {
        codec::decode(value, value.len())
            .map_err(|error| StateError(format!("the purges of a record: {error}")))
    }

    pub(crate) fn row(&self, subject: &Hash) -> StateRow {
        (Self::state_key(subject), Some(codec::encode(self)))
    }
}

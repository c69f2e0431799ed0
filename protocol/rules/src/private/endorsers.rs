//! Whose peers must endorse a private record. Usually these are all its holders. From version 5 of the rules on, a revision
//! with moves can name them in its `needs`, so that no other holder can veto it.

use super::PrivateRecord;
use crate::{
    keyed::requires,
    registry::{NodeRole, Privacy, Registry},
};
use minidlt_core::types::{Name, RulesVersion};

impl PrivateRecord {
    /// One that was removed from the network does not block later revisions.
    pub(super) fn endorsers(&self, registry: &Registry) -> Vec<Name> {
        let absentees = self.absentees(registry);
        let excuses = registry.rules >= Privacy::SINCE && self.replaces().is_some();
        let is_removed = |holder| registry.organisations.get(holder).is_some_and(|it| !it.standing.is_active());
        let is_excused = |holder| excuses && is_removed(holder) && !self.joining.contains(holder);
        self.holders.iter().filter(|holder| !is_excused(*holder) && !absentees.contains(holder)).cloned().collect()
    }

    /// The members that hold it, and whose peers need not endorse it.
    pub fn absentees(&self, registry: &Registry) -> Vec<&Name> {
        if !self.names_endorsers(registry) {
            return vec![];
        }
        self.holders.iter().filter(|holder| registry.is_active(holder) && !self.needs_peer_of(holder)).collect()
    }

    /// Other `needs` never have a peer, so the keeper's tells the two forms apart.
    pub(crate) fn names_endorsers(&self, registry: &Registry) -> bool {
        let keeper = || registry.keeper_of(self.record_type.as_ref()?);
        registry.rules >= RulesVersion::FIFTH
            && self.replaces().is_some()
            && !self.changes_holders()
            && keeper().is_some_and(|keeper| self.needs_peer_of(keeper))
    }

    fn needs_peer_of(&self, holder: &Name) -> bool {
        self.needs.as_ref().is_some_and(|needs| requires(needs, holder, NodeRole::Peer.into()))
    }
}

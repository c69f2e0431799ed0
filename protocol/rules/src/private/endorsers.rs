//! Whose peers must endorse a private record. Usually these are all its holders. From version 5 of
//! the rules on, a revision with moves can name them in its `needs`, so that no other holder can
//! veto it. A new record or a secret can do so only in a type for the acts of an authority.

use super::PrivateRecord;
use crate::{
    edits::requires,
    registry::{Move, NodeRole, Policy, Registry},
};
use minidlt_core::types::Name;

impl PrivateRecord {
    /// One that was removed from the network does not block later revisions.
    pub(super) fn endorsers(&self, registry: &Registry) -> Vec<Name> {
        let absentees = self.absentees(registry);
        let excuses = registry.rules.excuses_removed_holders() && self.replaces().is_some();
        let is_removed =
            |holder| registry.organisations.get(holder).is_some_and(|it| !it.standing.is_active());
        let is_excused = |holder| excuses && is_removed(holder) && !self.joining.contains(holder);
        self.holders
            .iter()
            .filter(|holder| !is_excused(*holder) && !absentees.contains(holder))
            .cloned()
            .collect()
    }

    /// The members that hold it, and whose peers need not endorse it.
    pub fn absentees(&self, registry: &Registry) -> Vec<&Name> {
        if !self.names_endorsers(registry) {
            return vec![];
        }
        self.holders
            .iter()
            .filter(|holder| registry.is_active(holder) && !self.needs_peer_of(holder))
            .collect()
    }

    /// Other `needs` never have a peer, so the keeper's tells the two forms apart.
    pub(crate) fn names_endorsers(&self, registry: &Registry) -> bool {
        let keeper = || registry.keeper_of(self.record_type.as_ref()?);
        registry.rules.has_absent_holders()
            && !self.changes_holders()
            && keeper().is_some_and(|keeper| self.needs_peer_of(keeper))
            && (self.replaces().is_some() || self.has_type_for_authority(registry))
    }

    /// Whether it may be an act of an authority, as far as all members can see. Its holders see
    /// whether it is one.
    pub(crate) fn may_be_act_of_authority(&self, author: &Name, registry: &Registry) -> bool {
        self.is_by_keeper(author, registry) && self.has_type_for_authority(registry)
    }

    /// Whether an authority may have signed it in place of the parties, if it is a cancellation.
    pub(crate) fn may_be_cancelled_by_authority(&self, author: &Name, registry: &Registry) -> bool {
        self.is_by_keeper(author, registry) && self.moves_book_with_authority(registry)
    }

    pub(crate) fn moves_book_with_authority(&self, registry: &Registry) -> bool {
        let mut moves = self.definition(registry).into_iter().flat_map(|version| version.moves());
        moves.any(|stated| registry.has_authority(&stated.book))
    }

    fn is_by_keeper(&self, author: &Name, registry: &Registry) -> bool {
        self.record_type.as_ref().and_then(|name| registry.keeper_of(name)) == Some(author)
    }

    fn has_type_for_authority(&self, registry: &Registry) -> bool {
        let terms = (!self.is_secret()).then(|| self.terms());
        self.record_type.as_ref().is_some_and(|name| registry.is_type_for_authority(name, terms))
    }

    fn needs_peer_of(&self, holder: &Name) -> bool {
        self.needs.as_ref().is_some_and(|needs| requires(needs, holder, NodeRole::Peer.into()))
    }
}

impl Registry {
    /// The `needs` with which this organisation can commit a secret without the other holders, if
    /// it can.
    pub fn secret_needs(&self, record_type: &Name, author: &Name) -> Option<Policy> {
        let is_authority = self.keeper_of(record_type) == Some(author)
            && self.is_type_for_authority(record_type, None);
        is_authority
            .then(|| Policy::Leaf { organisation: author.clone(), role: NodeRole::Peer.into() })
    }

    /// Whether a version, by default the current one, has a control or a forced move. It must not
    /// reach a book without an authority, whose owners rely on their nodes to stop a forged record.
    fn is_type_for_authority(&self, name: &Name, terms: Option<u64>) -> bool {
        let version =
            terms.map_or(self.record_types.get(name), |terms| self.type_version(name, terms));
        version.is_some_and(|version| {
            version.moves().iter().any(Move::needs_authority)
                && self
                    .books_moved_by(name, version.terms)
                    .into_iter()
                    .all(|book| self.has_authority(book))
        })
    }
}

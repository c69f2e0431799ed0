//! The proposals of a node.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Bound,
    sync::Arc,
};

use serde::{Deserialize, Serialize};

use super::{
    CORRECTION_DAYS, ENDED_DAYS, NotKept, NoteRefused, Outcome, Proposal, ProposalDigest,
    quotas::QuotaUsage,
};
use crate::{
    registry::Tenants,
    types::{Hash, Identity, Timestamp},
};

/// What release 0.2.0 kept of a proposal that was withdrawn, until it expired. So no node that has
/// not heard of it brings it back.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Withdrawal {
    pub author: Identity,
    pub expires: Timestamp,
}

/// How often proposals have changed.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Changes {
    pub all: u64,
    /// Without private ones, of which others must not even learn the number.
    pub public: u64,
}

impl Changes {
    pub fn seen(self, with_private: bool) -> u64 {
        if with_private { self.all } else { self.public }
    }
}

/// Each change has a number, and each proposal that of its last one.
#[derive(Debug, Clone, Default)]
pub struct Proposals {
    entries: BTreeMap<Hash, (u64, Arc<Proposal>)>,
    by_change: BTreeMap<u64, Hash>,
    /// Each replacement, and a proposal whose author has named it so.
    replaced: BTreeSet<(Hash, Hash)>,
    withdrawals: BTreeMap<Hash, Withdrawal>,
    room: QuotaUsage,
    changes: Changes,
}

impl Proposals {
    pub fn changes(&self) -> Changes {
        self.changes
    }

    pub fn get(&self, id: &Hash) -> Option<&Arc<Proposal>> {
        self.entries.get(id).map(|(_, proposal)| proposal)
    }

    /// In the order of their ids, after this one.
    pub fn after(&self, id: Option<Hash>) -> impl Iterator<Item = &Arc<Proposal>> {
        let from = id.map_or(Bound::Unbounded, Bound::Excluded);
        self.entries.range((from, Bound::Unbounded)).map(|(_, (_, proposal))| proposal)
    }

    pub fn all(&self) -> Vec<Arc<Proposal>> {
        self.after(None).cloned().collect()
    }

    /// Those that changed after the change with this number.
    pub fn since(&self, change: u64) -> impl Iterator<Item = &Arc<Proposal>> {
        self.by_change.range(change.saturating_add(1)..).filter_map(|(_, id)| self.get(id))
    }

    /// The proposal that this one corrects. Nobody can claim to be corrected by the proposal of
    /// another.
    pub fn replaced_by(&self, new: &Proposal) -> Option<Hash> {
        let named =
            self.replaced.range((new.id(), Hash::ZERO)..).take_while(|(id, _)| *id == new.id());
        let is_own = |old: &Hash| {
            self.get(old).is_some_and(|old| old.transaction().author == new.transaction().author)
        };
        named.map(|(_, old)| *old).find(is_own)
    }

    /// Refuses a second replacement while the first waits or has taken effect: both could be
    /// committed.
    pub fn check_replacement(&self, old: &Proposal, new: &Hash) -> Result<(), NoteRefused> {
        let earlier = old.replacements().filter(|id| id != new).filter_map(|id| self.get(&id));
        let mut standing = earlier.filter(|one| {
            matches!(one.outcome(), None | Some(Outcome::Committed | Outcome::Replaced))
        });
        standing.next().map_or(Ok(()), |one| Err(NoteRefused::Replaced(one.id())))
    }

    /// Refuses a public proposal in the place of a private one. Its author has most likely
    /// forgotten the holders.
    pub fn check_privacy(&self, new: &Proposal) -> Result<(), NotKept> {
        let is_private = |old: &Hash| self.get(old).is_some_and(|old| old.holders().is_some());
        let private =
            self.replaced_by(new).filter(|old| new.holders().is_none() && is_private(old));
        private.map_or(Ok(()), |old| Err(NotKept::Disclosure(old)))
    }

    /// Whether the content and the files of a proposal are still needed.
    pub fn needs_content(&self, proposal: &Proposal, now: Timestamp) -> bool {
        let Some(ending) = proposal.ending() else { return true };
        let mut replacements = proposal.replacements().filter_map(|id| self.get(&id)).peekable();
        match ending.outcome {
            Outcome::Committed => true,
            Outcome::Failed | Outcome::Withdrawn | Outcome::Expired => false,
            Outcome::Replaced if replacements.peek().is_some() => {
                replacements.any(|new| new.ending().is_none())
            }
            Outcome::Declined | Outcome::Replaced => !ending.is_older(CORRECTION_DAYS, now),
        }
    }

    /// Which proposals of a node of this organisation may bring something new.
    pub fn lacking<'a>(
        &self,
        tenants: impl Into<Tenants<'a>> + Copy,
        theirs: &[ProposalDigest],
    ) -> Vec<Hash> {
        let is_new = |one: &&ProposalDigest| match self
            .get(&one.id)
            .map(|own| own.digest_for(tenants).endorsers)
        {
            _ if one.endorsers.is_none() || self.withdrawals.contains_key(&one.id) => false,
            None => true,
            Some(own) => own.is_some() && own != one.endorsers,
        };
        theirs.iter().filter(is_new).map(|one| one.id).collect()
    }

    /// What a node of this organisation says was withdrawn, and may say so.
    pub fn withdrawn_by<'a>(
        &self,
        tenants: impl Into<Tenants<'a>> + Copy,
        theirs: &[ProposalDigest],
    ) -> Vec<Hash> {
        let named =
            theirs.iter().filter(|one| one.endorsers.is_none()).filter_map(|one| self.get(&one.id));
        let own = named.filter(|one| {
            tenants.into().contains(&one.transaction().author.organisation)
                && one.can_be_withdrawn()
        });
        own.map(|one| one.id()).collect()
    }

    /// What to tell other nodes of the withdrawals of release 0.2.0.
    pub fn withdrawals(&self) -> impl Iterator<Item = ProposalDigest> {
        self.withdrawals.keys().map(|id| ProposalDigest { id: *id, endorsers: None })
    }

    pub fn put_withdrawal(&mut self, id: Hash, withdrawal: Withdrawal) {
        self.withdrawals.insert(id, withdrawal);
    }

    /// Checks that a proposal can be put. Returns one that must be forgotten first; then it is to
    /// be checked again.
    pub fn check_room(&self, new: &Proposal, now: Timestamp) -> Result<Option<Hash>, NotKept> {
        if self.withdrawals.contains_key(&new.id()) {
            return Err(NotKept::Ended("it was withdrawn".into()));
        }
        let Some(share) = self.room.overfilled(self.get(&new.id()).map(|old| &**old), new) else {
            return Ok(None);
        };
        let may_go = |one: &&Arc<Proposal>| {
            one.is_closed(now) && share.includes(&one.transaction().author) && one.id() != new.id()
        };
        // They are in the order of their last changes.
        let oldest = self.since(0).find(may_go).map(|one| one.id());
        oldest.map(Some).ok_or(NotKept::Full(share))
    }

    /// Adds a proposal, or replaces it.
    pub fn put(&mut self, proposal: Arc<Proposal>) {
        let id = proposal.id();
        let unchanged = self.remove(&id).filter(|(_, before)| !before.differs_from(&proposal));
        let change = unchanged.map_or_else(|| self.count(&proposal), |(change, _)| change);
        self.room.take(&proposal);
        self.replaced.extend(proposal.replacements().map(|new| (new, id)));
        self.by_change.insert(change, id);
        self.entries.insert(id, (change, proposal));
    }

    /// Those that were readable for long enough.
    pub fn overdue(&self, now: Timestamp) -> Vec<Hash> {
        let is_old =
            |one: &Proposal| one.ending().is_some_and(|ending| ending.is_older(ENDED_DAYS, now));
        let ended =
            self.after(None).filter(|one| one.is_closed(now) && is_old(one)).map(|one| one.id());
        ended
            .chain(self.withdrawals.iter().filter(|(_, one)| one.expires < now).map(|(id, _)| *id))
            .collect()
    }

    pub fn forget(&mut self, id: &Hash) {
        self.withdrawals.remove(id);
        if let Some((_, gone)) = self.remove(id) {
            self.count(&gone);
        }
    }

    fn remove(&mut self, id: &Hash) -> Option<(u64, Arc<Proposal>)> {
        let (change, proposal) = self.entries.remove(id)?;
        self.by_change.remove(&change);
        self.room.give_back(&proposal);
        for new in proposal.replacements() {
            self.replaced.remove(&(new, *id));
        }
        Some((change, proposal))
    }

    fn count(&mut self, changed: &Proposal) -> u64 {
        self.changes.public += u64::from(changed.holders().is_none());
        self.changes.all += 1;
        self.changes.all
    }
}

//! How much of a node's room for proposals each user and organisation takes.

use std::{collections::BTreeMap, fmt};

use super::Proposal;
use crate::types::{Identity, Name};

/// Limit: most proposals of a node, with those that have ended. One organisation may have a quarter
/// of them, one user an eighth. Beyond it, the user's oldest ended ones go; then 429, and those of
/// another node are asked for again later.
pub const MAX_PROPOSALS: usize = 131_072;
/// Limit: most bytes of them, shared in the same way. A note counts for who made it.
pub const MAX_PROPOSALS_BYTES: usize = 128 << 20;

/// Whose room.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Quota {
    User(Identity),
    Organisation(Name),
    Node,
}

impl Quota {
    fn all_of(user: &Identity) -> [Self; 3] {
        [Self::User(user.clone()), Self::Organisation(user.organisation.clone()), Self::Node]
    }

    pub fn includes(&self, user: &Identity) -> bool {
        match self {
            Self::User(own) => own == user,
            Self::Organisation(own) => *own == user.organisation,
            Self::Node => true,
        }
    }

    fn fraction(&self) -> usize {
        match self {
            Self::User(_) => 8,
            Self::Organisation(_) => 4,
            Self::Node => 1,
        }
    }
}

impl fmt::Display for Quota {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::User(user) => write!(f, "of {user}"),
            Self::Organisation(organisation) => write!(f, "of {organisation}"),
            Self::Node => f.write_str("at this node"),
        }
    }
}

/// Places and bytes, by share.
#[derive(Debug, Clone, Default)]
pub(super) struct QuotaUsage(BTreeMap<Quota, (usize, usize)>);

impl QuotaUsage {
    fn of(proposal: Option<&Proposal>) -> Self {
        let mut room = Self::default();
        proposal.into_iter().for_each(|proposal| room.take(proposal));
        room
    }

    fn taken(&self, share: &Quota) -> (usize, usize) {
        self.0.get(share).copied().unwrap_or_default()
    }

    pub fn take(&mut self, proposal: &Proposal) {
        self.change(proposal, usize::saturating_add);
    }

    pub fn give_back(&mut self, proposal: &Proposal) {
        self.change(proposal, usize::saturating_sub);
    }

    fn change(&mut self, proposal: &Proposal, by: fn(usize, usize) -> usize) {
        for (user, places, bytes) in proposal.charges() {
            for share in Quota::all_of(user) {
                let taken = self.0.entry(share).or_default();
                *taken = (by(taken.0, places), by(taken.1, bytes));
            }
        }
    }

    /// The first share that `new` would overfill, if it took the place of `old`.
    pub fn overfilled(&self, old: Option<&Proposal>, new: &Proposal) -> Option<Quota> {
        let before = Self::of(old);
        let overfills = |(share, (places, bytes)): &(Quota, (usize, usize))| {
            let (had_places, had_bytes) = before.taken(share);
            let taken = self.taken(share);
            let exceeds = |more: usize, taken: usize, most: usize| {
                more > 0 && taken + more > most / share.fraction()
            };
            exceeds(places.saturating_sub(had_places), taken.0, MAX_PROPOSALS)
                || exceeds(bytes.saturating_sub(had_bytes), taken.1, MAX_PROPOSALS_BYTES)
        };
        Self::of(Some(new)).0.into_iter().find(overfills).map(|(share, _)| share)
    }
}

//! Evaluates what peers have proven: whether this node may take part, from which height it may
//! vote, and whether there is a fork.

use std::time::Duration;

use super::{BlockId, Chain, Output, Synchroniser, UNSAFE_HEIGHTS};
use crate::consensus::{Absence, Absences};
use minidlt_core::{
    types::{Height, Identity},
    vote::{Synchronise, ValidatorSet},
};

/// Whether a node takes part in consensus, for people.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Participation {
    /// It takes part from this height on.
    TakesPart { from: Height },
    /// It waits until enough other validators match. Then it may vote from this height on.
    Waits { from: Height, matching: usize, needed: usize },
    /// Its vote log is lost. It waits until `needed` other validators have proven where they stand,
    /// and until it has reached their height. If there are fewer `others` than that, voting never
    /// becomes safe.
    Abstains { shown: usize, needed: usize, others: usize },
    /// It has seen a fork.
    Halted,
}

impl Synchroniser {
    pub fn participation(&self) -> Participation {
        match self.vote_from {
            _ if self.forked => Participation::Halted,
            None => {
                let others = self.others_of(&self.settings.coming).count();
                Participation::Abstains {
                    shown: self.shown().count(),
                    needed: self.settings.coming.quorum(),
                    others,
                }
            }
            Some(from) if self.taking_part => Participation::TakesPart { from },
            Some(from) => {
                Participation::Waits { from, matching: self.matching(), needed: self.needed() }
            }
        }
    }

    pub(super) fn on_standing(
        &mut self,
        now: Duration,
        peer: Identity,
        (place, whole): (BlockId, bool),
        chain: &impl Chain,
    ) {
        let Some(known) = self.peers.get_mut(&peer) else { return };
        known.answered = true;
        // The answer to a question about a given height does not tell the peer's last block.
        let is_last = whole && !known.asked_at;
        if is_last {
            known.stood = known.stood.or(Some(place.height));
        }
        if !known.asked_at {
            known.has_more = !whole;
            if Some(place) > known.standing {
                known.standing = Some(place);
                known.compared = false;
            }
        }
        self.compare(&peer, place, is_last, chain);
        self.look(now);
    }

    pub(super) fn on_committed(&mut self, now: Duration, place: BlockId, chain: &impl Chain) {
        if place.height <= self.head.height {
            return;
        }
        self.head = place;
        let responders = self.fetching.committed(place.height);
        for peer in &responders {
            if let Some(known) = self.peers.get_mut(peer) {
                known.invalid_blocks = 0;
            }
        }
        let reached = |shown: &BlockId| shown.height <= place.height;
        let reached: Vec<_> = self
            .peers
            .iter()
            .filter(|(_, peer)| !peer.compared)
            .filter_map(|(name, peer)| {
                Some((name.clone(), peer.standing.filter(reached)?, !peer.has_more))
            })
            .collect();
        for (peer, shown, is_last) in reached {
            self.compare(&peer, shown, is_last, chain);
        }
        self.look(now);
        if let Some(responder) = responders.last() {
            self.ask_for_the_rest(now, responder);
        }
    }

    /// Compares a proven block with this node's chain, if the chain is long enough. A different
    /// block proves a fork. Only the peer's last block is a match: with an earlier one, this node
    /// may still be far behind.
    fn compare(&mut self, peer: &Identity, place: BlockId, is_last: bool, chain: &impl Chain) {
        if place.height > self.head.height {
            return;
        }
        let Some(known) = self.peers.get_mut(peer) else { return };
        known.compared |= known.standing == Some(place);
        if chain.holds(&place) {
            // All nodes have genesis. So it counts as a match only while this node has nothing
            // else.
            known.matches |=
                is_last && (place.height > Height::GENESIS || self.head.height == Height::GENESIS);
        } else if place.height > self.settings.recovered_at {
            // Below, the members have chosen the branch.
            self.forked = true;
            self.outputs.push(Output::Fork { peer: peer.clone(), place });
        }
    }

    /// Reports new conclusions, each once.
    pub(super) fn decide(&mut self) {
        if self.forked || self.head.height < self.settings.recovered_at {
            return;
        }
        if self.vote_from.is_none()
            && let Some(from) = self.safe_height()
        {
            self.vote_from = Some(from);
            self.outputs.push(Output::VoteFrom(from));
        }
        if !self.taking_part
            && let Some(from) = self.vote_from
            && self.enough_match()
        {
            self.taking_part = true;
            self.outputs.push(Output::StartVoting(from));
        }
    }

    /// The lowest height in which this node cannot have voted although its vote log is lost. `None`
    /// while it is not known.
    fn safe_height(&self) -> Option<Height> {
        let reached = self.shown().filter(|stood| *stood <= self.head.height).count();
        let safe = || Height::new(self.head.height.get().saturating_add(UNSAFE_HEIGHTS)).next();
        (reached >= self.settings.coming.quorum()).then(safe)
    }

    fn enough_match(&self) -> bool {
        self.matching() >= self.needed()
    }

    /// Whether a quorum has shown last blocks that this node has, since it started. Before that, it
    /// cannot know how far it is behind.
    pub fn has_met_quorum(&self) -> bool {
        self.matching() >= self.others_of_quorum()
    }

    /// The height that other nodes have reached. It is proven, or claimed by more validators than
    /// may lie: a node that is far behind cannot check a header of later validators. An
    /// organisation may enrol as many other nodes as it likes, so their claims do not count.
    pub fn height_of_others(&self) -> Height {
        let connected = self.peers.values().filter(|peer| peer.connected);
        let proven = connected.filter_map(|peer| peer.standing).map(|place| place.height).max();
        let voters = self.other_voters().flatten().filter(|peer| peer.connected);
        let mut claims: Vec<Height> =
            voters.filter_map(|peer| peer.claim).map(|place| place.height).collect();
        claims.sort_unstable();
        let validators = &self.settings.validators;
        let liars = (validators.as_slice().len() - validators.quorum()).max(1);
        // If there are so few that all may lie, the lowest claim counts.
        let claimed = claims.get(claims.len().saturating_sub(liars + 1)).copied();
        proven.max(claimed).unwrap_or_default()
    }

    /// The other validators that are not connected, or are behind by their own word.
    pub fn absences(&self) -> Absences {
        let absence = |peer: Option<&super::Peer>| match peer.filter(|peer| peer.connected) {
            None => Some(Absence::Disconnected),
            Some(peer) => {
                (Some(&peer.claim?.height) < self.heads_at_ticks.front()).then_some(Absence::Behind)
            }
        };
        let validators = self.settings.validators.as_slice().iter().map(|voter| &voter.identity);
        let others = validators.filter(|name| **name != self.settings.me);
        others
            .filter_map(|name| absence(self.peers.get(name)).map(|why| (name.clone(), why)))
            .collect()
    }

    /// How many other validators must match.
    fn needed(&self) -> usize {
        match self.settings.policy {
            Synchronise::Any => self.other_voters().count().min(1),
            Synchronise::Quorum => self.others_of_quorum(),
            Synchronise::All => self.other_voters().count(),
        }
    }

    /// How many other validators make a quorum, together with this node if it is one.
    fn others_of_quorum(&self) -> usize {
        let validators = &self.settings.validators;
        validators.quorum() - (validators.as_slice().len() - self.other_voters().count())
    }

    fn matching(&self) -> usize {
        self.other_voters().filter(|peer| peer.is_some_and(|peer| peer.matches)).count()
    }

    /// The first height that each validator has proven. Only the validators of the latest set in
    /// the chain count.
    fn shown(&self) -> impl Iterator<Item = Height> {
        self.others_of(&self.settings.coming).filter_map(|peer| peer?.stood)
    }

    fn other_voters(&self) -> impl Iterator<Item = Option<&super::Peer>> {
        self.others_of(&self.settings.validators)
    }

    /// What is known about each of these validators, except this node. `None` for one that never
    /// connected.
    fn others_of<'a>(
        &'a self,
        validators: &'a ValidatorSet,
    ) -> impl Iterator<Item = Option<&'a super::Peer>> {
        let others =
            validators.as_slice().iter().filter(|voter| voter.identity != self.settings.me);
        others.map(|voter| self.peers.get(&voter.identity))
    }
}

//! Which validators are absent, so that a round does not wait for their proposals. Unlike a core,
//! this lasts over all heights. Only what this node has seen of a validator itself counts, never
//! what another one says of it.
//!
//! | a validator is absent if | until | this is so when it |
//! |---|---|---|
//! | there is no session with it | there is one | is stopped, paused or cut off |
//! | it says that it is behind, or says nothing | it is near, or votes in the latest heights | catches up |
//! | it let its turn to propose pass | it signs anything, or connects anew | abstains, or hangs |

use std::collections::{BTreeMap, BTreeSet};

use super::ConsensusMessage;
use minidlt_core::types::{Height, Identity};

/// A validator that has voted in one of this many heights before is not behind, whatever it said
/// last: under load, its `Alive` waits behind all other messages.
const LATEST_HEIGHTS: u64 = 2;

/// What the [`Synchroniser`](crate::sync::Synchroniser) knows of a validator that is away.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Absence {
    Disconnected,
    Behind,
}

pub type Absences = BTreeMap<Identity, Absence>;

#[derive(Debug, Default)]
pub struct Attendance {
    absences: Absences,
    /// Those who have signed nothing since they let their turn pass.
    silent: BTreeSet<Identity>,
    /// The highest height for which each has signed something.
    signed: BTreeMap<Identity, Height>,
}

impl Attendance {
    /// Takes the absences of this moment. Whoever comes back is waited for again: under steady
    /// load, it cannot get in step otherwise.
    pub fn follow(&mut self, absences: Absences) {
        self.silent.retain(|one| !self.absences.contains_key(one) || absences.contains_key(one));
        // It may come back without its ledger, before there is another block.
        self.signed.retain(|one, _| absences.get(one) != Some(&Absence::Disconnected));
        self.absences = absences;
    }

    /// This verified message came from this peer. It counts only if the peer has signed it: anybody
    /// can pass on an old vote.
    pub fn heard(&mut self, peer: &Identity, message: &ConsensusMessage) {
        let height = match message {
            ConsensusMessage::Vote(signed) if signed.voter == *peer => signed.vote.height,
            ConsensusMessage::Proposal(signed) if signed.proposer == *peer => {
                signed.proposal.height
            }
            _ => return,
        };
        self.silent.remove(peer);
        match self.signed.get_mut(peer) {
            Some(highest) => *highest = height.max(*highest),
            None => drop(self.signed.insert(peer.clone(), height)),
        }
    }

    /// Follows [`Output::Missed`](super::Output::Missed).
    pub fn missed(&mut self, proposer: Identity) {
        self.silent.insert(proposer);
    }

    /// For [`Input::Absent`](super::Input::Absent) at this height.
    pub fn absent(&self, height: Height) -> BTreeSet<Identity> {
        let keeps_up =
            |one| self.signed.get(one).is_some_and(|at| at.get() + LATEST_HEIGHTS >= height.get());
        let away = self
            .absences
            .iter()
            .filter(|(one, why)| **why == Absence::Disconnected || !keeps_up(*one));
        away.map(|(one, _)| one).chain(&self.silent).cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use minidlt_core::{
        crypto::Signature,
        types::Round,
        vote::{Phase, SignedVote, Vote},
    };

    use super::*;

    const HEIGHT: Height = Height::new(10);

    fn peer() -> Identity {
        "node1@Org".parse().unwrap()
    }

    fn vote(height: u64) -> ConsensusMessage {
        let vote = Vote {
            phase: Phase::Prevote,
            height: Height::new(height),
            round: Round::ZERO,
            block: None,
        };
        ConsensusMessage::Vote(SignedVote {
            voter: peer(),
            vote,
            signature: Signature::from_bytes([1; 64]),
        })
    }

    fn is_absent(attendance: &Attendance) -> bool {
        attendance.absent(HEIGHT).contains(&peer())
    }

    #[test]
    fn recent_votes_outweigh_an_old_claim_but_not_a_lost_session() {
        let mut attendance = Attendance::default();
        assert!(!is_absent(&attendance));
        attendance.follow([(peer(), Absence::Behind)].into());
        attendance.heard(&peer(), &vote(7));
        assert!(is_absent(&attendance));
        attendance.heard(&peer(), &vote(8));
        attendance.heard(&peer(), &vote(1));
        assert!(!is_absent(&attendance));
        attendance.follow([(peer(), Absence::Disconnected)].into());
        assert!(is_absent(&attendance));
        attendance.follow([(peer(), Absence::Behind)].into());
        assert!(is_absent(&attendance), "its votes were those of an earlier session");
    }

    #[test]
    fn proposer_that_missed_its_turn_is_absent_until_it_signs_or_comes_back() {
        let mut attendance = Attendance::default();
        attendance.missed(peer());
        attendance.follow(Absences::new());
        attendance.heard(&"node2@Org".parse().unwrap(), &vote(9));
        assert!(is_absent(&attendance), "another has passed its vote on");
        attendance.heard(&peer(), &vote(1));
        assert!(!is_absent(&attendance));
        attendance.missed(peer());
        attendance.follow([(peer(), Absence::Disconnected)].into());
        attendance.follow(Absences::new());
        assert!(!is_absent(&attendance));
    }
}

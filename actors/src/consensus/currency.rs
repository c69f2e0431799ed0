//! Tells reads of a block that another node may confirm before this one has it. No block is decided
//! without precommits, and they reach all nodes before the block is announced.

use std::time::Instant;

use minidlt_protocol::{
    consensus::ConsensusMessage,
    vote::{Phase, SignedVote},
};
use minidlt_services::messages::sync::Precommit;

use super::Consensus;

impl Consensus {
    /// Publishes a precommit for a block, whether it is this node's or another validator's.
    pub(super) fn publish_precommit(&mut self, message: &ConsensusMessage) {
        let ConsensusMessage::Vote(SignedVote { voter, vote, .. }) = message else { return };
        if vote.phase != Phase::Precommit || vote.block.is_none() || self.decides_alone() {
            return;
        }

        // A stalled height repeats its votes, which must not hold up reads again.
        if self.precommits.get(voter).is_some_and(|last| *last >= vote.height) {
            return;
        }
        self.precommits.insert(voter.clone(), vote.height);

        let precommit = Some(Precommit { height: vote.height, seen: Instant::now() });
        self.links.currency.send_modify(|currency| {
            if *voter == self.me {
                currency.own_precommit = precommit;
            } else if currency.unannounced() <= Some(vote.height) {
                currency.others_precommit = precommit;
            }
        });
    }

    /// Publishes that the next block is decided, and is being written.
    pub(super) fn publish_commit(&self) {
        if !self.decides_alone() {
            self.links.currency.send_modify(|currency| currency.committing = self.height());
        }
    }

    /// No other node has a block before the only validator does.
    fn decides_alone(&self) -> bool {
        self.validators().as_slice().len() == 1 && self.can_vote()
    }
}

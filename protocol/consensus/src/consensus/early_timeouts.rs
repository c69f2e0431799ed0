//! Ends timeouts early that wait for nothing. This bears on liveness alone: Tendermint is safe
//! whenever a timer expires.
//!
//! | timeout | ends when | in |
//! |---|---|---|
//! | propose | the proposer is [absent](super::Attendance), and has made no proposal | the first rounds |
//! | prevote | all validators have prevoted, and no block has a quorum | every round |
//! | precommit | a quorum has precommitted nil, so that the round can decide nothing | the first rounds |
//!
//! The first rounds are two for each validator that may fail; with full consent there are none.
//! Later rounds wait for as long as they always do, and longer each time. So a node that is wrong
//! about who is absent cannot keep a height from being decided, and rounds that keep failing do not
//! follow each other at once.

use super::{
    api::{Output, Signer},
    core::Core,
    timers::{Timer, TimerKind},
};
use minidlt_core::{
    types::{Hash, Identity},
    vote::Phase,
};

impl Core {
    pub(super) fn end_needless_timeouts(&mut self, signer: &mut dyn Signer) {
        while let Some(timer) = self.needless_timer() {
            self.effects.emit(Output::Cancel(timer));
            if let Err(refusal) = self.on_timeout(timer, signer) {
                self.effects.emit(Output::Refused(refusal));
            }
        }
    }

    /// The proposer of this round, while this node waits for its proposal.
    pub(super) fn awaited_proposer(&self) -> Option<&Identity> {
        let proposer = self.proposer();
        let waits = self.state.driver.step_is_propose() && !self.has_proposal();
        (waits && *proposer != self.effects.me).then_some(proposer)
    }

    /// After the decision no timer is set.
    fn needless_timer(&self) -> Option<Timer> {
        let round = self.round();
        let may_fail = self.validator_set.validators().as_slice().len() - self.effects.quorum;
        let is_early = (round.get() as usize) < 2 * may_fail;
        let is_needless = |kind| match kind {
            TimerKind::Propose => {
                is_early && self.awaited_proposer().is_some_and(|one| self.absent.contains(one))
            }
            TimerKind::Prevote => {
                self.state.driver.step_is_prevote() && self.all_prevoted_without_a_quorum()
            }
            TimerKind::Precommit => is_early && self.quorum_precommitted_nil(),
            TimerKind::Rebroadcast => false,
        };
        self.effects
            .timers
            .iter()
            .copied()
            .find(|timer| timer.round == round && is_needless(timer.kind))
    }

    /// If a block has a quorum of prevotes, this node waits for the block itself.
    fn all_prevoted_without_a_quorum(&self) -> bool {
        let prevotes = self.votes(self.round(), Phase::Prevote);
        let accepts =
            |block: &Hash| prevotes.values().flatten().filter(|one| *one == block).count();
        prevotes.len() == self.validator_set.validators().as_slice().len()
            && prevotes.values().flatten().all(|block| accepts(block) < self.effects.quorum)
    }

    fn quorum_precommitted_nil(&self) -> bool {
        let precommits = self.votes(self.round(), Phase::Precommit);
        precommits.values().filter(|block| block.is_none()).count() >= self.effects.quorum
    }
}

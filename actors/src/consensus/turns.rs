//! Times the rounds, and tells the core whose proposals it need not wait for.

use std::time::{Duration, Instant};

use actix::Context;
use minidlt_protocol::{
    consensus::{Core, Input},
    types::Identity,
};

use super::Consensus;

const WARN_EVERY: Duration = Duration::from_secs(600);

/// The round under way.
pub struct Turn {
    proposer: Identity,
    began: Instant,
    /// When the proposal came. Others can delay the rest of the round, so that is not held against the proposer.
    proposed: Option<Instant>,
}

impl Turn {
    pub fn begin(core: &Core) -> Self {
        Self { proposer: core.proposer().clone(), began: Instant::now(), proposed: None }
    }

    pub fn follow(&mut self, core: &Core) {
        self.proposed = self.proposed.or_else(|| core.has_proposal().then(Instant::now));
    }
}

impl Consensus {
    #[must_use]
    pub fn skip_slow_validators(self, skips_slow: bool) -> Self {
        Self { skips_slow, ..self }
    }

    /// Returns how long it took. `None` if this node took no part in it.
    pub(super) fn end_turn(&mut self) -> Option<Duration> {
        let (Turn { proposer, began, proposed }, now) = (self.turn.take()?, Instant::now());
        if self.skips_slow
            && let Some(usual) = self.block_times.usual()
        {
            self.delays.add(&proposer, proposed.unwrap_or(now) - began, usual, now);
        }
        Some(now - began)
    }

    pub(super) fn tell_absent(&mut self, ctx: &mut Context<Self>) {
        let (mut absent, validators) = (self.attendance.absent(self.height()), self.validators());
        let is_present = |one: &Identity| validators.get(one).is_some() && !absent.contains(one);
        let present = validators.as_slice().iter().filter(|one| !absent.contains(&one.identity)).count();
        let slow = self.delays.slowest(is_present, present.saturating_sub(validators.quorum()), Instant::now());
        if let Some(peer) = slow.iter().find(|one| **one != self.me)
            && self.slow_warning.is_none_or(|last| last.elapsed() >= WARN_EVERY)
        {
            self.slow_warning = Some(Instant::now());
            log::info!(
                peer:%;
                "{peer} proposes late, so most of its turns are skipped; if this repeats, have its disk and network checked"
            );
        }
        absent.extend(slow);
        self.step(Input::Absent(absent), ctx);
    }
}

//! Times the rounds, and tells the core whose proposals it need not wait for.

use std::time::{Duration, Instant};

use actix::{AsyncContext, Context};
use minidlt_protocol::{
    consensus::{Core, Input},
    types::Identity,
};
use minidlt_services::clock;

use super::{Consensus, watch::SLOW_ROUND};

const WARN_EVERY: Duration = Duration::from_secs(600);

/// The round under way.
pub struct Turn {
    proposer: Identity,
    began: Instant,
    /// When the proposal came. Others can delay the rest of the round, so that is not held against
    /// the proposer.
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

    /// Checks a round for the last time when it has ended without a decision.
    pub(super) fn watch_round(&mut self, ctx: &mut Context<Self>) {
        let (Some(core), Some(watch)) = (&self.core, &mut self.watch) else { return };
        if core.round() != watch.round() {
            let now = clock::now();
            let round = core.round();
            if watch.has_waited(now) {
                watch.look(core.missing(watch.round()), now);
            }
            watch.enter(round, now);
            let next = Turn::begin(core);
            self.end_turn();
            self.turn = Some(next);
            self.look_later(ctx);
            // Blocks that were proposed for this round before it began.
            self.bodies
                .offered_in(round)
                .into_iter()
                .for_each(|hash| self.validate_block(hash, ctx));
        }
    }

    pub(super) fn look_later(&mut self, ctx: &mut Context<Self>) {
        let look = ctx.run_later(SLOW_ROUND, |actor, ctx| {
            if let (Some(core), Some(watch)) = (&actor.core, &mut actor.watch) {
                watch.look(core.missing(watch.round()), clock::now());
                actor.look_later(ctx);
            }
        });
        self.watch_timer.replace(look).map(|replaced| ctx.cancel_future(replaced));
    }

    pub(super) fn end_watch(&mut self, ctx: &mut Context<Self>) {
        self.metrics.round.set(0);
        self.watch_timer.take().map(|look| ctx.cancel_future(look));
        self.stalls = self.watch.take().map(|watch| watch.end(clock::now())).unwrap_or_default();
    }

    /// Returns how long it took. `None` if this node took no part in it.
    pub(super) fn end_turn(&mut self) -> Option<Duration> {
        let Turn { proposer, began, proposed } = self.turn.take()?;
        let now = Instant::now();
        if self.skips_slow
            && let Some(usual) = self.block_times.usual()
        {
            self.delays.add(&proposer, proposed.unwrap_or(now) - began, usual, now);
        }
        Some(now - began)
    }

    pub(super) fn tell_absent(&mut self, ctx: &mut Context<Self>) {
        let mut absent = self.attendance.absent(self.height());
        let validators = self.validators();
        let is_present = |one: &Identity| validators.get(one).is_some() && !absent.contains(one);
        let present =
            validators.as_slice().iter().filter(|one| !absent.contains(&one.identity)).count();
        let slow = self.delays.slowest(
            is_present,
            present.saturating_sub(validators.quorum()),
            Instant::now(),
        );
        if let Some(peer) = slow.iter().find(|one| **one != self.me)
            && self.slow_warning.is_none_or(|last| last.elapsed() >= WARN_EVERY)
        {
            self.slow_warning = Some(Instant::now());
            log::info!(
                peer:%;
                "{peer} proposes late, so most of its turns are skipped; if this repeats, have its \
                 disk and network checked"
            );
        }
        absent.extend(slow);
        self.step(Input::Absent(absent), ctx);
    }
}

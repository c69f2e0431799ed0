//! The timeouts of consensus: which timers there are, and how long they run.
//!
//! The core has no clock. It asks for a timer with `Output::Schedule`, and gets `Input::Timeout`
//! when the timer expires. It accepts only timers that are still set. A [`Timer`] names its height.
//! So a timeout that was queued when its height ended is not confused with one of the next height.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use minidlt_core::types::{Height, Round};

/// The kinds of timers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum TimerKind {
    /// There is no complete proposal yet. On timeout: prevote nil.
    Propose,
    /// A quorum has prevoted, but not for the same value. On timeout: precommit nil.
    Prevote,
    /// A quorum has precommitted, but not for the same block. On timeout: start the next round.
    Precommit,
    /// On timeout, repeat own messages of this round, because messages can get lost.
    Rebroadcast,
}

/// A timer. Scheduling it again replaces it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Timer {
    pub height: Height,
    pub round: Round,
    pub kind: TimerKind,
}

/// The durations of the timers: the first one, and what each further round adds (`…_more`). Rounds
/// get longer until messages arrive in time, however slow the network is. The liveness of
/// Tendermint depends on this. No timer runs longer than `most`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Timeouts {
    pub propose: Duration,
    pub propose_delta: Duration,
    pub prevote: Duration,
    pub prevote_delta: Duration,
    pub precommit: Duration,
    pub precommit_delta: Duration,
    pub rebroadcast: Duration,
    pub most: Duration,
}

impl Default for Timeouts {
    fn default() -> Self {
        Self {
            propose: Duration::from_millis(1000),
            propose_delta: Duration::from_millis(500),
            prevote: Duration::from_millis(500),
            prevote_delta: Duration::from_millis(250),
            precommit: Duration::from_millis(500),
            precommit_delta: Duration::from_millis(250),
            rebroadcast: Duration::from_millis(1500),
            most: Duration::from_secs(30),
        }
    }
}

impl Timeouts {
    /// The duration of this kind of timer in this round.
    ///
    /// The interval of rebroadcasts does not grow, because lost messages matter in every round.
    pub fn duration(&self, kind: TimerKind, round: Round) -> Duration {
        let (first, more) = match kind {
            TimerKind::Propose => (self.propose, self.propose_delta),
            TimerKind::Prevote => (self.prevote, self.prevote_delta),
            TimerKind::Precommit => (self.precommit, self.precommit_delta),
            TimerKind::Rebroadcast => (self.rebroadcast, Duration::ZERO),
        };
        first.saturating_add(more.saturating_mul(round.get())).min(self.most)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timeouts_grow_up_to_a_maximum() {
        let timeouts = Timeouts::default();
        let at = |kind, round| timeouts.duration(kind, Round::new(round)).as_millis();
        assert_eq!(at(TimerKind::Propose, 0), 1000);
        assert_eq!(at(TimerKind::Propose, 2), 2000);
        assert_eq!(at(TimerKind::Precommit, u32::MAX), 30_000);
        assert_eq!(at(TimerKind::Rebroadcast, 1000), 1500);
    }
}

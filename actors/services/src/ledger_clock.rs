//! The time by which transactions and proposed blocks are judged. One member's clock must not move
//! it. So a node whose clock differs from those of the other validators takes the time that most of
//! them have.
//!
//! This decides only what a node accepts, proposes and votes for. Blocks that a quorum has decided
//! may have any time that is not before the last block's.

use minidlt_protocol::{limits::CLOCK_WINDOW_MILLIS, types::Timestamp};

use crate::clocks::{Medians, TOLERATED_MILLIS};

/// Limit: how far the time of a proposed block may be ahead, or the node does not vote for it.
/// While it does not know the clocks of more than two thirds of the validators:
/// [`CLOCK_WINDOW_MILLIS`].
///
/// This leaves room for a proposer that knows none of them yet, and whose clock is not quite right.
const MAX_AHEAD_MILLIS: u64 = 5_000;

#[derive(Debug, PartialEq, Eq)]
pub struct LedgerClock {
    pub now: Timestamp,
    /// The latest time that a proposed block may have.
    pub latest: Timestamp,
}

impl LedgerClock {
    pub(crate) fn new(own: Timestamp, middle: Option<Medians>) -> Self {
        let at = |ahead: i64| Timestamp::from_millis(own.millis().saturating_add_signed(ahead));
        // Soon after its start, a node knows no other clock.
        let Some(Medians { slower, faster }) = middle else {
            return Self { now: own, latest: own.plus_millis(CLOCK_WINDOW_MILLIS) };
        };
        // Between the two, nobody knows who is right.
        let ahead = 0.clamp(slower, faster);
        // What messages tell is less exact than a clock that is set by the network.
        let ahead = if ahead.unsigned_abs() > TOLERATED_MILLIS { ahead } else { 0 };
        Self { now: at(ahead), latest: at(ahead.max(faster)).plus_millis(MAX_AHEAD_MILLIS) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ledger_time_is_that_of_most_clocks() {
        let own = Timestamp::from_millis(1_000_000);
        let at = |slower, faster| {
            let clock = LedgerClock::new(own, Some(Medians { slower, faster }));
            [clock.now, clock.latest].map(|time| time.millis().cast_signed() - 1_000_000)
        };
        assert_eq!(at(-900, -900), [0, 5_000], "messages take some time");
        assert_eq!(at(-24_500, -24_400), [-24_400, -19_400]);
        assert_eq!(at(24_500, 24_600), [24_500, 29_600]);
        assert_eq!(at(-24_500, 0), [0, 5_000], "it may be the other one that is wrong");
        assert_eq!(at(0, 10_000), [0, 15_000], "so it votes for the other's blocks");
        let unknown = LedgerClock::new(own, None);
        assert_eq!((unknown.now, unknown.latest), (own, own.plus_millis(CLOCK_WINDOW_MILLIS)));
    }
}

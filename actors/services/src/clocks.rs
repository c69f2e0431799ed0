//! Measures how far the clocks of other nodes differ from this node's, by the timestamps of their
//! messages.
//!
//! A message is on its way for some time, and may wait before it is opened. So it seems older than
//! it is, never newer. The message that seems newest within a time window therefore gives the best
//! estimate. Each node sends a message twice a second.
//!
//! Everything is measured against the monotonic clock. So when somebody sets this node's clock, the
//! differences are right at once.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};

use minidlt_protocol::types::{Identity, Timestamp};

use crate::clock;

/// The length of a time window.
const WINDOW: Duration = Duration::from_secs(5);
/// Limit: how long another node's clock is known without a message. It may have another time by
/// then.
const FORGOTTEN_AFTER: Duration = Duration::from_secs(15);
/// Limit: largest difference from another node's clock, over [`WINDOW`]. Beyond it, the log warns,
/// and the node goes by the time of most validators. From [`CLOCK_WINDOW_MILLIS`] on, nodes refuse
/// each other's messages.
pub const TOLERATED_MILLIS: u64 = 2_000;

/// A shared handle to the measurements, cheap to clone and to read.
#[derive(Clone)]
pub struct Clocks {
    /// The zero of the monotonic clock.
    origin: Instant,
    measured: Arc<Mutex<BTreeMap<Identity, PeerClock>>>,
}

/// The clock of a node: its time minus the monotonic time, in milliseconds.
#[derive(Clone, Copy)]
struct PeerClock {
    began: Instant,
    heard: Instant,
    /// The largest value in this window.
    most: i64,
    /// The result of the last complete window. This is the value that is used.
    known: Option<i64>,
}

/// The two middle ones of the validators' clocks, in milliseconds ahead of this node's own. They
/// are the same if the number of known clocks is odd.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Medians {
    pub slower: i64,
    pub faster: i64,
}

impl Default for Clocks {
    fn default() -> Self {
        Self { origin: Instant::now(), measured: Arc::default() }
    }
}

impl Clocks {
    /// Records a message of an enrolled node, and the time at which that node signed it.
    pub fn heard(&self, peer: &Identity, stamped: Timestamp, now: Timestamp) {
        self.heard_at(peer, stamped, now, Instant::now());
    }

    fn heard_at(&self, peer: &Identity, stamped: Timestamp, now: Timestamp, at: Instant) {
        let theirs = self.against_monotonic(stamped, at);
        let own = self.against_monotonic(now, at);
        let mut all = self.measured.lock().unwrap_or_else(PoisonError::into_inner);
        let begin = |known| PeerClock { began: at, heard: at, most: theirs, known };
        let Some(measured) = all.get_mut(peer) else {
            all.insert(peer.clone(), begin(None));
            return;
        };
        measured.most = measured.most.max(theirs);
        measured.heard = at;
        if at.saturating_duration_since(measured.began) < WINDOW {
            return;
        }
        let before = measured.known.map(|before| before - own);
        let ahead = measured.most - own;
        *measured = begin(Some(measured.most));
        match (before.is_some_and(is_off), is_off(ahead)) {
            (false, true) => log::warn!(
                peer:%;
                "the clock of {peer} is {} this node's: have both machines set theirs by the \
                 network (NTP)",
                difference(ahead)
            ),
            (true, false) => {
                log::info!(peer:%; "the clock of {peer} agrees with this node's again")
            }
            _ => {}
        }
    }

    fn against_monotonic(&self, time: Timestamp, at: Instant) -> i64 {
        let monotonic = i64::try_from(at.saturating_duration_since(self.origin).as_millis())
            .unwrap_or(i64::MAX);
        time.millis().cast_signed().saturating_sub(monotonic)
    }

    /// Returns how many milliseconds the clock of a node is ahead of this node's. The number is
    /// negative if it is behind. `None` means that no window is complete yet.
    pub fn ahead_millis(&self, peer: &Identity) -> Option<i64> {
        let own = self.against_monotonic(clock::now(), Instant::now());
        let all = self.measured.lock().unwrap_or_else(PoisonError::into_inner);
        all.get(peer)?.known.map(|theirs| theirs - own)
    }

    /// The middle of the validators' clocks. This node's own clock counts as that of a validator.
    /// `None` if not more than two thirds are known: fewer could be lying.
    pub fn middle<'a>(
        &self,
        validators: impl ExactSizeIterator<Item = &'a Identity>,
    ) -> Option<Medians> {
        self.middle_at(validators, clock::now(), Instant::now())
    }

    fn middle_at<'a>(
        &self,
        validators: impl ExactSizeIterator<Item = &'a Identity>,
        now: Timestamp,
        at: Instant,
    ) -> Option<Medians> {
        let own = self.against_monotonic(now, at);
        let count = validators.len();
        let all = self.measured.lock().unwrap_or_else(PoisonError::into_inner);
        let is_fresh = |one: &&PeerClock| at.saturating_duration_since(one.heard) < FORGOTTEN_AFTER;
        // A message never seems newer than it is, so a newer one counts at once.
        let others = validators.filter_map(|one| {
            let one = all.get(one).filter(is_fresh)?;
            one.known.map(|known| known.max(one.most))
        });
        let mut known: Vec<i64> =
            [0].into_iter().chain(others.map(|theirs| theirs - own)).collect();
        known.sort_unstable();
        let middle =
            Medians { slower: known[(known.len() - 1) / 2], faster: known[known.len() / 2] };
        (3 * known.len() > 2 * count).then_some(middle)
    }
}

fn is_off(ahead_millis: i64) -> bool {
    ahead_millis.unsigned_abs() > TOLERATED_MILLIS
}

fn difference(ahead_millis: i64) -> String {
    let side = if ahead_millis > 0 { "ahead of" } else { "behind" };
    format!("{:.1} s {side}", ahead_millis.unsigned_abs() as f64 / 1_000.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// This node's clock, and what it heard until then.
    struct Bench {
        clocks: Clocks,
        began: Instant,
        seconds: u64,
        own_ahead: i64,
    }

    const START: u64 = 1_000_000;

    impl Bench {
        fn new() -> Self {
            let clocks = Clocks::default();
            Self { began: clocks.origin, clocks, seconds: 0, own_ahead: 0 }
        }

        fn at(&self) -> Instant {
            self.began + Duration::from_secs(self.seconds)
        }

        fn time(&self, ahead: i64) -> Timestamp {
            Timestamp::from_millis((START + 1_000 * self.seconds).saturating_add_signed(ahead))
        }

        /// Hears each of these nodes every second, with clocks that are ahead of the true time by
        /// so much.
        fn hear(&mut self, seconds: u64, nodes: &[(&str, i64)]) {
            for _ in 0..seconds {
                self.seconds += 1;
                for (peer, ahead) in nodes {
                    let peer = peer.parse().unwrap();
                    self.clocks.heard_at(
                        &peer,
                        self.time(*ahead),
                        self.time(self.own_ahead),
                        self.at(),
                    );
                }
            }
        }

        fn middle(&self, validators: &[&str]) -> Option<(i64, i64)> {
            let names: Vec<Identity> =
                validators.iter().map(|name| name.parse().unwrap()).collect();
            let middle = self.clocks.middle_at(names.iter(), self.time(self.own_ahead), self.at());
            middle.map(|Medians { slower, faster }| (slower, faster))
        }
    }

    const ALL: &[&str] = &["me@O", "a@O", "b@O", "c@O"];

    #[test]
    fn middle_clock_is_that_of_most_validators() {
        let mut bench = Bench::new();
        assert_eq!(bench.middle(ALL), None, "three of four are not known");
        assert_eq!(bench.middle(&ALL[..1]), Some((0, 0)), "a node alone");
        bench.hear(6, &[("a@O", -20)]);
        assert_eq!(bench.middle(ALL), None, "two of four could be lying");
        assert_eq!(bench.middle(&ALL[..2]), Some((-20, 0)), "of two, nobody knows which is right");
        bench.hear(6, &[("a@O", -20), ("b@O", 24_000)]);
        assert_eq!(bench.middle(ALL), Some((0, 0)), "one that is wrong moves nothing");
        bench.hear(6, &[("a@O", -20), ("b@O", 24_000), ("c@O", -30)]);
        assert_eq!(bench.middle(ALL), Some((-20, 0)));
    }

    #[test]
    fn middle_clock_follows_at_once_when_this_nodes_clock_is_set() {
        let mut bench = Bench::new();
        let others = [("a@O", 0), ("b@O", 0), ("c@O", 0)];
        bench.own_ahead = -24_000;
        bench.hear(6, &others);
        assert_eq!(bench.middle(ALL), Some((24_000, 24_000)));
        bench.own_ahead = 0;
        assert_eq!(bench.middle(ALL), Some((0, 0)));
    }

    #[test]
    fn middle_clock_leaves_out_nodes_that_are_gone() {
        let mut bench = Bench::new();
        bench.hear(6, &[("a@O", 0), ("b@O", 0), ("c@O", 0)]);
        bench.own_ahead = -10_000;
        bench.hear(FORGOTTEN_AFTER.as_secs(), &[("a@O", 0), ("b@O", 0)]);
        assert_eq!(bench.middle(ALL), Some((10_000, 10_000)));
        bench.hear(FORGOTTEN_AFTER.as_secs(), &[("a@O", 0)]);
        assert_eq!(bench.middle(ALL), None);
    }

    #[test]
    fn clock_difference_is_that_of_the_fastest_message() {
        let mut bench = Bench::new();
        let peer = "a@O".parse().unwrap();
        let known = |bench: &Bench| {
            let own = bench.clocks.against_monotonic(bench.time(0), bench.at());
            bench.clocks.measured.lock().unwrap()[&peer].known.map(|theirs| theirs - own)
        };
        bench.hear(1, &[("a@O", -9_000)]);
        assert_eq!(known(&bench), None, "it may have been on its way for long");
        bench.hear(1, &[("a@O", -30)]);
        bench.hear(4, &[("a@O", -4_000)]);
        assert_eq!(known(&bench), Some(-30));
        bench.hear(10, &[("a@O", -3_500)]);
        assert_eq!(known(&bench), Some(-3_500), "none was faster");
        assert_eq!(difference(25_000), "25.0 s ahead of");
        assert_eq!(difference(-3_500), "3.5 s behind");
    }
}

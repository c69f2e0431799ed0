//! Records for which validators a height waits, and since when. The Mempool gets this when the
//! height ends. If a transaction expired meanwhile, it can tell which validators were missing.
//!
//! A round that is decided within [`SLOW_ROUND`] leaves no record. A longer round is checked each
//! time that this much time has passed, and once more when it ends without a decision, unless it
//! ended at once. So validators that are only slower than a quorum are not named, and the cost does
//! not grow with the number of votes or transactions.

use std::{sync::Arc, time::Duration};

use minidlt_protocol::types::{Identity, Round, Timestamp};
use minidlt_services::messages::mempool::Stall;

/// Limit: how long a round runs before it counts as waiting for somebody, and the time between two
/// checks after that.
pub const SLOW_ROUND: Duration = Duration::from_millis(1_500);
/// A proposer without transactions waits for `SEAL_AFTER` before it proposes. Nobody is missing
/// then.
const _: () = assert!(SLOW_ROUND.as_millis() >= 2 * super::SEAL_AFTER.as_millis());
/// A round that fails sooner has waited for nobody: its proposer was known to be absent.
const AT_ONCE_MILLIS: u64 = 250;
/// Limit: most changes of the missing validators that are kept for a height. The oldest are
/// forgotten: transactions that expired then name nobody.
pub const MAX_STALLS: usize = 64;

/// The record of the height under way.
#[derive(Debug)]
pub struct Watch {
    /// The current round, and when it began.
    round: Round,
    entered: Timestamp,
    /// When the height began.
    began: Timestamp,
    /// The last check, if validators were missing then.
    looked: Option<Timestamp>,
    stalls: Vec<Stall>,
}

impl Watch {
    /// Begins the record of a height, in this round.
    pub fn start(round: Round, now: Timestamp) -> Self {
        Self { round, entered: now, began: now, looked: None, stalls: Vec::new() }
    }

    pub fn round(&self) -> Round {
        self.round
    }

    pub fn began(&self) -> Timestamp {
        self.began
    }

    pub fn has_waited(&self, now: Timestamp) -> bool {
        now >= self.entered.plus_millis(AT_ONCE_MILLIS)
    }

    /// Records the validators that are missing in the current round, or were missing when it ended.
    pub fn look(&mut self, missing: Vec<Identity>, now: Timestamp) {
        self.go_on(now);
        self.looked = (!missing.is_empty()).then_some(now);
        if missing.is_empty()
            || self.stalls.last().is_some_and(|last| last.until == now && *last.missing == *missing)
        {
            return;
        }
        // It is not known when this changed between two checks, so the new entry begins now. The
        // first entry begins with the height.
        let since = if self.stalls.is_empty() { self.began } else { now };
        if self.stalls.len() == MAX_STALLS {
            self.stalls.remove(0);
        }
        self.stalls.push(Stall { since, until: now, missing: Arc::from(missing) });
    }

    /// The next round begins.
    pub fn enter(&mut self, round: Round, now: Timestamp) {
        self.go_on(now);
        self.round = round;
        self.entered = now;
        self.looked = None;
    }

    /// Extends the last entry until now, if its validators were still missing at the last check.
    fn go_on(&mut self, now: Timestamp) {
        if let Some(last) = self.stalls.last_mut().filter(|last| Some(last.until) == self.looked) {
            last.until = now;
        }
    }

    /// Ends the record, because the height is decided.
    pub fn end(mut self, now: Timestamp) -> Vec<Stall> {
        self.go_on(now);
        self.stalls
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const T: fn(u64) -> Timestamp = Timestamp::from_millis;

    fn who(names: &[&str]) -> Vec<Identity> {
        names.iter().map(|name| format!("{name}@Org").parse().unwrap()).collect()
    }

    fn seen(stalls: &[Stall]) -> Vec<(u64, u64, String)> {
        let names = |stall: &Stall| {
            stall.missing.iter().map(|one| one.name.to_string()).collect::<Vec<_>>().join(" ")
        };
        stalls
            .iter()
            .map(|stall| (stall.since.millis(), stall.until.millis(), names(stall)))
            .collect()
    }

    #[test]
    fn stalls_are_empty_if_a_height_is_decided_early() {
        assert!(Watch::start(Round::ZERO, T(10)).end(T(20)).is_empty());
    }

    #[test]
    fn stalls_join_checks_with_the_same_missing_validators() {
        let mut watch = Watch::start(Round::ZERO, T(10));
        watch.look(who(&["c"]), T(20));
        watch.look(who(&["c"]), T(30));
        assert_eq!(seen(&watch.end(T(33))), [(10, 33, "c".to_owned())]);
    }

    #[test]
    fn stalls_end_with_their_round() {
        let mut watch = Watch::start(Round::ZERO, T(10));
        watch.look(who(&["c"]), T(20));
        watch.enter(Round::new(1), T(21));
        assert_eq!(watch.round(), Round::new(1));
        assert_eq!(seen(&watch.end(T(25))), [(10, 21, "c".to_owned())]);
    }

    #[test]
    fn stalls_follow_changes_up_to_a_limit() {
        let mut watch = Watch::start(Round::ZERO, T(0));
        watch.look(who(&["c"]), T(10));
        watch.look(who(&["c", "d"]), T(20));
        watch.look(who(&[]), T(30));
        watch.look(who(&["d"]), T(40));
        let all = [(0, 20, "c".to_owned()), (20, 30, "c d".to_owned()), (40, 45, "d".to_owned())];
        assert_eq!(seen(&watch.end(T(45))), all);

        let mut watch = Watch::start(Round::ZERO, T(0));
        for i in 0..MAX_STALLS as u64 + 2 {
            watch.look(who(&[if i % 2 == 0 { "c" } else { "d" }]), T(i + 1));
        }
        let stalls = watch.end(T(1_000));
        assert_eq!((stalls.len(), stalls[0].since), (MAX_STALLS, T(3)), "the latest are kept");
    }
}

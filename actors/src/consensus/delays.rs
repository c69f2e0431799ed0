//! Finds the validators whose turns keep the others waiting, so that their proposals are not waited
//! for.
//!
//! A long wait for a proposal is its proposer's debt, and time pays that off. All nodes wait about
//! as long, so they skip the same validators without agreeing on it, and give them their next turn
//! together. A dishonest validator can make others seem late, by beginning heights that have no
//! transactions. But no more validators are skipped than may fail.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use minidlt_protocol::types::Identity;

/// Limit: a slow validator may keep the others waiting for this fraction of the time: 16 means a
/// sixteenth. Beyond it, its turns are skipped.
const DELAY_SHARE: u32 = 16;
/// A proposal may take this much more than two usual blocks. It covers the pause before a proposal.
const TOLERANCE: Duration = Duration::from_millis(20);
/// A debt that is paid off within this time has no effect. One late proposal never exceeds it.
const FREE_DEBT: Duration = Duration::from_secs(2);
/// Limit: a slow validator gets a turn at least this often.
const MAX_DEBT: Duration = Duration::from_secs(20);

/// When the debt of each validator will be paid off.
#[derive(Debug, Default)]
pub struct Delays(BTreeMap<Identity, Instant>);

impl Delays {
    /// Notes how long a proposal was waited for. `usual` is the time of a block.
    pub fn add(&mut self, proposer: &Identity, took: Duration, usual: Duration, now: Instant) {
        self.0.retain(|_, paid| *paid > now);
        if took > 2 * usual + TOLERANCE {
            let debt = took * DELAY_SHARE;
            let debt = self
                .0
                .get(proposer)
                .map_or(debt.min(FREE_DEBT), |paid| (*paid - now + debt).min(MAX_DEBT));
            self.0.insert(proposer.clone(), now + debt);
        }
    }

    /// At most `most` of the `candidates`. They must stand out: if all are slow, skipping some does
    /// not help.
    pub fn slowest(
        &self,
        candidates: impl Fn(&Identity) -> bool,
        most: usize,
        now: Instant,
    ) -> Vec<Identity> {
        let debts = self.0.iter().filter(|(one, _)| candidates(one));
        let mut debts: Vec<_> =
            debts.map(|(one, paid)| (paid.saturating_duration_since(now), one)).collect();
        debts.sort_unstable_by(|one, other| other.cmp(one));
        let limit = debts.get(most).map_or(FREE_DEBT, |(debt, _)| FREE_DEBT.max(2 * *debt));
        debts
            .into_iter()
            .take_while(|(debt, _)| *debt > limit)
            .map(|(_, one)| one.clone())
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const USUAL: Duration = Duration::from_millis(10);

    /// Four validators take turns for ten minutes, of which `most` may be skipped. Returns the
    /// seconds of each one's rounds, and how many turns were skipped.
    fn run(most: usize, millis: impl Fn(usize) -> u64) -> ([u64; 4], usize) {
        let mut delays = Delays::default();
        let began = Instant::now();
        let mut spent = [Duration::ZERO; 4];
        let mut skipped = 0;
        let names = [0, 1, 2, 3].map(|at| format!("node{at}@Org").parse::<Identity>().unwrap());
        let mut now = began;
        let mut turn = 0;
        while now - began < Duration::from_secs(600) {
            let slow = delays.slowest(|_| true, most, now);
            assert!(slow.len() <= most);
            if slow.contains(&names[turn % 4]) {
                skipped += 1;
            } else {
                let took = Duration::from_millis(millis(turn));
                now += took;
                spent[turn % 4] += took;
                delays.add(&names[turn % 4], took, USUAL, now);
            }
            turn += 1;
        }
        (spent.map(|time| time.as_secs()), skipped)
    }

    #[test]
    fn slow_validator_gets_its_share_of_the_time_and_no_more() {
        for late in [60, 200, 950] {
            let ([slow, ..], _) = run(1, |turn| if turn % 4 == 0 { late } else { 10 });
            assert!((30..50).contains(&slow), "{slow} s with {late} ms");
        }
    }

    #[test]
    fn nobody_is_skipped_for_one_slow_round_or_if_all_are_needed() {
        assert_eq!(run(1, |turn| if turn == 40 { 5_000 } else { 10 }).1, 0);
        assert_eq!(run(0, |turn| if turn % 4 == 0 { 200 } else { 10 }).1, 0);
    }

    #[test]
    fn validator_that_slows_the_rounds_of_all_others_does_not_take_their_turns() {
        let ([_, others @ ..], _) = run(1, |turn| if turn % 4 == 0 { 10 } else { 500 });
        assert!(others.iter().all(|seconds| *seconds > 180), "{others:?}");
    }
}

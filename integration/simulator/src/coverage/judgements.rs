//! Counts how often checkers judge, and how often they cannot. One that mostly gives up tests
//! little.
//!
//! Checkers count on their own thread, and the simulation collects the counts after each action.

use std::{cell::RefCell, collections::BTreeMap, fmt};

use super::add;

thread_local! {
    static RECENT: RefCell<Judgements> = RefCell::default();
}

/// By checker.
#[derive(Debug, Clone, Default)]
pub struct Judgements(BTreeMap<&'static str, Counts>);

#[derive(Debug, Clone, Default)]
struct Counts {
    judged: u64,
    /// By reason.
    given_up: BTreeMap<&'static str, u64>,
}

/// Counts a case that a checker has judged.
pub fn judge(checker: &'static str) {
    RECENT.with_borrow_mut(|recent| recent.0.entry(checker).or_default().judged += 1);
}

/// Counts a case that a checker cannot judge.
pub fn give_up(checker: &'static str, reason: &'static str) {
    RECENT.with_borrow_mut(|recent| {
        add(&mut recent.0.entry(checker).or_default().given_up, [(reason, 1)]);
    });
}

impl Judgements {
    /// Returns what this thread has counted since the last call.
    pub(super) fn take_recent() -> Self {
        RECENT.take()
    }

    pub(super) fn merge(&mut self, other: Self) {
        for (checker, counts) in other.0 {
            let sum = self.0.entry(checker).or_default();
            sum.judged += counts.judged;
            add(&mut sum.given_up, counts.given_up);
        }
    }
}

impl fmt::Display for Judgements {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{:<28}  judged  gave up", "Checker that can give up")?;
        let mut all_judged = 0;
        let mut all_given_up = 0;

        for (checker, Counts { judged, given_up }) in &self.0 {
            let count: u64 = given_up.values().sum();
            writeln!(f, "  {checker:<26}{judged:>8} {count:>8}")?;
            for (reason, count) in given_up {
                writeln!(f, "{count:>45}  {reason}")?;
            }
            all_judged += judged;
            all_given_up += count;
        }

        writeln!(f, "  {:<26}{all_judged:>8} {all_given_up:>8}", "all")
    }
}

//! The progress of a bench, which is reported if the bench is interrupted.

use std::{cell::RefCell, fmt, rc::Rc};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Stage {
    #[default]
    Starting,
    Filling,
    Signing,
    Loading,
    Trading,
}

/// The stage of the bench, and the transactions since the start of the load.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Position {
    pub stage: Stage,
    pub submitted: usize,
    pub committed: usize,
    pub refused: usize,
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { stage, submitted, committed, refused } = *self;
        match stage {
            Stage::Starting => f.write_str("starting: nothing was submitted"),
            Stage::Filling => f.write_str("filling the ledger: nothing was measured"),
            Stage::Signing => f.write_str("signing beforehand: nothing was submitted"),
            Stage::Trading => f.write_str("running the day: there is no result"),
            Stage::Loading => {
                let unknown = submitted.saturating_sub(committed + refused);
                write!(
                    f,
                    "loading: {submitted} transactions submitted, {committed} committed, {refused} \
                     refused"
                )?;
                write!(f, ", {unknown} unknown")
            }
        }
    }
}

/// The [`Position`] that the bench updates, and that is read when a signal ends it.
#[derive(Debug, Clone, Default)]
pub struct Tracker(Rc<RefCell<Position>>);

impl Tracker {
    pub fn enter(&self, stage: Stage) {
        self.0.borrow_mut().stage = stage;
    }

    pub fn submitted(&self, count: usize) {
        self.0.borrow_mut().submitted += count;
    }

    pub fn committed(&self) {
        self.0.borrow_mut().committed += 1;
    }

    pub fn refused(&self) {
        self.0.borrow_mut().refused += 1;
    }

    pub fn reached(&self) -> Position {
        *self.0.borrow()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn interrupted_bench_reports_its_progress() {
        let tracker = Tracker::default();
        assert_eq!(tracker.reached().to_string(), "starting: nothing was submitted");
        tracker.enter(Stage::Loading);
        tracker.submitted(5);
        tracker.committed();
        tracker.committed();
        tracker.refused();
        let said = tracker.reached().to_string();
        assert_eq!(said, "loading: 5 transactions submitted, 2 committed, 1 refused, 2 unknown");
    }
}

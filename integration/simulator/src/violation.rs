//! What checkers report.

use std::fmt;

/// As in `node/docs/promises.md`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Promise {
    Conservation,
    Consent,
    NoVeto,
    Accountability,
    OneMeaning,
    Durability,
    Confidentiality,
    Completeness,
    Repetition,
    Reproducibility,
    Intent,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Violation {
    pub promise: Promise,
    /// What went wrong, without names. Shrinking preserves it.
    pub summary: &'static str,
    pub detail: String,
}

impl Promise {
    pub fn violation(self, summary: &'static str, detail: impl ToString) -> Violation {
        Violation { promise: self, summary, detail: detail.to_string() }
    }
}

impl Violation {
    pub fn is_like(&self, other: &Self) -> bool {
        self.promise == other.promise && self.summary == other.summary
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}: {}: {}", self.promise, self.summary, self.detail)
    }
}

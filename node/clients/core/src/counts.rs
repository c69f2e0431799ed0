//! Counts the rows of a sheet by what becomes of them.

use minidlt_rules::{advice::Matching, api::rows::RowStatus};
use serde::Serialize;

use crate::sheet::waits_for_party;

/// How many rows are of each kind.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize)]
pub struct Counts {
    pub new: u64,
    #[serde(rename = "changed")]
    pub amended: u64,
    pub unchanged: u64,
    /// As they were exported; others have amended their records since.
    pub outdated: u64,
    /// Their records had this content, and are cancelled.
    pub cancelled: u64,
    #[serde(skip_serializing_if = "is_zero")]
    pub matched: u64,
    #[serde(skip_serializing_if = "is_zero")]
    pub breaks: u64,
    /// They sign proposals of others.
    #[serde(skip_serializing_if = "is_zero")]
    pub signed: u64,
    /// The number of new and unchanged rows that wait for another party's row.
    #[serde(skip_serializing_if = "is_zero")]
    pub unmatched: u64,
}

fn is_zero(count: &u64) -> bool {
    *count == 0
}

impl Counts {
    pub(crate) fn add(&mut self, status: RowStatus, matching: Option<Matching>, waits_for: &str) {
        self.unmatched += u64::from(matching == Some(Matching::Unmatched));
        match status {
            _ if matching == Some(Matching::Match) => self.matched += 1,
            _ if waits_for_party(matching, waits_for) => self.breaks += 1,
            RowStatus::New => self.new += 1,
            RowStatus::Changed => self.amended += 1,
            RowStatus::Unchanged => self.unchanged += 1,
            RowStatus::Outdated => self.outdated += 1,
            RowStatus::Cancelled => self.cancelled += 1,
            RowStatus::Refused => {}
        }
    }

    pub fn total(&self) -> u64 {
        self.new
            + self.amended
            + self.unchanged
            + self.outdated
            + self.cancelled
            + self.matched
            + self.breaks
            + self.signed
    }
}

impl std::fmt::Display for Counts {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let any = |count: u64, what: &str| {
            if count == 0 { String::new() } else { format!(", {count} {what}") }
        };
        write!(
            f,
            "{} new{}, {} unchanged",
            self.new,
            any(self.amended, "amended"),
            self.unchanged
        )?;
        write!(
            f,
            "{}{}",
            any(self.outdated, "amended since the export"),
            any(self.cancelled, "cancelled before")
        )?;
        let breaks = any(self.breaks, if self.breaks == 1 { "break" } else { "breaks" });
        let unmatched = any(self.unmatched, "unmatched").replace(',', ";");
        write!(
            f,
            "{}{breaks}{}{unmatched}",
            any(self.matched, "matched"),
            any(self.signed, "signed")
        )
    }
}

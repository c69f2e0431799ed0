//! What a command does if its answer lacks private records.

use minidlt_wire::Gaps;
use serde_json::json;

use crate::{failure::Failure, say};

#[derive(Debug, Clone, Copy, Default, clap::Args)]
pub struct Completeness {
    /// Exit with 1, instead of warning, if the answer may lack private records
    #[arg(long)]
    pub complete: bool,
}

/// Collects the gaps of an answer's pages.
pub struct GapReport {
    completeness: Completeness,
    is_json: bool,
    gaps: Gaps,
}

impl Completeness {
    pub fn report(self, is_json: bool) -> GapReport {
        GapReport { completeness: self, is_json, gaps: Gaps::default() }
    }
}

impl GapReport {
    /// Call this before a page is written, so that `--complete` leaves no file.
    pub fn add(&mut self, page: Gaps) -> Result<(), Failure> {
        self.gaps.merge(page);
        if self.gaps.is_complete() || !self.completeness.complete {
            return Ok(());
        }
        self.print_json();
        Err(Failure::failed(self.gaps.clone()))
    }

    /// Call this last, where a long list does not hide the warning.
    pub fn finish(&self) {
        if self.gaps.is_empty() {
            return;
        }
        self.print_json();
        if self.gaps.is_complete() { say::note(&self.gaps) } else { say::warn(&self.gaps) }
    }

    /// On standard error, because programs take each line of the output for a row.
    fn print_json(&self) {
        if self.is_json {
            say::note(json!({ "gaps": self.gaps }));
        }
    }
}

//! The flag with which a command accepts an answer that is not whole or not current.

use minidlt_client::Session;
use minidlt_wire::Gaps;
use serde_json::json;

use crate::{failure::Failure, say};

#[derive(Debug, Clone, Copy, Default, clap::Args)]
pub struct Completeness {
    /// Accept an answer that is incomplete or may be out of date, and say what it lacks
    #[arg(long)]
    pub partial: bool,
    #[arg(long, hide = true, conflicts_with = "partial")]
    complete: bool,
}

/// Collects the gaps of an answer's pages.
pub struct GapReport {
    completeness: Completeness,
    is_json: bool,
    gaps: Gaps,
}

impl Completeness {
    /// Makes a session ask its nodes as the flag says.
    pub fn apply(self, session: Session) -> Session {
        session.with_partial(self.partial)
    }

    pub fn report(self, is_json: bool) -> GapReport {
        GapReport { completeness: self, is_json, gaps: Gaps::default() }
    }
}

impl GapReport {
    /// Call this before a page is written, so that a refusal leaves no file.
    pub fn add(&mut self, page: Gaps) -> Result<(), Failure> {
        self.gaps.merge(page);
        if self.gaps.is_complete() || self.completeness.partial {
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

//! The flag with which a command accepts an answer that is not whole or not current.

use minidlt_client::{ClientError, Session, counted};
use minidlt_wire::{Gaps, Problem, WithGaps};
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
    undelivered: Gaps,
}

impl Completeness {
    /// Makes a session ask its nodes as the flag says.
    pub fn apply(self, session: Session) -> Session {
        session.with_partial(self.partial)
    }

    pub fn report(self, is_json: bool) -> GapReport {
        GapReport {
            completeness: self,
            is_json,
            gaps: Gaps::default(),
            undelivered: Gaps::default(),
        }
    }
}

impl GapReport {
    /// Returns a page of a node's answer, and notes what it lacks.
    pub fn take<T>(&mut self, page: Result<WithGaps<T>, ClientError>) -> Result<T, Failure> {
        if let Some(gaps) = page.as_ref().err().and_then(ClientError::gaps) {
            self.print_json("gaps", gaps);
        }

        let WithGaps { answer, gaps, undelivered } = page?;
        self.gaps.merge(gaps);
        self.undelivered.merge(undelivered);
        Ok(answer)
    }

    /// Notes the gaps of an answer that no node has judged, and refuses it as a node would. Call
    /// this before anything is written, so that a refusal leaves no file.
    pub fn add(&mut self, gaps: Gaps) -> Result<(), Failure> {
        self.gaps.merge(gaps);
        if self.gaps.is_complete() || self.completeness.partial {
            return Ok(());
        }

        self.print_json("gaps", &self.gaps);
        Err(Failure::failed(ClientError::Usage(Problem::of_gaps(self.gaps.clone()).detail)))
    }

    pub fn add_undelivered(&mut self, records: Gaps) {
        self.undelivered.merge(records);
    }

    /// Says what the answer lacks. Call this last, where a long list does not hide it.
    pub fn finish(&self) {
        if !self.gaps.is_empty() {
            self.print_json("gaps", &self.gaps);
            say::note(&self.gaps);
        }
        if !self.undelivered.is_empty() {
            self.print_json("undelivered", &self.undelivered);
            say::note(format_args!(
                "not delivered to your organisation as a reader: {}; see minidlt private missing",
                counted(self.undelivered.missing, "private record")
            ));
        }
    }

    /// On standard error, because programs take each line of the output for a row.
    fn print_json(&self, name: &str, gaps: &Gaps) {
        if self.is_json {
            say::note(json!({ name: gaps }));
        }
    }
}

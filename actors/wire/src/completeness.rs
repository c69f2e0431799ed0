//! Decides whether an answer that lacks private records is given or refused. A node and the sandbox
//! share this decision.
//!
//! | the missing record | is | an answer without it is |
//! |---|---|---|
//! | was accepted by a node of the caller's organisation, as holder or by a share | a gap | refused |
//! | is shown only by other nodes than this one | `hidden` | refused |
//! | names the organisation only as a reader | undelivered | given, and names it |
//! | is written off | a gap | given, and names it |
//! | is purged, has expired, or is not for the caller | nothing | given |
//!
//! A reader confirms nothing before the commit. If an undelivered record counted as a gap, any
//! member could make another's reads fail, by naming it as a reader and withholding the content.

use minidlt_protocol::{
    detail::ErrorDetail,
    private::{PrivateRecord, PrivateRefused},
    types::Name,
};

use crate::{Gap, Gaps, Problem, ProblemKind, WithGaps};

/// So many missing records are named in the text of a refusal.
const PRINTED_GAPS: usize = 3;

/// How an error about an incomplete answer ends.
pub const ACCEPT_PARTIAL: &str = "to accept a partial answer, give --partial or partial=true";

/// What a request accepts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Completeness {
    /// Only an answer that is whole and current.
    #[default]
    Whole,
    /// `complete=false`: an answer that names its gaps, from a node that is current. A client asks
    /// so if it judges each gap itself, as a load does.
    WithGaps,
    /// `partial=true`: also less than that. The answer then says what it lacks.
    Partial,
}

/// The private records that could change an answer, and that the node does not have.
#[derive(Debug, Clone, Default)]
pub struct MissingRecords {
    pub gaps: Gaps,
    pub undelivered: Gaps,
}

impl MissingRecords {
    /// Adds a missing record that the ledger gives to the organisation `own`.
    pub fn add(&mut self, gap: Gap, record: &PrivateRecord, own: &Name) {
        if record.readers.contains(own) && !gap.written_off {
            self.undelivered.add(gap);
        } else {
            self.gaps.add(gap);
        }
    }
}

impl Completeness {
    /// Attaches what is missing to an answer, or refuses an answer that lacks more than this
    /// accepts.
    pub fn admit<T>(self, answer: T, missing: MissingRecords) -> Result<WithGaps<T>, Box<Problem>> {
        let MissingRecords { gaps, undelivered } = missing;
        if self == Self::Whole && !gaps.is_complete() {
            return Err(Box::new(Problem::of_gaps(gaps)));
        }
        Ok(WithGaps { answer, gaps, undelivered })
    }
}

impl Problem {
    /// Refuses an answer that has these gaps.
    pub fn of_gaps(gaps: Gaps) -> Self {
        if gaps.hidden {
            let detail = format!(
                "the answer may lack private records, which only the nodes of your organisation \
                 show; ask one of those; {ACCEPT_PARTIAL}"
            );
            return Self { gaps: Some(gaps), ..Self::new(ProblemKind::Forbidden, detail) };
        }

        let detail = format!(
            "the answer would be incomplete: this node lacks {}; wait for the other holders' \
             nodes, restore an archive, or write off what is lost (see minidlt private missing); \
             {ACCEPT_PARTIAL}",
            describe(&gaps)
        );
        let errors = gaps.awaited().map(error_detail).collect();
        Self { errors, gaps: Some(gaps), ..Self::new(ProblemKind::NotReady, detail) }
    }
}

fn describe(gaps: &Gaps) -> String {
    let count = gaps.missing;
    let noun = if count == 1 { "private record" } else { "private records" };

    let named = gaps.awaited().take(PRINTED_GAPS);
    let mut ids: Vec<_> = named.map(|gap| gap.private_id.to_string()).collect();
    if ids.is_empty() {
        return format!("{count} {noun}");
    }
    if ids.len() < count {
        ids.push("…".into());
    }
    format!("{count} {noun} ({})", ids.join(", "))
}

fn error_detail(gap: &Gap) -> ErrorDetail {
    ErrorDetail::new(PrivateRefused::NotHere.kind(), &"this node lacks a private record")
        .with("private_id", &gap.private_id)
}

#[cfg(test)]
mod tests {
    use minidlt_protocol::types::Hash;

    use super::*;

    fn gaps(written_off: bool) -> Gaps {
        Gaps::from_iter([Gap::new(Hash::from_bytes([7; 32]), None, written_off)])
    }

    fn admit(completeness: Completeness, gaps: Gaps) -> Result<WithGaps<()>, Box<Problem>> {
        completeness.admit((), MissingRecords { gaps, ..MissingRecords::default() })
    }

    #[test]
    fn gap_is_refused_unless_accepted_or_written_off() {
        let problem = admit(Completeness::Whole, gaps(false)).unwrap_err();
        assert!(problem.is(ProblemKind::NotReady) && !problem.is_transient());
        assert_eq!(problem.gaps, Some(gaps(false)));
        for part in ["1 private record (0707", "restore", "write off", "--partial"] {
            assert!(problem.detail.contains(part), "{problem}");
        }

        for accepting in [Completeness::WithGaps, Completeness::Partial] {
            assert_eq!(admit(accepting, gaps(false)).unwrap().gaps, gaps(false));
        }
        assert_eq!(admit(Completeness::Whole, gaps(true)).unwrap().gaps, gaps(true));
    }

    #[test]
    fn undelivered_record_is_named_and_refuses_nothing() {
        let missing = MissingRecords { undelivered: gaps(false), ..MissingRecords::default() };
        let answer = Completeness::Whole.admit((), missing).unwrap();
        assert!(answer.gaps.is_empty());
        assert_eq!(answer.undelivered, gaps(false));
    }
}

//! What `minidlt submit` prints while it proposes records, with or without a key. Standard output
//! gets a line for each proposal, and nothing else.

use minidlt_client::{ClientError, Progress as _, changes::Summary, counted, proposals::Group};
use minidlt_networks::interrupt::Signal;
use minidlt_protocol::{proposals::Outcome, transaction::Operation};
use serde::Deserialize as _;
use thiserror::Error;

use crate::{
    change::commit::{invitation, signed_equal},
    failure::Failure,
    progress::Meter,
    say,
};

#[derive(Debug, Error)]
#[error(
    "{reason}; so far {done} of {total} records wait in proposals; repeat the command to continue"
)]
struct NotProposed {
    reason: String,
    done: usize,
    total: usize,
}

#[derive(Debug, Error)]
#[error(
    "{} skipped, because the same was proposed before and declined; correct the file, or propose \
     it again with --force",
    counted(*.0, "record")
)]
struct DeclinedRows(usize);

/// Fails if rows were skipped because their proposals had been declined.
pub fn check_declined(rows: usize) -> Result<(), Failure> {
    if rows > 0 { Err(Failure::failed(DeclinedRows(rows))) } else { Ok(()) }
}

/// Prints proposals as they are made or found, and counts their rows.
pub struct ProposalReport {
    progress: Meter,
    total_rows: usize,
    rows_per_proposal: usize,
    reported_rows: usize,
    waiting_rows: usize,
    waiting_proposals: usize,
    declined_rows: usize,
    /// Whether the user has signed somebody else's proposal.
    has_signed: bool,
}

impl ProposalReport {
    pub fn new(total_rows: usize, rows_per_proposal: usize) -> Self {
        Self {
            progress: Meter::new("records"),
            total_rows,
            rows_per_proposal,
            reported_rows: 0,
            waiting_rows: 0,
            waiting_proposals: 0,
            declined_rows: 0,
            has_signed: false,
        }
    }

    /// Prints and counts a proposal. `first_place` names its first row.
    pub fn add(&mut self, group: &Group, first_place: &str) {
        self.progress.print(&self.line(group, first_place));
        if let Some(refusal) = &group.proposal.refusal {
            let warning = format!("minidlt: warning: it would be refused now: {}", refusal.detail);
            self.progress.note(&warning);
        }

        if group.proposal.ended.is_none() {
            if !group.is_new && !group.is_signed && group.rows > self.rows_per_proposal {
                self.progress.note("to group its rows otherwise, withdraw it first");
            }
            self.waiting_rows += group.rows;
            self.waiting_proposals += 1;
        }

        let outcome = group.proposal.ended.as_ref().map(|ending| ending.outcome);
        if outcome == Some(Outcome::Declined) {
            self.declined_rows += group.rows;
        }

        self.has_signed |= group.is_signed;
        self.reported_rows += group.rows;
        self.progress.update(self.reported_rows as u64, self.total_rows as u64, "proposed");
    }

    /// Turns an error or a signal into a failure that says how far the command got.
    pub fn check<T>(&self, outcome: Result<Result<T, ClientError>, Signal>) -> Result<T, Failure> {
        let failure = match outcome {
            Ok(Ok(value)) => return Ok(value),
            Ok(Err(error)) if self.reported_rows == 0 => error.into(),
            Ok(Err(error)) => Failure::failed(self.not_proposed(error.to_string())),
            Err(signal) => {
                Failure::interrupted(signal, self.not_proposed(format!("interrupted by {signal}")))
            }
        };

        self.progress.finish();
        Err(failure)
    }

    /// Ends the progress bar, and prints how many records wait. Returns how many were skipped as
    /// declined, for [`check_declined`].
    #[must_use]
    pub fn finish(self) -> usize {
        self.progress.finish();
        let Self { total_rows, waiting_rows, declined_rows, .. } = self;
        if self.has_signed {
            return declined_rows;
        }

        let proposals = counted(self.waiting_proposals, "proposal");
        if waiting_rows + declined_rows < total_rows {
            say::note(format_args!(
                "{waiting_rows} of {total_rows} records wait in {proposals}; --force proposes \
                 again those that were committed"
            ));
        } else if waiting_rows > 1 {
            say::note(format_args!("{waiting_rows} records wait in {proposals}"));
        }
        declined_rows
    }

    fn not_proposed(&self, reason: String) -> NotProposed {
        NotProposed { reason, done: self.reported_rows, total: self.total_rows }
    }

    fn line(&self, group: &Group, first_place: &str) -> String {
        if group.is_signed {
            return signed_line(group, first_place);
        }

        // A single record is named by what it does, and several by their places.
        let proposal = &group.proposal;
        let before = if group.is_new { "" } else { " before" };
        let start = if self.total_rows == 1
            && let Some(operation) = &proposal.operation
            && let Ok(operation) = Operation::deserialize(operation)
        {
            let Summary { whom, what } = Summary::from(&operation);
            format!("{whom}: proposed{before} to be {what}")
        } else {
            format!("{}: proposed{before}", places(group, first_place))
        };

        match &proposal.ended {
            Some(ending) => format!("{start}, and {}: {}", ending.reason, proposal.id),
            None => format!("{start}; {}", invitation(proposal)),
        }
    }
}

/// Returns the line for somebody else's proposal, which the user has signed.
pub fn signed_line(group: &Group, first_place: &str) -> String {
    format!("{}: {}", places(group, first_place), signed_equal(&group.proposal))
}

fn places(group: &Group, first_place: &str) -> String {
    if group.rows > 1 {
        format!("{first_place} and {} more", group.rows - 1)
    } else {
        first_place.to_string()
    }
}

//! The end of a submission: its receipts, what is printed, and whether it has succeeded.

use std::{
    io::{self, Write as _},
    path::Path,
    time::Duration,
};

use minidlt_client::{
    ClientError, NodeClient, Progress as _,
    proofs::receipts::{ReceiptCounts, fetch_all},
    submission::{Outcome, Tally},
};
use minidlt_networks::interrupt::{Interrupts, Signal};
use minidlt_protocol::{genesis::Genesis, types::Hash};
use thiserror::Error;

use crate::{failure::Failure, progress::Meter, say};

/// Time for the block after the last transaction's, which its receipt needs.
pub const RECEIPT_PATIENCE: Duration = Duration::from_secs(60);

/// Most transaction ids that are printed.
pub const MAX_IDS_PRINTED: usize = 10;

/// One more shows that there are too many to print.
pub const IDS_KEPT: usize = MAX_IDS_PRINTED + 1;

#[derive(Debug, Error)]
pub enum Incomplete {
    #[error("not all records were committed: {0}")]
    NotCommitted(Tally),
    #[error("not all records were accepted: {0}")]
    NotAccepted(Tally),
    #[error("{error}; {tally}")]
    Stopped { error: ClientError, tally: Tally },
    #[error("the result cannot be printed: {reason}; {tally}")]
    Unprinted { reason: io::Error, tally: Tally },
    #[error("{missing} receipts are missing, {bad} are bad; {tally}")]
    Receipts { missing: usize, bad: usize, tally: Tally },
    #[error("interrupted by {signal}: {} records sent, {tally}{}", tally.sent(), lacking(*missing))]
    Interrupted { signal: Signal, tally: Tally, missing: usize },
}

fn lacking(receipts: usize) -> String {
    if receipts == 0 { String::new() } else { format!("; {receipts} receipts are missing") }
}

/// Prints the ids and the tally. The tally is the last line, on success and on failure.
pub fn print(outcome: &Outcome) -> io::Result<()> {
    let mut out = say::out();
    if outcome.ids.len() <= MAX_IDS_PRINTED {
        outcome.ids.iter().try_for_each(|id| writeln!(out, "transaction {id}"))?;
    }
    if !outcome.missing.is_empty() {
        let names: Vec<String> = outcome.missing.iter().map(ToString::to_string).collect();
        writeln!(out, "dumped while the acceptance of {} was missing", names.join(", "))?;
    }
    writeln!(out, "{}", outcome.tally)
}

/// Fetches receipts until a signal comes. If this ends early, `outcome` has the reason.
pub async fn fetch_receipts(
    nodes: &[NodeClient],
    outcome: &mut Outcome,
    genesis: &Genesis,
    directory: &Path,
    interrupts: &mut Interrupts,
) -> ReceiptCounts {
    if !outcome.is_interrupted {
        let mut progress = Meter::new("receipts");
        let fetching =
            fetch_all(nodes, &outcome.ids, genesis, directory, RECEIPT_PATIENCE, &mut progress);
        tokio::select! {
            fetched = fetching => match fetched {
                Ok(fetched) => return fetched,
                Err(error) => outcome.error = outcome.error.take().or(Some(error)),
            },
            _ = interrupts.next() => outcome.is_interrupted = true,
        }
        progress.finish();
    }
    as_they_lie_there(directory, &outcome.ids)
}

/// Counts the receipts in a directory. Each is there complete and verified, or not at all.
fn as_they_lie_there(directory: &Path, ids: &[Hash]) -> ReceiptCounts {
    let good = ids.iter().filter(|id| directory.join(format!("{id}.json")).exists()).count();
    ReceiptCounts { good, bad: 0, missing: ids.len() - good }
}

/// Whether everything was done that was asked for.
pub fn conclude(
    outcome: Outcome,
    interrupted: Option<Signal>,
    waited: bool,
    fetched: ReceiptCounts,
) -> Result<(), Failure> {
    let Outcome { tally, error, input_error, .. } = outcome;
    let ReceiptCounts { missing, bad, .. } = fetched;
    if let Some(signal) = interrupted {
        return Err(Failure::interrupted(
            signal,
            Incomplete::Interrupted { signal, tally, missing },
        ));
    }
    if let Some(error) = error.or(input_error) {
        return Err(Failure::failed(Incomplete::Stopped { error, tally }));
    }
    if waited && tally.committed < tally.signed {
        return Err(Failure::failed(Incomplete::NotCommitted(tally)));
    }
    if tally.accepted < tally.signed {
        return Err(Failure::failed(Incomplete::NotAccepted(tally)));
    }
    if missing > 0 || bad > 0 {
        return Err(Failure::failed(Incomplete::Receipts { missing, bad, tally }));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn submission_succeeds_only_if_all_are_committed() {
        let all = Tally { signed: 3, accepted: 3, committed: 3, ..Tally::default() };
        let outcome = |tally| Outcome { tally, ..Outcome::default() };
        let none = ReceiptCounts::default();
        assert!(conclude(outcome(all), None, true, none).is_ok());
        assert!(conclude(outcome(all), None, true, ReceiptCounts { missing: 1, ..none }).is_err());
        let bad = conclude(outcome(all), None, true, ReceiptCounts { good: 2, bad: 1, missing: 0 })
            .unwrap_err();
        assert!(bad.to_string().starts_with("0 receipts are missing, 1 are bad; "), "{bad}");
        let pending = Tally { committed: 0, pending: 3, ..all };
        assert!(conclude(outcome(pending), None, false, none).is_ok());
        let rejected =
            conclude(outcome(Tally { committed: 2, rejected: 1, ..all }), None, true, none)
                .unwrap_err();
        assert!(rejected.to_string().ends_with("2 committed, 1 rejected, 0 dumped"), "{rejected}");
        let mut stopped = outcome(all);
        stopped.input_error = Some(ClientError::Usage("line 3: not JSON".into()));
        assert!(conclude(stopped, None, true, none).is_err());
    }

    #[test]
    fn interrupted_submission_reports_what_was_done() {
        let tally = Tally {
            signed: 9,
            accepted: 7,
            committed: 4,
            undecided: 3,
            unsent: 2,
            ..Tally::default()
        };
        let outcome = Outcome { tally, is_interrupted: true, ..Outcome::default() };
        let fetched = ReceiptCounts { good: 1, bad: 0, missing: 3 };
        assert_eq!(
            conclude(outcome, Some(Signal::Interrupt), true, fetched).unwrap_err().to_string(),
            "interrupted by SIGINT: 7 records sent, 4 committed, 0 rejected, 0 dumped, \
             3 undecided (they may yet be committed), 2 not sent; 3 receipts are missing"
        );
    }

    #[test]
    fn receipts_are_counted_in_their_directory() {
        let directory = tempfile::tempdir().unwrap();
        let ids = [Hash::from_bytes([1; 32]), Hash::from_bytes([2; 32])];
        fs::write(directory.path().join(format!("{}.json", ids[1])), "{}").unwrap();
        fs::write(directory.path().join(format!("{}.json.part", ids[0])), "{").unwrap();
        assert_eq!(
            as_they_lie_there(directory.path(), &ids),
            ReceiptCounts { good: 1, bad: 0, missing: 1 }
        );
    }
}

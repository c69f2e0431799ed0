//! Shows what a file of keyed records would do, before anything is signed.

use std::{
    io::{self, Write as _},
    path::Path,
};

use minidlt_client::{
    ClientError, counted,
    keyed::{Objections, Payment, Survey},
    submission::input::InputFile,
};

use super::flags::Submit;
use crate::{change::commit::NeedsPeople, say};

/// Most sums of payments that are printed without `--check`. A file of lots has one for each row.
const PRINTED_PAYMENTS: usize = 20;

impl Submit {
    pub fn print_preview(&self, survey: &Survey, file: &InputFile) -> io::Result<()> {
        // A load prints amendments and breaks when it gets to them.
        if self.check || self.asks_others() {
            print_amendments(survey, file)?;
        }
        for (place, what) in survey.breaks.iter().filter(|_| self.check || self.out.is_some()) {
            writeln!(say::out(), "{}: break in {what}", file.describe(*place))?;
        }
        survey.plan.accepted_terms.iter().for_each(say::note);
        self.print_payments(&survey.plan.payments);
        if self.check {
            // The records of documents are printed as they are read.
            survey
                .first
                .iter()
                .filter(|_| !self.is_mapped())
                .try_for_each(|record| writeln!(say::out(), "{record}"))?;
            if let Some(people) = &survey.waits_for
                && !self.propose
            {
                say::note(NeedsPeople(people.clone()));
            }
            writeln!(say::out(), "{}, if it is submitted; nothing was", survey.counts)?;
        }
        Ok(())
    }

    /// What the organisation gives, or does as an authority, comes first.
    fn print_payments(&self, payments: &[Payment]) {
        let mut payments: Vec<_> = payments.iter().collect();
        payments.sort_by_key(|payment| matches!(payment.kind, "issue" | "receive" | "release"));
        let most = if self.check { usize::MAX } else { PRINTED_PAYMENTS };
        payments.iter().take(most).for_each(|payment| say::note(&payment.text));
        if payments.len() > most {
            say::note(format_args!(
                "… and {} more; --check lists all before a load",
                payments.len() - most
            ));
        }
    }
}

/// Lists the rows that prevent the load, and says what to do.
pub fn refuse(
    objections: &Objections,
    path: &Path,
    file: &InputFile,
    if_changed: Option<&str>,
) -> Result<(), ClientError> {
    let &Objections { ref listed, differing, earlier, private, unstated, suspicious, count } =
        objections;
    if count == 0 {
        return Ok(());
    }
    listed
        .iter()
        .for_each(|(place, what)| say::note(format_args!("{}: {what}", file.locate(*place))));
    if count > listed.len() as u64 {
        say::note(format_args!("… and {} more", count - listed.len() as u64));
    }
    let changed =
        format!("different from the ledger ({})", if_changed.unwrap_or("to amend: --amend"));
    let kinds = [
        (differing, changed.as_str()),
        (earlier, "as in an earlier revision (to restore it: --amend --force)"),
        (private, "held privately (to publish all the same: --force --public-only)"),
        (unstated, "not stated to be public (add --private-to, or --public-only)"),
        (suspicious, "with a suspicious key or name (if intended: --accept-keys)"),
        (count - differing - earlier - private - unstated - suspicious, "refused"),
    ];
    let kinds = kinds.iter().filter(|(count, _)| *count > 0);
    let kinds: Vec<String> =
        kinds.map(|(count, what)| format!("{} {what}", counted(*count, "record"))).collect();
    Err(ClientError::Content {
        path: path.into(),
        what: format!("{}; nothing was signed", kinds.join(", ")),
    })
}

fn print_amendments(survey: &Survey, file: &InputFile) -> io::Result<()> {
    let mut out = say::out();
    survey
        .amendments
        .iter()
        .try_for_each(|(place, what)| writeln!(out, "{}: amends {what}", file.describe(*place)))?;
    match survey.counts.amended.saturating_sub(survey.amendments.len() as u64) {
        0 => Ok(()),
        more => writeln!(out, "… and {more} more"),
    }
}

//! Plans and sends the rounds of a [`StepRun`](super::StepRun), keeps their totals, and decides
//! whether another round is needed. A round is one survey and one load.

use std::collections::BTreeSet;

use minidlt_core::types::Name;
use minidlt_rules::api::rows::{COMPARED_ROWS, ComparedRow};

use super::{StepOutcome, StepReport};
use crate::{
    audience::Audiences,
    derived::DerivedChange,
    error::{Error, REFUSED_BY_KEEPER, Reason, Result, RowError},
    host::Host,
    load::{IDLE_ROUNDS, Load, Sending, Unsent, in_memory},
    payments::{Payment, PaymentSums, RowPayments},
    review::{ReviewedRecord, RevisionId},
    selection::KEEPER_REFUSAL,
    sheet::{Change, InputRow, Sheet},
    survey::{Finding, Plan, survey},
};

const SENDING: Sending = Sending { most: COMPARED_ROWS, in_order: false, before_proposals: false };

/// What a run remembers from one round to the next. `T` identifies a transaction.
pub(super) struct Runner<'a, H, T> {
    host: &'a H,
    sheet: &'a Sheet,
    /// The user's organisation.
    organisation: &'a Name,
    is_check: bool,

    /// The revisions that the run has replaced. Only a run with a review needs them.
    taken_revisions: BTreeSet<RevisionId>,
    /// The revisions whose payments the user has seen. A later round may have them again.
    announced_revisions: BTreeSet<RevisionId>,
    /// The number of consecutive rounds, up to the latest, that have committed nothing.
    idle_rounds: u32,

    stepped_records: u64,
    transactions: Vec<T>,
    payments: PaymentSums,
    outsiders: BTreeSet<Name>,

    /// What only a check reports.
    records: Vec<ReviewedRecord>,
    audiences: Audiences,
}

/// What a run would do with the records as they are now.
pub(super) struct Round<'a> {
    rows: &'a [InputRow],
    /// The plan of the load, in which only the rows that can take the step are open.
    plan: Plan,
    /// In a check: the record of each acceptable row, by its number.
    records: Vec<(usize, ReviewedRecord)>,
    payments: RowPayments,
    /// The rows that cannot take the step.
    errors: Vec<RowError>,
}

pub(super) enum RoundOutcome {
    /// The run is over, and has skipped the records of these errors.
    Done { errors: Vec<RowError> },
    /// Records or balances have changed, so the run must select its records again.
    Repeat,
}

impl<'a, H: Host, T> Runner<'a, H, T> {
    pub fn new(host: &'a H, sheet: &'a Sheet, organisation: &'a Name, is_check: bool) -> Self {
        Self {
            host,
            sheet,
            organisation,
            is_check,
            taken_revisions: BTreeSet::new(),
            announced_revisions: BTreeSet::new(),
            idle_rounds: 0,
            stepped_records: 0,
            transactions: Vec::new(),
            payments: PaymentSums::default(),
            outsiders: BTreeSet::new(),
            records: Vec::new(),
            audiences: Audiences::default(),
        }
    }

    pub fn taken_revisions(&self) -> &BTreeSet<RevisionId> {
        &self.taken_revisions
    }

    /// Surveys the rows. Unlike a file, a round goes ahead without the rows that are refused.
    pub async fn plan_round<'r>(&self, rows: &'r [InputRow]) -> Result<Round<'r>, H::Error> {
        let mut records = Vec::new();
        let mut errors = Vec::new();
        let mut payments = RowPayments::default();
        // The callback cannot fail, so its first error waits for the end of the survey.
        let mut payments_result = Ok(());

        let on_row = |row: &InputRow, verdict: &ComparedRow, finding: &Finding<'_>| {
            let Some(derived) = &finding.derived else { return };
            if !finding.is_acceptable {
                return;
            }

            if payments_result.is_ok() {
                payments_result = self.add_payments(&mut payments, derived);
            }
            if self.is_check
                && let Some(record) = &verdict.current
            {
                records.push((row.number, ReviewedRecord::of(record, &derived.change.edit)));
            }
        };
        let on_refusal = |error| errors.push(error);
        let mut plan = survey((self.host, self.sheet), in_memory(rows), on_row, on_refusal).await?;
        payments_result?;

        plan.skip_failed(&mut errors);
        Ok(Round { rows, plan, records, payments, errors })
    }

    fn add_payments(
        &self,
        payments: &mut RowPayments,
        derived: &DerivedChange<'_>,
    ) -> Result<(), H::Error> {
        if self.sheet.options.rules.moves.is_empty() {
            return Ok(());
        }

        let change = &derived.change;
        let moves = derived.moves(self.organisation).map_err(Error::unfit)?;
        payments.add(change.row, &change.edit, moves, self.organisation).map_err(Error::unfit)
    }

    /// Returns the payments of a round that no earlier round had, and notes them as announced.
    pub fn new_payments(&mut self, round: &Round<'_>) -> Result<Vec<Payment>, H::Error> {
        let mut is_new = vec![false; round.rows.len()];
        for row in round.rows {
            if round.plan.is_open(row.number)
                && let Some(revision) = revision_of(row)
            {
                is_new[row.number] = self.announced_revisions.insert(revision);
            }
        }

        let mut sums = PaymentSums::default();
        sums.add_rows(&round.payments, |row| is_new[row]).map_err(Error::unfit)?;
        Ok(sums.into_payments())
    }

    /// Counts a round as if all its open rows were committed.
    pub fn dry_run(&mut self, round: Round<'_>) -> Result<RoundOutcome, H::Error> {
        let Round { plan, records, payments, errors, .. } = round;

        self.stepped_records += plan.open.iter().flatten().count() as u64;
        self.payments.add_rows(&payments, |row| plan.is_open(row)).map_err(Error::unfit)?;

        for (row, record) in records {
            if plan.is_open(row) {
                self.records.push(record);
            }
        }
        for (audience, rows) in &plan.audiences.0 {
            for &row in rows.iter().filter(|&&row| plan.is_open(row)) {
                self.audiences.add(row, audience.clone());
            }
        }
        self.outsiders.extend(plan.outsiders);

        Ok(RoundOutcome::Done { errors })
    }

    /// Loads the open rows of a round, and counts those that are committed.
    pub async fn send(
        &mut self,
        round: Round<'_>,
        commit: &impl AsyncFn(&[Change]) -> Result<T, H::Error>,
        progress: &mut impl FnMut(u64, u64),
    ) -> Result<RoundOutcome, H::Error> {
        let Round { rows, plan, payments, errors, .. } = round;
        self.outsiders.extend(plan.outsiders.iter().cloned());

        let load = Load::new(self.host, self.sheet.clone(), || in_memory(rows), plan);
        load.agree_on_secrets(commit).await?;

        let total = self.stepped_records + load.left();
        let mut is_committed = vec![false; rows.len()];
        let on_commit = |changes: &[Change], transaction| {
            for change in changes {
                is_committed[change.row] = true;
            }
            self.stepped_records += changes.len() as u64;
            self.transactions.push(transaction);
            progress(self.stepped_records, total);
        };
        let result = load.run(SENDING, commit, on_commit).await;

        // Even a load that fails may have committed some rows.
        self.payments.add_rows(&payments, |row| is_committed[row]).map_err(Error::unfit)?;
        if self.sheet.options.reviewed.is_some() {
            let committed_rows = rows.iter().filter(|row| is_committed[row.number]);
            self.taken_revisions.extend(committed_rows.filter_map(revision_of));
        }

        if is_committed.contains(&true) {
            self.idle_rounds = 0;
        } else {
            self.idle_rounds += 1;
        }

        match result {
            Ok(()) => self.finish_round(load.take_unsent(), rows, errors),
            Err(error) if is_concurrent_change(&error) && self.idle_rounds < IDLE_ROUNDS => {
                Ok(RoundOutcome::Repeat)
            }
            Err(error) => Err(error),
        }
    }

    /// Decides what becomes of the rows that the load has set aside.
    fn finish_round(
        &self,
        unsent: Vec<Unsent<H::Error>>,
        rows: &[InputRow],
        mut errors: Vec<RowError>,
    ) -> Result<RoundOutcome, H::Error> {
        let (keeper_refusals, mut holder_failures): (Vec<_>, Vec<_>) =
            unsent.into_iter().partition(|group| group.is_refused);

        if let Some(failure) = holder_failures.pop() {
            return Err(Error::Host { kind: String::new(), cause: failure.cause });
        }

        // The records that have taken the step since may have funded the refused ones.
        let has_committed = self.idle_rounds == 0;
        if has_committed && !keeper_refusals.is_empty() {
            return Ok(RoundOutcome::Repeat);
        }

        for row in keeper_refusals.into_iter().flat_map(|group| group.rows) {
            let reason = Reason::refused(REFUSED_BY_KEEPER, KEEPER_REFUSAL);
            let name = revision_of(&rows[row]).map(|revision| revision.name);
            errors.push(RowError { row, name, changes: Vec::new(), reason });
        }
        Ok(RoundOutcome::Done { errors })
    }

    pub fn into_outcome(self, errors: Vec<RowError>) -> StepOutcome<T> {
        let report = StepReport {
            stepped: self.stepped_records,
            transactions: self.transactions,
            errors,
            payments: self.payments.into_payments(),
        };
        StepOutcome {
            report,
            records: self.records,
            audiences: self.audiences,
            outsiders: self.outsiders,
        }
    }
}

/// Returns the revision that a row of a run replaces.
fn revision_of(row: &InputRow) -> Option<RevisionId> {
    let target = row.target.as_ref()?;
    let revision = row.given.revision?;
    Some(RevisionId { name: target.name.clone(), revision, private_id: target.private_id })
}

/// Returns whether a load failed because others have changed records or balances since the survey.
fn is_concurrent_change<E>(error: &Error<E>) -> bool {
    error.is_conflict() || matches!(error, Error::Row(_))
}

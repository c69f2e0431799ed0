//! The rounds of a run of steps, and their totals.

use std::collections::BTreeSet;

use minidlt_core::types::Name;
use minidlt_rules::api::rows::{COMPARED_ROWS, ComparedRow};

use super::StepReport;
use crate::{
    derived::DerivedChange,
    error::{Error, REFUSED_BY_KEEPER, Reason, Result, RowError},
    host::Host,
    load::{IDLE_ROUNDS, Load, Sending, Unsent, in_memory},
    payments::{Payment, PaymentSums, RowPayments},
    selection::KEEPER_REFUSAL,
    sheet::{Change, InputRow, Sheet},
    survey::{Finding, Plan, survey},
};

const SENDING: Sending = Sending { most: COMPARED_ROWS, in_order: false, before_proposals: false };

pub(super) struct Runner<'a, H, T> {
    host: &'a H,
    sheet: &'a Sheet,
    own: &'a Name,
    /// The records and revisions whose payments the user has seen. A later round repeats those that
    /// were left.
    announced: BTreeSet<(Option<String>, u64)>,
    stepped: u64,
    transactions: Vec<T>,
    paid: PaymentSums,
    idle_rounds: u32,
}

/// What a run would do with the records as they are now.
pub(super) struct Round<'a> {
    rows: &'a [InputRow],
    /// Only the rows that can take the step are open.
    plan: Plan,
    /// The name of each row's record.
    names: Vec<Option<String>>,
    payments: RowPayments,
    errors: Vec<RowError>,
}

pub(super) enum Ending {
    Done { errors: Vec<RowError> },
    Repeat,
}

impl<'a, H: Host, T> Runner<'a, H, T> {
    pub fn new(host: &'a H, sheet: &'a Sheet, own: &'a Name) -> Self {
        Self {
            host,
            sheet,
            own,
            announced: BTreeSet::new(),
            stepped: 0,
            transactions: Vec::new(),
            paid: PaymentSums::default(),
            idle_rounds: 0,
        }
    }

    pub async fn plan<'r>(&self, rows: &'r [InputRow]) -> Result<Round<'r>, H::Error> {
        let mut names = Vec::new();
        let mut payments = RowPayments::default();
        let mut summed = Ok(());
        let each = |_: &InputRow, verdict: &ComparedRow, finding: &Finding<'_>| {
            names.push(verdict.name.clone());
            if let Some(derived) = &finding.derived
                && finding.is_acceptable
                && summed.is_ok()
            {
                summed = self.add_payments(&mut payments, derived);
            }
        };
        let mut errors = Vec::new();
        let mut plan =
            survey((self.host, self.sheet), in_memory(rows), each, |error| errors.push(error))
                .await?;
        summed?;
        plan.skip_failed(&mut errors);
        Ok(Round { rows, plan, names, payments, errors })
    }

    fn add_payments(
        &self,
        payments: &mut RowPayments,
        derived: &DerivedChange<'_>,
    ) -> Result<(), H::Error> {
        if self.sheet.options.rules.moves.is_empty() {
            return Ok(());
        }
        let moves = derived.moves(self.own).map_err(Error::unfit)?;
        payments
            .add(derived.change.row, &derived.change.edit, moves, self.own)
            .map_err(Error::unfit)
    }

    /// The payments of a round that no earlier one had.
    pub fn new_payments(&mut self, round: &Round<'_>) -> Result<Vec<Payment>, H::Error> {
        let mut is_new = Vec::new();
        for (open, name) in round.plan.open.iter().zip(&round.names) {
            is_new
                .push(open.is_some_and(|revision| self.announced.insert((name.clone(), revision))));
        }
        let mut sums = PaymentSums::default();
        sums.add_rows(&round.payments, |row| is_new[row]).map_err(Error::unfit)?;
        Ok(sums.into_payments())
    }

    /// Counts a round as if all of it were committed.
    pub fn pretend(
        &mut self,
        Round { plan, payments, errors, .. }: Round<'_>,
    ) -> Result<Ending, H::Error> {
        self.stepped += plan.open.iter().flatten().count() as u64;
        self.paid.add_rows(&payments, |row| plan.open[row].is_some()).map_err(Error::unfit)?;
        Ok(Ending::Done { errors })
    }

    pub async fn send(
        &mut self,
        Round { rows, plan, names, payments, errors }: Round<'_>,
        commit: &impl AsyncFn(&[Change]) -> Result<T, H::Error>,
        progress: &mut impl FnMut(u64, u64),
    ) -> Result<Ending, H::Error> {
        let load = Load::new(self.host, self.sheet.clone(), || in_memory(rows), plan);
        load.agree_on_secrets(commit).await?;

        let total = self.stepped + load.left();
        let mut is_committed = vec![false; rows.len()];
        let report = |changes: &[Change], id| {
            changes.iter().for_each(|change| is_committed[change.row] = true);
            self.stepped += changes.len() as u64;
            self.transactions.push(id);
            progress(self.stepped, total);
        };
        let ended = load.run(SENDING, commit, report).await;
        self.paid.add_rows(&payments, |row| is_committed[row]).map_err(Error::unfit)?;
        self.idle_rounds = if is_committed.contains(&true) { 0 } else { self.idle_rounds + 1 };

        // Others have changed records or balances.
        let is_overtaken =
            |error: &Error<H::Error>| error.is_conflict() || matches!(error, Error::Row(_));
        match ended {
            Ok(()) => self.conclude(load.take_unsent(), &names, errors),
            Err(error) if is_overtaken(&error) && self.idle_rounds < IDLE_ROUNDS => {
                Ok(Ending::Repeat)
            }
            Err(error) => Err(error),
        }
    }

    /// Decides about the rows that a round has set aside.
    fn conclude(
        &self,
        unsent: Vec<Unsent<H::Error>>,
        names: &[Option<String>],
        mut errors: Vec<RowError>,
    ) -> Result<Ending, H::Error> {
        let (refused, mut not_held): (Vec<_>, Vec<_>) =
            unsent.into_iter().partition(|group| group.is_refused);
        if let Some(Unsent { cause, .. }) = not_held.pop() {
            return Err(Error::Host { kind: String::new(), cause });
        }
        // The records that took the step since may have funded the refused ones.
        if self.idle_rounds == 0 && !refused.is_empty() {
            return Ok(Ending::Repeat);
        }
        for row in refused.into_iter().flat_map(|group| group.rows) {
            let reason = Reason::refused(REFUSED_BY_KEEPER, KEEPER_REFUSAL);
            errors.push(RowError { row, name: names[row].clone(), changes: vec![], reason });
        }
        Ok(Ending::Done { errors })
    }

    pub fn into_report(self, errors: Vec<RowError>) -> StepReport<T> {
        StepReport {
            stepped: self.stepped,
            transactions: self.transactions,
            errors,
            payments: self.paid.into_payments(),
        }
    }
}

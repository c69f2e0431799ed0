//! Takes a step for all selected records that balances cover, as in a settlement run. Front ends
//! call [`StepRun::run`]. A run is a load of rows with only a key and the new fields.
//!
//! ```text
//! find records ─▶ rows ─ survey ─▶ round ─▶ announce payments ─▶ load ─▶ report
//!      ▲                                                          │
//!      └──────────── records or balances have changed ────────────┘
//! ```

mod runner;
mod selector;

use std::collections::BTreeSet;

use minidlt_core::types::Name;
use serde::Deserialize;
use serde_json::{Map, Value};

use self::{
    runner::{RoundOutcome, Runner},
    selector::Selector,
};
use crate::{
    audience::Audiences,
    consent::ConsentGuard,
    error::{Result, RowError},
    host::Host,
    payments::Payment,
    review::ReviewedRecord,
    selection::Resolver,
    sheet::{Amend, Change, Options, Sheet},
};

/// A request to take the selected records of a type to a state.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct StepRun {
    /// The state that the records get.
    pub state: String,
    /// The conditions that select the records, each as `FIELD:OP:VALUE`.
    #[serde(rename = "where")]
    pub conditions: Vec<String>,
    /// The fields that the step sets, with their values.
    pub set: Map<String, Value>,
    /// Whether this is a dry run, which sends nothing.
    pub check: bool,
    /// Whether other people's signatures are added to each transaction.
    pub endorsers: bool,
}

/// What a run has done, or what a dry run would do.
#[derive(Debug, Clone, serde::Serialize)]
pub struct StepReport<T, E = RowError> {
    /// The number of records that took the step.
    pub stepped: u64,
    pub transactions: Vec<T>,
    /// The records that were skipped, for example for a shortfall.
    pub errors: Vec<E>,
    /// The payments that took effect.
    pub payments: Vec<Payment>,
}

/// A report, with what a check shows besides.
#[derive(Debug)]
pub struct StepOutcome<T, E = RowError> {
    pub report: StepReport<T, E>,
    /// In a check: the records that would take the step, for a later run to take just these.
    pub records: Vec<ReviewedRecord>,
    /// In a check: who would get the private ones.
    pub audiences: Audiences,
    /// The parties that the step's fields name, and that do not get the record.
    pub outsiders: BTreeSet<Name>,
}

impl<T> StepOutcome<T> {
    /// Gives the errors another form.
    pub fn map_errors<E>(self, convert: impl FnOnce(Vec<RowError>) -> Vec<E>) -> StepOutcome<T, E> {
        let Self { report, records, audiences, outsiders } = self;
        let StepReport { stepped, transactions, errors, payments } = report;

        let report = StepReport { stepped, transactions, errors: convert(errors), payments };
        StepOutcome { report, records, audiences, outsiders }
    }
}

impl StepRun {
    /// Takes the step for all selected records, as a user of `organisation`.
    ///
    /// `commit` signs and commits one transaction. `progress` gets the number of records that are
    /// done, and their total.
    pub async fn run<H: Host, T>(
        &self,
        (host, sheet, organisation): (&H, Sheet, &Name),
        commit: impl AsyncFn(&[Change]) -> Result<T, H::Error>,
        progress: impl FnMut(u64, u64),
    ) -> Result<StepReport<T>, H::Error> {
        self.run_announcing((host, sheet, organisation), commit, progress, |_| {}).await
    }

    /// Takes the step like [`Self::run`], and passes each payment to `announce` before it is
    /// signed.
    pub async fn run_announcing<H: Host, T>(
        &self,
        context: (&H, Sheet, &Name),
        commit: impl AsyncFn(&[Change]) -> Result<T, H::Error>,
        progress: impl FnMut(u64, u64),
        announce: impl FnMut(Payment),
    ) -> Result<StepReport<T>, H::Error> {
        Ok(self.execute(context, commit, progress, announce).await?.report)
    }

    /// Takes the step like [`Self::run_announcing`], and also returns what a check shows.
    pub async fn execute<H: Host, T>(
        &self,
        (host, mut sheet, organisation): (&H, Sheet, &Name),
        commit: impl AsyncFn(&[Change]) -> Result<T, H::Error>,
        mut progress: impl FnMut(u64, u64),
        mut announce: impl FnMut(Payment),
    ) -> Result<StepOutcome<T>, H::Error> {
        self.configure_load(host, &mut sheet.options, organisation).await?;
        let criteria = Selector::new::<H::Error>(self, &sheet, organisation)?;
        let resolver =
            Resolver { host, sheet: &sheet, organisation, conditions: &self.conditions, criteria };
        let mut runner = Runner::new(host, &sheet, organisation, self.check);

        loop {
            let selection = resolver.select(runner.taken_revisions()).await?;
            let round = runner.plan_round(&selection.rows).await?;

            let outcome = if self.check {
                runner.dry_run(round)?
            } else {
                for payment in runner.new_payments(&round)? {
                    announce(payment);
                }
                runner.send(round, &commit, &mut progress).await?
            };

            let mut outcome = match outcome {
                RoundOutcome::Repeat => continue,
                RoundOutcome::Done { errors } => runner.into_outcome(errors),
            };

            let report = &mut outcome.report;
            report.errors.extend(selection.into_errors(report.stepped > 0));
            return Ok(outcome);
        }
    }

    /// Sets the options under which the rows of a run are loaded.
    async fn configure_load<H: Host>(
        &self,
        host: &H,
        options: &mut Options,
        organisation: &Name,
    ) -> Result<(), H::Error> {
        // A record keeps every field that its row lacks.
        options.fields = Some(BTreeSet::new());
        options.amend = Amend::All;
        // Without force, a record could not return to an earlier state.
        options.force = true;
        options.accept_keys = true;

        // A run neither signs proposals nor makes any.
        options.signer = None;
        options.is_alone = !self.endorsers;
        options.sends_waiting = self.endorsers;

        // A type with moves has versions under just those rules under which its keeper nets.
        options.nets_rings = options.rules.private.is_some() && options.versions.is_some();

        if !options.consent && !options.rules.moves.is_empty() {
            let guard = ConsentGuard::read(host, organisation, self.endorsers).await?;
            options.consent_guard = Some(guard.declining(options.no_consent));
        }
        Ok(())
    }
}

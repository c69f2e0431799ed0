//! Takes a step for all selected records that balances cover, as in a settlement run. Front ends
//! call [`StepRun::run`]. A run is a load of rows with only a key and the new fields.
//!
//! ```text
//! list records ─▶ rows ─ survey ─▶ round ─▶ announce payments ─▶ load ─▶ report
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
    selector::{Selection, Selector},
};
use crate::{
    consent::ConsentGuard,
    error::{Result, RowError},
    host::Host,
    payments::Payment,
    selection::{selects_key, unseen},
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
        (host, mut sheet, organisation): (&H, Sheet, &Name),
        commit: impl AsyncFn(&[Change]) -> Result<T, H::Error>,
        mut progress: impl FnMut(u64, u64),
        mut announce: impl FnMut(Payment),
    ) -> Result<StepReport<T>, H::Error> {
        self.configure_load(host, &mut sheet.options, organisation).await?;
        let selector = Selector::new(self, &sheet, organisation);
        let mut runner = Runner::new(host, &sheet, organisation);

        loop {
            let Selection { rows, gaps } = selector.select(host).await?;
            let round = runner.plan_round(&rows).await?;

            let outcome = if self.check {
                runner.dry_run(round)?
            } else {
                for payment in runner.new_payments(&round)? {
                    announce(payment);
                }
                runner.send(round, &commit, &mut progress).await?
            };

            let mut report = match outcome {
                RoundOutcome::Repeat => continue,
                RoundOutcome::Done { errors } => runner.into_report(errors),
            };

            // A missing record may be due, unless the user has named another one.
            if !selects_key(&self.conditions, &sheet.options.rules) || report.stepped == 0 {
                report.errors.extend(unseen(&gaps));
            }
            return Ok(report);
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

        // A run neither signs proposals nor makes any.
        options.signer = None;
        options.is_alone = !self.endorsers;
        options.sends_waiting = self.endorsers;

        // A type with moves has versions under just those rules under which its keeper nets.
        options.nets_rings = options.rules.private.is_some() && options.versions.is_some();

        if !options.consent && !options.rules.moves.is_empty() {
            let guard = ConsentGuard::read(host, organisation, self.endorsers).await?;
            options.consent_guard = Some(guard);
        }
        Ok(())
    }
}

//! Takes a step for many records, as in a settlement run, for the command line and the Rust client.
//! The core's [`StepRun`] decides what is sent. This module signs it, and reports the payments.

use std::cell::RefCell;

use minidlt_client_core::{
    error::{Error, RowError},
    payments::Payment,
    sheet::Change,
    steps::{self, StepRun},
};
use minidlt_protocol::types::{Hash, Name};
use minidlt_wire::Objection;

use super::{
    commit::{failure, nodes_for},
    scope::{RunContext, RunScope},
};
use crate::{
    changes::decide,
    error::ClientError,
    notices::Progress,
    session::Session,
    signer::{Envelope, Signer},
};

/// How long a transaction may wait for its commit, by default.
pub(crate) const RUN_LIFETIME_MILLIS: u64 = 600_000;

/// What a run has done. Each error comes with the name of its record.
pub type StepReport = steps::StepReport<Hash, (String, Objection)>;

/// A [`StepReport`], with the records that a check has found.
pub type StepOutcome = steps::StepOutcome<Hash, (String, Objection)>;

/// Which records a [`StepRun`] takes, and how it is signed.
#[derive(Default)]
pub struct StepOptions {
    /// Whether the run may agree to pay or issue what the records say. Otherwise it lists those
    /// records as errors.
    pub consent: bool,
    /// Whether the step is to add no consent, as for a payer that only confirms a delivery.
    pub no_consent: bool,
    pub scope: RunScope,
    /// The signer of the transactions. With `None`, the session's user signs.
    pub signer: Option<Signer>,
}

/// Takes a step for all selected records that balances cover. It is safe to repeat. `progress` gets
/// a note of each payment before it is signed.
pub async fn step_all(
    session: &Session,
    record_type: &Name,
    run: &StepRun,
    options: StepOptions,
    progress: &mut dyn Progress,
) -> Result<StepReport, ClientError> {
    Ok(run_step(session, record_type, run, options, progress).await?.report)
}

/// Takes a step like [`step_all`]. After a check, the outcome has the records for
/// [`RunScope::reviewed`].
pub async fn run_step(
    session: &Session,
    record_type: &Name,
    run: &StepRun,
    options: StepOptions,
    progress: &mut dyn Progress,
) -> Result<StepOutcome, ClientError> {
    let StepOptions { consent, no_consent, scope, signer } = options;

    let RunContext { session, node, mut sheet, .. } =
        scope.open(session, record_type, &run.conditions).await?;
    sheet.options.consent = consent;
    sheet.options.no_consent = no_consent;

    let signer = RefCell::new(signer);
    let progress = RefCell::new(progress);
    let mut announced_payments = Vec::new();
    let outcome = run
        .execute(
            (&node, sheet, &session.user.identity.organisation),
            async |changes: &[Change]| sign_and_commit(&session, &signer, changes).await,
            |done, total| progress.borrow_mut().update(done, total, "done"),
            |payment| {
                progress.borrow().note(&payment.text);
                announced_payments.push(payment);
            },
        )
        .await
        .map_err(|error| node.error_of(error))?;

    let payments = &outcome.report.payments;
    if !run.check && *payments != announced_payments {
        note_actual_payments(progress.into_inner(), payments);
    }

    Ok(outcome.map_errors(with_names))
}

/// Signs and commits one transaction. The default signer is made at the first call, so a run that
/// sends nothing needs none.
async fn sign_and_commit(
    session: &Session,
    shared_signer: &RefCell<Option<Signer>>,
    changes: &[Change],
) -> Result<Hash, Error<ClientError>> {
    let signer = match shared_signer.take() {
        Some(signer) => signer,
        None => Signer::new(&session.user, RUN_LIFETIME_MILLIS)?,
    };
    let envelope = shared_signer.borrow_mut().insert(signer).sign_changes(changes)?;

    commit_changes(session, changes, &envelope).await
}

/// Submits the signed transaction of these changes, waits for its commit, and returns its id.
pub(crate) async fn commit_changes(
    session: &Session,
    changes: &[Change],
    envelope: &Envelope,
) -> Result<Hash, Error<ClientError>> {
    let nodes = nodes_for(changes, &session.nodes);
    let outcome = decide(&nodes, &envelope.id, &envelope.bytes).await;

    match failure(envelope.id, outcome) {
        Some(failure) => Err(failure.error),
        None => Ok(envelope.id),
    }
}

/// Tells the user which of the announced payments took effect.
fn note_actual_payments(progress: &dyn Progress, payments: &[Payment]) {
    if payments.is_empty() {
        progress.note("none of that took effect");
        return;
    }

    progress.note("of that, this took effect:");
    for payment in payments {
        progress.note(&payment.text);
    }
}

fn with_names(errors: Vec<RowError>) -> Vec<(String, Objection)> {
    errors
        .into_iter()
        .map(|error| (error.name.unwrap_or_default(), error.reason.into_objection()))
        .collect()
}

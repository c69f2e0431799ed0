//! A settlement run.

use std::cell::RefCell;

use minidlt_client_core::{
    error::{Error, RowError},
    payments::Payment,
    sheet::{Change, Options, Sheet},
    steps::{self, StepRun},
};
use minidlt_protocol::types::{Hash, Name};
use minidlt_wire::Objection;

use super::load::{failure, nodes_for};
use crate::{
    api::authorities::AuthorityNotices,
    changes::decide,
    error::ClientError,
    notices::Progress,
    session::Session,
    signer::{Envelope, Signer},
};

/// How long a transaction may wait for its commit, by default.
pub(crate) const RUN_LIFETIME_MILLIS: u64 = 600_000;

/// Each error has the name of its record.
pub type StepReport = steps::StepReport<Hash, (String, Objection)>;

/// How a [`StepRun`] is signed.
#[derive(Default)]
#[non_exhaustive]
pub struct StepOptions {
    /// Whether the run may agree to pay or issue what the records say. Otherwise it lists those
    /// records as errors.
    pub consent: bool,
    pub signer: Option<Signer>,
}

/// Takes a step for all selected records that balances cover. It is safe to repeat.
pub async fn step_all(
    session: &Session,
    of: &Name,
    run: &StepRun,
    signer: Option<Signer>,
    progress: &mut dyn Progress,
) -> Result<StepReport, ClientError> {
    step_all_with(session, of, run, StepOptions { signer, consent: false }, progress).await
}

/// The same, with any options. `progress` gets a note of each payment before it is signed.
pub async fn step_all_with(
    session: &Session,
    of: &Name,
    run: &StepRun,
    StepOptions { consent, signer }: StepOptions,
    progress: &mut dyn Progress,
) -> Result<StepReport, ClientError> {
    let first = session.first_to_sign_for().await?.0;
    let mut session = session.clone();
    let node = session.node_for(first, &[of]).await?;
    let types = node.type_catalog().await?;
    node.note_authorities(types.books(of), &AuthorityNotices::default()).await?;
    let sheet = Sheet::new(of, &types, Options { consent, ..Options::default() });
    let signer = RefCell::new(signer);
    let commit = async |part: &[Change]| -> Result<Hash, Error<ClientError>> {
        let ready =
            signer.take().map_or_else(|| Signer::new(&session.user, RUN_LIFETIME_MILLIS), Ok)?;
        let signed = signer.borrow_mut().insert(ready).sign_changes(part)?;
        commit_changes(&session, part, &signed).await
    };
    let own = &session.user.identity.organisation;
    let progress = RefCell::new(progress);
    let update = |done, total| progress.borrow_mut().update(done, total, "done");
    let mut announced = Vec::new();
    let announce = |payment: Payment| {
        progress.borrow().note(&payment.text);
        announced.push(payment);
    };
    let report = run.run_announcing((&node, sheet, own), commit, update, announce).await;
    let steps::StepReport { stepped, transactions, errors, payments } =
        report.map_err(|error| node.error_of(error))?;
    if !run.check && payments != announced {
        let progress = progress.into_inner();
        progress.note(if payments.is_empty() {
            "none of that took effect"
        } else {
            "of that, this took effect:"
        });
        payments.iter().for_each(|payment| progress.note(&payment.text));
    }
    let named = |error: RowError| (error.name.unwrap_or_default(), error.reason.into_objection());
    Ok(StepReport {
        stepped,
        transactions,
        errors: errors.into_iter().map(named).collect(),
        payments,
    })
}

pub(crate) async fn commit_changes(
    session: &Session,
    part: &[Change],
    signed: &Envelope,
) -> Result<Hash, Error<ClientError>> {
    let decided = decide(&nodes_for(part, &session.nodes), &signed.id, &signed.bytes).await;
    failure(signed.id, decided).map_or(Ok(signed.id), |(error, _)| Err(error))
}

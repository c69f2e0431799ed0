//! A settlement run.

use std::cell::RefCell;

use minidlt_client_core::{
    error::{Error, RowError},
    sheet::{Change, Options, Sheet},
    steps::{self, StepRun},
};
use minidlt_protocol::types::{Hash, Name};
use minidlt_wire::Objection;

use super::load::{failure, nodes_for};
use crate::{changes::decide, error::ClientError, notices::Progress, session::Session, signer::Signer};

/// How long a transaction may wait for its commit, by default.
const LIFETIME_MILLIS: u64 = 600_000;

/// Each error has the name of its record.
pub type StepReport = steps::StepReport<Hash, (String, Objection)>;

/// Takes a step for all selected records that balances cover. It is safe to repeat.
pub async fn step_all(
    session: &Session,
    of: &Name,
    run: &StepRun,
    signer: Option<Signer>,
    progress: &mut dyn Progress,
) -> Result<StepReport, ClientError> {
    let (first, mut session) = (session.first_to_sign_for().await?.0, session.clone());
    let node = session.node_for(first, &[of]).await?;
    let rules = node.keyed_types().await?.remove(of).unwrap_or_default();
    let sheet = Sheet { record_type: of.clone(), options: Options { rules, ..Options::default() } };
    let signer = RefCell::new(signer);
    let commit = async |part: &[Change]| -> Result<Hash, Error<ClientError>> {
        let ready = signer.take().map_or_else(|| Signer::new(&session.user, LIFETIME_MILLIS), Ok)?;
        let signed = signer.borrow_mut().insert(ready).sign_changes(part)?;
        let decided = decide(&nodes_for(part, &session.nodes), &signed.id, &signed.bytes).await;
        failure(signed.id, decided).map_or(Ok(signed.id), |(error, _)| Err(error))
    };
    let own = &session.user.identity.organisation;
    let report = run.run((&node, sheet, own), commit, |done, total| progress.update(done, total, "done")).await;
    let steps::StepReport { stepped, transactions, errors, payments } = report.map_err(|error| node.error_of(error))?;
    let named = |error: RowError| (error.name.unwrap_or_default(), error.reason.into_objection());
    Ok(StepReport { stepped, transactions, errors: errors.into_iter().map(named).collect(), payments })
}

//! Upgrades open records to the current version of their type.

use std::cell::RefCell;

use minidlt_client_core::{
    error::Error,
    inbox::Offer,
    sheet::Change,
    upgrades::{UpgradeReport, UpgradeRun, UpgradeSender},
};
use minidlt_protocol::{
    draft::Draft,
    limits::PROPOSAL_LIFETIME_MILLIS,
    types::{Hash, Name},
    withdrawal::Withdrawal,
};

use super::{offers::sign_offer, proposer::Proposer, withdrawal::withdraw_corrected};
use crate::{
    api::patiently,
    error::ClientError,
    keyed::{RUN_LIFETIME_MILLIS, RunContext, RunScope, commit_changes},
    notices::Progress,
    session::Session,
    signer::Signer,
    transport::node::NodeClient,
};

struct Sender<'a> {
    session: &'a Session,
    node: &'a NodeClient,
    committing: RefCell<Signer>,
    proposing: RefCell<Signer>,
}

/// Proposes the upgrades that others must sign, signs their equal proposals, and commits the rest.
/// It is safe to repeat. `progress` gets a note of each payment before anything is signed.
pub async fn upgrade_all(
    session: &Session,
    of: &Name,
    run: &UpgradeRun,
    progress: &dyn Progress,
) -> Result<UpgradeReport, ClientError> {
    upgrade_within(session, of, run, RunScope::default(), progress).await
}

/// Upgrades like [`upgrade_all`], but only the records of a scope.
pub async fn upgrade_within(
    session: &Session,
    of: &Name,
    run: &UpgradeRun,
    scope: RunScope,
    progress: &dyn Progress,
) -> Result<UpgradeReport, ClientError> {
    let RunContext { session, node, types, sheet } =
        scope.open(session, of, &run.conditions).await?;
    for referrer in types.earlier_referrers(of) {
        node.notices.warn(format_args!(
            "the checks of earlier versions of type {referrer} refuse an upgraded {of}; settle \
             those records first, or upgrade them, too"
        ));
    }

    let plan = run
        .plan(&node, sheet, &session.user.identity)
        .await
        .map_err(|error| node.error_of(error))?;
    plan.report.payments.iter().for_each(|payment| progress.note(&payment.text));
    if run.check {
        return Ok(plan.report);
    }
    let sender = Sender {
        session: &session,
        node: &node,
        committing: Signer::new(&session.user, RUN_LIFETIME_MILLIS)?.into(),
        proposing: Signer::new(&session.user, PROPOSAL_LIFETIME_MILLIS)?.into(),
    };
    plan.send(&sender).await.map_err(|error| node.error_of(error))
}

impl UpgradeSender<ClientError> for Sender<'_> {
    async fn commit(&self, part: &[Change]) -> Result<Hash, Error<ClientError>> {
        let signed = self.committing.borrow_mut().sign_changes(part)?;
        commit_changes(self.session, part, &signed).await
    }

    async fn propose(&self, part: &[Change]) -> Result<Hash, Error<ClientError>> {
        let signed = self.proposing.borrow_mut().sign_changes(part)?;
        let draft = Draft::of(signed.bytes, &self.session.user.network);
        let draft = draft.map_err(|refusal| ClientError::Usage(refusal.to_string()))?;
        let proposer =
            Proposer { session: self.session, node: self.node, attached: &[], replaces: None };
        patiently(async || proposer.propose(&draft).await).await?;
        Ok(draft.id)
    }

    async fn sign(&self, offer: &Offer) -> Result<(), Error<ClientError>> {
        sign_offer(self.session, self.node, offer).await?;
        Ok(())
    }

    async fn withdraw(&self, withdrawal: Withdrawal) -> Result<(), Error<ClientError>> {
        withdraw_corrected(self.session, self.node, withdrawal).await?;
        Ok(())
    }
}

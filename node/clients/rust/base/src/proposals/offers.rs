//! Signs the waiting proposals that the client core has found equal to the user's own rows.

use std::time::{Duration, Instant};

use minidlt_client_core::{
    inbox::{Offer, equal},
    sheet::Change,
};
use minidlt_protocol::state::ExecutionResult;

use super::review::{Review, fate};
use crate::{
    api::proposals::Proposal, changes::result_of, error::ClientError, session::Session,
    transport::node::NodeClient,
};

/// How long to wait for the commit of a complete proposal. Later rows may depend on it.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Signs the proposal that makes exactly these changes, if one asks for the user's signature.
pub async fn sign_equal(
    session: &Session,
    node: &NodeClient,
    changes: &[Change],
) -> Result<Option<Proposal>, ClientError> {
    let found =
        equal((node, &node.type_catalog().await?, &session.user.identity.organisation), changes)
            .await;
    let Some(offer) = found.map_err(|error| node.error_of(error))? else { return Ok(None) };
    sign_offer(session, node, &offer).await.map(Some)
}

pub(super) async fn sign_offer(
    session: &Session,
    node: &NodeClient,
    offer: &Offer,
) -> Result<Proposal, ClientError> {
    let id = offer.proposal;
    let user = &session.user;
    let review = Review::fetch(node, &id, &user.network).await?;
    if !offer.asks_you {
        return Ok(review.proposal);
    }
    let proposal = review.sign(node, &user.identity, &user.signing_key()?.0).await?;
    let outcome =
        if proposal.complete { fate(node, &id, Instant::now() + TIMEOUT).await? } else { None };
    match outcome.map(result_of) {
        Some(Ok((_, ExecutionResult::Failed { reason })) | Err(reason)) => {
            Err(ClientError::NotCommitted { id, reason })
        }
        None if proposal.complete => {
            let error = ClientError::Usage(
                "the proposal has all signatures, but its commit timed out".into(),
            )
            .into();
            Err(ClientError::Undecided { error, id })
        }
        _ => Ok(proposal),
    }
}

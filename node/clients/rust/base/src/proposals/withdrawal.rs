//! Takes back a signature on a transaction that waits at the nodes or in a file.

use minidlt_protocol::{
    draft::Draft,
    state::ExecutionResult,
    transaction::Operation,
    types::{Height, Identity},
    withdrawal::Withdrawal,
};

use crate::{
    changes::{decide, result_of},
    error::ClientError,
    session::Session,
    signer::Signer,
    time::now,
    transport::node::NodeClient,
};

/// How long a withdrawal may wait for its commit.
const LIFETIME_MILLIS: u64 = 3_600_000;

/// The withdrawal of this user's own signature, or else of a colleague's. Nodes refuse what the
/// user may not withdraw.
pub fn withdrawal_of(draft: &Draft, user: &Identity) -> Withdrawal {
    let signers = [&draft.body.author]
        .into_iter()
        .chain(draft.signed.endorsements.iter().map(|one| &one.endorser));
    let nearest =
        signers.min_by_key(|signer| (*signer != user, signer.organisation != user.organisation));
    Withdrawal { proposal: draft.id, user: nearest.unwrap_or(user).clone(), replaced: false }
}

/// Withdraws a proposal that newer edits correct, and tells the user so.
pub(super) async fn withdraw_corrected(
    session: &Session,
    node: &NodeClient,
    withdrawal: Withdrawal,
) -> Result<(), ClientError> {
    let id = withdrawal.proposal;
    withdraw(session, withdrawal).await?;
    node.notices.note(format_args!("withdrew proposal {id}, which has the former values"));
    Ok(())
}

/// Signs and submits a withdrawal, and returns the block in which it took effect. It is safe to
/// repeat.
pub async fn withdraw(session: &Session, withdrawal: Withdrawal) -> Result<Height, ClientError> {
    let id = withdrawal.proposal;
    let operation = Operation::Withdraw(withdrawal.into());
    let signed = Signer::new(&session.user, LIFETIME_MILLIS)?.sign_operation(operation, now());
    let signed =
        signed.map_err(|refusal| ClientError::NotWithdrawn { id, reason: refusal.to_string() })?;
    match result_of(decide(&session.nodes, &signed.id, &signed.bytes).await?) {
        Ok((_, ExecutionResult::Failed { reason })) | Err(reason) => {
            Err(ClientError::NotWithdrawn { id, reason })
        }
        Ok((height, _)) => Ok(height),
    }
}

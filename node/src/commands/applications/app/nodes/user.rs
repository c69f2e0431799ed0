//! Performs the requests of the client core at a user's node.

use std::{path::Path, time::Duration};

use actix_rt::time::sleep;
use minidlt_client::{
    ClientError, NodeClient, Notices, Session,
    api::transactions::TransactionOutcome,
    changes::{decide, result_of},
    proposals::Review,
    signer::Signer,
    time::now,
};
use minidlt_protocol::{
    draft::Draft as SignedDraft, limits::PROPOSAL_LIFETIME_MILLIS, rows::Objection,
    transaction::Refusal, types::Hash,
};
use minidlt_sandbox::{Call, Draft, Reply};

/// Limit: how long a scenario waits for real nodes to answer a request, or to catch up.
pub const TIMEOUT: Duration = Duration::from_secs(120);

#[derive(Clone)]
pub struct User {
    pub session: Session,
    pub node: NodeClient,
}

impl User {
    pub async fn connect(directory: &Path) -> Result<Self, ClientError> {
        let mut session = Session::open(directory, None, &[], Notices::default())?;
        Ok(Self { node: session.own_node().await?, session })
    }

    /// Fails only if the node does: a scenario must not take that for a refusal.
    pub async fn perform(&self, call: Call) -> Result<Reply, ClientError> {
        self.reply_to(self.send(call)).await
    }

    /// Nodes submit a complete proposal by themselves, but tell nobody if a holder refuses it. So
    /// its author does, too.
    pub async fn complete(&self, proposal: &SignedDraft) -> Result<Reply, ClientError> {
        let reply = self.reply_to(self.submit(proposal)).await?;
        match self.node.transaction(&proposal.id).await {
            Ok(outcome @ TransactionOutcome::Committed(_)) => reply_of(proposal.id, outcome),
            _ => Ok(reply),
        }
    }

    async fn reply_to(
        &self,
        request: impl Future<Output = Result<Reply, ClientError>>,
    ) -> Result<Reply, ClientError> {
        match self.node.within(TIMEOUT, request).await {
            Err(ClientError::Refused { problem, .. }) if problem.status < 500 => {
                Ok(Reply::Refusal(objection(problem.kind(), &problem.detail)))
            }
            Err(ClientError::NotCommitted { reason, .. }) => {
                Ok(Reply::Refusal(objection("", &reason)))
            }
            reply => reply,
        }
    }

    pub async fn review(&self, proposal: &Hash) -> Result<Review, ClientError> {
        Review::fetch(&self.node, proposal, &self.session.user.network).await
    }

    async fn send(&self, call: Call) -> Result<Reply, ClientError> {
        match call {
            Call::Http { path, body, .. } => {
                Ok(Reply::Text(self.node.ask(&path, body.as_deref()).await?.to_string()))
            }
            Call::Submit(draft) => match self.sign(draft)? {
                Ok(signed) => self.submit(&signed).await,
                Err(refusal) => Ok(Reply::Refusal((&refusal).into())),
            },
            Call::Propose(draft) => {
                match self.sign(Draft { lifetime_millis: PROPOSAL_LIFETIME_MILLIS, ..draft })? {
                    Ok(signed) => Ok(Reply::Text(self.node.propose(&signed).await?.id.to_string())),
                    Err(refusal) => Ok(Reply::Refusal((&refusal).into())),
                }
            }
            Call::Sign { proposal } => self.endorse(proposal).await,
            Call::Pause(millis) => {
                sleep(Duration::from_millis(millis)).await;
                Ok(Reply::Text(String::new()))
            }
        }
    }

    fn sign(
        &self,
        Draft { operation, contents, lifetime_millis }: Draft,
    ) -> Result<Result<SignedDraft, Refusal>, ClientError> {
        let user = &self.session.user;
        let envelope = Signer::new(user, lifetime_millis)?.sign_operation(operation, now());
        Ok(envelope.and_then(|envelope| {
            SignedDraft::of(envelope.bytes, &user.network)?.with_contents(contents)
        }))
    }

    async fn endorse(&self, id: Hash) -> Result<Reply, ClientError> {
        let user = &self.session.user;
        self.review(&id).await?.sign(&self.node, &user.identity, &user.signing_key()?.0).await?;
        Ok(Reply::Text(id.to_string()))
    }

    async fn submit(&self, signed: &SignedDraft) -> Result<Reply, ClientError> {
        reply_of(signed.id, decide(&self.session.nodes, &signed.id, &signed.to_bytes()).await?)
    }
}

fn reply_of(id: Hash, outcome: TransactionOutcome) -> Result<Reply, ClientError> {
    if let TransactionOutcome::Rejected(rejected) = &outcome {
        return Ok(Reply::Refusal(objection(&rejected.kind, &rejected.reason)));
    }
    let (_, result) =
        result_of(outcome).map_err(|reason| ClientError::NotCommitted { id, reason })?;
    if result.is_ok() {
        return Ok(Reply::Text(id.to_string()));
    }
    let error = result.details().into_iter().next().unwrap_or_default();
    Ok(Reply::Failure(objection(&error.code, &error.message)))
}

fn objection(kind: &str, detail: &str) -> Objection {
    Objection { kind: kind.into(), detail: detail.into(), errors: vec![] }
}

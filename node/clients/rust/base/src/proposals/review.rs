//! What those do who are asked: read a proposal, sign it or add a note, and see what becomes of it.

use std::time::Instant;

use minidlt_config::user::UserSettings;
use minidlt_protocol::{
    crypto::SecretKey,
    draft::{Draft, DraftError},
    keyed::Edit,
    proposals::{Note, NoteKind},
    types::{Hash, Identity},
};
use minidlt_wire::{ProblemKind, WholeProposal};
use serde_json::json;

use crate::{
    api::{proposals::Proposal, transactions::TransactionOutcome},
    changes::endorse,
    error::ClientError,
    time::now,
    transport::node::NodeClient,
};

/// A proposal as somebody sees it before he signs.
pub struct Review {
    /// The node's word.
    pub proposal: Proposal,
    /// What is signed, with the private content if the node has that. Both are checked against the
    /// id.
    pub draft: Draft,
    /// See [`NodeClient::private_moves`].
    pub moves: Vec<Option<Edit>>,
}

impl Review {
    /// Fetches a proposal, also one that has ended.
    pub async fn fetch(node: &NodeClient, id: &Hash, network: &Hash) -> Result<Self, ClientError> {
        let WholeProposal { mut proposal, transaction, .. } = node.proposal_or_ended(id).await?;
        let draft = Draft::from_json(json!(transaction), network);
        let contents = proposal.contents.drain(..).chain(proposal.content.take()).collect();
        let draft = draft.and_then(|draft| Ok::<_, DraftError>(draft.with_contents(contents)?));
        match draft.map_err(|error| node.unexpected(&format!("proposal {id}: {error}")))? {
            draft if draft.id == *id => {
                Ok(Self { proposal, moves: node.private_moves(&draft).await, draft })
            }
            _ => Err(node.unexpected("another transaction")),
        }
    }

    /// Whether it is a private record whose content the node does not show, or has destroyed.
    pub fn lacks_content(&self) -> bool {
        self.draft.contents().len() < self.draft.body.operation.private_records().len()
    }

    /// Adds a user's signature, and returns the proposal as it is then.
    pub async fn sign(
        &self,
        node: &NodeClient,
        user: &Identity,
        key: &SecretKey,
    ) -> Result<Proposal, ClientError> {
        if self.lacks_content() {
            let what = format!(
                "{} does not show you its content, so nothing is signed; ask your own node",
                node.url()
            );
            return Err(ClientError::Usage(what));
        }
        let mut draft = Draft { content: None, batch: vec![], ..self.draft.clone() };
        let signature = key.try_sign(&draft.statement())?;
        endorse(&mut draft, user, signature)
            .map_err(|error| ClientError::Usage(error.to_string()))?;
        node.propose(&draft).await
    }
}

/// Signs a note, and adds it to a proposal. `replacement` is for [`NoteKind::Replace`].
pub async fn add_note(
    node: &NodeClient,
    (user, key): (&UserSettings, &SecretKey),
    id: &Hash,
    (kind, text, replacement): (NoteKind, &str, Option<Hash>),
) -> Result<Proposal, ClientError> {
    let note =
        Note { created: now(), by: user.identity.clone(), kind, text: text.into(), replacement };
    note.check_form(id)
        .map_err(|refusal| ClientError::Usage(format!("the note is not signed: {refusal}")))?;
    let signature = key.try_sign(&note.statement(&user.network, id))?;
    node.add_note(id, note, &signature).await
}

/// Waits for what becomes of a proposal that has all signatures. `None` if it still waits after the
/// `deadline`.
pub async fn fate(
    node: &NodeClient,
    id: &Hash,
    deadline: Instant,
) -> Result<Option<TransactionOutcome>, ClientError> {
    let mut known = None;
    loop {
        match node.proposal(id).await {
            Err(error) if error.is(ProblemKind::NotFound) => break,
            Err(error) => return Err(error),
            Ok(_) if Instant::now() > deadline => return Ok(None),
            Ok(_) => known = Some(node.proposal_changes(known).await?),
        }
    }
    match node.transaction(id).await {
        Err(error) if error.is(ProblemKind::NotFound) => {
            let ended = node.proposal_or_ended(id).await?.proposal.ended;
            Err(ended.map_or(error, |ending| ClientError::NotCommitted {
                id: *id,
                reason: ending.reason,
            }))
        }
        found => found.map(Some),
    }
}

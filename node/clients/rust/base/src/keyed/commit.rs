//! Signs and commits single transactions of keyed changes, and tells the client core why one
//! failed. Loads and settlement runs use it.

use std::{cell::RefCell, slice};

use minidlt_client_core::{
    error::{Error, FAILED, REFUSED_BY_KEEPER},
    sheet::Change,
};
use minidlt_protocol::{detail::ErrorDetail, state::ExecutionResult, types::Hash};

use super::sheet::Sheet;
use crate::{
    api::{attachments::AttachmentFile, transactions::TransactionOutcome},
    changes::{decide_with, result_of},
    error::ClientError,
    signer::Signer,
    transport::node::NodeClient,
};

/// Commits the transactions of a load, several at a time.
pub(super) struct Committer<'a> {
    sheet: &'a Sheet<'a>,
    nodes: &'a [NodeClient],
    signer: RefCell<Signer>,
    last_conflict: RefCell<Option<Conflict>>,
}

/// A row whose transaction conflicted with the ledger.
pub(super) struct Conflict {
    pub row: usize,
    pub reason: String,
}

/// Why a transaction took no effect.
pub(super) struct Failure {
    pub error: Error<ClientError>,
    /// This names the edit that caused it.
    detail: ErrorDetail,
}

impl<'a> Committer<'a> {
    pub fn new(sheet: &'a Sheet<'a>, nodes: &'a [NodeClient], signer: Signer) -> Self {
        Self { sheet, nodes, signer: RefCell::new(signer), last_conflict: RefCell::new(None) }
    }

    /// Signs changes as one transaction, sends it with its files, and waits for its commit.
    pub async fn commit(&self, part: &[Change]) -> Result<Hash, Error<ClientError>> {
        let envelope = self.signer.borrow_mut().sign_changes(part)?;
        let nodes = nodes_for(part, self.nodes);
        let files = self.files_of(&part[0]);
        let outcome = decide_with(&nodes, &envelope.id, &envelope.bytes, files).await;

        let Some(Failure { error, detail }) = failure(envelope.id, outcome) else {
            return Ok(envelope.id);
        };
        if error.is_conflict() {
            self.last_conflict.replace(Some(Conflict::new(part, detail)));
        }
        Err(error)
    }

    pub fn take_last_conflict(&self) -> Option<Conflict> {
        self.last_conflict.take()
    }

    /// Returns the row's original document if it is attached, and otherwise the sheet's files.
    fn files_of(&self, change: &Change) -> &[AttachmentFile] {
        match self.sheet.file.original(change.row) {
            Some(original) if !change.edit.documents.is_empty() => slice::from_ref(original),
            _ => self.sheet.files(),
        }
    }
}

impl Conflict {
    fn new(part: &[Change], detail: ErrorDetail) -> Self {
        let change = detail.index.and_then(|index| part.get(index)).unwrap_or(&part[0]);
        let reason = match detail.record {
            Some(record) => format!("{record}: {}", detail.message),
            None => detail.message,
        };
        Self { row: change.row, reason }
    }
}

/// Returns the nodes that may see these changes. Private ones go only to nodes of the user's
/// organisation.
pub(super) fn nodes_for(part: &[Change], nodes: &[NodeClient]) -> Vec<NodeClient> {
    if !part.iter().any(Change::is_private) {
        return nodes.to_vec();
    }
    nodes.iter().filter(|node| restrict_to_own_organisation(node)).cloned().collect()
}

/// Lets a client talk only to the user's organisation. Returns `false` if its node is known to
/// belong to another.
fn restrict_to_own_organisation(node: &NodeClient) -> bool {
    let Some(user) = &node.asker else { return true };
    node.accept_only(slice::from_ref(&user.organisation)) != Some(false)
}

/// Returns why a transaction took no effect, or `None` if it did.
pub(super) fn failure(
    id: Hash,
    outcome: Result<TransactionOutcome, ClientError>,
) -> Option<Failure> {
    let (mut kind, details) = match &outcome {
        Ok(TransactionOutcome::Rejected(rejection)) => {
            (rejection.kind.clone(), rejection.errors.clone())
        }
        Ok(TransactionOutcome::Committed(commit)) => (FAILED.into(), commit.errors.clone()),
        Err(ClientError::Refused { problem, .. }) => {
            (problem.kind().into(), problem.errors.clone())
        }
        _ => Default::default(),
    };

    let cause = match outcome {
        Ok(outcome) => match result_of(outcome) {
            Ok((_, ExecutionResult::Failed { reason })) | Err(reason) => {
                ClientError::NotCommitted { id, reason }
            }
            Ok(_) => return None,
        },
        Err(error) => error,
    };

    let detail = details.into_iter().next().unwrap_or_else(|| ErrorDetail::new(&kind, &cause));
    if detail.code == REFUSED_BY_KEEPER {
        kind = REFUSED_BY_KEEPER.into();
    }
    Some(Failure { error: Error::Host { kind, cause }, detail })
}

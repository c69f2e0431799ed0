//! Gives a signed transaction to a node as a proposal, with its files, perhaps in the place of
//! another one.

use minidlt_client_core::{corrections::Corrections, differences::files};
use minidlt_protocol::{
    draft::Draft,
    proposals::{NotKept, NoteKind},
    types::Hash,
    withdrawal::Withdrawal,
};
use minidlt_wire::ProblemKind;

use super::{
    review::{Review, add_note},
    withdrawal::{withdraw, withdraw_corrected},
};
use crate::{
    api::{
        attachments::AttachmentFile,
        proposals::{Proposal, is_lack_of_signatures},
    },
    error::ClientError,
    session::Session,
    transport::node::NodeClient,
};

pub struct Proposer<'a> {
    pub session: &'a Session,
    /// For a private record, one of a holder: see [`Session::only_of`].
    pub node: &'a NodeClient,
    /// The files of the records. A node gets those that a proposal names.
    pub attached: &'a [AttachmentFile],
    /// A proposal of the user that ends in favour of this one.
    pub replaces: Option<Hash>,
}

impl Proposer<'_> {
    pub async fn propose(&self, draft: &Draft) -> Result<Proposal, ClientError> {
        if let Some(former) = &self.replaces {
            self.replace(former, draft).await?;
        }
        match self.node.propose(draft).await {
            Err(error) if error.is(ProblemKind::AttachmentMissing) && !self.attached.is_empty() => {
                let named = files(&draft.body.operation, draft.contents());
                for attached in self.attached.iter().filter(|file| named.contains(&file.attachment))
                {
                    self.node.send_attachment(&draft.id, attached).await?;
                }
                self.node.propose(draft).await
            }
            proposed => proposed,
        }
    }

    /// Withdraws the user's proposals that have other values for the keyed records of a draft. A
    /// load does this for all its rows at once.
    pub async fn correct_earlier(&self, draft: &Draft) -> Result<(), ClientError> {
        let Self { session, node, .. } = *self;
        let types = node.type_catalog().await?;
        let corrections = Corrections { host: node, types: &types, author: &session.user.identity };

        let withdrawals = corrections.of_draft(draft).await;
        for withdrawal in withdrawals.map_err(|error| node.error_of(error))? {
            withdraw_corrected(session, node, withdrawal).await?;
        }
        Ok(())
    }

    /// Ends a proposal only for one that can take its place. No node gets the new signature until
    /// the old one is void, so both are never committed.
    async fn replace(&self, former: &Hash, draft: &Draft) -> Result<(), ClientError> {
        if draft.body.operation.private_records().is_empty() {
            check_public(former, self.session, self.node).await?;
        }
        let user = &*self.session.user;
        let report = self.node.explain_unsigned(draft).await?;
        let obstacle = match report.refusal {
            Some(refusal) if !is_lack_of_signatures(&refusal.kind) => {
                format!("would be refused: {}", refusal.detail)
            }
            _ if report.waits_for.is_empty() => {
                "needs nobody's signature; withdraw that, and submit this".into()
            }
            _ => {
                let note = (NoteKind::Replace, "", Some(draft.id));
                add_note(self.node, (user, &user.signing_key()?.0), former, note).await?;
                let withdrawal =
                    Withdrawal { proposal: *former, user: user.identity.clone(), replaced: true };
                withdraw(self.session, withdrawal).await?;
                return Ok(());
            }
        };
        Err(ClientError::Usage(format!(
            "proposal {former} is not replaced, because the new one {obstacle}"
        )))
    }
}

/// Refuses to correct a private proposal in public, before anything of the correction is sent.
pub async fn check_public(
    former: &Hash,
    session: &Session,
    node: &NodeClient,
) -> Result<(), ClientError> {
    match Review::fetch(node, former, &session.user.network)
        .await?
        .draft
        .body
        .operation
        .private_records()
    {
        [_, ..] => Err(ClientError::Usage(NotKept::Disclosure(*former).to_string())),
        _ => Ok(()),
    }
}

//! Makes private records of edits. A node of the user's own organisation tells their tags, and whose signatures they need.

use std::time::Duration;

use minidlt_protocol::{keyed::Edit, private::PrivateEdit, transaction::Content, types::Name};
use minidlt_wire::{PrivateFields, ProblemKind, Rows, SheetRow};
use serde_json::json;
use tokio::time::sleep;

use crate::{
    api::attachments::AttachmentFile,
    changes::decide,
    error::ClientError,
    signer::{Envelope, Private, Signer},
    time,
    transport::node::NodeClient,
};

/// Limit: how often a node is asked whether it has the holders' secret, after that was submitted.
const TRIES: u32 = 30;
const TRY_AFTER: Duration = Duration::from_millis(300);

/// The organisations that hold private records with a key. Ask only nodes of the user's own organisation about them:
/// see [`crate::Session::only_of`].
pub struct Holders<'a> {
    /// In order, with the user's organisation.
    pub names: Vec<Name>,
    /// The files that belong to a single revision.
    pub attached: &'a [AttachmentFile],
}

impl Holders<'_> {
    /// As a query names them.
    pub fn joined(&self) -> String {
        self.names.iter().map(Name::as_str).collect::<Vec<_>>().join(",")
    }

    /// Submits a secret for the tags of this type, unless the holders have one. Of several at once, the first counts.
    pub async fn agree_on_secret(
        &self,
        record_type: &Name,
        (node, nodes): (&NodeClient, &[NodeClient]),
        signer: impl FnOnce() -> Result<Signer, ClientError>,
    ) -> Result<(), ClientError> {
        let no_rows = Rows { holders: self.names.clone(), ..Rows::default() };
        if !node.compare(record_type, &no_rows).await?.secret_missing {
            return Ok(());
        }
        let private = Private { holders: self.names.clone(), keep_for: None, attachments: vec![] };
        let fields = PrivateFields { keyed: Some(PrivateEdit::Secret), needs: None };
        // The content's random seed is the secret.
        let record = Content::from_json(&json!({"secret": true}));
        let signed = signer()?.sign_private_with(Some(record_type.clone()), (private, fields), record, time::now())?;
        match decide(nodes, &signed.id, &signed.bytes).await {
            Err(error) if !error.is(ProblemKind::RecordExists) => return Err(error),
            _ => {}
        }
        for _ in 0..TRIES {
            match node.compare(record_type, &no_rows).await {
                Ok(answer) if !answer.secret_missing => return Ok(()),
                Err(error) if !error.is_transient() => return Err(error),
                _ => sleep(TRY_AFTER).await,
            }
        }
        Err(ClientError::NotCommitted { id: signed.id, reason: "the holders have no secret yet; try again".into() })
    }

    /// Has the node check an amendment or a cancellation. Returns its fields, and the people who must sign, in words.
    pub async fn judge(&self, node: &NodeClient, edit: &Edit) -> Result<(PrivateFields, String), ClientError> {
        let row = SheetRow { content: content_of(edit)?, revision: edit.replaces, owner: edit.owner.clone() };
        let (cancel, holders) = (edit.content.is_none(), self.names.clone());
        let asked = Rows { rows: vec![row], insist: true, cancel, holders, ..Rows::default() };
        let verdict = node.compare(&edit.record_type, &asked).await?.rows.pop();
        let verdict = verdict.ok_or_else(|| node.unexpected("a comparison without its row"))?;
        match (verdict.private, verdict.refusal) {
            (Some(fields), _) => Ok((fields, verdict.waits_for)),
            (None, Some(why)) => Err(ClientError::Edit(why.detail)),
            (None, None) => Err(ClientError::Edit("it was cancelled, or has changed meanwhile; look at it".into())),
        }
    }

    /// Signs the revision that an edit makes. `fields` come from a node, and must say the same as the edit.
    pub fn sign(&self, signer: &mut Signer, edit: &Edit, fields: PrivateFields) -> Result<Envelope, ClientError> {
        let is_same = |keyed: PrivateEdit| {
            let cancels = matches!(keyed, PrivateEdit::Cancel { .. });
            keyed != PrivateEdit::Secret && keyed.replaces() == edit.replaces && cancels == edit.content.is_none()
        };
        if !fields.keyed.is_some_and(is_same) {
            return Err(ClientError::Edit("the node tells of another revision; try again".into()));
        }
        let attachments = AttachmentFile::named(self.attached);
        let private = Private { holders: self.names.clone(), keep_for: None, attachments };
        signer.sign_private_with(Some(edit.record_type.clone()), (private, fields), content_of(edit)?, time::now())
    }
}

/// A cancellation repeats the content that it replaces.
fn content_of(edit: &Edit) -> Result<Content, ClientError> {
    edit.content.clone().or_else(|| edit.before.clone()).ok_or_else(|| ClientError::Edit("it has no content".into()))
}

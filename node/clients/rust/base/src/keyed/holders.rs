//! Makes private records of edits. A node of the user's own organisation tells their tags, and whose signatures they need.

use minidlt_client_core::private::{agree_on_secret, check_edit, record_of};
use minidlt_protocol::{keyed::Edit, types::Name};
use minidlt_wire::PrivateFields;

use crate::{
    api::attachments::AttachmentFile,
    changes::decide,
    error::ClientError,
    signer::{Envelope, Private, Signer},
    time,
    transport::node::NodeClient,
};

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
        let commit = async |record, fields| {
            let private = Private { holders: self.names.clone(), keep_for: None, attachments: vec![] };
            let signed =
                signer()?.sign_private_with(Some(record_type.clone()), (private, fields), record, time::now())?;
            Ok(decide(nodes, &signed.id, &signed.bytes).await?)
        };
        agree_on_secret(node, (record_type, &self.names), commit).await.map_err(|error| node.error_of(error))
    }

    /// Has the node check an amendment or a cancellation. Returns its fields, and the people who must sign, in words.
    pub async fn judge(&self, node: &NodeClient, edit: &Edit) -> Result<(PrivateFields, String), ClientError> {
        let change = check_edit(node, &self.names, edit.clone()).await.map_err(|error| node.error_of(error))?;
        Ok((change.private, change.waits_for))
    }

    /// Signs the revision that an edit makes. `fields` come from a node, and must say the same as the edit.
    pub fn sign(&self, signer: &mut Signer, edit: &Edit, fields: PrivateFields) -> Result<Envelope, ClientError> {
        let other = || ClientError::Edit("the node reports another revision; try again".into());
        let record = record_of(edit, &fields).ok_or_else(other)?;
        let attachments = AttachmentFile::named(self.attached);
        let private = Private { holders: self.names.clone(), keep_for: None, attachments };
        signer.sign_private_with(Some(edit.record_type.clone()), (private, fields), record, time::now())
    }
}

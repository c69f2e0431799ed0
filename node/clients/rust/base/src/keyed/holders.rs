//! Makes private records of edits. A node of the user's own organisation tells their tags, and
//! whose signatures they need.

use minidlt_client_core::{
    catalog::TypeCatalog,
    edits::{EditOptions, HeldEdit, prepare, type_that_needs_own_node},
    error::Error,
    private::agree_on_secret,
    sheet::Change,
};
use minidlt_protocol::{
    rows::{HELD_PRIVATELY, MAY_BE_PRIVATE},
    types::Name,
};

use crate::{
    api::attachments::AttachmentFile, changes::decide, error::ClientError, session::Session,
    signer::Signer, transport::node::NodeClient,
};

/// How long the holders' secret may wait for its commit.
pub(super) const SECRET_LIFETIME_MILLIS: u64 = 600_000;

/// The organisations that hold private records with a key. Ask only nodes of the user's own
/// organisation about them: see [`crate::Session::only_of`].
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

    /// Submits a secret for the tags of this type, unless the holders have one. Of several at once,
    /// the first counts.
    pub async fn agree_on_secret(
        &self,
        record_type: &Name,
        (node, nodes): (&NodeClient, &[NodeClient]),
        signer: impl FnOnce() -> Result<Signer, ClientError>,
    ) -> Result<(), ClientError> {
        let commit = async |part: &[Change]| commit_secret(nodes, signer(), part).await;
        agree_on_secret(node, (record_type, &self.names), commit)
            .await
            .map(drop)
            .map_err(|error| node.error_of(error))
    }
}

pub(super) async fn commit_secret(
    nodes: &[NodeClient],
    signer: Result<Signer, ClientError>,
    part: &[Change],
) -> Result<(), Error<ClientError>> {
    let signed = signer?.sign_changes(part)?;
    decide(nodes, &signed.id, &signed.bytes).await?;
    Ok(())
}

impl Session {
    /// Returns a node that may see these edits: `node`, or one of the user's organisation if they
    /// may be private.
    pub async fn node_for_edits(
        &mut self,
        node: NodeClient,
        edits: &[HeldEdit],
        types: &TypeCatalog,
        options: EditOptions,
    ) -> Result<NodeClient, ClientError> {
        if edits.iter().any(|one| one.may_be_private(types)) {
            return self.own_node().await;
        }

        let own = &self.user.identity.organisation;
        match type_that_needs_own_node(edits, types, own, options) {
            Some(record_type) => self.node_to_judge(record_type).await,
            None => Ok(node),
        }
    }
}

/// The changes of one transaction, and the node for it. If they may be private, the session keeps
/// only the nodes of the user's organisation, and missing secrets are committed.
pub async fn changes_of(
    edits: &[HeldEdit],
    session: &mut Session,
    node: NodeClient,
    options: EditOptions,
) -> Result<(Vec<Change>, NodeClient), ClientError> {
    let types = node.type_catalog().await?;
    let node = session.node_for_edits(node, edits, &types, options).await?;
    let own = &session.user.identity.organisation;

    let commit = async |part: &[Change]| {
        let signer = Signer::new(&session.user, SECRET_LIFETIME_MILLIS);
        commit_secret(&session.nodes, signer, part).await
    };
    match prepare((&node, &types, Some(own)), edits, options, commit).await {
        Ok(changes) => Ok((changes, node)),
        Err(Error::Refused(refusal))
            if [HELD_PRIVATELY, MAY_BE_PRIVATE].contains(&&*refusal.kind) =>
        {
            Err(ClientError::Usage(refusal.detail))
        }
        Err(error) => Err(node.error_of(error)),
    }
}

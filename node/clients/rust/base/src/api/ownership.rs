//! What another organisation's node says of private records is not believed: it may have made it
//! up.

use std::slice;

use minidlt_protocol::{
    genesis::Genesis,
    registry::{EntryKey, Organisation},
    types::Name,
};
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::state_proofs;
use crate::{
    error::ClientError,
    transport::{
        claims::{Claim, claims_of},
        node::{NodeClient, UserOrganisation},
    },
};

/// A node that is not of the user's organisation.
#[derive(Debug, Clone)]
pub struct ForeignNode {
    pub url: String,
    /// Whose it is, in words.
    pub owner: String,
}

impl NodeClient {
    /// Returns the organisation for which the user signs, if a session has made this client.
    pub(crate) fn user_organisation(&self) -> Option<&Name> {
        self.asker.as_ref().map(|user| &user.member)
    }

    /// Whose the node is that has answered, unless it is of the user's organisation.
    pub(crate) async fn stranger(&self) -> Result<Option<ForeignNode>, ClientError> {
        let Some(UserOrganisation { organisation: own, genesis, .. }) = self.asker.as_deref()
        else {
            return Ok(None);
        };
        if self.verdict().doubts(own) {
            self.verdict().believe(proven(self, own, genesis).await?);
        }
        if self.verdict().is_of(slice::from_ref(own)) == Some(true) {
            return Ok(None);
        }
        let other = self.identity().map(|node| node.organisation).filter(|other| other != own);
        let owner = other.map_or_else(
            || "an organisation that it does not prove".into(),
            |other| other.to_string(),
        );
        Ok(Some(ForeignNode { url: self.url().to_string(), owner }))
    }

    /// Gets what may have private records. Also tells if the node that gave this very answer is
    /// another organisation's.
    pub(super) async fn told<T: DeserializeOwned>(
        &self,
        path: &str,
    ) -> Result<(T, Option<ForeignNode>), ClientError> {
        self.told_as(path, |node, body| node.json(&body)).await
    }

    /// Gets an answer that may have private records, and parses it with `read`. Also tells if the
    /// node that answered is another organisation's.
    pub(super) async fn told_as<T>(
        &self,
        path: &str,
        read: impl Fn(&Self, Vec<u8>) -> Result<T, ClientError>,
    ) -> Result<(T, Option<ForeignNode>), ClientError> {
        self.read(async |node| {
            let body = node.answer(node.http()?.get(node.address(path)), Vec::new()).await?;
            let stranger = node.stranger().await?;
            Ok((read(node, body)?, stranger))
        })
        .await
    }
}

/// Forgets what a node says of private records. Returns whether it said anything.
pub fn drop_contents<'a>(transactions: impl Iterator<Item = &'a mut Value>) -> bool {
    let mut has_dropped = false;
    for transaction in transactions.filter_map(Value::as_object_mut) {
        for name in ["content", "attachments", "key", "owner"] {
            has_dropped |= transaction.remove(name).is_some();
        }
        let rows = transaction.get_mut("private").and_then(Value::as_array_mut);
        has_dropped |= rows.is_some_and(|rows| drop_contents(rows.iter_mut()));
    }
    has_dropped
}

/// Removes the private contents from all transactions of a block. Returns whether there were any.
pub fn drop_contents_of(block: &mut Value) -> bool {
    drop_contents(block.get_mut("content").and_then(Value::as_array_mut).into_iter().flatten())
}

/// The claims that a node proves for an organisation. None, if it has no sound proof.
pub async fn proven(
    node: &NodeClient,
    organisation: &Name,
    genesis: &Genesis,
) -> Result<Vec<Claim>, ClientError> {
    match state_proofs::entry::<Organisation>(
        node,
        &EntryKey::Organisation(organisation.clone()),
        genesis,
    )
    .await
    {
        Err(error) if error.is_transient() => Err(error),
        entry => Ok(entry.iter().flat_map(claims_of).collect()),
    }
}

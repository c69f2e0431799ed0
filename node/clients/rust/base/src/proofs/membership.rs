//! Fetches membership proofs (introductions), and keeps only those that verify.

use minidlt_protocol::{genesis::Genesis, membership::MembershipProof};

use crate::{error::ClientError, transport::node::NodeClient};

/// Fetches the proof of who is enrolled now, and checks it like a node that is started with it.
pub async fn fetch(node: &NodeClient, genesis: &Genesis) -> Result<String, ClientError> {
    let text = text(node).await?;
    match MembershipProof::from_text(&text)
        .and_then(|introduction| introduction.verify(&genesis.id(), &genesis.registry()))
    {
        Ok(_) => Ok(text),
        Err(reason) => Err(ClientError::BadIntroduction {
            url: node.url().to_string(),
            reason: Box::new(reason),
        }),
    }
}

/// The proof as the node gives it, unchecked.
pub(crate) async fn text(node: &NodeClient) -> Result<String, ClientError> {
    node.text("/v1/introduction", "an introduction").await
}

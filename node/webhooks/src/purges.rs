//! What a receiver need not erase after a purge.

use minidlt_client_base::{ClientError, NodeClient, Session};
use minidlt_protocol::{
    inventory::Purges,
    private::Purge,
    types::{Hash, RulesVersion},
};

use super::status::{Reporter, Work};

/// The private ids of the revisions that stay. `rules` are those of the purge's block. Waits until
/// a node tells them.
pub async fn kept(
    (id, purge): (&Hash, &Purge),
    rules: RulesVersion,
    session: &Session,
    reporter: &Reporter,
) -> Vec<Hash> {
    let mut purges = Purges::default();
    purges.add_by(purge, rules, []);
    if purges.binds(&session.user.identity.organisation) {
        return Vec::new();
    }
    reporter.insist(Work::Blocks, async || Ok(ask(&session.nodes, id).await?)).await
}

/// Another organisation's node could have the receiver erase its copy, so it is asked only if none
/// is the user's own.
async fn ask(nodes: &[NodeClient], id: &Hash) -> Result<Vec<Hash>, ClientError> {
    let mut failure = None;
    for node in nodes {
        let answer = match node.is_own().await {
            Ok(false) => continue,
            Ok(true) => node.kept_revisions(id).await,
            Err(error) => Err(error),
        };
        match answer {
            Ok(kept) => return Ok(kept),
            Err(error) => failure = Some(error),
        }
    }
    match failure {
        Some(error) => Err(error),
        None => nodes.first().ok_or_else(ClientError::no_node)?.kept_revisions(id).await,
    }
}

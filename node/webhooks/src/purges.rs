//! What a receiver must erase after a purge, and what it may keep.

use minidlt_client_base::{ClientError, NodeClient, Session};
use minidlt_protocol::{
    inventory::Purges,
    private::Purge,
    types::{Hash, RulesVersion},
};
use minidlt_wire::KeptRevisions;

use super::status::{Reporter, Work};

/// The private ids of the revisions that stay, and of those that go. `rules` are those of the
/// purge's block. Waits until a node tells them.
pub async fn revisions(
    (id, purge): (&Hash, &Purge),
    rules: RulesVersion,
    session: &Session,
    reporter: &Reporter,
) -> KeptRevisions {
    let attempt = async || Ok(ask(&session.nodes, id).await?);
    let mut revisions = reporter.insist(Work::Blocks, attempt).await;

    // If the block itself shows that nothing stays, no node can say otherwise.
    let mut purges = Purges::default();
    purges.add_by(purge, rules, []);
    if purges.binds(&session.user.identity.organisation) {
        revisions.erase.append(&mut revisions.keep);
    }
    revisions
}

/// Another organisation's node could have the receiver erase its copy, so it is asked only if none
/// is the user's own.
async fn ask(nodes: &[NodeClient], id: &Hash) -> Result<KeptRevisions, ClientError> {
    let mut failure = None;
    for node in nodes {
        let answer = match node.is_own().await {
            Ok(false) => continue,
            Ok(true) => node.purged_revisions(id).await,
            Err(error) => Err(error),
        };
        match answer {
            Ok(revisions) => return Ok(revisions),
            Err(error) => failure = Some(error),
        }
    }
    match failure {
        Some(error) => Err(error),
        None => nodes.first().ok_or_else(ClientError::no_node)?.purged_revisions(id).await,
    }
}

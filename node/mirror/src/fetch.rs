//! Fetches private contents from the nodes of the user's organisation.

use std::collections::BTreeMap;

use futures_util::{StreamExt as _, stream};
use minidlt_client_base::{ClientError, NodeClient, Session, wire::ProblemKind};
use minidlt_protocol::{
    private::PrivateContent,
    types::{Hash, Height},
};

use crate::holding::Holding;

/// Limit: contents that are asked for at the same time.
const AT_ONCE: usize = 4;

/// Adds those that the organisation's nodes give, each checked against its root. An error if no
/// such node answers.
pub async fn contents(
    session: &Session,
    holdings: &[Holding],
    found: &mut BTreeMap<Hash, PrivateContent>,
) -> Result<(), ClientError> {
    let mut failure = None;
    let mut has_answer = false;
    for node in &session.nodes {
        if holdings.iter().all(|holding| found.contains_key(&holding.id)) {
            return Ok(());
        }
        match ask(node, holdings, found).await {
            Ok(is_own) => has_answer |= is_own,
            Err(error) => failure = Some(error),
        }
    }
    let own = &session.user.identity.organisation;
    let none = || {
        ClientError::Usage(format!(
            "--private: only nodes of {own} can provide private records; specify one with --node"
        ))
    };
    if has_answer { Ok(()) } else { Err(failure.unwrap_or_else(none)) }
}

/// Returns whether this is a node of the user's organisation.
async fn ask(
    node: &NodeClient,
    holdings: &[Holding],
    found: &mut BTreeMap<Hash, PrivateContent>,
) -> Result<bool, ClientError> {
    if !node.is_own().await? {
        return Ok(false);
    }
    node.height_from(holdings.last().map_or(Height::GENESIS, |last| last.place.0)).await?;
    let missing = holdings.iter().filter(|holding| !found.contains_key(&holding.id));
    let (wanted, batched): (Vec<&Holding>, Vec<&Holding>) =
        missing.partition(|one| one.id == one.transaction);
    for batch in batched.chunk_by(|one, next| one.transaction == next.transaction) {
        let by_id: BTreeMap<Hash, &Holding> = batch.iter().map(|one| (one.id, *one)).collect();
        let held = node
            .private_contents(&batch[0].transaction, false, |id| by_id.get(id).map(|one| one.root))
            .await?;
        found.extend(held.records.into_iter().map(|held| (held.private_id, held.content)));
    }
    let contents =
        stream::iter(&wanted).map(|one| node.checked_private(&one.id, &one.root)).buffered(AT_ONCE);
    let mut contents = std::pin::pin!(contents.zip(stream::iter(&wanted)));
    while let Some((content, holding)) = contents.next().await {
        match content {
            Ok(content) => drop(found.insert(holding.id, content)),
            Err(error) if error.is(ProblemKind::NotFound) || error.is(ProblemKind::NotReady) => {}
            Err(error) => return Err(error),
        }
    }
    Ok(true)
}

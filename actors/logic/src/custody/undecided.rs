//! Brings the contents of an *undecided* transaction, which waits for the keeper of a private book,
//! to a keeper's node that did not endorse it. Otherwise nothing would decide it if the endorsing
//! node were lost.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_protocol::{
    block::SharedTransaction,
    limits::{MAX_PROPOSED, MAX_PROPOSED_BYTES},
    private::{PrivateContents, check_root},
    registry::Registry,
    types::{Hash, Identity, Name},
};

use crate::{
    LocalNode,
    stores::{New, VaultError},
};

/// The undecided transactions that the node's organisation holds, by their ids.
pub type Waiting = BTreeMap<Hash, SharedTransaction>;

/// Contents with the ids of their transactions.
pub type Contents = Vec<(Hash, PrivateContents)>;

/// Chooses the node that is asked for each transaction. Each `round` asks the next one.
pub fn requests(
    transactions: &[SharedTransaction],
    connected: &BTreeSet<Identity>,
    registry: &Registry,
    round: usize,
) -> BTreeMap<Identity, Vec<Hash>> {
    let mut requests: BTreeMap<Identity, Vec<Hash>> = BTreeMap::new();
    for transaction in transactions.iter().take(MAX_PROPOSED) {
        // Each of these promised to keep the contents.
        let mut nodes: Vec<_> =
            transaction.signed_by().filter(|signer| connected.contains(signer)).collect();
        // These were sent them, if they were there.
        let absent = transaction.absent_hosts(registry);
        nodes.extend(connected.iter().filter(|peer| absent.contains(&peer.organisation)));

        if let Some(at) = round.checked_rem(nodes.len()) {
            requests.entry(nodes[at].clone()).or_default().push(transaction.id);
        }
    }
    requests
}

/// The contents of those of these transactions that `asker` is to decide, as many as fit into a
/// message.
pub fn find_for(
    node: &LocalNode<'_>,
    waiting: &Waiting,
    asker: &Name,
    ids: &[Hash],
) -> Result<Contents, VaultError> {
    let mut found = Vec::new();
    let mut bytes = 0;
    for transaction in ids.iter().filter_map(|id| waiting.get(id)) {
        if transaction.keeper(&node.registry) != Some(asker) {
            continue;
        }
        let Some(contents) = node.vault.get_all(&transaction.contents_for(asker))? else {
            continue;
        };

        bytes += contents.size();
        if bytes > MAX_PROPOSED_BYTES {
            break;
        }
        found.push((transaction.id, contents));
    }
    Ok(found)
}

/// Keeps the contents that have the roots of a waiting transaction.
pub fn keep(node: &LocalNode<'_>, waiting: &Waiting, received: Contents) -> Result<(), VaultError> {
    let mut new = Vec::new();
    for (id, contents) in received {
        let Some(transaction) = waiting.get(&id) else { continue };
        new.extend(New::all(transaction, &transaction.contents_for(node.own()), contents));
    }

    new.retain(|one| check_root(&one.id.root, &one.content).is_ok());
    node.vault.keep(&new).map(drop)
}

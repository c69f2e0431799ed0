//! Brings the contents of an *undecided* transaction, which waits for the keeper of a private book,
//! to a keeper's node that did not endorse it. Otherwise nothing would decide it if the endorsing
//! node were lost.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_protocol::{
    block::SharedTransaction,
    limits::{MAX_PROPOSED, MAX_PROPOSED_BYTES},
    mempool::Mempool,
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

/// The undecided transactions that the nodes of `holder` keep, at most `limit`. Those that it is to
/// decide come first, so that what waits for an absent keeper does not hide them.
pub fn list(
    mempool: &Mempool,
    holder: &Name,
    registry: &Registry,
    limit: usize,
) -> Vec<SharedTransaction> {
    let tenants = registry.tenants(holder);
    let held =
        mempool.undecided().filter(|one| tenants.contains_any(one.holders().unwrap_or_default()));
    let (own, others): (Vec<_>, Vec<_>) =
        held.partition(|one| one.keeper(registry) == Some(holder));

    let own = fair_share(own, limit, |transaction| &transaction.author.organisation);
    own.into_iter().chain(others).take(limit).cloned().collect()
}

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

/// At most `limit` items, in their order. Those left out are the last of the authors with the most,
/// so that one member's transactions that cannot be decided do not hide the others'.
fn fair_share<T, A: Ord>(items: Vec<T>, limit: usize, author: impl Fn(&T) -> A) -> Vec<T> {
    if items.len() <= limit {
        return items;
    }
    let mut counts = BTreeMap::<A, usize>::new();
    let mut ranked = Vec::new();
    for (position, item) in items.into_iter().enumerate() {
        let rank = counts.entry(author(&item)).or_default();
        *rank += 1;
        ranked.push((*rank, position, item));
    }
    ranked.sort_by_key(|(rank, ..)| *rank);
    ranked.truncate(limit);
    ranked.sort_by_key(|(_, position, _)| *position);
    ranked.into_iter().map(|(.., item)| item).collect()
}

#[cfg(test)]
mod tests {
    use super::fair_share;

    #[test]
    fn backlog_of_one_author_does_not_hide_the_others() {
        let waiting = vec!["a1", "a2", "a3", "a4", "b1", "a5", "c1"];
        assert_eq!(fair_share(waiting, 4, |name| name.chars().next()), ["a1", "a2", "b1", "c1"]);
    }
}

//! Finds out what happened to the transactions of an earlier run.
//!
//! | transaction | what happens |
//! |---|---|
//! | has expired | If it is committed, it is done. Otherwise, its records are signed again |
//! | was signed with a former key | The same |
//! | was signed before a recovery | The same |
//! | can still be committed | It is sent again |
//! | can still be committed, but the file has other records now | All nodes are asked. If one has it, nothing is sent |

use std::{
    collections::BTreeSet,
    time::{Duration, Instant},
};

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use minidlt_protocol::{
    crypto::PublicKey,
    limits::CLOCK_WINDOW_MILLIS,
    registry::{Node, NodeRole},
    types::{Hash, Identity, Timestamp},
};
use minidlt_wire::{ProblemKind, Status, TransactionStatus};
use tokio::time::sleep;

use super::{
    checkpoint::Checkpoint,
    journal::{Backlog, Fate},
    pipeline::Outcome,
};
use crate::{error::ClientError, notices::counted, time, transport::node::NodeClient};

const QUESTIONS: usize = 16;
const PAUSE: Duration = Duration::from_secs(1);
/// Longer than clocks may differ.
const TIMEOUT: Duration = Duration::from_secs(90);

/// What the earlier run has certainly committed.
#[derive(Debug, Default)]
pub struct Carryover {
    records: u64,
    ids: Vec<Hash>,
}

impl Carryover {
    fn of(left: &Backlog) -> Self {
        let committed =
            || left.transactions.values().filter(|earlier| earlier.fate == Fate::Committed);
        let records = committed().map(|earlier| earlier.records.len() as u64).sum();
        Self { records, ids: committed().map(|earlier| earlier.id).collect() }
    }

    /// Adds the result of this run.
    pub fn and(mut self, outcome: Outcome, keep_ids: usize) -> Outcome {
        let mut tally = outcome.tally;
        for count in [&mut tally.signed, &mut tally.accepted, &mut tally.committed] {
            *count += self.records;
        }
        self.ids.extend(&outcome.ids);
        self.ids.truncate(keep_ids);
        Outcome { tally, ids: self.ids, ..outcome }
    }
}

/// Leaves only transactions that are committed, or can be sent again. The first node must answer.
/// `key` is the one that `author` signs with now.
pub async fn settle(
    checkpoint: &mut Checkpoint,
    nodes: &[NodeClient],
    author: &Identity,
    key: Option<PublicKey>,
) -> Result<Carryover, ClientError> {
    let Some((first, _)) = nodes.split_first() else { return Ok(Carryover::default()) };
    settle_recovered(checkpoint, first).await?;
    settle_expired(&mut checkpoint.left, first).await?;
    if let Some(key) = key {
        settle_replaced(checkpoint, nodes, author, &key).await?;
    }
    if !checkpoint.is_as_it_was() {
        // What was sent last may not have arrived yet.
        sleep(PAUSE).await;
        let open = checkpoint.left.open();
        ask_all_nodes(&mut checkpoint.left, &open, nodes).await?;
        checkpoint.forget_misfits()?;
    }
    let before = Carryover::of(&checkpoint.left);
    if before.records > 0 {
        let records = counted(before.records, "record");
        first.notices.note(format_args!("already on the ledger, and not sent again: {records}"));
    }
    Ok(before)
}

/// Marks the committed transactions among the expired ones, and removes the others.
async fn settle_expired(left: &mut Backlog, node: &NodeClient) -> Result<(), ClientError> {
    let now = time::now();
    let expired: Vec<u64> =
        left.open().into_iter().filter(|at| left.transactions[at].expires < now).collect();
    let Some(last) = expired.iter().map(|at| left.transactions[at].expires).max() else {
        return Ok(());
    };
    let orderers = orderers_in(&node.nodes().await?);
    let is_over = |status: &Status| is_past(status, &orderers, last, time::now());
    wait_until(node, is_over, "the network is idle, or has committed something else").await?;
    ask_about(left, &expired, node).await?;
    left.transactions.retain(|_, one| one.expires >= now || one.fate == Fate::Committed);
    Ok(())
}

/// Marks the committed transactions among those of the author's former keys, and withdraws the
/// others.
///
/// A node that has the new key on its ledger has all blocks in which the former one counted. As
/// long as the first node does not have it, nothing is certain. The others are asked, too, because
/// a user can get a former key back: then a node that is behind has this key as well, but not the
/// blocks of the key between.
async fn settle_replaced(
    checkpoint: &mut Checkpoint,
    nodes: &[NodeClient],
    author: &Identity,
    key: &PublicKey,
) -> Result<(), ClientError> {
    if !checkpoint.left.authors.iter().all(|one| one == author) {
        return Ok(());
    }
    let Some(first) = nodes.first().filter(|_| !checkpoint.left.transactions.is_empty()) else {
        return Ok(());
    };
    if !first.user(author).await?.is_some_and(|user| user.revision > 0 && user.public_key == *key) {
        return Ok(());
    }
    let replaced = checkpoint.signed_otherwise(key)?;
    ask_all_nodes(&mut checkpoint.left, &replaced, nodes).await?;
    withdraw_uncommitted(checkpoint, replaced, first, &format!("with a former key of {author}"))
}

/// Marks the committed transactions among those from before a recovery, and withdraws the others. A
/// node that has reached the recovery has all blocks that can hold them.
async fn settle_recovered(
    checkpoint: &mut Checkpoint,
    node: &NodeClient,
) -> Result<(), ClientError> {
    let old = checkpoint.signed_before_recovery();
    if old.is_empty() {
        return Ok(());
    }
    wait_until(node, has_reached_recovery, "the node has the blocks from before the recovery")
        .await?;
    ask_about(&mut checkpoint.left, &old, node).await?;
    withdraw_uncommitted(checkpoint, old, node, "before the network was recovered")
}

fn has_reached_recovery(status: &Status) -> bool {
    status.recoveries.last().is_some_and(|recovery| status.height >= recovery.height)
}

/// `how` they were signed is why no later block can hold them.
fn withdraw_uncommitted(
    checkpoint: &mut Checkpoint,
    mut transactions: Vec<u64>,
    node: &NodeClient,
    how: &str,
) -> Result<(), ClientError> {
    let left = &checkpoint.left.transactions;
    transactions.retain(|at| left[at].fate != Fate::Committed);
    if !transactions.is_empty() {
        let records =
            counted(transactions.iter().map(|at| left[at].records.len()).sum::<usize>(), "record");
        node.notices.note(format_args!("signed {how}, and now signed again: {records}"));
    }
    checkpoint.withdraw(&transactions)
}

/// Asks all nodes about these transactions. The first one must answer.
async fn ask_all_nodes(
    left: &mut Backlog,
    transactions: &[u64],
    nodes: &[NodeClient],
) -> Result<(), ClientError> {
    for (number, node) in nodes.iter().enumerate() {
        match ask_about(left, transactions, node).await {
            // What it had reached the other nodes, too.
            Err(error) if number > 0 && error.may_be_this_nodes() => {}
            asked => asked?,
        }
    }
    Ok(())
}

async fn ask_about(
    left: &mut Backlog,
    transactions: &[u64],
    node: &NodeClient,
) -> Result<(), ClientError> {
    let asked = transactions.iter().map(|at| (*at, &left.transactions[at]));
    let asked = asked
        .filter(|(_, earlier)| earlier.fate != Fate::Committed)
        .map(|(at, earlier)| (at, earlier.id));
    let asked =
        asked.map(|(at, id)| async move { Ok::<_, ClientError>((at, fate(node, &id).await?)) });
    let found: Vec<(u64, Fate)> = stream::iter(asked).buffered(QUESTIONS).try_collect().await?;
    for (at, fate) in found {
        // Another node may know more.
        left.transactions.entry(at).and_modify(|earlier| earlier.fate = earlier.fate.min(fate));
    }
    Ok(())
}

async fn fate(node: &NodeClient, id: &Hash) -> Result<Fate, ClientError> {
    match node.transaction(id).await {
        Ok(TransactionStatus::Committed(_)) => Ok(Fate::Committed),
        Ok(TransactionStatus::Pending(_)) => Ok(Fate::Pending),
        Ok(TransactionStatus::Rejected(_) | TransactionStatus::Dumped(_)) => Ok(Fate::Unknown),
        Err(error) if error.is(ProblemKind::NotFound) => Ok(Fate::Unknown),
        Err(error) => Err(error),
    }
}

/// Waits until a node's status shows that no later block can hold a transaction. `when` says this
/// in words.
async fn wait_until(
    node: &NodeClient,
    is_certain: impl Fn(&Status) -> bool,
    when: &str,
) -> Result<(), ClientError> {
    let began = Instant::now();
    let mut noted = false;
    while !is_certain(&node.status().await?) {
        if began.elapsed() > TIMEOUT {
            let what = "it is not yet known whether the records sent earlier are committed";
            return Err(ClientError::Usage(format!("{what}; try again when {when}")));
        }
        if !std::mem::replace(&mut noted, true) {
            node.notices
                .note("waiting until it is certain which of the records sent before are committed");
        }
        sleep(PAUSE).await;
    }
    Ok(())
}

/// The nodes that decide blocks.
fn orderers_in(nodes: &[Node]) -> BTreeSet<Identity> {
    let decides =
        |node: &&Node| node.roles.contains(&NodeRole::Orderer) && node.standing.is_active();
    nodes.iter().filter(decides).map(Node::identity).collect()
}

/// Whether no later block can hold a transaction that expired at this time. No block is older than
/// the one before, so a head after the expiry proves it. An idle network has no such block. Then it
/// is enough that the time is past by every member's clock, that nothing waits to be committed, and
/// that a quorum of the orderers has the same height.
fn is_past(
    status: &Status,
    orderers: &BTreeSet<Identity>,
    expires: Timestamp,
    now: Timestamp,
) -> bool {
    let peers = status
        .peers
        .iter()
        .filter(|peer| peer.height.is_some_and(|height| height == status.height));
    let level = peers
        .map(|peer| &peer.identity)
        .chain([&status.node])
        .filter(|node| orderers.contains(node))
        .count();
    let is_quorum = 3 * level > 2 * orderers.len();
    let is_idle = !status.consensus.active && status.mempool.transactions == 0 && is_quorum;
    status.created > expires || (is_idle && now > expires.plus_millis(CLOCK_WINDOW_MILLIS))
}

#[cfg(test)]
mod tests {
    use minidlt_protocol::{genesis::Recovery, types::Height};
    use minidlt_wire::PeerState;

    use super::*;
    use crate::fixture;

    fn status(created: u64, active: bool, heights: [Option<u64>; 3]) -> Status {
        let mut status = fixture::status(&[PeerState::Connected; 3]);
        status.created = Timestamp::from_millis(created);
        status.consensus.active = active;
        status
            .peers
            .iter_mut()
            .zip(heights)
            .for_each(|(peer, height)| peer.height = height.map(Height::new));
        status
    }

    #[test]
    fn only_a_node_that_has_reached_the_last_recovery_knows_what_is_not_committed() {
        let at_five = |heights: &[u64]| {
            let before = Hash::ZERO;
            let after = Hash::ZERO;
            let recovery = |height: &u64| Recovery {
                height: Height::new(*height),
                before,
                after,
                without: Vec::new(),
            };
            has_reached_recovery(&Status {
                recoveries: heights.iter().map(recovery).collect(),
                ..fixture::status(&[])
            })
        };
        assert!(at_five(&[5]) && at_five(&[2, 4]) && !at_five(&[4, 6]) && !at_five(&[]));
    }

    #[test]
    fn expiry_is_final_by_a_later_block_or_an_idle_quorum() {
        let [expires, soon, late] = [100_000, 110_000, 200_000].map(Timestamp::from_millis);
        let level = [Some(5), Some(5), None];
        let nodes = |orderers: &[usize]| {
            let mut nodes = fixture::genesis().nodes;
            for (at, node) in nodes.iter_mut().enumerate() {
                node.roles.retain(|role| *role != NodeRole::Orderer || orderers.contains(&at));
            }
            orderers_in(&nodes)
        };
        let all = nodes(&[0, 1, 2, 3]);
        assert!(is_past(&status(100_001, true, [None; 3]), &all, expires, soon));
        assert!(is_past(&status(50_000, false, level), &all, expires, late));
        assert!(!is_past(&status(50_000, false, level), &all, expires, soon));
        assert!(!is_past(&status(50_000, true, level), &all, expires, late));
        assert!(!is_past(&status(50_000, false, [Some(5), Some(6), None]), &all, expires, late));
        // The only orderer is cut off, and may have committed more than the others know.
        assert!(!is_past(&status(50_000, false, level), &nodes(&[3]), expires, late));
    }
}

//! What all nodes say about their last blocks. None of it is proven, not even a recovery: its
//! genesis names the members whose signatures count, so anybody can make one up.

use std::{mem::take, time::Duration};

use futures_util::future::join_all;
use minidlt_protocol::{
    genesis::{self, Genesis},
    types::{Hash, Height, Timestamp},
};
use minidlt_wire::PeerState;
use tokio::time::sleep;

use super::{ANSWER_TIME, FollowError, Position, task::Task};
use crate::{error::ClientError, session::Session, time::now, transport::node::NodeClient};

/// Limit: the time for a node to tell its status.
const STATUS_TIME: Duration = Duration::from_secs(10);

/// Has an answer of each node of the session, or none.
#[derive(Default)]
pub struct Survey {
    asked: Timestamp,
    answers: Vec<Result<Claim, FollowError>>,
}

struct Claim {
    height: Height,
    /// Why the network may have more blocks than this node.
    doubt: Option<String>,
    /// Whether it misses a third of the nodes or more, as one does that a recovery has left behind.
    is_stranded: bool,
}

impl Survey {
    /// Asks after a pause. Nodes that lack the block at `position` are of no use.
    pub fn start(session: &Session, position: Position, pause: Duration) -> Task<Self> {
        let nodes = session.nodes.clone();
        let network = session.user.network;
        Task::spawn(async move {
            sleep(pause).await;
            let asked = now();
            Self {
                asked,
                answers: join_all(nodes.iter().map(|node| ask(node, network, position))).await,
            }
        })
    }

    fn claims(&self) -> impl Iterator<Item = &Claim> {
        self.answers.iter().flatten()
    }

    /// `None` if no node is left.
    pub fn highest(&self) -> Option<Height> {
        self.claims().map(|claim| claim.height).max()
    }

    pub fn height_of(&self, node: usize) -> Option<Height> {
        Some(self.answers.get(node)?.as_ref().ok()?.height)
    }

    /// The first node after this one that has this block. This one itself comes last.
    pub fn next_with(&self, node: usize, height: Height) -> Option<usize> {
        let count = self.answers.len();
        (1..=count)
            .map(|step| (node + step) % count)
            .find(|node| self.height_of(*node) >= Some(height))
    }

    /// When the network had no more than [`Self::highest`], if any node is in a position to know.
    pub fn certain_at(&self) -> Result<Timestamp, FollowError> {
        let doubts: Option<Vec<&String>> =
            self.claims().map(|claim| claim.doubt.as_ref()).collect();
        match doubts.as_deref() {
            Some([doubt, ..]) => Err(FollowError::Incomplete((*doubt).clone())),
            _ => Ok(self.asked),
        }
    }

    pub fn strike(&mut self, node: usize, error: FollowError) {
        if let Some(answer) = self.answers.get_mut(node) {
            *answer = Err(error);
        }
    }

    /// Whether the chain still ends at `tip`, as it did `before`. Nodes that had failed then do not
    /// count.
    pub fn still_ends_at(&self, tip: Height, before: &Self) -> bool {
        let counted = (0..self.answers.len()).filter(|node| before.height_of(*node).is_some());
        before.highest() == Some(tip)
            && counted.filter_map(|node| self.height_of(node)).max() == Some(tip)
    }

    /// The nodes that are passed over for more than being away or behind, if others are left.
    pub fn suspects(&self) -> impl Iterator<Item = (usize, &FollowError)> {
        let errors = self
            .answers
            .iter()
            .enumerate()
            .filter_map(|(node, answer)| Some((node, answer.as_ref().err()?)));
        errors.filter(|(_, error)| {
            !is_away(error)
                && !matches!(error, FollowError::Behind { .. })
                && self.highest().is_some()
        })
    }

    /// A recovery that a node tells of, if the chain is stuck or no node is left at which it can go
    /// on.
    pub fn outdated(&mut self, is_stuck: bool) -> Option<FollowError> {
        let is_over = is_stuck || self.claims().all(|claim| claim.is_stranded);
        let at = self
            .answers
            .iter()
            .position(|answer| answer.as_ref().is_err_and(is_outdated))
            .filter(|_| is_over)?;
        take(&mut self.answers).swap_remove(at).err()
    }

    /// Why no node is left. A node that is away tells least. Whether a recovery counts is left to
    /// the next survey.
    pub fn failure(&mut self) -> FollowError {
        let tried = self.answers.len();
        let errors = take(&mut self.answers)
            .into_iter()
            .filter_map(Result::err)
            .filter(|error| !is_outdated(error));
        match errors.min_by_key(|error| (error.may_pass(), is_away(error))) {
            Some(one) if tried > 1 => FollowError::NoNode { tried, one: one.into() },
            one => one.unwrap_or_else(|| ClientError::no_node().into()),
        }
    }
}

fn is_away(error: &FollowError) -> bool {
    matches!(error, FollowError::Client(error) if error.is_transient())
}

fn is_outdated(error: &FollowError) -> bool {
    matches!(error, FollowError::Outdated { .. })
}

async fn ask(node: &NodeClient, network: Hash, position: Position) -> Result<Claim, FollowError> {
    let status = node.within(STATUS_TIME, node.current_status()).await?;
    let url = node.url().to_string();
    if status.network.id != network {
        let theirs = status.network.id.to_string();
        let ours = network.to_string();
        return Err(recovery(node, &network)
            .await
            .unwrap_or(ClientError::OtherNetwork { url, theirs, ours }.into()));
    }
    if status.height < position.height
        || (status.height == position.height && status.head != position.hash)
    {
        return Err(FollowError::Behind { url, height: position.height, last: status.height });
    }

    let mut doubt = None;
    match &status.stale {
        Some(reason) if node.is_partial() => node.warn_stale(reason),
        Some(reason) => doubt = Some(format!("{url}: {reason}")),
        None => {}
    }

    let missed = status.peers.iter().filter(|peer| peer.state != PeerState::Connected).count();
    Ok(Claim { height: status.height, doubt, is_stranded: 3 * missed > status.peers.len() })
}

/// Whether the node has a genesis that claims to carry on this network.
async fn recovery(node: &NodeClient, network: &Hash) -> Option<FollowError> {
    let theirs: Genesis = node.within(ANSWER_TIME, node.get("/v1/genesis")).await.ok()?;
    genesis::check(&theirs).ok()?;
    let after = theirs.of_network(network)?.1?.header.height;
    Some(FollowError::Outdated { url: node.url().to_string(), after, network: theirs.id() })
}

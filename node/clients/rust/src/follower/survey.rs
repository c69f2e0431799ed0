//! What all nodes say about their last blocks. Only a recovery is believed, because that comes with its proof.

use std::{mem::take, time::Duration};

use futures_util::future::join_all;
use minidlt_protocol::{
    genesis::{self, Genesis},
    types::{Hash, Height, Timestamp},
};
use tokio::time::sleep;

use super::{ANSWER_TIME, FollowError, Position, task::Task};
use crate::{
    api::status::{is_apart, lag},
    error::ClientError,
    notices::Notice,
    session::Session,
    time::now,
    transport::node::NodeClient,
};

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
}

impl Survey {
    /// Asks after a pause. Nodes that lack the block at `position` are of no use.
    pub fn start(session: &Session, position: Position, pause: Duration) -> Task<Self> {
        let (nodes, network) = (session.nodes.clone(), session.user.network);
        Task::spawn(async move {
            sleep(pause).await;
            let asked = now();
            Self { asked, answers: join_all(nodes.iter().map(|node| ask(node, network, position))).await }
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
        (1..=count).map(|step| (node + step) % count).find(|node| self.height_of(*node) >= Some(height))
    }

    /// When the network had no more than [`Self::highest`], if any node is in a position to know.
    pub fn certain_at(&self) -> Result<Timestamp, FollowError> {
        let doubts: Option<Vec<&String>> = self.claims().map(|claim| claim.doubt.as_ref()).collect();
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

    /// The nodes that are passed over for more than being away or behind, if others are left.
    pub fn suspects(&self) -> impl Iterator<Item = (usize, &ClientError)> {
        self.answers.iter().enumerate().filter_map(|(node, answer)| match answer {
            Err(FollowError::Client(error)) if !error.is_transient() && self.highest().is_some() => Some((node, error)),
            _ => None,
        })
    }

    /// If one node has proven a recovery, the others do not count: they may have missed it.
    pub fn outdated(&mut self) -> Option<FollowError> {
        let at = self.answers.iter().position(|answer| matches!(answer, Err(FollowError::Outdated { .. })))?;
        take(&mut self.answers).swap_remove(at).err()
    }

    /// Why no node is left. A node that is away tells least.
    pub fn failure(&mut self) -> FollowError {
        let tried = self.answers.len();
        let is_away = |error: &FollowError| matches!(error, FollowError::Client(error) if error.is_transient());
        let errors = take(&mut self.answers).into_iter().filter_map(Result::err);
        match errors.min_by_key(|error| (error.may_pass(), is_away(error))) {
            Some(one) if tried > 1 => FollowError::NoNode { tried, one: one.into() },
            one => one.unwrap_or_else(|| ClientError::no_node().into()),
        }
    }
}

async fn ask(node: &NodeClient, network: Hash, position: Position) -> Result<Claim, FollowError> {
    let (status, url) = (node.within(STATUS_TIME, node.status()).await?, node.url().to_string());
    if status.network.id != network {
        let (theirs, ours) = (status.network.id.to_string(), network.to_string());
        return Err(recovery(node, &network).await.unwrap_or(ClientError::OtherNetwork { url, theirs, ours }.into()));
    }
    if status.height < position.height || (status.height == position.height && status.head != position.hash) {
        return Err(FollowError::Behind { url, height: position.height, last: status.height });
    }
    let doubt = lag(node, &status).or_else(|| is_apart(&status).then(|| Notice::Isolation(url).to_string()));
    Ok(Claim { height: status.height, doubt })
}

/// Whether the node has a genesis by which the members have recovered this network.
async fn recovery(node: &NodeClient, network: &Hash) -> Option<FollowError> {
    let theirs: Genesis = node.within(ANSWER_TIME, node.get("/v1/genesis")).await.ok()?;
    genesis::check(&theirs).ok()?;
    let after = theirs.of_network(network)?.1?.header.height;
    Some(FollowError::Outdated { after, network: theirs.id() })
}

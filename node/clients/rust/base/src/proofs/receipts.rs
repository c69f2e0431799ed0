//! Fetches receipts. A receipt needs the block after that of its transaction, so a node may ask to
//! come back later.

use std::{
    cell::Cell,
    path::Path,
    time::{Duration, Instant},
};

use actix_rt::time::sleep;
use futures_util::StreamExt as _;
use minidlt_protocol::{
    genesis::Genesis,
    receipt::{HeaderError, Receipt, ReceiptError},
    types::Hash,
};
use minidlt_wire::ProblemKind;

use crate::{
    error::ClientError,
    files::{in_place, write_atomic},
    notices::Progress,
    transport::node::NodeClient,
};

const DEFAULT_PAUSE: Duration = Duration::from_secs(1);
const MAX_UNDER_WAY: usize = 8;
/// How many missing receipts are reported one by one.
const MAX_LISTED: usize = 10;

/// What is known about the transaction beforehand.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Expectation {
    /// Another node said that it is committed, so a node that does not know it is only late.
    Committed,
    Nothing,
}

/// Fetches and checks one receipt. Tries again until `patience` is over.
pub async fn fetch(
    node: &NodeClient,
    id: &Hash,
    genesis: &Genesis,
    known: Expectation,
    patience: Duration,
) -> Result<String, ClientError> {
    let began = Instant::now();
    loop {
        let error = match fetch_once(node, id, genesis).await {
            Ok(text) => return Ok(text),
            Err(error) => error,
        };
        if !comes_later(&error, known) || began.elapsed() >= patience {
            return Err(error);
        }
        sleep(error.retry_after().unwrap_or(DEFAULT_PAUSE)).await;
    }
}

/// Fetches and checks the receipt of a committed transaction, from the first of these nodes that
/// has a good one.
pub async fn fetch_from_any(
    nodes: &[NodeClient],
    id: &Hash,
    genesis: &Genesis,
    patience: Duration,
) -> Result<String, ClientError> {
    let network = Network { nodes, lost: vec![Cell::new(false); nodes.len()] };
    let Answer { text, mut bad, last } = network.fetch(0, id, genesis, patience).await;
    text.ok_or_else(|| bad.pop().or(last).unwrap_or_else(ClientError::no_node))
}

async fn fetch_once(
    node: &NodeClient,
    id: &Hash,
    genesis: &Genesis,
) -> Result<String, ClientError> {
    let bad = |reason| ClientError::BadReceipt {
        url: node.url().to_string(),
        id: *id,
        reason: Box::new(reason),
    };
    let text = node.text(&format!("/v1/transactions/{id}/receipt"), "a receipt").await?;
    check(&text, id, genesis).map(|()| text).map_err(bad)
}

fn comes_later(error: &ClientError, known: Expectation) -> bool {
    let is_late = error.is(ProblemKind::NotFound) && known == Expectation::Committed;
    is_late || error.is(ProblemKind::ReceiptNotReady) || error.is_transient()
}

/// Verifies a receipt as `verify-receipt` does, and checks that it is of the requested transaction
/// or private record.
fn check(text: &str, id: &Hash, genesis: &Genesis) -> Result<(), ReceiptError> {
    let receipt = Receipt::from_text(text)?;
    let verified = receipt.verify(genesis);
    let has_record =
        verified.as_ref().is_ok_and(|batch| batch.private_ids().any(|(record, _)| record == *id));
    if receipt.id != *id && !has_record {
        let found = receipt.id.to_string();
        let expected = id.to_string();
        return Err(HeaderError::Mismatch { what: "id", found, expected }.into());
    }
    verified.map(drop)
}

/// The result of fetching several receipts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ReceiptCounts {
    /// Verified and written to the directory.
    pub good: usize,
    /// Received, but they do not verify.
    pub bad: usize,
    /// Not received.
    pub missing: usize,
}

/// Fetches several receipts into `directory`, each as `<id>.json`. Reports each bad receipt, even
/// if another node gave a good one, and the first missing ones with the reason.
pub async fn fetch_all(
    nodes: &[NodeClient],
    ids: &[Hash],
    genesis: &Genesis,
    directory: &Path,
    patience: Duration,
    progress: &mut dyn Progress,
) -> Result<ReceiptCounts, ClientError> {
    std::fs::create_dir_all(directory).map_err(|reason| ClientError::File {
        path: directory.into(),
        action: "be made",
        reason,
    })?;
    let network = &Network { nodes, lost: vec![Cell::new(false); nodes.len()] };
    let asked = ids.iter().enumerate().map(|(first, id)| async move {
        let answer = network.fetch(first, id, genesis, patience).await;
        (id, answer)
    });
    let mut coming = futures_util::stream::iter(asked).buffer_unordered(MAX_UNDER_WAY);
    let mut fetched = ReceiptCounts::default();
    while let Some((id, Answer { text, bad, last })) = coming.next().await {
        bad.iter().for_each(|error| progress.note(&error.to_string()));
        if let Some(text) = text {
            write_atomic(&directory.join(format!("{id}.json")), &text, in_place)?;
            fetched.good += 1;
        } else if !bad.is_empty() {
            fetched.bad += 1;
        } else {
            fetched.missing += 1;
            if fetched.missing <= MAX_LISTED {
                progress.note(&missing(id, last.as_ref()));
            }
        }
        progress.update(fetched.good as u64, ids.len() as u64, "verified");
    }
    progress.finish();
    Ok(fetched)
}

fn missing(id: &Hash, last: Option<&ClientError>) -> String {
    let why = last.map(|error| format!(": {error}")).unwrap_or_default();
    format!("no receipt of {id}{why}; `minidlt receipt {id}`, with the same --as, may get it later")
}

/// The result of asking for one receipt.
#[derive(Default)]
struct Answer {
    text: Option<String>,
    /// One error for each node whose receipt proves nothing.
    bad: Vec<ClientError>,
    /// The error of the last node that gave no receipt.
    last: Option<ClientError>,
}

/// The nodes to ask. Each of them has every receipt.
struct Network<'a> {
    nodes: &'a [NodeClient],
    /// Which nodes could not be reached. They are asked last, because a timeout can take long.
    lost: Vec<Cell<bool>>,
}

impl Network<'_> {
    /// The indices of the nodes, in the order in which to ask them. `first` spreads the requests.
    fn order(&self, first: usize) -> Vec<usize> {
        let mut order: Vec<usize> = (0..self.nodes.len()).collect();
        order.rotate_left(first % self.nodes.len().max(1));
        order.sort_by_key(|at| self.lost[*at].get());
        order
    }

    /// Asks one node after the other without a pause. Then pauses, and asks those again that may
    /// have the receipt later.
    async fn fetch(
        &self,
        first: usize,
        id: &Hash,
        genesis: &Genesis,
        patience: Duration,
    ) -> Answer {
        let began = Instant::now();
        let mut order = self.order(first);
        let mut answer = Answer::default();
        loop {
            let mut again = Vec::new();
            let mut pause: Option<Duration> = None;
            for at in order {
                let result = fetch_once(&self.nodes[at], id, genesis).await;
                self.lost[at].set(matches!(result, Err(ClientError::Unreachable { .. })));
                let error = match result {
                    Ok(text) => return Answer { text: Some(text), ..answer },
                    // This node is not asked again: its receipt would not be better the next time.
                    Err(error @ ClientError::BadReceipt { .. }) => {
                        answer.bad.push(error);
                        continue;
                    }
                    Err(error) => error,
                };
                if comes_later(&error, Expectation::Committed) {
                    again.push(at);
                    pause = pause.max(Some(error.retry_after().unwrap_or(DEFAULT_PAUSE)));
                } else if !error.may_be_this_nodes() {
                    // Every node would give the same answer.
                    return Answer { last: Some(error), ..answer };
                }
                answer.last = Some(error);
            }
            match pause {
                Some(pause) if began.elapsed() < patience => sleep(pause).await,
                _ => return answer,
            }
            order = again;
        }
    }
}

/// Adds to the error of a node which transaction it does not know.
pub fn not_found(error: ClientError, id: &Hash) -> ClientError {
    if error.is(ProblemKind::NotFound) {
        return ClientError::NoTransaction { id: *id, refusal: Box::new(error) };
    }
    error
}

#[cfg(test)]
mod tests;

//! Compares, at the end of a test, the ledgers of all nodes with the answers that clients received.
//!
//! It reads the ledgers over HTTP, as any client can. It shares no code with the program under
//! test.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::{
    Cluster, figures,
    memory::{Memory, Place},
    samples::counted,
};

/// The findings of a check. Each fault is a sentence.
#[derive(Debug, Default)]
pub struct Verdict {
    pub blocks: usize,
    pub transactions: usize,
    /// Number of transactions that a node reported as committed.
    pub acknowledged: usize,
    pub lost: Vec<String>,
    pub duplicated: Vec<String>,
    pub forks: Vec<String>,
    /// Chains whose blocks are not linked correctly, and answers that contradict the ledger or each
    /// other.
    pub others: Vec<String>,
}

impl Verdict {
    fn faults(&self) -> impl Iterator<Item = &String> {
        [&self.lost, &self.duplicated, &self.forks, &self.others].into_iter().flatten()
    }
}

/// Waits until all nodes run and have the same head, compares their ledgers, stops the nodes, and
/// runs `verify` on each ledger. Panics with a list of all faults.
pub fn check(cluster: &mut Cluster, memory: &Memory) -> Verdict {
    check_beside(cluster, memory, None)
}

/// Like [`check`], but allows evidence of equivocation against the node `byzantine`, which the test
/// itself controlled.
pub fn check_beside(cluster: &mut Cluster, memory: &Memory, byzantine: Option<usize>) -> Verdict {
    assert_eq!(cluster.running().len(), cluster.size(), "all nodes run at the end");
    cluster.wait_agreed();
    let chains: Vec<Vec<Value>> = (0..cluster.size()).map(|i| public(cluster.chain(i))).collect();
    let mut verdict = compare(&chains, memory);
    find_accused(cluster, byzantine, &mut verdict);
    figures::count("blocks_compared", verdict.blocks);
    figures::count("acknowledged_checked", verdict.acknowledged);
    figures::count("lost", verdict.lost.len());
    figures::count("duplicated", verdict.duplicated.len());
    figures::count("forks", verdict.forks.len());
    let faults: Vec<&String> = verdict.faults().collect();
    assert!(faults.is_empty(), "{} faults: {faults:#?}", faults.len());
    for i in 0..cluster.size() {
        cluster.stop_and_verify(i);
    }
    verdict
}

/// A chain without what only the nodes of holders show of private records.
fn public(mut chain: Vec<Value>) -> Vec<Value> {
    let transactions =
        chain.iter_mut().filter_map(|block| block["content"].as_array_mut()).flatten();
    for transaction in transactions.filter_map(Value::as_object_mut) {
        transaction.retain(|field, _| {
            !["content", "attachments", "key", "owner", "private"].contains(&field.as_str())
        });
    }
    chain
}

/// Compares the nodes' chains, from height 1 on, with each other and with the answers that clients
/// received.
pub fn compare(chains: &[Vec<Value>], memory: &Memory) -> Verdict {
    let mut verdict = Verdict {
        acknowledged: memory.count(|fate| !fate.committed.is_empty()),
        ..Verdict::default()
    };
    find_forks(chains, &mut verdict);
    for (node, chain) in chains.iter().enumerate() {
        find_gaps(node, chain, &mut verdict);
        let places = places(chain);
        find_repeats(node, &places, &mut verdict);
        find_lost(node, &places, memory, &mut verdict);
        verdict.blocks = verdict.blocks.max(chain.len());
        verdict.transactions = verdict.transactions.max(places.len());
    }
    verdict
}

/// Finds nodes that report equivocation by anyone but `byzantine`, or a fork.
fn find_accused(cluster: &Cluster, byzantine: Option<usize>, verdict: &mut Verdict) {
    let byzantine = byzantine.map(|byzantine| json!(cluster.genesis().nodes[byzantine].identity()));
    for node in 0..cluster.size() {
        let status = cluster.get(node, "/v1/status");
        let others = |entry: &&Value| byzantine.as_ref() != Some(&entry["voter"]);
        let accused = status["evidence"].as_array().into_iter().flatten().filter(others);
        verdict
            .others
            .extend(accused.map(|entry| format!("node {node} tells of evidence: {entry}")));
        if status.get("fork").is_some_and(|fork| !fork.is_null()) {
            verdict.others.push(format!("node {node} tells of a fork: {}", status["fork"]));
        }
        let contradicted =
            cluster.metric(node, &counted("minidlt_messages_refused_total", "equivocation"));
        if contradicted > 0.0 && byzantine.is_none() {
            verdict.others.push(format!(
                "node {node} has refused {contradicted} votes that contradict others"
            ));
        }
    }
}

/// Finds heights at which the nodes' blocks are not identical in all fields.
fn find_forks(chains: &[Vec<Value>], verdict: &mut Verdict) {
    let longest = chains.iter().map(Vec::len).max().unwrap_or(0);
    for at in 0..longest {
        let blocks: Vec<Option<&Value>> = chains.iter().map(|chain| chain.get(at)).collect();
        if blocks.windows(2).any(|pair| pair[0] != pair[1]) {
            let hashes: Vec<String> = blocks
                .iter()
                .map(|block| block.map_or("nothing".to_owned(), |block| block["hash"].to_string()))
                .collect();
            verdict.forks.push(format!("height {}: the nodes hold {}", at + 1, hashes.join(", ")));
        }
    }
}

/// Finds heights that are not consecutive, blocks that do not name the previous block, and times
/// that go backwards.
fn find_gaps(node: usize, chain: &[Value], verdict: &mut Verdict) {
    for (at, block) in chain.iter().enumerate() {
        if block["height"].as_u64() != Some(at as u64 + 1) {
            verdict.others.push(format!(
                "node {node}: block {} is where {} belongs",
                block["height"],
                at + 1
            ));
        }
    }
    for pair in chain.windows(2) {
        let before = &pair[0];
        let block = &pair[1];
        if block["previous"] != before["hash"] || !before["hash"].is_string() {
            verdict.others.push(format!(
                "node {node}: block {} does not follow the one before",
                block["height"]
            ));
        }
        if block["created"].as_u64() < before["created"].as_u64() {
            verdict.others.push(format!(
                "node {node}: block {} is older than the one before",
                block["height"]
            ));
        }
    }
}

/// Returns all positions of each transaction in the chain.
fn places(chain: &[Value]) -> BTreeMap<String, Vec<Place>> {
    let mut places: BTreeMap<String, Vec<Place>> = BTreeMap::new();
    for block in chain {
        let height = block["height"].as_u64().unwrap_or(0);
        for (position, transaction) in block["content"].as_array().into_iter().flatten().enumerate()
        {
            let id = transaction["id"].as_str().unwrap_or_default().to_owned();
            places.entry(id).or_default().push((height, position as u64));
        }
    }
    places
}

fn find_repeats(node: usize, places: &BTreeMap<String, Vec<Place>>, verdict: &mut Verdict) {
    for (id, places) in places.iter().filter(|(_, places)| places.len() > 1) {
        verdict.duplicated.push(format!("node {node}: {id} is at {places:?}"));
    }
}

/// Checks each answer against the chain:
///
/// - A transaction reported as committed is in the chain, at the reported position.
/// - An accepted transaction is in the chain, unless a node reported that it expired or was
///   refused.
/// - A transaction reported as expired or refused is not in the chain.
fn find_lost(
    node: usize,
    places: &BTreeMap<String, Vec<Place>>,
    memory: &Memory,
    verdict: &mut Verdict,
) {
    for (id, fate) in &memory.0 {
        let there = places.get(id);
        for place in &fate.committed {
            if there.is_none_or(|there| !there.contains(place)) {
                verdict.lost.push(format!(
                    "node {node}: {id} was committed at {place:?}, and is at {there:?}"
                ));
            }
        }
        let never = fate.dumped.as_ref().or(fate.refused.as_ref());
        match (there, never) {
            (None, None) if fate.accepted => {
                verdict
                    .lost
                    .push(format!("node {node}: {id} was taken, is nowhere, and nobody said why"));
            }
            (Some(there), Some(never)) => {
                verdict.others.push(format!(
                    "node {node}: {id} is at {there:?}, and was said never to be: {never}"
                ));
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests;

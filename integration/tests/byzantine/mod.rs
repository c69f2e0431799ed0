//! A Byzantine validator among four. The test plays it, with its keys, and breaks the protocol in
//! many ways: with blocks, votes, claims about its head, answers to nodes that catch up, private
//! records, and invalid frames.
//!
//! The three honest nodes are real processes under load. They count each invalid message under the
//! right reason and continue to commit. At the end, the chains of all four nodes are compared with
//! the answers that clients received.
//!
//! Equivocation and flooding have their own tests, `equivocation` and `fairness`.

mod catching_up;
mod counts;
mod frames;
pub mod node;
pub mod private;
mod proposals;
mod standings;
mod votes;

use minidlt_integration::{Cluster, Load, Memory, Mode, Plan, checker, until};

use counts::Counts;
use node::ByzantineNode;

/// The node that the test plays. It opens all its connections, since the node with the smaller name
/// does that.
const BYZANTINE: usize = 0;
const HONEST: [usize; 3] = [1, 2, 3];
const PLAN: Plan = Plan { clients: 4, per_second: 30, most: 100_000, through: &HONEST };

/// Starts the three honest nodes and a load.
fn honest_three() -> (Cluster, Load) {
    let mut cluster = Cluster::init(HONEST.len() + 1, Mode::Bft);
    // The test is a slow proposer, and its blocks must be looked at.
    HONEST.into_iter().for_each(|i| cluster.configure(i, "skip_slow_validators: false\n"));
    HONEST.into_iter().for_each(|i| cluster.start_node(i));
    HONEST.into_iter().for_each(|i| cluster.wait_ready(i));
    let load = Load::start(&cluster, PLAN);
    (cluster, load)
}

/// Waits until more transactions of the load are committed.
fn commits_on(load: &Load) {
    let known = load.known();
    until("the load is being committed", || load.known() > known);
}

/// Starts the Byzantine node's own process, waits until it has the same chain, and compares all
/// ledgers.
fn compare_all(mut cluster: Cluster, memory: &Memory, byzantine: Option<usize>) {
    cluster.wait_agreed();
    cluster.start_node(BYZANTINE);
    cluster.wait_ready(BYZANTINE);
    let verdict = checker::check_beside(&mut cluster, memory, byzantine);
    println!(
        "{} transactions in {} blocks, {} acknowledged",
        verdict.transactions, verdict.blocks, verdict.acknowledged
    );
}

#[test]
#[ignore = "full"]
fn byzantine_messages_are_counted_and_do_no_harm() {
    let (cluster, load) = honest_three();
    let mut byzantine = ByzantineNode::among(&cluster);
    let counts = Counts::of(&cluster);
    proposals::lie(&cluster, &counts, &mut byzantine);
    commits_on(&load);
    votes::lie(&cluster, &counts, &mut byzantine);
    commits_on(&load);
    standings::lie(&cluster, &counts, &mut byzantine);
    commits_on(&load);
    frames::lie(&counts, &mut byzantine);
    commits_on(&load);
    drop(byzantine);
    compare_all(cluster, &load.finish(), Some(BYZANTINE));
}

#[test]
#[ignore = "full"]
fn byzantine_answers_do_not_prevent_catching_up() {
    let (mut cluster, load) = honest_three();
    catching_up::lie(&mut cluster, &load);
    compare_all(cluster, &load.finish(), None);
}

//! Whatever a caller sends to a node's three ports, the node goes on, within its memory, and blocks
//! go on.

mod limits;
mod long_reads;
mod malformed;
mod wire;

use minidlt_integration::{Cluster, Load, until};

/// Checks that a node has taken no harm. `cap` is for the most memory that it has ever had, in MiB.
fn assert_unharmed(cluster: &mut Cluster, node: usize, load: &Load, cap: u64, after: &str) {
    assert!(!cluster.is_over(node), "the node has ended after: {after}");
    let peak = cluster.peak_memory(node);
    assert!(peak <= cap, "the node has taken {peak} MiB, of {cap}, after: {after}");
    let known = load.known();
    until(&format!("transactions are committed after: {after}"), || load.known() > known);
    // Its one worker may still be answering a flood, and times other connections out meanwhile.
    until(&format!("the health port is free after: {after}"), || {
        matches!(cluster.ask_health(node, "/healthz"), Some((200, _)))
    });
    assert_eq!(cluster.metric(node, "minidlt_panics_total"), 0.0, "after: {after}");
}

//! The stream of blocks, read by a common websocket library. The client gets every block once, in
//! order, each linked to the previous one, while the chain grows.

use std::{
    env,
    process::{Child, Command, Output, Stdio},
};

use minidlt_integration::{Author, CBOR, Cluster, Load, Mode, Plan, root, until};
use minidlt_protocol::transaction::{Content, Operation};
use serde_json::json;

/// A Python with the packages of `clients/requirements.txt`. `integration/test.sh` creates it and
/// sets this variable.
pub fn python() -> String {
    env::var("TEST_PYTHON")
        .expect("TEST_PYTHON names a Python with packages; integration/test.sh installs them")
}

#[test]
#[ignore = "full"]
fn websocket_client_gets_every_block_once_in_order() {
    let cluster = Cluster::start(4, Mode::Bft);
    // The load has no end of its own, so the client reaches every height that it waits for.
    let load = Load::start(&cluster, Plan::default());
    until("blocks are being committed", || cluster.height(1) >= 2);
    // The client starts while blocks are being committed. Its last height does not exist yet.
    let last = cluster.height(1) + 5;
    let during = client(&cluster, 1, last, "?from=0");
    let output = during.wait_with_output().expect("python ends");
    check(&output, 0, last);
    load.finish();
    let end = cluster.wait_agreed();
    let middle = end / 2;
    let output = client(&cluster, 1, end, &format!("?from={middle}"))
        .wait_with_output()
        .expect("python ends");
    check(&output, middle, end);
}

#[test]
#[ignore = "full"]
fn websocket_client_gets_ids_of_blocks_beyond_its_limit() {
    let cluster = Cluster::start(1, Mode::Bft);
    let trader = Author::of(&cluster, "trader");
    let mut body = trader.body(1, &json!({}));
    // JSON needs six characters for this one.
    body.operation =
        Operation::records(vec![Content::from_json(&json!("\u{1}".repeat(60_000))); 4]);
    let committed =
        cluster.post(0, "trader", "?wait=committed&timeout=30s", CBOR, &trader.sign(&body));
    assert_eq!(committed.status, 200, "{committed:?}");
    let height = committed.json()["height"].as_u64().expect("a height");
    let block = cluster.ask(0, "trader", &format!("/v1/blocks/{height}"), &[]);
    assert!(
        block.body.len() > 1 << 20,
        "a frame of the whole block is too large: {}",
        block.body.len()
    );
    // The next block certifies the results of this one.
    let last = height + 1;
    let output =
        client(&cluster, 0, last, "?from=0&view=ids").wait_with_output().expect("python ends");
    let blocks = blocks(&output, 0, last);
    assert_eq!(blocks[usize::try_from(height).expect("a small one")][3], "1", "{blocks:?}");
}

fn client(cluster: &Cluster, node: usize, last: u64, query: &str) -> Child {
    let admin = cluster.user("admin");
    Command::new(python())
        .arg(root().join("integration/websocket_client.py"))
        .arg(format!("{}/v1/events{query}", cluster.api(node).replace("https", "wss")))
        .arg(cluster.network().join("ca.crt"))
        .args([admin.join("tls.crt"), admin.join("tls.key")])
        .arg(last.to_string())
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("python starts")
}

/// Splits the client's output into fields. Each line is a block.
fn blocks(output: &Output, first: u64, last: u64) -> Vec<Vec<String>> {
    let text = String::from_utf8_lossy(&output.stdout);
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{errors}");
    let blocks: Vec<Vec<String>> =
        text.lines().map(|line| line.split(' ').map(str::to_owned).collect()).collect();
    let heights: Vec<u64> =
        blocks.iter().map(|block| block[0].parse().expect("a height")).collect();
    assert_eq!(heights, (first..=last).collect::<Vec<_>>(), "every block once, in order");
    blocks
}

fn check(output: &Output, first: u64, last: u64) {
    for pair in blocks(output, first, last).windows(2) {
        assert_eq!(pair[0][1], pair[1][2], "each block names the one before");
    }
}

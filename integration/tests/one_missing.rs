//! One of four nodes is killed under load. In `bft` mode the others continue, and the node catches
//! up later. In `full-consent` mode all nodes halt until it is back.

use std::{
    fs,
    process::{Child, Command, Stdio},
};

use minidlt_integration::{Author, CBOR, Cluster, Mode, binary, run, until};
use serde_json::json;

fn submit(cluster: &Cluster, records: usize, first: usize) -> Child {
    let file = cluster.directory.path().join(format!("records-{first}.jsonl"));
    let lines: String =
        (first..first + records).map(|i| format!("{{\"number\": {i}}}\n")).collect();
    fs::write(&file, lines).expect("the records are written");
    Command::new(binary())
        .args(["submit", "--wait", "--node", &cluster.api(0), "--as"])
        .arg(cluster.user("trader"))
        .arg(&file)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .spawn()
        .expect("submit starts")
}

fn assert_all_committed(load: Child, records: usize) {
    let output = load.wait_with_output().expect("submit ends");
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(output.status.success(), "{text}");
    assert!(
        text.lines().last().unwrap_or_default().contains(&format!("{records} committed")),
        "{text}"
    );
}

#[test]
#[ignore = "full"]
fn missing_node_does_not_stop_bft_and_catches_up() {
    let mut cluster = Cluster::start(4, Mode::Bft);
    let load = submit(&cluster, 3_000, 0);
    until("blocks are being committed", || cluster.height(0) >= 3);
    cluster.kill_node(3);
    let at_kill = cluster.height(0);
    assert_all_committed(load, 3_000);
    assert_all_committed(submit(&cluster, 200, 3_000), 200);
    assert!(cluster.height(0) > at_kill, "three of four go on");
    cluster.start_node(3);
    cluster.wait_ready(3);
    cluster.wait_agreed();
    assert_all_committed(submit(&cluster, 100, 3_200), 100);
    cluster.wait_agreed();
    let urls: Vec<String> = (0..4).map(|i| cluster.api(i)).collect();
    let compared = run(Command::new(binary())
        .args(["compare", "--as"])
        .arg(cluster.user("admin"))
        .args(&urls));
    assert!(compared.contains("same chain"), "{compared}");
    for i in 0..4 {
        let verified = cluster.stop_and_verify(i);
        assert!(verified.contains("3300 transactions"), "{verified}");
    }
}

/// The timeouts are longer than a record may take here, so a single one fails the test.
#[test]
#[ignore = "full"]
fn missing_proposer_is_not_waited_for_and_proposes_again_when_it_is_back() {
    let mut cluster = Cluster::init(4, Mode::Bft);
    cluster.change_genesis(|genesis| {
        (genesis.timeouts.propose_ms, genesis.timeouts.vote_ms) = (30_000, 30_000)
    });
    cluster.start_all();
    let trader = Author::of(&cluster, "trader");
    let mut nonces = 0..;
    let mut all_have_a_turn = |cluster: &Cluster| {
        for nonce in nonces.by_ref().take(4) {
            let bytes = trader.sign(&trader.body(nonce, &json!(nonce)));
            let answer = cluster.post(0, "trader", "?wait=committed&timeout=20s", CBOR, &bytes);
            assert_eq!(answer.status, 200, "{answer:?}");
        }
    };
    all_have_a_turn(&cluster);
    cluster.pause_node(3);
    all_have_a_turn(&cluster);
    cluster.kill_node(3);
    all_have_a_turn(&cluster);
    let before = cluster.chain(0).len();
    cluster.start_node(3);
    until("it proposes again", || {
        all_have_a_turn(&cluster);
        cluster.chain(0)[before..]
            .iter()
            .any(|block| block["proposer"].to_string().contains("node3"))
    });
}

#[test]
#[ignore = "full"]
fn missing_node_halts_full_consent_until_it_returns() {
    let mut cluster = Cluster::start(4, Mode::FullConsent);
    assert_all_committed(submit(&cluster, 100, 0), 100);
    cluster.wait_agreed();
    cluster.kill_node(2);
    let mut load = submit(&cluster, 100, 100);
    until("the transactions wait at node 0", || {
        cluster.get(0, "/v1/status")["mempool"]["transactions"].as_u64() == Some(100)
    });
    let halted_at = cluster.height(0);
    let missing = cluster.get(0, "/v1/status")["consensus"]["missing"].clone();
    assert!(missing.to_string().contains("node2"), "the status names who is missing: {missing}");
    assert!(
        load.try_wait().expect("submit can be asked").is_none(),
        "nothing is committed with one missing"
    );
    assert_eq!(cluster.height(0), halted_at);
    cluster.start_node(2);
    assert_all_committed(load, 100);
    cluster.wait_agreed();
}

//! Fair queuing: how long a user's transactions take while another user or a node floods the
//! network, or sends a large attachment.
//!
//! The measured transactions are submitted one after another, each with its own `curl` process,
//! which takes about 20 ms. The flood is as fast as its sender can produce it.

use std::{
    fs,
    io::Write,
    process::{Command, Stdio},
    sync::atomic::{AtomicBool, AtomicU64, Ordering},
    thread::{Scope, ScopedJoinHandle, scope},
    time::{Duration, Instant},
};

use minidlt_integration::{
    Author, CBOR, Cluster, Mode, binary, counted,
    figures::report_time,
    peer::{Credentials, PeerSigner, tls},
    until,
};
use minidlt_protocol::{
    codec,
    crypto::SecretKey,
    limits::MAX_BLOCK_BYTES,
    message::{Content, PoolContent},
    transaction::{SignedTransaction, TransactionBytes},
};
use serde_json::json;

/// Number of measured transactions.
const SAMPLES: u64 = 15;
/// Size of the flood's transactions. 70 of them fill a block, and a user's share of a mempool holds
/// 1,100.
const LARGE_BYTES: usize = 60_000;
/// Transactions in one request of the flood, and number of requests at a time.
const BATCH: u64 = 32;
const FLOODERS: u64 = 3;
/// Size of the flood in the mempool when measuring starts: 14 blocks. One user can have at most 64
/// MiB there.
const WAITING_BYTES: f64 = 60e6;
/// Another user's transaction must be in one of the next few blocks. The next block is already
/// being decided. The one after may come from a proposer that has not received the transaction yet.
const SOON_BLOCKS: u64 = 8;
const ATTACHED_BYTES: usize = 100 << 20;
/// Attachments that are sent, each after a time without one.
const ROUNDS: u64 = 3;
/// The node whose credentials the test uses to flood the others.
const BYZANTINE: usize = 0;
/// Transactions in one message of the flooding node. Such a message has about 500 KB.
const JUNK: u64 = 1_200;

/// The time until a user's transactions are committed, and the largest number of blocks between the
/// head at submission and the transaction's own block.
#[derive(Debug)]
struct Latency {
    median: Duration,
    most: Duration,
    most_blocks: u64,
}

/// Measures `SAMPLES` transactions of a user through this node.
fn latency(
    cluster: &Cluster,
    node: usize,
    author: &Author,
    user: &str,
    first: u64,
    what: &str,
) -> Latency {
    let mut took = Vec::new();
    let mut most_blocks = 0;
    for nonce in first..first + SAMPLES {
        let bytes = author.sign(&author.body(nonce, &json!({ "number": nonce })));
        let head = cluster.height(node);
        let since = Instant::now();
        let answer = cluster.post(node, user, "?wait=committed&timeout=60s", CBOR, &bytes);
        took.push(since.elapsed());
        assert_eq!(
            (answer.status, answer.json()["status"].as_str()),
            (200, Some("committed")),
            "{answer:?}"
        );
        most_blocks = most_blocks.max(answer.json()["height"].as_u64().expect("a height") - head);
    }
    took.sort();
    let latency = Latency { median: took[took.len() / 2], most: took[took.len() - 1], most_blocks };
    let [median, most] = [latency.median, latency.most].map(|took| took.as_millis());
    println!("{what}: median {median} ms, at most {most} ms and {most_blocks} blocks");
    latency
}

/// Stops a flood even if the test fails. Otherwise the scope would wait for its threads forever.
struct Stop<'a>(&'a AtomicBool);

impl Drop for Stop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// Submits large transactions until `over` is set. Refused transactions are dropped, and new ones
/// follow.
fn submit_large(cluster: &Cluster, author: &Author, flooder: u64, over: &AtomicBool) {
    let text = "x".repeat(LARGE_BYTES);
    let mut nonces = flooder << 32..;
    while !over.load(Ordering::Relaxed) {
        let batch = nonces.by_ref().take(BATCH as usize);
        let batch: Vec<u8> =
            batch.flat_map(|nonce| author.sign(&author.body(nonce, &json!(text)))).collect();
        cluster.post(0, "trader", "", "application/cbor-seq", &batch);
    }
}

#[test]
fn flooding_user_does_not_delay_other_users() {
    let mut cluster = Cluster::start(3, Mode::FullConsent);
    let trader = Author::of(&cluster, "trader");
    let admin = Author::of(&cluster, "admin");
    let calm = latency(&cluster, 0, &admin, "admin", 0, "without a flood");
    // Without node 2 nothing is committed, so the flood can fill the user's whole share of the
    // mempool.
    cluster.kill_node(2);
    flood_while(&cluster, &trader, 0, |cluster| {
        until("the flood has its share of the pool", || {
            cluster.metric(0, "minidlt_mempool_bytes") > WAITING_BYTES
        });
    });
    let blocks = cluster.metric(0, "minidlt_mempool_bytes") / MAX_BLOCK_BYTES as f64;
    cluster.start_node(2);
    flood_while(&cluster, &trader, 1, |cluster| {
        let flooded = latency(cluster, 0, &admin, "admin", SAMPLES, "while another user floods");
        println!("the flood itself has {blocks:.1} blocks waiting when that begins");
        assert!(flooded.most_blocks <= SOON_BLOCKS, "{flooded:?} beside {calm:?}");
    });
}

/// Lets a user flood the network while `doing` runs. Another `time` gives other transactions.
fn flood_while(cluster: &Cluster, author: &Author, time: u64, doing: impl FnOnce(&Cluster)) {
    let over = AtomicBool::new(false);
    scope(|scope| {
        let stop = Stop(&over);
        let over = &over;
        (0..FLOODERS).for_each(|flooder| {
            scope.spawn(move || submit_large(cluster, author, time * FLOODERS + flooder, over));
        });
        doing(cluster);
        drop(stop);
    });
}

#[test]
fn large_attachment_does_not_delay_users() {
    let cluster = Cluster::start(4, Mode::Bft);
    let admin = Author::of(&cluster, "admin");
    let [record, attached] =
        ["delivery.json", "plans.zip"].map(|name| cluster.directory.path().join(name));
    fs::write(&record, r#"{"delivery": 17}"#).expect("written");
    fs::write(&attached, vec![7; ATTACHED_BYTES]).expect("written");
    let mut calm = Vec::new();
    let mut busy = Vec::new();
    for round in 0..ROUNDS {
        let first = 2 * round * SAMPLES;
        calm.push(latency(&cluster, 0, &admin, "admin", first, "without an attachment").median);
        let mut submitting = Command::new(binary());
        submitting
            .args(["submit", "--force", "--private-to", "Org03", "--as"])
            .arg(cluster.user("trader"));
        submitting
            .arg("--attach")
            .arg(&attached)
            .arg(&record)
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        let began = Instant::now();
        let mut submitting = submitting.spawn().expect("it runs");
        busy.push(
            latency(&cluster, 0, &admin, "admin", first + SAMPLES, "while 100 MiB travel").median,
        );
        assert!(submitting.wait().expect("it ends").success());
        println!("the attachment took {} ms", began.elapsed().as_millis());
    }
    calm.sort();
    busy.sort();
    let [calm, busy] = [calm, busy].map(|medians| medians[medians.len() / 2]);
    // All nodes share the disk and the cores of this machine.
    report_time(
        "median latency beside a large attachment",
        busy,
        2 * calm + Duration::from_millis(20),
    );
}

#[test]
fn flooding_node_does_not_delay_users() {
    let mut cluster = Cluster::start(4, Mode::Bft);
    let admin = Author::of(&cluster, "admin-Org02");
    cluster.kill_node(BYZANTINE);
    until("the others know that node 0 is gone", || {
        (1..4).all(|node| cluster.metric(node, "minidlt_peers_connected") == 2.0)
    });
    latency(&cluster, 1, &admin, "admin-Org02", 0, "with one node missing");
    let junk = junk(&cluster);
    let over = AtomicBool::new(false);
    let sent = AtomicU64::new(0);
    scope(|scope| {
        let stop = Stop(&over);
        let flooding: Vec<_> =
            (1..4).map(|victim| flood(scope, &cluster, victim, &junk, &over, &sent)).collect();
        let reason = counted("minidlt_submissions_refused_total", "gossip-bad-signature");
        let refused = |node: usize| {
            cluster.samples(node, &["minidlt_submissions_refused_total"]).value(&reason)
        };
        until("all are flooded", || (1..4).all(|node| refused(node) > JUNK as f64));
        let flooded = latency(
            &cluster,
            1,
            &admin,
            "admin-Org02",
            SAMPLES,
            "while that node floods the others",
        );
        drop(stop);
        flooding.into_iter().for_each(|flooding| flooding.join().expect("it only sends"));
        println!(
            "{} messages of {JUNK} transactions were sent, {} checked by node 1",
            sent.load(Ordering::Relaxed),
            refused(1)
        );
        report_time(
            "median latency beside a flooding node",
            flooded.median,
            Duration::from_secs(3),
        );
    });
}

/// Creates gossip of well-formed transactions that name an enrolled user, but have another signer.
/// Each of them costs a node one signature check.
fn junk(cluster: &Cluster) -> Content {
    let trader = Author::of(cluster, "trader");
    let other = SecretKey::from_bytes(&[7; 32]).expect("a key");
    let forged = (0..JUNK).map(|nonce| {
        let body = trader.body(nonce, &json!({ "junk": nonce }));
        TransactionBytes::from(codec::encode(&SignedTransaction::sign(&body, &other)))
    });
    Content::Pool(PoolContent::Gossip(forged.collect()))
}

/// Floods a node until `over` is set. If the node closes the connection, the flood continues on a
/// new one.
fn flood<'scope>(
    scope: &'scope Scope<'scope, '_>,
    cluster: &'scope Cluster,
    victim: usize,
    junk: &'scope Content,
    over: &'scope AtomicBool,
    sent: &'scope AtomicU64,
) -> ScopedJoinHandle<'scope, ()> {
    let network = cluster.genesis().id();
    scope.spawn(move || {
        let voice = PeerSigner::of(cluster, BYZANTINE, victim);
        let credentials = Credentials::of(&cluster.node(BYZANTINE));
        while !over.load(Ordering::Relaxed) {
            let mut stream = tls(cluster.peers_port(victim), &credentials);
            let alive = voice.alive(&stream, &network);
            let mut open = stream.write_all(&alive).is_ok();
            while open && !over.load(Ordering::Relaxed) {
                open = stream.write_all(&voice.say(&network, junk)).is_ok();
                sent.fetch_add(1, Ordering::Relaxed);
            }
        }
    })
}

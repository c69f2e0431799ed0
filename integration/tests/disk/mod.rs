//! A full disk, or a failed write. The node stops and reports in one line what it could not write.
//! It has not reported anything as committed that is not on its disk. The other nodes continue.
//! Once there is space again, the node starts, catches up and takes part. Long before, it says that
//! it is short of room.

pub mod small_disk;

use minidlt_integration::{
    Answer, Author, CBOR, Cluster, Mode, commands::done, heights_of, not_run, program, run, until,
};
use minidlt_protocol::{
    limits::MAX_BULK_TRANSACTION_BYTES,
    transaction::{Body, Content, Operation},
};
use serde_json::{Value, json};

use small_disk::SmallDisk;

/// The node with the full disk.
const VICTIM: usize = 3;
/// Characters of a record, and the number of records that certainly exceeds the size of the disk.
const RECORD_CHARS: usize = 50_000;
const MOST_RECORDS: u64 = 200;
/// Runs a program that cannot make any file larger than `$1` blocks of 512 bytes. Writing beyond
/// that fails, as on a full disk. It also raises SIGXFSZ, which would kill the program before it
/// could report anything. The shell ignores that signal, and the program inherits this.
const LIMITED: &str = r#"trap "" XFSZ; ulimit -f "$1"; shift; exec "$@""#;
/// 1.5 MiB: more than the initial size of the signer's two files, but less than the ledger will
/// need.
const LEDGER_BLOCKS: &str = "3072";
/// 1 MiB: the initial size of the signer's two files.
const SIGNER_BLOCKS: &str = "2048";

fn limited(blocks: &str) -> [&str; 5] {
    ["sh", "-c", LIMITED, "sh", blocks]
}

#[test]
#[ignore = "full"]
fn disk_write_failure_stops_the_node_and_it_recovers() {
    let mut cluster = Cluster::init(4, Mode::Bft);
    (0..VICTIM).for_each(|i| cluster.start_node(i));
    cluster.start_node_by(VICTIM, &limited(LEDGER_BLOCKS));
    (0..4).for_each(|i| cluster.wait_ready(i));
    let author = Author::of(&cluster, "trader");
    the_ledger_cannot_grow(&mut cluster, &author);
    the_signers_log_cannot_grow(&mut cluster, &author);
}

fn the_ledger_cannot_grow(cluster: &mut Cluster, author: &Author) {
    let log = cluster.log(VICTIM).len();
    let load = submit_until_it_stops(cluster, author, Vec::new());
    assert_stopped(cluster, log, &["cannot be committed", "data/ledger", "File too large"]);
    let kept = OnDisk::of(cluster, &[]);
    load.assert_told_only_what_is_kept(cluster, &kept);
    assert_others_go_on(cluster, author, &kept);
    cluster.start_node(VICTIM);
    load.assert_whole_again(cluster, author);
}

/// Three of four nodes decide. If another one is down, nothing is decided without this node's vote.
/// Before it sends the vote, it must write the block to its log, but the block is larger than the
/// log may become.
fn the_signers_log_cannot_grow(cluster: &mut Cluster, author: &Author) {
    let bystander = 2;
    assert_eq!(cluster.stop_node(VICTIM), 0);
    cluster.start_node_by(VICTIM, &limited(SIGNER_BLOCKS));
    cluster.wait_ready(VICTIM);
    cluster.wait_agreed();
    cluster.kill_node(bystander);

    let log = cluster.log(VICTIM).len();
    let largest = largest_transaction(author);
    let answer = cluster.post(0, "trader", "", CBOR, &largest.bytes);
    assert_eq!(answer.status, 202, "{answer:?}");
    assert_stopped(cluster, log, &["the signer's log", "File too large"]);
    let status = format!("/v1/transactions/{}", largest.id);
    assert_eq!(cluster.get(0, &status)["status"], "pending", "two of four decide nothing");
    let kept = OnDisk::of(cluster, &[]);
    kept.assert_is_what_all_hold(cluster);

    cluster.start_node(bystander);
    until("three of four have committed it", || cluster.get(0, &status)["status"] == "committed");
    assert_others_go_on(cluster, author, &kept);
    cluster.start_node(VICTIM);
    Load { acknowledged: Vec::new(), unanswered: largest }.assert_whole_again(cluster, author);
}

#[test]
#[ignore = "full"]
fn disk_full_stops_the_node_and_it_recovers() {
    let mut cluster = Cluster::init(4, Mode::Bft);
    let disk = match SmallDisk::at(&cluster.node(VICTIM).join("data")) {
        Ok(disk) => disk,
        Err(why) => return not_run("a full disk", &why),
    };
    let words = disk.words();
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    (0..VICTIM).for_each(|i| cluster.start_node(i));
    cluster.start_node_by(VICTIM, &words);
    (0..4).for_each(|i| cluster.wait_started(i));
    let author = Author::of(&cluster, "trader");
    let before = commit(&cluster, VICTIM, &author, 0);

    disk.fill();
    let log = cluster.log(VICTIM).len();
    let load = submit_until_it_stops(&cluster, &author, vec![before]);
    assert_stopped(
        &mut cluster,
        log,
        &["cannot be committed", "data/ledger", "No space left on device"],
    );
    let kept = OnDisk::of(&cluster, &words);
    load.assert_told_only_what_is_kept(&cluster, &kept);
    assert_others_go_on(&cluster, &author, &kept);

    disk.make_room();
    cluster.start_node_by(VICTIM, &words);
    load.assert_whole_again(&cluster, &author);
}

#[test]
#[ignore = "full"]
fn disk_that_runs_short_is_reported_without_flooding_the_log() {
    let mut cluster = Cluster::init(1, Mode::Bft);
    let disk = match SmallDisk::at(&cluster.node(0).join("data")) {
        Ok(disk) => disk,
        Err(why) => return not_run("a disk that runs short", &why),
    };
    disk.resize("4g");
    cluster.start_node_by(0, &disk.words().iter().map(String::as_str).collect::<Vec<_>>());
    cluster.wait_started(0);
    let status = || cluster.get(0, "/v1/status")["disk"].take();
    let warnings = || cluster.log(0).matches("make room, or the node stops").count();
    until("its data is measured", || status()["data_bytes"] != 0);
    let bytes = |name: &str| cluster.metric(0, &format!("minidlt_{name}_bytes")) as u64;
    assert_eq!(bytes("disk_total"), 4 << 30);
    // The node is alone on the disk.
    assert!((bytes("data") + bytes("disk_free")).abs_diff(4 << 30) < 1 << 20, "{}", status());
    let said = done(&cluster, "trader", &["status"]);
    assert!(
        said.contains("\ndisk       40")
            && said.contains(" MiB of 4096 MiB are free, the node's data"),
        "{said}"
    );
    assert_eq!(warnings(), 0);

    // The second size shows that the node has looked again.
    for mebibytes in [1_900_u64, 1_800] {
        disk.resize(&format!("{mebibytes}m"));
        until("it sees the smaller disk", || {
            let disk = status();
            disk["total_bytes"] == mebibytes << 20 && disk["short"] == true
        });
    }
    assert_eq!(cluster.metric(0, "minidlt_disk_short"), 1.0);
    let said = done(&cluster, "trader", &["status"]);
    assert!(
        said.contains("\nDISK       only 17")
            && said.contains(" MiB of 1800 MiB are free; make room"),
        "{said}"
    );

    disk.resize("4g");
    until("there is room again", || status()["short"] == false);
    assert_eq!(warnings(), 1, "{}", cluster.log(0));
}

/// Id and height of a transaction that was reported as committed.
type Acknowledgement = (String, u64);

struct Transaction {
    id: String,
    bytes: Vec<u8>,
}

impl Transaction {
    fn new(author: &Author, body: &Body) -> Self {
        Self { id: author.id(body), bytes: author.sign(body) }
    }
}

/// The answers that a client received.
struct Load {
    acknowledged: Vec<Acknowledgement>,
    /// The transaction whose result is unknown.
    unanswered: Transaction,
}

/// Has records committed through the node, one by one, until the node does not answer.
fn submit_until_it_stops(
    cluster: &Cluster,
    author: &Author,
    mut acknowledged: Vec<Acknowledgement>,
) -> Load {
    let text = "x".repeat(RECORD_CHARS);
    for nonce in 0..MOST_RECORDS {
        let transaction = Transaction::new(author, &author.body(nonce, &json!({ "text": text })));
        let answer = submit(cluster, VICTIM, &transaction);
        if answer.status == 0 {
            return Load { acknowledged, unanswered: transaction };
        }
        acknowledged.push(acknowledged_in(&answer));
    }
    panic!("{MOST_RECORDS} records of {RECORD_CHARS} characters found room");
}

/// Submits a transaction and waits until it is committed.
fn submit(cluster: &Cluster, node: usize, transaction: &Transaction) -> Answer {
    cluster.post(node, "trader", "?wait=committed&timeout=30s", CBOR, &transaction.bytes)
}

fn acknowledged_in(answer: &Answer) -> Acknowledgement {
    assert_eq!(answer.status, 200, "{answer:?}");
    let json = answer.json();
    assert_eq!(json["status"], "committed", "{answer:?}");
    (json["id"].as_str().expect("an id").to_owned(), json["height"].as_u64().expect("a height"))
}

fn commit(cluster: &Cluster, node: usize, author: &Author, nonce: u64) -> Acknowledgement {
    let transaction = Transaction::new(author, &author.body(nonce, &json!({ "nonce": nonce })));
    acknowledged_in(&submit(cluster, node, &transaction))
}

/// Creates a transaction of exactly the largest permitted size.
fn largest_transaction(author: &Author) -> Transaction {
    let half = MAX_BULK_TRANSACTION_BYTES / 2;
    // All lengths above 65,535 have the same size in CBOR. So the missing bytes can be added to the
    // second record.
    let make = |second: usize| {
        let records =
            [half - 1_000, second].map(|chars| Content::from_json(&json!("x".repeat(chars))));
        let mut body = author.body(0, &Value::Null);
        body.operation = Operation::records(records.into());
        body
    };
    let missing = MAX_BULK_TRANSACTION_BYTES - author.sign(&make(half - 1_000)).len();
    let largest = Transaction::new(author, &make(half - 1_000 + missing));
    assert_eq!(largest.bytes.len(), MAX_BULK_TRANSACTION_BYTES);
    largest
}

/// Checks that the node ended by itself with exit code 1, and that one line of its log since then
/// gives the reason.
fn assert_stopped(cluster: &mut Cluster, log: usize, parts: &[&str]) {
    let code = cluster.exit_code(VICTIM);
    let log = cluster.log_since(VICTIM, log);
    assert_eq!(code, Some(1), "{log}");
    let why: Vec<&str> = log.lines().filter(|line| line.contains("stopping: ")).collect();
    assert_eq!(why.len(), 1, "one line says why: {log}");
    for part in parts {
        assert!(why[0].contains(part), "{part:?} is in {:?}", why[0]);
    }
    assert!(!log.contains("panicked"), "{log}");
}

/// The content of a stopped node's disk, as `verify` reports it.
struct OnDisk {
    blocks: u64,
    transactions: usize,
    head: String,
}

impl OnDisk {
    fn of(cluster: &Cluster, words: &[&str]) -> Self {
        let said = run(program(words).arg("verify").arg(cluster.node(VICTIM)));
        let words: Vec<&str> = said.split_whitespace().collect();
        let ["ok:", blocks, "blocks,", transactions, "transactions,", "head", head] = words[..]
        else {
            panic!("{said}")
        };
        Self {
            blocks: blocks.parse().expect("a number"),
            transactions: transactions.parse().expect("a number"),
            head: head.to_owned(),
        }
    }

    /// Checks that the node's head is a block of the other nodes' chain.
    fn assert_is_what_all_hold(&self, cluster: &Cluster) {
        assert_eq!(
            cluster.get(0, &format!("/v1/blocks/{}", self.blocks))["hash"],
            self.head.as_str()
        );
    }
}

impl Load {
    /// Checks that everything that was reported as committed is on the disk.
    fn assert_told_only_what_is_kept(&self, cluster: &Cluster, kept: &OnDisk) {
        let highest = self
            .acknowledged
            .iter()
            .map(|(_, height)| *height)
            .max()
            .expect("some were committed before");
        assert!(highest <= kept.blocks, "told of height {highest}, {} are on disk", kept.blocks);
        assert!(
            self.acknowledged.len() <= kept.transactions,
            "told of {}, {} on disk",
            self.acknowledged.len(),
            kept.transactions
        );
        kept.assert_is_what_all_hold(cluster);
    }

    /// Checks that the node has caught up and takes part again. All nodes hold the same blocks,
    /// with each transaction once, at the reported height.
    fn assert_whole_again(&self, cluster: &Cluster, author: &Author) {
        cluster.wait_started(VICTIM);
        // A node that is behind takes no transactions.
        until("it has caught up", || cluster.height(VICTIM) >= cluster.height(0));
        // A client without an answer submits again, which does no harm.
        let again = acknowledged_in(&submit(cluster, 0, &self.unanswered));
        let last = commit(cluster, VICTIM, author, MOST_RECORDS + 1);
        cluster.wait_agreed();
        let chain = cluster.chain(VICTIM);
        for i in 0..VICTIM {
            assert!(cluster.chain(i) == chain, "node {i} holds the same blocks");
        }
        for (id, height) in self.acknowledged.iter().chain([&again, &last]) {
            assert_eq!(
                heights_of(&chain, id),
                [*height],
                "transaction {id} is there once, where it was told to be"
            );
        }
    }
}

/// Checks that three of four nodes commit while the fourth is down.
fn assert_others_go_on(cluster: &Cluster, author: &Author, kept: &OnDisk) {
    let (_, height) = commit(cluster, 0, author, MOST_RECORDS);
    assert!(height > kept.blocks, "{height}");
}

//! Injects a fault at each change to a node's files, one fault in each run: from the creation of an
//! empty ledger to the last flush. In all cases the node has not reported anything as committed
//! that is lost afterwards, and it can start again.
//!
//! | fault at the change | behaviour of the node |
//! |---|---|
//! | the process is killed, also with a torn write or the loss of all data that was not synced | starts again normally |
//! | I/O error during the start | reports the reason in one line, exit code 2, or 1 if the disk is full |
//! | I/O error in a log on which promises depend | reports the reason in one line, exit code 1 |
//! | other I/O error | as above, or continues: in the index, in RocksDB's text log, at the last flush, when a file is removed |
//!
//! By default a few points are tested, selected by the seed. `TEST_FAULT_POINTS` sets their number,
//! or `all`.

mod archive;
mod disk;
pub mod private_archive;
mod pruning;
mod restore;
mod succession;

use std::{collections::BTreeMap, path::Path, process::Command};

use disk::{Change, Disk, Fault};
use minidlt_integration::{
    Answer, Author, CBOR, Cluster, Mode, Random, Samples, counted, heights_of, not_run, program,
    run, until,
};
use serde_json::json;

/// Points in an everyday run.
const POINTS_ALONE: usize = 6;
const POINTS_OF_FOUR: usize = 3;
/// Records that are submitted in a run.
const RECORDS: u64 = 4;
/// The metric that counts contradicting votes.
const REFUSED: &str = "minidlt_messages_refused_total";
/// Records for the network of four nodes. There are enough that each node must propose a block.
const RECORDS_OF_FOUR: u64 = 5;

/// Returns the number of points to test.
fn most(everyday: usize) -> usize {
    match std::env::var("TEST_FAULT_POINTS") {
        Err(_) => everyday,
        Ok(all) if all == "all" => usize::MAX,
        Ok(number) => number.parse().expect("TEST_FAULT_POINTS is a number, or all"),
    }
}

/// Each of these changes with each fault that suits it, or as many of these as [`most`] allows.
fn points(changes: &[Change], everyday: usize) -> Vec<(usize, Fault)> {
    let all = changes.iter().zip(1..).flat_map(|(change, at)| {
        Fault::ALL
            .into_iter()
            .filter(move |fault| fault.suits(change))
            .map(move |fault| (at, fault))
    });
    let mut points: Vec<_> = all.into_iter().collect();
    let mut random = Random::seeded();
    while points.len() > most(everyday) {
        points.swap_remove(random.below(points.len()));
    }
    points
}

/// Makes `to` a copy of `from`, whatever it held before.
fn copy(from: &Path, to: &Path) {
    let _of_before = std::fs::remove_dir_all(to);
    run(Command::new("cp").arg("-a").args([from, to]));
}

/// Id and height of a transaction that was reported as committed.
type Acknowledgement = (String, u64);

/// A client, with the answers that it received over all runs of a network.
struct Client {
    author: Author,
    nonce: u64,
    acknowledged: Vec<Acknowledgement>,
    /// Transactions with unknown result.
    unanswered: Vec<Vec<u8>>,
}

impl Client {
    fn of(cluster: &Cluster) -> Self {
        Self {
            author: Author::of(cluster, "trader"),
            nonce: 0,
            acknowledged: Vec::new(),
            unanswered: Vec::new(),
        }
    }

    /// Submits a record and waits for its commit. Returns false if the result is unknown.
    fn submit(&mut self, cluster: &Cluster, node: usize) -> bool {
        self.nonce += 1;
        let body = self.author.body(self.nonce, &json!({ "nonce": self.nonce }));
        self.send(cluster, node, self.author.sign(&body))
    }

    fn send(&mut self, cluster: &Cluster, node: usize, bytes: Vec<u8>) -> bool {
        let answer: Answer =
            cluster.post(node, "trader", "?wait=committed&timeout=30s", CBOR, &bytes);
        // A node that stops while the client waits answers that it does not know the result yet.
        if answer.status != 200 {
            assert!(matches!(answer.status, 0 | 202 | 503), "{answer:?}");
            self.unanswered.push(bytes);
            return false;
        }
        let json = answer.json();
        assert_eq!(json["status"], "committed", "{answer:?}");
        let acknowledged = (
            json["id"].as_str().expect("an id").to_owned(),
            json["height"].as_u64().expect("a height"),
        );
        self.acknowledged.push(acknowledged);
        true
    }

    /// A client without an answer submits again, which does no harm.
    fn submit_again(&mut self, cluster: &Cluster, node: usize) {
        for bytes in std::mem::take(&mut self.unanswered) {
            assert!(self.send(cluster, node, bytes), "it is answered now");
        }
    }

    /// Checks that each committed transaction is in the chain once, at the reported height.
    fn assert_kept(&self, cluster: &Cluster, node: usize) {
        let chain = cluster.chain(node);
        for (id, height) in &self.acknowledged {
            assert_eq!(
                heights_of(&chain, id),
                [*height],
                "{id} stands once, where it was told to be"
            );
        }
    }
}

/// The changes to files during a run without a fault.
struct Course {
    changes: Vec<Change>,
    /// Number of changes until the node was ready. `stopping` is their number when it was told to
    /// stop.
    ready: usize,
    stopping: usize,
}

impl Course {
    /// Returns the points to test: each change with each fault that suits it. If these are more
    /// than `most`, it selects some at random: up to a third each from the start, the normal
    /// operation and the stop.
    fn points(&self, most: usize, random: &mut Random) -> Vec<(usize, Fault)> {
        let parts = [0..self.ready, self.ready..self.stopping, self.stopping..self.changes.len()];
        let mut points = Vec::new();
        for part in parts {
            let suiting = |at: usize| {
                let fits =
                    Fault::ALL.into_iter().filter(move |fault| fault.suits(&self.changes[at]));
                fits.map(move |fault| (at + 1, fault))
            };
            let mut of_part: Vec<(usize, Fault)> = part.flat_map(suiting).collect();
            while of_part.len() > most / 3 {
                of_part.swap_remove(random.below(of_part.len()));
            }
            of_part.sort_unstable();
            points.extend(of_part);
        }
        points
    }
}

/// How a run with a fault ended. All of these are correct behaviour.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum End {
    Killed,
    /// The node did not start.
    Refused,
    Stopped,
    WentOn,
    /// There were fewer changes than in the run without a fault.
    NotReached,
}

/// Counts how the runs ended.
#[derive(Default)]
struct Tally(BTreeMap<(Fault, End), usize>);

impl Tally {
    fn count(&mut self, fault: Fault, end: End) {
        *self.0.entry((fault, end)).or_default() += 1;
    }

    fn tell(&self, what: &str, course: &Course) {
        let lives = self.0.values().sum::<usize>();
        let changes = course.changes.len();
        let start = course.ready;
        let stop = changes - course.stopping;
        println!(
            "{what}: {lives} lives with a fault; one without changes files {changes} times, \
             {start} of them"
        );
        println!("  while it starts, {stop} while it stops");
        self.tell_ends();
    }

    fn tell_ends(&self) {
        self.0.iter().for_each(|((fault, end), times)| println!("  {fault:?}: {end:?} {times}"));
        let reached =
            self.0.iter().filter(|((_, end), _)| *end != End::NotReached).map(|(_, times)| times);
        assert!(reached.sum::<usize>() > 0, "faults were reached");
    }
}

/// Ends a node that was started with a fault, and checks its exit code and log.
fn end(
    cluster: &mut Cluster,
    node: usize,
    disk: &Disk,
    (at, fault): (usize, Fault),
    log: usize,
) -> End {
    let code =
        if cluster.is_over(node) { cluster.exit_code(node) } else { Some(cluster.stop_node(node)) };
    let said = cluster.log_since(node, log);
    let lines = |part: &str| said.lines().filter(|line| line.contains(part)).count();
    let changes = disk.changes();
    let Some(change) = changes.get(at - 1) else {
        assert_eq!(code, Some(0), "{said}");
        return End::NotReached;
    };
    let place = format!("{fault:?} at change {at}, {} of {}: {said}", change.call, change.path);
    assert_eq!(lines("panicked"), 0, "{place}");
    match code {
        // No exit code means that a signal ended the process. `stop_node` returns -1 for that.
        None | Some(-1) if fault.kills() => End::Killed,
        Some(code @ (1 | 2)) if !fault.kills() && lines("stopping: ") == 0 => {
            assert_eq!(code == 1, fault == Fault::Full, "only a full disk is tried again: {place}");
            assert_eq!(
                (lines("minidlt: "), lines("serves its API")),
                (1, 0),
                "one line says why: {place}"
            );
            End::Refused
        }
        Some(1) if !fault.kills() => {
            assert_eq!(lines("stopping: "), 1, "one line says why: {place}");
            End::Stopped
        }
        Some(0) if !fault.kills() => {
            assert!(!change.is_of_a_log(), "promises rest on it: {place}");
            End::WentOn
        }
        other => panic!("it ended with {other:?}: {place}"),
    }
}

fn verified(cluster: &Cluster, node: usize) -> usize {
    let said = run(program(&[]).arg("verify").arg(cluster.node(node)));
    let words: Vec<&str> = said.split_whitespace().collect();
    assert!(matches!(words[..], ["ok:", _, "blocks,", _, "transactions,", "head", _]), "{said}");
    words[3].parse().expect("a number")
}

#[test]
#[ignore = "full"]
fn node_on_a_full_disk_is_started_again_once_there_is_room() {
    let mut cluster = Cluster::init(1, Mode::Bft);
    let mut disk = match Disk::under(&cluster.node(0).join("data")) {
        Ok(disk) => disk,
        Err(why) => return not_run("a full disk at the start", &why),
    };

    for file in ["ledger/MANIFEST", "index/MANIFEST", "private/MANIFEST"] {
        disk.only = Some(["write", file]);
        let output =
            disk.program(Some((1, Fault::Full))).arg("start").arg(cluster.node(0)).output();
        let output = output.expect("it runs");
        assert_eq!(output.status.code(), Some(1), "{file}: {output:?}");
    }
    cluster.start_all();
}

#[test]
#[ignore = "full"]
fn single_node_keeps_committed_records_after_any_disk_fault() {
    let mut cluster = Cluster::init(1, Mode::Bft);
    let data = cluster.node(0).join("data");
    let disk = match Disk::under(&data) {
        Ok(disk) => disk,
        Err(why) => return not_run("faults at each point", &why),
    };
    let mut random = Random::seeded();
    let new = NEW_NODES_LOG
        .map(|file| std::fs::read(cluster.node(0).join(file)).expect("init writes it"));
    let (_, course) = live(&mut cluster, &new, &disk, None);
    assert!(
        course.changes.iter().any(Change::is_of_a_log),
        "the library sees what the node writes"
    );

    let mut tally = Tally::default();
    for point in course.points(most(POINTS_ALONE), &mut random) {
        let log = cluster.log(0).len();
        let (mut client, _) = live(&mut cluster, &new, &disk, Some(point));
        tally.count(point.1, end(&mut cluster, 0, &disk, point, log));
        cluster.start_node(0);
        cluster.wait_ready(0);
        client.submit_again(&cluster, 0);
        assert!(client.submit(&cluster, 0), "it goes on");
        client.assert_kept(&cluster, 0);
        assert_eq!(cluster.stop_node(0), 0);
        assert_eq!(
            verified(&cluster, 0),
            client.acknowledged.len(),
            "nothing else is in it, after {point:?}"
        );
    }
    tally.tell("a node alone", &course);
}

/// The sync of a batch of votes fails, or the node is killed before it. The started node finds the
/// batch in memory, but a power failure could still take it away. So the file must be written again
/// before anything is added to it.
#[test]
#[ignore = "full"]
fn unsynced_votes_are_written_again_before_the_node_goes_on() {
    let mut cluster = Cluster::init(1, Mode::Bft);
    let mut disk = match Disk::under(&cluster.node(0).join("data")) {
        Ok(disk) => disk,
        Err(why) => return not_run("votes that were not synced", &why),
    };
    disk.only = Some(["fdatasync", "signer-"]);
    let new = NEW_NODES_LOG
        .map(|file| std::fs::read(cluster.node(0).join(file)).expect("init writes it"));
    for fault in [Fault::Kill, Fault::Broken] {
        live(&mut cluster, &new, &disk, Some((3, fault)));
        let _ended_by_it = cluster.is_over(0) || cluster.stop_node(0) != 0;
        let log =
            disk.changes().into_iter().rfind(Change::syncs_votes).expect("votes are synced").path;

        start(&mut cluster, 0, &disk, None);
        cluster.wait_ready(0);
        let changes = disk.changes();
        let at = |call: &str, path: &str| {
            changes.iter().position(|change| change.call == call && change.path == path)
        };
        let replaced = at("rename", &log)
            .unwrap_or_else(|| panic!("{fault:?}: {log} is not written again: {changes:?}"));
        assert!(
            at("fsync", &format!("{log}.new")).is_some_and(|synced| synced < replaced),
            "{fault:?}: {changes:?}"
        );
        assert!(at("pwrite", &log).is_none_or(|added| added > replaced), "{fault:?}: {changes:?}");
        assert_eq!(cluster.stop_node(0), 0);
    }
}

/// On NFS, an exclusive lock needs a file that is open for writing. The library refuses others, as
/// NFS does.
#[test]
#[ignore = "full"]
fn ledger_is_restored_on_nfs() {
    let mut cluster = Cluster::start(1, Mode::Bft);
    let data = cluster.node(0).join("data");
    let disk = match Disk::under(&data) {
        Ok(disk) => disk,
        Err(why) => return not_run("restoring on NFS", &why),
    };
    assert!(Client::of(&cluster).submit(&cluster, 0));
    assert_eq!(cluster.stop_node(0), 0);
    let copy = cluster.directory.path().join("copy");
    std::fs::rename(data.join("ledger"), &copy).expect("it is moved away");
    let said = run(disk.program(None).arg("restore").arg(cluster.node(0)).arg("--from").arg(&copy));
    assert!(said.starts_with("restored node0@Org01: "), "{said}");
    assert_eq!(verified(&cluster, 0), 1);
}

/// `init` writes these files. They show that the node is new and has not lost its vote log.
const NEW_NODES_LOG: [&str; 2] = ["data/signer-0.log", "data/signer-1.log"];

/// Runs a new node on an empty disk, until the fault ends it or it has served some records.
fn live(
    cluster: &mut Cluster,
    new: &[Vec<u8>; 2],
    disk: &Disk,
    fault: Option<(usize, Fault)>,
) -> (Client, Course) {
    let data = cluster.node(0).join("data");
    std::fs::remove_dir_all(&data)
        .and_then(|()| std::fs::create_dir(&data))
        .expect("an empty disk");
    for (file, bytes) in NEW_NODES_LOG.iter().zip(new) {
        std::fs::write(cluster.node(0).join(file), bytes).expect("a new node's log is written");
    }
    let mut client = Client::of(cluster);
    start(cluster, 0, disk, fault);
    let ready = disk.changes().len();
    let _answered = (0..RECORDS).all(|_| !cluster.is_over(0) && client.submit(cluster, 0));
    let stopping = disk.changes().len();
    if fault.is_none() {
        assert_eq!(cluster.stop_node(0), 0, "no fault, no end: {}", cluster.log(0));
    }
    (client, Course { changes: disk.changes(), ready, stopping })
}

/// Starts a node with the library, and waits until it is ready or has ended.
fn start(cluster: &mut Cluster, node: usize, disk: &Disk, fault: Option<(usize, Fault)>) {
    let words = disk.words(fault);
    cluster.start_node_by(node, &words.iter().map(String::as_str).collect::<Vec<_>>());
    until("it is ready or has ended", || cluster.is_over(node) || cluster.is_ready(node));
}

/// The other three nodes continue. What the node reported and voted before the fault still binds it
/// afterwards.
#[test]
#[ignore = "full"]
fn node_of_four_never_equivocates_after_any_disk_fault() {
    const VICTIM: usize = 3;
    let mut cluster = Cluster::init(4, Mode::Bft);
    let disk = match Disk::under(&cluster.node(VICTIM).join("data")) {
        Ok(disk) => disk,
        Err(why) => return not_run("faults at each point of one of four", &why),
    };
    let mut random = Random::seeded();
    (0..VICTIM).for_each(|node| cluster.start_node(node));
    let mut client = Client::of(&cluster);
    start(&mut cluster, VICTIM, &disk, None);
    (0..VICTIM).for_each(|node| cluster.wait_ready(node));
    let ready = disk.changes().len();
    load(&cluster, &mut client, VICTIM);
    let stopping = disk.changes().len();
    assert_eq!(cluster.stop_node(VICTIM), 0);
    let course = Course { changes: disk.changes(), ready, stopping };

    let mut tally = Tally::default();
    for point in course.points(most(POINTS_OF_FOUR), &mut random) {
        // The node then has a block to fetch, so that the fault can happen while it catches up.
        assert!(client.submit(&cluster, 0), "three of four go on");
        let log = cluster.log(VICTIM).len();
        start(&mut cluster, VICTIM, &disk, Some(point));
        load(&cluster, &mut client, VICTIM);
        tally.count(point.1, end(&mut cluster, VICTIM, &disk, point, log));
        cluster.start_node(VICTIM);
        cluster.wait_ready(VICTIM);
        client.submit_again(&cluster, VICTIM);
        assert!(client.submit(&cluster, VICTIM), "it takes part again");
        for node in 0..VICTIM {
            let refused = cluster.samples(node, &[REFUSED]).since(&Samples::parse("", &[]));
            assert!(
                !refused.contains_key(&counted(REFUSED, "equivocation")),
                "node {node}, {point:?}: {refused:?}"
            );
        }
        cluster.wait_agreed();
        assert_eq!(cluster.stop_node(VICTIM), 0);
        verified(&cluster, VICTIM);
    }
    cluster.start_node(VICTIM);
    cluster.wait_ready(VICTIM);
    cluster.wait_agreed();
    let chain = cluster.chain(VICTIM);
    (0..VICTIM).for_each(|node| {
        assert!(cluster.chain(node) == chain, "node {node} holds the same blocks")
    });
    client.assert_kept(&cluster, VICTIM);
    tally.tell("one of four", &course);
}

/// Submits records through an honest node and through the victim, which may have ended.
fn load(cluster: &Cluster, client: &mut Client, victim: usize) {
    for _ in 0..RECORDS_OF_FOUR {
        assert!(client.submit(cluster, 0), "the others go on");
        client.submit(cluster, victim);
    }
}

//! `minidlt archive`, and the follower under it.

pub mod follower;
mod format;
mod gaps;
pub mod private;
mod procedure;
mod rebuild;
mod trial;

use std::{fs, path::Path, process::Command};

use minidlt_client::archive::Archive;
use minidlt_integration::{
    Author, CBOR, Cluster, Foreground, Mode, PATIENCE, commands::done, free_base_port, program,
    run, until,
};
use minidlt_protocol::{
    transaction::{Body, Content, Operation},
    types::Height,
};
use serde_json::json;

/// Commits one transaction with these records at a node.
fn commit(cluster: &Cluster, node: usize, nonce: u64, records: Vec<Content>) {
    let trader = Author::of(cluster, "trader");
    let body = Body { operation: Operation::records(records), ..trader.body(nonce, &json!({})) };
    let answer =
        cluster.post(node, "trader", "?wait=committed&timeout=60s", CBOR, &trader.sign(&body));
    assert_eq!(answer.status, 200, "{answer:?}");
}

pub fn commit_one(cluster: &Cluster, node: usize, nonce: u64) {
    commit(cluster, node, nonce, vec![Content::from_json(&json!({ "nonce": nonce }))]);
}

/// Commits a little more than a segment holds. Returns the height.
pub fn fill_a_segment(cluster: &Cluster) -> u64 {
    let record = Content::from_json(&json!({ "filling": "x".repeat(50_000) }));
    (0..18).for_each(|nonce| commit(cluster, 0, nonce, vec![record.clone(); 20]));
    cluster.wait_agreed()
}

/// Reads a whole archive. Returns its height.
pub fn read_all(directory: &Path) -> u64 {
    let blocks = Archive::open(directory).unwrap().blocks(Height::GENESIS);
    blocks.map(|entry| entry.unwrap().0.block.header.height.get()).last().unwrap_or_default()
}

/// The names and contents of an archive's segments.
pub fn segments(directory: &Path) -> Vec<(String, Vec<u8>)> {
    let paths =
        fs::read_dir(directory.join("segments")).unwrap().map(|entry| entry.unwrap().path());
    let paths = paths.filter(|path| path.extension().is_some_and(|ending| ending == "blocks"));
    paths
        .map(|path| (path.file_name().unwrap().display().to_string(), fs::read(&path).unwrap()))
        .collect()
}

fn place(cluster: &Cluster, name: &str) -> String {
    cluster.directory.path().join(name).display().to_string()
}

/// Runs a command in the directory of the test. It must end with this code, and say this.
#[track_caller]
pub fn expect(
    cluster: &Cluster,
    user: Option<&str>,
    command: &str,
    code: i32,
    part: &str,
) -> String {
    let command =
        user.map_or(command.into(), |user| format!("{command} --as network/users/{user}"));
    let output = program(&[])
        .args(command.split(' '))
        .current_dir(cluster.directory.path())
        .output()
        .unwrap();
    let said = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(
        output.status.code() == Some(code) && said.contains(part),
        "{command}: {}, {part:?}:\n{said}",
        output.status
    );
    said
}

/// Writes a recovery genesis, `next.yaml`, from the ledger of node 0, which is stopped.
pub fn make_recovery(cluster: &Cluster) {
    let from = "--from network/node0/data/ledger";
    expect(
        cluster,
        None,
        &format!("recover create {from} --genesis network/genesis.yaml --out next.yaml"),
        0,
        "",
    );
    expect(cluster, Some("admin"), &format!("recover sign next.yaml {from}"), 0, "");
}

fn gauge(metrics: &str, name: &str) -> Option<u64> {
    metrics
        .lines()
        .find_map(|line| line.strip_prefix(&format!("minidlt_archive_{name} "))?.parse().ok())
}

#[test]
#[ignore = "full"]
fn archive_is_equal_from_all_nodes_and_is_kept_up_when_one_fails() {
    let mut cluster = Cluster::start(4, Mode::Bft);
    let [kept, other, metrics] =
        ["kept", "other", "archive.prom"].map(|name| place(&cluster, name));
    let address = format!("127.0.0.1:{}", free_base_port(1));
    let mut command = program(&[]);
    command.args(["archive", &kept, "--follow", "--every", "50ms", "--health-listen", &address]);
    command
        .args(["--node", &cluster.api(3), "--node", &cluster.api(2), "--as"])
        .arg(cluster.user("trader"));
    let mut following = Foreground::start(command);
    following.wait_for("has all blocks up to 0", PATIENCE);
    let served = |name: &str| {
        let mut curl = Command::new("curl");
        gauge(&run(curl.args(["--silent", "--fail", &format!("http://{address}/metrics")])), name)
    };
    assert!(served("last_success_timestamp_seconds") > Some(1_700_000_000));

    let height = fill_a_segment(&cluster);
    let said = done(
        &cluster,
        "trader",
        &["archive", &other, "--node", &cluster.api(1), "--metrics-file", &metrics],
    );
    assert!(
        said.contains(&format!("has all blocks up to {height}, {height} of them new")),
        "{said}"
    );
    assert_eq!(gauge(&fs::read_to_string(&metrics).unwrap(), "height"), Some(height));
    until("the archive follows", || served("height") == Some(height));
    let of_other = segments(other.as_ref());
    assert!(of_other.len() == 1 && of_other == segments(kept.as_ref()));

    cluster.kill_node(3);
    commit_one(&cluster, 0, 100);
    let height = cluster.wait_agreed();
    until("the archive follows another node", || served("height") == Some(height));
    assert_eq!(following.interrupt(), Some(130), "{:?}", following.seen);
    assert_eq!(read_all(kept.as_ref()), height);
    let said = done(&cluster, "trader", &["archive", &other]);
    assert!(said.contains(&format!("up to {height}, 2 of them new")), "{said}");
}

#[test]
#[ignore = "full"]
fn archive_goes_on_across_a_recovery() {
    let mut cluster = Cluster::start(1, Mode::Bft);
    let save = |cluster: &Cluster, code, part: &str| {
        expect(cluster, Some("trader"), "archive backup", code, part)
    };
    commit_one(&cluster, 0, 1);
    save(&cluster, 0, "has all blocks");
    // The archive lacks the last blocks of the old network.
    commit_one(&cluster, 0, 2);
    let last = cluster.wait_agreed();
    assert_eq!(cluster.stop_node(0), 0);
    let make = "recover create --from backup --genesis network/genesis.yaml --out next.yaml";
    expect(&cluster, None, make, 2, "backup is an archive; restore a node from it");
    make_recovery(&cluster);
    expect(
        &cluster,
        None,
        "restore network/node0 --from network/node0/data/ledger --genesis next.yaml",
        0,
        "",
    );
    cluster.start_node_with(0, &["--genesis", &place(&cluster, "next.yaml")]);
    cluster.wait_ready(0);
    save(&cluster, 2, &format!("the network was recovered after block {last}, and its id is now "));

    let genesis = cluster.network().join("genesis.yaml");
    fs::copy(place(&cluster, "next.yaml"), genesis).unwrap();
    commit_one(&cluster, 0, 3);
    let height = cluster.wait_agreed();
    let network = cluster.genesis().id();
    save(&cluster, 0, &format!("the network was recovered after block {last}, as {network}"));
    expect(&cluster, None, "verify backup --genesis backup/genesis-0.yaml", 2, "does not continue");
    let [newest, away] = ["backup/genesis-1.yaml", "away.yaml"].map(|name| place(&cluster, name));
    fs::rename(&newest, &away).unwrap();
    expect(&cluster, None, "verify backup", 1, "restore backup/genesis-1.yaml");
    fs::rename(away, newest).unwrap();
    cluster.kill_node(0);
    fs::remove_dir_all(cluster.node(0).join("data")).unwrap();
    expect(
        &cluster,
        None,
        "restore network/node0 --from backup --public-only",
        0,
        &format!("{height} blocks, 3 transactions"),
    );
    cluster.start_node_with(0, &["--vote-from", &(height + 1).to_string()]);
    cluster.wait_ready(0);
    commit_one(&cluster, 0, 4);
    save(&cluster, 0, "has all blocks");
}

//! A network is about as fast without the validators that it can do without, however they left. Each figure is compared with
//! that of the whole network just before.

use std::{fs, time::Duration};

use minidlt_integration::{Cluster, Link, Mode, binary, not_run, run};
use serde_json::Value;

use crate::bench::figure;

#[derive(Debug, Clone, Copy, PartialEq)]
enum Absence {
    Stopped,
    Killed,
    Paused,
    CutOff,
    /// It has lost its ledger, and fetches it through a slow link.
    CatchingUp,
}

/// Loads the nodes that stay. Signing and warming up take about three seconds.
fn bench(cluster: &Cluster, extra: &[&str]) -> Value {
    let file = cluster.directory.path().join("bench.json");
    let mut bench = cluster.client_command(binary().to_str().expect("a path of text"));
    run(bench
        .args(["bench", "--duration", "6s", "--json"])
        .arg(&file)
        .arg("--network")
        .arg(cluster.network())
        .args(extra));
    serde_json::from_slice(&fs::read(&file).expect("its figures")).expect("JSON")
}

/// The median and 99 of 100 at 100 a second, and how many are committed a second at most.
fn measure(cluster: &Cluster) -> [f64; 3] {
    let (calm, most) = (bench(cluster, &["--rate", "100"]), bench(cluster, &[]));
    [figure(&calm, "latency_p50_ms"), figure(&calm, "latency_p99_ms"), figure(&most, "committed_per_s")]
}

fn leave(cluster: &mut Cluster, node: usize, how: Absence) {
    let all: Vec<usize> = (0..cluster.size()).collect();
    match how {
        Absence::Stopped => assert_eq!(cluster.stop_node(node), 0),
        Absence::Killed => cluster.kill_node(node),
        Absence::Paused => cluster.pause_node(node),
        Absence::CutOff => cluster.links().between(&[node], &all, Link::CUT),
        Absence::CatchingUp => {
            cluster.kill_node(node);
            fs::remove_dir_all(cluster.node(node).join("data/ledger")).expect("removed");
            cluster.links().set(&all, &[node], Link { bytes_per_second: Some(100_000), ..Link::OPEN });
            cluster.start_node(node);
        }
    }
}

fn compare(nodes: usize, down: usize, how: Absence) -> Result<bool, String> {
    let mut cluster = match how {
        Absence::CutOff | Absence::CatchingUp => Cluster::init_apart(nodes, Mode::Bft)?,
        _ => Cluster::init_with(nodes, Mode::Bft, &["--keys", "ed25519"]),
    };
    let file = cluster.user("trader").join("user.yaml");
    let mut trader: Value = yaml_serde::from_slice(&fs::read(&file).expect("its file")).expect("YAML");
    trader["nodes"].as_array_mut().expect("its nodes").truncate(nodes - down);
    fs::write(&file, trader.to_string()).expect("written");
    cluster.start_all();
    let whole = measure(&cluster);
    (nodes - down..nodes).for_each(|node| leave(&mut cluster, node, how));
    // With the bench's warm-up, the three seconds that the others have to notice it.
    std::thread::sleep(Duration::from_secs(1));
    let without = measure(&cluster);
    let [median, tail, rate] = [0, 1, 2].map(|at| without[at] / whole[at]);
    println!("{down} of {nodes} {how:?}: {without:?} beside {whole:?}: {median:.2}, {tail:.2}, {rate:.2}");
    let slack = if std::env::var_os("TEST_SPEED_TARGETS").is_some() { 1.0 } else { 2.0 };
    Ok(median <= 2.0 * slack && tail <= 5.0 * slack && rate >= 0.8 / slack)
}

#[test]
fn absent_validators_do_not_slow_the_network() {
    let mut missed = Vec::new();
    for (nodes, down) in [(4, 1), (7, 2)] {
        for how in [Absence::Stopped, Absence::Killed, Absence::Paused, Absence::CutOff, Absence::CatchingUp] {
            match compare(nodes, down, how) {
                Ok(is_met) => missed.extend((!is_met).then_some((nodes, how))),
                Err(why) => not_run(&format!("{how:?}"), &why),
            }
        }
    }
    assert_eq!(missed, []);
}

//! A network is about as fast without the validators that it can do without, whether they are gone
//! or slow. Each figure is compared with that of the whole network just before.

use std::{fs, process::Command, thread, time::Duration};

use minidlt_integration::{Cluster, Link, Mode, binary, figures::Aim, not_run, root, run};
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
    /// It runs and is paused in turn, for [`DELAY`] each.
    Pauses,
    SlowDisk,
    /// All that it sends takes [`DELAY`].
    Late,
}

/// Too short for any timeout.
const DELAY: Duration = Duration::from_millis(200);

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
    let calm = bench(cluster, &["--rate", "100"]);
    let most = bench(cluster, &[]);
    [
        figure(&calm, "latency_p50_ms"),
        figure(&calm, "latency_p99_ms"),
        figure(&most, "committed_per_s"),
    ]
}

fn leave(cluster: &mut Cluster, node: usize, how: Absence) {
    let all: Vec<usize> = (0..cluster.size()).collect();
    match how {
        Absence::Stopped => assert_eq!(cluster.stop_node(node), 0),
        Absence::Killed => cluster.kill_node(node),
        Absence::Paused => cluster.pause_node(node),
        Absence::CutOff => cluster.links().between(&[node], &all, Link::CUT),
        Absence::Pauses => {}
        Absence::Late => cluster.links().set(&[node], &all, Link { delay: DELAY, ..Link::OPEN }),
        Absence::SlowDisk => {
            let source = root().join("integration/tests/long/speed/slow_disk.c");
            let library = cluster.node(node).join("slow.so");
            run(Command::new("cc").args(["-shared", "-fPIC", "-o"]).args([&library, &source]));
            assert_eq!(cluster.stop_node(node), 0);
            cluster.start_node_by(node, &["env", &format!("LD_PRELOAD={}", library.display())]);
            cluster.wait_ready(node);
        }
        Absence::CatchingUp => {
            cluster.kill_node(node);
            fs::remove_dir_all(cluster.node(node).join("data/ledger")).expect("removed");
            cluster.links().set(
                &all,
                &[node],
                Link { bytes_per_second: Some(100_000), ..Link::OPEN },
            );
            cluster.start_node(node);
        }
    }
}

fn compare(nodes: usize, down: usize, how: Absence) -> Result<[f64; 3], String> {
    let mut cluster = match how {
        Absence::CutOff | Absence::CatchingUp | Absence::Late => {
            Cluster::init_apart(nodes, Mode::Bft)?
        }
        _ => Cluster::init_with(nodes, Mode::Bft, &["--keys", "ed25519"]),
    };
    let file = cluster.user("trader").join("user.yaml");
    let mut trader: Value =
        yaml_serde::from_slice(&fs::read(&file).expect("its file")).expect("YAML");
    trader["nodes"].as_array_mut().expect("its nodes").truncate(nodes - down);
    fs::write(&file, trader.to_string()).expect("written");
    cluster.start_all();
    let whole = measure(&cluster);
    (nodes - down..nodes).for_each(|node| leave(&mut cluster, node, how));
    // With the bench's warm-up, the three seconds that the others have to notice it.
    thread::sleep(Duration::from_secs(1));
    let without = thread::scope(|scope| {
        let measuring = scope.spawn(|| measure(&cluster));
        while how == Absence::Pauses && !measuring.is_finished() {
            for signal in [Cluster::pause_node, Cluster::resume_node] {
                (nodes - down..nodes).for_each(|node| signal(&cluster, node));
                thread::sleep(DELAY);
            }
        }
        measuring.join().expect("it ends")
    });
    let [median, tail, rate] = [0, 1, 2].map(|at| without[at] / whole[at]);
    println!(
        "{down} of {nodes} {how:?}: {without:?} beside {whole:?}: {median:.2}, {tail:.2}, {rate:.2}"
    );
    Ok([median, tail, rate])
}

#[test]
fn absent_validators_do_not_slow_the_network() {
    report(
        &[Absence::Stopped, Absence::Killed, Absence::Paused, Absence::CutOff, Absence::CatchingUp],
        Some(Aim::AtMost(5.0)),
        Aim::AtLeast(0.8),
    );
}

/// They still get some turns, which the slowest transactions wait for.
#[test]
fn slow_validators_at_most_double_the_median_latency() {
    report(&[Absence::Pauses, Absence::SlowDisk, Absence::Late], None, Aim::AtLeast(0.5));
}

fn report(absences: &[Absence], tail_aim: Option<Aim>, rate_aim: Aim) {
    for (nodes, down) in [(4, 1), (7, 2)] {
        for &how in absences {
            match compare(nodes, down, how) {
                Ok([median, tail, rate]) => {
                    let case = format!("{down} of {nodes} {how:?} to the whole network");
                    assert!(rate > 0.0, "{down} of {nodes} {how:?}: nothing was committed");
                    Aim::AtMost(2.0).report(&format!("{case}, median latency"), median);
                    if let Some(aim) = tail_aim {
                        aim.report(&format!("{case}, p99 latency"), tail);
                    }
                    rate_aim.report(&format!("{case}, rate"), rate);
                }
                Err(why) => not_run(&format!("{how:?}"), &why),
            }
        }
    }
}

//! Performance targets of `minidlt bench` for four nodes on two cores: throughput, latency, memory,
//! and the start of a node with a long chain.

use std::{
    fs,
    process::Command,
    time::{Duration, Instant},
};

use minidlt_integration::{
    Cluster, Mode, binary,
    contracts::built,
    figures::{Aim, report_time},
    run,
};
use serde_json::Value;

pub fn bench(name: &str, duration: &str, extra: &[&str]) -> Value {
    let figures = figures_of(name, &[&["--duration", duration], extra].concat());
    assert!(figure(&figures, "committed_per_s") > 0.0, "nothing was committed: {figures}");
    figures
}

pub fn figures_of(name: &str, flags: &[&str]) -> Value {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let file = directory.path().join("bench.json");
    run(Command::new(binary())
        .args(["bench", "--json"])
        .arg(&file)
        .args(flags)
        .current_dir(directory.path()));
    let json = fs::read_to_string(&file).expect("the bench writes its figures");
    println!("{name}: {json}");
    serde_json::from_str(&json).expect("JSON")
}

pub fn figure(bench: &Value, key: &str) -> f64 {
    bench[key].as_f64().unwrap_or_else(|| panic!("{key} is a figure: {bench}"))
}

#[test]
fn bench_meets_its_performance_targets() {
    let most = bench("as fast as it goes", "20s", &[]);
    Aim::AtLeast(0.3).report("rate to that of signature checks alone", figure(&most, "ratio"));
    report_memory("single records", &most);

    let calm = bench("100 transactions a second", "15s", &["--rate", "100"]);
    Aim::AtMost(25.0).report("median latency at 100 a second, ms", figure(&calm, "latency_p50_ms"));
    assert_eq!(figure(&calm, "refused"), 0.0, "{calm}");

    // The run is long enough that the database's buffers and cache are full after half of it.
    let bulk = bench("100 records a transaction", "40s", &["--records-per-transaction", "100"]);
    Aim::AtLeast(30_000.0).report("records a second in batches", figure(&bulk, "records_per_s"));
    report_memory("batches", &bulk);
}

#[test]
fn five_checks_cost_at_most_a_tenth_of_the_keyed_rate() {
    let flags = ["--keys", "ed25519", "--keyed", "--checks"];
    let [plain, checked] =
        [bench("keyed records", "10s", &flags[..3]), bench("with checks", "10s", &flags)];
    assert_eq!(figure(&checked, "failed"), 0.0, "{checked}");
    let ratio = figure(&checked, "committed_per_s") / figure(&plain, "committed_per_s");
    Aim::AtLeast(0.9).report("rate with five checks to that without", ratio);
}

#[test]
fn settlements_succeed_and_are_executed_quickly() {
    let modules = built().to_str().expect("a path of text");
    let settled = bench("settlements", "20s", &["--contract", "settlement", "--modules", modules]);
    assert_eq!(figure(&settled, "failed"), 0.0, "{settled}");
    Aim::AtLeast(0.25)
        .report("rate of settlements to that of signature checks alone", figure(&settled, "ratio"));
    Aim::AtMost(50.0)
        .report("executing a settlement on a node, us", figure(&settled, "execute_cpu_us"));
}

fn report_memory(load: &str, bench: &Value) {
    for node in 0..4 {
        let [peak, halfway, end] = ["peak_memory_mib", "rss_mib_halfway", "rss_mib_at_end"]
            .map(|key| figure(bench, &format!("node{node}_{key}")));
        Aim::AtMost(400.0).report(&format!("{load}, peak memory of node {node}, MiB"), peak);
        // The database's write buffers grow and shrink by up to 64 MiB.
        Aim::AtMost(48.0).report(
            &format!("{load}, growth of node {node} in the second half, MiB"),
            end - halfway,
        );
    }
}

#[test]
fn node_with_100_000_transactions_is_ready_within_two_seconds() {
    let mut cluster = Cluster::start(1, Mode::Bft);
    let file = cluster.directory.path().join("records.jsonl");
    let lines: String = (0..100_000).map(|i| format!("{{\"number\": {i}}}\n")).collect();
    fs::write(&file, lines).expect("the records are written");
    run(Command::new(binary())
        .args(["submit", "--wait", "--as"])
        .arg(cluster.user("trader"))
        .arg(&file));
    assert_eq!(cluster.stop_node(0), 0);
    let start = Instant::now();
    cluster.start_node(0);
    cluster.wait_ready(0);
    report_time("start-up with 100,000 transactions", start.elapsed(), Duration::from_secs(2));
    let held = cluster.metric(0, "minidlt_height");
    assert!(held > 1.0, "{held}");
}

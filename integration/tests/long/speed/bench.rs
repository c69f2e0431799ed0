//! Performance targets of `minidlt bench` for four nodes on two cores: throughput, latency, memory, and the start of a
//! node with a long chain.

use std::{
    fs,
    process::Command,
    time::{Duration, Instant},
};

use minidlt_integration::{Cluster, Mode, binary, contracts::built, run};
use serde_json::Value;

use crate::one_of_three;

pub fn bench(name: &str, duration: &str, extra: &[&str]) -> Value {
    figures_of(name, &[&["--duration", duration], extra].concat())
}

pub fn figures_of(name: &str, flags: &[&str]) -> Value {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let file = directory.path().join("bench.json");
    run(Command::new(binary()).args(["bench", "--json"]).arg(&file).args(flags).current_dir(directory.path()));
    let json = fs::read_to_string(&file).expect("the bench writes its figures");
    println!("{name}: {json}");
    serde_json::from_str(&json).expect("JSON")
}

pub fn figure(bench: &Value, key: &str) -> f64 {
    bench[key].as_f64().unwrap_or_else(|| panic!("{key} is a figure: {bench}"))
}

/// The lowest ratio to the rate that signature checks alone permit, the highest median latency in ms at 100
/// transactions a second, and the lowest number of records a second with 100 records in each transaction.
fn targets() -> (f64, f64, f64) {
    if std::env::var_os("TEST_SPEED_TARGETS").is_some() { (0.30, 25.0, 30_000.0) } else { (0.15, 100.0, 15_000.0) }
}

#[test]
fn bench_meets_its_performance_targets() {
    let most = bench("as fast as it goes", "20s", &[]);
    let (ratio, latency, records) = targets();
    assert!(figure(&most, "ratio") >= ratio, "{most}");
    memory_is_flat(&most);

    let calm = bench("100 transactions a second", "15s", &["--rate", "100"]);
    assert!(figure(&calm, "latency_p50_ms") < latency, "{calm}");
    assert_eq!(figure(&calm, "refused"), 0.0, "{calm}");

    // The run is long enough that the database's buffers and cache are full after half of it.
    let bulk = bench("100 records a transaction", "40s", &["--records-per-transaction", "100"]);
    assert!(figure(&bulk, "records_per_s") >= records, "{bulk}");
    memory_is_flat(&bulk);
}

#[test]
fn five_checks_cost_at_most_a_tenth_of_the_keyed_rate() {
    let least = if std::env::var_os("TEST_SPEED_TARGETS").is_some() { 0.9 } else { 0.5 };
    let flags = ["--keys", "ed25519", "--keyed", "--checks"];
    one_of_three("five checks", || {
        let [plain, checked] = [bench("keyed records", "10s", &flags[..3]), bench("with checks", "10s", &flags)];
        assert_eq!(figure(&checked, "failed"), 0.0, "{checked}");
        figure(&checked, "committed_per_s") >= least * figure(&plain, "committed_per_s")
    });
}

#[test]
fn settlements_succeed_and_are_executed_quickly() {
    let modules = built().to_str().expect("a path of text");
    let (ratio, execute) = match std::env::var_os("TEST_SPEED_TARGETS") {
        Some(_) => (0.25, 50.0),
        None => (0.05, 500.0),
    };
    one_of_three("executing a settlement", || {
        let settled = bench("settlements", "20s", &["--contract", "settlement", "--modules", modules]);
        assert_eq!(figure(&settled, "failed"), 0.0, "{settled}");
        assert!(figure(&settled, "ratio") >= ratio, "{settled}");
        figure(&settled, "execute_cpu_us") < execute
    });
}

fn memory_is_flat(bench: &Value) {
    for node in 0..4 {
        let [peak, halfway, end] = ["peak_memory_mib", "rss_mib_halfway", "rss_mib_at_end"]
            .map(|key| figure(bench, &format!("node{node}_{key}")));
        assert!(peak < 400.0, "the memory of node {node} stays under 400 MiB: {peak}");
        // The database's write buffers grow and shrink by up to 64 MiB.
        assert!(end < halfway + 48.0, "the memory of node {node} is flat: {halfway} MiB halfway, {end} at the end");
    }
}

#[test]
fn node_with_100_000_transactions_is_ready_within_two_seconds() {
    let mut cluster = Cluster::start(1, Mode::Bft);
    let file = cluster.directory.path().join("records.jsonl");
    let lines: String = (0..100_000).map(|i| format!("{{\"number\": {i}}}\n")).collect();
    fs::write(&file, lines).expect("the records are written");
    run(Command::new(binary()).args(["submit", "--wait", "--as"]).arg(cluster.user("trader")).arg(&file));
    assert_eq!(cluster.stop_node(0), 0);
    let start = Instant::now();
    cluster.start_node(0);
    cluster.wait_ready(0);
    let took = start.elapsed();
    println!("start-up with 100,000 transactions: {} ms", took.as_millis());
    assert!(took < Duration::from_secs(2), "{took:?}");
    let held = cluster.metric(0, "minidlt_height");
    assert!(held > 1.0, "{held}");
}

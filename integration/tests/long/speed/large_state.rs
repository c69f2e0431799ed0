//! The effect of a large state on commits. Two clusters settle trades at full speed, and one of
//! them has many more keys in its state. They take turns, since the machine's speed varies.
//!
//! An ordinary run adds 20,000 keys. With `TEST_LONG=1` it adds 1,000,000, which takes some
//! minutes.

use std::{
    fs,
    path::Path,
    time::{Duration, Instant},
};

use minidlt_integration::{
    Author, Client, Cluster, Mode,
    contracts::{built, deploy},
    figures::{self, Aim},
    program, run,
};
use minidlt_protocol::{
    contract::{Invoke, MAX_FUEL},
    transaction::{Content, Operation},
};
use serde_json::{Value, json};

/// `fill` writes 1,000 keys. Each begins with the call's arguments and has a value of 40 bytes.
const FILL: &str = r#"(module
    (import "minidlt_v1" "input" (func $input (param i32 i32) (result i32)))
    (import "minidlt_v1" "put" (func $put (param i32 i32 i32 i32)))
    (memory (export "memory") 1)
    (data (i32.const 0) "a value as long as those of a settlement")
    (func (export "fill") (local $n i32) (local $k i32)
        (local.set $n (call $input (i32.const 1024) (i32.const 64)))
        (loop
            (i32.store8 offset=1024 (local.get $n) (i32.add (i32.const 48) (i32.div_u (local.get $k) (i32.const 100))))
            (i32.store8 offset=1025 (local.get $n)
                (i32.add (i32.const 48) (i32.rem_u (i32.div_u (local.get $k) (i32.const 10)) (i32.const 10))))
            (i32.store8 offset=1026 (local.get $n) (i32.add (i32.const 48) (i32.rem_u (local.get $k) (i32.const 10))))
            (call $put (i32.const 1024) (i32.add (local.get $n) (i32.const 3)) (i32.const 0) (i32.const 40))
            (br_if 0 (i32.lt_u (local.tee $k (i32.add (local.get $k) (i32.const 1))) (i32.const 1000))))))"#;
const KEYS_PER_CALL: usize = 1_000;
/// The memory of a node after minutes of full load, when its caches are full, in MiB.
const MEMORY: Aim = Aim::AtMost(480.0);
/// Time limit for the commit of a call.
const WAIT: Duration = Duration::from_secs(20);

fn fill(cluster: &Cluster, keys: usize) {
    let author = Author::of(cluster, "trader");
    let mut client = Client::new(cluster, 0, "trader");
    let started = Instant::now();
    for call in 0..keys / KEYS_PER_CALL {
        let mut body = author.body(call as u64, &json!({}));
        let arguments = Some(Content::from_json(&json!(format!("{call:06}"))));
        let [contract, function] = ["fill"; 2].map(|name| name.parse().expect("a name"));
        body.operation = Operation::Invoke(
            Invoke { contract, function, arguments, fuel: MAX_FUEL, needs: None }.into(),
        );
        let mut status = 0;
        let mut answer = String::new();
        minidlt_integration::until(
            "the organisation's share of the processor allows the call",
            || {
                (status, answer) = client.submit(&author.sign(&body), WAIT).expect("an answer");
                status != 429
            },
        );
        let answer: Value = serde_json::from_str(&answer).expect("JSON");
        assert!(status == 200 && answer["result"]["status"] == "returned", "{status}: {answer}");
    }
    println!("{keys} keys written in {:?}", started.elapsed());
}

/// Returns the number of settlements a second.
fn settled(cluster: &Cluster, modules: &Path, duration: &str) -> f64 {
    let file = cluster.directory.path().join("bench.json");
    let mut bench = program(&[]);
    bench
        .args(["bench", "--contract", "settlement", "--duration", duration, "--modules"])
        .arg(modules);
    run(bench.arg("--network").arg(cluster.network()).arg("--json").arg(&file));
    let figures = fs::read_to_string(&file).expect("the bench writes its figures");
    let figures: Value = serde_json::from_str(&figures).expect("JSON");
    figures["committed_per_s"].as_f64().expect("a figure")
}

/// Whole blocks are counted, so single figures differ by steps of some hundredths, and so would
/// their median.
fn mean(figures: &[f64]) -> f64 {
    figures.iter().sum::<f64>() / figures.len() as f64
}

#[test]
fn large_state_hardly_slows_commits() {
    let keys = figures::size(20_000, 1_000_000);
    let rounds = figures::size(2, 4);
    let duration = if figures::is_long() { "30s" } else { "3s" };
    let modules = built();
    let clusters = [(); 2].map(|()| Cluster::start(4, Mode::Bft));
    deploy(&clusters[1], "fill", &wat::parse_str(FILL).expect("WebAssembly"));
    fill(&clusters[1], keys);
    let mut settlements = [vec![], vec![]];
    // The first round is printed but not counted: the databases still compact the keys that were
    // written.
    for _ in 0..=rounds {
        for (cluster, settlements) in clusters.iter().zip(&mut settlements) {
            settlements.push(settled(cluster, modules, duration));
        }
    }
    println!("settlements a second, and with {keys} keys more: {settlements:?}");
    let [few, many] = settlements.each_ref().map(|figures| mean(&figures[1..]));
    assert!(few > 0.0 && many > 0.0, "both clusters settle");
    Aim::AtMost(1.2).report(&format!("slowdown of a settlement by {keys} more keys"), few / many);
    for (cluster, state) in clusters.iter().zip(["small", "large"]) {
        assert_eq!(cluster.metric(0, "minidlt_transactions_failed_total"), 0.0, "all are settled");
        MEMORY.report(
            &format!("peak memory with a {state} state, MiB"),
            cluster.peak_memory(0) as f64,
        );
    }
}

//! Performance targets of keyed records and books.

use minidlt_integration::{
    contracts::built,
    figures::{Aim, size},
};
use serde_json::Value;

use crate::bench::{bench, figure};

fn measure(flags: &[&str]) -> Value {
    let figures = bench(&flags.join(" "), "10s", &[&["--keys", "ed25519"], flags].concat());
    assert!(
        figure(&figures, "failed") == 0.0 && figure(&figures, "committed_per_s") > 0.0,
        "{figures}"
    );
    figures
}

/// Reports the median beside its aim.
fn report(what: &str, mut ratios: Vec<f64>, least: f64) {
    ratios.sort_by(f64::total_cmp);
    println!("{what}: {ratios:.2?}");
    Aim::AtLeast(least).report(what, ratios[ratios.len() / 2]);
}

#[test]
fn moves_keep_most_of_the_keyed_rate_also_with_a_busy_account() {
    let loads: [&[&str]; 3] = [&["--keyed"], &["--moves"], &["--moves", "--busy-account"]];
    let round = |_| loads.map(|flags| figure(&measure(flags), "committed_per_s"));
    let rounds = (0..size(1, 3)).map(round);
    let (moves, busy) = rounds.map(|[keyed, moves, busy]| (moves / keyed, busy / moves)).unzip();
    report("moves to keyed records", moves, 0.7);
    report("a busy account to moves", busy, 0.9);
}

#[test]
fn dated_moves_on_credit_keep_the_rate_of_other_moves() {
    let rate = |flags: &[&str]| figure(&measure(flags), "committed_per_s");
    let rounds = (0..size(1, 3)).map(|_| rate(&["--moves", "--dated"]) / rate(&["--moves"]));
    report("dated moves to moves", rounds.collect(), 0.9);
}

#[test]
fn batched_moves_are_twice_as_fast_as_the_settlement_contract() {
    let contract = measure(&[
        "--contract",
        "settlement",
        "--modules",
        built().to_str().expect("a path of text"),
    ]);
    let moves = measure(&["--moves", "--records-per-transaction", "100"]);
    report(
        "moves to settlements",
        vec![figure(&moves, "records_per_s") / figure(&contract, "committed_per_s")],
        2.0,
    );
}

#[test]
fn million_accounts_fit_in_500_mib() {
    let accounts = size(50_000, 1_000_000).to_string();
    let figures = measure(&["--moves", "--nodes", "1", "--accounts", &accounts]);
    let peak = figure(&figures, "node0_peak_memory_mib");
    Aim::AtMost(500.0).report(&format!("peak memory with {accounts} accounts, MiB"), peak);
}

#[test]
fn single_transaction_does_not_wait_for_a_keyed_load() {
    let figures = measure(&["--keyed", "--records-per-transaction", "100", "--probe"]);
    assert_eq!(figures["probe_count"], 200, "{figures}");
    Aim::AtMost(300.0)
        .report("peak memory under a keyed load, MiB", figure(&figures, "node0_peak_memory_mib"));
    Aim::AtMost(300.0)
        .report("p99 latency beside a keyed load, ms", figure(&figures, "probe_p99_ms"));
}

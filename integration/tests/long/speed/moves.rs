//! Performance targets of keyed records and books. Without `TEST_SPEED_TARGETS`, half of each ratio is enough.

use minidlt_integration::contracts::built;
use serde_json::Value;

use crate::{
    bench::{bench, figure},
    one_of_three,
};

fn is_strict() -> bool {
    std::env::var_os("TEST_SPEED_TARGETS").is_some()
}

fn measure(flags: &[&str]) -> Value {
    let figures = bench(&flags.join(" "), "10s", &[&["--keys", "ed25519"], flags].concat());
    assert!(figure(&figures, "failed") == 0.0 && figure(&figures, "committed_per_s") > 0.0, "{figures}");
    figures
}

/// Compares the median with the target.
fn check(what: &str, mut ratios: Vec<f64>, target: f64) {
    ratios.sort_by(f64::total_cmp);
    println!("{what}: {ratios:.2?}");
    assert!(ratios[ratios.len() / 2] >= if is_strict() { target } else { target / 2.0 }, "{what}: {ratios:?}");
}

#[test]
fn moves_keep_most_of_the_keyed_rate_also_with_a_busy_account() {
    let loads: [&[&str]; 3] = [&["--keyed"], &["--moves"], &["--moves", "--busy-account"]];
    let round = |_| loads.map(|flags| figure(&measure(flags), "committed_per_s"));
    let rounds = (0..if is_strict() { 3 } else { 1 }).map(round);
    let (moves, busy) = rounds.map(|[keyed, moves, busy]| (moves / keyed, busy / moves)).unzip();
    check("moves to keyed records", moves, 0.7);
    check("a busy account to moves", busy, 0.9);
}

#[test]
fn dated_moves_on_credit_keep_the_rate_of_other_moves() {
    let rate = |flags: &[&str]| figure(&measure(flags), "committed_per_s");
    let rounds = (0..if is_strict() { 3 } else { 1 }).map(|_| rate(&["--moves", "--dated"]) / rate(&["--moves"]));
    check("dated moves to moves", rounds.collect(), 0.9);
}

#[test]
fn batched_moves_are_twice_as_fast_as_the_settlement_contract() {
    let contract = measure(&["--contract", "settlement", "--modules", built().to_str().expect("a path of text")]);
    let moves = measure(&["--moves", "--records-per-transaction", "100"]);
    check("moves to settlements", vec![figure(&moves, "records_per_s") / figure(&contract, "committed_per_s")], 2.0);
}

#[test]
fn million_accounts_fit_in_500_mib() {
    let figures = measure(&["--moves", "--nodes", "1", "--accounts", if is_strict() { "1000000" } else { "50000" }]);
    assert!(figure(&figures, "node0_peak_memory_mib") < 500.0, "{figures}");
}

#[test]
fn single_transaction_does_not_wait_for_a_keyed_load() {
    one_of_three("a single transaction", || {
        let figures = measure(&["--keyed", "--records-per-transaction", "100", "--probe"]);
        assert!(figures["probe_count"] == 200 && figure(&figures, "node0_peak_memory_mib") <= 300.0, "{figures}");
        figure(&figures, "probe_p99_ms") <= if is_strict() { 300.0 } else { 600.0 }
    });
}

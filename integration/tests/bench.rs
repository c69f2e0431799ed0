//! `minidlt bench` runs: it settles trades with a node down, and makes records with a key. The long
//! run (`long/speed/`) checks its performance targets.

use std::{fs, process::Command};

use minidlt_integration::{alone, binary, contracts::built, program, run};
use serde_json::Value;

#[test]
#[ignore = "full"]
fn bench_settles_trades() {
    // `bench` selects ports that are free at the moment. Nodes of other tests could take them
    // before it uses them.
    alone(settles);
}

#[test]
#[ignore = "full"]
fn bench_fills_a_ledger_and_reads_records_by_their_keys() {
    alone(|| {
        let figures = bench(&[
            "--nodes",
            "1",
            "--duration",
            "1s",
            "--keyed",
            "--checks",
            "--fill",
            "2500",
            "--random-keys",
        ]);
        assert_eq!(figures["checks"], true);
        assert!(
            figures["record_keys"] == "random" && figures["filled_records"] == 2500,
            "{figures}"
        );
        for what in ["read", "links"] {
            let count = &figures[format!("{what}_count")];
            let p99 = &figures[format!("{what}_p99_ms")];
            assert!(count.as_u64() > Some(1000) && p99.is_f64(), "{figures}");
        }
    });
}

#[test]
#[ignore = "full"]
fn bench_delays_the_nodes_of_a_program_that_is_given() {
    alone(|| {
        let given = binary();
        let given = given.to_str().expect("a path of text");
        let figures =
            bench(&["--duration", "2s", "--keys", "p256", "--delay", "200", "--program", given]);
        // The proposal and two votes each go one way.
        assert!(
            figures["delay_ms"] == 200 && figures["latency_p50_ms"].as_f64() > Some(300.0),
            "{figures}"
        );
    });
}

#[test]
#[ignore = "full"]
fn bench_funds_accounts_and_moves_amounts() {
    alone(|| {
        let figures = bench(&[
            "--nodes",
            "1",
            "--duration",
            "1s",
            "--moves",
            "--accounts",
            "2500",
            "--busy-account",
        ]);
        assert!(figures["accounts"] == 2500 && figures["busy_account"] == true, "{figures}");
    });
}

#[test]
#[ignore = "full"]
fn bench_moves_a_private_book_and_probes_beside_the_load() {
    alone(|| {
        let flags = "--nodes 2 --duration 2s --moves --accounts 9 --private \
                     --records-per-transaction 3 --probe";
        let figures = bench(&flags.split(' ').collect::<Vec<_>>());
        assert!(
            figures["signatures_per_transaction"] == 3.0
                && figures["read_count"].as_u64() > Some(0),
            "{figures}"
        );
        assert_eq!(figures["probe_count"], 40, "{figures}");
    });
}

fn settles() {
    let modules = built().to_str().expect("a path of text");
    let figures = bench(&[
        "--duration",
        "3s",
        "--down",
        "1",
        "--contract",
        "settlement",
        "--modules",
        modules,
    ]);
    assert_eq!(figures["down"], 1, "{figures}");
}

/// The figures of a bench in which transactions were committed, and none was refused or failed.
fn bench(arguments: &[&str]) -> Value {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let file = directory.path().join("bench.json");
    let mut bench = program(&[]);
    run(bench
        .args(["bench", "--rate", "50"])
        .args(arguments)
        .arg("--json")
        .arg(&file)
        .current_dir(directory.path()));
    let figures: Value =
        serde_json::from_slice(&fs::read(&file).expect("its figures")).expect("JSON");
    assert_eq!(
        (figures["failed"].as_f64(), figures["refused"].as_f64()),
        (Some(0.0), Some(0.0)),
        "{figures}"
    );
    assert_eq!(figures["unanswered"], 0, "{figures}");
    let committed = figures["committed_per_s"].as_f64().expect("a figure");
    // The rate is not checked here, since other tests use the same cores.
    assert!(committed > 0.0, "{figures}");
    figures
}

#[test]
#[ignore = "full"]
fn bench_refuses_to_kill_more_nodes_than_may_fail() {
    let output = program(&[]).args(["bench", "--down", "2"]).output().expect("it runs");
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(2) && said.contains("tolerate at most 1 down"), "{said}");
}

#[test]
#[ignore = "full"]
fn terminal_gets_a_summary_unless_all_is_asked_for() {
    let on_terminal = |flags: &str| {
        let line = format!("\"$PROGRAM\" bench --nodes 1 --moves --duration 1s {flags}");
        run(Command::new("script").env("PROGRAM", binary()).args(["-qec", &line, "/dev/null"]))
    };
    alone(|| {
        let summary = on_terminal("");
        assert!(summary.contains("records_per_s") && !summary.contains("verify_us"), "{summary}");
        assert!(on_terminal("--all").contains("verify_us"));
    });
}

//! `minidlt bench` runs and settles trades, with a node down. The long run (`long/speed/`) checks its performance targets.

use std::fs;

use minidlt_integration::{alone, contracts::built, program, run};
use serde_json::Value;

#[test]
fn bench_settles_trades() {
    // `bench` selects ports that are free at the moment. Nodes of other tests could take them before it uses them.
    alone(settles);
}

fn settles() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let file = directory.path().join("bench.json");
    let mut bench = program(&[]);
    bench.args(["bench", "--duration", "3s", "--rate", "50", "--down", "1", "--contract", "settlement", "--modules"]);
    run(bench.arg(built()).arg("--json").arg(&file).current_dir(directory.path()));
    let figures: Value = serde_json::from_slice(&fs::read(&file).expect("its figures")).expect("JSON");
    assert_eq!((figures["failed"].as_f64(), figures["refused"].as_f64()), (Some(0.0), Some(0.0)), "{figures}");
    assert_eq!((figures["down"].as_u64(), figures["unanswered"].as_u64()), (Some(1), Some(0)), "{figures}");
    let committed = figures["committed_per_s"].as_f64().expect("a figure");
    // The rate is not checked here, since other tests use the same cores.
    assert!(committed > 0.0, "{figures}");
}

#[test]
fn bench_refuses_to_kill_more_nodes_than_may_fail() {
    let output = program(&[]).args(["bench", "--down", "2"]).output().expect("it runs");
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.code() == Some(2) && said.contains("go on without 1 at most"), "{said}");
}

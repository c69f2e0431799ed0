//! Restores a node from a backup that was made while the node ran. The backup lacks later blocks
//! and the vote log. So the node catches up, and abstains where it may have voted.

use std::{
    fs,
    path::{Path, PathBuf},
};

use minidlt_integration::{
    Cluster, Mode, Plan, figures,
    probe::{ALL, RECOVERY_AIM, Run},
    program, run, until,
};
use serde_json::Value;

const VICTIM: usize = 3;

#[test]
fn backup_restores_a_node_and_it_catches_up() {
    let mut run = Run::start(Cluster::start(ALL.len(), Mode::Bft), Plan::default());
    let (copy, height) = back_up(&run.cluster, "first");
    let repeated = post(&run.cluster, "first");
    assert_eq!(repeated.0, 409, "a backup is not overwritten: {}", repeated.1);
    until("more is committed", || run.cluster.height(VICTIM) > height + 10);

    run.cluster.kill_node(VICTIM);
    restore(&run.cluster, &copy);
    let restored = blocks_verified(&run.cluster);
    assert!(
        (height..height + 10).contains(&restored),
        "copied at height {height}, {restored} blocks are in it"
    );
    run.cluster.start_node(VICTIM);
    run.cluster.wait_ready(VICTIM);
    until("it votes", || run.cluster.get(VICTIM, "/v1/status")["voting"]["state"] == "voting");
    let probe = run.prepare();
    run.measure(probe, "restored");
    figures::count("backups_restored", 1);
    run.check(RECOVERY_AIM);
}

fn post(cluster: &Cluster, name: &str) -> (u16, String) {
    let body = format!(r#"{{"directory": "{name}"}}"#);
    // The request comes from an administrator of the node's own organisation.
    let extra = ["--header", "content-type: application/json", "--data", &body];
    cluster.request(VICTIM, "admin-Org04", "/v1/admin/backup", &extra)
}

/// Makes a backup. Returns its path and the height that it has at least.
fn back_up(cluster: &Cluster, name: &str) -> (PathBuf, u64) {
    let (status, body) = post(cluster, name);
    assert_eq!(status, 200, "{body}");
    let answer: Value = serde_json::from_str(&body).expect("JSON");
    let path = answer["path"].as_str().expect("a path");
    (PathBuf::from(path), answer["height"].as_u64().expect("a height"))
}

/// Restores the node with the commands that an administrator uses.
fn restore(cluster: &Cluster, copy: &Path) {
    fs::remove_dir_all(cluster.node(VICTIM).join("data/ledger")).expect("the ledger");
    run(program(&[]).arg("restore").arg(cluster.node(VICTIM)).arg("--from").arg(copy));
}

fn blocks_verified(cluster: &Cluster) -> u64 {
    let said = run(program(&[]).arg("verify").arg(cluster.node(VICTIM)));
    let blocks = said
        .strip_prefix("ok: ")
        .and_then(|rest| rest.split_once(" blocks"))
        .map(|(blocks, _)| blocks);
    blocks.and_then(|blocks| blocks.parse().ok()).unwrap_or_else(|| panic!("{said}"))
}

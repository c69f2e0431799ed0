//! How fast the console shows an inbox with many proposals.

use std::{
    path::PathBuf,
    process::{Command, Stdio},
};

use minidlt_integration::{
    Cluster, Mode, binary,
    figures::{self, Aim},
    root,
};

#[test]
fn full_inbox_opens_at_once() {
    let proposals = figures::knob("TEST_PROPOSALS", figures::size(300, 10_000) as u64);
    let mut cluster = Cluster::init_with(1, Mode::Bft, &["--keys", "ed25519"]);
    cluster.start_node_of(0, &std::env::var_os("TEST_PROGRAM").map_or_else(binary, PathBuf::from));
    cluster.wait_ready(0);

    let mut command = Command::new("node");
    command.arg(root().join("node/console/test/full-inbox.mjs")).arg(proposals.to_string());
    let output = command
        .env("TEST_USER", cluster.user("trader"))
        .stderr(Stdio::inherit())
        .output()
        .expect("Node.js");
    assert!(output.status.success(), "the inbox was not measured");
    let said = String::from_utf8_lossy(&output.stdout);
    let [_, shown_ms] = ["inbox_answer_ms", "inbox_shown_ms"].map(|name| {
        let figure = said
            .lines()
            .find_map(|line| line.strip_prefix(name)?.trim().parse::<u64>().ok())
            .expect(name);
        figures::count(name, figure);
        figure
    });
    Aim::AtMost(300.0)
        .report(&format!("showing an inbox of {proposals} proposals, ms"), shown_ms as f64);
}

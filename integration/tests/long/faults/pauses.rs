//! Pauses processes, as when a machine is suspended. A paused process cannot notice it.

use std::{thread::sleep, time::Duration};

use minidlt_integration::{
    Cluster, Mode, Plan, figures,
    probe::{ALL, RECOVERY_AIM, Run},
    until,
};

/// Longer than a silent session stays open.
const LONG_SECONDS: u64 = 40;
const SHORT: Duration = Duration::from_secs(5);

#[test]
fn paused_node_does_not_stop_others_and_rejoins() {
    let long = Duration::from_secs(figures::knob("TEST_PAUSE_SECONDS", LONG_SECONDS));
    let mut run = Run::start(Cluster::start(ALL.len(), Mode::Bft), Plan::default());
    for (node, pause) in [(1, SHORT), (2, long)] {
        run.cluster.pause_node(node);
        let known = run.load.known();
        sleep(pause);
        until("three of four go on", || run.load.known() > known);
        resume(&mut run, &[node]);
    }
    run.check(RECOVERY_AIM);
}

#[test]
fn paused_nodes_without_quorum_halt_commits_until_resumed() {
    let mut run = Run::start(Cluster::start(ALL.len(), Mode::Bft), Plan::default());
    for pause in [Duration::from_secs(1), SHORT] {
        let paused = [2, 3];
        paused.iter().for_each(|i| run.cluster.pause_node(*i));
        // Blocks that were decided before the pause may still be committed.
        sleep(Duration::from_millis(500));
        let height = run.cluster.height(0);
        sleep(pause);
        assert_eq!(run.cluster.height(0), height, "two of four commit nothing");
        resume(&mut run, &paused);
    }
    run.check(RECOVERY_AIM);
}

fn resume(run: &mut Run, nodes: &[usize]) {
    // The nodes must run first, since the probe connects to them.
    nodes.iter().for_each(|i| run.cluster.resume_node(*i));
    let probe = run.prepare();
    figures::count("pauses", nodes.len());
    run.measure(probe, "resumed");
}

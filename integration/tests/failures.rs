//! Short tests of common failures: nodes are killed, cut off, or lose their disk, while clients
//! submit transactions. The long run (`long/faults/`) tests more failures and measures the time
//! until the nodes commit again.

use std::{fs, thread::sleep, time::Duration};

use minidlt_integration::{
    Cluster, Link, Mode, PATIENCE, Plan,
    probe::{ALL, Run, start_apart},
    until,
};

/// Blocks that were decided before a cut may still be committed during this time.
const SETTLES: Duration = Duration::from_millis(500);
/// Longer than a round.
const WHILE: Duration = Duration::from_secs(3);

fn heights<const N: usize>(run: &Run, nodes: [usize; N]) -> [u64; N] {
    nodes.map(|node| run.cluster.height(node))
}

/// Checks that every node commits again, and compares all ledgers.
fn well_again(mut run: Run, what: &str) {
    let probe = run.prepare();
    run.measure(probe, what);
    run.check(PATIENCE);
}

#[test]
#[ignore = "full"]
fn killed_nodes_lose_no_transactions() {
    let mut run = Run::start(Cluster::start(ALL.len(), Mode::Bft), Plan::default());
    for victims in [&[0][..], &[1, 2], &[3], &ALL] {
        victims.iter().for_each(|node| run.cluster.kill_node(*node));
        victims.iter().for_each(|node| run.cluster.start_node(*node));
        run.goes_on();
    }
    ALL.iter().for_each(|node| run.cluster.wait_ready(*node));
    well_again(run, "killed");
}

#[test]
#[ignore = "full"]
fn partition_halts_two_halves_but_not_three_of_four() {
    let Some(cluster) = start_apart(Mode::Bft, "a network that parts") else { return };
    let run = Run::start(cluster, Plan::default());
    run.cluster.links().between(&[0, 1], &[2, 3], Link::CUT);
    // A node may still have to fetch a block that was decided before the cut from the other one in
    // its half.
    until("nothing is committed without a quorum", || {
        let before = heights(&run, ALL);
        sleep(WHILE);
        heights(&run, ALL) == before
    });
    run.cluster.links().heal();
    run.goes_on();

    // Node 2 can send but not receive.
    run.cluster.links().set(&[0, 1, 3], &[2], Link::CUT);
    sleep(SETTLES);
    run.goes_on();
    run.cluster.links().heal();
    well_again(run, "healed");
}

/// Two of four nodes are down, and one of them comes back without its vote log. Three of four could
/// decide now. But the node may have voted already in the current height of the two others, so it
/// must abstain.
#[test]
#[ignore = "full"]
fn wiped_node_abstains_where_it_may_have_voted() {
    const WIPED: usize = 3;
    const AWAY: usize = 2;
    let mut run = Run::start(
        Cluster::start(ALL.len(), Mode::Bft),
        Plan { through: &[0, 1], ..Plan::default() },
    );
    [WIPED, AWAY].iter().for_each(|node| run.cluster.kill_node(*node));
    fs::remove_dir_all(run.cluster.node(WIPED).join("data")).expect("its data");
    run.cluster.start_node(WIPED);
    run.cluster.wait_answers(WIPED);
    let up = [0, 1, WIPED];
    until("it has what there is", || heights(&run, up).windows(2).all(|pair| pair[0] == pair[1]));
    let before = heights(&run, up);
    sleep(WHILE);
    assert_eq!(heights(&run, up), before, "without its vote nothing is decided");
    let voting = |run: &Run| run.cluster.get(WIPED, "/v1/status")["voting"]["state"].clone();
    assert_eq!(voting(&run), "abstaining");
    assert!(!run.cluster.is_ready(WIPED));
    until("the others say that nothing is decided", || !run.cluster.is_ready(0));

    run.cluster.start_node(AWAY);
    run.cluster.wait_ready(AWAY);
    run.goes_on();
    until("it votes", || voting(&run) == "voting");
    [0, WIPED].iter().for_each(|node| run.cluster.wait_ready(*node));
    well_again(run, "caught_up");
}

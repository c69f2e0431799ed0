//! A node that lost everything but its keys and the genesis catches up while the others continue to
//! commit. The everyday test `failures` shows that such a node abstains where it may have voted
//! before.

use std::{
    fs,
    process::{Command, Stdio},
    sync::{Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use minidlt_integration::{
    Cluster, Memory, Mode, Plan, checker,
    figures::{self, Aim},
    probe::{ALL, RECOVERY_AIM, Run},
    program, run, until,
};
use serde_json::Value;

const VICTIM: usize = 3;
const OTHERS: &[usize] = &[0, 1, 2];
/// Transactions on the lost ledger.
const LOST: u64 = 50_000;
/// Catching up should be faster than the commits of an otherwise idle cluster, by this factor.
const TIMES_AS_FAST: Aim = Aim::AtLeast(5.0);
/// Rate at which the others commit meanwhile.
const MEANWHILE_PER_SECOND: u32 = 100;

/// Lock for tests that use the whole machine. Two at once would slow each other down.
fn machine() -> MutexGuard<'static, ()> {
    static MACHINE: Mutex<()> = Mutex::new(());
    MACHINE.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Prepares a command that submits this number of transactions at full speed, and ends once they
/// are committed.
fn submission(cluster: &Cluster, transactions: u64) -> Command {
    let file = cluster.directory.path().join("records.jsonl");
    let lines: String = (0..transactions).map(|i| format!("{{\"number\": {i}}}\n")).collect();
    fs::write(&file, lines).expect("the records are written");
    let mut submit = program(&[]);
    submit
        .args(["submit", "--force", "--node", &cluster.api(0), "--as"])
        .arg(cluster.user("trader"))
        .arg(&file);
    submit
}

/// Commits this number of transactions at full speed. Returns the time.
fn fill(cluster: &Cluster, transactions: u64) -> Duration {
    let mut submit = submission(cluster, transactions);
    let since = Instant::now();
    run(&mut submit);
    since.elapsed()
}

/// Returns the number of transactions that a node has committed since its start.
fn committed(cluster: &Cluster, node: usize) -> f64 {
    cluster.metric(node, "minidlt_transactions_committed_total")
}

/// Removes the ledger and the vote log of a stopped node, and starts it.
fn start_wiped(cluster: &mut Cluster, node: usize) {
    fs::remove_dir_all(cluster.node(node).join("data")).expect("its data");
    cluster.start_node(node);
    cluster.wait_answers(node);
}

fn voting(cluster: &Cluster, node: usize) -> Value {
    cluster.get(node, "/v1/status")["voting"].clone()
}

#[test]
fn wiped_node_catches_up_under_load_and_votes_again() {
    let _alone = machine();
    let cluster = Cluster::start(ALL.len(), Mode::Bft);
    let lost = figures::knob("TEST_LOST_TRANSACTIONS", LOST);
    let filled_per_second = lost as f64 / fill(&cluster, lost).as_secs_f64();
    let plan =
        Plan { through: OTHERS, per_second: MEANWHILE_PER_SECOND, clients: 8, ..Plan::default() };
    let mut run = Run::start(cluster, plan);
    run.cluster.kill_node(VICTIM);
    let since = Instant::now();
    start_wiped(&mut run.cluster, VICTIM);

    let mut states = vec![voting(&run.cluster, VICTIM)];
    until("it has caught up", || {
        states.push(voting(&run.cluster, VICTIM));
        // Read this height first, since the others continue to commit.
        let others = run.cluster.height(0);
        run.cluster.height(VICTIM) >= others
    });
    let took = since.elapsed().as_secs_f64();
    let known = run.load.known();
    until("it votes", || {
        states.push(voting(&run.cluster, VICTIM));
        states.last().is_some_and(|voting| voting["state"] == "voting")
    });
    states.dedup();
    println!("{states:?}");
    assert!(
        states.iter().any(|voting| voting["state"] == "abstaining"),
        "it may have voted: {states:?}"
    );

    let speed = (lost + known) as f64 / took;
    figures::count("wiped", 1);
    figures::count("filled_per_s", filled_per_second as u64);
    figures::count("catch_up_per_s", speed as u64);
    let probe = run.prepare();
    run.measure(probe, "caught_up");
    run.check(RECOVERY_AIM);
    TIMES_AS_FAST.report("rate of catching up to that of commits", speed / filled_per_second);
}

/// The node shares the cores with the others, so it is slower than under an ordinary load. But it
/// must be faster than the others commit, or it would never catch up.
#[test]
fn wiped_node_catches_up_while_others_commit_at_full_speed() {
    let _alone = machine();
    let mut cluster = Cluster::start(ALL.len(), Mode::Bft);
    let lost = figures::knob("TEST_LOST_TRANSACTIONS", LOST) / 2;
    fill(&cluster, lost);
    cluster.kill_node(VICTIM);
    let before = committed(&cluster, 0);
    let load =
        submission(&cluster, 2 * lost).stdout(Stdio::piped()).spawn().expect("submit starts");
    until("the others commit", || committed(&cluster, 0) > before);

    let since = Instant::now();
    let before = committed(&cluster, 0);
    start_wiped(&mut cluster, VICTIM);
    until("it votes", || voting(&cluster, VICTIM)["state"] == "voting");
    let took = since.elapsed().as_secs_f64();
    let caught_up = committed(&cluster, VICTIM) / took;
    let meanwhile = (committed(&cluster, 0) - before) / took;
    println!(
        "{caught_up:.0} transactions/s, while the others committed {meanwhile:.0}, for {took:.1} s"
    );
    figures::count("catch_up_beside_full_load_per_s", caught_up as u64);
    figures::count("full_load_meanwhile_per_s", meanwhile as u64);
    // The mempool cannot show this: it may be empty between two batches of `submit`.
    assert!(
        meanwhile > 0.0 && committed(&cluster, 0) < (3 * lost) as f64,
        "the load lasts until the node votes"
    );

    let said = load.wait_with_output().expect("submit ends");
    let said = String::from_utf8_lossy(&said.stdout).into_owned();
    assert!(said.contains(&format!("{} committed, 0 rejected, 0 dumped", 2 * lost)), "{said}");
    checker::check(&mut cluster, &Memory::default());
    figures::count("wiped", 1);
}

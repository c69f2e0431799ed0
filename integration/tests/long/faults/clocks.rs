//! Clocks that jump by an hour while nodes run. A node with a wrong clock cannot take part, and the
//! others continue. Once the clock is right, the node takes part again without a restart. If all
//! clocks are wrong by the same amount, commits continue. Block times never go backwards.

use std::{fs, process::Output, thread::sleep, time::Duration};

use minidlt_integration::{
    Author, CBOR, Clock, Cluster, Fate, Memory, Mode, Plan, checker,
    commands::{done, minidlt},
    counted, figures, not_run, now,
    probe::{ALL, Run},
    until,
};
use serde_json::json;

const VICTIM: usize = 3;
const OTHERS: &[usize] = &[0, 1, 2];
const HOUR: Duration = Duration::from_secs(3_600);
/// Status of the answer to a transaction that has expired or is from the future.
const OF_ANOTHER_TIME: u16 = 422;
const HALF_AN_HOUR_MILLIS: u64 = 1_800_000;
/// Time within which a node should take part again after its clock was corrected. It is a little
/// more than the longest delay before a node reconnects.
const REJOINS: Duration = Duration::from_secs(10);

#[test]
fn wrong_clock_stops_only_its_node_until_corrected() {
    let Some((cluster, clocks)) = start(&[VICTIM]) else { return };
    // A transaction has a time, too. The node with the wrong clock would refuse those of the load.
    let mut run = Run::start(cluster, Plan { through: OTHERS, ..Plan::default() });
    for jump in ["+3600", "-3600"] {
        // Without a session, its handshakes would be refused, not its messages.
        until("it is connected", || {
            run.cluster.metric(VICTIM, "minidlt_peers_connected") == OTHERS.len() as f64
        });
        let before = refused_for_time(&run.cluster);
        clocks[0].set(jump);
        until("the others refuse its messages", || refused_for_time(&run.cluster) > before);
        run.goes_on();
        // The API updates its time twice a second.
        until("its clock is wrong", || hour_at(&run.cluster, VICTIM) != hour_at(&run.cluster, 0));
        clocks[0].set("+0");
        until("its clock is right", || hour_at(&run.cluster, VICTIM) == hour_at(&run.cluster, 0));
        let probe = run.prepare();
        figures::count("clock_jumps", 1);
        run.measure(probe, "clock_righted");
    }
    run.check(REJOINS);
}

/// A clock that is ahead by less than the permitted difference is reported. It does not move the
/// ledger's time: its node goes by the time that the others have.
#[test]
fn clock_slightly_ahead_is_reported_and_moves_no_block() {
    const AHEAD: &str = "ITS CLOCK IS 24 s AHEAD OF THIS NODE'S";
    let Some((cluster, clocks)) = start(&[VICTIM]) else { return };
    clocks[0].set("+24.5");
    let status = || done(&cluster, "trader", &["status"]);
    until("its clock is told of", || {
        status().lines().any(|line| line.contains("node3@Org04") && line.contains(AHEAD))
    });
    let warning = "the clock of node3@Org04 is 24.5 s ahead of this node's";
    until("so is it in the log", || cluster.log(0).contains(warning));

    let record = cluster.directory.path().join("record.json").display().to_string();
    fs::write(&record, "{}").expect("written");
    until("it has proposed some blocks", || {
        // With the time of that clock, this would expire at once.
        let (code, said) =
            minidlt(&cluster, "trader", &["submit", "--force", "--lifetime", "5s", &record]);
        assert_eq!(code, 0, "{said}");
        // No block is older than the one before, so the last one shows whether any was ahead.
        let last = cluster.get(0, "/v1/blocks/latest");
        assert!(last["created"].as_u64().expect("a time") < now().millis() + 2_000, "{last}");
        cluster.chain(0).iter().filter(|block| block["proposer"]["name"] == "node3").count() >= 3
    });
}

#[test]
fn clock_of_a_user_that_is_ahead_is_reported() {
    let Some((cluster, clocks)) = start(&[]) else { return };
    assert!(clocks.is_empty());
    let clock = match Clock::of(&cluster, VICTIM) {
        Ok(clock) => clock,
        Err(why) => return not_run("a user's clock", &why),
    };
    clock.set("+3600");
    let record = cluster.directory.path().join("record.json").display().to_string();
    fs::write(&record, "{}").expect("written");
    let key = cluster.user("trader").join("user.key").display().to_string();
    let enrol = ["user", "enrol", "new@Org01", "--roles", "auditor", "--key", &key];
    for words in [&["submit", &record][..], &enrol] {
        let mut command = clock.program();
        command.args(words).arg("--as").arg(cluster.user("admin"));
        let Output { status, stderr, .. } = command.output().expect("it ends by itself");
        let said = String::from_utf8_lossy(&stderr);
        assert_eq!(status.code(), Some(2), "{said}");
        let hour = [
            "this machine's clock is 3600 s ahead of the node's",
            "this machine's clock is 3601 s ahead",
        ];
        assert!(hour.iter().any(|hour| said.contains(hour)), "{said}");
    }
}

/// Returns the date and hour in the API's `date` header, such as `Wed, 25 Nov 2026 02`.
fn hour_at(cluster: &Cluster, node: usize) -> String {
    let answer = cluster.ask(node, "admin", "/v1/status", &[]);
    let date = answer.header("date").and_then(|date| date.split_once(':'));
    date.unwrap_or_else(|| panic!("an answer has a date: {answer:?}")).0.to_owned()
}

fn refused_for_time(cluster: &Cluster) -> f64 {
    let name = counted("minidlt_messages_refused_total", "time-window");
    OTHERS.iter().map(|i| cluster.metric(*i, &name)).sum()
}

#[test]
fn clocks_all_wrong_never_turn_block_time_back() {
    let Some((mut cluster, clocks)) = start(&ALL) else { return };
    let mut memory = Memory::default();
    memory.add(commit(&cluster, 0, Duration::ZERO));
    clocks.iter().for_each(|clock| clock.set("+3600"));
    memory.add(commit(&cluster, 1, HOUR));
    let created = cluster.get(0, "/v1/blocks/latest")["created"].as_u64().expect("a time");
    assert!(
        created > now().millis() + HALF_AN_HOUR_MILLIS,
        "blocks have the nodes' time: {created}"
    );

    // A new block must not be older than the last one, which is now an hour ahead, nor be from the
    // future. So the nodes must wait.
    clocks.iter().for_each(|clock| clock.set("+0"));
    let author = Author::of(&cluster, "trader");
    let waits = author.sign(&author.body(2, &json!(2)));
    let takes = |i: &usize| cluster.post(*i, "trader", "", CBOR, &waits).status != OF_ANOTHER_TIME;
    until("all clocks are right", || ALL.iter().all(takes));
    // Blocks that were decided before all clocks were corrected may still be committed.
    sleep(Duration::from_secs(1));
    let height = cluster.wait_agreed();
    sleep(Duration::from_secs(3));
    ALL.iter().for_each(|i| {
        assert_eq!(cluster.height(*i), height, "node {i} waits for the time to come")
    });

    clocks.iter().for_each(|clock| clock.set("+3600"));
    memory.add(commit(&cluster, 3, HOUR));
    figures::count("clock_jumps", 3 * ALL.len());
    checker::check(&mut cluster, &memory);
}

/// Submits a transaction whose time is ahead until a node accepts it. Waits until it is committed.
fn commit(cluster: &Cluster, nonce: u64, ahead: Duration) -> Memory {
    let author = Author::of(cluster, "trader");
    let mut body = author.body(nonce, &json!({ "nonce": nonce }));
    let ahead = ahead.as_millis() as u64;
    body.created = body.created.plus_millis(ahead);
    body.expires = body.expires.plus_millis(ahead);
    let bytes = author.sign(&body);
    let mut fate = Fate::default();
    until("it is committed", || {
        let answer = cluster.post(0, "trader", "?wait=committed&timeout=5s", CBOR, &bytes);
        // Before the node's clock has jumped, it refuses the transaction. That is not final.
        if answer.status != OF_ANOTHER_TIME {
            fate.hear(answer.status, &answer.body);
        }
        !fate.committed.is_empty()
    });
    Memory([(author.id(&body), fate)].into())
}

/// Starts four nodes. Those in `with_clocks` have a clock that the test controls. If that is not
/// possible here, prints `NOT RUN` and returns none.
fn start(with_clocks: &[usize]) -> Option<(Cluster, Vec<Clock>)> {
    let mut cluster = Cluster::init(ALL.len(), Mode::Bft);
    let mut clocks = Vec::new();
    for node in ALL {
        if !with_clocks.contains(&node) {
            cluster.start_node(node);
            continue;
        }
        match Clock::of(&cluster, node) {
            Ok(mut clock) => {
                clock.start(&mut cluster, node);
                clocks.push(clock);
            }
            Err(why) => {
                not_run("a clock that jumps", &why);
                return None;
            }
        }
    }
    ALL.iter().for_each(|i| cluster.wait_ready(*i));
    Some((cluster, clocks))
}

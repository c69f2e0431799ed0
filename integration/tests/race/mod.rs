//! Four gateways race for keys and amendments while nodes are killed. A model of the rules replays
//! the blocks, and must agree with each result, each refusal, and each node's records.
//! `TEST_RACE_KEYS` says for how many keys.
//!
//! The seed decides the moves and the kills. Who wins depends on the machine, and later moves on
//! that.

mod balances;
mod books;
mod keeper;
mod model;
mod moves;
mod racer;

use std::{
    collections::{BTreeMap, BTreeSet},
    thread,
    time::Duration,
};

use minidlt_integration::{
    Client, Cluster, Memory, Mode, Random, checker, figures, program, run, until,
};
use serde_json::{Value, json};

use self::{
    model::{Id, Model, items, name, text},
    moves::{Moves, ORGANISATIONS},
    racer::{Attempt, Racer, USERS, get},
};

const NODES: usize = 4;
/// A race has at least so many rounds, and a round at most so many new keys.
const ROUNDS: usize = 6;
const ROUND_KEYS: usize = 100;
/// Nodes are killed in each third round, within this time from its start.
const KILL_WITHIN_MILLIS: usize = 300;

#[test]
#[ignore = "full"]
fn each_key_and_revision_has_one_winner_while_nodes_are_killed() {
    let keys = figures::knob("TEST_RACE_KEYS", 180) as usize;
    let mut random = Random::seeded();
    let mut cluster = network(&moves::types(), json!({}));
    let mut model = Model::new(moves::types(), ORGANISATIONS.map(str::to_owned).into());
    let mut racers = [0, 1, 2, 3].map(|number| Racer::new(&cluster, number));
    let step = keys.div_ceil(ROUNDS).min(ROUND_KEYS);
    let mut kills = 0;
    for (round, first) in (0..keys).step_by(step).enumerate() {
        let moves =
            Moves { model: &model, random: &mut random, new: first..keys.min(first + step) }
                .of_round();
        thread::scope(|scope| {
            for (racer, moves) in racers.iter_mut().zip(&moves) {
                scope.spawn(|| racer.play(moves));
            }
            if round % 3 == 1 {
                kills += kill(&mut cluster, &mut random, round % 2 == 0);
            }
        });
        follow(&cluster, model.height, |block| model.replay(block));
        // One that was killed alone has missed the rest of the round.
        start_missing(&mut cluster);
        if round % 10 == 9 {
            println!("{} of {keys} keys, {} blocks", first + step, model.height);
        }
    }
    (0..NODES).for_each(|node| cluster.wait_ready(node));
    let head = cluster.wait_agreed();
    follow(&cluster, model.height, |block| model.replay(block));
    assert_eq!(model.height, head);

    let attempts: Vec<Attempt> = racers.into_iter().flat_map(|racer| racer.attempts).collect();
    let memory = check_answers(&model, &attempts);
    let taken: BTreeSet<(&String, &String)> =
        model.records.keys().map(|(record_type, key, _)| (record_type, key)).collect();
    assert_eq!(taken.len(), keys, "each key has a winner");
    let named =
        attempts.iter().flat_map(|attempt| model.judge(&attempt.transaction, 0).1.into_keys());
    let named: BTreeSet<Id> = named.collect();
    thread::scope(|scope| {
        for (node, user) in USERS.iter().enumerate() {
            let client = Client::new(&cluster, node, user).patient();
            let model = &model;
            let named = &named;
            scope.spawn(move || check_records(client, model, named));
        }
    });
    check_copy(&cluster, &model);
    checker::check(&mut cluster, &memory);
    figures::count("sigkills", kills);
    figures::count("records", model.records.len());
    figures::count("revisions", model.records.values().map(Vec::len).sum::<usize>());
}

/// A running network that begins with these types and books, in which each user may submit through
/// any node.
fn network(types: &Value, books: Value) -> Cluster {
    let mut cluster = Cluster::init(NODES, Mode::Bft);
    cluster.change_genesis(|genesis| {
        genesis.books = serde_json::from_value(books).expect("books");
        for (name, keyed) in types.as_object().expect("types") {
            let definition =
                serde_json::from_value(json!({"schema": {"type": "object"}, "keyed": keyed}));
            genesis.record_types.insert(name.parse().expect("a name"), definition.expect("a type"));
        }
        for user in &mut genesis.users {
            user.gateways = genesis.nodes.iter().map(|node| node.identity()).collect();
        }
    });
    cluster.start_all();
    cluster
}

/// Kills one node or two. Two stop the network, so they are started again at once. Returns how many
/// it killed.
fn kill(cluster: &mut Cluster, random: &mut Random, is_two: bool) -> usize {
    thread::sleep(Duration::from_millis(random.below(KILL_WITHIN_MILLIS) as u64));
    let first = random.below(NODES);
    cluster.kill_node(first);
    if is_two {
        cluster.kill_node((first + 1 + random.below(NODES - 1)) % NODES);
        start_missing(cluster);
    }
    1 + usize::from(is_two)
}

fn start_missing(cluster: &mut Cluster) {
    let running = cluster.running();
    let missing: Vec<usize> = (0..NODES).filter(|node| !running.contains(node)).collect();
    missing.iter().for_each(|node| cluster.start_node(*node));
    missing.iter().for_each(|node| cluster.wait_answers(*node));
}

/// Replays the blocks after `height`, from the node that has most.
fn follow(cluster: &Cluster, mut height: u64, mut replay: impl FnMut(&Value)) {
    let heads = cluster.running().into_iter().map(|node| (cluster.height(node), node));
    let (head, node) = heads.max().expect("a node runs");
    while height < head {
        let page = cluster.get(node, &format!("/v1/blocks?from={}&limit=100", height + 1));
        items(&page["blocks"]).iter().for_each(&mut replay);
        height += items(&page["blocks"]).len() as u64;
    }
}

/// Checks that racers were told the results that the blocks have, and that the model finds the
/// fault of each refused transaction at a height that its gateway had. Returns the answers that the
/// ledger must bear out.
fn check_answers(model: &Model, attempts: &[Attempt]) -> Memory {
    let mut memory = Memory::default();
    let mut counts = BTreeMap::<String, usize>::new();
    for Attempt { id, transaction, fate, answer, heights: (before, after), .. } in attempts {
        let outcome = if fate.refused.is_some() {
            let kind = text(&answer["type"]).rsplit(':').next().expect("a kind");
            // A block is stored a moment before the head moves.
            let mut heights = *before..=after.saturating_add(1).min(model.height);
            let is_right = heights.any(|height| model.judge(transaction, height).0.contains(kind));
            assert!(is_right, "refused from height {before} to {after}: {transaction}: {answer}");
            // These two are for ever, so whoever hears them must have lost.
            let has_won = model.results.get(id).is_some_and(|result| result["status"] == "ok");
            assert!(
                !has_won || !matches!(kind, "record-exists" | "record-cancelled"),
                "{id} won, and heard {answer}"
            );
            format!("refused_{kind}")
        } else {
            assert_eq!(model.results.get(id), Some(answer), "{transaction}");
            if answer["status"] == "ok" { "won" } else { "failed" }.to_owned()
        };
        *counts.entry(outcome).or_default() += 1;
        // One gateway may refuse what another took just before it was killed.
        if fate.refused.is_none() || fate.tries == 1 {
            memory.0.insert(id.clone(), fate.clone());
        }
    }
    let refused = attempts.iter().filter(|attempt| attempt.fate.refused.is_some());
    figures::count("attempts", attempts.len());
    figures::count("refused", refused.clone().count());
    figures::count(
        "refused_but_taken_before",
        refused.filter(|attempt| model.results.contains_key(&attempt.id)).count(),
    );
    counts.iter().for_each(|(outcome, count)| figures::count(outcome, count));
    for outcome in [
        "won",
        "failed",
        "refused_record-exists",
        "refused_stale-revision",
        "refused_bad-reference",
    ] {
        assert!(counts.contains_key(outcome), "it was no race: nothing {outcome}");
    }
    memory
}

/// Checks a node's history of each record that a move named, and the record as it is or as it was
/// at some height.
fn check_records(mut node: Client, model: &Model, named: &BTreeSet<Id>) {
    let mut read = |path: String| {
        let mut answer = None;
        until("the node answers", || {
            answer = get(&mut node, &path);
            answer.is_some()
        });
        let (status, body) = answer.expect("it has answered");
        assert!(matches!(status, 200 | 404), "{path}: {body}");
        (status == 200).then_some(body)
    };
    let without = |field: &str, mut revision: Value| {
        revision.as_object_mut().expect("a revision").remove(field);
        revision
    };
    for (at, id) in named.iter().enumerate() {
        let path = format!("/v1/records/{}/{}", id.0, name(id).replace('/', "%2F"));
        let history = read(format!("{path}/history")).unwrap_or_default();
        let history: Vec<Value> = items(&history["revisions"])
            .iter()
            .map(|one| without("changes", one.clone()))
            .collect();
        assert_eq!(history, model.shown(id, model.height), "{path}");

        // Every other one is read as it was just before or after one of its revisions.
        let heights = history
            .iter()
            .filter_map(|one| one["height"].as_u64())
            .flat_map(|height| [height - 1, height]);
        let height = heights.cycle().nth(at / 2 % 7).filter(|_| at % 2 == 1);
        let expected = model
            .shown(id, height.unwrap_or(model.height))
            .pop()
            .map(|one| without("endorsers", one));
        let query = height.map(|height| format!("?height={height}")).unwrap_or_default();
        assert_eq!(read(format!("{path}{query}")), expected, "{path}{query}");
    }
}

/// A copy in SQL finds each revision's links by itself.
fn check_copy(cluster: &Cluster, model: &Model) {
    let copy = cluster.directory.path().join("copy.sqlite").display().to_string();
    let select = "select distinct json_array(type, key, owner, revision, target_type, target_key) \
                  as link, target_owner from ledger_references";
    let mut sql = program(&[]);
    let rows = run(sql
        .args(["sql", select, "--format", "jsonl", "--copy", &copy, "--as"])
        .arg(cluster.user(USERS[0])));
    let mut expected = BTreeSet::new();
    for ((record_type, key, _), revisions) in &model.records {
        for (revision, number) in revisions.iter().zip(1..) {
            for target in revision.links.values() {
                let link = json!([record_type, key, revision.owner, number, target.0, target.1])
                    .to_string();
                expected.insert(
                    json!({"link": link, "target_owner": model.records[target][0].owner})
                        .to_string(),
                );
            }
        }
    }
    let found: BTreeSet<String> = rows.lines().map(Into::into).collect();
    let differing: Vec<_> = found.symmetric_difference(&expected).take(10).collect();
    assert!(!found.is_empty() && differing.is_empty(), "{differing:#?}");
    figures::count("links", found.len());
}

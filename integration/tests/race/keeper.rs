//! The race for balances on a private book, while the two nodes of its keeper are killed and wiped.
//! Three parties trade in pairs, and Org04 has no part.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs, thread,
    time::Duration,
};

use minidlt_integration::{
    Author, Client, Cluster, Mode, PATIENCE, PrivateAuthor, Random, commands::expect, figures,
    until,
};
use serde_json::{Value, json};

use super::{
    ROUNDS,
    balances::{ASSETS, amount, balances, list, rules, sum_of_movements},
    books::{Model, cents, outcome},
    follow,
    model::{items, text},
    racer::get,
};
use crate::{archive::private::make_key, private::is_somewhere};

/// Each is the user, and the number of the node, of one organisation.
const PARTIES: [(&str, &str); 3] = [("admin", "Org01"), ("two", "Org02"), ("three", "Org03")];
const OUTSIDER: usize = 3;
const KEEPERS: [usize; 2] = [4, 5];
const NETWORK: &str = "
organisations: [Org01, Org02, Org03, Org04, Keeper]
nodes:
  - organisation: Org01
  - organisation: Org02
  - organisation: Org03
  - organisation: Org04
  - {organisation: Keeper, roles: [peer]}
  - {organisation: Keeper, roles: [peer]}
users:
  - {name: admin, organisation: Org01, roles: &all [admin, userinvoker, nodeinvoker, policyinvoker, contractinvoker, submitter]}
  - {name: two, organisation: Org02, roles: *all}
  - {name: three, organisation: Org03, roles: *all}
  - {name: four, organisation: Org04, roles: *all}
  - {name: keeper, organisation: Keeper, roles: *all}
";
const OPENING_CENTS: i64 = 765_432_109;

fn network() -> Cluster {
    let mut cluster = Cluster::init_from(NETWORK, 6, Mode::Bft);
    let private = json!({"holders": ["/one", "/other", "Keeper"]});
    let mut payment = rules();
    payment["private"] = private.clone();
    let invoice = json!({
        "key": ["number"],
        "private": private,
        "moves": [{"book": "claims", "to": "/one", "amount": 1}],
    });
    let claim =
        json!({"book": "claims", "asset": "/invoice", "from": "/one", "to": "/other", "amount": 1});
    let financing = json!({
        "key": ["number"],
        "private": private,
        "references": {"invoice": "invoice"},
        "moves": [claim],
    });
    let types = [("payment", payment), ("invoice", invoice), ("financing", financing)];
    let types = Value::from_iter(
        types.map(|(name, keyed)| (name, json!({"schema": {"type": "object"}, "keyed": keyed}))),
    );
    let books = json!({
        "cash": {
            "decimals": 2,
            "keeper": "Keeper",
            "issue": {"organisation": "Keeper", "role": "submitter"},
        },
        "claims": {"decimals": 0, "keeper": "Keeper", "assets": "invoice"},
    });
    cluster.change_genesis(|genesis| {
        genesis.books = serde_json::from_value(books).expect("books");
        genesis.record_types = serde_json::from_value(types).expect("types");
        for user in &mut genesis.users {
            let own = genesis.nodes.iter().filter(|node| {
                ["Keeper", user.organisation.as_str()].contains(&node.organisation.as_str())
            });
            user.gateways = own.map(|node| node.identity()).collect();
        }
    });
    make_key(cluster.directory.path(), "archive");
    KEEPERS
        .iter()
        .for_each(|node| cluster.configure(*node, "private:\n  archive_to: ../../archive.crt\n"));
    cluster.start_all();
    recover(&mut cluster);
    cluster
}

/// Starts the keeper's nodes, and waits until nothing is undecided, and all nodes have followed the
/// decisions.
fn recover(cluster: &mut Cluster) {
    for node in
        KEEPERS.into_iter().filter(|node| !cluster.running().contains(node)).collect::<Vec<_>>()
    {
        cluster.start_node(node);
        cluster.wait_ready(node);
    }
    let mut clients: Vec<_> =
        (0..6).map(|node| Client::new(cluster, node, "admin").patient()).collect();
    until("all is decided and followed", || {
        let all: Option<Vec<Value>> =
            clients.iter_mut().map(|node| Some(get(node, "/v1/status")?.1)).collect();
        all.is_some_and(|all| {
            all.iter().all(|status| {
                assert!(
                    items(&status["books"]).iter().all(|book| book["difference"].is_null()),
                    "{status}"
                );
                (status["height"] == all[0]["height"]
                    && status["mempool"]["undecided"].is_null()
                    && status["private_lacking"] == 0)
                    && items(&status["books"]).iter().all(|book| book["behind"] == 0)
                    && items(&status["peers"]).iter().all(|peer| peer["state"] == "connected")
            })
        })
    });
}

fn wipe(cluster: &mut Cluster, node: usize) {
    cluster.kill_node(node);
    fs::remove_dir_all(cluster.node(node).join("data")).expect("its data");
}

fn author(cluster: &Cluster, party: usize) -> PrivateAuthor {
    let (user, _) = PARTIES[party];
    PrivateAuthor::new(Author::of(cluster, user), Client::new(cluster, party, user).patient())
}

/// The edits of a transaction, as the model reads them, and who signs it besides its author and the
/// keeper.
struct Plan {
    edits: Vec<Value>,
    other: usize,
}

struct Racer {
    author: PrivateAuthor,
    signers: Vec<Author>,
    /// By the ids of the transactions.
    sent: BTreeMap<String, Vec<Value>>,
    heard: BTreeMap<String, Value>,
    problems: BTreeMap<String, usize>,
}

impl Racer {
    /// Sends all at once. What fails for lack of the keeper is not repeated.
    fn play(&mut self, plans: &[Plan]) {
        let mut sequence = Vec::new();
        for Plan { edits, other } in plans {
            let compare = |edit: &Value| {
                let content = edit.get("content").unwrap_or(&edit["before"]);
                let row = self
                    .author
                    .compare(
                        "payment",
                        std::slice::from_ref(content),
                        edit.get("content").is_none(),
                    )?
                    .pop()?;
                (row.0.keyed?.replaces() == edit["replaces"].as_u64()).then_some(row)
            };
            let Some(rows) = edits.iter().map(compare).collect::<Option<Vec<_>>>() else {
                continue;
            };
            let (id, bytes) =
                self.author.sign("payment", &rows, [&self.signers[*other], &self.signers[3]]);
            self.sent.insert(id, edits.clone());
            sequence.extend(bytes);
        }
        let head = "POST /v1/transactions?wait=committed&timeout=1s HTTP/1.1\r\n\
                    content-type: application/cbor-seq\r\n";
        let (_, answer) = self
            .author
            .node
            .request(head, &sequence, PATIENCE)
            .expect("the parties' nodes stay up");
        let answer: Value = serde_json::from_str(&answer).expect("JSON");
        for problem in items(&answer["transactions"]).iter().filter_map(|one| one.get("problem")) {
            *self.problems.entry(text(&problem["type"]).to_owned()).or_default() += 1;
        }
        let committed =
            items(&answer["transactions"]).iter().filter(|one| one["status"] == "committed");
        self.heard
            .extend(committed.map(|one| (text(&one["id"]).to_owned(), one["result"].clone())));
    }
}

struct Round<'a> {
    model: &'a Model,
    random: &'a mut Random,
    lines: usize,
}

impl Round<'_> {
    fn content(&mut self, number: &str, pair: [&str; 2]) -> Value {
        let accounts = [pair[0].to_owned(), format!("{}/a", pair[0]), pair[1].to_owned()];
        let count = self.lines;
        let status = *self.random.choose(&["held", "paid", "paid"]);
        let mut line = |without: &str| {
            let [from, to] = [(); 2].map(|()| self.random.choose(&accounts).clone());
            let asset = self.random.choose(&ASSETS);
            let small = amount(self.random.below(500) as i64);
            let mut line = json!({"asset": asset, "from": from, "to": to, "amount": small});
            line.as_object_mut().expect("a line").remove(without);
            line
        };
        let issue = line("from");
        let consumption = line("to");
        let transfers: Vec<_> = (0..count).map(|_| line("")).collect();
        json!({
            "number": number, "one": pair[0], "other": pair[1], "status": status,
            "issues": [issue], "consumptions": [consumption], "transfers": transfers,
        })
    }

    fn plan(&mut self, name: &str, racer: usize, at: usize) -> Plan {
        let other = (racer + 1 + at % 2) % 3;
        let pair = [PARTIES[racer].1, PARTIES[other].1];
        let mut contents =
            [0, 1, 2].map(|part| self.content(&format!("{name}-{at}-{racer}-{part}"), pair));
        // Both counterparties of Org01 go for most of what it has, and so does Org01.
        if at < 2 && pair.contains(&"Org01") {
            let [total, held] =
                self.model.balances(self.model.height)[&("Org01".into(), ASSETS[0].into())];
            let most = amount((total - held) * 3 / 5);
            contents[2]["transfers"][0] = json!({
                "asset": ASSETS[0],
                "from": "Org01",
                "to": pair[usize::from(racer == 0)],
                "amount": most,
            });
        }
        let mut edits: Vec<_> =
            contents.map(|content| json!({"content": content})).into_iter().collect();
        edits.extend(self.edit(pair).filter(|_| at >= 2));
        Plan { edits, other }
    }

    /// Cancels or amends one of the pair's latest records, or takes a step.
    fn edit(&mut self, pair: [&str; 2]) -> Option<Value> {
        let model = self.model;
        let is_theirs = |content: &Value| {
            ["one", "other"].iter().all(|field| pair.contains(&text(&content[field])))
        };
        let current =
            model.records.iter().rev().filter_map(|(number, all)| {
                Some((number, all.len(), all.last()?.1.get("content")?))
            });
        let (number, replaces, before) = current
            .filter(|(number, _, content)| !number.starts_with("opening") && is_theirs(content))
            .nth(self.random.below(3))?;
        let (mut content, status) = match (self.random.below(5), text(&before["status"])) {
            (0, _) => return Some(json!({"replaces": replaces, "before": before})),
            (1 | 2, status) => {
                (self.content(number, ["one", "other"].map(|field| text(&before[field]))), status)
            }
            (3, "held") => (before.clone(), "paid"),
            (_, "void") => (before.clone(), "held"),
            _ => (before.clone(), "void"),
        };
        content["status"] = status.into();
        Some(json!({"replaces": replaces, "before": before, "content": content}))
    }
}

/// Replays the new blocks, with the contents that only the racers know.
fn replay(cluster: &Cluster, model: &mut Model, racers: &[Racer]) {
    follow(cluster, model.height, |block| {
        let known = items(&block["content"]).iter().filter_map(|one| {
            let edits = racers.iter().find_map(|racer| racer.sent.get(text(&one["id"])))?;
            Some(json!({"id": one["id"], "result": one["result"], "operation": {"revise": edits}}))
        });
        model.replay(
            &json!({"height": block["height"], "content": known.into_iter().collect::<Vec<_>>()}),
        );
    });
}

#[test]
#[ignore = "full"]
fn no_private_amount_is_spent_twice_while_the_keeper_is_killed_and_wiped() {
    let target = figures::knob("TEST_RACE_MOVES", 1_500) as usize;
    let mut random = Random::seeded();
    let mut cluster = network();
    let mut model = Model::default();
    let signers =
        || ["admin", "two", "three", "keeper"].map(|user| Author::of(&cluster, user)).into();
    let mut racers = [0, 1, 2].map(|party| Racer {
        author: author(&cluster, party),
        signers: signers(),
        sent: [].into(),
        heard: [].into(),
        problems: [].into(),
    });
    for (party, racer) in racers.iter_mut().enumerate() {
        let own = PARTIES[party].1;
        let other = (party + 1) % 3;
        let issue = |to| {
            ASSETS.map(|asset| json!({"asset": asset, "to": to, "amount": amount(OPENING_CENTS)}))
        };
        let issues = [own.to_owned(), format!("{own}/a")].map(issue).concat();
        let content = json!({
            "number": format!("opening-{own}"),
            "one": own,
            "other": PARTIES[other].1,
            "status": "paid",
            "issues": issues,
        });
        // All holders must have the secret that this commits.
        until("the row is compared", || {
            racer.author.compare("payment", std::slice::from_ref(&content), false).is_some()
        });
        recover(&mut cluster);
        racer.play(&[Plan { edits: vec![json!({"content": content})], other }]);
    }
    recover(&mut cluster);
    replay(&cluster, &mut model, &racers);
    assert_eq!(
        model.records.len(),
        3,
        "{:?}, {:?}",
        model.results,
        racers.each_ref().map(|it| (&it.problems, it.sent.len()))
    );

    let mut round = 0;
    let mut faults = 0;
    while model.moves < target || round < ROUNDS {
        assert!(round < ROUNDS + target / 100, "only {} moves after {round} rounds", model.moves);
        let mut planner =
            Round { model: &model, random: &mut random, lines: (target / 500).clamp(4, 40) };
        let plans = [0, 1, 2].map(|racer| {
            (0..6).map(|at| planner.plan(&format!("{round:05}"), racer, at)).collect::<Vec<_>>()
        });
        let victim = *random.choose(&KEEPERS);
        let before = cluster.metric(0, "minidlt_endorsements_given_total");
        thread::scope(|scope| {
            let threads: Vec<_> = racers
                .iter_mut()
                .zip(&plans)
                .map(|(racer, plans)| scope.spawn(|| racer.play(plans)))
                .collect();
            // So that the fault meets transactions that are endorsed and not yet decided.
            until("the race has begun", || {
                cluster.metric(0, "minidlt_endorsements_given_total") > before
                    || threads.iter().all(|one| one.is_finished())
            });
            thread::sleep(Duration::from_millis(random.below(150) as u64));
            match round % 6 {
                1 => cluster.kill_node(victim),
                2 => wipe(&mut cluster, victim),
                4 => KEEPERS.iter().for_each(|node| wipe(&mut cluster, *node)),
                _ => return,
            }
            faults += 1;
        });
        recover(&mut cluster);
        replay(&cluster, &mut model, &racers);
        round += 1;
    }

    assert_eq!(model.recomputed(), model.balances(model.height));
    racers
        .iter()
        .flat_map(|racer| &racer.heard)
        .for_each(|(id, result)| assert_eq!(model.results.get(id), Some(result)));
    let outcomes: BTreeSet<_> = model.results.values().map(outcome).collect();
    assert!(
        outcomes.contains("shortfall") && model.records.values().any(|all| all.len() > 1),
        "it was no race: {outcomes:?}"
    );
    let heights =
        || (1..model.height).step_by(1 + model.height as usize / 12).chain([model.height]);
    for node in KEEPERS {
        let mut client = Client::new(&cluster, node, "keeper").patient();
        heights().for_each(|height| {
            assert_eq!(balances(&mut client, height), model.balances(height), "{node} at {height}")
        });
    }
    for (node, (user, own)) in PARTIES.iter().enumerate() {
        let mut client = Client::new(&cluster, node, user).patient();
        for height in heights() {
            let id =
                |row: &Value| (text(&row["account"]).to_owned(), text(&row["asset"]).to_owned());
            let rows = list(&mut client, "balances", &format!("height={height}"));
            let found: BTreeMap<_, _> = rows
                .iter()
                .map(|row| (id(row), [&row["balance"], &row["reserved"]].map(cents)))
                .collect();
            let mut expected = model.balances(height);
            expected.retain(|(account, _), _| account.starts_with(own));
            assert_eq!(found, expected, "{own} at {height}");
        }
        let id = (own.to_string(), ASSETS[0].to_owned());
        assert_eq!(sum_of_movements(&mut client, &id), model.balances(model.height)[&id]);
        let other = PARTIES[(node + 1) % 3].1;
        for query in [format!("balances?account={other}"), "balances?outstanding=true".into()] {
            assert_eq!(
                get(&mut client, &format!("/v1/books/cash/{query}")).expect("an answer").0,
                403,
                "{query}"
            );
        }
    }
    let mut outsider = Client::new(&cluster, OUTSIDER, "four").patient();
    assert_eq!(list(&mut outsider, "balances", "zero=true"), [Value::Null; 0]);
    let at_keeper =
        get(&mut Client::new(&cluster, KEEPERS[0], "four").patient(), "/v1/books/cash/balances");
    assert_eq!(at_keeper.expect("an answer").0, 403);
    let chain = json!(cluster.chain(OUTSIDER)).to_string();
    for mark in ["MARKED", &amount(OPENING_CENTS), "opening-"] {
        assert!(!chain.contains(mark), "{mark}");
        // Not even a holder has one in clear. The directories include the logs.
        (0..6).for_each(|node| {
            assert!(!is_somewhere(&cluster.node(node), mark.as_bytes()), "{mark} at node {node}")
        });
    }
    assert!(!cluster.node(OUTSIDER).join("data/private.books").exists());
    cluster.stop_and_verify(OUTSIDER);
    println!("refused at the gateways: {:?}", racers.each_ref().map(|racer| &racer.problems));
    figures::count("keeper_faults", faults);
    figures::count("private_moves", model.moves);
}

/// Signs a new record of Org01 with another party.
fn signed(cluster: &Cluster, of: &str, other: usize, mut content: Value) -> (String, Vec<u8>) {
    content["one"] = "Org01".into();
    content["other"] = PARTIES[other].1.into();
    let mut author = author(cluster, 0);
    let mut rows = None;
    until("the row is compared", || {
        rows = author.compare(of, std::slice::from_ref(&content), false);
        rows.is_some()
    });
    author.sign(
        of,
        &rows.expect("rows"),
        &["keeper", PARTIES[other].0].map(|user| Author::of(cluster, user)),
    )
}

/// Submits through a node of the keeper, which so endorses it itself.
fn submit(cluster: &Cluster, node: usize, bytes: &[u8]) -> Value {
    let (status, answer) = Client::new(cluster, node, "keeper")
        .patient()
        .submit(bytes, PATIENCE / 2)
        .expect("an answer");
    assert_eq!(status, 200, "{answer}");
    serde_json::from_str(&answer).expect("JSON")
}

#[test]
#[ignore = "full"]
fn invoice_is_financed_once_and_its_keeper_comes_back_from_an_archive() {
    let mut cluster = network();
    let finance = |cluster: &Cluster, bank: usize, invoice: &str, number: String| {
        signed(
            cluster,
            "financing",
            bank,
            json!({"number": number, "invoice": format!("{invoice}@Org01")}),
        )
    };
    let mut winners = Vec::new();
    for invoice in ["INV-1", "INV-2", "INV-3"] {
        let (_, bytes) = signed(&cluster, "invoice", 1, json!({"number": invoice}));
        recover(&mut cluster);
        assert_eq!(submit(&cluster, KEEPERS[0], &bytes)["result"]["status"], "ok");
        recover(&mut cluster);
        let both =
            [1, 2].map(|bank| finance(&cluster, bank, invoice, format!("F-{invoice}-{bank}")));
        recover(&mut cluster);
        let cluster = &cluster;
        let answers = thread::scope(|scope| {
            let submit = |at: usize| submit(cluster, KEEPERS[at], &both[at].1);
            [0, 1]
                .map(|at| scope.spawn(move || submit(at)))
                .map(|thread| thread.join().expect("it ends"))
        });
        let outcomes = answers.each_ref().map(|answer| outcome(&answer["result"]));
        assert_eq!(BTreeSet::from(outcomes), ["shortfall", "won"].into(), "{answers:?}");
        let loser = &answers[usize::from(outcomes[0] == "won")]["result"];
        assert!(!loser.to_string().contains("Org0"), "it names no bank: {loser}");
        winners.push(both[usize::from(outcomes[1] == "won")].0.clone());
        winners.push(PARTIES[1 + usize::from(outcomes[1] == "won")].0.to_owned());
    }

    // The first financing is purged, and the claim stays with its bank.
    recover(&mut cluster);
    let purge = ["private", "purge", &winners[0]];
    minidlt_integration::commands::agree(&cluster, 0, &purge, "admin", &[&winners[1], "keeper"]);
    recover(&mut cluster);
    let claims =
        expect(&cluster, "keeper", "balance list claims", 0, &["INV-1@Org01", "INV-3@Org01"]);
    expect(&cluster, "keeper", "archive backup --private archive.crt", 0, &["has all blocks"]);

    // Without its keeper, a book waits, and the ledger goes on.
    let (_, again) = finance(&cluster, 2, "INV-1", "F-again".into());
    KEEPERS.iter().for_each(|node| wipe(&mut cluster, *node));
    until("the keeper is missed", || cluster.metric(0, "minidlt_keepers_unreachable") == 1.0);
    assert_eq!(cluster.get(0, "/v1/status")["books"][1]["keeper_connected"], false);
    let record = Author::of(&cluster, "admin");
    let plain = record.sign(&record.body(1, &json!({"goes": "on"})));
    assert_eq!(
        Client::new(&cluster, 0, "admin")
            .patient()
            .submit(&plain, PATIENCE / 2)
            .expect("an answer")
            .0,
        200
    );

    // With the parties stopped, only the archive has the records and the extracts.
    (0..3).for_each(|party| cluster.kill_node(party));
    let backup = cluster.directory.path().join("backup").display().to_string();
    let key = cluster.directory.path().join("archive.key").display().to_string();
    let restored = cluster.minidlt(&[
        "restore",
        &cluster.node(KEEPERS[0]).display().to_string(),
        "--from",
        &backup,
        "--private-key",
        &key,
    ]);
    assert!(restored.status.success(), "{restored:?}");
    cluster.start_node(KEEPERS[0]);
    let mut keeper = Client::new(&cluster, KEEPERS[0], "keeper").patient();
    let balances = "/v1/books/claims/balances?partial=true";
    until("it has rebuilt the book", || get(&mut keeper, balances).is_some());
    let book = get(&mut keeper, "/v1/status").expect("an answer").1["books"][1].take();
    assert!(book["difference"].is_null() && book["from_extracts"] == 1, "{book}");
    (0..3).for_each(|party| cluster.start_node(party));
    (0..3).for_each(|party| cluster.wait_ready(party));
    recover(&mut cluster);
    assert_eq!(expect(&cluster, "keeper", "balance list claims", 0, &[]), claims);
    assert_eq!(outcome(&submit(&cluster, KEEPERS[1], &again)["result"]), "shortfall");
}

//! A node answers only if it is current, and catches up first if it is a moment behind.

use std::fs;

use minidlt_integration::{
    Author, CBOR, Cluster, Mode,
    commands::{agree, expect},
    until,
};
use serde_json::json;

const NETWORK: &str = "
organisations: [Bank, Shop]
nodes: [{organisation: Bank}, {organisation: Shop, roles: [peer]}, {organisation: Shop, roles: [peer]}]
users:
  - {name: admin, organisation: Bank, roles: [admin, submitter], gateways: [node0]}
  - {name: clerk, organisation: Shop, roles: [admin, submitter, userinvoker], gateways: [node1, node2]}
";
const VALIDATOR: usize = 0;
const BANK: &str = "admin";
const SHOP: &str = "clerk";
const STALE: &str = "may lack the latest blocks";

/// The bank runs the only validator, and the shop two peers. With `is_private`, the bank keeps the
/// book.
fn network(is_private: bool) -> Cluster {
    let mut cash = json!({"decimals": 0, "issue": {"organisation": "Bank", "role": "admin"}});
    let mut deposit = json!({
        "key": ["id"],
        "moves": [{"book": "cash", "asset": "EUR", "to": "Shop", "amount": "/amount"}],
    });
    let mut payment = deposit.clone();
    payment["moves"][0]["from"] = json!("Shop");
    payment["moves"][0]["to"] = json!("Bank");
    if is_private {
        cash["keeper"] = json!("Bank");
        deposit["private"] = json!({"holders": ["Bank", "Shop"]});
        payment["private"] = deposit["private"].clone();
    }

    let schema = json!({"properties": {"id": {"type": "string"}, "amount": {"type": "integer"}}});
    let types = json!({
        "deposit": {"schema": schema, "keyed": deposit},
        "payment": {"schema": schema, "keyed": payment},
    });
    let mut cluster = Cluster::init_from(NETWORK, 3, Mode::Bft);
    cluster.change_genesis(|genesis| {
        genesis.books = serde_json::from_value(json!({"cash": cash})).expect("books");
        genesis.record_types = serde_json::from_value(types).expect("types");
    });
    cluster.start_all();
    cluster
}

#[track_caller]
fn load(cluster: &Cluster, user: &str, record_type: &str, row: &str) {
    let file = format!("{row}.csv");
    fs::write(cluster.directory.path().join(&file), format!("id,amount\n{row}\n"))
        .expect("written");
    expect(cluster, user, &format!("submit {file} --type {record_type}"), 0, &["1 new"]);
}

#[test]
#[ignore = "full"]
fn peers_that_see_only_each_other_give_no_old_answer() {
    let mut cluster = network(false);
    load(&cluster, BANK, "deposit", "D-1,777");
    let height = cluster.wait_agreed();
    cluster.kill_node(1);
    cluster.kill_node(2);
    load(&cluster, BANK, "deposit", "D-2,111");

    // The only validator needs nobody to confirm its last block.
    for command in ["archive bank", "mirror --to bank.db --once", "sql --copy sql.db select(1)"] {
        expect(&cluster, BANK, command, 0, &[]);
    }

    cluster.kill_node(VALIDATOR);
    for peer in [1, 2] {
        cluster.start_node(peer);
        cluster.wait_answers(peer);
    }
    until("the peers meet", || cluster.get(1, "/v1/status")["peers"][1]["state"] == "connected");

    // What a later block can change is refused, and so is "not found".
    let later_block = format!("/v1/blocks/{}", height + 1);
    for path in ["/v1/records/deposit", "/v1/record-types", "/v1/blocks/latest", &later_block] {
        let answer = cluster.ask(1, SHOP, path, &[]);
        assert!(answer.status == 503 && answer.body.contains(STALE), "{path}: {answer:?}");
    }
    expect(&cluster, SHOP, "balance list cash --account Shop", 1, &[STALE, "--partial"]);
    expect(&cluster, SHOP, "export records --out all.jsonl", 1, &[STALE]);
    expect(&cluster, SHOP, "archive shop", 1, &[STALE]);
    expect(&cluster, SHOP, "mirror --to shop.db --once", 1, &[STALE]);

    // Nothing makes the node call a row new, or allow a record to be public.
    let rows = ["--json", r#"{"rows": []}"#];
    let compared = cluster.ask(1, SHOP, "/v1/record-types/deposit/compare?partial=true", &rows);
    assert!(compared.status == 503 && compared.body.contains(STALE), "{compared:?}");
    assert_eq!(cluster.get(1, "/v1/record-types")["requires_public_only"], true);

    let partial = cluster.ask(1, SHOP, "/v1/books/cash/balances?partial=true", &[]);
    assert!(partial.body.contains("777"), "{partial:?}");
    assert!(partial.header("minidlt-stale").is_some_and(|reason| reason.contains(STALE)));
    expect(&cluster, SHOP, "balance list cash --account Shop --partial", 0, &["777", STALE]);
    expect(&cluster, SHOP, "export records --out old.jsonl --partial", 0, &[STALE]);
    expect(&cluster, SHOP, "sql --copy shop.db --partial select(1)", 0, &[STALE]);

    // What cannot change is served, and so is what a repair needs.
    assert_eq!(cluster.ask(1, SHOP, &format!("/v1/blocks/{height}"), &[]).status, 200);
    expect(&cluster, SHOP, "status", 0, &["STALE", STALE]);
    expect(&cluster, SHOP, "node list", 0, &["node0@Bank", STALE]);
    expect(&cluster, SHOP, "user change clerk@Shop --roles admin --out change.json", 0, &[STALE]);

    cluster.start_node(VALIDATOR);
    until("they are current", || {
        [1, 2].iter().all(|peer| cluster.get(*peer, "/v1/status")["stale"].is_null())
    });
    expect(&cluster, SHOP, "balance list cash --account Shop", 0, &["888"]);
}

#[test]
#[ignore = "full"]
fn only_validator_that_lost_its_disk_gives_no_old_answer() {
    let mut cluster = network(false);
    load(&cluster, BANK, "deposit", "D-1,777");
    cluster.wait_agreed();
    cluster.kill_node(2);
    load(&cluster, BANK, "deposit", "D-2,111");
    until("one peer has both", || cluster.height(1) == cluster.height(VALIDATOR));

    cluster.kill_node(1);
    cluster.kill_node(VALIDATOR);
    fs::remove_dir_all(cluster.node(VALIDATOR).join("data")).expect("removed");
    cluster.start_node(2);
    cluster.start_node(VALIDATOR);
    cluster.wait_answers(VALIDATOR);
    let balances = |cluster: &Cluster, query: &str| {
        cluster.ask(VALIDATOR, BANK, &format!("/v1/books/cash/balances{query}"), &[])
    };
    until("it has the older blocks", || balances(&cluster, "?partial=true").body.contains("777"));
    let refused = balances(&cluster, "");
    assert!(refused.status == 503 && refused.body.contains(STALE), "{refused:?}");

    cluster.start_node(1);
    until("it has all blocks", || balances(&cluster, "?partial=true").body.contains("888"));
    let next = (cluster.height(1) + 1).to_string();
    cluster.kill_node(VALIDATOR);
    cluster.start_node_with(VALIDATOR, &["--vote-from", &next]);
    cluster.wait_ready(VALIDATOR);
    assert!(balances(&cluster, "").body.contains("888"));
}

#[test]
#[ignore = "full"]
fn peer_catches_up_before_it_answers_or_refuses() {
    let cluster = network(true);
    for number in 1..=5 {
        load(&cluster, BANK, "deposit", &format!("D-{number},600"));
        load(&cluster, SHOP, "payment", &format!("P-{number},600"));
    }

    let author = Author::of(&cluster, BANK);
    for number in 1..=5 {
        let body = author.body(number, &json!({"number": number}));
        let sent = cluster.post(VALIDATOR, BANK, "?wait=committed", CBOR, &author.sign(&body));
        assert_eq!(sent.status, 200, "{sent:?}");

        let found = cluster.ask(2, SHOP, "/v1/transactions?limit=100", &[]);
        assert!(found.body.contains(&author.id(&body).to_string()), "{found:?}");
    }
}

#[test]
#[ignore = "full"]
fn peers_of_a_removed_member_answer_as_of_the_removal() {
    let mut cluster = Cluster::init_from(NETWORK, 3, Mode::Bft);
    cluster.start_all();
    cluster.wait_agreed();

    let removal = agree(&cluster, VALIDATOR, &["organisation", "remove", "Shop"], BANK, &[SHOP]);
    for peer in [1, 2] {
        until("it has its removal", || {
            cluster.ask(peer, SHOP, "/v1/users", &[]).body.contains("revoked")
        });
        assert_eq!(cluster.ask(peer, SHOP, "/v1/users", &[]).status, 200);
        let later_block = format!("/v1/blocks/{}", removal + 1);
        assert_eq!(cluster.ask(peer, SHOP, &later_block, &[]).status, 404);
    }
    expect(&cluster, SHOP, "export records --out all.jsonl", 0, &[]);
}

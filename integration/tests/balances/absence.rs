//! Agreed steps while the nodes of parties are down, or hang.

use std::fs;

use minidlt_integration::{
    commands::{agree, expect, minidlt},
    until,
};

use super::{BALTIC, DEPOSITORY, HARBOUR, Market, NORTHWIND, SETTLE};

const HARBOURS_NODE: usize = 2;
const BALTICS_NODE: usize = 3;

const ESCROW: &str = "
schema: {type: object}
key: [number]
common: true
private: {holders: [Depository, /from, /to]}
moves: [{book: cash, asset: USD, from: /from, to: /to, amount: /amount}]
states:
  field: status
  first: [held]
  pending: [held]
  posted: [paid]
  steps:
    - from: held
      to: paid
      documents: true
      policy: {all: [{organisation_in: /to, role: submitter}, {organisation: Depository, role: submitter}]}
";

#[test]
fn depository_settles_without_the_nodes_of_the_parties() {
    let mut market = Market::start(true);
    let directory = market.0.directory.path().to_owned();
    let write = |name: &str, text: &str| fs::write(directory.join(name), text).expect("written");
    write("escrow.yaml", ESCROW);
    agree(
        &market.0,
        0,
        &["record-type", "set", "escrow", "--from", "escrow.yaml"],
        DEPOSITORY,
        &[HARBOUR, NORTHWIND],
    );
    let escrow =
        r#"{"number": "E-1", "from": "Harbour", "to": "Northwind", "amount": 7, "status": "held"}"#;
    write("held.json", escrow);
    market.run(HARBOUR, "submit held.json --type escrow", 0, &["1 new"]);
    let report = |market: &Market, rows| {
        market.load(HARBOUR, "trade", rows, 0, &["new"]);
        market.load(BALTIC, "trade", rows, 0, &["matched"]);
    };

    report(&market, "T-1,Harbour,Baltic,10,2,20");
    market.catch_up();
    market.0.pause_node(BALTICS_NODE);
    expect(&market.0, DEPOSITORY, SETTLE, 0, &["1 record settled"]);
    market.0.resume_node(BALTICS_NODE);

    report(&market, "T-2,Harbour,Baltic,20,2,40 T-3,Baltic,Harbour,5,2,10");
    market.0.stop_node(HARBOURS_NODE);
    market.0.stop_node(BALTICS_NODE);
    market.run(DEPOSITORY, SETTLE, 0, &["2 records settled"]);
    write("paid.json", &escrow.replace("held", "paid"));
    write("note.txt", "delivered");
    market.run(
        NORTHWIND,
        "submit paid.json --type escrow --amend --attach note.txt --propose",
        0,
        &[],
    );
    let proposal =
        || market.0.get(0, "/v1/proposals")["proposals"][0]["id"].as_str().map(str::to_owned);
    until("the depository has the proposal", || proposal().is_some());
    let id = proposal().expect("an id");
    market.run(DEPOSITORY, &format!("proposals sign {id}"), 0, &[]);
    assert_eq!(market.holdings("cash"), "Baltic:950 Harbour:1043 Northwind:1007");

    for (node, user, cash) in [(HARBOURS_NODE, HARBOUR, "1043"), (BALTICS_NODE, BALTIC, "950")] {
        market.0.start_node(node);
        market.0.wait_ready(node);
        market.catch_up();
        until("the party has checked all steps", || {
            minidlt(&market.0, user, &["book", "check"]).0 == 0
        });
        market.run(user, "book check", 0, &["no difference"]);
        market.run(user, "balance list cash", 0, &[cash]);
    }
    let save = ["private", "show", &id, "--save", "saved"];
    until("Harbour has the file", || minidlt(&market.0, HARBOUR, &save).0 == 0);
    assert_eq!(fs::read_to_string(directory.join("saved/note.txt")).expect("a file"), "delivered");
    market.run(HARBOUR, "private missing", 0, &[]);
    market.0.stop_and_verify(HARBOURS_NODE);
}

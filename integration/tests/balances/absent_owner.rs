//! The authority of a private book acts on an account whose owner's node has never run.

use std::fs;

use minidlt_integration::{
    Cluster, Mode,
    commands::{expect, minidlt},
    until,
};

const AUTHORITY: &str = "admin";
const OWNER: &str = "admin-Org02";
const NETWORK: &str = "
organisations: [Org01, Org02]
nodes: [{organisation: Org01}, {organisation: Org02, roles: [peer]}]
";
const BOOKS: &str =
    "cash: {decimals: 0, keeper: Org01, authority: {organisation: Org01, role: admin}}";
const TYPES: &str = r#"
notice:
  schema: {type: object}
  keyed:
    key: [id]
    private: {holders: [Org01, /firm]}
    moves:
      - {book: cash, control: limit, asset: EUR, to: /firm, amount: /limit, when: has(self.limit)}
      - {book: cash, control: freeze, to: /firm, amount: 1, when: has(self.reason)}
order:
  schema: {type: object}
  keyed:
    key: [id]
    common: true
    private: {holders: [Org01, /firm]}
    moves: [{book: cash, asset: EUR, from: /firm, to: Org01, amount: /sum}]
    states: {field: status, first: [held], pending: [held], posted: [paid], steps: [{from: held, to: paid}]}
"#;

fn start_owner(cluster: &mut Cluster) {
    cluster.start_node(1);
    cluster.wait_ready(1);
    cluster.wait_agreed();
    until("the owner has checked all", || minidlt(cluster, OWNER, &["book", "check"]).0 == 0);
    until("the owner has all contents", || minidlt(cluster, OWNER, &["private", "missing"]).0 == 0);
}

#[test]
#[ignore = "full"]
fn authority_acts_while_the_node_of_the_owner_is_down() {
    let cluster = &mut Cluster::init_from(NETWORK, 2, Mode::Bft);
    cluster.change_genesis(|genesis| {
        genesis.books = yaml_serde::from_str(BOOKS).expect("books");
        genesis.record_types = yaml_serde::from_str(TYPES).expect("types");
    });
    for (file, text) in [
        ("low.json", r#"{"id": "L", "firm": "Org02", "limit": 50}"#),
        ("high.json", r#"{"id": "L", "firm": "Org02", "limit": 70}"#),
        ("freeze.json", r#"{"id": "F", "firm": "Org02", "reason": "court order"}"#),
        ("first.json", r#"{"id": "A", "firm": "Org02", "sum": 70, "status": "held"}"#),
        ("second.json", r#"{"id": "B", "firm": "Org02", "sum": 1, "status": "held"}"#),
        ("ruling.txt", "frozen"),
    ] {
        fs::write(cluster.directory.path().join(file), text).expect("written");
    }
    cluster.start_node(0);
    cluster.wait_ready(0);
    expect(cluster, AUTHORITY, "submit low.json --type notice", 0, &["1 new"]);
    expect(cluster, AUTHORITY, "submit high.json --type notice --amend", 0, &[]);

    start_owner(cluster);
    expect(cluster, OWNER, "submit first.json --type order", 0, &["1 new"]);
    cluster.stop_node(1);
    expect(cluster, AUTHORITY, "submit freeze.json --type notice --attach ruling.txt", 0, &[]);
    expect(cluster, AUTHORITY, "record cancel order A", 0, &[]);

    start_owner(cluster);
    expect(cluster, OWNER, "submit second.json --type order", 2, &["is frozen"]);
    expect(cluster, AUTHORITY, "record cancel notice F", 0, &[]);
    cluster.wait_agreed();
    expect(cluster, OWNER, "book check", 0, &["no difference"]);
    expect(cluster, OWNER, "submit second.json --type order", 0, &["1 new"]);
    cluster.stop_and_verify(1);
}

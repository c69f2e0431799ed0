//! Private books that net across parties.

use super::*;

/// As `private_books_work_as_public_ones`, which demands that the circle of trades stays open.
#[test]
#[ignore = "ci"]
fn private_books_settle_as_public_ones() {
    let mut market = Market::start(true);
    bad_rows_move_nothing(&market);
    trade(&market);
    a_refusal_tells_no_balance_and_spares_other_rows(&market);
    each_party_sees_and_checks_its_own_accounts(&market);
    a_private_type_needs_a_private_book(&market);
    an_unsent_row_holds_back_no_break(&mut market);
    market.0.kill_node(0);
    until("the keeper is missed", || {
        expect(&market.0, HARBOUR, "status", 0, &[]).contains("so the book waits")
    });
}

const TWO_KEEPER_NODES: &str = "
organisations: [Depository, Harbour, Northwind, Baltic]
nodes:
  - {organisation: Depository}
  - {organisation: Depository, roles: [peer]}
  - {organisation: Harbour, roles: [peer]}
  - {organisation: Northwind, roles: [peer]}
  - {organisation: Baltic, roles: [peer]}
users:
  - {name: admin, organisation: Depository, roles: &all [admin, submitter]}
  - {name: harbour, organisation: Harbour, roles: *all}
  - {name: northwind, organisation: Northwind, roles: *all}
  - {name: baltic, organisation: Baltic, roles: *all}
";
const BOOKS: &str = "
cash: {decimals: 0, keeper: Depository, issue: {organisation: Depository, role: admin}}
claims: {decimals: 0, keeper: Depository, assets: invoice}
";
const TYPES: &str = "
debt:
  schema: {type: object}
  keyed:
    key: [number]
    private: &private {holders: [Depository, /from, /to]}
    moves: [{book: cash, asset: USD, from: /from, to: /to, amount: /quantity}]
    states:
      field: status
      first: [open]
      posted: [settled]
      steps: [{from: open, to: settled, policy: {organisation: Depository, role: submitter}}]
invoice:
  schema: {type: object}
  keyed: {key: [number], private: *private, moves: [{book: claims, to: /to, amount: '1'}]}
sale:
  schema: {type: object}
  keyed:
    key: [number]
    private: *private
    references: {invoice: invoice}
    moves: [{book: claims, asset: /invoice, from: /from, to: /to, amount: '1'}]
";

#[test]
#[ignore = "full"]
fn ring_settles_and_asset_is_resold_without_showing_others_the_records() {
    let mut cluster = Cluster::init_from(TWO_KEEPER_NODES, 5, Mode::Bft);
    let yaml = |text| yaml_serde::from_str::<Value>(text).expect("YAML");
    cluster.change_genesis(|genesis| {
        genesis.books = serde_json::from_value(yaml(BOOKS)).expect("books");
        genesis.record_types = serde_json::from_value(yaml(TYPES)).expect("types");
    });
    cluster.start_all();
    let market = Market(cluster, true);
    // Only one of the keeper's nodes endorses, and no party need endorse a step. The others fetch
    // after the block.
    let wait_for_contents = |user| market.run(user, "book check", 0, &[]);

    market.load(
        HARBOUR,
        "debt",
        "debt-1,Harbour,Northwind,30 debt-2,Harbour,Northwind,40",
        0,
        &["2 new"],
    );
    market.load(NORTHWIND, "debt", "debt-3,Northwind,Baltic,70", 0, &["1 new"]);
    market.load(BALTIC, "debt", "debt-4,Baltic,Harbour,70", 0, &["1 new"]);
    wait_for_contents(DEPOSITORY);
    market.run(DEPOSITORY, "record step debt settled", 0, &[]);
    let debts =
        market.list("/v1/records/debt?private=true", "records", ["/key", "/content/status"]);
    assert_eq!(debts.matches("settled").count(), 4, "{debts}");
    wait_for_contents(HARBOUR);
    assert!(!market.run(HARBOUR, "record list debt", 0, &["debt-1", "debt-4"]).contains("debt-3"));

    for (user, record_type, row) in [
        (HARBOUR, "invoice", "{number: INV-1, to: Harbour}"),
        (HARBOUR, "sale", "{number: S-1, invoice: INV-1@Harbour, from: Harbour, to: Northwind}"),
        (NORTHWIND, "sale", "{number: S-2, invoice: INV-1@Harbour, from: Northwind, to: Baltic}"),
    ] {
        wait_for_contents(user);
        fs::write(market.0.directory.path().join("row.json"), yaml(row).to_string())
            .expect("written");
        market.run(user, &format!("submit row.json --type {record_type}"), 0, &["1 new"]);
    }
    wait_for_contents(DEPOSITORY);
    assert_eq!(market.holdings("claims"), "Baltic:1");
    assert!(!market.run(NORTHWIND, "record list invoice", 0, &[]).contains("INV-1"));
    for user in [DEPOSITORY, HARBOUR, NORTHWIND, BALTIC] {
        market.run(user, "book check", 0, &["no difference"]);
    }
}

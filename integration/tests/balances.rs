//! Books from the command line, with the types of the example `securities`. `manual` runs the
//! examples themselves. The scenarios run with public books, and again with private ones.

mod absence;
mod absent_owner;
mod pilots;
mod rings;

use std::{fs, thread};

use minidlt_integration::{
    Author, CBOR, Cluster, Mode,
    commands::{agree, expect},
    root, until,
};
use minidlt_protocol::types::Timestamp;
use serde_json::{Value, json};

use crate::manual::type_in;

const DEPOSITORY: &str = "admin";
const HARBOUR: &str = "harbour";
const NORTHWIND: &str = "northwind";
const BALTIC: &str = "baltic";

const NETWORK: &str = "
organisations: [Depository, Harbour, Northwind, Baltic, Regulator]
nodes: [{organisation: Depository}, {organisation: Northwind}PEERS]
users:
  - {name: admin, organisation: Depository, roles: &all [admin, nodeinvoker, policyinvoker, submitter]}
  - {name: harbour, organisation: Harbour, roles: *all GATEWAY}
  - {name: northwind, organisation: Northwind, roles: *all}
  - {name: regulator, organisation: Regulator, roles: *all, gateways: [node0]}
  - {name: baltic, organisation: Baltic, roles: *all GATEWAY}
books: {shares: SAMPLES/shares.yaml, cash: SAMPLES/cash.yaml}
record_types: {issue: SAMPLES/issue.yaml, deposit: SAMPLES/deposit.yaml, trade: SAMPLES/trade.yaml}
";
/// Only a peer of its own can hold an organisation's private records.
const PEERS: &str =
    ", {organisation: Harbour, roles: [peer]}, {organisation: Baltic, roles: [peer]}";
const OPENING: &str = "Harbour:600000 Northwind:400000";
const SETTLE: &str = "record step trade settled";

/// A network, and whether its books are private.
struct Market(Cluster, bool);

impl Market {
    /// Issues a million of DE01, and gives each firm 1,000 dollars.
    fn start(is_private: bool) -> Self {
        let samples = root().join("node/samples/securities").display().to_string();
        let (nodes, peers, gateway) =
            if is_private { (4, PEERS, "") } else { (2, "", ", gateways: [node0]") };
        let network = NETWORK
            .replace("PEERS", peers)
            .replace(" GATEWAY", gateway)
            .replace("SAMPLES", &samples);
        let mut cluster = Cluster::init_from(&network, nodes, Mode::Bft);
        let schema = json!({
            "properties": {"number": {}, "from": {}, "to": {}, "quantity": {"type": "integer"}},
        });
        let moves = json!([
            {
                "book": "shares",
                "asset": "DE01",
                "from": "/from",
                "to": "/to",
                "amount": "/quantity",
            },
        ]);
        let both =
            ["/from", "/to"].map(|field| json!({"organisation_in": field, "role": "submitter"}));
        let private = json!({"holders": ["Depository", "/from", "/to"]});
        let transfer = json!({"key": ["number"], "moves": moves, "private": private});
        let deal = json!({"key": ["number"], "common": true, "private": private});
        let types = [
            ("transfer", json!({"schema": schema, "keyed": transfer})),
            ("deal", json!({"schema": schema, "policy": {"all": both}, "keyed": deal})),
        ];
        cluster.change_genesis(|genesis| {
            for (name, file) in types {
                genesis.record_types.insert(
                    name.parse().expect("a name"),
                    serde_json::from_value(file).expect(name),
                );
            }
            for rules in genesis.record_types.values_mut().filter_map(|one| one.keyed.as_mut()) {
                rules.key.truncate(1);
                rules.private.iter_mut().for_each(|private| private.readers.clear());
                rules.private.take_if(|_| !is_private);
            }
            genesis.books.values_mut().for_each(|book| drop(book.keeper.take_if(|_| !is_private)));
        });
        cluster.start_all();
        let market = Self(cluster, is_private);
        market.load(
            DEPOSITORY,
            "issue",
            "I-1,DE01,Harbour,600000 I-2,DE01,Northwind,400000",
            0,
            &["2 new"],
        );
        market.load(
            NORTHWIND,
            "deposit",
            "D-1,Harbour,1000 D-2,Northwind,1000 D-3,Baltic,1000",
            0,
            &["3 new"],
        );
        market
    }

    /// Marks each place where the two kinds of book differ.
    fn either<T>(&self, public: T, private: T) -> T {
        if self.1 { private } else { public }
    }

    fn catch_up(&self) {
        self.0.wait_agreed();
    }

    #[track_caller]
    fn run(&self, user: &str, line: &str, code: i32, parts: &[&str]) -> String {
        self.catch_up();
        expect(&self.0, user, line, code, parts)
    }

    /// Writes rows that are separated by spaces, and returns the command that loads them.
    fn sheet(&self, user: &str, record_type: &str, rows: &str) -> String {
        let (heading, shared) = match record_type {
            "issue" => ("number,isin,account,quantity", ""),
            "deposit" => ("number,account,amount", ""),
            "trade" => {
                ("reference,seller,buyer,quantity,price,total,isin,date", ",DE01,2025-03-03")
            }
            _ => ("number,from,to,quantity", ""),
        };
        let rows: String = rows.split_whitespace().map(|row| format!("{row}{shared}\n")).collect();
        fs::write(
            self.0.directory.path().join(format!("{user}.csv")),
            format!("{heading}\n{rows}"),
        )
        .expect("written");
        format!("submit {user}.csv --type {record_type}")
    }

    #[track_caller]
    fn load(&self, user: &str, record_type: &str, rows: &str, code: i32, parts: &[&str]) {
        self.run(user, &self.sheet(user, record_type, rows), code, parts);
    }

    /// Two firms load the same rows at once, each through its own node.
    fn load_at_once(&self, record_type: &str, rows: &str, flags: &str) {
        self.catch_up();
        thread::scope(|scope| {
            for user in [HARBOUR, NORTHWIND] {
                scope.spawn(move || {
                    expect(&self.0, user, &(self.sheet(user, record_type, rows) + flags), 0, &[])
                });
            }
        });
    }

    /// The items of a list, each as two of its values.
    fn list(&self, path: &str, member: &str, pointers: [&str; 2]) -> String {
        self.catch_up();
        let page = self.0.get(0, path);
        let pair = |item: &Value| {
            pointers.map(|pointer| item.pointer(pointer).expect(pointer).to_string()).join(":")
        };
        page[member]
            .as_array()
            .expect(member)
            .iter()
            .map(pair)
            .collect::<Vec<_>>()
            .join(" ")
            .replace('"', "")
    }

    fn holdings(&self, book: &str) -> String {
        self.list(&format!("/v1/books/{book}/balances"), "balances", ["/account", "/balance"])
    }

    fn trades(&self) -> String {
        self.list("/v1/records/trade?private=true", "records", ["/key", "/content/status"])
    }

    fn wait_proposals(&self, count: usize) {
        let has_them =
            |user| self.run(user, "proposals list", 0, &[]).matches("  until ").count() == count;
        until("both firms see the open proposals", || {
            [HARBOUR, NORTHWIND].into_iter().all(has_them)
        });
    }
}

#[test]
fn trades_match_and_settle_as_far_as_they_are_covered() {
    let mut market = Market::start(false);
    trade(&market);
    assert!(market.0.stop_and_verify(0).contains("balances recomputed"));
}

fn trade(market: &Market) {
    rows_match_in_either_order_and_at_once(market);
    a_break_is_shown_to_both_and_corrected(market);
    agreed_terms_bind_both(market);
    a_run_settles_chains_and_circles(market);
    a_signed_proposal_does_not_wait_for_funds(market);
    proposing_what_waits_signs_it(market);
}

fn rows_match_in_either_order_and_at_once(market: &Market) {
    let [first, second, third] =
        [1, 2, 3].map(|number| format!("A-{number},Harbour,Northwind,10,0.1,1"));
    market.load(BALTIC, "trade", &first, 2, &["only a party can create it"]);
    market.load(HARBOUR, "trade", &first, 0, &["1 new", "1 unmatched"]);
    market.load(HARBOUR, "trade", &first, 0, &["1 unchanged", "1 unmatched"]);
    market.load(NORTHWIND, "trade", &format!("{first} {second}"), 0, &["1 new", "1 matched"]);
    assert!(!market.run(HARBOUR, "record list trade --unmatched", 0, &["A-2"]).contains("A-1"));
    market.load(HARBOUR, "trade", &format!("{first} {second}"), 0, &["1 unchanged", "1 matched"]);
    market.load_at_once("trade", &third, "");
    assert_eq!(market.trades(), "A-1:matched A-2:matched A-3:matched");
}

fn a_break_is_shown_to_both_and_corrected(market: &Market) {
    let right = "A-4,Harbour,Northwind,70,0.1,7";
    market.load(HARBOUR, "trade", "A-4,Harbour,Northwind,700,0.1,70", 0, &["1 new"]);
    (0..2).for_each(|_| market.load(NORTHWIND, "trade", right, 0, &["1 break"]));
    market.wait_proposals(1);
    for user in [HARBOUR, NORTHWIND] {
        market.run(
            user,
            "proposals list --breaks",
            0,
            &["A-4", "quantity 700 → 70", "total 70 → 7"],
        );
    }
    market.load(HARBOUR, "trade", right, 0, &["1 signed"]);
    assert!(market.trades().ends_with("A-4:matched"));
}

fn an_unsent_row_holds_back_no_break(market: &mut Market) {
    market.load(HARBOUR, "trade", "U-1,Harbour,Northwind,700,0.1,70", 0, &["1 new"]);
    market.0.kill_node(3);
    let rows = "U-1,Harbour,Northwind,70,0.1,7 U-2,Baltic,Northwind,70,0.1,7";
    market.load(NORTHWIND, "trade", rows, 1, &["not sent"]);
    market.run(NORTHWIND, "proposals list --breaks", 0, &["U-1"]);
}

fn agreed_terms_bind_both(market: &Market) {
    market.run(HARBOUR, "record cancel trade A-1", 1, &["submitter of Northwind"]);
    market.run(HARBOUR, "record set trade A-1 price=9 total=90", 1, &["submitter of Northwind"]);
    market.run(
        DEPOSITORY,
        "record set trade A-1 status=settled price=9 total=90",
        1,
        &["submitter of "],
    );
    market.run(HARBOUR, SETTLE, 1, &["submitter of Depository", "have them take the step"]);
    market.run(DEPOSITORY, "record step trade setled", 1, &["its steps lead to", "settled"]);
    market.run(DEPOSITORY, &format!("{SETTLE} --check"), 0, &[]);
    assert_eq!(market.holdings("shares"), OPENING);
    market.run(DEPOSITORY, &format!("{SETTLE} --where quantity:gt:10"), 0, &[]);
    assert_eq!(market.trades(), "A-1:matched A-2:matched A-3:matched A-4:settled");
    market.run(DEPOSITORY, SETTLE, 0, &[]);
    market.run(HARBOUR, "record cancel trade A-1", 1, &["submitter of Northwind"]);
    assert_eq!(market.holdings("shares"), "Harbour:599900 Northwind:400100");
}

fn a_run_settles_chains_and_circles(market: &Market) {
    // B-1 sells what B-2 brings. No trade of the circle C is covered alone, in shares or in cash.
    let rows = "B-1,Baltic,Northwind,100,2,200 B-2,Harbour,Baltic,100,1,100 X-1,Harbour,Northwind,9000000,0.00001,90
        C-1,Harbour,Northwind,700000,1,700000 C-2,Northwind,Baltic,700000,1,700000 C-3,Baltic,Harbour,700000,1,700000";
    for user in [HARBOUR, NORTHWIND, BALTIC] {
        let own: Vec<_> =
            rows.split_whitespace().filter(|row| row.to_lowercase().contains(user)).collect();
        market.load(user, "trade", &own.join(" "), 0, &[]);
    }
    for _ in 0..2 {
        market.run(
            DEPOSITORY,
            SETTLE,
            1,
            &["X-1", "Harbour has 599800 of DE01 available", "needs 9000000"],
        );
        assert_eq!(market.trades().matches("settled").count(), 9);
        assert_eq!(market.holdings("shares"), "Harbour:599800 Northwind:400200");
        assert_eq!(market.holdings("cash"), "Baltic:1100 Harbour:1110 Northwind:790");
    }
}

fn a_signed_proposal_does_not_wait_for_funds(market: &Market) {
    let request =
        market.sheet(NORTHWIND, "transfer", "M-1,Harbour,Northwind,599800") + " --propose";
    market.run(NORTHWIND, &request, 0, &["submitter of Harbour"]);
    market.load(HARBOUR, "transfer", "M-2,Harbour,Baltic,1", 0, &["1 new"]);
    market.wait_proposals(1);
    let id =
        market.0.get(0, "/v1/proposals")["proposals"][0]["id"].as_str().expect("an id").to_owned();
    let cause = market.either("Harbour has 599799", "the keeper of its books, refused it");
    market.run(
        HARBOUR,
        &format!("proposals sign {id}"),
        1,
        &["Harbour pays 599,800 of DE01", cause],
    );
    market.wait_proposals(0);
    market.load(BALTIC, "transfer", "M-3,Baltic,Harbour,1", 0, &["1 new"]);
    assert_eq!(market.holdings("shares"), "Harbour:599800 Northwind:400200");
}

fn proposing_what_waits_signs_it(market: &Market) {
    let deals = || market.list("/v1/records/deal?private=true", "records", ["/key", "/revision"]);
    for (waiting, user) in [HARBOUR, NORTHWIND].into_iter().enumerate() {
        market.wait_proposals(waiting);
        market.run(
            user,
            &(market.sheet(user, "deal", "P-1,Harbour,Northwind,5") + " --propose"),
            0,
            &[],
        );
    }
    assert_eq!(deals(), "P-1:1");
    market.load_at_once("deal", "P-2,Harbour,Northwind,5", " --propose");
    until("one of the two proposals is committed", || deals() == "P-1:1 P-2:1");
}

fn a_refusal_tells_no_balance_and_spares_other_rows(market: &Market) {
    // The buyer's row pays at once, so only the keeper can tell that the seller is short.
    let file = "{schema: {properties: {number: {}, from: {}, to: {}, quantity: {type: integer}, status: {}}},
        key: [number], common: true, private: {holders: [Depository, /from, /to]},
        moves: [{book: shares, asset: DE01, from: /from, to: /to, amount: /quantity}],
        states: {field: status, first: [open], posted: [done], steps: [{from: open, to: done, match: true}]}}";
    fs::write(market.0.directory.path().join("sale.yaml"), file).expect("written");
    agree(
        &market.0,
        0,
        &["record-type", "set", "sale", "--from", "sale.yaml"],
        DEPOSITORY,
        &[HARBOUR, NORTHWIND],
    );
    let rows = "S-1,Harbour/desk,Baltic,7 S-2,Harbour/desk,Baltic,9000 S-3,Harbour/desk,Baltic,3";
    market.load(
        HARBOUR,
        "transfer",
        "M-4,Harbour/desk,Baltic,1 M-5,Harbour,Harbour/desk,4322",
        0,
        &["2 new"],
    );
    market.load(HARBOUR, "sale", rows, 0, &["3 new"]);
    let load = market.sheet(BALTIC, "sale", rows);
    assert!(
        type_in(&market.0, "minidlt record-type check sale.yaml baltic.csv")
            .contains("3 records fit")
    );
    for counts in ["2 matched", "2 unchanged"] {
        let said = market.run(
            BALTIC,
            &load,
            1,
            &[counts, "1 record", "refused (line 3)", "the keeper of its books"],
        );

        // A transaction's id has 64 digits, and may begin like the balance.
        let is_balance = |word: &str| word.starts_with("43") && word.len() < 64;
        assert!(!said.contains("available") && !said.split(' ').any(is_balance), "{said}");
    }
    market.run(
        BALTIC,
        "record step sale done",
        1,
        &["sale S-2: the keeper of its books refused it"],
    );
    market.run(
        HARBOUR,
        "record set transfer M-5 quantity=4321",
        0,
        &["Harbour/desk pays 1 of DE01"],
    );
    assert_eq!(
        market.holdings("shares"),
        "Baltic:11 Harbour:595479 Harbour/desk:4310 Northwind:400200"
    );
}

fn each_party_sees_and_checks_its_own_accounts(market: &Market) {
    assert!(
        !market
            .run(BALTIC, "balance list shares", 0, &["only the accounts of Baltic", "11"])
            .contains("Harbour")
    );
    market.run(
        BALTIC,
        "balance history shares --asset DE01",
        0,
        &["closing balance", "Harbour/desk"],
    );
    market.run(
        BALTIC,
        "balance history shares --asset DE01 --account Harbour",
        1,
        &["ask its keeper Depository"],
    );
    market.run(BALTIC, "balance proof cash --asset USD --out own.proof", 0, &["1,100"]);
    let verified =
        type_in(&market.0, "minidlt verify-receipt own.proof --genesis network/genesis.yaml");
    assert!(verified.contains("its keeper Depository vouches"), "{verified}");
    market.run(
        BALTIC,
        "book check",
        0,
        &["cash: checked only the accounts of Baltic", "no difference"],
    );
    market.run(
        DEPOSITORY,
        "book check shares",
        0,
        &["shares: checked the whole book", "no difference"],
    );
    market.run(DEPOSITORY, "book check bonds", 1, &["no private book bonds"]);
    market.run(BALTIC, "book list", 0, &["keeper Depository"]);
    market.run(
        BALTIC,
        "transactions --newest",
        0,
        &["decide  the next 1 transaction: 0 accepted, 1 refused"],
    );
    market.run(
        HARBOUR,
        "organisation remove Baltic --out remove.json",
        0,
        &["the private book shares"],
    );
    market.run(
        HARBOUR,
        "organisation remove Depository --out keeper.json",
        0,
        &["Depository keeps book cash"],
    );
}

fn a_private_type_needs_a_private_book(market: &Market) {
    let write = |name: &str, text: &str| {
        fs::write(market.0.directory.path().join(name), text).expect("written")
    };
    write("points.yaml", "{decimals: 0, issue: {organisation: Depository, role: admin}}");
    agree(
        &market.0,
        0,
        &["book", "set", "points", "--from", "points.yaml"],
        DEPOSITORY,
        &[HARBOUR, NORTHWIND],
    );
    write(
        "gift.yaml",
        "{schema: {properties: {id: {}}}, key: [id], private: {holders: [Depository, Baltic]},
        moves: [{book: points, asset: A, to: Baltic, amount: 1}]}",
    );
    market.run(
        DEPOSITORY,
        "record-type set gift --from gift.yaml --propose",
        2,
        &["all members read book 'points'"],
    );
}

#[test]
#[ignore = "full"]
fn balances_withstand_bad_input_and_the_loss_of_all_nodes() {
    let mut market = Market::start(false);
    bad_rows_move_nothing(&market);
    the_gateway_refuses_what_a_client_did_not_check(&market);
    let issue = market.0.get(0, "/v1/records/issue/I-1@Depository");
    let issued: Timestamp = serde_json::from_value(issue["created"].clone()).expect("a time");
    // The second row funds the first.
    market.load(
        HARBOUR,
        "transfer",
        "M-1,Harbour/desk,Baltic,50 M-2,Harbour,Harbour/desk,50",
        0,
        &["2 new"],
    );
    let check = |market: &Market, file: &str| {
        assert_eq!(market.holdings("shares"), "Baltic:50 Harbour:599950 Northwind:400000");
        let prove = format!(
            "balance proof shares --account Harbour --asset DE01 --at {issued} --out {file}.proof"
        );
        market.run(NORTHWIND, &prove, 0, &[]);
    };
    check(&market, "first");
    restore_from_an_archive(&mut market);
    check(&market, "restored");
    recover(&mut market.0);
    check(&market, "recovered");
    market.load(BALTIC, "transfer", "M-3,Baltic,Harbour,20", 0, &["1 new"]);
    a_removed_organisation_is_frozen(&market);

    (0..2).for_each(|node| drop(market.0.stop_and_verify(node)));
    let verify =
        "for file in *.proof; do minidlt verify-receipt $file --genesis network/genesis.yaml; done";
    let printed = type_in(&market.0, verify);
    assert_eq!(
        printed.matches("ok: Harbour had 600,000 of DE01 in book shares at ").count(),
        3,
        "{printed}"
    );
}

fn bad_rows_move_nothing(market: &Market) {
    for (row, cause) in [
        ("Northwind,9000000", "of DE01 available in book 'shares', and needs 9000000"),
        ("Northwind,600000", "Harbour has 599999 of DE01"),
        ("Northwind,-5", "zero or more"),
        ("Nortwind,5", market.either("Nortwind belongs to no current member", "Nortwind")),
        (",5", "/to, which is missing or empty"),
    ] {
        market.load(
            HARBOUR,
            "transfer",
            &format!("M-1,Harbour,Baltic,1 M-2,Harbour,{row}"),
            2,
            &["line 3", cause],
        );
    }
    market.load(NORTHWIND, "deposit", "D-4,Baltic,0.0001", 2, &["line 2", "allows 2 decimals"]);
    market.load(HARBOUR, "issue", "I-3,DE01,Harbour,5", 1, &["admin of Depository"]);
    market.load(DEPOSITORY, "transfer", "M-1,Harbour,Depository,5", 1, &["submitter of Harbour"]);
    market.run(DEPOSITORY, "record cancel issue I-1", 1, &["submitter of Harbour"]);
    market.run(HARBOUR, "balance list bonds", 1, &["bonds"]);
    let file = "{schema: {properties: {id: {}}}, key: [id], moves: [{book: bonds, asset: A, to: \
                Baltic, amount: 1}]}";
    fs::write(market.0.directory.path().join("gift.yaml"), file).expect("written");
    market.run(
        DEPOSITORY,
        "record-type set gift --from gift.yaml --propose",
        2,
        &["'bonds', which does not exist"],
    );
    assert_eq!(market.holdings("shares"), OPENING);
}

fn the_gateway_refuses_what_a_client_did_not_check(market: &Market) {
    let author = Author::of(&market.0, HARBOUR);
    let edit = |number: &str, from: &str, quantity: Value| {
        let content =
            json!({"number": number, "from": from, "to": "Harbour/desk", "quantity": quantity});
        json!({
            "type": "transfer",
            "content": content,
            "consent": {"after": {"terms": 0, "parties": ["Harbour"]}},
        })
    };
    for (from, quantity, kind) in [
        ("Harbour", json!(9_000_000), "shortfall"),
        ("Harbour", json!(-1), "bad-move"),
        ("Harbour", json!(1e40), "bad-move"),
        ("Northwind", json!(1), "bad-consent"),
    ] {
        let edits = [edit("M-1", "Harbour", json!(1)), edit("M-2", from, quantity)];
        let signed = author.sign(&author.body_of(1, &json!({"revise": edits})));
        let answer = market.0.post(0, HARBOUR, "?wait=committed", CBOR, &signed);
        assert_eq!(answer.problem(), kind, "{answer:?}");
    }
    assert_eq!(market.holdings("shares"), OPENING);
}

fn restore_from_an_archive(market: &mut Market) {
    let next = (market.0.wait_agreed() + 1).to_string();
    market.run(DEPOSITORY, "archive backup", 0, &[]);
    (0..2).for_each(|node| market.0.kill_node(node));
    type_in(
        &market.0,
        "for node in network/node?; do rm -r $node/data; minidlt restore $node --from backup --public-only; done",
    );
    (0..2).for_each(|node| market.0.start_node_with(node, &["--vote-from", &next]));
    (0..2).for_each(|node| market.0.wait_ready(node));
}

fn recover(cluster: &mut Cluster) {
    let last = cluster.wait_agreed();
    (0..2).for_each(|node| cluster.kill_node(node));
    let script = "from='--from network/node0/data/ledger'
        minidlt recover create $from --genesis network/genesis.yaml --out recovery.yaml
        for user in admin harbour northwind; do minidlt recover sign recovery.yaml $from --as network/users/$user; done
        mv recovery.yaml network/genesis.yaml
        for node in network/node?; do minidlt restore $node --from $node/data/ledger; done";
    type_in(cluster, script);
    cluster.start_all();
    until("the successor decides a block", || cluster.height(0) > last);
}

fn a_removed_organisation_is_frozen(market: &Market) {
    market.run(
        DEPOSITORY,
        "organisation remove Baltic --out remove.json",
        0,
        &["frozen", "Baltic: 30 of DE01"],
    );
    for user in [HARBOUR, NORTHWIND] {
        market.run(user, "endorse remove.json", 0, &[]);
    }
    market.run(DEPOSITORY, "send remove.json", 0, &[]);
    market.load(HARBOUR, "transfer", "M-4,Harbour,Baltic,1", 2, &["no current member"]);
    assert_eq!(market.holdings("shares"), "Baltic:30 Harbour:599970 Northwind:400000");
}

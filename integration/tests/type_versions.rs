//! A type gets other moves, steps and references while records are open, in a public and in a
//! private book.

use std::fs;

use minidlt_integration::{
    Cluster, Mode,
    commands::{agree, done, expect},
    until,
};
use serde_json::{Value, json};

use crate::webhooks::{Receiver, configure, deliver};

const BANK: &str = "admin";
const SHOP: &str = "shop";
const NETWORK: &str = "
organisations: [Bank, Shop]
nodes: [{organisation: Bank}, {organisation: Shop}]
users:
  - {name: admin, organisation: Bank, roles: &all [admin, nodeinvoker, policyinvoker, submitter]}
  - {name: shop, organisation: Shop, roles: *all}
";

struct Market {
    cluster: Cluster,
    is_private: bool,
}

impl Market {
    fn start(is_private: bool) -> Self {
        let mut cluster = Cluster::init_from(NETWORK, 2, Mode::Bft);
        cluster.start_all();
        let market = Self { cluster, is_private };
        let keeper = is_private.then_some("Bank");
        let book = json!({
            "decimals": 0,
            "issue": {"organisation": "Bank", "role": "admin"},
            "keeper": keeper,
        });
        market.write("cash.yaml", &book.to_string());
        market.agree("book set cash --from cash.yaml");
        let issue = json!({"book": "cash", "asset": "EUR", "to": "Shop", "amount": "100"});
        market.define("deposit", json!({"schema": {"properties": {"id": {}}}, "moves": [issue]}));
        market.define(
            "delivery",
            json!({"schema": {"properties": {"id": {}, "kg": {"type": "integer"}}}}),
        );
        market.define("order", first_order());
        market.load(BANK, "deposit", "id D");
        market
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.cluster.directory.path().join(name), text).expect("written");
    }

    fn agree(&self, line: &str) {
        agree(&self.cluster, 0, &line.split(' ').collect::<Vec<_>>(), BANK, &[SHOP]);
    }

    fn define(&self, name: &str, mut definition: Value) {
        definition["key"] = json!(["id"]);
        if self.is_private {
            definition["private"] = json!({"holders": ["Bank", "Shop"]});
        }
        self.write("type.yaml", &definition.to_string());
        self.agree(&format!("record-type set {name} --from type.yaml"));
    }

    #[track_caller]
    fn run(&self, user: &str, line: &str, code: i32, parts: &[&str]) -> String {
        self.cluster.wait_agreed();
        expect(&self.cluster, user, line, code, parts)
    }

    /// Loads rows that are separated by spaces.
    #[track_caller]
    fn load(&self, user: &str, type_and_flags: &str, rows: &str) {
        self.write("rows.csv", &rows.replace(' ', "\n"));
        self.run(user, &format!("submit rows.csv --type {type_and_flags}"), 0, &[]);
    }

    fn sql(&self, query: &str) -> String {
        done(&self.cluster, BANK, &["sql", "--private", "--format", "csv", query])
    }
}

/// The shop reserves an amount, which the bank collects against a delivery.
fn first_order() -> Value {
    let [bank, shop] =
        ["Bank", "Shop"].map(|name| json!({"organisation": name, "role": "submitter"}));
    let checks = json!([{"rule": "refs.delivery.kg > 0"}]);
    let step = json!({
        "from": "open",
        "to": "paid",
        "policy": bank,
        "fields": ["delivery"],
        "checks": checks,
    });
    json!({
        "schema": {
            "properties": {
                "id": {},
                "amount": {"type": "integer"},
                "delivery": {"type": "string"},
                "status": {},
            },
        },
        "amend": {"all": [bank, shop]},
        "cancel": shop,
        "references": {"delivery": "delivery"},
        "moves": [
            {"book": "cash", "asset": "EUR", "from": "Shop", "to": "Bank", "amount": "/amount"},
        ],
        "states": {
            "field": "status",
            "first": ["open"],
            "pending": ["open"],
            "posted": ["paid"],
            "steps": [step],
        },
    })
}

/// It has a fee, another step, and no delivery.
fn second_order() -> Value {
    let mut order = first_order();
    let fields =
        json!({"id": {}, "amount": {"type": "integer"}, "fee": {"type": "integer"}, "status": {}});
    order["schema"] =
        json!({"properties": fields, "required": ["fee"], "additionalProperties": false});
    order["references"] = json!({});
    let fee = json!({
        "book": "cash",
        "asset": "EUR",
        "from": "Shop",
        "to": "Bank/fees",
        "amount": "/fee",
    });
    order["moves"] = json!([order["moves"][0], fee]);
    order["states"]["posted"] = json!(["settled"]);
    order["states"]["steps"] =
        json!([{"from": "open", "to": "settled", "policy": order["amend"]["all"][0]}]);
    order
}

#[test]
#[ignore = "full"]
fn public_records_keep_their_version_until_they_are_upgraded() {
    change_the_type(Market::start(false));
}

#[test]
#[ignore = "full"]
fn private_records_keep_their_version_until_they_are_upgraded() {
    change_the_type(Market::start(true));
}

#[test]
#[ignore = "full"]
fn author_and_signers_see_the_same_plan_until_it_is_overtaken() {
    let market = Market::start(false);
    market.load(BANK, "delivery", "id,kg A,1 B,9");
    market.load(SHOP, "order", "id,amount A,10");
    market.run(BANK, "app export shop", 0, &[]);
    let delivery = json!({
        "schema": {
            "properties": {"id": {}, "kg": {"type": "integer", "minimum": 5}, "deposit": {}},
        },
        "key": ["id"],
        "references": {"deposit": "deposit"},
    });
    market.write("shop/types/delivery.yaml", &delivery.to_string());
    let issue = json!({"book": "cash", "asset": "EUR", "to": "Shop", "amount": "200"});
    let deposit = json!({"schema": {"properties": {"id": {}}}, "key": ["id"], "moves": [issue]});
    market.write("shop/types/deposit.yaml", &deposit.to_string());
    let plan = [
        "record-type/deposit:\n  move 1, amount: now 100; afterwards 200\n",
        "  schema at /properties/kg/minimum: now nothing; afterwards 5\n",
        "record type delivery: records that have 'deposit' already get its links only when they \
         are amended",
        "record type delivery: 1 of 2 open records that you can see would no longer fit",
        "2 open records keep their version",
        "record type order: this makes version 1, because its checks depend on delivery",
    ];
    market.run(BANK, "app apply shop --out plan.json", 0, &plan);
    market.run(SHOP, "endorse plan.json", 0, &plan);
    market.run(BANK, "app apply shop --propose", 0, &plan);
    let listed = market.run(
        BANK,
        "proposals list",
        0,
        &["record type delivery, record type deposit, to be set"],
    );
    let show = format!("proposals show {}", &listed[..64]);
    market.run(BANK, &show, 0, &plan);

    market.run(BANK, "app apply shop --out rival.json", 0, &[]);
    market.run(BANK, "send plan.json", 0, &[]);
    market.run(
        BANK,
        &format!("{show} --ended"),
        0,
        &["record-type/delivery has revision 1 by now"],
    );
    market.run(
        SHOP,
        "endorse rival.json",
        0,
        &["record-type/deposit was set by another change first"],
    );
    market.run(SHOP, "record-type history deposit", 0, &["set_definitions"]);
}

fn change_the_type(mut market: Market) {
    market.load(SHOP, "order", "id,amount A,10 B,20 C,30");
    market.define("order", second_order());
    market.define(
        "delivery",
        json!({
            "schema": {"properties": {"id": {}, "tons": {"type": "integer"}}, "required": ["tons"]},
        }),
    );
    // The copy for SQL, too, must find the earlier versions when it continues.
    market.sql("select 1");
    market.cluster.stop_node(0);
    market.cluster.start_node(0);
    market.cluster.wait_ready(0);

    old_records_take_their_own_steps(&market);
    the_parties_upgrade_by_agreement(&market);
    suspension_leaves_open_records(&market);
    followers_compute_the_same(&market);
    market.cluster.stop_and_verify(0);
}

fn old_records_take_their_own_steps(market: &Market) {
    market.run(SHOP, "record show order A", 0, &["type version 0 (current: 1)"]);
    market.run(SHOP, "record-type show order --version 0", 0, &["refs.delivery.kg"]);
    market.run(
        SHOP,
        "record-type show order --version 2",
        1,
        &["no version 2; its current one is 1"],
    );
    market.load(BANK, "delivery --type-version 0", "id,kg X,5");
    market.run(BANK, "record set delivery X kg=6", 0, &[]);
    market.run(BANK, "record step order settled", 0, &["0 records settled"]);
    market.run(
        BANK,
        "record step order paid delivery=X@Bank --where id:eq:A",
        0,
        &["Bank receives 10", "1 record paid"],
    );
    market.run(BANK, "record links delivery X", 0, &["order A@Shop"]);
    market.load(SHOP, "order", "id,amount A,10 B,20 C,30");
}

fn the_parties_upgrade_by_agreement(market: &Market) {
    market.run(
        BANK,
        "record upgrade order",
        1,
        &["order B@Shop", "fee", "2 records cannot be upgraded", "--set"],
    );
    let upgrade = "record upgrade order --where amount:le:20 --set fee=2";
    market.run(
        SHOP,
        &format!("{upgrade} --check"),
        0,
        &["Shop reserves 2", "Shop pays 22", "1 proposed"],
    );
    let said = market.run(BANK, upgrade, 0, &["0 upgraded, 1 proposed"]);
    let id = said.lines().find_map(|line| line.strip_prefix("proposal ")).expect("an id");
    market.run(BANK, upgrade, 0, &[id]);
    until("the shop is asked", || market.run(SHOP, "proposals list", 0, &[]).contains(&id[..8]));
    market.run(
        SHOP,
        &format!("proposals show {id}"),
        0,
        &["from version 0 to 1", "Shop reserves 2", "Shop pays 22"],
    );
    market.run(SHOP, upgrade, 0, &["0 proposed, 1 signed"]);
    market.run(SHOP, "record history order B", 0, &["upgraded to type version 1"]);
    market.run(
        BANK,
        "record upgrade delivery --set tons=1 --set kg=",
        0,
        &["1 upgraded", "versions of type order"],
    );
    market.run(BANK, "record list delivery", 0, &[r#"type version 1  {"id":"X","tons":1}"#]);
}

fn suspension_leaves_open_records(market: &Market) {
    market.run(BANK, "record-type suspend order", 1, &["use --propose"]);
    market.run(
        BANK,
        "record-type suspend order --out suspend.json",
        0,
        &["can still take their steps"],
    );
    market.agree("record-type suspend order");
    market.run(BANK, "record step order settled", 0, &["Bank/fees receives 2", "1 record settled"]);
    market.run(SHOP, "record cancel order C", 0, &["Shop releases 30"]);
}

fn followers_compute_the_same(market: &Market) {
    let balances = ["Bank,EUR,30,0", "Bank/fees,EUR,2,0", "Shop,EUR,68,0"];
    market.run(BANK, "balance list cash --format csv", 0, &balances);
    let copied = market.sql("select account, asset, balance, reserved from ledger_balances");
    assert!(balances.iter().all(|balance| copied.contains(balance)), "{copied}");
    let links = if market.is_private {
        "select mentions from ledger_private"
    } else {
        "select field from ledger_references"
    };
    assert!(market.sql(links).contains("delivery"));
    if market.is_private {
        market.run(BANK, "book check cash", 0, &["no difference"]);
    }

    let mut receiver = Receiver::in_python(0);
    configure(
        &market.cluster,
        &[("moves", receiver.port, "events: [{event: balance, private: true}]")],
    );
    let _sender = deliver(&market.cluster, BANK, &[]);
    let events = receiver.first(8, "moves");
    let transfers = events
        .iter()
        .flat_map(|event| event["body"]["data"]["transfers"].as_array().expect("transfers"));
    let reserved = Value::from_iter(transfers.map(|transfer| transfer["reserved"].clone()));
    assert_eq!(reserved, json!(["0", "10", "20", "30", "-10", "2", "-20", "-2", "-30"]));
}

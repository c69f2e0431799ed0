//! An application changes in its second year. Its first definitions are from rules 5. The simulator
//! has the variety.

use std::fs;

use minidlt_integration::{Cluster, Mode, commands::expect, until};
use minidlt_protocol::types::RulesVersion;
use serde_json::{Value, json};

const BANK: &str = "admin";
const ALDER: &str = "alder";
const BIRCH: &str = "birch";

/// The bank alone changes types and rules.
const NETWORK: &str = "
organisations: [Bank, Alder, Birch]
nodes: [{organisation: Bank}]
hosted: [{organisation: Alder, host: Bank}, {organisation: Birch, host: Bank}]
users:
  - {name: admin, organisation: Bank, roles: &all [admin, nodeinvoker, policyinvoker, submitter]}
  - {name: alder, organisation: Alder, roles: *all}
  - {name: birch, organisation: Birch, roles: *all}
policies: {policies: {organisation: Bank, role: admin}}
";

struct Firms(Cluster);

impl Firms {
    fn start() -> Self {
        let mut cluster = Cluster::init_from(NETWORK, 1, Mode::Bft);
        cluster.change_genesis(|genesis| genesis.rules = RulesVersion::FIFTH);
        cluster.start_all();

        let firms = Self(cluster);
        let issue = json!({"organisation": "Bank", "role": "admin"});
        firms.write("cash.yaml", json!({"decimals": 0, "keeper": "Bank", "issue": issue}));
        firms.run(BANK, "book set cash --from cash.yaml", 0, &[]);
        firms.set("receipt", json!({"schema": {}, "key": ["id"], "common": true}), "");
        firms.set("order", order_type(), "");
        firms
    }

    #[track_caller]
    fn run(&self, user: &str, line: &str, code: i32, parts: &[&str]) -> String {
        self.0.wait_agreed();
        expect(&self.0, user, line, code, parts)
    }

    fn write(&self, file: &str, text: impl ToString) {
        fs::write(self.0.directory.path().join(file), text.to_string()).unwrap();
    }

    #[track_caller]
    fn set(&self, name: &str, definition: Value, flags: &str) -> String {
        self.write(&format!("{name}.yaml"), definition);
        self.run(BANK, &format!("record-type set {name} --from {name}.yaml{flags}"), 0, &[])
    }

    fn order(&self, amount: u64, flags: &str, parts: &[&str]) {
        self.write("order.json", json!({"id": "O-1", "from": "Alder", "amount": amount}));
        self.run(ALDER, &format!("submit order.json --type order{flags}"), 0, parts);
    }
}

fn order_type() -> Value {
    let text = json!({"type": "string"});
    let fields = json!({"id": text, "from": text, "status": text, "receipt": text, "amount": {}});
    let step = json!({"from": "open", "to": "done", "fields": ["receipt"]});
    json!({
        "schema": {"properties": fields, "additionalProperties": false},
        "key": ["id"],
        "private": {"holders": ["Bank", "/from"]},
        "references": {"receipt": "receipt"},
        "states": {"field": "status", "first": ["open"], "posted": ["done"], "steps": [step]},
        "moves": [{"book": "cash", "asset": "EUR", "from": "/from", "to": "Bank", "amount": "/amount"}],
    })
}

#[test]
fn application_changes_in_its_second_year() {
    let mut firms = Firms::start();
    adopt_newest_rules(&mut firms);

    let mut order = order_type();
    firms.order(50, "", &["1 new"]);

    // An optional field does not stop a correction.
    order["schema"]["properties"]["remark"] = json!({"type": "string"});
    firms.set("order", order.clone(), "");
    firms.order(60, " --amend", &["1 amended"]);
    firms.run(ALDER, "record show order O-1 --json", 0, &[r#""terms":1"#]);

    order["schema"]["properties"]["colour"] = json!({"type": "string"});
    firms.set("order", order.clone(), "");
    firms.run(ALDER, "record set order O-1 colour=red", 0, &[]);
    firms.run(ALDER, "record show order O-1 --json", 0, &[r#""terms":2"#]);

    add_approver(&firms, &mut order);
    add_holder(&firms, order);
}

/// The node and a mirror must know the pinned links without having seen the adoption themselves.
fn adopt_newest_rules(firms: &mut Firms) {
    let newest = RulesVersion::LATEST.get();
    let adopt = format!("rules adopt {newest}");
    firms.run(BANK, &adopt, 0, &["type receipt can then no longer be suspended"]);
    until("they are in force", || firms.0.get(0, "/v1/status")["rules"]["version"] == newest);
    firms.run(BANK, "mirror --to copy.sqlite --once --public-only", 0, &[]);

    assert_eq!(firms.0.stop_node(0), 0);
    firms.0.start_all();
    firms.run(BANK, "record-type suspend receipt", 1, &["must stay active"]);
    firms.write(
        "cash.yaml",
        json!({
            "decimals": 0,
            "keeper": "Bank",
            "issue": {"organisation": "Bank", "role": "admin"},
            "unit": "€",
        }),
    );
    firms.run(BANK, "book set cash --from cash.yaml", 0, &[]);
    firms.run(ALDER, "book list", 0, &["unit €"]);
}

fn add_approver(firms: &Firms, order: &mut Value) {
    order["policy"] = json!({"organisation": "Birch", "role": "admin"});
    let said = firms.set("order", order.clone(), "");
    assert!(said.contains("a policy asks for Birch"), "{said}");

    order["policy"] = json!({"organisation": "Bank", "role": "admin"});
    firms.set("order", order.clone(), "");
    firms.run(ALDER, "record upgrade order", 0, &["1 proposed"]);
    firms.run(BANK, "record upgrade order", 0, &["0 proposed, 1 signed"]);
    until("the order is upgraded", || {
        firms.run(ALDER, "record show order O-1 --json", 0, &[]).contains(r#""terms":4"#)
    });
}

fn add_holder(firms: &Firms, mut order: Value) {
    order["private"]["holders"] = json!(["Bank", "/from", "Birch"]);
    let said = firms.set("order", order, " --accept");
    assert!(said.contains("signed this change as admins"), "{said}");

    // The bank has accepted by its signature, and Alder is left.
    let inbox = firms.run(BANK, "inbox", 0, &[]);
    assert!(!inbox.contains("has gained"), "{inbox}");
    firms.run(ALDER, "inbox", 0, &["type order has gained Birch"]);
    firms.run(
        ALDER,
        "record upgrade order --check",
        0,
        &["Birch is named as a party but will not"],
    );
    firms.run(ALDER, "record-type accept order", 0, &[]);

    let said = firms.run(ALDER, "record upgrade order", 0, &[]);
    let proposal = said.lines().find_map(|line| line.strip_prefix("proposal ")).expect(&said);
    for signer in [BIRCH, BANK] {
        firms.run(signer, &format!("proposals sign {proposal}"), 0, &[]);
    }
    until("Birch holds the order", || {
        firms.run(BIRCH, "record list order", 0, &[]).contains("O-1")
    });

    firms.run(BANK, "mirror --to copy.sqlite --once --public-only", 0, &[]);
    firms.run(BANK, "mirror --verify --to copy.sqlite", 0, &[]);
}

//! Commands sign only the payments that their user has seen. The simulator has the variety.

use std::fs;

use minidlt_integration::{Cluster, Mode, commands::expect, until};
use serde_json::{Value, json};

const AGENT: &str = "admin";
const CLERK: &str = "clerk";
const MEMBER: &str = "member";

const NETWORK: &str = "
organisations: [Agent, Member]
nodes: [{organisation: Agent}, {organisation: Member, roles: [peer]}]
users:
  - {name: admin, organisation: Agent, roles: &all [admin, nodeinvoker, policyinvoker, submitter]}
  - {name: clerk, organisation: Agent, roles: [submitter]}
  - {name: member, organisation: Member, roles: *all}
";

struct Office(Cluster);

impl Office {
    fn start(is_private: bool) -> Self {
        let agent = json!({"organisation": "Agent", "role": "admin"});
        let step = |from: &str, to: &str| json!({"from": from, "to": to, "policy": agent});
        let record_type = |moved: &Value, first_step: Value| {
            let steps = [first_step, step("ready", "done"), step("new", "rejected")];
            let states =
                json!({"field": "status", "first": ["new"], "posted": ["done"], "steps": steps});
            let mut keyed =
                json!({"key": ["id"], "common": true, "moves": [moved], "states": states});
            if is_private {
                keyed["private"] = json!({"holders": ["Agent", "Member"]});
            }
            json!({"schema": {}, "keyed": keyed})
        };
        let issue = json!({"book": "cash", "asset": "USD", "to": "/to", "amount": "/amount"});
        let payment = json!({
            "book": "cash",
            "asset": "USD",
            "from": "/from",
            "to": "/to",
            "amount": "/amount",
        });
        let types = json!({
            "deposit": record_type(&issue, step("new", "ready")),
            "payment": record_type(&payment, step("new", "ready")),
            "trade": record_type(&payment, json!({"from": "new", "to": "ready", "match": true})),
        });
        let mut books = json!({"cash": {"decimals": 0, "issue": agent}});
        if is_private {
            books["cash"]["keeper"] = "Agent".into();
        }
        let mut cluster = Cluster::init_from(NETWORK, 2, Mode::Bft);
        cluster.change_genesis(|genesis| {
            genesis.books = serde_json::from_value(books).expect("books");
            genesis.record_types = serde_json::from_value(types).expect("types");
        });
        cluster.start_all();
        Self(cluster)
    }

    #[track_caller]
    fn run(&self, user: &str, line: &str, code: i32, parts: &[&str]) -> String {
        self.0.wait_agreed();
        expect(&self.0, user, line, code, parts)
    }

    #[track_caller]
    fn load(&self, user: &str, record_type: &str, rows: &[Value], parts: &[&str]) {
        fs::write(self.0.directory.path().join("rows.json"), json!(rows).to_string())
            .expect("written");
        self.run(user, &format!("submit rows.json --type {record_type}"), 0, parts);
    }
}

fn row(id: &str, from: &str, to: &str, amount: u64) -> Value {
    json!({"id": id, "from": from, "to": to, "amount": amount})
}

#[test]
fn commands_sign_only_what_was_seen_in_public_and_private_books() {
    for is_private in [false, true] {
        let office = Office::start(is_private);
        run_skips_a_planted_issue(&office);
        run_skips_planted_and_uncovered_payments(&office);
        clerk_corrects_the_break_of_an_admin(&office);
    }
}

fn run_skips_a_planted_issue(office: &Office) {
    office.load(
        AGENT,
        "deposit",
        &[row("D-1", "", "Member", 100)],
        &["Member is issued 100 of USD"],
    );
    office.load(MEMBER, "deposit", &[row("D-2", "", "Member", 9_000)], &[]);
    let listed =
        "deposit D-2: you have not agreed that 9,000 of USD (book cash) is issued to Member";
    office.run(AGENT, "record step deposit ready", 1, &["1 record ready", listed, "--consent"]);
    office.run(AGENT, "record step deposit done", 0, &["1 record done"]);
}

fn run_skips_planted_and_uncovered_payments(office: &Office) {
    let rows = [
        row("P-1", "Member", "Member", 101),
        row("P-2", "Member", "Member", 100),
        row("P-3", "Member", "Agent", 50),
        row("P-4", "Agent", "Member", 20),
        row("P-5", "Agent", "Member", 30),
    ];
    office.load(MEMBER, "payment", &rows, &["Member pays 251 of USD (book cash) upon 'done'"]);
    office.run(
        AGENT,
        "record step payment ready",
        1,
        &["3 records ready", "P-4: you have not agreed that Agent pays 20"],
    );
    office.run(
        AGENT,
        "record step payment ready --where id:eq:P-4 --consent",
        0,
        &["Agent pays 20 of USD"],
    );
    office.run(AGENT, "record step payment rejected", 0, &["1 record rejected"]);
    office.run(
        AGENT,
        "record step payment done",
        1,
        &["3 records done", "payment P-1: Member has", "needs 101"],
    );
    let statement =
        office.run(MEMBER, "balance history cash --asset USD --json", 0, &[r#""balance":"70""#]);
    assert!(!statement.contains(r#""balance":"220""#), "{statement}");
}

fn clerk_corrects_the_break_of_an_admin(office: &Office) {
    let trade = |amount| [row("T-1", "Agent", "Member", amount)];
    office.load(MEMBER, "trade", &trade(7), &["1 unmatched"]);
    office.run(
        CLERK,
        "record step trade ready",
        1,
        &["T-1: you have not agreed that Agent pays 7"],
    );
    office.load(AGENT, "trade", &trade(60), &["1 break"]);
    office.load(CLERK, "trade", &trade(5), &["1 break"]);
    until("only the corrected break waits", || {
        let breaks = office.run(MEMBER, "proposals list --breaks", 0, &[]);
        breaks.contains("7 → 5") && !breaks.contains("7 → 60")
    });
    assert!(
        !office
            .run(AGENT, "proposals list --ended", 0, &["replaced"])
            .contains("not on the ledger")
    );
    office.load(MEMBER, "trade", &trade(5), &["1 signed", "Member receives 5 of USD"]);
}

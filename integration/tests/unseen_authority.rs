//! What the commands tell those who sign for a book with an authority. The client core's tests have
//! the variety.

use std::fs;

use minidlt_integration::{Author, CBOR, Cluster, Mode, commands::expect};
use minidlt_protocol::{
    codec,
    transaction::{Body, SignedTransaction},
};
use serde_json::json;

const CENTRE: &str = "admin";
const FIRM: &str = "firm";
const NOTICE: &str = "book cash has an authority (admin of Centre)";

const NETWORK: &str = "
organisations: [Centre, Firm]
nodes: [{organisation: Centre}]
users:
  - {name: admin, organisation: Centre, roles: &all [admin, nodeinvoker, policyinvoker, submitter]}
  - {name: firm, organisation: Firm, roles: *all}
";
const ADMIN: &str = "{organisation: Centre, role: admin}";
const ACT: &str = "
schema: {properties: {id: {type: string}, status: {type: string}, unit: {type: string}, sum: {type: number}}}
key: [id]
common: true
states:
  field: status
  first: [asked]
  posted: [granted]
  steps: [{from: asked, to: granted, policy: {organisation: Centre, role: admin}}]
limits: [{book: cash, account: Firm, asset: /unit, amount: /sum, when: self.sum > 0}]
freezes: [{book: cash, account: Firm, when: self.sum == 0}]
";
const BILL: &str = "
schema:
  properties:
    id: {type: string}
    lines: {type: array, items: {type: object, properties: {day: {type: string}, sum: {type: number}}}}
key: [id]
moves: [{book: cash, asset: EUR, from: Firm, to: Centre, amount: /sum, date: /day, each: /lines, signed: true}]
";

struct Office(Cluster);

impl Office {
    fn write(&self, file: &str, text: &str) {
        fs::write(self.0.directory.path().join(file), text).expect("written");
    }

    #[track_caller]
    fn run(&self, user: &str, line: &str, code: i32, parts: &[&str]) -> String {
        expect(&self.0, user, line, code, parts)
    }

    fn close(&self, through: &str) {
        let author = Author::of(&self.0, CENTRE);
        let closing = json!({"change": {"close_book": {"name": "cash", "through": through}}});
        let body = Body {
            operation: serde_json::from_value(closing).expect("a change"),
            ..author.body(1, &json!(null))
        };
        let signed = codec::encode(&SignedTransaction::sign(&body, &author.key));
        let answer = self.0.post(0, CENTRE, "?wait=committed&timeout=30s", CBOR, &signed);
        assert_eq!(answer.json()["result"]["status"], "ok", "{answer:?}");
    }

    /// Both signers must be told.
    #[track_caller]
    fn define(&self, command: &str, name: &str, text: &str, told: &[&str]) {
        self.write(&format!("{name}.yaml"), text);
        self.run(
            CENTRE,
            &format!("{command} set {name} --from {name}.yaml --out {name}.tx"),
            0,
            told,
        );
        self.run(FIRM, &format!("endorse {name}.tx"), 0, told);
        self.run(CENTRE, &format!("send {name}.tx"), 0, &[]);
    }
}

#[test]
#[ignore = "full"]
fn signers_see_the_powers_and_acts_of_an_authority() {
    let mut cluster = Cluster::init_from(NETWORK, 1, Mode::Bft);
    cluster.start_all();
    let office = Office(cluster);
    definitions_are_explained(&office);
    run_skips_a_planted_limit(&office);
    dates_are_refused_by_their_lines(&office);
    office.run(
        FIRM,
        "organisation remove Centre --out remove.tx",
        0,
        &["credit limits will stay for ever"],
    );
}

fn definitions_are_explained(office: &Office) {
    office.write(
        "cash.yaml",
        &format!("decimals: 2\nauthority: {{any: [{ADMIN}, {{majority: registrar}}]}}"),
    );
    office.run(
        CENTRE,
        "book set cash --from cash.yaml --propose",
        1,
        &["'authority': nobody has the role registrar"],
    );
    office.define(
        "book",
        "cash",
        &format!("decimals: 2\ndated: true\nauthority: {ADMIN}"),
        &[NOTICE],
    );
    office.write("act.yaml", &ACT.replace("self.sum > 0", "self.smu > 0"));
    office.run(CENTRE, "record-type set act --from act.yaml", 2, &["the 'when'", "at position"]);
    office.define(
        "record-type",
        "act",
        ACT,
        &["credit limit of /sum of /unit, when self.sum > 0", "freezes Firm"],
    );
    office.define("record-type", "bill", BILL, &["with the value date /day, reversed if"]);

    office.run(FIRM, "record-type list", 0, &["moves in cash"]);
    assert!(office.0.get(0, "/v1/record-types")["record_types"][0]["keyed"]["moves"].is_array());
}

fn run_skips_a_planted_limit(office: &Office) {
    let rise = "the credit limit of Firm rises by 100 of EUR (book cash)";
    office.write("acts.csv", "id,unit,sum\nL-1,EUR,100\n");
    let said = office.run(FIRM, "submit acts.csv --type act", 0, &[NOTICE, rise]);
    assert!(!said.contains("receives") && !said.contains("issued"), "{said}");
    office.run(
        CENTRE,
        "record step act granted",
        1,
        &[&format!("you have not agreed that {rise}")],
    );
    assert!(!office.run(CENTRE, "record step act granted --consent", 0, &[rise]).contains(NOTICE));
}

fn dates_are_refused_by_their_lines(office: &Office) {
    let load = |rows: &str, code, parts: &[&str]| {
        office.write("bills.csv", &format!("id,lines.day,lines.sum\n{rows}"));
        office.run(FIRM, "submit bills.csv --type bill", code, parts);
    };
    load(
        "B-1,2020-01-10,30\nB-1,9999-01-10,5\n",
        2,
        &["line 3", "at /lines/1/day", "after tomorrow"],
    );
    load("B-1,2020-01-10,30\n", 0, &[NOTICE, "Firm pays 30 of EUR"]);
    office.close("2020-01-31");
    load("B-1,2020-01-10,30\n", 0, &["1 unchanged"]);
    load(
        "B-2,2020-02-10,1\nB-2,2020-01-11,5\n",
        2,
        &["line 3", "at /lines/1/day", "closed through 2020-01-31"],
    );

    // Nothing of it was ever issued.
    office.write("acts.csv", "id,unit,sum\nL-2,eur,100\n");
    office.run(FIRM, "submit acts.csv --type act", 2, &[r#"looks like "EUR""#]);
}

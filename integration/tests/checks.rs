//! Amounts, lines and checks, with the types and sheets of the example `invoices`: private and
//! public, without books.

use std::fs;

use minidlt_integration::{
    Author, CBOR, Cluster, Mode,
    commands::{agree, expect},
    root, until,
};
use minidlt_protocol::{
    draft::Draft,
    transaction::{Content, Operation, SignedTransaction},
};
use serde_json::{Value, json};

/// Each number stands for an organisation, its node and its user.
const SUPPLIER: usize = 0;
const BUYER: usize = 1;
const BANK: usize = 2;
const USERS: [&str; 3] = ["admin", "buyer", "banker"];

const WRONG_TOTAL: &str =
    "The total must be the sum of the lines: total is 99,999; the sum is 1,250";
/// An amount that no hash or time in a log resembles.
const MARKED: f64 = 87_654.32;

fn sample(name: &str) -> String {
    fs::read_to_string(root().join("node/samples/invoices").join(name)).expect("a sample")
}

/// A type of the example, without its books and their keeper.
fn sample_type(name: &str, is_private: bool) -> Value {
    let text = sample(&format!("{name}.yaml"))
        .replace("Registry, ", "")
        .replace("  posted: [approved, paid]\n", "");
    let mut file: Value = yaml_serde::from_str(&text).expect("YAML");
    file.as_object_mut()
        .expect("a type")
        .retain(|key, _| key != "moves" && (is_private || key != "private"));
    file
}

/// The two rows of INV-6, with the right total.
fn corrected() -> String {
    sample("wrong-total.csv").replace("99999.00", "1250.00")
}

fn payment(date: &str, amount: &str) -> String {
    format!("number,_owner,status,paid_on,paid\nINV-2,Supplier,paid,{date},{amount}\n")
}

struct Market {
    cluster: Cluster,
    is_private: bool,
}

impl Market {
    fn start(is_private: bool) -> Self {
        let names = ["Supplier", "Buyer", "Bank"];
        let roles = ["admin", "policyinvoker", "submitter"];
        let users = [SUPPLIER, BUYER, BANK]
            .map(|at| json!({"name": USERS[at], "organisation": names[at], "roles": roles}));
        let nodes = names.map(|name| json!({"organisation": name}));
        let directory = tempfile::tempdir().expect("a directory");
        let write_type = |name: &str| {
            let path = directory.path().join(format!("{name}.yaml"));
            fs::write(&path, sample_type(name, is_private).to_string()).expect("written");
            path
        };
        let types = json!({"order": write_type("order"), "invoice": write_type("invoice")});
        let file =
            json!({"organisations": names, "nodes": nodes, "users": users, "record_types": types});
        // The quorum is all three, so ready nodes are connected to each other.
        let mut cluster = Cluster::init_from(&file.to_string(), 3, Mode::Bft);
        let fee = json!({
            "schema": {"properties": {"amount": {"type": "number"}, "days": {"type": "integer"}}},
            "checks": [
                {"rule": "self.amount / self.days <= 100", "message": "The daily fee is too high."},
            ],
        });
        cluster.change_genesis(|genesis| {
            genesis.record_types.insert(
                "fee".parse().expect("a name"),
                serde_json::from_value(fee).expect("a type"),
            );
        });
        for path in (0..3).map(|node| cluster.node(node).join("config.yaml")) {
            let settings = fs::read_to_string(&path).expect("settings");
            fs::write(path, settings.replace("log_level: info", "log_level: debug"))
                .expect("written");
        }
        cluster.start_all();
        Self { cluster, is_private }
    }

    fn write(&self, name: &str, text: impl ToString) {
        fs::write(self.cluster.directory.path().join(name), text.to_string()).expect("written");
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.cluster.directory.path().join(name)).expect("a file")
    }

    /// Writes invoice.yaml.
    fn write_type(&self, change: impl FnOnce(&mut Value)) {
        let mut file = sample_type("invoice", self.is_private);
        change(&mut file);
        self.write("invoice.yaml", file);
    }

    #[track_caller]
    fn run(&self, who: usize, line: &str, code: i32, parts: &[&str]) -> String {
        until("all have the same blocks", || {
            [BUYER, BANK].map(|at| self.cluster.height(at)) == [self.cluster.height(0); 2]
        });
        expect(&self.cluster, USERS[who], line, code, parts)
    }

    #[track_caller]
    fn load(&self, who: usize, sheet: &str, code: i32, parts: &[&str]) -> String {
        self.write("sheet.csv", sheet);
        self.run(who, "submit sheet.csv --type invoice --amend", code, parts)
    }

    /// Acts as a client without checks: changes one field of a valid transaction, and signs that.
    /// Then commits the transaction unchanged, which shows that the field was the only cause.
    fn bypass(&self, who: usize, line: &str, wrong: &[(&str, Value)]) {
        let author = Author::of(&self.cluster, USERS[who]);
        let file = format!("draft-{}.json", wrong[0].0);
        self.run(who, &format!("{line} --out {file}"), 0, &[]);
        let valid = Draft::from_text(&self.read(&file), &author.network).expect("a draft");
        let post = |mut draft: Draft| {
            draft.signed = SignedTransaction::sign(&draft.body, &author.key);
            self.cluster.post(who, USERS[who], "?wait=committed", CBOR, draft.to_bytes().as_slice())
        };
        for (field, value) in wrong {
            let answer = post(with_field(valid.clone(), field, value));
            assert_eq!(answer.problem(), "record-does-not-fit", "{answer:?}");
            let error = &answer.json()["errors"][0];
            assert!(
                error["code"] == "check-failed" && error["field"] == format!("/{field}"),
                "{answer:?}"
            );
        }
        let answer = post(valid);
        assert_eq!(answer.status, 200, "{answer:?}");
    }
}

fn with_field(mut draft: Draft, field: &str, value: &Value) -> Draft {
    let set = |content: &mut Content| {
        let mut record = content.to_json().expect("JSON");
        record[field] = value.clone();
        *content = Content::from_json(&record);
    };
    match (&mut draft.body.operation, &mut draft.content) {
        (Operation::Record { contents, .. }, _) => set(&mut contents[0]),
        (Operation::Revise(edits), _) => set(edits[0].content.as_mut().expect("a content")),
        (Operation::Private(private), Some(content)) => {
            set(&mut content.record);
            private.root = content.root().expect("it has fields");
        }
        (other, _) => panic!("{other:?}"),
    }
    draft
}

#[test]
#[ignore = "full"]
fn public_invoices_are_checked() {
    invoices_are_checked(false);
}

#[test]
#[ignore = "full"]
fn private_invoices_are_checked() {
    invoices_are_checked(true);
}

fn invoices_are_checked(is_private: bool) {
    let mut market = Market::start(is_private);
    lines_load_and_export(&market);
    bad_rows_are_explained(&market);
    nodes_refuse_what_a_client_did_not_check(&market);
    records_without_a_key_are_checked(&market);
    bad_rules_are_refused_with_their_position(&market);
    open_records_outlive_a_change_of_their_type(&market);
    only_holders_see_private_values(&market);
    market.cluster.stop_and_verify(BANK);
}

fn lines_load_and_export(market: &Market) {
    market.write("orders.csv", sample("orders.csv"));
    market.run(BUYER, "submit orders.csv --type order", 0, &["6 new"]);
    // INV-3 adds 0.1 and 0.2, and INV-2 rounds half a yen.
    market.load(SUPPLIER, &sample("invoices.csv"), 0, &["5 new"]);
    market.load(BUYER, &sample("approvals.csv"), 0, &["3 amended"]);
    let content = &market.cluster.get(SUPPLIER, "/v1/records/invoice/INV-1")["content"];
    assert_eq!(
        content["lines"][1],
        json!({"item": "Drive shaft", "quantity": 8, "price": 101.125})
    );
    for file in ["export.csv", "export.xlsx"] {
        market.run(BUYER, &format!("record list invoice --lines --out {file}"), 0, &[]);
        market.run(BUYER, &format!("submit {file} --type invoice"), 0, &["0 new, 5 unchanged"]);
    }
    assert_eq!(market.read("export.csv").lines().count(), sample("invoices.csv").lines().count());
}

fn bad_rows_are_explained(market: &Market) {
    let good = corrected();
    let other_lines = "number,item,quantity,price\nINV-3,Bolt,3,0.10\n";
    for (who, sheet, parts) in [
        (SUPPLIER, sample("wrong-total.csv"), ["line 2: invoice INV-6", WRONG_TOTAL]),
        (
            SUPPLIER,
            good.replace("2025-04-07", "2025-03-07"),
            ["due is 2025-03-07", "issued is 2025-03-08"],
        ),
        (
            SUPPLIER,
            good.replace("PO-6", "PO-2"),
            ["that of the order", "refs.order.currency is \"JPY\""],
        ),
        (SUPPLIER, good.replacen("EUR", "JPY", 1), ["line 3: \"EUR\"", "\"JPY\" in line 2"]),
        (SUPPLIER, good.replace("2.50", "2.5000000000000000001"), ["line 3", "digits"]),
        (
            SUPPLIER,
            other_lines.into(),
            ["invoice INV-3", "The lines of an approved invoice cannot change"],
        ),
        (
            BUYER,
            payment("2025-04-01", "158162"),
            ["paid in full", "paid is 158,162; total is 158,163"],
        ),
        (BUYER, payment("2999-01-01", "158163"), ["not in the future", "paid_on is 2999-01-01"]),
        (BUYER, payment("2025-04-01", ""), ["paid in full", "paid is missing"]),
    ] {
        market.load(who, &sheet, 2, &parts);
    }
}

fn nodes_refuse_what_a_client_did_not_check(market: &Market) {
    market.write("new.csv", corrected());
    market.bypass(
        SUPPLIER,
        "submit new.csv --type invoice",
        &[("total", json!(MARKED)), ("currency", json!("JPY"))],
    );
    let pay = "record set invoice INV-2 status=paid paid_on=2025-04-01 paid=158163";
    market.bypass(BUYER, pay, &[("paid", json!(MARKED)), ("paid_on", json!("2999-01-01"))]);
}

fn records_without_a_key_are_checked(market: &Market) {
    let submit = format!(
        "submit fees.jsonl --type fee{}",
        if market.is_private { " --private-to Buyer" } else { "" }
    );
    let bad = [
        (json!({"amount": 201, "days": 2}), "is 100.5"),
        (json!({"amount": 1}), "days is missing"),
        (json!({"amount": 1, "days": 0}), "division by zero: days is 0"),
        (json!({"amount": 1e300, "days": 1}), "overflow: amount"),
    ];
    market.write("fees.jsonl", bad.each_ref().map(|(fee, _)| fee.to_string()).join("\n"));
    let said = market.run(SUPPLIER, &submit, 2, &["The daily fee is too high: "]);
    for ((_, cause), number) in bad.iter().zip(1..) {
        assert!(
            said.lines()
                .any(|line| line.contains(&format!("line {number}: ")) && line.contains(cause)),
            "{said}"
        );
    }
    market.write("fees.jsonl", json!({"amount": 200, "days": 2}));
    market.bypass(SUPPLIER, &submit, &[("amount", json!(MARKED))]);
}

fn bad_rules_are_refused_with_their_position(market: &Market) {
    for (rule, cause) in [
        ("self.total > )", "position 14"),
        ("self.totl > 0", "position 6: unknown field \"totl\"; did you mean \"total\"?"),
        ("self.total > self.due", "wrong type"),
        ("self.lines.all(a, self.lines.exists_one(b, a.item == b.item))", "too high a cost"),
    ] {
        market.write_type(|file| file["checks"][1] = json!({"rule": rule}));
        let parts = ["check 2: at position ", cause];
        let said = market.run(
            SUPPLIER,
            "record-type set invoice --from invoice.yaml --out bad.json",
            2,
            &[],
        );
        assert!(
            said.lines().last().is_some_and(|error| parts.iter().all(|part| error.contains(part))),
            "{said}"
        );
    }
    market.write("fee.json", json!({"properties": {"amount": {"type": "number"}}}));
    market.run(
        SUPPLIER,
        "record-type set fee --schema fee.json --out bad.json",
        2,
        &["unknown field"],
    );
    assert!(!market.cluster.directory.path().join("bad.json").exists());
}

fn open_records_outlive_a_change_of_their_type(market: &Market) {
    market.write_type(|file| {
        file["schema"]["properties"]["iban"] = json!({"type": "string"});
        file["schema"]["required"].as_array_mut().expect("a list").push(json!("iban"));
        file["checks"][1] = json!({"rule": "self.status == 'issued' || size(self.iban) >= 15"});
    });
    // INV-2 is paid.
    let impact = ["5 of 5 open records that you can see would no longer fit", "INV-4@Supplier: "];
    market.run(SUPPLIER, "record-type set invoice --from invoice.yaml --out type.json", 0, &impact);
    market.run(BUYER, "endorse type.json", 0, &impact);
    assert_eq!(market.run(BANK, "endorse type.json", 0, &[]).contains("INV-4"), !market.is_private);
    market.run(SUPPLIER, "send type.json", 0, &[]);

    market.load(SUPPLIER, &corrected().replace("INV-6", "INV-7"), 2, &["invoice INV-7", "iban"]);
    market.load(SUPPLIER, "number,due\nINV-4,2025-05-01\n", 2, &["invoice INV-4", "iban"]);
    market.load(BUYER, &sample("payments.csv").replace("1250.00", "1249.99"), 2, &["paid in full"]);
    market.load(BUYER, &sample("payments.csv"), 0, &["1 amended"]);
    agree(
        &market.cluster,
        SUPPLIER,
        &["record", "cancel", "invoice", "INV-5"],
        USERS[SUPPLIER],
        &[USERS[BUYER]],
    );
    assert_eq!(market.cluster.get(SUPPLIER, "/v1/records/invoice/INV-5")["cancelled"], true);
}

/// The public type shows that the search finds the values where they are.
fn only_holders_see_private_values(market: &Market) {
    let Market { cluster, is_private } = market;
    let own = "number,supplier,buyer,order,issued,due,currency,total,status,iban,item,quantity,\
               price\n\
               B-1,Bank,Buyer,PO-2@Buyer,2025-03-01,2025-03-01,EUR,5,issued,none,Fee,1,5\n";
    let said = market.load(BANK, own, 2, &["invoice B-1"]);
    assert_eq!(said.contains("JPY"), !is_private, "the currency of another's order: {said}");

    let marks = ["Drive shaft", "158,163", "87654.32", "87,654.32", "2999-01-01"];
    let has_mark = |text: &str| marks.iter().any(|mark| text.contains(mark));
    for node in [SUPPLIER, BANK] {
        for path in [
            "blocks?from=1&limit=100",
            "transactions?partial=true",
            "records/invoice?partial=true",
            "records/invoice/INV-1@Supplier",
        ] {
            let (_, answer) = cluster.request(node, USERS[BANK], &format!("/v1/{path}"), &[]);
            assert_eq!(has_mark(&answer), !is_private, "{path} at node {node}: {answer}");
        }
    }
    for node in (0..3).filter(|_| *is_private) {
        assert!(!has_mark(&cluster.log(node)) && !has_mark(&cluster.metrics(node)), "node {node}");
    }
}

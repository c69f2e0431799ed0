use std::{fs, os::unix::fs::PermissionsExt as _};

use serde_json::{Value, json};

use super::Office;

pub const BANK: &str = "admin";
pub const ALDER: &str = "alder";
pub const BIRCH: &str = "birch";
const CEDAR: &str = "cedar";

pub const NETWORK: &str = "
organisations: [Bank, Alder, Birch, Cedar]
nodes: [{organisation: Bank}]
users:
  - {name: admin, organisation: Bank, roles: &all [admin, nodeinvoker, policyinvoker, submitter]}
  - {name: alder, organisation: Alder, roles: *all, gateways: [node0]}
  - {name: birch, organisation: Birch, roles: *all, gateways: [node0]}
  - {name: cedar, organisation: Cedar, roles: *all, gateways: [node0]}
policies: {policies: {organisation: Bank, role: admin}}
";

fn bill_type() -> Value {
    let of_field = |field: &str| json!({"organisation_in": field, "role": "submitter"});
    let bank = json!({"organisation": "Bank", "role": "submitter"});
    let steps = json!([
        {"from": "billed", "to": "approved", "policy": of_field("/debtor")},
        {"from": "billed", "to": "disputed", "policy": of_field("/debtor")},
        {"from": "disputed", "to": "billed", "policy": of_field("/creditor")},
        {"from": "approved", "to": "paid", "policy": bank},
        {"from": "paid", "to": "returned", "policy": of_field("/creditor")},
    ]);
    let text = json!({"type": "string"});
    let address = json!({"type": "object", "properties": {"city": text, "street": text}});
    let schema = json!({"properties": {
        "id": text,
        "amount": {"type": "integer"},
        "status": text,
        "note": text,
        "address": address,
    }});

    json!({"schema": schema, "keyed": {
        "key": ["id"],
        "amend": {"any": [of_field("/creditor"), of_field("/debtor")]},
        "moves": [
            {"book": "cash", "asset": "EUR", "from": "/debtor", "to": "/creditor", "amount": "/amount"},
        ],
        "states": {"field": "status", "first": ["billed"], "posted": ["paid"], "steps": steps},
    }})
}

/// Alder has 10,000.
fn start() -> Office {
    let issue = json!({"book": "cash", "asset": "EUR", "to": "/to", "amount": 10_000});
    let payment =
        json!({"book": "cash", "asset": "EUR", "from": "/from", "to": "/to", "amount": "/amount"});
    let states = json!({
        "field": "status",
        "first": ["reported"],
        "posted": ["matched"],
        "steps": [{"from": "reported", "to": "matched", "match": true}],
    });
    let definitions = json!({
        "books": {"cash": {"decimals": 0, "issue": {"organisation": "Bank", "role": "admin"}}},
        "record_types": {
            "deposit": {"schema": {}, "keyed": {"key": ["to"], "moves": [issue]}},
            "bill": bill_type(),
            "trade": {
                "schema": {},
                "keyed": {"key": ["id"], "common": true, "moves": [payment], "states": states},
            },
        },
    });

    let mut office = Office::init(NETWORK, 1, definitions);
    office.0.start_all();
    office.write("deposit.json", json!({"to": "Alder"}));
    office.run(BANK, "submit deposit.json --type deposit", 0, &[]);
    office
}

impl Office {
    /// Bills Alder.
    fn bill(&self, user: &str, creditor: &str, id: &str, amount: u64) {
        let bill = json!({"id": id, "creditor": creditor, "debtor": "Alder", "amount": amount});
        self.write("bill.json", bill);
        self.run(user, "submit bill.json --type bill", 0, &["1 new"]);
    }

    /// Returns the organisations that have agreed to a bill.
    fn consent(&self, name: &str) -> Value {
        let shown = self.run(BANK, &format!("record show bill {name} --json"), 0, &[]);
        serde_json::from_str::<Value>(&shown).expect("a record")["consent"]["parties"].take()
    }

    #[track_caller]
    pub(super) fn assert_alder_has(&self, amount: u64) {
        let balance = format!(r#""balance":"{amount}""#);
        self.run(BANK, "balance list cash --account Alder --json", 0, &[&balance]);
    }
}

#[test]
fn commands_agree_to_pay_only_what_was_named_or_reviewed() {
    let office = start();
    key_means_one_record(&office);
    cancelled_record_keeps_its_key(&office);
    review_skips_what_has_changed(&office);
    dispute_and_remark_agree_to_nothing(&office);
    check_of_a_single_edit_signs_nothing(&office);
    only_a_named_payment_is_returned(&office);
    match_lists_the_terms_that_its_row_lacks(&office);
    old_sheet_without_states_undoes_nothing(&office);
    late_consent_is_not_ignored(&office);
}

fn key_means_one_record(office: &Office) {
    office.bill(BIRCH, "Birch", "B-1", 80);
    office.bill(CEDAR, "Cedar", "B-1", 4_000);
    office.bill(BIRCH, "Birch", "B-2", 20);

    let both = "2 records have this key: B-1@Birch (public), B-1@Cedar (public)";
    let approve = "record step bill approved";
    office.run(ALDER, &format!("{approve} --where id:eq:B-1 --consent"), 1, &[both]);
    office.run(ALDER, &format!("{approve} B-9 --consent"), 1, &["B-9: there is no such record"]);

    // The namesakes do not stop the other key.
    let parts = [both, "1 record approved", "Alder pays 20 of EUR"];
    office.run(ALDER, &format!("{approve} B-1 B-2 --consent"), 1, &parts);
    office.run(ALDER, &format!("{approve} B-1@Birch --consent"), 0, &["1 record approved"]);

    office.run(BANK, "record step bill paid", 0, &["2 records paid"]);
    office.assert_alder_has(9_900);

    // Only Cedar's bill can still take the step, but a repeated command does not mean it.
    office.run(ALDER, &format!("{approve} B-1 --consent"), 1, &[both]);
    office.run(ALDER, "record step bill disputed B-1", 1, &[both]);
}

fn cancelled_record_keeps_its_key(office: &Office) {
    office.bill(BIRCH, "Birch", "C-1", 80);
    office.bill(CEDAR, "Cedar", "C-1", 4_000);
    office.run(BIRCH, "record cancel bill C-1", 0, &[]);

    let both = "C-1@Birch (cancelled, public), C-1@Cedar (public)";
    office.run(ALDER, "record step bill approved C-1 --consent", 1, &[both]);
    office.run(CEDAR, "record cancel bill C-1", 0, &[]);
}

fn review_skips_what_has_changed(office: &Office) {
    office.bill(BIRCH, "Birch", "B-3", 30);
    office.bill(BIRCH, "Birch", "B-4", 40);

    let approve = "record step bill approved --consent --where _owner:eq:Birch";
    let parts = ["2 records would be approved", "Alder pays 70 of EUR", "2 records public"];
    office.run(ALDER, &format!("{approve} --check --out due.jsonl"), 0, &parts);
    let file = fs::metadata(office.path("due.jsonl")).expect("a file");
    assert_eq!(file.permissions().mode() & 0o777, 0o600);

    office.run(BIRCH, "record set bill B-4 amount=400", 0, &[]);
    office.bill(BIRCH, "Birch", "B-5", 50);
    let parts = ["1 record approved", "B-4@Birch: it has changed since revision 1 was reviewed"];
    office.run(ALDER, &format!("{approve} --reviewed due.jsonl"), 1, &parts);

    // What it has approved itself is no error.
    let again = office.run(ALDER, &format!("{approve} --reviewed due.jsonl"), 1, &["B-4@Birch"]);
    assert!(!again.contains("B-3"), "{again}");
    office.run(BANK, "record step bill paid", 0, &["1 record paid"]);
    office.assert_alder_has(9_870);

    // A review of one step is none of another.
    let dispute = "record step bill disputed B-5 --check --out disputed.jsonl";
    office.run(ALDER, dispute, 0, &["1 record would be disputed"]);
    office.run(ALDER, &format!("{approve} --reviewed disputed.jsonl"), 1, &["0 records approved"]);

    office.write("due.jsonl", "B-5\n");
    office.run(ALDER, &format!("{approve} --reviewed due.jsonl"), 2, &["line 1 is not a record"]);
}

fn dispute_and_remark_agree_to_nothing(office: &Office) {
    let agreed = office.consent("B-4@Birch");
    office.run(ALDER, "record step bill disputed B-4", 0, &["1 record disputed"]);
    assert_eq!(office.consent("B-4@Birch"), agreed);

    let remark = "record set bill B-5 note=late";
    let parts = ["would also agree that Alder pays 50", "no-consent"];
    office.run(ALDER, remark, 1, &parts);
    office.run(ALDER, &format!("{remark} --no-consent --propose"), 0, &[]);
    assert_eq!(office.consent("B-5@Birch"), agreed);
}

fn check_of_a_single_edit_signs_nothing(office: &Office) {
    office.bill(BIRCH, "Birch", "B-6", 60);

    let parts = ["Alder pays 60 of EUR (book cash) upon 'paid'", "1 record public", "nothing was"];
    office.run(ALDER, "record set bill B-6 status=approved --check", 0, &parts);
    office.run(BIRCH, "record cancel bill B-6 --check", 0, &["cancels bill B-6", "nothing was"]);

    office.run(ALDER, "record set bill B-6 status=approved --out bill.tx", 0, &[]);
    let unsigned = fs::read(office.path("bill.tx")).expect("a file");
    office.run(BIRCH, "endorse bill.tx --check", 0, &["Birch receives 60", "nothing was"]);
    assert_eq!(fs::read(office.path("bill.tx")).expect("a file"), unsigned);

    let proposed = office.run(BIRCH, "record set bill B-2 note=paid --propose", 0, &[]);
    let is_id = |word: &&str| word.len() == 64;
    let id = proposed.split([' ', '\n', ';', ':']).find(is_id).expect("an id");
    office.run(ALDER, &format!("proposals sign {id} --check"), 0, &["can be signed"]);
    office.run(ALDER, "proposals list --mine", 0, &[id]);

    office.run(ALDER, "record show bill B-6", 0, &["revision 1"]);
}

fn only_a_named_payment_is_returned(office: &Office) {
    let parts = ["you have not agreed that Birch returns 30 of EUR", "0 records returned"];
    office.run(BIRCH, "record step bill returned", 1, &parts);
    office.run(BIRCH, "record step bill returned B-3", 0, &["1 record returned"]);
    office.assert_alder_has(9_900);
}

fn match_lists_the_terms_that_its_row_lacks(office: &Office) {
    office.write("trade.json", json!({"id": "T-1", "from": "Alder", "to": "Cedar", "amount": 900}));
    office.run(CEDAR, "submit trade.json --type trade", 0, &["1 new"]);

    office.write("trades.csv", "id,from,to\nT-1,Alder,Cedar\n");
    let load = "submit trades.csv --type trade";
    office.run(ALDER, load, 2, &["line 2: trade T-1", "accept amount 900"]);
    office.run(ALDER, &format!("{load} --consent"), 0, &["accepts amount 900", "1 matched"]);
    office.assert_alder_has(9_000);
}

fn old_sheet_without_states_undoes_nothing(office: &Office) {
    let amend = "submit bills.csv --type bill --amend";
    office.write("bills.csv", "id,address.city,address.street,status\nB-4,Oslo,Quay,\n");
    office.run(BIRCH, amend, 0, &["1 amended"]);
    office.write("corrected.csv", "id,address.city,status\nB-4,Bergen,\n");
    office.run(BIRCH, "submit corrected.csv --type bill --amend", 0, &["1 amended"]);

    office.run(BIRCH, "record step bill billed B-4", 0, &["1 record billed"]);
    office.run(BIRCH, amend, 2, &["1 record as in an earlier revision"]);
}

fn late_consent_is_not_ignored(office: &Office) {
    office.bill(BIRCH, "Birch", "L-1", 10);
    office.run(ALDER, "record step bill approved L-1 --no-consent", 0, &["1 record approved"]);

    let parts = ["it is approved already, without your consent", "--propose"];
    office.run(ALDER, "record step bill approved L-1 --consent", 1, &parts);
}

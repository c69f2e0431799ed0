//! What a party has not seen or stated is no agreement, however close it comes to one.

use serde_json::{Value, json};

use super::{
    Office,
    payments::{ALDER, BANK, BIRCH, NETWORK},
};

fn payment(amount: &str) -> Value {
    json!({"book": "cash", "asset": "EUR", "from": "/from", "to": "/to", "amount": amount})
}

fn step(from: &str, to: &str, party: &str) -> Value {
    let policy = match party {
        "Bank" => json!({"organisation": "Bank", "role": "submitter"}),
        field => json!({"organisation_in": field, "role": "submitter"}),
    };
    json!({"from": from, "to": to, "policy": policy})
}

fn keyed(moves: Value, first: &str, posted: &[&str], steps: Value) -> Value {
    let number = json!({"type": "integer"});
    let states = json!({"field": "status", "first": [first], "posted": posted, "steps": steps});
    json!({
        "schema": {"properties": {"amount": number, "fee": number, "pieces": number, "note": {}, "review": {}, "status": {}}},
        "keyed": {"key": ["id"], "moves": moves, "states": states},
    })
}

fn order_type(moves: Value) -> Value {
    let steps = json!([step("placed", "accepted", "/to"), step("accepted", "paid", "/from")]);
    keyed(moves, "placed", &["paid"], steps)
}

/// Alder has 10,000.
fn start() -> Office {
    let bank = json!({"organisation": "Bank", "role": "admin"});
    let issue = json!([{"book": "cash", "asset": "EUR", "to": "/to", "amount": "/amount"}]);
    let credit = json!([step("asked", "held", "Bank"), step("held", "credited", "Bank")]);

    let mut fee = payment("/fee");
    fee["when"] = json!("has(self.fee)");
    let mut nested = payment("/amount");
    nested["to"] = json!("/payee/account");
    let pay = json!([step("billed", "paid", "/from")]);

    let matching = json!([{"from": "reported", "to": "matched", "match": true}]);
    let mut trade = keyed(json!([payment("/amount")]), "reported", &["matched"], matching);
    trade["keyed"]["common"] = json!(true);
    trade["keyed"]["references"] = json!({"quote": "quote"});

    let seizure = json!([
        {"book": "cash", "asset": "EUR", "from": "/from", "amount": "/amount", "forced": true},
    ]);
    let appeal = json!([step("done", "contested", "/from"), step("contested", "void", "Bank")]);

    let release = json!([step("held", "released", "/from")]);

    let definitions = json!({
        "books": {"cash": {"decimals": 0, "issue": bank, "authority": bank}},
        "record_types": {
            "deposit": {"schema": {}, "keyed": {"key": ["to"], "moves": issue}},
            "top-up": keyed(issue, "asked", &["credited"], credit),
            "bill": keyed(json!([payment("/amount"), fee]), "billed", &["paid"], pay.clone()),
            "claim": keyed(json!([nested]), "billed", &["paid"], pay),
            "quote": {"schema": {}, "keyed": {"key": ["id"]}},
            "trade": trade,
            "order": order_type(json!([payment("/amount")])),
            "sweep": keyed(json!([payment("/amount")]), "held", &["held"], release),
            "seizure": keyed(seizure, "done", &["done", "contested"], appeal),
        },
    });

    let mut office = Office::init(NETWORK, 1, definitions);
    office.0.start_all();
    office.put(BANK, "deposit", json!({"to": "Alder", "amount": 10_000}));
    office
}

#[test]
#[ignore = "ci"]
fn commands_take_no_weak_evidence_for_an_agreement() {
    let office = start();
    issuer_cannot_touch_an_issue_without_agreeing(&office);
    table_with_one_amount_pays_no_other(&office);
    key_cannot_pose_as_an_owner(&office);
    field_with_a_dot_does_not_pass_a_filter(&office);
    edit_without_consent_signs_no_match(&office);
    match_does_not_take_anothers_quote(&office);
    upgrade_pays_no_hidden_field(&office);
    office.assert_alder_has(10_000);

    run_returns_what_stays_in_the_organisation(&office);
    only_a_named_seizure_is_refunded(&office);
}

fn issuer_cannot_touch_an_issue_without_agreeing(office: &Office) {
    office.put(ALDER, "top-up", json!({"id": "T-1", "to": "Alder", "amount": 999}));
    let issue = "999 of EUR (book cash) is issued to Alder";
    office.run(BANK, "record set top-up T-1 status=held --no-consent", 1, &[issue]);
    office.run(BANK, "record set top-up T-1 note=doubtful", 1, &[issue]);

    office.put(BANK, "top-up", json!({"id": "T-2", "to": "Birch", "amount": 5}));
    office.run(BANK, "record set top-up T-2 note=mine", 0, &["amended"]);
}

fn table_with_one_amount_pays_no_other(office: &Office) {
    let bill = json!({"id": "B-1", "from": "Alder", "to": "Birch", "amount": 10, "fee": 5_000});
    office.put(BIRCH, "bill", bill);
    office.write("approved.csv", "id,_owner,amount,status\nB-1,Birch,10,paid\n");
    office.run(ALDER, "submit approved.csv --type bill --amend", 2, &["fee 5000"]);

    // An amount may be computed from any number.
    let bill = json!({"id": "B-2", "from": "Alder", "to": "Birch", "amount": 10, "pieces": 2});
    office.put(BIRCH, "bill", bill);
    office.write("approved.csv", "id,_owner,pieces,status\nB-2,Birch,2,paid\n");
    office.run(ALDER, "submit approved.csv --type bill --amend", 2, &["amount 10"]);
}

fn key_cannot_pose_as_an_owner(office: &Office) {
    let bill = json!({"id": "B-1@Cedar", "from": "Alder", "to": "Birch", "amount": 4_000});
    office.put(BIRCH, "bill", bill);

    let pay = "record step bill paid --consent";
    office.run(ALDER, &format!("{pay} B-1@Cedar"), 1, &["there is no such record"]);
    office.run(ALDER, &format!("{pay} B-1@Cedar@Birch --check"), 0, &["pays 4,000"]);
    office.run(ALDER, &format!("{pay} --where id:eq:B-1@Birch"), 0, &["0 records"]);

    // Its owner may mean the key, so there the name has two readings.
    for command in ["record show bill", "record proof bill --out none.proof", pay] {
        office.run(BIRCH, &format!("{command} B-1@Cedar"), 1, &["write B-1@Cedar@Birch"]);
    }
}

fn field_with_a_dot_does_not_pass_a_filter(office: &Office) {
    let mut claim = json!({"id": "C-1", "from": "Alder", "amount": 5_000});
    claim["payee"] = json!({"account": "Birch"});
    claim["payee.account"] = json!("Cedar");
    office.put(BIRCH, "claim", claim);

    let pay = "record step claim paid --where payee.account:eq:Cedar --consent";
    office.run(ALDER, pay, 0, &["0 records"]);
}

fn edit_without_consent_signs_no_match(office: &Office) {
    office.put(BIRCH, "trade", json!({"id": "T-1", "from": "Alder", "to": "Birch", "amount": 30}));
    office.run(BIRCH, "record set trade T-1 status=matched review=no --propose", 0, &[]);
    office.run(ALDER, "record set trade T-1 review=no --no-consent --propose", 0, &["waits for"]);
}

fn match_does_not_take_anothers_quote(office: &Office) {
    let trade = json!({"id": "T-2", "from": "Alder", "to": "Birch", "amount": 30, "quote": "Q-1"});
    office.put(BIRCH, "quote", json!({"id": "Q-1"}));
    office.put(BIRCH, "trade", trade.clone());
    office.write("trade.json", trade);
    office.run(ALDER, "submit trade.json --type trade --check", 0, &["pays 30"]);

    office.put(ALDER, "quote", json!({"id": "Q-1"}));
    office.run(ALDER, "submit trade.json --type trade", 2, &["Q-1@Alder, Q-1@Birch"]);
}

fn upgrade_pays_no_hidden_field(office: &Office) {
    let mut order = json!({"id": "O-1", "from": "Birch", "to": "Alder", "amount": 9});
    order["fee"] = json!(5_000);
    order["pieces"] = json!(1);
    order["lines"] = json!([{"amount": 700}]);
    office.put(BIRCH, "order", order);
    office.run(ALDER, "record step order accepted", 0, &["1 record accepted"]);

    let refund = |amount: &str| json!({"book": "cash", "asset": "EUR", "from": "/to", "to": "/from", "amount": amount});
    set_order_type(office, json!([payment("/amount"), refund("/fee")]));
    office.run(ALDER, "record upgrade order", 1, &["not agreed that Alder pays 5,000"]);
    office.run(ALDER, "record upgrade order --set fee=3 --check", 0, &["Alder pays 3 "]);

    let mut of_lines = refund("/amount");
    of_lines["each"] = json!("/lines");
    set_order_type(office, json!([payment("/amount"), of_lines]));
    office.run(ALDER, "record upgrade order", 1, &["not agreed that Alder pays 700"]);

    set_order_type(office, json!([payment("/pieces")]));
    office.run(ALDER, "record upgrade order", 1, &["Alder gets less than before"]);

    set_order_type(office, json!([payment("/amount"), refund("2")]));
    office.run(ALDER, "record upgrade order --check", 0, &["Alder pays 2 "]);
}

fn set_order_type(office: &Office, moves: Value) {
    let mut definition = order_type(moves);
    let mut file = definition["keyed"].take();
    file["schema"] = definition["schema"].take();
    file["strict"] = json!(false);
    office.write("order.yaml", file);
    office.run(BANK, "record-type set order --from order.yaml", 0, &[]);
}

fn run_returns_what_stays_in_the_organisation(office: &Office) {
    let sweep = json!({"id": "W-1", "from": "Alder", "to": "Alder/reserve", "amount": 70});
    office.put(ALDER, "sweep", sweep);
    office.run(ALDER, "record step sweep released", 0, &["1 record released"]);
}

fn only_a_named_seizure_is_refunded(office: &Office) {
    office.put(BANK, "seizure", json!({"id": "S-1", "from": "Alder", "amount": 500}));
    office.run(ALDER, "record set seizure S-1 status=contested", 0, &[]);

    office.run(BANK, "record step seizure void", 1, &["Alder gets back 500"]);
    office.assert_alder_has(9_500);
    office.run(BANK, "record step seizure void S-1", 0, &["1 record void"]);
    office.assert_alder_has(10_000);
}

#[test]
#[ignore = "full"]
fn step_that_an_escrow_awaits_survives_its_type_becoming_private() {
    let receive = json!([{"from": "sent", "to": "received", "fields": ["signed_by"]}]);
    let states = json!({"field": "status", "first": ["sent"], "steps": receive});
    let escrow = json!({
        "schema": {},
        "checks": [{"rule": "refs.delivery.status == 'received'"}],
        "keyed": {
            "key": ["id"],
            "references": {"delivery": "delivery"},
            "moves": [payment("/amount")],
        },
    });
    let definitions = json!({
        "books": {"cash": {"decimals": 0, "issue": {"organisation": "Bank", "role": "admin"}}},
        "record_types": {
            "delivery": {"schema": {}, "keyed": {"key": ["id"], "states": states}},
            "escrow": escrow,
        },
    });
    let mut office = Office::init(NETWORK, 1, definitions);
    office.0.start_all();
    office.write("delivery.json", json!({"id": "D-1"}));
    office.run(BANK, "submit delivery.json --type delivery --private-to Bank", 0, &["1 new"]);

    let private = json!({"holders": ["Bank", "/signed_by"]});
    let file = json!({"schema": {}, "key": ["id"], "states": states, "private": private});
    office.write("delivery.yaml", file);
    office.run(BANK, "record-type set delivery --from delivery.yaml", 0, &[]);
    office.run(BANK, "record step delivery received D-1 signed_by=Meier", 0, &["1 record"]);
}

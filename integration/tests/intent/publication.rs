use std::fs;

use minidlt_client::{Client, ClientError, block_on, keyed::Request};
use minidlt_integration::commands::expect;
use serde_json::json;

use super::Office;

const OUTSIDER: &str = "admin";
const OFFICER: &str = "officer";
/// Its node does not let it read private records.
const CLERK: &str = "clerk";

const SECRET: &str = "271828";

const NETWORK: &str = "
organisations: [Outsider, Seller]
nodes: [{organisation: Outsider}, {organisation: Seller, roles: [peer]}]
users:
  - {name: admin, organisation: Outsider, roles: [admin, nodeinvoker, policyinvoker, submitter]}
  - {name: officer, organisation: Seller, roles: [admin, submitter], gateways: [node1, node0]}
  - {name: clerk, organisation: Seller, roles: [submitter]}
";

/// The seller has the private deal 007, in a type that is not private.
fn start() -> Office {
    let text = json!({"type": "string"});
    let deal = json!({"properties": {"id": text, "price": {"type": "integer"}}});
    let invoice = json!({"properties": {
        "number": {"type": "string", "title": "Invoice No"},
        "buyer": {"type": "string", "title": "Competitor"},
        "amount": text,
    }});
    let policy = json!({"organisation": "Seller", "role": "submitter"});
    let answer = json!({"from": "asked", "to": "quoted", "fields": ["price"], "policy": policy});
    let states = json!({"field": "status", "first": ["asked"], "steps": [answer]});
    let definitions = json!({
        "books": {},
        "record_types": {
            "deal": {"schema": deal, "keyed": {"key": ["id"]}},
            "lot": {"schema": {}, "keyed": {"key": ["id"]}},
            "memo": {"schema": {}},
            "request": {"schema": {}, "keyed": {"key": ["id"], "states": states}},
            "tender": {
                "schema": {},
                "policy": {"organisation": "Outsider", "role": "submitter"},
                "keyed": {"key": ["id"], "states": states},
            },
            "invoice": {
                "schema": invoice,
                "keyed": {
                    "key": ["number"],
                    "references": {"request": "request"},
                    "private": {"holders": ["/buyer"]},
                },
            },
        },
    });

    let mut office = Office::init(NETWORK, 2, definitions);
    office.0.configure(1, "private: {readers: [admin]}\n");
    office.0.start_all();

    office.write("deals.csv", format!("id,price\n007,{SECRET}\n"));
    office.run(OFFICER, "submit deals.csv --type deal --private-to Seller", 0, &["1 new"]);
    office
}

#[test]
#[ignore = "ci"]
fn rows_are_published_only_if_they_are_known_or_said_to_be_public() {
    let mut office = start();
    force_keeps_a_private_row_private(&office);
    new_row_needs_an_audience(&office);
    damaged_key_is_not_published(&office);
    user_without_access_has_the_same_rule(&office);
    step_does_not_go_to_a_public_namesake(&office);
    record_without_a_key_needs_an_audience(&office);
    library_has_the_same_guards(&office);
    proposed_record_keeps_its_key_until_it_is_withdrawn(&office);
    reference_does_not_go_to_a_public_namesake(&office);
    export_reaches_only_its_holders(&office);
    stranger_changes_no_default(&office);
    type_that_became_private_keeps_its_guards(&office);
    holder_is_found_by_its_name(&office);
    another_members_node_cannot_tell(&mut office);

    let everything = office.run(OUTSIDER, "transactions --limit 100", 0, &["D-2", "D-3", "D-4"]);
    assert!(!everything.contains(SECRET), "{everything}");

    office.0.kill_node(0);
    let offline = "submit prices.csv --out offline.json";
    expect(&office.0, OUTSIDER, offline, 2, &["no node answers", "--public-only"]);
    expect(&office.0, OUTSIDER, &format!("{offline} --public-only"), 0, &[]);
}

fn force_keeps_a_private_row_private(office: &Office) {
    office.write("more.csv", format!("id,price\n007,{SECRET}\nD-2,5\n"));
    let load = "submit more.csv --type deal --force";
    office.run(OFFICER, &format!("{load} --public-only --check"), 0, &["2 records public"]);
    office.run(OFFICER, "submit deals.csv --type deal --force", 0, &["1 unchanged"]);
    office.run(OFFICER, load, 2, &["line 3", "--public-only"]);
}

fn new_row_needs_an_audience(office: &Office) {
    office.write("next.csv", "id,price\nD-2,5\n");
    office.run(OFFICER, "submit next.csv --type deal", 2, &["--private-to", "--public-only"]);
    office.run(OFFICER, "submit next.csv --type deal --public-only", 0, &["1 new"]);
    office.run(OFFICER, &format!("record set deal D-2 price={SECRET}"), 2, &["public-only"]);
}

/// The seller has signed no private lot.
fn stranger_changes_no_default(office: &Office) {
    office.write("lot.json", json!({"id": "L-2", "price": 1}));
    office.run(OUTSIDER, "submit lot.json --type lot --private-to Seller", 0, &["1 new"]);

    for (user, key) in [(OFFICER, "L-0"), (CLERK, "L-1")] {
        office.put(user, "lot", json!({"id": key}));
    }

    office.run(OFFICER, "submit lot.json --type lot --force", 2, &["private to Outsider, Seller"]);
    let refusal = office.run(CLERK, "submit lot.json --type lot", 2, &["it is private"]);
    assert!(!refusal.contains("Outsider"), "{refusal}");
    office.run(CLERK, "submit lot.json --type lot --public-only", 0, &["1 new"]);
}

fn holder_is_found_by_its_name(office: &Office) {
    office.write("invoices.csv", "Invoice No,Competitor\nI-2,Outsider\n");
    office.run(OFFICER, "submit invoices.csv --type invoice", 2, &["Competitor=buyer"]);

    office.write("invoices.csv", "Invoice No,Competitor\nI-2,Seller\n");
    office.run(OFFICER, "submit invoices.csv --type invoice --map Competitor=buyer", 0, &["1 new"]);
}

fn proposed_record_keeps_its_key_until_it_is_withdrawn(office: &Office) {
    office.put(OUTSIDER, "tender", json!({"id": "T-1"}));
    let propose = "submit record.json --type tender --propose";
    let said = office.run(OFFICER, &format!("{propose} --private-to Outsider"), 0, &[]);
    let proposal = said.split_whitespace().rfind(|word| word.len() == 64).expect("an id");

    // The proposal is the only private tender so far, and it changes the default for other keys.
    office.write("other.json", json!({"id": "T-9"}));
    office.run(OFFICER, "submit other.json --type tender --propose", 2, &["--public-only"]);

    let private = "in a proposal, private to Outsider, Seller";
    office.run(OFFICER, &format!("record set tender T-1 price={SECRET} --propose"), 2, &[private]);
    office.run(OFFICER, &format!("record step tender quoted T-1 price={SECRET}"), 1, &[private]);

    office.run(OUTSIDER, &format!("proposals decline {proposal} --reason no"), 0, &[]);
    office.run(OFFICER, propose, 2, &[private]);

    // A record that a user has only endorsed is its organisation's own, too.
    office.write("tender.json", json!({"id": "T-2", "price": 9}));
    let propose = "submit tender.json --type tender --propose --private-to Outsider";
    let said = office.run(OFFICER, propose, 0, &[]);
    let proposal = said.split_whitespace().rfind(|word| word.len() == 64).expect("an id");
    office.run(OUTSIDER, &format!("proposals sign {proposal}"), 0, &[]);
    let publish = "submit tender.json --type tender --public-only";
    office.run(OUTSIDER, publish, 2, &["held privately", "--force"]);
}

fn reference_does_not_go_to_a_public_namesake(office: &Office) {
    let invoice = |request: &str| json!({"number": "I-1", "buyer": "Seller", "request": request});
    office.write("invoice.json", invoice("R-1"));
    office.run(OFFICER, "submit invoice.json --type invoice", 2, &["R-1@Seller, R-1@Outsider"]);
    office.put(OFFICER, "invoice", invoice("R-1@Seller"));
}

fn export_reaches_only_its_holders(office: &Office) {
    for (command, file) in [
        ("export records --type deal", "exported.jsonl"),
        ("export records --type deal", "exported.xlsx"),
        ("transactions --type deal", "found.csv"),
        ("record list deal", "listed.csv"),
        ("record list deal", "listed.jsonl"),
    ] {
        let export = format!("{command} --out {file}");
        office.run(OFFICER, &export, 2, &["add --private", "or --public-only"]);
        office.run(OFFICER, &format!("{export} --private"), 0, &[]);

        // Whoever gets the file cannot publish it by mistake.
        for flags in ["", " --type memo", " --type lot --force", " --type lot --public-only"] {
            office.run(OUTSIDER, &format!("submit {file}{flags}"), 2, &["export of a private"]);
        }
        let wider = format!("submit {file} --type memo --private-to Outsider");
        office.run(OFFICER, &wider, 2, &["that Outsider does not hold"]);
    }
    let wider = "submit found.csv --type lot --private-to Outsider";
    office.run(OFFICER, wider, 2, &["that Outsider does not hold"]);
    office.run(OFFICER, "submit listed.csv --type deal --amend", 0, &["0 new"]);

    let public = office.run(OFFICER, "record list deal --format csv --public-only", 0, &["D-2"]);
    assert!(!public.contains(SECRET) && !public.contains("_holders"), "{public}");

    office.run(OFFICER, "export transactions --private --out all.csv", 0, &["of them private"]);
    office.run(OUTSIDER, "submit all.csv --public-only", 2, &["export of a private"]);
    office.run(OFFICER, "export transactions --public-only --out open.csv", 0, &[]);
    let public = fs::read_to_string(office.path("open.csv")).expect("a file");
    assert!(!public.contains(SECRET), "{public}");
}

fn type_that_became_private_keeps_its_guards(office: &Office) {
    let set_type = |rest: &str| {
        let schema = "schema: {properties: {code: {}, client: {}, price: {}}}";
        office.write("offer.yaml", format!("{schema}\nkey: [code]\n{rest}"));
        office.run(OUTSIDER, "record-type set offer --from offer.yaml --out offer.json", 0, &[]);
        office.run(OFFICER, "endorse offer.json", 0, &[]);
        office.run(OUTSIDER, "send offer.json", 0, &[]);
        fs::remove_file(office.path("offer.json")).expect("the file");
    };
    set_type("");
    office.put(OFFICER, "offer", json!({"code": "O-1", "client": "Seller"}));
    office.run(OFFICER, "submit record.json --type offer --private-to Seller", 0, &["1 new"]);
    office.put(OUTSIDER, "offer", json!({"code": "O-2", "client": "Seller"}));
    office.put(OUTSIDER, "offer", json!({"code": "O-3", "client": "Outsider"}));
    set_type("private: {holders: [/client]}");

    office.write("row.json", json!({"code": "O-1", "client": "Seller", "price": SECRET}));
    office.run(OFFICER, &format!("record set offer O-1 price={SECRET}"), 2, &["held privately"]);
    office.run(OFFICER, "submit row.json --type offer --amend --force", 2, &["private to Seller"]);
    office.run(CLERK, &format!("record set offer O-2 price={SECRET}"), 2, &["public-only"]);

    // An older record stays public, and so do its new values.
    office.write("older.json", json!({"code": "O-3", "client": "Outsider", "price": 9}));
    let amend = "submit older.json --type offer --amend";
    office.run(OUTSIDER, amend, 2, &["would be public", "--public-only"]);
    office.run(OUTSIDER, &format!("{amend} --public-only"), 0, &["1 amended"]);
    office.write("newer.json", json!({"code": "O-4", "client": "Outsider"}));
    office.run(OUTSIDER, "submit newer.json --type offer --public-only", 2, &["makes it private"]);
}

fn damaged_key_is_not_published(office: &Office) {
    office.write("damaged.csv", format!("id,price\n7,{SECRET}\n"));
    office.run(OFFICER, "submit damaged.csv --type deal", 2, &["line 2"]);
    office.run(OFFICER, "submit damaged.csv --type deal --accept-keys", 2, &["public-only"]);
}

fn user_without_access_has_the_same_rule(office: &Office) {
    for flag in ["--force", "--public-only"] {
        let load = format!("submit deals.csv --type deal {flag}");
        office.run(CLERK, &load, 2, &["line 2", "it is private"]);
    }

    office.write("public.csv", "id,price\nD-3,6\n");
    office.run(CLERK, "submit public.csv --type deal --public-only", 0, &["1 new"]);
    office.run(CLERK, "record set deal D-3 price=7 --public-only", 0, &["amended"]);

    // An organisation without private deals notices nothing.
    office.run(OUTSIDER, "submit public.csv --type deal", 0, &["1 new"]);
}

fn step_does_not_go_to_a_public_namesake(office: &Office) {
    office.write("request.json", json!({"id": "R-1"}));
    office.run(OFFICER, "submit request.json --type request --private-to Seller", 0, &["1 new"]);
    office.run(OUTSIDER, "submit request.json --type request", 0, &["1 new"]);

    let quote = format!("record step request quoted price={SECRET}");
    for choice in ["R-1", "--where id:eq:R-1"] {
        let both = ["R-1@Outsider (public)", "R-1@Seller (private to Seller)"];
        office.run(OFFICER, &format!("{quote} {choice}"), 1, &both);
    }
    office.run(OFFICER, &format!("{quote} R-1 --private-to Seller"), 0, &["1 record quoted"]);
    office.run(OFFICER, &format!("{quote} R-1"), 1, &["2 records have this key"]);

    let amend = "record set request R-1@Outsider note=late --check --public-only";
    office.run(OFFICER, amend, 0, &["1 record public", "submitter of Outsider"]);
}

fn record_without_a_key_needs_an_audience(office: &Office) {
    office.write("prices.csv", format!("number,amount\nINV-1,{SECRET}\n"));
    for flags in ["", " --force", " --check", " --out signed.json"] {
        office.run(OUTSIDER, &format!("submit prices.csv{flags}"), 2, &["--type", "--public-only"]);
    }

    office.write("notice.json", json!({"text": "closed on Monday"}));
    office.run(OUTSIDER, "submit notice.json --public-only --wait", 0, &["1 committed"]);

    // Only the organisation that signs a private memo must say who gets its next one.
    office.write("terms.json", json!({"days": 30}));
    office.run(OFFICER, "submit terms.json --type memo --private-to Outsider --wait", 0, &[]);
    office.write("memo.json", json!({"price": SECRET}));
    office.run(CLERK, "submit memo.json --type memo", 2, &["type memo", "--public-only"]);
    office.write("reply.json", json!({"text": "thank you"}));
    office.run(OUTSIDER, "submit reply.json --type memo --wait", 0, &["1 committed"]);
}

fn library_has_the_same_guards(office: &Office) {
    let deal = json!({"type": "deal", "create": {"id": "007", "price": 271_828}});
    let creation: Request = serde_json::from_value(deal).expect("a request");
    let invoice = json!({"number": "INV-1", "buyer": "Seller", "amount": SECRET});

    block_on(async {
        let client = Client::connect(office.0.user(OFFICER)).await?;

        let refusal = client.revise(&[creation]).await.expect_err("it is private").to_string();
        assert!(refusal.contains("deal 007@Seller is held privately"), "{refusal}");

        let refusal = client.submit(&invoice, None).await.expect_err("it is private").to_string();
        assert!(refusal.contains("Client::publish"), "{refusal}");
        client.publish(&json!({"text": "open on Sunday"}), None).await?;
        Ok::<(), ClientError>(())
    })
    .expect("it connects");
}

fn another_members_node_cannot_tell(office: &mut Office) {
    office.0.kill_node(1);
    office.run(OFFICER, "submit deals.csv --type deal", 2, &["none of its nodes answers"]);

    office.write("edits.json", json!([{"type": "deal", "create": {"id": "D-4", "price": 8}}]));
    office.run(OFFICER, "record apply edits.json", 2, &["none of its nodes answers"]);
    office.run(OFFICER, "record apply edits.json --force", 2, &["none of its nodes answers"]);
    office.run(OFFICER, "record apply edits.json --public-only", 0, &["creates deal D-4"]);
}

//! Sheets as people keep them: they grow, have lines, and spell one name in several ways. All runs
//! with public types and books, and again with private ones.

use std::fs;

use minidlt_integration::{Cluster, Mode, commands::expect};
use serde_json::{Value, json};

use crate::manual::type_in;

/// Of the organisation that keeps the private book.
const DEPOT: &str = "admin";
const SHOP: &str = "clerk";
const NETWORK: &str = "
organisations: [Depot, Shop]
nodes: [{organisation: Depot}, {organisation: Shop}]
users:
  - {name: admin, organisation: Depot, roles: &all [admin, policyinvoker, submitter]}
  - {name: clerk, organisation: Shop, roles: *all}
";
const NOTES: &str = "id,lines.sku,lines.to,lines.count";

fn types() -> [(&'static str, Value); 5] {
    let of = |fields: Value, mut keyed: Value| {
        keyed["key"] = json!(["id"]);
        json!({"schema": {"properties": fields}, "keyed": keyed})
    };
    let text = json!({"type": "string"});
    let lines = json!({
        "type": "array",
        "items": {"properties": {"sku": text, "to": text, "count": {"type": "number"}}},
    });
    let of_lines = json!([
        {"book": "stock", "each": "/lines", "asset": "/sku", "to": "/to", "amount": "/count"},
    ]);
    let of_product = json!([{"book": "stock", "asset": "/product", "to": "Shop", "amount": "1"}]);
    let states = |first: Value| {
        let steps = json!([
            {"from": "reported", "to": "approved", "fields": ["slip"]},
            {
                "from": "approved",
                "to": "paid",
                "policy": {"organisation_in": "/payer", "role": "submitter"},
            },
        ]);
        json!({"states": {"field": "status", "first": first, "steps": steps}})
    };
    let reading = json!({"id": text, "payer": text, "status": text, "slip": text});
    [
        ("note", of(json!({"id": text, "lines": lines}), json!({"moves": of_lines}))),
        ("product", of(json!({"id": text}), json!({}))),
        (
            "receipt",
            of(
                json!({"id": text, "product": text}),
                json!({"moves": of_product, "references": {"product": "product"}}),
            ),
        ),
        ("reading", of(reading.clone(), states(json!(["reported"])))),
        ("estimate", of(reading, states(json!(["reported", "approved"])))),
    ]
}

struct Office(Cluster);

impl Office {
    fn start(is_private: bool) -> Self {
        let mut cluster = Cluster::init_from(NETWORK, 2, Mode::Bft);
        cluster.change_genesis(|genesis| {
            let issuers =
                ["Depot", "Shop"].map(|name| json!({"organisation": name, "role": "admin"}));
            let mut book = json!({"decimals": 0, "issue": {"any": issuers}});
            if is_private {
                book["keeper"] = "Depot".into();
            }
            genesis.books.insert(
                "stock".parse().expect("a name"),
                serde_json::from_value(book).expect("a book"),
            );
            for (name, mut file) in types() {
                if is_private {
                    file["keyed"]["private"] = json!({"holders": ["Depot", "Shop"]});
                }
                genesis.record_types.insert(
                    name.parse().expect("a name"),
                    serde_json::from_value(file).expect(name),
                );
            }
        });
        cluster.start_all();
        Self(cluster)
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.0.directory.path().join(name), text).expect("written");
    }

    #[track_caller]
    fn run(&self, user: &str, line: &str, code: i32, parts: &[&str]) -> String {
        self.0.wait_agreed();
        expect(&self.0, user, line, code, parts)
    }

    /// Spaces separate the rows. Flags may follow the type.
    #[track_caller]
    fn load(&self, user: &str, record_type: &str, rows: &str, code: i32, parts: &[&str]) {
        self.write("sheet.csv", &(rows.replace(' ', "\n") + "\n"));
        self.run(user, &format!("submit sheet.csv --type {record_type}"), code, parts);
    }
}

#[test]
fn public_sheets_are_read_as_they_are_meant() {
    work(&Office::start(false));
}

#[test]
fn private_sheets_are_read_as_they_are_meant() {
    work(&Office::start(true));
}

fn work(office: &Office) {
    suspicious_names_open_a_balance_only_on_purpose(office);
    a_misspelt_balance_does_not_look_empty(office);
    one_record_is_one_asset(office);
    errors_of_moves_name_their_line(office);
    a_sheet_grows_while_its_records_take_steps(office);
    a_run_skips_the_records_of_others(office);
    a_doubt_stops_the_load_until_a_flag_settles_it(office);
}

fn a_doubt_stops_the_load_until_a_flag_settles_it(office: &Office) {
    let rows =
        format!("{NOTES} T-1,TIN,Shop,100 T-2,TIN,Shop,250 Subtotal,TIN,Shop,350 T-3,TIN,Shop,60");
    office.load(SHOP, "note", &rows, 2, &["line 4", "--skip 4", "--accept totals"]);
    office.load(SHOP, "note --skip 4", &rows, 0, &["3 new"]);
    office.run(SHOP, "balance list stock --asset TIN", 0, &["410"]);

    let misspelt = "id,slips May,S-2";
    office.load(SHOP, "reading --amend", misspelt, 2, &[r#"no field for column "slips""#]);
}

fn suspicious_names_open_a_balance_only_on_purpose(office: &Office) {
    office.load(
        SHOP,
        "note",
        &format!("{NOTES} N-1,00123,Shop/007,5 N-1,EUR,Shop,7 N-1,EUR,Depot/bay,1"),
        0,
        &["1 new"],
    );
    for (cells, cause) in [
        ("123,Shop", r#"asset "123" looks like "00123", which book 'stock' has"#),
        ("eur,Shop", r#"looks like "EUR""#),
        ("4.01235E+12,Shop", "a spreadsheet has rounded"),
        ("W-9\u{200b},Shop", "invisible character"),
        ("W–1,Shop", r#"looks like "W-1", which another row has"#),
        ("EUR,Shop/7", r#"account "Shop/7" looks like "Shop/007""#),
        ("EUR,Depot/#N/A", "error value"),
    ] {
        let rows = format!("{NOTES} N-2,W-1,Shop,1 N-3,EUR,Shop,2 N-3,{cells},9");
        for user in [DEPOT, SHOP] {
            office.load(
                user,
                "note",
                &rows,
                2,
                &["line 4", cause, "1 record with", "--accept-keys"],
            );
        }
    }
    office.load(
        SHOP,
        "note --amend",
        &format!("{NOTES} N-1,0123,Shop/007,5"),
        2,
        &[r#"looks like "00123""#],
    );
    let content = json!({"id": "N-2", "lines": [{"sku": "123", "to": "Shop", "count": 1}]});
    office.write("edits.json", &json!([{"type": "note", "create": content}]).to_string());
    office.run(SHOP, "record apply edits.json", 1, &[r#"looks like "00123""#]);
    office.load(SHOP, "note --accept-keys", &format!("{NOTES} N-2,123,Shop,1"), 0, &["1 new"]);
    office.load(
        SHOP,
        "note",
        &format!("{NOTES} N-3,123,Shop/8,1 N-3,W-2,Shop/007,2"),
        0,
        &["1 new"],
    );
}

fn a_misspelt_balance_does_not_look_empty(office: &Office) {
    for command in ["balance history stock", "balance list stock"] {
        office.run(
            SHOP,
            &format!("{command} --asset eur"),
            2,
            &[r#"no asset "eur"; did you mean "EUR"?"#],
        );
        office.run(
            SHOP,
            &format!("{command} --asset EUR --account Shop/7"),
            2,
            &[r#"did you mean "Shop/007"?"#],
        );
        office.run(SHOP, &format!("{command} --asset 123 --account Shop/007"), 0, &[]);
        office.run(SHOP, &format!("{command} --asset USD"), 0, &[]);
    }
}

fn one_record_is_one_asset(office: &Office) {
    office.load(SHOP, "product", "id B-1 B-2 b-2", 0, &["3 new"]);
    office.load(DEPOT, "product", "id B-2", 0, &["1 new"]);
    office.load(
        SHOP,
        "receipt",
        "id,product R-1,B-1 R-2,B-1@Shop",
        2,
        &["line 3", "which another row has"],
    );
    office.load(
        SHOP,
        "receipt",
        "id,product R-1,B-1 R-2,B-2@Shop R-3,B-2@Depot R-4,b-2",
        0,
        &["4 new"],
    );
    office.load(
        SHOP,
        "receipt",
        "id,product R-5,B-1@Shop R-6,B-2",
        2,
        &[r#"like "B-1""#, r#"like "B-2@"#],
    );
}

fn errors_of_moves_name_their_line(office: &Office) {
    for (cells, cause) in [
        ("EUR,Shop,0.5", "allows 0 decimals"),
        (",Shop,3", "/lines/1/sku, which is missing"),
        ("EUR,Shop/,3", "/lines/1/to is not an account"),
        ("EUR,Shpo,3", "Shpo"),
        ("EUR,Shop,-2", "in the opposite direction"),
    ] {
        let rows = format!("{NOTES} N-9,EUR,Shop,1 N-9,{cells} N-9,EUR,Shop,8");
        office.load(SHOP, "note", &rows, 2, &["line 3: note N-9", cause]);
    }
    let checked = check_offline(office, "note");
    assert!(checked.contains("line 3: /lines/1/count must be"), "{checked}");
}

/// Checks the last sheet without a network.
fn check_offline(office: &Office, record_type: &str) -> String {
    let (_, definition) =
        types().into_iter().find(|(name, _)| *name == record_type).expect("a type");
    let mut file = definition["keyed"].clone();
    file["schema"] = definition["schema"].clone();
    office.write("type.yaml", &file.to_string());
    type_in(&office.0, "minidlt record-type check type.yaml sheet.csv 2>&1 || true")
}

fn a_sheet_grows_while_its_records_take_steps(office: &Office) {
    office.load(
        SHOP,
        "estimate",
        "id,payer May,Shop",
        2,
        &[r#"'status'; it can have "reported" or "approved""#],
    );
    office.load(SHOP, "reading", "id,payer May,Shop", 0, &["1 new"]);
    office.run(SHOP, "record step reading approved slip=S-1", 0, &["1 record approved"]);
    office.load(SHOP, "reading", "id,payer May,Shop June,Shop", 0, &["1 new, 1 unchanged"]);
    assert!(check_offline(office, "reading").contains("2 records fit"));
    office.load(
        SHOP,
        "reading",
        "id,payer,status,slip May,Shop,, July,Shop,,",
        0,
        &["1 new, 1 unchanged"],
    );
    office.load(
        SHOP,
        "reading",
        "id,payer,status,slip May,Shop,reported,",
        2,
        &["A row without 'status' keeps"],
    );
    office.write(
        "whole.json",
        r#"[{"id": "May", "payer": "Depot"}, {"id": "June", "payer": "Shop"}]"#,
    );
    office.run(SHOP, "submit whole.json --type reading --amend", 0, &["1 amended, 1 unchanged"]);
    office.run(SHOP, "record show reading May", 0, &["approved", "S-1"]);
    office.run(SHOP, "record show reading July", 0, &["reported"]);
}

fn a_run_skips_the_records_of_others(office: &Office) {
    office.load(DEPOT, "reading", "id,payer August,Depot", 0, &["1 new"]);
    office.run(SHOP, "record step reading approved", 0, &["2 records approved"]);
    office.run(SHOP, "record step reading approved --where id:eq:August", 1, &["reading August"]);
    office.run(SHOP, "record step reading paid --check", 1, &["reading May", "submitter of Depot"]);
    office.run(DEPOT, "record step reading paid", 0, &["1 record paid"]);
}

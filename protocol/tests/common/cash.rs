//! The book `cash`, which submitters of Org01 issue and move. Tests of several crates include this
//! file.

use minidlt_protocol::{
    genesis::Genesis,
    keyed::{Edit, EditConsent, RecordConsent},
    transaction::Content,
    types::RulesVersion,
};
use serde_json::{from_value, json};

pub fn with_cash(genesis: Genesis) -> Genesis {
    let issue = json!({"book": "cash", "asset": "/asset", "to": "/to", "amount": "/amount"});
    let pay = json!({
        "book": "cash",
        "asset": "/asset",
        "from": "Org01",
        "to": "/to",
        "amount": "/amount",
    });
    let step = json!({"from": "held", "to": "paid"});
    let states = json!({
        "field": "state",
        "first": ["held"],
        "pending": ["held"],
        "posted": ["paid"],
        "steps": [step],
    });
    let types = json!({
        "issue": {"schema": true, "keyed": {"key": ["id"], "moves": [issue]}},
        "pay": {"schema": true, "keyed": {"key": ["id"], "moves": [pay]}},
        "hold": {"schema": true, "keyed": {"key": ["id"], "moves": [pay], "states": states}},
    });
    let books =
        json!({"cash": {"decimals": 2, "issue": {"organisation": "Org01", "role": "submitter"}}});
    let record_types = from_value(types).unwrap();
    let books = from_value(books).unwrap();
    Genesis { rules: RulesVersion::LATEST, record_types, books, ..genesis }
}

/// A new `issue`, `pay` or `hold`. The last two debit Org01.
pub fn moving(record_type: &str, to: &str, asset: &str, amount: &str) -> Edit {
    let id = format!("{to} {asset} {amount}");
    let content = Content::from_json(
        &json!({"id": id, "to": to, "asset": asset, "amount": amount, "state": "held"}),
    );
    let after = RecordConsent { terms: 0, parties: vec!["Org01".parse().unwrap()] };
    let consent = Some(Box::new(EditConsent { before: None, after }));
    Edit { consent, ..Edit::create(record_type.parse().unwrap(), content) }
}

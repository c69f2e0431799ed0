//! The dated book `clearing`, whose authority is any submitter of Org01. Tests of several crates
//! include this file.

use minidlt_protocol::{
    genesis::Genesis,
    keyed::{Edit, EditConsent, RecordConsent},
    transaction::Content,
    types::RulesVersion,
};
use serde_json::{Value, from_value, json};

pub fn with_clearing(genesis: Genesis) -> Genesis {
    let charge = json!({
        "book": "clearing",
        "asset": "EUR",
        "from": "Org01",
        "to": "/to",
        "amount": "/amount",
        "date": "/day",
    });
    let step = json!({"from": "held", "to": "paid"});
    let states = json!({
        "field": "state",
        "first": ["held", "paid"],
        "pending": ["held"],
        "posted": ["paid"],
        "steps": [step],
    });
    let moving =
        |stated: Value| json!({"schema": true, "keyed": {"key": ["id"], "moves": [stated]}});
    let limit = json!({
        "control": "limit",
        "book": "clearing",
        "asset": "/asset",
        "to": "/to",
        "amount": "/amount",
    });
    let levy = json!({
        "book": "clearing",
        "asset": "EUR",
        "from": "/from",
        "to": "/to",
        "amount": "/amount",
        "forced": true,
    });
    let types = json!({
        "charge": {"schema": true, "keyed": {"key": ["id"], "moves": [charge], "states": states}},
        "limit": moving(limit),
        "freeze": moving(json!({
            "control": "freeze",
            "book": "clearing",
            "to": "/to",
            "amount": 1,
        })),
        "levy": moving(levy),
    });
    let book = json!({
        "decimals": 2,
        "authority": {"organisation": "Org01", "role": "submitter"},
        "dated": true,
    });
    Genesis {
        rules: RulesVersion::LATEST,
        record_types: from_value(types).unwrap(),
        books: from_value(json!({"clearing": book, "other": book})).unwrap(),
        ..genesis
    }
}

/// A new `charge`, `limit`, `freeze` or `levy`. Its key is made of its fields.
pub fn record(record_type: &str, mut fields: Value) -> Edit {
    let values = fields.as_object().unwrap().values().map(Value::to_string);
    fields["id"] = values.into_iter().collect::<Vec<_>>().join("-").replace(['"', '/'], "").into();
    let parties: Vec<_> =
        (record_type == "charge").then(|| "Org01".parse().unwrap()).into_iter().collect();
    let consent = EditConsent { before: None, after: RecordConsent { terms: 0, parties } };
    Edit {
        consent: Some(consent.into()),
        ..Edit::create(record_type.parse().unwrap(), Content::from_json(&fields))
    }
}

pub fn limit(account: &str, asset: &str, amount: u32) -> Edit {
    record("limit", json!({"to": account, "asset": asset, "amount": amount}))
}

/// Org01 pays Org02.
pub fn charge(amount: u32, day: &str) -> Edit {
    record("charge", json!({"to": "Org02", "amount": amount, "day": day, "state": "paid"}))
}

//! Records under several versions of their type.

use minidlt_core::types::Hash;
use minidlt_rules::keyed::Edit;
use serde_json::{Value, json};

use super::{read, run};
use crate::catalog::TypeCatalog;

fn rules(amount: &str) -> Value {
    let states = json!({
        "field": "state",
        "first": ["open"],
        "steps": [{"from": "open", "to": "paid"}],
        "posted": ["paid"],
    });
    let moves =
        json!([{"book": "cash", "asset": "EUR", "from": "/from", "to": "Org02", "amount": amount}]);
    json!({"key": ["id"], "common": true, "states": states, "moves": moves})
}

/// Versions 1 and 2 pay 10, and version 3 pays 12.
fn versions() -> Value {
    json!({"first": 1, "current": 3, "earlier": [{"until": 2, "keyed": rules("10")}]})
}

fn consent(terms: u64) -> Value {
    json!({"terms": terms, "parties": ["Org01"]})
}

fn record(id: &str, from: &str, state: &str, consent: &Value) -> Value {
    json!({
        "type": "lot",
        "key": id,
        "name": id,
        "owner": "Org02",
        "revision": 1,
        "cancelled": false,
        "consent": consent,
        "content": {"id": id, "from": from, "state": state}, "links": [],
        "author": {
            "name": "trader",
            "organisation": "Org02",
        }, "transaction": Hash::ZERO, "height": 1, "created": 0,
    })
}

#[test]
fn payments_follow_the_version_before_and_after_an_edit() {
    let types =
        TypeCatalog::new(read(&json!({"lot": rules("12")})), read(&json!({"lot": versions()})));
    let own = "Org01".parse().unwrap();
    let paid = |state: &str, before: u64, after: u64| {
        let [old, new] =
            [state, "paid"].map(|state| json!({"id": "A", "from": "Org01", "state": state}));
        let consent = json!({"before": consent(before), "after": consent(after)});
        let edit: Edit = read(&json!({
            "type": "lot",
            "replaces": 1,
            "before": old,
            "content": new,
            "consent": consent,
        }));
        types.payments([&edit], &own, &own).map(|all| all[0].amount.to_string())
    };
    assert_eq!(paid("open", 0, 1).unwrap(), "10");
    assert_eq!(paid("open", 2, 2).unwrap(), "10");
    assert_eq!(paid("open", 3, 3).unwrap(), "12");
    assert_eq!(paid("paid", 2, 3).unwrap(), "2");
    assert!(paid("open", 3, 4).is_err());
}

#[test]
fn upgrade_takes_open_records_to_which_the_user_has_agreed() {
    let nobody = json!({"terms": 1, "parties": []});
    let records = [
        record("agreed", "Org01", "open", &consent(1)),
        record("planted", "Org01", "open", &nobody),
        record("foreign", "Org03", "open", &nobody),
        record("closed", "Org01", "paid", &consent(1)),
        record("current", "Org01", "open", &consent(3)),
    ];
    let verdict = |row: &Value| {
        let current = records.iter().find(|record| record["content"] == row["content"]).unwrap();
        let consent = json!({"before": current["consent"], "after": consent(3)});
        json!({
            "status": "changed",
            "name": current["name"],
            "current": current,
            "consent": consent,
        })
    };
    let answer = |request: &Value| {
        Ok(match request["http"]["path"].as_str().expect("a check sends nothing") {
            "/v1/record-types" => {
                json!({
                    "record_types": [{"name": "lot", "keyed": rules("12"), "versions": versions()}],
                })
            }
            "/v1/record-types/lot/compare?check_keys=true&version=3" => {
                let asked: Value =
                    serde_json::from_str(request["http"]["body"].as_str().unwrap()).unwrap();
                json!({
                    "height": 1,
                    "rows": Value::from_iter(asked["rows"].as_array().unwrap().iter().map(verdict)),
                })
            }
            _ => json!({"records": records, "proposals": []}),
        })
    };
    let upgrade = |options: Value| run(json!({}), json!({"upgrade": options}), &json!([]), answer);

    let report = &upgrade(json!({"check": true}))["done"];
    assert_eq!(report["upgraded"], 1);
    assert_eq!(report["payments"][0]["amount"], "12");
    assert_eq!(report["errors"][0]["name"], "planted");
    assert_eq!(report["errors"][0]["kind"], "consent-required");
    assert_eq!(upgrade(json!({"check": true, "consent": true}))["done"]["upgraded"], 2);
    assert!(
        upgrade(json!({"set": {"id": "other"}}))["failed"]
            .to_string()
            .contains("belongs to the key")
    );
}

use serde_json::{Value, from_value, json};

use super::*;

/// The checks of `order` read `tariff`.
fn current() -> CurrentDefinitions {
    let tariff = json!({
        "schema": true,
        "revision": 0,
        "keyed": {"key": ["id"]},
        "checks": [{"rule": "self.fee > 0"}],
    });
    let keyed = json!({"key": ["id"], "references": {"tariff": "tariff"}});
    let order = json!({
        "schema": true,
        "revision": 0,
        "keyed": keyed,
        "checks": [{"rule": "refs.tariff.open"}],
    });
    let types = json!({"tariff": tariff, "order": order});
    from_value(json!({
        "rules": RulesVersion::LATEST,
        "types": types,
        "versions": {"tariff": 0, "order": 2},
        "keepers": {},
    }))
    .unwrap()
}

fn review(lists: Value) -> Value {
    json!(current().review(&from_value(json!({"set_definitions": lists})).unwrap()))
}

#[test]
fn type_gets_a_version_with_the_type_that_it_reads() {
    let [order, mut tariff] = ["order", "tariff"].map(|name| {
        let name: Name = name.parse().unwrap();
        SetRecordType {
            indexes: vec!["id".into()],
            ..SetRecordType::of(name.clone(), current().types[&name].clone())
        }
    });
    let indexed = review(json!({"record_types": [tariff]}));
    assert_eq!(
        indexed["tariff"]["notes"],
        json!(["it stays at version 0; consent and proposals stay valid"])
    );
    assert!(indexed["order"].is_null());

    tariff.checks.clear();
    for types in [json!([tariff]), json!([order, tariff])] {
        let reviews = review(json!({"record_types": types}));
        let note = "this makes version 3, because its checks depend on tariff; pending proposals \
                    of new records lapse";
        assert_eq!(reviews["order"]["notes"], json!([note]));
        assert_eq!(reviews["tariff"]["warnings"], json!(["this removes the check `self.fee > 0`"]));
    }
}

#[test]
fn book_and_target_of_the_same_change_count() {
    let moves = json!([{"book": "cash", "asset": "EUR", "to": "Farm", "amount": 1}]);
    let keyed = json!({
        "key": ["id"],
        "private": {"holders": ["Bank"]},
        "references": {"lot": "lot"},
        "moves": moves,
    });
    let escrow = json!({
        "name": "escrow",
        "schema": true,
        "keyed": keyed,
        "checks": [{"rule": "refs.lot.done"}],
    });
    let lot = json!({
        "name": "lot",
        "schema": true,
        "keyed": {"key": ["id"], "private": {"holders": ["/farm"]}},
    });
    let lists = json!({
        "books": [{"name": "cash", "decimals": 0, "keeper": "Bank"}],
        "record_types": [escrow, lot],
    });
    let reviews = review(lists);
    assert!(
        reviews["escrow"]["warnings"].to_string().contains("add Bank to that type's holders"),
        "{reviews}"
    );
    assert_eq!(reviews["lot"]["warnings"], json!([]));
}

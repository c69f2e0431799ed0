//! The rules of blocks for edits and for keyed types.

use minidlt_protocol::{
    codec,
    genesis::{self, Genesis},
    governance::{self, Change, SetRecordType},
    keyed::{Edit, MAX_KEYED_RECORD_BYTES},
    transaction::{Content, Operation},
    types::RulesVersion,
};
use serde_json::{Value, json};

use super::{BOTH, FARM, SHIPMENT, SHOP, lot, shipment, stocked, verdict};
use crate::common::{
    ADMIN, BROKER, NOW, TRADER,
    food::{Food, create, food_genesis},
    name,
};

#[test]
fn each_edit_needs_the_signatures_that_its_type_names() {
    let food = stocked();
    let set = |fields| food.set("shipment", SHIPMENT, fields);
    let cases = [
        (create("shipment", shipment("S-2", &[])), [true, false, true]),
        // Without `amend`, the owner.
        (food.set("lot", "L-1@Org01", json!({"kg": 510})), [true, false, true]),
        (food.cancel("lot", "L-1@Org01"), [true, false, true]),
        // A step with its own fields, and with others.
        (set(json!({"status": "received", "on": "Monday"})), [false, true, true]),
        (set(json!({"status": "received", "lines": []})), [false, false, true]),
        // The receiver cannot be replaced by one who would then sign the step alone.
        (set(json!({"status": "received", "to": "Org01"})), [false, false, true]),
        // The old holder and the new one.
        (food.set("asset", "A", json!({"holder": "Org02"})), [false, false, true]),
        (food.set("asset", "B", json!({"colour": "red"})), [false, true, true]),
        (food.cancel("asset", "B"), [false, false, false]),
    ];
    for (edit, allowed) in cases {
        let expected = allowed.map(|is| if is { "ok" } else { "policy-not-met" });
        assert_eq!(
            [FARM, SHOP, BOTH].map(|signers| verdict(&food, signers, vec![edit.clone()])),
            expected,
            "{edit:?}"
        );
    }
    assert_eq!(verdict(&food, &[ADMIN], vec![food.cancel("asset", "B")]), "ok");
    let step =
        food.check(SHOP, Operation::Revise(vec![set(json!({"status": "received"}))])).unwrap();
    let explained = step.explain(&food.ledger.registry);
    assert_eq!(explained[0].0, "record type 'shipment', packed → received");
}

#[test]
fn lie_about_the_old_content_fails_whoever_signs() {
    let mut food = stocked();
    let mut theft = food.set("asset", "A", json!({"holder": "Org02", "stolen": true}));
    theft.before = Some(Content::from_json(&json!({"id": "A", "holder": "Org02"})));
    assert!(
        food.commit(SHOP, vec![theft]).contains("`before` or `owner` is not that of revision 1")
    );
    let other_owner =
        Edit { owner: Some(name("Org02")), ..food.set("asset", "B", json!({"colour": "red"})) };
    assert!(food.commit(SHOP, vec![other_owner]).contains("`before` or `owner`"));
    // Another encoding of the same content is no lie.
    let mut honest = food.set("lot", "L-1@Org01", json!({"kg": 510}));
    honest.before = Some(Content::from_json(&json!({"number": "L-1", "kg": 480.0})));
    assert_eq!(food.commit(FARM, vec![honest]), "ok");
}

#[test]
fn bad_edits_are_refused_by_name() {
    let food = stocked();
    let keyed = |number: Value| create("lot", json!({"number": number}));
    let set = |fields| food.set("shipment", SHIPMENT, fields);
    let mut received = shipment("S-2", &[]);
    received["status"] = json!("received");
    let mut nowhere = shipment("S-2", &[]);
    nowhere["from"] = json!("Atlantis");
    let cases = [
        (vec![create("lot", json!({"kg": 1}))], "bad-record-key", "its key 'number' is missing"),
        (vec![keyed(json!("x".repeat(201)))], "bad-record-key", "has 201 bytes"),
        (vec![keyed(json!("L-1 "))], "bad-record-key", "ends with a space"),
        (vec![keyed(json!("L\u{0}1"))], "bad-record-key", "control character"),
        (vec![keyed(json!(1.5))], "bad-record-key", "neither text nor a whole number"),
        (
            vec![keyed(json!(7)), keyed(json!("7"))],
            "bad-record-key",
            "record 1 (lot 7@Org01): it stands twice",
        ),
        (vec![set(json!({"number": "S-9"}))], "bad-record-key", "a key never changes"),
        (vec![set(json!({"from": "Org02"}))], "fixed-field", "'from' is fixed"),
        (
            vec![set(json!({"status": "lost"}))],
            "bad-step",
            r#"from "packed" to "lost"; from there it can go to "received""#,
        ),
        (vec![set(json!({"lines.lot": null}))], "record-does-not-fit", "not clear which counts"),
        (vec![create("shipment", received)], "bad-step", r#"it can have "packed""#),
        (vec![set(json!({"year": 2026}))], "no-change", "changes nothing"),
        (
            vec![lot("L-8", 1), create("lot", json!({"number": "L-9", "kg": "x"}))],
            "record-does-not-fit",
            "record 1 (lot L-9",
        ),
        (vec![create("shipment", nowhere)], "unknown-organisation", "Atlantis is no organisation"),
        (
            vec![food.set("asset", "A", json!({"holder": 5}))],
            "unknown-organisation",
            "/holder of a record does not name",
        ),
        (
            vec![Edit { owner: Some(name("Org02")), ..lot("L-9", 1) }],
            "other-organisation",
            "not to Org02",
        ),
        (vec![create("note", json!({}))], "wrong-operation", "have no key"),
        (vec![create("none", json!({}))], "unknown-record-type", "'none'"),
        (vec![Edit { replaces: Some(1), ..lot("L-1", 1) }], "malformed-transaction", "needs both"),
        (
            vec![keyed(json!("x".repeat(MAX_KEYED_RECORD_BYTES)))],
            "malformed-transaction",
            "one with a key may have",
        ),
        (vec![], "malformed-transaction", "0 records"),
    ];
    for (edits, kind, words) in cases {
        let refusal = food.check(BOTH, Operation::Revise(edits)).unwrap_err();
        assert!(
            refusal.kind() == kind && refusal.to_string().contains(words),
            "{kind}, {words}: {refusal:?}"
        );
    }
    let plain = Operation::Record {
        record_type: Some(name("lot")),
        contents: lot("L-9", 1).content.into_iter().collect(),
        documents: vec![],
    };
    assert_eq!(food.check(FARM, plain).unwrap_err().kind(), "wrong-operation");
    let lines: Vec<u8> = vec![0; 60_000];
    let large = (0..5).map(|n| create("shipment", json!({"year": n, "number": 1, "lines": lines})));
    assert_eq!(verdict(&food, FARM, large.collect()), "oversized-transaction");
    let many = (0..12).map(|n| create("lot", json!({"number": n, "lines": lines})));
    assert_eq!(
        verdict(&food, FARM, many.collect()),
        "oversized-transaction",
        "too much for its schema"
    );
}

#[test]
fn edit_is_judged_again_when_its_type_changes() {
    let mut food = stocked();
    let signed =
        food.sign(FARM, Operation::Revise(vec![food.set("lot", "L-1@Org01", json!({"kg": 1}))]));
    let verified = food.network.shared(&signed);
    let registry = std::sync::Arc::make_mut(&mut food.ledger.registry);
    let mut set = SetRecordType::of(name("lot"), registry.record_types[&name("lot")].clone());
    set.keyed.as_mut().unwrap().fixed.push("kg".into());
    governance::apply(&Change::SetRecordType(set), registry, NOW).unwrap();
    assert!(verified.is_affected(&food.network.registry, registry));
    assert_eq!(verified.check_rules(registry).unwrap_err().kind(), "fixed-field");
}

#[test]
fn bad_keyed_types_are_refused_in_a_change_and_in_a_genesis() {
    let step = json!({"from": "a", "to": "b"});
    let cases = [
        (json!({"key": []}), "'key' has 0 entries"),
        (json!({"key": ["a", "a"]}), r#"'key' has "a" twice"#),
        (json!({"key": ["/a"]}), "without a slash"),
        (
            json!({"key": ["a"], "references": {"b": "note"}}),
            "the type 'note', which is not there or has no key",
        ),
        (
            json!({"key": ["a"], "states": {"field": "a", "first": ["a"], "steps": [step]}}),
            "could never change",
        ),
        (
            json!({"key": ["a"], "states": {"field": "s", "first": ["a"], "steps": [step, step]}}),
            r#""a → b" twice"#,
        ),
        (
            json!({"key": ["a"], "cancel": {"organisation": "Org09", "role": "admin"}}),
            "could never be met",
        ),
    ];
    let set = |set: Value| {
        let mut registry = food_genesis().registry();
        governance::apply(
            &Change::SetRecordType(serde_json::from_value(set).unwrap()),
            &mut registry,
            NOW,
        )
    };
    for (keyed, words) in cases {
        let refused =
            set(json!({"name": "new", "schema": true, "keyed": keyed})).unwrap_err().to_string();
        let mut genesis = food_genesis();
        genesis.record_types.insert(
            name("new"),
            serde_json::from_value(json!({"schema": true, "keyed": keyed})).unwrap(),
        );
        let in_genesis = genesis::check(&genesis).unwrap_err().to_string();
        assert!(
            refused.contains(words) && in_genesis.contains(words),
            "{words}: {refused}; {in_genesis}"
        );
    }
    assert!(
        set(json!({
            "name": "new",
            "schema": true,
            "keyed": {"key": ["a"], "references": {"b": "new"}},
        }))
        .is_ok()
    );
    let other_key = json!({"key": ["kg"]});
    let common = json!({"key": ["number"], "common": true});
    for (name, keyed) in [
        ("lot", Some(other_key.clone())),
        ("lot", Some(common)),
        ("lot", None),
        ("note", Some(other_key)),
    ] {
        let mut change = json!({"name": name, "revision": 0, "schema": {}});
        change.as_object_mut().unwrap().extend(keyed.map(|keyed| ("keyed".to_owned(), keyed)));
        assert!(set(change).unwrap_err().to_string().contains("never change"));
    }
}

#[test]
fn second_rules_refuse_all_that_their_release_cannot_read() {
    let old = Genesis { rules: RulesVersion::SECOND, ..food_genesis() };
    assert!(genesis::check(&old).unwrap_err().to_string().contains("from 'rules: 3' on"));
    let food = Food::of(Genesis { record_types: Default::default(), ..old });
    assert_eq!(verdict(&food, &[TRADER, BROKER], vec![lot("L-1", 1)]), "rules-too-old");
    let plain = SetRecordType::new(name("new"), Content::from_json(&json!(true)));
    let keyed = SetRecordType {
        keyed: serde_json::from_value(json!({"key": ["a"]})).unwrap(),
        ..plain.clone()
    };
    for set in [keyed, SetRecordType { indexes: vec!["a".into()], ..plain.clone() }] {
        let refusal =
            food.check(&[ADMIN], Operation::Change(Change::SetRecordType(set).into())).unwrap_err();
        assert_eq!(refusal.kind(), "rules-too-old");
    }
    // Nor may the new fields be there without a value: one more entry in the map, with null or an
    // empty list.
    for entry in [b"\x65keyed\xf6".as_slice(), b"\x67indexes\x80"] {
        let mut bytes = [codec::encode(&plain).as_slice(), entry].concat();
        bytes[0] += 1;
        assert!(codec::scan(&bytes, codec::Profile::Protocol).is_ok());
        assert!(codec::decode::<SetRecordType>(&bytes, bytes.len()).is_err());
    }
}

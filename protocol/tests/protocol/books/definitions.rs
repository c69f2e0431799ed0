//! Which books and types the ledger accepts.

use minidlt_protocol::{codec, registry::KeyRules};

use super::*;

fn new_type(keyed: Value) -> Value {
    json!({
        "set_record_type": {
            "name": "order",
            "schema": true,
            "keyed": with(json!({"key": ["id"]}), keyed),
        },
    })
}

fn states(fields: Value) -> Value {
    json!({
        "states": with(json!({
            "field": "status",
            "first": ["a"],
            "steps": [{"from": "a", "to": "b"}],
        }), fields),
    })
}

#[test]
fn unsound_moves_are_refused() {
    let mut market = Market::new();
    let one = |fields| {
        json!({
            "moves": [
                with(json!({"book": "bonds", "asset": "X", "to": "/to", "amount": 1}), fields),
            ],
        })
    };
    let sound = |fields| with(one(json!({})), fields);
    for (keyed, reason) in [
        (one(json!({"book": "gold"})), "set that book first"),
        (one(json!({"to": "buyer"})), "\"buyer\" as 'to'"),
        (one(json!({"amount": 0.5})), "as 'amount'"),
        (one(json!({"each": "lines"})), "as 'each'"),
        (json!({"moves": [{"book": "bonds", "asset": "X", "amount": 1}]}), "needs 'from' or 'to'"),
        (one(json!({"book": "mass", "asset": null})), "needs 'asset'"),
        (one(json!({"book": "mass", "asset": "/lot", "from": "/from"})), "from 'references'"),
        (
            with(
                one(json!({"book": "mass", "asset": "/lot"})),
                json!({"references": {"lot": "lot"}}),
            ),
            "its own move",
        ),
        (sound(json!({"private": {"holders": ["/to"]}})), "would reveal what a private type moves"),
        (sound(states(json!({}))), "would never count"),
        (sound(states(json!({"posted": ["c"]}))), "not in 'first' or a step"),
        (sound(states(json!({"posted": ["b"], "pending": ["b"]}))), "twice"),
        (
            sound(states(json!({"steps": [{"from": "a", "to": "b", "match": true}]}))),
            "'common: true'",
        ),
        (states(json!({"posted": ["b"]})), "need 'moves'"),
    ] {
        says(market.govern(new_type(keyed)), reason);
    }
    assert_eq!(market.govern(new_type(json!({}))), "ok");
    says(market.change_type("order", "/keyed", sound(json!({}))), "only a new type");
}

#[test]
fn moves_and_states_never_change_under_rules_4() {
    let mut market = Market::under_rules(RulesVersion::FOURTH);
    for (of, pointer, fields) in [
        ("trade", "/keyed/moves/0", json!({"to": "Org03"})),
        ("trade", "/keyed", json!({"states": null})),
        ("trade", "/keyed/states", json!({"field": "stage"})),
        ("trade", "/keyed/states", json!({"pending": ["reported"]})),
        ("trade", "/keyed/states/steps/2", json!({"to": "matched"})),
        ("lot", "/keyed", json!({"references": {}})),
    ] {
        says(market.change_type(of, pointer, fields), "never change");
    }
    let new_state = json!({"first": ["reported", "instant"], "posted": ["settled", "instant"]});
    assert_eq!(market.change_type("trade", "/keyed/states", new_state), "ok");
}

#[test]
fn other_moves_or_states_make_a_new_version_from_rules_5() {
    for rules in [RulesVersion::FIFTH, RulesVersion::LATEST] {
        let mut market = Market::under_rules(rules);
        market.redefine("trade", "/keyed/moves/0", json!({"to": "Org03"}));
        market.redefine("trade", "/keyed/states", json!({"field": "stage"}));
        market.redefine("trade", "/keyed/states", json!({"pending": ["reported"]}));
        market.redefine("trade", "/keyed/states/steps/2", json!({"to": "matched"}));
        market.redefine("trade", "/keyed", json!({"states": null}));
        assert_eq!(market.versions("trade"), [0, 1, 2, 3, 4, 5]);

        says(market.change_type("lot", "/keyed", json!({"references": {}})), "from 'references'");
    }
}

#[test]
fn no_change_lets_an_owner_raise_its_asset_alone() {
    let mut market = Market::new();
    for amend in [
        Value::Null,
        json!({"organisation_in": "/at", "role": "admin"}),
        json!({"majority": "peer"}),
    ] {
        says(
            market.change_type("lot", "/keyed", json!({"fixed": [], "amend": amend})),
            "could raise the amount",
        );
    }
    let mut keyed = json!(market.0.ledger.registry.record_types[&name("lot")].keyed);
    keyed["fixed"] = json!([]);
    says(
        market.change_type("lot", "", json!({"policy": admin_of(SELLER), "keyed": keyed})),
        "could raise the amount",
    );
    assert_eq!(
        market.change_type("lot", "/keyed", json!({"fixed": [], "amend": admin_of(OTHER)})),
        "ok"
    );
    market.must(&[SELLER], create("lot", json!({"id": "L", "at": "Org01", "kg": 480})), &[]);
    let heavier = market.0.set("lot", "L@Org01", json!({"kg": 50_000}));
    assert_eq!(
        market.send(&[OTHER], heavier.clone(), &[]),
        "unsigned",
        "the owner signs for its amount"
    );
    assert_eq!(market.send(&[OTHER, SELLER], heavier, &[]), "ok");
}

#[test]
fn only_the_issuer_of_a_book_changes() {
    let mut market = Market::new();
    let bonds =
        json!({"name": "bonds", "revision": 0, "decimals": 0, "issue": admin_of(DEPOSITORY)});
    for (fields, reason) in [
        (json!({}), "changes nothing"),
        (json!({"revision": null}), "is there already"),
        (json!({"decimals": 1}), "never change"),
        (json!({"decimals": 19}), "from 0 to 18"),
        (json!({"spend": "auditor"}), "never change"),
        (json!({"issue": null}), "needs 'issue'"),
        (json!({"issue": {"organisation_in": "/to", "role": "admin"}}), "'issue' of book 'bonds'"),
        (json!({"name": "claims", "revision": null, "assets": "trade"}), "set the book first"),
    ] {
        says(market.govern(json!({"set_book": with(bonds.clone(), fields)})), reason);
    }
    assert!(
        serde_json::from_value::<Change>(
            json!({"set_book": with(bonds, json!({"spend": "peer"}))})
        )
        .is_err()
    );
}

#[test]
fn older_rules_refuse_every_new_field() {
    let mut market = Market(Food::under(RulesVersion::THIRD));
    for change in [
        json!({"set_book": {"name": "mass", "decimals": 0, "assets": "order"}}),
        new_type(json!({"moves": [{"book": "mass", "to": "/to", "amount": 1}]})),
        new_type(states(json!({"pending": ["a"]}))),
        new_type(states(json!({"steps": [{"from": "a", "to": "b", "match": false}]}))),
    ] {
        let refusal = market
            .0
            .check(&ADMINS, Operation::Change(serde_json::from_value(change).unwrap()))
            .unwrap_err();
        says(refusal.to_string(), "books and moves need version 4");
    }
    assert_eq!(market.send(&[SELLER], create("lot", json!({"number": "L"})), &[]), "bad-consent");
    let is_read = |keyed| {
        codec::decode::<KeyRules>(&codec::encode(&with(json!({"key": []}), keyed)), 999).is_ok()
    };
    let forms = [
        states(json!({})),
        json!({"moves": []}),
        json!({"moves": null}),
        states(json!({"posted": []})),
    ];
    assert_eq!(forms.map(is_read), [true, false, false, false]);
    assert!(
        codec::decode::<Edit>(&codec::encode(&json!({"type": "lot", "consent": null})), 999)
            .is_err()
    );
    let old = Genesis { rules: RulesVersion::THIRD, ..market_genesis() };
    says(minidlt_protocol::genesis::check(&old).unwrap_err().to_string(), "books: bonds:");
}

//! Whose consent steps and parties need from version 4 of the rules on, and what version 3 still
//! accepts.

use minidlt_protocol::{
    genesis,
    governance::Change,
    keyed::Edit,
    private::Attachment,
    transaction::Operation,
    types::{Hash, RulesVersion},
};
use serde_json::{Value, json};

use super::{BOTH, FARM, SHOP, party, verdict, with_orders};
use crate::common::{
    ADMIN,
    food::{Food, create},
};

const THIRD: RulesVersion = RulesVersion::THIRD;
const FOURTH: RulesVersion = RulesVersion::FOURTH;
const LATEST: RulesVersion = RulesVersion::LATEST;
const ORDER: &str = "1@Org01";

/// A chain with an order of Org01 to this receiver.
fn ordered(rules: RulesVersion, keyed: &Value, to: Value) -> Food {
    let mut food = Food::of(with_orders(rules, json!({"schema": true, "keyed": keyed})));
    let order = json!({"n": 1, "from": "Org01", "to": to, "status": "open"});
    assert_eq!(food.commit(FARM, vec![create("order", order)]), "ok");
    food
}

fn with_steps(steps: Value) -> Value {
    json!({
        "key": ["n"],
        "cancel": party("/to"),
        "states": {"field": "status", "first": ["open"], "steps": steps},
    })
}

/// Whether the sender may sign an edit alone, the receiver, and both.
fn allowed(food: &Food, edit: &Edit) -> [bool; 3] {
    let peers = [("node0@Org01", 1), ("node1@Org02", 2)];
    [FARM, SHOP, BOTH]
        .map(|signers| verdict(food, &[signers, &peers].concat(), vec![edit.clone()]) == "ok")
}

#[test]
fn nobody_is_named_for_a_step_that_another_took() {
    let keyed = with_steps(json!([
        {"from": "open", "to": "received", "policy": party("/to")},
        {"from": "received", "to": "open", "policy": party("/to")},
        {"from": "received", "to": "closed", "policy": party("/from"), "fields": ["to"]},
        {"from": "closed", "to": "open", "policy": party("/from"), "fields": ["to"]},
    ]));
    for (rules, alone) in [(THIRD, true), (FOURTH, false), (LATEST, false)] {
        let mut food = ordered(rules, &keyed, json!("Org01"));
        let set = |food: &Food, fields| allowed(food, &food.set("order", ORDER, fields));
        assert_eq!(
            set(&food, json!({"to": "Org02"})),
            [true, false, true],
            "no step was taken yet"
        );
        for fields in
            [json!({"status": "received"}), json!({"status": "closed"}), json!({"to": ""})]
        {
            assert_eq!(food.commit(FARM, vec![food.set("order", ORDER, fields)]), "ok");
            assert_eq!(set(&food, json!({"to": "Org02"})), [alone, false, true]);
            assert_eq!(
                set(&food, json!({"to": "Org02", "status": "closed"})),
                [alone, false, true]
            );
            assert_eq!(set(&food, json!({"note": "late"})), [true, false, true]);
        }
        assert_eq!(
            set(&food, json!({"to": "Org02", "status": "open"})),
            [true, false, true],
            "it starts over"
        );
    }
}

#[test]
fn waiting_edit_is_judged_again_by_new_rules() {
    let keyed = with_steps(json!([{"from": "open", "to": "received", "policy": party("/to")}]));
    let mut food = ordered(THIRD, &keyed, json!("Org01"));
    food.commit(FARM, vec![food.set("order", ORDER, json!({"status": "received"}))]);
    let renaming = Operation::Revise(vec![food.set("order", ORDER, json!({"to": "Org02"}))]);
    let verified = food.network.shared(&food.sign(FARM, renaming));
    let mut registry = (*food.ledger.registry).clone();
    assert_eq!(verified.check_rules(&registry), Ok(()));
    for rules in [FOURTH, LATEST] {
        registry.rules = rules;
        assert_eq!(verified.check_rules(&registry).unwrap_err().kind(), "policy-not-met");
    }
}

#[test]
fn step_adds_documents_only_if_its_type_says_so() {
    let mut keyed = with_steps(json!([{"from": "open", "to": "received", "policy": party("/to")}]));
    let with_terms = |rules, keyed: &Value| {
        let food = ordered(rules, keyed, json!("Org02"));
        [food.set("order", ORDER, json!({"status": "received"})), food.cancel("order", ORDER)].map(
            |edit| {
                let documents =
                    vec![Attachment { name: "terms.txt".into(), bytes: 3, sha256: Hash::ZERO }];
                allowed(&food, &Edit { documents, ..edit })
            },
        )
    };
    let receiver = [false, true, true];
    let both = [false, false, true];
    assert_eq!(with_terms(THIRD, &keyed), [receiver, receiver]);
    for rules in [FOURTH, LATEST] {
        assert_eq!(with_terms(rules, &keyed), [both, both]);
    }
    for (documents, expected) in [(true, receiver), (false, both)] {
        keyed["states"]["steps"][0]["documents"] = json!(documents);
        for rules in [FOURTH, LATEST] {
            assert_eq!(with_terms(rules, &keyed), [expected, both]);
        }

        // Release 0.3.0 cannot read the member, whatever its value.
        let old = genesis::check(&with_orders(THIRD, json!({"schema": true, "keyed": keyed})));
        assert!(old.unwrap_err().to_string().contains("from 'rules: 4' on"));
        let set = serde_json::from_value(json!({"name": "order", "schema": true, "keyed": keyed}))
            .unwrap();
        let refusal = Food::under(THIRD)
            .check(&[ADMIN], Operation::Change(Change::SetRecordType(set).into()));
        assert_eq!(refusal.unwrap_err().kind(), "rules-too-old");
    }
}

#[test]
fn owner_signs_for_a_party_that_a_record_does_not_name() {
    let amended_by = |amend: Value| json!({"key": ["n"], "amend": amend});
    let repairs = |rules, amend, to: &Value| {
        let food = ordered(rules, &amended_by(amend), to.clone());
        [food.set("order", ORDER, json!({"to": "Org02"})), food.cancel("order", ORDER)]
            .map(|edit| allowed(&food, &edit))
    };
    for rules in [FOURTH, LATEST] {
        for to in [json!(""), Value::Null, json!(5)] {
            // Under the second policy, a stranger must not take the record by naming itself.
            for amend in [json!({"all": [party("/from"), party("/to")]}), party("/to")] {
                assert_eq!(repairs(THIRD, amend.clone(), &to), [[false; 3]; 2]);
                assert_eq!(repairs(rules, amend, &to), [[false, false, true], [true, false, true]]);
            }
            let or_registrar =
                json!({"any": [party("/to"), {"organisation": "Org02", "role": "submitter"}]});
            assert_eq!(
                repairs(rules, or_registrar, &to),
                [[false, true, true]; 2],
                "the owner gains nothing"
            );
        }
        let two_of_three =
            json!({"at_least": 2, "of": [party("/to"), party("/bank"), party("/insurer")]});
        assert_eq!(
            repairs(rules, two_of_three, &json!("Org02"))[1],
            [false, false, true],
            "the owner counts once"
        );
        let food = ordered(rules, &amended_by(party("/to")), json!("Org02"));
        assert_eq!(allowed(&food, &food.set("order", ORDER, json!({"to": ""}))), [false; 3]);
    }
}

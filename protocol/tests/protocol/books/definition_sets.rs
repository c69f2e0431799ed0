//! Several books, types and policies in one transaction.

use minidlt_protocol::{
    record_type::{MAX_COMPILE_COST, Schema},
    transaction::Content,
};

use super::*;

const MAJORITY: &[Signer] = &[SELLER, BUYER, OTHER];

fn network(rules: RulesVersion) -> Food {
    Food::of(Genesis { rules, ..market_genesis() })
}

fn together(lists: Value) -> Operation {
    serde_json::from_value(json!({"change": {"set_definitions": lists}})).unwrap()
}

/// A dishonest proposer puts it into a block unchecked.
fn commit(food: &mut Food, signers: &[Signer], lists: Value) -> String {
    let signed = food.network.shared(&food.sign(signers, together(lists)));
    food.block_of(&[signed]).remove(0)
}

fn refusal(food: &Food, lists: Value) -> String {
    food.check(&ADMINS, together(lists)).map(drop).unwrap_err().to_string()
}

fn points() -> Value {
    json!({"name": "points", "decimals": 0, "issue": admin_of(OTHER)})
}

/// Each reads the next, and the last reads the first, so no order of single changes would do.
fn ring_member(number: usize) -> Value {
    json!({
        "name": format!("t{number}"),
        "schema": {"properties": {"id": {"type": "string"}, "next": {"type": "string"}}},
        "keyed": {
            "key": ["id"],
            "references": {"next": format!("t{}", (number + 1) % 5)},
            "moves": [{"book": "points", "asset": "P", "to": "/to", "amount": "1"}],
        },
        "checks": [{"rule": "!has(self.next) || refs.next.id != self.id"}],
    })
}

fn application() -> Value {
    json!({"books": [points()], "record_types": (0..5).map(ring_member).collect::<Vec<_>>()})
}

fn changed(number: usize) -> Value {
    with(ring_member(number), json!({"revision": 0, "policy": admin_of(BUYER)}))
}

#[test]
fn book_and_five_types_take_one_transaction_from_rules_5() {
    let old = network(RulesVersion::FOURTH)
        .check(MAJORITY, together(application()))
        .map(drop)
        .unwrap_err();
    assert_eq!(old.kind(), "rules-too-old");
    for rules in [RulesVersion::FIFTH, RulesVersion::LATEST] {
        let mut food = network(rules);
        food.check(MAJORITY, together(application())).unwrap();
        assert_eq!(commit(&mut food, MAJORITY, application()), "ok");
        assert_eq!(food.ledger.registry.record_types.len(), 10);
    }
}

#[test]
fn each_type_gets_one_version_that_pins_the_old_ones() {
    let mut food = network(RulesVersion::LATEST);
    commit(&mut food, MAJORITY, application());
    let indexed = with(ring_member(2), json!({"revision": 0, "indexes": ["next"]}));
    assert_eq!(
        commit(&mut food, MAJORITY, json!({"record_types": [changed(0), changed(1), indexed]})),
        "ok"
    );
    let registry = &food.ledger.registry;
    for number in 0..5 {
        let [reader, target] = [number, (number + 1) % 5].map(|number| name(&format!("t{number}")));
        assert_eq!(registry.type_versions(&reader).collect::<Vec<_>>(), [0, 1]);
        assert_eq!(registry.pinned_version(&reader, 0, &target), Some(0));
    }
    assert_eq!(registry.record_types[&name("t2")].indexes, ["next"]);
}

#[test]
fn one_refused_part_changes_nothing() {
    let mut food = network(RulesVersion::LATEST);
    commit(&mut food, MAJORITY, application());
    assert_eq!(commit(&mut food, MAJORITY, json!({"record_types": [changed(1)]})), "ok");
    let before = food.ledger.registry.clone();
    let stranger = json!({"organisation": "Nobody", "role": "admin"});
    let own_cash = json!({
        "name": "cash",
        "revision": 0,
        "decimals": 2,
        "spend": "admin",
        "issue": admin_of(SELLER),
    });
    let own_rule = json!({"name": "policies", "policy": admin_of(SELLER)});
    for (signers, further, cause) in [
        (MAJORITY, json!({"record_types": [changed(0), changed(1)]}), "has revision 1 by now"),
        (MAJORITY, json!({"policies": [{"name": "spare", "policy": stranger}]}), "policy 'spare'"),
        (MAJORITY, json!({"books": [own_cash]}), "policy 'issue' is not met"),
        (&[SELLER], json!({"policies": [own_rule]}), "policy 'policies' is not met"),
    ] {
        let lists = with(json!({"record_types": [changed(0)]}), further);
        let Operation::Change(change) = together(lists) else { unreachable!() };
        let signers: Vec<_> =
            signers.iter().map(|signer| crate::common::identity(signer.0)).collect();
        let mut registry = (*before).clone();
        let result = governance::permit(&change, &signers, &before)
            .and_then(|()| governance::apply(&change, &mut registry, NOW));
        let said = result.unwrap_err().to_string();
        assert!(said.contains(cause), "{said}");
        assert!(registry == *before);
    }
}

#[test]
fn form_is_bounded_and_hides_no_adoption() {
    let food = network(RulesVersion::LATEST);
    let policy = |name: String| json!({"name": name, "policy": admin_of(SELLER)});
    for (lists, cause) in [
        (json!({}), "sets 0 definitions"),
        (json!({"books": [points(), points()]}), "twice"),
        (json!({"policies": [policy("rules.6".into())]}), "adopts rules"),
        (
            json!({
                "policies": (0..65).map(|number| policy(format!("p{number}"))).collect::<Vec<_>>(),
            }),
            "sets 65",
        ),
    ] {
        let said = refusal(&food, lists);
        assert!(said.contains(cause), "{said}");
    }
}

#[test]
fn types_share_the_budget_for_compiling() {
    let food = network(RulesVersion::LATEST);
    let is_costly = |pattern: &String| {
        let schema = Schema::compile_by(
            &Content::from_json(&json!({"pattern": pattern})),
            RulesVersion::LATEST,
        );
        schema.is_ok_and(|schema| schema.compile_cost() > MAX_COMPILE_COST / 32)
    };
    let pattern = (1..20).map(|tens| format!("^.{{0,{tens}0}}$")).find(is_costly).unwrap();
    let in_schema = json!({"schema": {"pattern": pattern}});
    let in_check =
        json!({"schema": true, "checks": [{"rule": format!("self.id.matches('{pattern}')")}]});
    for costly in [in_schema, in_check] {
        let copies = |count| {
            let named = |number| with(costly.clone(), json!({"name": format!("t{number}")}));
            json!({"record_types": (0..count).map(named).collect::<Vec<_>>()})
        };
        food.check(MAJORITY, together(copies(2))).unwrap();
        let said = refusal(&food, copies(64));
        assert!(said.contains("compiling"), "{said}");
    }
}

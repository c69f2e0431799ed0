//! `format: decimal`, which blocks check from rules 7 on.

use minidlt_protocol::{
    arrival::check_effect,
    transaction::{Content, Operation},
    types::RulesVersion,
};
use serde_json::{Value, json};

use super::{
    FARM,
    checks::change_type,
    consortium::{Consortium, Row, forged, order, rewritten},
    sheets::judge,
    verdict, with_orders,
};
use crate::common::{
    food::{Food, create},
    name,
};

const SIXTH: RulesVersion = RulesVersion::SIXTH;
const LATEST: RulesVersion = RulesVersion::LATEST;
const UNFIT: &str = "record-does-not-fit";

fn schema() -> Value {
    let decimal = json!({"type": "string", "format": "decimal"});
    json!({"properties": {
        "total": decimal,
        "paid": {"anyOf": [decimal, {"const": "nothing"}]},
        "lines": {"items": {"properties": {"price": decimal}}},
    }})
}

/// Orders, whose total is fixed, and notes, which have no key.
fn chain(rules: RulesVersion) -> Food {
    let step = json!({"from": "open", "to": "paid", "fields": ["paid", "lines"]});
    let states = json!({"field": "status", "first": ["open"], "steps": [step]});
    let keyed = json!({"key": ["number"], "fixed": ["total"], "states": states});

    let mut genesis = with_orders(rules, json!({"schema": schema(), "keyed": keyed}));
    let note = serde_json::from_value(json!({"schema": schema()})).unwrap();
    genesis.record_types.insert(name("note"), note);
    Food::of(genesis)
}

fn open_order(total: &str) -> Value {
    json!({"number": 1, "status": "open", "total": total})
}

fn note(total: &str) -> Operation {
    let contents = vec![Content::from_json(&json!({"total": total}))];
    Operation::Record { record_type: Some(name("note")), contents, documents: vec![] }
}

#[test]
fn blocks_refuse_a_bad_decimal_from_rules_7_on_and_clients_under_any() {
    for (rules, in_blocks) in [(SIXTH, "ok"), (LATEST, UNFIT)] {
        let food = chain(rules);
        let verdicts = |total| {
            [
                verdict(&food, FARM, vec![create("order", open_order(total))]),
                food.check(FARM, note(total)).map_or_else(|refusal| refusal.kind(), |_| "ok"),
            ]
        };

        for good in ["0", "-1250.00", "0.10000000000000000001"] {
            assert_eq!(verdicts(good), ["ok"; 2], "{good}");
        }
        for bad in ["1,250.00", "", "1e3", "+5", "007", "5.", " 5"] {
            assert_eq!(verdicts(bad), [in_blocks; 2], "{bad:?} under rules {rules}");
            assert_eq!(judge(&food, ("order", None, false), open_order(bad), None), UNFIT);
        }
    }
}

#[test]
fn node_refuses_a_bad_decimal_without_a_key_on_arrival_under_rules_6() {
    let food = chain(SIXTH);
    for (total, expected) in [("1250.00", "ok"), ("1,250.00", UNFIT)] {
        let transaction = food.check(FARM, note(total)).unwrap();
        let now = food.ledger.head.created;
        let arrived = check_effect(&transaction, &food.ledger.registry, now, |_, _| Ok(()));
        assert_eq!(arrived.map_or_else(|refusal| refusal.kind(), |()| "ok"), expected);
    }
}

#[test]
fn waiting_transaction_with_a_bad_decimal_is_judged_again_at_adoption() {
    let mut food = chain(SIXTH);
    let edit = Operation::Revise(vec![create("order", open_order("1,250.00"))]);
    let waiting = [edit, note("1,250.00")].map(|operation| {
        food.check(FARM, operation).unwrap().verify(&food.ledger.registry).unwrap()
    });

    food.adopt(LATEST);
    for transaction in waiting {
        let refusal = transaction.check_rules(&food.ledger.registry).unwrap_err().to_string();
        assert!(refusal.contains("at /total: '1,250.00' is not a valid decimal"), "{refusal}");
    }
}

#[test]
fn adoption_strands_no_record_with_a_bad_decimal() {
    let mut food = chain(SIXTH);
    let mut stored = open_order("1,250.00");
    stored["remark"] = json!("");
    stored["lines"] = json!([{"price": "1.00"}, {"price": "tba"}]);
    assert_eq!(food.commit(FARM, vec![create("order", stored)]), "ok");
    food.adopt(LATEST);

    for (fields, expected) in [
        (json!({"remark": "urgent"}), "ok"),
        (json!({"lines": [{"price": "tba", "kg": 3}]}), "ok"),
        (json!({"status": "paid", "paid": "1250.00"}), "ok"),
        (json!({"status": "paid", "paid": "nothing", "lines": [{"price": "tba"}]}), "ok"),
        // A text is kept only in the field that has it.
        (json!({"status": "paid", "paid": "1,250.00"}), UNFIT),
        (json!({"lines": [{"price": ""}]}), UNFIT),
    ] {
        let edit = food.set("order", "1@Org01", fields.clone());
        assert_eq!(verdict(&food, FARM, vec![edit]), expected, "{fields}");
    }
    assert_eq!(food.commit(FARM, vec![food.cancel("order", "1@Org01")]), "ok");
}

/// A row whose total a dishonest author has changed after it was compared.
fn with_total(all: &Consortium, number: &str, total: &str) -> Row {
    let compared = all.row(number, json!({"total": "1"}));
    rewritten(compared, &order(number, json!({"total": total})))
}

#[test]
fn holders_refuse_a_new_bad_decimal_and_keep_an_old_one() {
    let mut all = Consortium::under(SIXTH, &[]);
    for of in ["order", "note"] {
        change_type(&mut all.food, of, |set| set["schema"] = schema());
    }
    all.agree(&[1, 2], with_total(&all, "1", "1,250.00"));
    all.food.adopt(LATEST);

    let keyed = with_total(&all, "2", "1,250.00");
    let unkeyed = forged(&keyed, |it| (it.record_type, it.keyed) = (Some(name("note")), None));
    assert!(all.held(2, &[], &[unkeyed]).contains("is not a valid decimal"));
    for row in [keyed, with_total(&all, "1", "2,500.00")] {
        let answer = all.held(2, &[], &[row]);
        assert!(answer.starts_with(UNFIT) && !answer.contains(".00"), "{answer}");
    }

    // Org03 joins, and so cannot know that the total is old.
    all.agree(&[1, 2, 3], all.row("1", json!({"total": "1,250.00", "bank": "Org03"})));
}

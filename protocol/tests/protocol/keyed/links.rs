//! A key without an owner names the record that the signers saw, or the transaction fails.

use minidlt_protocol::{
    draft::Draft,
    keyed::Edit,
    limits::CLOCK_WINDOW_MILLIS,
    transaction::{Operation, SignedTransaction},
    types::RulesVersion,
};
use serde_json::json;

use super::{BOTH, FARM, SHOP, lot, party, with_orders};
use crate::common::food::{Food, create};

/// A chain on which Org02 has the lot L-1.
fn market(rules: RulesVersion) -> Food {
    let keyed = json!({"key": ["n"], "references": {"lot": "lot"}});
    let mut food = Food::of(with_orders(
        rules,
        json!({"schema": true, "policy": party("/seller"), "keyed": keyed}),
    ));
    assert_eq!(food.commit(SHOP, vec![lot("L-1", 500)]), "ok");
    food
}

fn order(seller: &str, lot: &str) -> Edit {
    create("order", json!({"n": 1, "seller": seller, "lot": lot}))
}

fn offer(food: &Food, edits: Vec<Edit>) -> SignedTransaction {
    food.sign(BOTH, Operation::Revise(edits))
}

/// Commits an order. Returns the lot that it links to, or why it failed.
fn outcome(mut food: Food, offer: &SignedTransaction) -> String {
    let said = food.block_of(&[food.network.shared(offer)]).remove(0);
    if said == "ok" { food.get("order", "1@Org01").links[0].name() } else { said }
}

#[test]
fn record_that_is_made_after_signing_takes_no_link() {
    let raced = |rules, order| {
        let mut food = market(rules);
        let signed = offer(&food, vec![order]);
        assert_eq!(food.commit(FARM, vec![lot("L-1", 9_000)]), "ok");
        outcome(food, &signed)
    };
    assert_eq!(raced(RulesVersion::THIRD, order("Org02", "L-1")), "L-1@Org01");
    for rules in [RulesVersion::FOURTH, RulesVersion::LATEST] {
        assert!(raced(rules, order("Org02", "L-1")).contains("L-1@Org01 is too recent"));
        assert_eq!(raced(rules, order("Org02", "L-1@Org02")), "L-1@Org02");
        assert_eq!(
            raced(rules, order("Org01", "L-1")),
            "L-1@Org01",
            "a needless endorsement spoils nothing"
        );
    }
}

#[test]
fn key_alone_names_what_all_signers_can_have_seen() {
    let signed_after = |seconds: u64, own: Vec<Edit>, beside: Vec<Edit>| {
        let mut food = market(RulesVersion::LATEST);
        own.into_iter().for_each(|edit| assert_eq!(food.commit(FARM, vec![edit]), "ok"));
        (0..seconds).for_each(|_| drop(food.block(vec![])));
        let signed = offer(&food, [beside, vec![order("Org02", "L-1")]].concat());
        outcome(food, &signed)
    };
    let own = || vec![lot("L-1", 1)];
    assert_eq!(signed_after(0, vec![], vec![]), "L-1@Org02");
    assert_eq!(signed_after(0, vec![], own()), "L-1@Org01");
    assert!(
        signed_after(60, own(), vec![]).contains("too recent"),
        "both dates may be false by 30 s"
    );
    assert_eq!(signed_after(61, own(), vec![]), "L-1@Org01");
}

#[test]
fn later_record_of_another_owner_spoils_no_offer() {
    let mut food = market(RulesVersion::LATEST);
    food.commit(FARM, vec![lot("L-2", 1)]);
    let signed = offer(&food, vec![order("Org02", "L-2")]);
    assert_eq!(food.commit(SHOP, vec![lot("L-2", 2)]), "ok");
    assert_eq!(outcome(food, &signed), "L-2@Org01");
}

#[test]
fn edits_that_are_dated_ahead_are_not_endorsed() {
    let food = market(RulesVersion::LATEST);
    let draft =
        Draft::of((&offer(&food, vec![order("Org02", "L-1")])).into(), &food.network.id).unwrap();
    let ahead_by = |millis| draft.check_date(draft.body.created.minus_millis(millis));
    assert_eq!(ahead_by(CLOCK_WINDOW_MILLIS), Ok(()));
    assert!(ahead_by(CLOCK_WINDOW_MILLIS + 1).unwrap_err().to_string().contains("in the future"));
}

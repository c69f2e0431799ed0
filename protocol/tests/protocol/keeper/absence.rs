//! Steps without the nodes of some holders, and what validators leave a dishonest keeper.

use minidlt_protocol::{
    block::SharedTransaction,
    endorsement::{Collection, Next, Reason, Verdict},
    governance::{Change, SetPolicy},
    private::{PrivateEdit, PrivateRecord},
    registry::{Agreement, Policy},
    transaction::{Content, Operation},
    types::{Height, RulesVersion},
};
use serde_json::json;

use super::{
    depot::{BUYER, Depot, KEEPER, PEERS, Row, SELLER, org},
    payment, says,
};
use crate::common::{ADMINS, identity, key, name};

const REFUSED: &str = "needs a peer of each holder";

/// The seller has reserved 60 for the buyer, who has signed nothing.
fn reserved(rules: RulesVersion) -> Depot {
    let mut depot = Depot::with_rules(rules);
    reserve(&mut depot, "A", 60);
    depot
}

fn reserve(depot: &mut Depot, id: &str, amount: u64) {
    let held = depot.waiting(SELLER, "payment", payment(id, amount, "held"));
    assert_eq!(depot.settle(&[held]), ["ok"]);
}

fn step(depot: &mut Depot) -> Row {
    depot.row(SELLER, "payment", payment("A", 60, "paid"))
}

fn peers(of: &[usize]) -> Option<Policy> {
    let all: Vec<_> =
        of.iter().map(|at| json!({"organisation": org(*at), "role": "peer"})).collect();
    serde_json::from_value(json!({ "all": all })).unwrap()
}

/// What validators and execution say if only the admins and peers of these sign.
fn verdict(depot: &Depot, private: &PrivateRecord, present: &[usize]) -> String {
    let signers: Vec<_> = present.iter().flat_map(|at| [ADMINS[*at], PEERS[*at]]).collect();
    let ledger = &depot.food.ledger;
    let refusal = match depot.food.check(&signers, Operation::Private(private.clone().into())) {
        Ok(valid) => valid.conflict(&*ledger.state, &ledger.registry, ledger.head.created).unwrap(),
        Err(refusal) => Some(refusal),
    };
    refusal.map_or("ok".into(), |refusal| refusal.to_string())
}

fn adopt(depot: &mut Depot, rules: RulesVersion) {
    let food = &mut depot.food;
    let (agreement, policy) = Agreement { version: rules, from: Height::GENESIS }.policy();
    let change = Change::SetPolicy(SetPolicy { name: name(&agreement), revision: None, policy });
    let agreed = food.network.shared(&food.sign(&ADMINS[..3], Operation::Change(change.into())));
    assert_eq!(food.block_of(&[agreed]), ["ok"]);
    food.network.genesis.rules = rules;
    food.block_of(&[]);
    food.network.registry = food.ledger.registry.clone();
}

#[test]
fn step_needs_only_the_nodes_of_keeper_and_signers_from_rules_5() {
    for (rules, expected) in [
        (RulesVersion::FOURTH, "peer of Org02"),
        (RulesVersion::FIFTH, "ok"),
        (RulesVersion::LATEST, "ok"),
    ] {
        let mut depot = reserved(rules);
        let private = step(&mut depot).private;
        says(&verdict(&depot, &private, &[SELLER, KEEPER]), expected);
        says(&verdict(&depot, &private, &[SELLER, BUYER]), "peer of Org04");
        let claimed = PrivateRecord { needs: peers(&[SELLER, KEEPER]), ..private };
        says(&verdict(&depot, &claimed, &[SELLER, KEEPER]), expected);
    }
}

#[test]
fn keeper_takes_both_forms_of_a_step_and_no_amendment_as_one() {
    let mut depot = reserved(RulesVersion::LATEST);
    let mut row = step(&mut depot);
    assert_eq!(depot.held(KEEPER, SELLER, &row), "ok");
    row.private.needs = None;
    assert_eq!(depot.held(KEEPER, SELLER, &row), "ok");
    row.private.needs = peers(&[KEEPER]);
    assert_eq!(depot.held(KEEPER, SELLER, &row), "bad-private-content");
    let amendment = depot.row(SELLER, "payment", payment("A", 50, "paid"));
    says(&verdict(&depot, &amendment.private, &[SELLER, KEEPER]), "peer of Org02");
}

#[test]
fn keeper_alone_changes_neither_consent_nor_holders() {
    let mut depot = reserved(RulesVersion::LATEST);
    let alone = PrivateRecord { needs: peers(&[KEEPER]), ..step(&mut depot).private };
    assert_eq!(verdict(&depot, &alone, &[KEEPER]), "ok", "only an audit can find this");
    for parties in [vec![], vec![org(SELLER), org(BUYER)]] {
        let mut forged = alone.clone();
        forged.consent.as_mut().unwrap().parties = parties;
        says(&verdict(&depot, &forged, &[KEEPER]), REFUSED);
    }
    let tag = *alone.keyed.unwrap().tag().unwrap();
    for (forged, expected) in [
        (
            PrivateRecord {
                keyed: Some(PrivateEdit::Cancel { tag, replaces: 1 }),
                ..alone.clone()
            },
            REFUSED,
        ),
        (
            PrivateRecord { keyed: Some(PrivateEdit::Create { tag: alone.root }), ..alone.clone() },
            "peer of Org01",
        ),
        (PrivateRecord { leaving: vec![org(BUYER)], ..alone.clone() }, "peer of Org01"),
    ] {
        says(&verdict(&depot, &forged, &[KEEPER]), expected);
    }
}

#[test]
fn legacy_record_needs_all_nodes_until_its_parties_upgrade_it() {
    for rules in [RulesVersion::FIFTH, RulesVersion::LATEST] {
        let mut depot = reserved(RulesVersion::FOURTH);
        adopt(&mut depot, rules);
        reserve(&mut depot, "B", 1);
        let of_new = depot.row(SELLER, "payment", payment("B", 1, "paid"));
        assert_eq!(verdict(&depot, &of_new.private, &[SELLER, KEEPER]), "ok");

        let mut row = step(&mut depot);
        says(&verdict(&depot, &row.private, &[SELLER, KEEPER]), "peer of Org02");
        row.private.needs = peers(&[SELLER, KEEPER]);
        let claimed = depot.sign(SELLER, &row);
        says(&depot.settle(&[claimed])[0], REFUSED);

        // Nodes endorse by themselves, so neither a step nor their signatures alone may upgrade it.
        row.private.needs = peers(&[SELLER, BUYER, KEEPER]);
        assert_eq!(depot.held(BUYER, SELLER, &row), "bad-private-content");
        row.content.record = Content::from_json(&payment("A", 60, "held"));
        row.private.root = row.content.root().unwrap();
        assert_eq!(depot.held(BUYER, SELLER, &row), "bad-private-content");
        let Some(Policy::All { all }) = &mut row.private.needs else { panic!("no list") };
        all.push(
            serde_json::from_value(json!({"organisation": "Org01", "role": "admin"})).unwrap(),
        );
        all.sort();
        assert_eq!(depot.held(BUYER, SELLER, &row), "ok");
        let upgrade = depot.sign(SELLER, &row);
        assert_eq!(depot.settle(&[upgrade]), ["ok"]);
        let private = step(&mut depot).private;
        assert_eq!(verdict(&depot, &private, &[SELLER, KEEPER]), "ok");
    }
}

#[test]
fn absentee_is_asked_once_and_its_answer_decides_nothing() {
    let mut depot = reserved(RulesVersion::LATEST);
    let operation = Operation::Private(step(&mut depot).private.into());
    let transaction: SharedTransaction =
        depot.food.network.shared(&depot.food.sign(&[ADMINS[SELLER]], operation));
    let registry = &depot.food.ledger.registry;
    let node = |at: usize| identity(PEERS[at].0);
    let endorsement =
        |at: usize| Verdict::Endorsed(key(PEERS[at].1).sign(&transaction.statement()));
    let refusal = Verdict::Refused(Reason::new("private-not-here", "it is behind"));
    for answer in [None, Some(refusal), Some(endorsement(BUYER))] {
        let mut collection = Collection::new(&transaction);
        let next = |collection: &mut Collection| collection.next(registry, &node(SELLER), |_| true);
        assert_eq!(next(&mut collection), Next::Ask([SELLER, KEEPER, BUYER].map(node).into()));
        if let Some(answer) = answer.clone() {
            collection.answered(&node(BUYER), answer, registry).unwrap();
        }
        collection.silent(&node(BUYER));
        assert_eq!(next(&mut collection), Next::Ask(vec![]));
        assert_eq!(collection.awaited_absentees().count(), usize::from(answer.is_none()));
        for at in [SELLER, KEEPER] {
            collection.answered(&node(at), endorsement(at), registry).unwrap();
        }
        let Next::Complete(endorsed) = next(&mut collection) else {
            panic!("incomplete after {answer:?}")
        };
        assert!(endorsed.signed_by().all(|signer| *signer != node(BUYER)));
    }
}

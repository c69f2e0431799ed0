//! The cost of checking records is computed, limited, and shared fairly.

use std::sync::LazyLock;

use minidlt_protocol::{
    block::{BlockError, SharedTransaction},
    governance::SetRecordType,
    mempool::{BlockBudget, Mempool},
    record_type::{MAX_CHECKS, SCHEMA_CHECK_COST},
    registry::{Policy, Role},
    transaction::{Body, SignedTransaction, Transaction},
    types::RulesVersion,
    vote::ConsensusMode,
};
use serde_json::{Value, json};

use super::{
    TRADE, admit, both_sides, change, check_block, parsed, record, run_under, run_with, set,
};
use crate::{
    common::{ADMINS, BROKER, TRADER, identity, key, name},
    governance::blocks::Run,
};

/// A schema for lists. Each item is compared with all these values before one fits.
static SLOW: LazyLock<Value> = LazyLock::new(|| {
    let parts: Vec<Value> = (0..480).map(|n| json!({ "const": n })).collect();
    json!({"items": {"anyOf": parts}})
});

/// A transaction that needs almost as many looks as one may.
fn slow(run: &Run, author: (&str, u8), nonce: u64) -> SignedTransaction {
    record(run, author, nonce, &vec![json!(vec![479; 268]); 4])
}

#[test]
fn cost_of_records_is_computed_from_schema_and_policy() {
    // From rules 4 on, each part of the schema costs a look for 256 bytes of the record.
    for (rules, reread) in
        [(RulesVersion::THIRD, 0), (RulesVersion::FOURTH, 800), (RulesVersion::LATEST, 800)]
    {
        let validation_cost = |schema: &Value, policy: Option<Policy>, contents: &[Value]| {
            let run = run_under(rules, schema, policy);
            parsed(&run, &record(&run, TRADER, 1, contents)).validation_cost(&run.ledger.registry)
        };
        // For the list and each of its two items: the schema, the schema of items, and the four
        // values of an enum with three.
        let schema = json!({"items": {"enum": [1, 2, 3]}});
        assert_eq!(validation_cost(&schema, None, &[json!([1, 1])]), 3 * (1 + 1 + 4));
        assert_eq!(validation_cost(&schema, None, &[json!([1, 1]), json!([])]), 4 * (1 + 1 + 4));
        assert_eq!(
            validation_cost(&json!({}), None, &[json!({"a": {"b": 1}})]),
            3,
            "its keys are no values"
        );
        let text = json!("x".repeat(797));
        assert_eq!(
            validation_cost(&json!({"pattern": "^x"}), None, std::slice::from_ref(&text)),
            1 + 800 / 8 + reread / 256
        );
        let patterns = json!({"allOf": [{"pattern": "^x"}, {"pattern": "x$"}]});
        assert_eq!(validation_cost(&patterns, None, &[text]), 3 + 2 * 800 / 8 + 3 * reread / 256);
        // The record is parsed once more. Each organisation is looked up, and one of the pointers
        // has two steps.
        let named =
            |at: &str| Policy::Named { organisation_in: at.into(), role: Role::Admin.into() };
        let policy = Policy::Any {
            any: vec![named("/a"), named("/b/c"), both_sides(Role::Admin).parts()[0].clone()],
        };
        assert_eq!(
            validation_cost(&json!({}), Some(policy), &[json!(1), json!(2)]),
            2 + 2 + 2 * ((3 + 1) + (3 + 2) + (3 + 1))
        );
        let deep = named(&"/a".repeat(1_000));
        assert_eq!(
            validation_cost(&json!({}), Some(deep), &[json!(1)]),
            1 + 1 + 3 + 32,
            "no record is as deep"
        );

        let run = Run::under(rules);
        let untyped = parsed(&run, &run.network.signed(TRADER, 1));
        assert_eq!(untyped.validation_cost(&run.ledger.registry), 0, "it is not looked into");
        let unknown = parsed(&run, &record(&run, TRADER, 1, &[json!(1)]));
        assert_eq!(unknown.validation_cost(&run.ledger.registry), 0, "no block holds it");
    }
}

#[test]
#[ignore = "ci"]
fn block_that_costs_too_much_to_check_is_refused() {
    let run = run_with(&SLOW, None);
    let slow: Vec<_> = (0..12).map(|nonce| slow(&run, TRADER, nonce)).collect();
    let each = parsed(&run, &slow[0]).validation_cost(&run.ledger.registry);
    assert!((MAX_CHECKS - MAX_CHECKS / 10..=MAX_CHECKS).contains(&each), "{each}");
    let all: Vec<_> = slow.iter().map(|signed| parsed(&run, signed)).collect();
    assert_eq!(check_block(&run, &all[..8]), Ok(()));
    assert_eq!(
        check_block(&run, &all[..9]),
        Err(BlockError::TooCostly { validation_cost: 9 * each })
    );
    let odd = parsed(&run, &record(&run, BROKER, 1, &[json!([-1])]));
    let with_odd = [&[odd], &all[..9]].concat();
    let refused = check_block(&run, &with_odd);
    assert!(
        matches!(refused, Err(BlockError::TooCostly { .. })),
        "it is told before any is looked at: {refused:?}"
    );

    let mut pool = Mempool::default();
    let created = run.ledger.head.created;
    for signed in &slow {
        pool.insert(admit(&run, signed).unwrap(), created).expect("there is room");
    }
    let mut blocks = Vec::new();
    while !pool.is_empty() {
        let picked = pool.pick(BlockBudget::UNLIMITED, created, &run.ledger.registry);
        let plain: Vec<_> = picked.iter().map(|one| Transaction::clone(one)).collect();
        assert_eq!(check_block(&run, &plain), Ok(()));
        picked.iter().for_each(|one| drop(pool.remove(&one.id)));
        blocks.push(picked.len());
    }
    assert_eq!(blocks, [8, 4], "the next holds the rest");
}

#[test]
#[ignore = "ci"]
fn cost_of_records_counts_towards_a_users_share_of_a_block() {
    let run = run_with(&SLOW, None);
    let mut pool = Mempool::default();
    let created = run.ledger.head.created;
    for nonce in 0..12 {
        pool.insert(admit(&run, &slow(&run, TRADER, nonce)).unwrap(), created)
            .expect("there is room");
    }
    // A block has room for five of these.
    let text = json!("x".repeat(350_000));
    for nonce in 0..6 {
        let body =
            Body { created, ..run.network.body_of(BROKER.0, nonce, &[text.clone(), text.clone()]) };
        pool.insert(admit(&run, &SignedTransaction::sign(&body, &key(BROKER.1))).unwrap(), created)
            .expect("room");
    }
    let picked = pool.pick(BlockBudget::UNLIMITED, created, &run.ledger.registry);
    let is_brokers = |one: &SharedTransaction| one.author == identity(BROKER.0);
    let last = picked.iter().rposition(is_brokers).expect("some are the broker's");
    let of_broker = picked.iter().filter(|one| is_brokers(one)).count();
    assert_eq!(
        (last + 1 - of_broker, of_broker),
        (6, 5),
        "by bytes alone, the trader's would all come first"
    );
    assert_eq!(
        picked.len() - of_broker,
        8,
        "when the broker's next one has no room, the trader gets the rest"
    );
}

#[test]
fn block_may_set_only_a_few_record_types() {
    let mut run = Run::new(ConsensusMode::Bft);
    let sets = ["a", "b", "c"].map(|at| {
        let set = SetRecordType { name: name(at), ..set(None, &TRADE, None) };
        run.sign(change(set), &ADMINS[..3])
    });
    let all = sets.each_ref().map(|signed| parsed(&run, signed));
    assert_eq!(check_block(&run, &all[..2]), Ok(()));
    assert_eq!(
        check_block(&run, &all),
        Err(BlockError::TooCostly { validation_cost: 3 * SCHEMA_CHECK_COST })
    );
}

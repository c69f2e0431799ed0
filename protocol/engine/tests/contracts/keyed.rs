//! Contracts read records by their keys, from version 3 of the rules on.

use minidlt_protocol::{
    contract::{
        At, ContractQuery, FUEL_PER_KEYED_RECORD, FUEL_PER_RECORD_BYTE, Invoke, Mode, SharedReader,
        ask,
    },
    genesis::{Genesis, TypeDefinition},
    keyed::Edit,
    registry::{KeyRules, Policy, Role},
    state::ExecutionResult,
    transaction::{Content, Operation, SignedTransaction, id_of},
    types::{RulesVersion, Timestamp},
    vote::ConsensusMode,
};
use serde_json::{Value, json};

use crate::{
    common::{BROKER, Network, TRADER, genesis, identity, name},
    support::{FUEL, World, reason, returned, wat},
};

/// The functions of the module, each with the type, the key and the owner that it looks up.
const READS: [(&str, [&str; 3]); 10] = [
    ("lot", ["lot", "L-1", "Org01"]),
    ("of_another", ["lot", "L-1", "Org02"]),
    ("without_owner", ["lot", "L-1", ""]),
    ("shipment", ["shipment", "S-1", ""]),
    ("with_owner", ["shipment", "S-1", "Org02"]),
    ("no_type", ["l/t", "L-1", "Org01"]),
    ("no_key", ["lot", "", "Org01"]),
    ("no_owner", ["lot", "L-1", "@"]),
    ("no_text", ["lot", r"\ff", "Org01"]),
    (
        "too_long",
        ["lot", "L-1", "0123456789012345678901234567890123456789012345678901234567890123456789"],
    ),
];

/// Each function first asks for the length, and then for the text, which it returns. It returns
/// nothing for -1.
pub fn module(import: &str, reads: &[(&str, [&str; 3])]) -> Vec<u8> {
    let function = |(at, (function, texts)): (usize, (&str, [&str; 3]))| {
        let places = [0, 1, 2].map(|part| (at * 300 + part * 100, texts[part]));
        let data =
            places.map(|(place, text)| format!(r#"(data (i32.const {place}) "{text}")"#)).concat();
        let name = places
            .map(|(place, text)| format!("(i32.const {place}) (i32.const {})", text.len()))
            .concat();
        format!(
            r#"{data} (func (export "{function}") (local $n i32)
            (local.set $n (call $read {name} (i32.const 0) (i32.const 0)))
            (br_if 0 (i32.eq (local.get $n) (i32.const -1)))
            (call $output (i32.const 4096) (call $read {name} (i32.const 4096) (local.get $n))))"#
        )
    };
    let functions: String = reads.iter().copied().enumerate().map(function).collect();
    wat(&format!(
        r#"(module
        (import "minidlt_v1" "{import}" (func $read (param i32 i32 i32 i32 i32 i32 i32 i32) (result i32)))
        (import "minidlt_v1" "output" (func $output (param i32 i32)))
        (memory (export "memory") 1) {functions})"#
    ))
}

fn deploy(world: &mut World) -> SignedTransaction {
    world.deploy(
        "reader",
        &module("keyed_record", &READS),
        Policy::Leaf { organisation: name("Org01"), role: Role::Submitter.into() },
    )
}

/// A ledger with the contract, and two types: lots, and shipments with common keys that name lots.
fn world() -> World {
    let of = |keyed: KeyRules| {
        let keyed = Some(KeyRules { key: vec!["id".into()], ..keyed });
        TypeDefinition {
            schema: Content::from_json(&json!({})),
            policy: None,
            keyed,
            indexes: vec![],
            checks: vec![],
            tally: false,
        }
    };
    let shipment = KeyRules {
        common: true,
        references: [("lot".into(), name("lot"))].into(),
        ..KeyRules::default()
    };
    let record_types =
        [(name("lot"), of(KeyRules::default())), (name("shipment"), of(shipment))].into();
    let mut world = World::of(Network::of(Genesis { record_types, ..genesis(ConsensusMode::Bft) }));
    let deploy = deploy(&mut world);
    assert_eq!(world.commit(&[deploy]), [ExecutionResult::Ok]);
    world
}

/// Makes the lot `L-1` go from one weight to another. The weight is its revision.
fn lot(world: &mut World, before: Option<u64>, kg: Option<u64>) -> SignedTransaction {
    let [old, content] =
        [before, kg].map(|kg| kg.map(|kg| Content::from_json(&json!({"id": "L-1", "kg": kg}))));
    let edit = Edit {
        record_type: name("lot"),
        owner: None,
        replaces: before,
        before: old,
        content,
        documents: vec![],
        consent: None,
    };
    world.sign(TRADER, Operation::Revise(vec![edit]))
}

pub fn read(world: &mut World, function: &str) -> SignedTransaction {
    world.invoke(TRADER, "reader", function, json!(null))
}

/// The revision, the weight and whether it is cancelled. Null if there is no record.
fn summary(text: &str) -> Value {
    let of =
        |record: Value| json!([record["revision"], record["content"]["kg"], record["cancelled"]]);
    serde_json::from_str(text).map_or(Value::Null, of)
}

#[test]
fn call_sees_earlier_transactions_of_its_block_and_a_query_the_record_as_it_was() {
    let mut world = world();
    let mut heads = vec![world.ledger.head.clone()];
    let mut seen = Vec::new();
    for (before, kg) in [(None, Some(1)), (Some(1), Some(2)), (Some(2), None)] {
        let block = [read(&mut world, "lot"), lot(&mut world, before, kg), read(&mut world, "lot")];
        let outcomes = world.commit(&block);
        seen.push([0, 2].map(|at| summary(&returned(&outcomes[at]).result)));
        heads.push(world.ledger.head.clone());
    }
    let stages = [json!(null), json!([1, 1, false]), json!([2, 2, false]), json!([3, 2, true])];
    assert_eq!(json!(seen), json!(stages.windows(2).collect::<Vec<_>>()));

    let reader: SharedReader = world.ledger.state.clone();
    let invoke = Invoke {
        contract: name("reader"),
        function: name("lot"),
        arguments: None,
        fuel: FUEL,
        needs: None,
    };
    let mode = Mode::Query { now: Timestamp::from_millis(9_000_000_000_000) };
    let question =
        ContractQuery { invoke: &invoke.try_into().unwrap(), signers: &[identity(TRADER.0)], mode };
    for (head, stage) in heads.iter().zip(stages) {
        let at = At { height: head.height, created: head.created, version: head.state_version };
        let answer =
            ask(&world.ledger.engine, &reader, &world.ledger.registry, at, &question).unwrap();
        assert_eq!(summary(&answer.outcome.unwrap().result), stage, "after block {}", head.height);
    }
}

#[test]
fn record_is_found_by_its_whole_name_and_is_paid_for_once() {
    let mut world = world();
    let content =
        Content::from_json(&json!({"id": "S-1", "lot": "L-1", "by": {"z": 1.5, "aa": null}}));
    let shipment = world
        .sign(BROKER, Operation::Revise(vec![Edit::create(name("shipment"), content.clone())]));
    let block = [lot(&mut world, None, Some(1)), shipment.clone()];
    world.commit(&block);
    let block = READS.map(|(function, _)| read(&mut world, function));
    let outcomes = world.commit(&block);
    let of = |function| &outcomes[READS.iter().position(|(name, _)| *name == function).unwrap()];

    let expected = format!(
        concat!(
            r#"{{"author":"broker@Org02","cancelled":false,"content":{{"by":{{"aa":null,"z":1.5}},"id":"S-1","lot":"L-1"}},"#,
            r#""created":1700000002000,"height":2,"links":[{{"key":"L-1","owner":"Org01","type":"lot"}}],"#,
            r#""owner":"Org02","revision":1,"transaction":"{}"}}"#
        ),
        id_of(&world.network.id, &shipment.body)
    );
    assert_eq!(returned(of("shipment")).result, expected);
    for function in ["of_another", "without_owner", "with_owner", "no_type", "no_key", "no_owner"] {
        assert_eq!(returned(of(function)).result, "", "{function}");
    }
    assert!(reason(of("no_text")).contains("a record's key that is not UTF-8"));
    assert!(reason(of("too_long")).contains("a record's owner of more than 64 bytes"));

    // The result costs as much for each byte as the content does.
    let missing = returned(of("with_owner")).fuel;
    let found = returned(of("shipment")).fuel;
    let bytes = (content.as_bytes().len() + expected.len()) as u64;
    assert!((FUEL_PER_KEYED_RECORD..2 * FUEL_PER_KEYED_RECORD).contains(&missing), "{missing}");
    assert!(
        (1_000..2_000).contains(&(found - missing - bytes * FUEL_PER_RECORD_BYTE)),
        "{missing} {found}"
    );
}

#[test]
fn module_that_reads_by_key_is_refused_on_arrival_and_in_blocks_before_version_3() {
    for rules in [RulesVersion::FIRST, RulesVersion::SECOND] {
        let mut world = World::of(Network::under(rules));
        let signed = deploy(&mut world);
        let refusal = world.admit(&signed).unwrap_err();
        assert_eq!(refusal.kind(), "rules-too-old");
        assert!(refusal.to_string().ends_with("(minidlt rules adopt 3)"), "{refusal}");
        assert_eq!(world.parsed(&signed).check_rules(&world.ledger.registry).unwrap_err(), refusal);
    }
}

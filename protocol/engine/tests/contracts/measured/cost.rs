//! Measures what calls cost.

use std::{sync::Arc, time::Instant};

use minidlt_protocol::{
    contract::{Engine, MAX_FUEL, Stop},
    limits::MAX_POLICY_PARTS,
    registry::{Policy, Role, default_policy},
    state::CommittedTransaction,
    transaction::{Content, Operation, Transaction, TransactionBytes, id_of},
    types::Height,
};
use serde_json::json;

use crate::{
    common::{MemoryState, NOW, TRADER, name},
    support::{COUNTER, FUEL, World, contract, run_on, state_of},
};

/// Similar to a real settlement: reads its arguments and four balances, writes four balances, and
/// emits an event.
const SETTLEMENT: &str = r#"
    (data (i32.const 0) "cash/Alphacash/Beta.hold/Alphahold/Betasettled")
    (func $move (param $key i32) (local $n i32)
        (local.set $n (call $get (local.get $key) (i32.const 10) (i32.const 1024) (i32.const 64)))
        (i64.store (i32.const 1024) (i64.add (i64.load (i32.const 1024)) (i64.const 1)))
        (call $put (local.get $key) (i32.const 10) (i32.const 1024) (i32.const 8)))
    (func (export "settle") (local $n i32) (local $sum i32)
        (local.set $n (call $input (i32.const 4096) (i32.const 4096)))
        (loop
            (local.set $sum (i32.add (i32.mul (local.get $sum) (i32.const 31)) (i32.load8_u offset=4096 (local.get $n))))
            (br_if 0 (local.tee $n (i32.sub (local.get $n) (i32.const 1)))))
        (call $move (i32.const 0)) (call $move (i32.const 10)) (call $move (i32.const 20)) (call $move (i32.const 30))
        (call $emit (i32.const 39) (i32.const 7) (i32.const 0) (i32.const 30)))"#;

#[test]
fn cost_of_a_settlement() {
    let module = contract(SETTLEMENT);
    let state = state_of(&[
        ("cash/Alpha", "12345678"),
        ("cash/Beta.", "12345678"),
        ("hold/Alpha", "12345678"),
    ]);
    let engine = Engine::default();
    let once = run_on(&engine, &module, "settle", &state, 1_000_000);
    assert!(once.outcome.is_ok(), "{:?}", once.outcome);
    const RUNS: u32 = 2_000;
    let started = Instant::now();
    for _ in 0..RUNS {
        assert!(run_on(&engine, &module, "settle", &state, 1_000_000).outcome.is_ok());
    }
    println!("a settlement of {} fuel: {:?} each", once.fuel, started.elapsed() / RUNS);
}

#[test]
fn cost_of_a_unit_of_fuel() {
    let engine = Engine::default();
    let state = Arc::new(MemoryState::default());
    for (what, body) in [
        ("adding", "(loop (local.set $a (i64.add (local.get $a) (i64.const 3))) (br 0))"),
        (
            "dividing",
            "(loop (local.set $a (i64.div_u (i64.add (local.get $a) (i64.const -3)) (i64.const \
             7))) (br 0))",
        ),
        (
            "square roots",
            "(loop (local.set $f (f64.sqrt (f64.add (local.get $f) (f64.const 3)))) (br 0))",
        ),
        ("filling", "(loop (memory.fill (i32.const 0) (i32.const 1) (i32.const 65536)) (br 0))"),
        (
            "filling nothing",
            "(loop (memory.fill (i32.const 0) (i32.const 1) (i32.const 0)) (br 0))",
        ),
        ("host calls", "(loop (drop (call $height)) (br 0))"),
        (
            "looks",
            "(i32.store8 (i32.const 0) (i32.const 97)) (loop (drop (call $get (i32.const 0) \
             (i32.const 1) (i32.const 0) (i32.const 0))) (br 0))",
        ),
        (
            "far loads",
            "(drop (memory.grow (i32.const 255))) (loop (local.set $n (i32.load (i32.and (i32.add \
             (i32.mul (local.get $n) (i32.const 1664525)) (local.tee $k (i32.add (local.get $k) \
             (i32.const 1013904223)))) (i32.const 0xfffffc)))) (br 0))",
        ),
        ("calls", "(loop (call $empty) (br 0))"),
        ("growing", "(loop (drop (memory.grow (i32.const 1))) (br 0))"),
    ] {
        let module = contract(&format!(
            r#"(func $empty) (func (export "f") (local $a i64) (local $f f64) (local $n i32) (local $k i32) {body})"#
        ));
        let fuel = MAX_FUEL / 4;
        run_on(&engine, &module, "f", &state, 3_000);
        let started = Instant::now();
        let ended = run_on(&engine, &module, "f", &state, fuel);
        assert!(ended.outcome.is_err());
        println!("{what}: {:.2} ns a fuel", started.elapsed().as_nanos() as f64 / fuel as f64);
    }
    // Uses all memory once, with the least fuel that allows it.
    let module = contract(
        r#"(func (export "f") (local $n i32) (drop (memory.grow (i32.const 255)))
            (loop (i32.store (local.get $n) (i32.const 1))
                (br_if 0 (i32.lt_u (local.tee $n (i32.add (local.get $n) (i32.const 4096))) (i32.const 0x1000000)))))"#,
    );
    let started = Instant::now();
    for _ in 0..100 {
        assert!(run_on(&engine, &module, "f", &state, 1_024_000).outcome.is_ok());
    }
    println!("memory: {:?} for 1,024,000 of declared fuel", started.elapsed() / 100);
}

#[test]
fn cost_of_an_instance() {
    let engine = Engine::default();
    let state = Arc::new(MemoryState::default());
    let functions = 9_000;
    let elements: String = (0..functions).map(|at| format!("{at} ")).collect();
    for (what, body) in [
        ("nothing", String::new()),
        (
            "a full table",
            format!(
                "(table {functions} funcref) (elem (i32.const 0) {elements}) {}",
                "(func)".repeat(functions)
            ),
        ),
        ("globals", "(global (mut i64) (i64.const 7))".repeat(999)),
        (
            "segments",
            (0..1_900).map(|at| format!("(data (i32.const {}) \"a\")", at * 34)).collect(),
        ),
        ("data", format!("(data (i32.const 0) \"{}\")", "x".repeat(65_000))),
    ] {
        let module = contract(&format!(r#"{body} (func (export "f"))"#));
        let fuel = run_on(&engine, &module, "f", &state, FUEL).fuel;
        const RUNS: u32 = 200;
        let started = Instant::now();
        for _ in 0..RUNS {
            assert!(run_on(&engine, &module, "f", &state, FUEL).outcome.is_ok());
        }
        let each = started.elapsed() / RUNS;
        println!(
            "{what}: {each:?} for {fuel} fuel, {:.2} ns a fuel",
            each.as_nanos() as f64 / fuel as f64
        );
    }
}

#[test]
fn cost_of_reading_a_record() {
    // The largest transactions, with one record or many: small numbers, objects, strings that get
    // longer as JSON, long numbers.
    let list = |part: serde_json::Value, count| {
        Content::from_json(&serde_json::Value::Array(vec![part; count]))
    };
    let nested = (0..28).fold(json!(0), |within, _| json!({"a": within}));
    let engine = Engine::default();
    for (what, contents) in [
        ("one of numbers", vec![list(json!(0), 65_000)]),
        ("numbers", vec![list(json!(0), 65_000); 15]),
        ("records", vec![list(json!(0), 90); 10_000]),
        ("objects", vec![list(json!({"a": 0}), 16_000); 15]),
        ("nested objects", vec![list(nested, 700); 15]),
        ("texts", vec![list(json!("\u{1}"), 32_000); 15]),
        ("fractions", vec![list(json!(1.797_693_134_862_315_7e308), 7_000); 15]),
    ] {
        let mut world = World::new();
        let record = world.sign(TRADER, Operation::records(contents));
        let id = id_of(&world.network.id, &record.body);
        let transaction = TransactionBytes::from(&record);
        let size = transaction.as_slice().len();
        let parsed = Transaction::parse(transaction.clone(), &world.network.id);
        assert!(parsed.is_ok(), "{what}: {size}, {:?}", parsed.err());
        let committed = CommittedTransaction {
            height: Height::new(1),
            position: 0,
            created: NOW,
            transaction,
            is_ok: true,
        };
        let state = Arc::new(MemoryState(Default::default(), [(id, committed)].into()));
        let id: String = id.as_bytes().iter().map(|byte| format!("\\{byte:02x}")).collect();
        let module = contract(&format!(
            r#"(data (i32.const 0) "{id}")
            (func (export "f") (if (i32.lt_s (call $record (i32.const 0) (i32.const 0) (i32.const 0)) (i32.const 1)) (then unreachable)))"#
        ));
        run_on(&engine, &module, "f", &state, 3_000);
        let started = Instant::now();
        let ended = run_on(&engine, &module, "f", &state, MAX_FUEL);
        let took = started.elapsed();
        assert!(ended.outcome.is_ok(), "{what}: {:?}", ended.outcome);
        println!(
            "{what}, {size} bytes: {took:?}, {:.2} ns a fuel",
            took.as_nanos() as f64 / ended.fuel as f64
        );
        // Without enough fuel, the record is not parsed.
        let started = Instant::now();
        assert_eq!(
            run_on(&engine, &module, "f", &state, ended.fuel - 1_000_000).outcome,
            Err(Stop::OutOfFuel)
        );
        println!("  refused after {:?}", started.elapsed());
    }
}

/// A block may hold 10,000 calls with the largest policy, and each is checked several times.
#[test]
fn cost_of_the_largest_policy() {
    let leaf = |organisation: &str, role: Role| Policy::Leaf {
        organisation: name(organisation),
        role: role.into(),
    };
    for (what, part) in [("leaves", leaf("Org03", Role::Admin)), ("majorities", default_policy())] {
        let mut world = World::new();
        let any = [vec![part; MAX_POLICY_PARTS - 2], vec![leaf("Org01", Role::Submitter)]].concat();
        let deploy = world.deploy("counter", &contract(COUNTER), Policy::Any { any });
        world.commit(&[deploy]);
        let call = world.invoke(TRADER, "counter", "count", json!(1));
        let call = world.parsed(&call);
        const RUNS: u32 = 10_000;
        let started = Instant::now();
        for _ in 0..RUNS {
            assert!(call.check_endorsements(&world.ledger.registry).is_ok());
        }
        println!("a policy of {MAX_POLICY_PARTS} {what}: {:?} each", started.elapsed() / RUNS);
    }
}

//! Each function of the host interface: what it does and refuses, and that no pointer or length
//! does any harm.

use std::sync::Arc;

use minidlt_protocol::{
    contract::{CallResult, Engine, FUEL_PER_KEPT_BYTE, Stop},
    types::Hash,
};
use proptest::prelude::*;

use crate::{
    common::MemoryState,
    support::{FUEL, contract, engines, run, run_on, run_with, state_of},
};

fn result(ended: &CallResult) -> &str {
    &ended.outcome.as_ref().unwrap_or_else(|stop| panic!("{stop}")).result
}

fn function(body: &str) -> Vec<u8> {
    contract(&format!(r#"(func (export "f") (local $n i32) (local $m i64) {body})"#))
}

fn stopped(body: &str) -> Stop {
    run(&function(body), "f").outcome.expect_err(body)
}

#[test]
fn host_returns_length_and_writes_only_if_the_buffer_suffices() {
    let text = |call: &str| {
        format!(
            "(local.set $n (call {call} (i32.const 64) (i32.const 0)))
             (if (i32.load8_u (i32.const 64)) (then unreachable))
             (if (i32.ne (call {call} (i32.const 64) (i32.sub (local.get $n) (i32.const 1))) (local.get $n)) (then unreachable))
             (if (i32.load8_u (i32.const 64)) (then unreachable))
             (drop (call {call} (i32.const 64) (local.get $n)))
             (call $output (i32.const 64) (local.get $n))"
        )
    };
    assert_eq!(result(&run(&function(&text("$input")), "f")), "[1,2]");
    assert_eq!(result(&run(&function(&text("$caller")), "f")), r#"{"identity":"trader@Org01"}"#);
}

#[test]
fn transaction_height_and_time_are_those_of_the_block() {
    let module = function(
        "(call $transaction (i32.const 64))
         (if (i64.ne (i64.load offset=24 (i32.const 64)) (i64.const 0x0707070707070707)) (then unreachable))
         (if (i32.load8_u (i32.const 96)) (then unreachable))
         (if (i64.ne (call $height) (i64.const 5)) (then unreachable))
         (if (i64.ne (call $time) (i64.const 1700000000000)) (then unreachable))",
    );
    assert_eq!(result(&run(&module, "f")), "");
}

const KEYS: &str = r#"(data (i32.const 0) "abcdefg one two three")"#;

#[test]
fn get_put_and_delete_work_on_the_contracts_keys() {
    let module = contract(&format!(
        r#"{KEYS} (func (export "f")
        (if (i32.ne (call $get (i32.const 0) (i32.const 1) (i32.const 64) (i32.const 9)) (i32.const 5)) (then unreachable))
        (call $put (i32.const 1) (i32.const 1) (i32.const 8) (i32.const 3))
        (if (i32.ne (call $get (i32.const 1) (i32.const 1) (i32.const 64) (i32.const 9)) (i32.const 3)) (then unreachable))
        (call $delete (i32.const 0) (i32.const 1))
        (call $delete (i32.const 2) (i32.const 1))
        (if (i32.ne (call $get (i32.const 0) (i32.const 1) (i32.const 64) (i32.const 9)) (i32.const -1)) (then unreachable))
        (call $output (i32.const 64) (i32.const 3)))"#
    ));
    let state = state_of(&[("a", "stored")]);
    let state_short = state_of(&[("a", "value")]);
    for engine in engines() {
        let ended = run_on(&engine, &module, "f", &state_short, FUEL);
        assert_eq!(result(&ended), "one");
        let own = [
            (b"state/sample/a".to_vec(), None),
            (b"state/sample/b".to_vec(), Some(b"one".to_vec())),
        ];
        assert_eq!(ended.overlay.own, own.into(), "what was never there is not removed");
        assert!(run_on(&engine, &module, "f", &state, FUEL).outcome.is_err(), "it has six bytes");
    }
}

/// The entries that `range` returns, and the size of the next one.
fn page(
    state: &Arc<MemoryState>,
    before: &str,
    from: &str,
    to: &str,
    limit: u32,
    cap: u32,
) -> Result<(Vec<String>, u32), Stop> {
    let module = contract(&format!(
        r#"(data (i32.const 0) "{from}") (data (i32.const 256) "{to}") (data (i32.const 512) "aamz") (data (i32.const 600) "own")
        (func (export "f") (local $n i32)
        {before}
        (local.set $n (call $range (i32.const 0) (i32.const {}) (i32.const 256) (i32.const {}) (i32.const {limit}) (i32.const 1024) (i32.const {cap})))
        (if (i32.eq (local.get $n) (i32.const -1)) (then (call $fail (i32.const 512) (i32.const 1))))
        (call $output (i32.const 1024) (local.get $n)))"#,
        from.len(),
        to.len(),
    ));
    let [one, other] = engines().map(|engine| run_on(&engine, &module, "f", state, FUEL));
    assert_eq!((&one.outcome, one.fuel), (&other.outcome, other.fuel));
    let bytes = one.outcome?.result.into_bytes();
    let number = |at: usize| u32::from_le_bytes(bytes[at..at + 4].try_into().unwrap());
    let mut at = 8;
    let mut entries = Vec::new();
    for _ in 0..number(0) {
        let key = number(at) as usize;
        let value = number(at + 4 + key) as usize;
        let text = |from: usize, len: usize| {
            String::from_utf8_lossy(&bytes[from..from + len]).into_owned()
        };
        entries.push(format!("{}={}", text(at + 4, key), text(at + 8 + key, value)));
        at += 8 + key + value;
    }
    assert_eq!(at, bytes.len());
    Ok((entries, number(4)))
}

#[test]
fn range_is_ordered_and_includes_writes_of_the_call() {
    let state = state_of(&[("a", "1"), ("b", "2"), ("ba", "3"), ("c", "4"), ("~", "5")]);
    let all = ["a=1", "b=2", "ba=3", "c=4", "~=5"];
    let of = |entries: &[&str], next: u32| {
        Ok((entries.iter().map(ToString::to_string).collect::<Vec<_>>(), next))
    };
    assert_eq!(page(&state, "", "", "", 1_000, 4_096), of(&all, 0));
    assert_eq!(page(&state, "", "b", "c", 1_000, 4_096), of(&["b=2", "ba=3"], 0));
    assert_eq!(page(&state, "", "c", "b", 1_000, 4_096), of(&[], 0));
    assert_eq!(
        page(&state, "", "a", "", 2, 4_096),
        of(&["a=1", "b=2"], 11),
        "the next takes eleven bytes"
    );
    assert_eq!(page(&state, "", "a", "", 5, 4_096), of(&all, 0));
    assert_eq!(
        page(&state, "", "", "", 1_000, 8 + 10),
        of(&["a=1"], 10),
        "whole entries, as many as fit"
    );
    assert_eq!(page(&state, "", "", "", 1_000, 8), of(&[], 10));
    assert_eq!(page(&state, "", "", "", 0, 4_096), of(&[], 10));
    assert_eq!(page(&state, "", "", "", 1_000, 7), Err(Stop::Failed("a".into())));
    let before = "(call $delete (i32.const 512) (i32.const 1))
                  (call $put (i32.const 514) (i32.const 1) (i32.const 600) (i32.const 3))
                  (call $put (i32.const 515) (i32.const 1) (i32.const 600) (i32.const 3))
                  (call $delete (i32.const 515) (i32.const 1))";
    assert_eq!(
        page(&state, before, "", "", 1_000, 4_096),
        of(&["b=2", "ba=3", "c=4", "m=own", "~=5"], 0)
    );
    assert_eq!(page(&state, before, "", "", 1, 4_096), of(&["b=2"], 11));
}

#[test]
fn range_reads_many_rows_and_charges_each_key() {
    let many: Vec<(String, String)> =
        (0..300).map(|n| (format!("{n:03}"), format!("{n}"))).collect();
    let state = state_of(
        &many.iter().map(|(key, value)| (key.as_str(), value.as_str())).collect::<Vec<_>>(),
    );
    let (entries, next) = page(&state, "", "", "", 1_000, 32_000).unwrap();
    assert_eq!((entries.len(), next, entries[299].as_str()), (300, 0, "299=299"));
    let module = contract(
        r#"(func (export "f")
        (drop (call $range (i32.const 0) (i32.const 0) (i32.const 0) (i32.const 0) (i32.const 1000) (i32.const 1024) (i32.const 32000))))"#,
    );
    for engine in engines() {
        let rich = run_on(&engine, &module, "f", &state, FUEL);
        assert!(rich.outcome.is_ok() && rich.fuel > 300_000, "{}", rich.fuel);
        let poor = run_on(&engine, &module, "f", &state, 300_000);
        assert_eq!((poor.outcome, poor.fuel), (Err(Stop::OutOfFuel), 300_000));
    }
}

#[test]
fn reads_cost_fuel_even_if_the_value_does_not_fit() {
    let small = "v".to_owned();
    let large = "v".repeat(60_000);
    let fuel = |value: &str, call: &str| {
        let state = state_of(&[("a", value), ("b", value)]);
        let module =
            function(&format!("(i32.store8 (i32.const 0) (i32.const 97)) (drop (call {call}))"));
        run_on(&engines()[0], &module, "f", &state, FUEL).fuel
    };
    for call in [
        "$get (i32.const 0) (i32.const 1) (i32.const 0) (i32.const 0)",
        "$range (i32.const 0) (i32.const 1) (i32.const 0) (i32.const 0) (i32.const 0) (i32.const \
         0) (i32.const 8)",
    ] {
        assert_eq!(fuel(&large, call) - fuel(&small, call), 15_000, "{call}");
    }
}

#[test]
fn invalid_arguments_stop_the_call_with_a_named_reason() {
    let put = |key: u32, key_len: u32, ptr: u32, len: u32| {
        stopped(&format!(
            "(i32.store8 (i32.const 64) (i32.const 97)) (call $put (i32.const {key}) (i32.const \
             {key_len}) (i32.const {ptr}) (i32.const {len}))"
        ))
    };
    assert_eq!(put(64, 1, 0, 0), Stop::EmptyValue);
    assert_eq!(put(64, 0, 0, 1), Stop::Key);
    assert_eq!(put(0, 1, 0, 1), Stop::Key, "a zero byte");
    assert_eq!(put(64, 2, 0, 1), Stop::Key);
    assert_eq!(put(0, 129, 0, 1), Stop::TooLong { what: "a key", limit: 128 });
    assert_eq!(put(65_536, 1, 0, 1), Stop::OutOfBounds);
    assert_eq!(put(u32::MAX, u32::MAX, 0, 1), Stop::OutOfBounds);
    assert_eq!(put(64, 1, 1, 65_536), Stop::OutOfBounds);
    let grow = "(drop (memory.grow (i32.const 1)))";
    let large = format!(
        "{grow} (i32.store8 (i32.const 0) (i32.const 97)) (call $put (i32.const 0) (i32.const 1) \
         (i32.const 0) (i32.const 65537))"
    );
    assert_eq!(stopped(&large), Stop::TooLong { what: "a value", limit: 65_536 });
    let emit = |name: &str, len: u32, data: u32| {
        stopped(&format!(
            "(i64.store (i32.const 64) (i64.const {name})) (call $emit (i32.const 64) (i32.const \
             {len}) (i32.const 64) (i32.const {data}))"
        ))
    };
    assert_eq!(emit("0x20", 1, 1), Stop::EventName, "a space");
    assert_eq!(emit("0", 0, 1), Stop::EventName);
    assert_eq!(emit("0xff", 1, 1), Stop::NotText { what: "an event's name" });
    assert_eq!(emit("0xff61", 1, 2), Stop::NotText { what: "an event's data" });
    assert_eq!(emit("0x61", 65, 1), Stop::TooLong { what: "an event's name", limit: 64 });
    assert_eq!(emit("0x61", 1, 4_097), Stop::TooLong { what: "an event's data", limit: 4_096 });
    let bad = "(i32.store8 (i32.const 64) (i32.const 255))";
    assert_eq!(
        stopped(&format!("{bad} (call $output (i32.const 64) (i32.const 1))")),
        Stop::NotText { what: "a result" }
    );
    assert_eq!(
        stopped(&format!("{bad} (call $fail (i32.const 64) (i32.const 1))")),
        Stop::NotText { what: "a reason" }
    );
    assert_eq!(
        stopped("(call $output (i32.const 0) (i32.const 32769))"),
        Stop::TooLong { what: "a result", limit: 32_768 }
    );
    assert_eq!(
        stopped("(call $fail (i32.const 64) (i32.const 3))"),
        Stop::Failed("\\u{0}\\u{0}\\u{0}".into())
    );
    assert_eq!(
        stopped("(drop (call $record (i32.const 65505) (i32.const 0) (i32.const 0)))"),
        Stop::OutOfBounds
    );
    assert_eq!(stopped("(call $transaction (i32.const 65505))"), Stop::OutOfBounds);
}

#[test]
fn limits_of_a_transaction_hold() {
    let looped = |n: u32, body: &str| {
        format!(
            "(local.set $n (i32.const {n})) (loop {body} (br_if 0 (local.tee $n (i32.sub \
             (local.get $n) (i32.const 1)))))"
        )
    };
    let name = "(i32.store8 (i32.const 64) (i32.const 97))";
    let emit = "(call $emit (i32.const 64) (i32.const 1) (i32.const 64) (i32.const 1))";
    let ended = run(&function(&format!("{name} {}", looped(16, emit))), "f");
    assert_eq!(ended.outcome.unwrap().events.len(), 16);
    let too_many = stopped(&format!("{name} {}", looped(17, emit)));
    assert_eq!(too_many, Stop::TooMany { what: "events", limit: 16 });
    // Makes a key of three letters from the counter.
    let key = "(i32.store8 (i32.const 64) (i32.add (i32.const 97) (i32.rem_u (local.get $n) (i32.const 20))))
               (i32.store8 (i32.const 65) (i32.add (i32.const 97) (i32.rem_u (i32.div_u (local.get $n) (i32.const 20)) (i32.const 20))))
               (i32.store8 (i32.const 66) (i32.add (i32.const 97) (i32.div_u (local.get $n) (i32.const 400))))";
    let put = |len: u32| {
        format!("{key} (call $put (i32.const 64) (i32.const 3) (i32.const 64) (i32.const {len}))")
    };
    let with = |n, len| run_with(&function(&looped(n, &put(len))), "f", 100_000_000);
    assert_eq!(with(1_000, 1).overlay.own.len(), 1_000);
    assert_eq!(with(1_001, 1).outcome, Err(Stop::TooMany { what: "keys written", limit: 1_000 }));
    let bytes = with(17, 65_000);
    assert_eq!(bytes.outcome, Err(Stop::OutOfFuel), "a byte costs {FUEL_PER_KEPT_BYTE}");
    // No transaction has enough fuel to write a megabyte.
    assert!(with(15, 65_000).outcome.is_ok());
    let looks = looped(
        17,
        "(i32.store8 (i32.const 64) (local.get $n)) (drop (call $record (i32.const 64) (i32.const \
         0) (i32.const 0)))",
    );
    assert_eq!(stopped(&looks), Stop::TooMany { what: "looks at records", limit: 16 });
    let same = looped(17, "(drop (call $record (i32.const 64) (i32.const 0) (i32.const 0)))");
    assert_eq!(result(&run(&function(&same), "f")), "", "the same record again is no further look");
}

#[test]
fn fuel_ends_endless_loops_and_limits_memory() {
    for body in [
        "(loop (br 0))",
        "(loop (drop (call $height)) (br 0))",
        "(loop (memory.fill (i32.const 0) (i32.const 1) (i32.const 65536)) (br 0))",
    ] {
        let ended = run_with(&function(body), "f", 3_000_000);
        assert_eq!((ended.outcome, ended.fuel), (Err(Stop::OutOfFuel), 3_000_000), "{body}");
    }
    // The declared fuel allows 100 pages, and the module has one more at the start.
    let grow = "(loop (br_if 0 (i32.ne (memory.grow (i32.const 1)) (i32.const -1))))
                (local.set $n (memory.size))
                (if (i32.ne (local.get $n) (i32.const 101)) (then unreachable))
                (if (i32.ne (memory.grow (i32.const 60000)) (i32.const -1)) (then unreachable))";
    assert!(run_with(&function(grow), "f", 404_000).outcome.is_ok());
    let most = grow.replace("101", "256");
    assert!(run_with(&function(&most), "f", FUEL).outcome.is_ok());
    // The module's own maximum also holds. Reaching it is not an error of the node.
    let bounded = crate::support::wat(
        r#"(module (memory (export "memory") 1 3) (func (export "f")
            (if (i32.ne (memory.grow (i32.const 2)) (i32.const 1)) (then unreachable))
            (if (i32.ne (memory.grow (i32.const 1)) (i32.const -1)) (then unreachable))))"#,
    );
    assert!(run_with(&bounded, "f", FUEL).outcome.is_ok());
    let pages =
        crate::support::wat(r#"(module (memory (export "memory") 20) (func (export "f")))"#);
    assert_eq!(
        run_with(&pages, "f", 79_999).outcome,
        Err(Stop::Memory { pages: 20, needed: 80_000 })
    );
    assert!(run_with(&pages, "f", 80_000).outcome.is_ok());
}

/// Memory and tables are reused for later calls, and must be as new. The test uses more than what
/// stays in place, so it covers both cases.
#[test]
fn instance_is_fresh_for_each_call() {
    let module = contract(
        r#"(table 5 funcref) (func $g) (elem (i32.const 1) $g) (global $seen (mut i32) (i32.const 0))
        (func (export "f") (local $at i32)
            (if (global.get $seen) (then unreachable))
            (global.set $seen (i32.const 1))
            (if (i32.ne (memory.grow (i32.const 60)) (i32.const 1)) (then unreachable))
            (loop
                (if (i64.ne (i64.load (local.get $at)) (i64.const 0)) (then unreachable))
                (i64.store (local.get $at) (i64.const -1))
                (local.set $at (i32.add (local.get $at) (i32.const 1000)))
                (br_if 0 (i32.lt_u (local.get $at) (i32.const 3997000)))))"#,
    );
    let engine = Engine::default();
    let state = Arc::new(MemoryState::default());
    for _ in 0..3 {
        let ended = run_on(&engine, &module, "f", &state, FUEL);
        assert!(ended.outcome.is_ok(), "{:?}", ended.outcome);
    }
}

#[test]
#[ignore = "full"]
fn instance_of_largest_accepted_module_can_run() {
    let functions = 9_900;
    let elements: String = (0..functions).map(|at| format!("{} ", at + 13)).collect();
    let module = crate::support::wat(&format!(
        r#"(module {} (memory (export "memory") 256) {} (table 10000 funcref) (elem (i32.const 0) {elements}) {}
            (func (export "f")))"#,
        r#"(import "minidlt_v1" "height" (func (result i64)))"#.repeat(13),
        "(global (mut i64) (i64.const 7))".repeat(999),
        "(func)".repeat(functions),
    ));
    let ended = run(&module, "f");
    assert!(ended.outcome.is_ok(), "{:?}", ended.outcome);
}

#[test]
fn fuel_of_a_call_includes_the_data_of_the_module() {
    let module =
        contract(&format!(r#"(data (i32.const 0) "{}") (func (export "f"))"#, "x".repeat(40_000)));
    let used = run(&module, "f").fuel;
    let bytes = module.len() as u64;
    assert!((40_000..40_500).contains(&(used - 2_000 - bytes / 16)), "{used}");
    assert!(run_with(&module, "f", used).outcome.is_ok());
    let short = run_with(&module, "f", used - 100);
    assert_eq!((short.outcome, short.fuel), (Err(Stop::OutOfFuel), used - 100));
}

#[test]
fn traps_have_the_same_text_and_fuel_on_all_engines() {
    for (body, words) in [
        ("(drop (i32.div_s (i32.const 1) (local.get $n)))", "integer division by zero"),
        (
            "(drop (i32.div_s (i32.const 0x80000000) (i32.sub (local.get $n) (i32.const 1))))",
            "integer overflow",
        ),
        (
            "(drop (i32.trunc_f64_s (f64.div (f64.const 0) (f64.const 0))))",
            "conversion of what is no integer",
        ),
        ("(drop (i32.trunc_f64_s (f64.const 1e30)))", "integer overflow"),
        ("(drop (i32.load (i32.const 65533)))", "access outside of its memory"),
        ("(drop (i32.load offset=4294967295 (i32.const -1)))", "access outside of its memory"),
        ("(i64.store (i32.const -1) (i64.const 1))", "access outside of its memory"),
        (
            "(memory.fill (i32.const 65535) (i32.const 0) (i32.const 2))",
            "access outside of its memory",
        ),
        ("unreachable", "unreachable code, as a panic reaches"),
    ] {
        // Instructions before and after the trap, which the optimiser may move.
        let work = "(local.set $m (i64.add (i64.load (i32.const 0)) (i64.const 5))) (i64.store \
                    (i32.const 8) (local.get $m))";
        assert_eq!(stopped(&format!("{work} {body} {work}")), Stop::Trap(words), "{body}");
    }
    let indirect = |at: u32| {
        let module = contract(&format!(
            r#"(type $t (func)) (table 3 funcref) (elem (i32.const 0) $f) (func $f (param i32))
            (func (export "f") (call_indirect (type $t) (i32.const {at})))"#
        ));
        run(&module, "f").outcome.unwrap_err()
    };
    assert_eq!(indirect(0), Stop::Trap("call of a function of another type"));
    assert_eq!(indirect(1), Stop::Trap("call of an element that is no function"));
    assert_eq!(indirect(3), Stop::Trap("access outside of its table"));
    assert_eq!(run(&function(""), "g").outcome, Err(Stop::NoFunction(crate::common::name("g"))));
}

#[test]
fn nan_has_only_one_form() {
    // NaNs from a division, from a NaN with a payload, from conversions and from a minimum all have
    // the same bits.
    let nan = "(f64.div (f64.const 0) (f64.load (i32.const 512)))";
    let payload = "(f64.reinterpret_i64 (i64.const 0xfff4dead00000001))";
    for made in [
        nan.to_owned(),
        format!("(f64.add {payload} (f64.const 1))"),
        format!("(f64.min {payload} (f64.const 1))"),
        format!("(f64.sqrt {payload})"),
        format!("(f64.promote_f32 (f32.demote_f64 {payload}))"),
        "(f64.promote_f32 (f32.div (f32.const 0) (f32.load (i32.const 512))))".to_owned(),
        "(f64.sub (f64.const inf) (f64.const inf))".to_owned(),
        "(f64.nearest (f64.sqrt (f64.const -1)))".to_owned(),
    ] {
        let test = format!(
            "(if (i64.ne (i64.reinterpret_f64 {made}) (i64.const 0x7ff8000000000000)) (then \
             unreachable))"
        );
        assert!(run(&function(&test), "f").outcome.is_ok(), "{made}");
    }
}

/// Calls a host function with these numbers. The memory is filled with one value, and the module
/// then checks that nothing was written elsewhere.
fn hostile(which: usize, numbers: [u32; 7]) -> Vec<u8> {
    let [a, b, c, d, e, f, g] = numbers.map(|number| format!("(i32.const {})", number as i32));
    // The call, and the range of memory that it may change.
    let (call, ptr, len) = match which {
        0 => (format!("(drop (call $input {a} {b}))"), &a, b.clone()),
        1 => (format!("(call $output {a} {b})"), &a, "(i32.const 0)".into()),
        2 => (format!("(drop (call $get {a} {b} {c} {d}))"), &c, d.clone()),
        3 => (format!("(call $put {a} {b} {c} {d})"), &a, "(i32.const 0)".into()),
        4 => (format!("(call $delete {a} {b})"), &a, "(i32.const 0)".into()),
        5 => (format!("(drop (call $range {a} {b} {c} {d} {e} {f} {g}))"), &f, g.clone()),
        6 => (format!("(drop (call $record {a} {b} {c}))"), &b, c.clone()),
        7 => (format!("(drop (call $caller {a} {b}))"), &a, b.clone()),
        8 => (format!("(call $transaction {a})"), &a, "(i32.const 32)".into()),
        9 => (format!("(call $emit {a} {b} {c} {d})"), &a, "(i32.const 0)".into()),
        _ => (format!("(call $fail {a} {b})"), &a, "(i32.const 0)".into()),
    };
    function(&format!(
        "(memory.fill (i32.const 0) (i32.const 97) (i32.const 65536))
         {call}
         (loop
            (if (i32.ge_u (i32.sub (local.get $n) {ptr}) {len})
                (then (if (i32.ne (i32.load8_u (local.get $n)) (i32.const 97)) (then unreachable))))
            (br_if 0 (i32.lt_u (local.tee $n (i32.add (local.get $n) (i32.const 1))) (i32.const 65536))))"
    ))
}

fn number() -> impl Strategy<Value = u32> {
    prop_oneof![
        Just(0),
        0..200u32,
        0..65_536u32,
        65_500..65_540u32,
        Just(65_536),
        Just(i32::MAX as u32),
        Just(i32::MIN as u32),
        Just(u32::MAX),
        any::<u32>(),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(400))]
    #[test]
    #[ignore = "full"]
    fn random_pointers_and_lengths_do_no_harm(which in 0..11usize, numbers in proptest::array::uniform7(number())) {
        let module = hostile(which, numbers);
        let state = state_of(&[("a", "1"), ("aaaa", "value"), ("b", "2")]);
        let [one, other] = engines().map(|engine| run_on(&engine, &module, "f", &state, FUEL));
        prop_assert_eq!(&one.outcome, &other.outcome);
        prop_assert_eq!(one.fuel, other.fuel);
        // The module itself traps if the host wrote outside of the range.
        let harmless = !matches!(
            one.outcome,
            Err(Stop::Trap(_) | Stop::Unreadable(_) | Stop::TooDeep { .. })
        );
        prop_assert!(harmless, "{:?}", one.outcome);
    }
}

#[test]
fn record_returns_none_for_an_unknown_transaction() {
    // This state has no records. `blocks.rs` tests how they are read.
    let id = Hash::from_bytes([9; 32]);
    assert_eq!(MemoryState::default().1.get(&id), None);
    let module = function(
        "(if (i32.ne (call $record (i32.const 0) (i32.const 64) (i32.const 100)) (i32.const -1)) \
         (then unreachable))",
    );
    assert!(run(&module, "f").outcome.is_ok());
}

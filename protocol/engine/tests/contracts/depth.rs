//! Deep recursion. The module's own counter must stop it, at the same place with every compiler
//! setting, and before the native stack ends. This must also hold for functions with the largest
//! native frames.

use minidlt_protocol::contract::Stop;

use crate::support::{contract, run, run_with};

/// Functions that call themselves without end, each with another kind of frame.
fn recursions() -> Vec<(&'static str, String)> {
    let locals = |n: usize, of: &str| format!("(local {})", format!("{of} ").repeat(n));
    let set_all = |n: usize| {
        (0..n)
            .map(|at| format!("(local.set {at} (i64.load offset={} (i32.const 0)))", at * 8))
            .collect::<String>()
    };
    let sum_all = |n: usize| {
        (0..n)
            .map(|at| format!("(i64.store offset={} (i32.const 0) (local.get {at}))", at * 8))
            .collect::<String>()
    };
    let f64s = |n: usize| {
        (0..n)
            .map(|at| {
                format!("(local.set {at} (f64.sqrt (f64.load offset={} (i32.const 0))))", at * 8)
            })
            .collect::<String>()
    };
    let f64_sums = |n: usize| {
        (0..n)
            .map(|at| {
                format!(
                    "(f64.store offset={} (i32.const 0) (f64.mul (local.get {at}) (local.get \
                     {at})))",
                    at * 8
                )
            })
            .collect::<String>()
    };
    let operands = |n: usize| {
        (0..n).map(|at| format!("(i64.load offset={} (i32.const 0))", at * 8)).collect::<String>()
    };
    // Expressions without side effects, computed before the call and again after it. A compiler may
    // keep their values during the call.
    let pure = |n: usize| {
        (0..n)
            .map(|at| {
                format!(
                    "(i64.store offset={} (i32.const 0) (i64.xor (i64.mul (local.get 0) (i64.const \
                     {})) (local.get 1)))",
                    at * 8,
                    2 * at + 3
                )
            })
            .collect::<String>()
    };
    let invariant = |n: usize| {
        (0..n)
            .map(|at| {
                format!(
                    "(i64.store offset={} (i32.const 0) (i64.rotl (local.get 0) (i64.mul \
                     (local.get 1) (i64.const {}))))",
                    at * 8,
                    2 * at + 3
                )
            })
            .collect::<String>()
    };
    let params = "i64 ".repeat(32);
    let given = |n: usize| {
        (0..n).map(|at| format!("(i64.add (local.get {at}) (i64.const {at}))")).collect::<String>()
    };
    vec![
        ("nothing", "(func $r (call $r))".into()),
        ("work after it", "(func $r (result i32) (i32.add (call $r) (i32.const 1)))".into()),
        (
            "locals",
            format!("(func $r {} {} (call $r) {})", locals(900, "i64"), set_all(900), sum_all(900)),
        ),
        (
            "floats",
            format!("(func $r {} {} (call $r) {})", locals(900, "f64"), f64s(900), f64_sums(900)),
        ),
        (
            "operands",
            format!(
                "(func $r (result i64) {} (call $r) {})",
                operands(2_000),
                "i64.add ".repeat(2_000)
            ),
        ),
        (
            "kept",
            format!(
                "(func $r (local i64 i64) (local.set 0 (i64.load (i32.const 0))) (local.set 1 \
                 (i64.load (i32.const 8))) {p} (call $r) {p})",
                p = pure(900)
            ),
        ),
        (
            "loop",
            format!(
                "(func $r (local i64 i64) (local.set 0 (i64.load (i32.const 0))) (local.set 1 \
                 (i64.load (i32.const 8))) (loop $l {} (call $r) (br $l)))",
                invariant(900)
            ),
        ),
        (
            "parameters",
            format!(
                "(func $r (param {params}) (result i64) {} (call $r) (local.get 7) (i64.add))",
                given(32)
            ),
        ),
        (
            "results",
            format!(
                "(func $r (result {r}) (call $r) {d} (call $r))",
                r = "i64 ".repeat(16),
                d = "drop ".repeat(16)
            ),
        ),
        (
            "indirect",
            "(type $t (func (param i32) (result i32))) (table 1 funcref) (elem (i32.const 0) $r) \
             (func $r (type $t) (i32.add (call_indirect (type $t) (local.get 0) (i32.const 0)) \
             (local.get 0)))"
                .into(),
        ),
        (
            "two",
            "(func $r (call $s)) (func $s (param) (local i64 i64) (call $r) (drop (i64.add \
             (local.get 0) (local.get 1))))"
                .into(),
        ),
        (
            "meetings",
            format!(
                "(func $r (local i64 {of}) {blocks} {out} {set} {ends} (call $r) {kept})",
                of = "i64 ".repeat(60),
                blocks = "block ".repeat(200),
                out = (0..200)
                    .map(|at| format!("(br_if {at} (i32.load offset={at} (i32.const 0))) "))
                    .collect::<String>(),
                set = set_all(60),
                ends = "end (drop (call $height)) ".repeat(200),
                kept = sum_all(60)
            ),
        ),
        (
            "floats that are kept over calls",
            format!(
                "(func $e) (func $g (result {of}) {ones}) (func $r (local i32 {kept}) {set} (block \
                 (result {of}) {rounds} (call $g)) {drops} (call $r) {sum})",
                of = "f64 ".repeat(16),
                ones = "(f64.const 1) ".repeat(16),
                kept = "f64 ".repeat(10),
                drops = "drop ".repeat(16),
                set = (1..11)
                    .map(|at| format!("(local.set {at} (f64.load offset={at} (i32.const 0)))"))
                    .collect::<String>(),
                rounds = format!("call $g call $e local.get 0 br_if 0 {} ", "drop ".repeat(16))
                    .repeat(1_200),
                sum = (1..11)
                    .map(|at| format!("(f64.store offset={at} (i32.const 0) (local.get {at}))"))
                    .collect::<String>()
            ),
        ),
        (
            "branches",
            format!(
                "(func $r (local i64 i64) {} (call $r) (i64.store (i32.const 0) (local.get 0)))",
                (0..1_000)
                    .map(|at| format!(
                        "(if (i32.load offset={at} (i32.const 0)) (then (local.set 0 (i64.load \
                         offset={at} (i32.const 8)))) (else (local.set 1 (i64.load offset={at} \
                         (i32.const 16)))))"
                    ))
                    .collect::<String>()
            ),
        ),
    ]
}

fn called(recursion: &str) -> Vec<u8> {
    let arguments = match recursion {
        text if text.contains("(param i64") => "(i64.const 1) ".repeat(32),
        text if text.contains("(type $r") || text.contains("(func $r (type $t)") => {
            "(i32.const 0)".into()
        }
        _ => String::new(),
    };
    let results = match recursion {
        text if text.contains("(result i64 i64") => 16,
        text if text.contains("$r (result")
            || text.contains("(result i64)")
            || text.contains("(type $t") =>
        {
            1
        }
        _ => 0,
    };
    contract(&format!(
        r#"(func (export "f") {arguments} (call $r) {}) {recursion}"#,
        "drop ".repeat(results)
    ))
}

#[test]
#[ignore = "ci"]
fn recursion_is_stopped_by_the_depth_counter_for_all_frames() {
    for (what, recursion) in recursions() {
        let ended = run_with(&called(&recursion), "f", 100_000_000);
        assert_eq!(ended.outcome, Err(Stop::TooDeep { by_count: true }), "{what}");
    }
}

#[test]
fn depth_counter_allows_many_calls_that_are_not_too_deep() {
    // 10,000 calls one after the other, each with a depth of 1,000. Functions end by `return`, at
    // their end, and from within blocks.
    let module = contract(
        r#"
        (func $down (param i32) (result i32)
            (if (i32.eqz (local.get 0)) (then (return (i32.const 0))))
            (block (block (loop (if (i32.eq (local.get 0) (i32.const 3))
                (then (return (i32.add (i32.const 1) (call $down (i32.sub (local.get 0) (i32.const 1)))))))
                (br_if 1 (i32.eq (local.get 0) (i32.const 5))))))
            (br_if 0 (call $down (i32.sub (local.get 0) (i32.const 1))) (i32.eq (local.get 0) (i32.const 4)))
            drop
            (i32.add (i32.const 1) (call $down (i32.sub (local.get 0) (i32.const 1)))))
        (func $pair (result i32 i64)
            (block (br_if 0 (i32.const 0)) (return (i32.const 1) (i64.const 2)))
            (i32.const 3) (i64.const 4))
        (func $deep (param i32) (if (local.get 0) (then (call $deep (i32.sub (local.get 0) (i32.const 1))))))
        (func (export "f") (local i32)
            (if (i32.ne (call $down (i32.const 6)) (i32.const 5)) (then unreachable))
            (call $pair) (if (i64.ne (i64.const 2)) (then unreachable)) (if (i32.ne (i32.const 1)) (then unreachable))
            (local.set 0 (i32.const 1000))
            (loop
                (call $deep (i32.const 1000))
                (br_if 0 (local.tee 0 (i32.sub (local.get 0) (i32.const 1)))))
            (call $output (i32.const 0) (i32.const 1)))"#,
    );
    assert!(run_with(&module, "f", 100_000_000).outcome.is_ok());
}

#[test]
fn trap_is_not_reported_as_too_deep() {
    let module = contract(r#"(func (export "f") unreachable)"#);
    assert_eq!(run(&module, "f").outcome, Err(Stop::Trap("unreachable code, as a panic reaches")));
}

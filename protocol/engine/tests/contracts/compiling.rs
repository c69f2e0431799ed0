//! All kinds of code that are expensive to compile, as far as we know. This test uses a small
//! amount of each; `measured/dearest.rs` uses as much as is accepted.

use minidlt_protocol::contract::{Engine, ModuleBytes, NATIVE_BYTES, PLAIN_BYTES, accept};

use crate::support::contract;

/// Generates code of a size: declarations, and a function.
pub type Shape = fn(usize) -> (String, String);

fn each(count: usize, part: impl Fn(usize) -> String) -> String {
    (0..count).map(part).collect()
}

fn plain(body: String) -> (String, String) {
    (String::new(), body)
}

/// Sets locals from memory. `read` then uses them, so that the compiler must keep them.
fn set(locals: usize) -> String {
    each(locals, |at| format!("i32.const {at} i64.load local.set {} ", at + 1))
}

fn read(locals: usize) -> String {
    each(locals, |at| format!("i32.const 0 local.get {} i64.store ", at + 1))
}

/// Nested blocks. Some paths leave them before the locals are set, others after.
fn meetings(locals: usize, blocks: usize, out: &str) -> String {
    let of = "i64 ".repeat(locals);
    let ends = "end call $height drop ".repeat(blocks);
    format!(
        "(func (param i32) (local {of}) {} {out} {} {ends} {})",
        "block ".repeat(blocks),
        set(locals),
        read(locals)
    )
}

fn out_by_each(blocks: usize) -> String {
    each(blocks, |at| format!("local.get 0 br_if {at} "))
}

fn out_by_table(blocks: usize, targets: usize) -> String {
    format!(
        "block local.get 0 br_if 0 local.get 0 br_table {} end ",
        each(targets, |at| format!("{} ", 1 + at % blocks))
    )
}

/// Each kind with the size of one function. A module then contains as many of these functions as
/// are accepted.
pub const SHAPES: &[(&str, usize, Shape)] = &[
    ("loads", 8_000, |n| {
        plain(format!("(func (param i32) {})", "local.get 0 i32.load local.set 0 ".repeat(n)))
    }),
    ("divisions", 4_500, |n| {
        plain(format!(
            "(func (param i32) {})",
            "local.get 0 local.get 0 i32.div_s local.set 0 ".repeat(n)
        ))
    }),
    ("conversions", 5_000, |n| {
        plain(format!(
            "(func (param f64) {})",
            "local.get 0 i64.trunc_f64_u f64.convert_i64_u local.set 0 ".repeat(n)
        ))
    }),
    ("conversions that saturate", 5_000, |n| {
        plain(format!(
            "(func (param f64) local.get 0 {} call $keep)",
            "i64.trunc_sat_f64_u f64.convert_i64_u ".repeat(n)
        ))
    }),
    ("roots", 5_000, |n| {
        plain(format!("(func (param f64) local.get 0 {} call $keep)", "f64.sqrt ".repeat(n)))
    }),
    ("least of two", 5_000, |n| {
        plain(format!(
            "(func (param f64) local.get 0 {} call $keep)",
            "local.get 0 f64.min ".repeat(n)
        ))
    }),
    ("large constants", 5_000, |n| {
        plain(format!(
            "(func (param i64) {})",
            "i64.const 0x7fffffffffffffff global.set $kept ".repeat(n)
        ))
    }),
    ("copies", 5_000, |n| {
        plain(format!(
            "(func (param i32) {})",
            "local.get 0 local.get 0 local.get 0 memory.copy ".repeat(n)
        ))
    }),
    ("calls", 19_000, |n| ("(func $e)".into(), format!("(func {})", "call $e ".repeat(n)))),
    ("calls of many values", 1_700, |n| {
        let of = "i64 ".repeat(16);
        (
            format!("(func $a (result {of}) unreachable) (func $b (param {of}))"),
            format!("(func {})", "call $a call $b ".repeat(n)),
        )
    }),
    ("calls through the table", 3_500, |n| {
        (
            "(type $t (func)) (table 1 funcref)".into(),
            format!("(func (param i32) {})", "local.get 0 call_indirect (type $t) ".repeat(n)),
        )
    }),
    ("branches", 4_500, |n| {
        plain(format!(
            "(func (param i32) {})",
            "local.get 0 if i32.const 0 i32.load local.set 0 end ".repeat(n)
        ))
    }),
    ("loops", 6_000, |n| {
        plain(format!("(func (param i32) {})", "loop local.get 0 br_if 0 end ".repeat(n)))
    }),
    ("a sum used in each branch", 2_900, |n| {
        plain(format!(
            "(func (param i32 i32) {})",
            "local.get 0 i32.const 3 i32.mul local.get 1 i32.xor local.set 0 local.get 1 if \
             i32.const 0 local.get 0 i32.store end "
                .repeat(n)
        ))
    }),
    ("blocks of many results", 1_500, |n| {
        let of = "i64 ".repeat(16);
        let before = format!(
            "(type $r (func (param {of}) (result {of}))) (func $g (result {of}) unreachable)"
        );
        (
            before,
            format!("(func call $g {} {})", "block (type $r) end ".repeat(n), "drop ".repeat(16)),
        )
    }),
    ("operands kept over branches", 3_500, |n| {
        plain(format!(
            "(func (param i32) {} block {} end {})",
            "i32.const 0 i32.load ".repeat(n),
            "local.get 0 br_if 0 ".repeat(n),
            "drop ".repeat(n)
        ))
    }),
    ("locals where paths meet", 800, |n| plain(meetings(40, n, &out_by_each(n)))),
    ("locals where a table leads", 180, |n| plain(meetings(200, n, &out_by_table(n, n)))),
    ("locals where a long table leads", 30, |n| plain(meetings(n, 20, &out_by_table(20, 3_000)))),
    ("locals read within loops", 12, |n| {
        let reads = each(1_000, |at| format!("local.get {at} drop "));
        let loops = format!("{} {reads} {}", "loop ".repeat(90), "end ".repeat(90));
        plain(format!("(func (local {}) {})", "i64 ".repeat(1_000), loops.repeat(n)))
    }),
    ("functions", 9_000, |n| plain("(func)".repeat(n))),
    ("functions of many values", 5_000, |n| {
        plain(
            format!(
                "(func (param {}) (result {}) unreachable)",
                "i64 ".repeat(32),
                "f64 ".repeat(16)
            )
            .repeat(n),
        )
    }),
    ("functions in the table", 9_000, |n| {
        (
            format!("(table {n} funcref) (elem (i32.const 0) {})", each(n, |at| format!("{at} "))),
            "(func)".repeat(n),
        )
    }),
    ("segments", 1_990, |n| plain(each(n, |at| format!("(data (i32.const {at}) \"a\")")))),
];

/// A module with `count` functions of this size. It has either one function of the largest size, or
/// many small ones.
pub fn module(shape: Shape, size: usize, count: usize) -> Vec<u8> {
    let (before, function) = shape(size);
    let keep = "(global $kept (mut i64) (i64.const 0)) (func $keep (param f64))";
    contract(&format!(r#"{keep} {before} {} (func (export "f"))"#, function.repeat(count)))
}

/// Compiles a module that must be accepted. Its native code must not take more memory than
/// computed.
pub fn compile(what: &str, module: &[u8]) {
    let work = accept(module).unwrap_or_else(|refused| panic!("{what}: {refused}")).work;
    let compiled = Engine::default()
        .check(ModuleBytes::from(module.to_vec()).hash(), module)
        .expect("there is memory");
    let native = compiled.memory();
    let most = NATIVE_BYTES * work + module.len() as u64 + PLAIN_BYTES;
    println!("{what}: {} bytes, work {work}, {native} bytes of {most}", module.len());
    assert_eq!(compiled.check(), Ok(()), "{what}");
    assert!(native <= most, "{what}: a node may not have all contracts in memory");
}

#[test]
#[ignore = "full"]
fn expensive_code_compiles_within_the_computed_size() {
    for (what, size, shape) in SHAPES {
        compile(what, &module(*shape, size.div_ceil(10), 1));
    }
}

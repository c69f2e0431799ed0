//! Tests every reason for which a module is refused.

use minidlt_protocol::{
    contract::{MAX_BODY_BYTES, MAX_BRANCHES, MAX_MODULE_BYTES, ModuleRefused, accept},
    transaction::Refusal,
};

use crate::support::{COUNTER, World, admin_of, contract, wat};

fn refused(text: &str) -> ModuleRefused {
    match accept(&wat(text)) {
        Err(refused) => refused,
        Ok(_) => panic!("accepted: {text:.200}"),
    }
}

const CALLABLE: &str = r#"(memory (export "memory") 1) (func (export "f"))"#;

fn with(body: &str) -> String {
    format!("(module {body} {CALLABLE})")
}

#[test]
fn features_that_rust_uses_by_default_are_accepted() {
    let accepted = accept(&wat(r#"(module
        (type $two (func (param i32) (result i32 i32)))
        (import "minidlt_v1" "height" (func (result i64)))
        (memory (export "memory") 17)
        (table 2 2 funcref)
        (global $sp (mut i32) (i32.const 1048576))
        (elem (i32.const 1) $several)
        (data (i32.const 1024) "data")
        (data $passive "more")
        (func $several (type $two) (local.get 0) (local.get 0))
        (func (export "f") (local f64)
            (drop (i32.extend8_s (i32.const 200)))
            (drop (i32.trunc_sat_f64_s (local.get 0)))
            (memory.fill (i32.const 0) (i32.const 1) (i32.const 10))
            (memory.copy (i32.const 0) (i32.const 1) (i32.const 10))
            (memory.init $passive (i32.const 0) (i32.const 0) (i32.const 4))
            (data.drop $passive)
            (call_indirect (type $two) (i32.const 5) (i32.const 1))
            drop drop
            (drop (memory.grow (i32.const 1))))
        (func (export "not called") (param i32))
        (func (export "_private"))
        (func (export "migrate"))
        (export "__heap_base" (global $sp)))"#));
    let functions: Vec<String> =
        accepted.unwrap().functions.iter().map(ToString::to_string).collect();
    assert_eq!(functions, ["f", "migrate"], "of no parameters and results, and with a name");
}

#[test]
fn imports_other_than_the_host_interface_are_refused() {
    let import = |module: &str, name: &str| ModuleRefused::Import {
        module: module.into(),
        name: name.into(),
    };
    for (text, module, name) in [
        (r#"(import "env" "abort" (func (param i32 i32 i32 i32)))"#, "env", "abort"),
        (
            r#"(import "wasi_snapshot_preview1" "fd_write" (func))"#,
            "wasi_snapshot_preview1",
            "fd_write",
        ),
        (r#"(import "minidlt_v2" "height" (func (result i64)))"#, "minidlt_v2", "height"),
        (r#"(import "minidlt_v1" "random" (func (result i64)))"#, "minidlt_v1", "random"),
        (r#"(import "minidlt_v1" "height" (func (result i32)))"#, "minidlt_v1", "height"),
        (r#"(import "minidlt_v1" "put" (func (param i32 i32 i32)))"#, "minidlt_v1", "put"),
        (r#"(import "minidlt_v1" "get" (global i32))"#, "minidlt_v1", "get"),
        (r#"(import "minidlt_v1" "table" (table 1 funcref))"#, "minidlt_v1", "table"),
    ] {
        assert_eq!(refused(&with(text)), import(module, name));
    }
    let memory = r#"(module (import "minidlt_v1" "memory" (memory 1)) (export "memory" (memory 0)) (func (export "f")))"#;
    assert_eq!(refused(memory), import("minidlt_v1", "memory"));
    let many = r#"(import "minidlt_v1" "height" (func (result i64)))"#.repeat(65);
    assert_eq!(
        refused(&with(&many)),
        ModuleRefused::TooMany { what: "imports", count: 65, limit: 64 }
    );
}

#[test]
fn module_needs_memory_and_a_callable_function_but_no_start() {
    assert_eq!(refused(r#"(module (func (export "f")))"#), ModuleRefused::NoMemory);
    assert_eq!(
        refused(r#"(module (memory (export "mem") 1) (func (export "f")))"#),
        ModuleRefused::NoMemory
    );
    let nothing = r#"(module (memory (export "memory") 1) (func (export "f") (param i32)))"#;
    assert_eq!(refused(nothing), ModuleRefused::NothingToCall);
    assert_eq!(refused(&with("(func $s) (start $s)")), ModuleRefused::Start);
    let reserved =
        with(r#"(global $g (mut i32) (i32.const 0)) (export "minidlt_depth" (global $g))"#);
    assert_eq!(refused(&reserved), ModuleRefused::Reserved("minidlt_depth".into()));
}

#[test]
fn features_that_contracts_may_not_use_are_refused() {
    for text in [
        "(func (local v128))",
        "(func (drop (v128.const i32x4 0 0 0 0)))",
        "(func $f (return_call $f))",
        "(tag)",
        "(global externref (ref.null extern))",
        "(func (param externref))",
        "(type (struct))",
        "(func (drop (i64.add128 (i64.const 1) (i64.const 1) (i64.const 1) (i64.const 1))) drop)",
    ] {
        let found = refused(&with(text));
        assert!(
            matches!(found, ModuleRefused::Invalid(_) | ModuleRefused::Feature(_)),
            "{text}: {found}"
        );
    }
    assert_eq!(
        refused(&with("(memory 1)")),
        ModuleRefused::TooMany { what: "memories", count: 2, limit: 1 }
    );
    let shared = r#"(module (memory (export "memory") 1 2 shared) (func (export "f")))"#;
    assert!(matches!(refused(shared), ModuleRefused::Invalid(_)));
    let long = r#"(module (memory (export "memory") i64 1) (func (export "f")))"#;
    assert!(matches!(refused(long), ModuleRefused::Invalid(_)));
    let values = ModuleRefused::Feature("references as values");
    assert_eq!(refused(&with("(func (local funcref))")), values);
    assert_eq!(refused(&with("(func (param funcref))")), values);
    assert_eq!(refused(&with("(global funcref (ref.null func))")), values);
    assert_eq!(refused(&with("(func (drop (ref.null func)))")), values);
    let tables = ModuleRefused::Feature("instructions on tables");
    for text in [
        "(func (drop (table.size 0)))",
        "(func (drop (table.grow 0 (ref.null func) (i32.const 1))))",
        "(func (drop (table.get 0 (i32.const 1))))",
        "(func (table.copy (i32.const 1) (i32.const 1) (i32.const 1)))",
    ] {
        let found = refused(&with(&format!("(table 1 funcref) {text}")));
        assert!(found == tables || found == values, "{text}: {found}");
    }
}

#[test]
fn invalid_bytes_are_refused() {
    for bytes in [&b""[..], b"\0asm", b"\0asm\x0d\0\x01\0", b"not wasm at all", &[0; 100]] {
        assert!(matches!(accept(bytes), Err(ModuleRefused::Invalid(_))), "{bytes:?}");
    }
    let good = contract(COUNTER);
    // A truncated module is refused too, unless only optional parts at its end are missing.
    let cut = (0..good.len()).filter(|cut| accept(&good[..*cut]).is_ok()).count();
    assert!(cut < 3, "{cut}");
    // A flipped bit never causes a panic.
    for at in 0..good.len() * 8 {
        let mut flipped = good.clone();
        flipped[at / 8] ^= 1 << (at % 8);
        let _ = accept(&flipped);
    }
}

#[test]
fn limits_of_a_module_hold() {
    let too_many = |text: &str| match refused(text) {
        ModuleRefused::TooMany { what, count, limit } => (what, count, limit),
        other => panic!("{other}"),
    };
    let many = |part: &str, count: usize| with(&part.repeat(count));
    assert_eq!(too_many(&many("(func)", 10_000)), ("functions", 10_001, 10_000));
    assert_eq!(too_many(&many("(global i32 (i32.const 0))", 1_001)), ("globals", 1_001, 1_000));
    assert_eq!(too_many(&many("(data \"\")", 2_001)), ("data and element segments", 2_001, 2_000));
    let types: String =
        (0..2_001).map(|n| format!("(type (func (param {})))", "i32 ".repeat(n % 30))).collect();
    assert_eq!(too_many(&with(&types)).0, "types");
    assert_eq!(too_many(&with("(table 10001 funcref)")), ("elements of a table", 10_001, 10_000));
    assert_eq!(too_many(&with("(table 1 funcref) (table 1 funcref)")), ("tables", 2, 1));
    let pages = r#"(module (memory (export "memory") 257) (func (export "f")))"#;
    assert_eq!(too_many(pages), ("pages of memory to begin with", 257, 256));
    let params = format!("(func (param {}))", "i32 ".repeat(33));
    assert_eq!(too_many(&with(&params)), ("parameters of a function", 33, 32));
    let results = format!("(func (result {}) unreachable)", "i32 ".repeat(17));
    assert_eq!(too_many(&with(&results)), ("results of a function", 17, 16));
    let locals = format!("(func (local {}))", "i32 ".repeat(1_001));
    assert_eq!(too_many(&with(&locals)), ("locals of a function", 1_001, 1_000));
    let body = format!("(func {})", "nop ".repeat(MAX_BODY_BYTES));
    assert_eq!(too_many(&with(&body)).0, "bytes of one function's code");
    let operands = format!("(func {} {})", "i32.const 1 ".repeat(10_001), "drop ".repeat(10_001));
    assert_eq!(too_many(&with(&operands)), ("operands of a function at once", 10_001, 10_000));
    let targets = format!(
        "(func (block (br_table {} (i32.const 0))))",
        "0 ".repeat(MAX_BRANCHES as usize + 2)
    );
    assert_eq!(too_many(&with(&targets)), ("targets of one br_table", 10_001, 10_000));
    let frame = format!("(func (drop (i32.const 0) {}))", "i32.eqz ".repeat(40_000));
    assert_eq!(too_many(&with(&frame)).0, "bytes of one function's frame");
    let exports: String = (0..65).map(|n| format!("(func (export \"f{n}\"))")).collect();
    assert_eq!(
        too_many(&format!("(module (memory (export \"memory\") 1) {exports})")).0,
        "functions that can be called"
    );
}

#[test]
fn segments_must_lie_within_initial_memory_and_table() {
    let table = |of: &str| with(&format!("(table 10 funcref) (func $g) {of}"));
    assert!(accept(&wat(&table("(elem (i32.const 8) $g $g)"))).is_ok());
    assert_eq!(refused(&table("(elem (i32.const 9) $g $g)")), ModuleRefused::Segment("table"));
    assert_eq!(refused(&table("(elem (i32.const -1) $g $g)")), ModuleRefused::Segment("table"));
    // Passive and declared segments, and those with expressions, would become code that runs at
    // every call.
    for of in
        ["(elem func $g)", "(elem declare func $g)", "(elem (i32.const 0) funcref (ref.func $g))"]
    {
        assert!(matches!(refused(&table(of)), ModuleRefused::Feature(_)), "{of}");
    }
    let again = format!("(elem (i32.const 0) {})", "$g ".repeat(10)).repeat(1_001);
    assert_eq!(
        refused(&table(&again)),
        ModuleRefused::TooMany { what: "elements of all segments", count: 10_010, limit: 10_000 }
    );
    assert!(accept(&wat(&with(r#"(data (i32.const 65534) "ab")"#))).is_ok());
    assert_eq!(
        refused(&with(r#"(data (i32.const 65535) "ab")"#)),
        ModuleRefused::Segment("memory")
    );
}

#[test]
fn code_that_takes_too_long_to_compile_is_refused() {
    let is_dear = |text: &str| match refused(text) {
        ModuleRefused::TooDear { .. } => true,
        ModuleRefused::TooMany { what, .. } => what.ends_with("function's frame"),
        other => panic!("{other}"),
    };
    // Without limits, each of these modules takes minutes, or all memory, to compile.
    let locals = format!("(local {})", "i64 ".repeat(1_000));
    let read: String = (0..1_000).map(|at| format!("local.get {at} drop ")).collect();
    let set: String = (0..1_000).map(|at| format!("i64.const {at} local.set {at} ")).collect();
    let blocks = 9_000;
    let targets = (0..9_000).map(|at| format!("{at} ")).collect::<String>();
    let open = "block ".repeat(blocks);
    let close = "end ".repeat(blocks - 1);
    let dispatch = format!("{open} i32.const 0 br_table {targets} end {set} {close} {read}");
    assert!(is_dear(&with(&format!("(func {locals} {dispatch})"))));
    let of = "i64 ".repeat(16);
    let types =
        format!("(type $r (func (param {of}) (result {of}))) (func $g (result {of}) unreachable)");
    let blocks = "block (type $r) end ".repeat(15_000);
    assert!(is_dear(&with(&format!("{types} (func call $g {blocks} {})", "drop ".repeat(16)))));
}

#[test]
fn oversized_module_is_refused_before_it_is_parsed() {
    assert_eq!(
        accept(&vec![0; MAX_MODULE_BYTES + 1]),
        Err(ModuleRefused::Oversized { size: MAX_MODULE_BYTES + 1 })
    );
    let mut world = World::new();
    // 64 MiB is more than any transaction may have.
    let signed = world.deploy("large", &vec![0; 64 << 20], admin_of("Org01"));
    assert!(matches!(world.admit(&signed), Err(Refusal::Oversized { .. })));
    let signed = world.deploy("large", &vec![0; MAX_MODULE_BYTES + 1], admin_of("Org01"));
    assert_eq!(world.admit(&signed).unwrap_err().kind(), "bad-module");
    let signed = world.deploy("large", &vec![0; MAX_MODULE_BYTES + (100 << 10)], admin_of("Org01"));
    assert_eq!(world.admit(&signed).unwrap_err().kind(), "oversized-transaction");
}

#[test]
fn bad_module_is_refused_on_arrival_and_in_blocks() {
    let mut world = World::new();
    let bad = wat(&with(r#"(import "env" "abort" (func))"#));
    let signed = world.deploy("bad", &bad, admin_of("Org01"));
    let refusal = world.admit(&signed).unwrap_err();
    assert_eq!(refusal.kind(), "bad-module");
    assert_eq!(
        refusal.to_string(),
        "the module: it imports env.abort; contracts import functions of minidlt_v1 alone, with \
         its parameters"
    );
    let parsed =
        minidlt_protocol::transaction::Transaction::parse((&signed).into(), &world.network.id)
            .unwrap();
    assert_eq!(parsed.check_rules(&world.ledger.registry).unwrap_err(), refusal);
}

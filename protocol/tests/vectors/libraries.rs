//! What libraries decide and all nodes must do alike: the fuel of each instruction, the text of
//! numbers, what patterns match. A new version of a library may change nothing here while any
//! ledger holds blocks that depend on it.

use std::sync::Arc;

use minidlt_protocol::{
    codec,
    contract::{Call, CallResult, Context, Engine, ModuleBytes, Overlay},
    keyed::{Moment, RecordId, Revision},
    record_type::Schema,
    state::Writes,
    transaction::Content,
    types::{Hash, Height},
};
use serde_json::{Value, json};

use crate::{
    Vectors,
    common::{MemoryState, NOW, identity, name},
};

pub fn add(vectors: &mut Vectors) {
    let engine = Engine::default();
    for (instruction, body) in instructions() {
        let CallResult { outcome, fuel, .. } = run(&engine, &body);
        assert!(outcome.is_ok(), "{body}: {outcome:?}");
        vectors.text(&format!("fuel, {instruction}"), fuel.to_string());
    }
    // Blocks certify why a call failed, and the fuel that it had used.
    for (name, body) in FAILURES {
        let CallResult { outcome, fuel, .. } = run(&engine, body);
        let stop = outcome.expect_err(name);
        vectors.text(&format!("failed call, {name}"), format!("{stop} (fuel used: {fuel})"));
    }
    keyed_records(&engine, vectors);
    numbers(vectors);
    patterns(vectors);
    extended_schemas(vectors);
}

const FAILURES: [(&str, &str); 5] = [
    ("unreachable", "unreachable"),
    ("division by zero", "(drop (i32.div_s (i32.const 1) (i32.const 0)))"),
    ("outside of its memory", "(drop (i32.load (i32.const 65536)))"),
    (
        "after a loop",
        "(local $a i32)
        (loop (br_if 0 (i32.lt_u (local.tee $a (i32.add (local.get $a) (i32.const 1))) (i32.const 100))))
        (drop (i32.div_s (i32.const 1) (i32.const 0)))",
    ),
    ("fuel", "(loop (br 0))"),
];

/// Calls a function that runs `body`. All that is around it is the same for each.
fn run(engine: &Engine, body: &str) -> CallResult {
    let data = if body.contains("$data") { r#"(data $data "0123456789")"# } else { "" };
    let text = format!(
        r#"(module {data} (memory (export "memory") 1) (table 1 funcref) (elem (i32.const 0) func $nothing)
        (global $global (mut i32) (i32.const 0)) (func $nothing) (func (export "f") {body}))"#
    );
    call(engine, &text, Writes::new())
}

/// What a contract gets of a record with a key, and what that costs.
fn keyed_records(engine: &Engine, vectors: &mut Vectors) {
    let id = |key: &str, owner: Option<&str>| RecordId {
        record_type: name("lot"),
        key: key.into(),
        owner: owner.map(name),
    };
    let revision = Revision {
        revision: 2,
        owner: name("Org01"),
        cancelled: false,
        content: Content::from_json(&json!({"number": "L-1", "kg": 1.5, "from": ["L-0", "M-0"]})),
        links: vec![id("L-0", Some("Org02")), id("M-0", None)],
        documents: vec![],
        author: identity("trader@Org01"),
        transaction: Hash::from_bytes([7; 32]),
        height: Height::new(1),
        created: NOW,
        previous: Some(Hash::ZERO),
        consent: None,
    };
    let written =
        Writes::from([(id("L-1", Some("Org01")).state_key(), Some(codec::encode(&revision)))]);
    let text = r#"(module
        (import "minidlt_v1" "keyed_record" (func $read (param i32 i32 i32 i32 i32 i32 i32 i32) (result i32)))
        (import "minidlt_v1" "output" (func $output (param i32 i32)))
        (memory (export "memory") 1) (data (i32.const 0) "lotL-1Org01")
        (func (export "f") (local $n i32)
            (local.set $n (call $read (i32.const 0) (i32.const 3) (i32.const 3) (i32.const 3) (i32.const 6) (i32.const 5)
                (i32.const 64) (i32.const 1024)))
            (if (i32.ge_s (local.get $n) (i32.const 0)) (then (call $output (i32.const 64) (local.get $n))))))"#;
    for (case, block) in [("found", written), ("missing", Writes::new())] {
        let output = call(engine, text, block).outcome.expect(case);
        vectors.text(
            &format!("keyed_record, {case}"),
            format!("{} (fuel used: {})", output.result, output.fuel),
        );
    }
}

/// Calls the function `f` of a module, in a block whose earlier transactions wrote this.
fn call(engine: &Engine, text: &str, block: Writes) -> CallResult {
    let module =
        ModuleBytes::from(wat::parse_str(text).unwrap_or_else(|error| panic!("{error}\n{text}")));
    let context = Context {
        input: "null".into(),
        caller: "null".into(),
        transaction: Hash::ZERO,
        height: Height::new(1),
        time: NOW,
        head: Moment { created: NOW, height: Height::GENESIS },
        may_write: true,
    };
    let overlay = Overlay { block, ..Overlay::new(Arc::new(MemoryState::default()), 0) };
    let call =
        Call { contract: name("sample"), function: name("f"), context, fuel: 1_000_000, overlay };
    let compiled =
        engine.get(&module.hash(), || Ok(Some(module.as_slice().to_vec()))).expect("it compiles");
    engine.run(&compiled, call).expect("it runs")
}

/// Each instruction that contracts may use, with code that runs it.
fn instructions() -> Vec<(String, String)> {
    let mut all: Vec<(String, String)> = Vec::new();
    let mut add = |name: &str, body: String| all.push((name.to_owned(), body));
    let numeric = "add sub mul eq ne";
    let of_integers = "div_s div_u rem_s rem_u and or xor shl shr_s shr_u rotl rotr lt_s lt_u gt_s \
                       gt_u le_s le_u ge_s ge_u";
    let of_floats = "div min max copysign lt gt le ge";
    for (types, own, single) in [
        (["i32", "i64"], of_integers, "clz ctz popcnt eqz extend8_s extend16_s"),
        (["f32", "f64"], of_floats, "abs neg ceil floor trunc nearest sqrt"),
    ] {
        for of in types {
            for name in numeric.split(' ').chain(own.split(' ')) {
                add(
                    &format!("{of}.{name}"),
                    format!("(drop ({of}.{name} ({of}.const 7) ({of}.const 3)))"),
                );
            }
            for name in single.split(' ') {
                add(&format!("{of}.{name}"), format!("(drop ({of}.{name} ({of}.const 7)))"));
            }
            add(&format!("{of}.load"), format!("(drop ({of}.load (i32.const 0)))"));
            add(&format!("{of}.store"), format!("({of}.store (i32.const 0) ({of}.const 7))"));
        }
    }
    add("i64.extend32_s", "(drop (i64.extend32_s (i64.const 7)))".into());
    for (of, widths) in [("i32", "8 16"), ("i64", "8 16 32")] {
        for width in widths.split(' ') {
            add(
                &format!("{of}.load{width}_s"),
                format!("(drop ({of}.load{width}_s (i32.const 0)))"),
            );
            add(
                &format!("{of}.load{width}_u"),
                format!("(drop ({of}.load{width}_u (i32.const 0)))"),
            );
            add(
                &format!("{of}.store{width}"),
                format!("({of}.store{width} (i32.const 0) ({of}.const 7))"),
            );
        }
    }
    for conversion in [
        "i32.wrap_i64",
        "i64.extend_i32_s",
        "i64.extend_i32_u",
        "f32.demote_f64",
        "f64.promote_f32",
        "i32.reinterpret_f32",
        "i64.reinterpret_f64",
        "f32.reinterpret_i32",
        "f64.reinterpret_i64",
    ] {
        let from = conversion.rsplit('_').find(|part| part.len() == 3).expect("a type");
        add(conversion, format!("(drop ({conversion} ({from}.const 7)))"));
    }
    for (integer, float, sign) in ["i32", "i64"]
        .into_iter()
        .flat_map(|integer| ["f32", "f64"].map(|float| (integer, float)))
        .flat_map(|(integer, float)| ["s", "u"].map(|sign| (integer, float, sign)))
    {
        for name in ["trunc", "trunc_sat"] {
            let name = format!("{integer}.{name}_{float}_{sign}");
            add(&name, format!("(drop ({name} ({float}.const 7)))"));
        }
        let name = format!("{float}.convert_{integer}_{sign}");
        add(&name, format!("(drop ({name} ({integer}.const 7)))"));
    }
    for (name, body) in [
        ("nothing", ""),
        ("nop", "nop"),
        ("return", "return"),
        ("select", "(drop (select (i32.const 1) (i32.const 2) (i32.const 3)))"),
        ("local", "(local $a i32) (local.set $a (local.tee $a (local.get $a)))"),
        ("global", "(global.set $global (global.get $global))"),
        ("block, br", "(block (br 0))"),
        ("br_if, not taken", "(block (br_if 0 (i32.const 0)))"),
        ("br_table", "(block (block (br_table 0 1 (i32.const 0))))"),
        ("if, else", "(if (i32.const 0) (then) (else nop))"),
        ("call", "(call $nothing)"),
        ("call_indirect", "(call_indirect (i32.const 0))"),
        (
            "loop of 100",
            "(local $a i32) (loop (br_if 0 (i32.lt_u (local.tee $a (i32.add (local.get $a) \
             (i32.const 1))) (i32.const 100))))",
        ),
        ("memory.size", "(drop (memory.size))"),
        ("memory.grow by 0", "(drop (memory.grow (i32.const 0)))"),
        ("memory.grow by 3", "(drop (memory.grow (i32.const 3)))"),
        ("memory.grow, refused", "(drop (memory.grow (i32.const 65535)))"),
        ("memory.init of 0 bytes", "(memory.init $data (i32.const 0) (i32.const 0) (i32.const 0))"),
        (
            "memory.init of 10 bytes",
            "(memory.init $data (i32.const 0) (i32.const 0) (i32.const 10))",
        ),
        ("data.drop", "(data.drop $data)"),
        ("memory.fill of 0 bytes", "(memory.fill (i32.const 0) (i32.const 0) (i32.const 0))"),
        ("memory.fill of 1000 bytes", "(memory.fill (i32.const 0) (i32.const 0) (i32.const 1000))"),
        ("memory.copy of 0 bytes", "(memory.copy (i32.const 0) (i32.const 0) (i32.const 0))"),
        ("memory.copy of 1000 bytes", "(memory.copy (i32.const 0) (i32.const 0) (i32.const 1000))"),
    ] {
        add(name, body.to_owned());
    }
    all
}

/// Contracts read records and arguments as JSON, so the text of each number counts.
fn numbers(vectors: &mut Vectors) {
    let numbers = json!([
        0.0,
        -0.0,
        0.1,
        1.0,
        1.5,
        100.0,
        123_456_789.125,
        1e15,
        1e16,
        1e17,
        1e21,
        1e22,
        1e-4,
        1e-5,
        1e-6,
        1e-7,
        5e-324,
        1.797_693_134_862_315_7e308,
        0.3,
        0.1 + 0.2,
        9_007_199_254_740_993.0,
        u64::MAX,
        i64::MIN
    ]);
    let read = Content::from_json(&numbers).to_json().expect("it is JSON");
    vectors.text("numbers, as contracts read them", read.to_string());
}

/// What a pattern matches must not depend on the version of Unicode that the library has. So such
/// patterns are refused, and the others match fixed sets of letters.
fn patterns(vectors: &mut Vectors) {
    for pattern in
        [r"^\p{L}$", r"^\b.$", r"(?i)^K$", r"^\w$", r"^\d$", r"^\s$", r"^[[:alpha:]]$", r"^[^a]$"]
    {
        let schema = json!({ "type": "string", "pattern": pattern });
        let matched =
            Schema::compile(&Content::from_json(&schema)).map_or("refused".to_owned(), |schema| {
                let matches = |letter: &char| {
                    schema.check(&[Content::from_json(&json!(letter.to_string()))]).is_ok()
                };
                // The last three are a Kelvin sign, an Arabic digit and a space without a break.
                ['a', 'K', '7', ' ', 'é', '\u{212A}', '\u{0663}', '\u{A0}']
                    .iter()
                    .filter(|letter| matches(letter))
                    .collect()
            });
        vectors.text(&format!("pattern {pattern}"), matched);
    }
}

/// What the schemas of version 3 of the rules take, and what that costs: for each, the looks at one
/// value and the patterns that read it, then the values that fit.
fn extended_schemas(vectors: &mut Vectors) {
    let format = |name: &str, values: &[&str]| (json!({ "format": name }), json!(values));
    let back = json!({"items": {"$ref": "#"}});
    for (schema, values) in [
        format(
            "date",
            &[
                "2024-02-29",
                "2100-02-29",
                "0000-01-01",
                "2026-13-45",
                "2026-1-01",
                "2026-01-0\u{0663}",
                "",
            ],
        ),
        format(
            "time",
            &[
                "23:59:60Z",
                "00:59:60+01:00",
                "22:59:60Z",
                "08:30:00.5z",
                "08:30:00.Z",
                "08:30:00",
                "08:30:00+24:00",
            ],
        ),
        format(
            "date-time",
            &["2026-12-31t08:30:00-00:00", "2026-12-31 08:30:00Z", "2026-12-31T08:30Z"],
        ),
        format(
            "email",
            &[
                "a@b",
                "\"a\\\" b\"@c.d",
                "a@[IPv6:::1]",
                "a@[1.2.3.04]",
                "a..b@c",
                "a@b-.c",
                "a@b.",
                "é@b",
                "a@é",
            ],
        ),
        format(
            "uuid",
            &["123E4567-e89b-f2d3-f456-426614174000", "123e4567e89b12d3a456426614174000"],
        ),
        format(
            "uri",
            &[
                "a:",
                "a://u@[::1.2.3.4]:/%41?b#c",
                "a://[v1.x]",
                "a://[1::2::3]",
                "a:%4",
                "a:#b#",
                "//a",
                "a://é",
            ],
        ),
        format("ipv4", &["anything"]),
        (
            json!({"multipleOf": 0.01}),
            json!([19.99, 19.999, 0.1 + 0.2, -0.0, 1e308, 5e-324, u64::MAX]),
        ),
        (
            json!({"multipleOf": 3}),
            json!([9_007_199_254_740_993_u64, 9_007_199_254_740_992_u64, 3e40, 1e40]),
        ),
        (
            json!({"multipleOf": 1, "const": 9.223_372_036_854_776e18}),
            json!([1_u64 << 63, 9_223_372_036_854_776_000_u64]),
        ),
        (
            json!({"uniqueItems": true}),
            json!([
                [0.0, -0.0],
                [1, 1.0],
                [1, true],
                ["é", "e\u{301}"],
                [{"a": [1]}, {"a": [1.0]}],
            ]),
        ),
        (json!({"pattern": r"^(?!ab)(?=a)\w\s?"}), json!(["ab", "ac", "b", "a\u{A0}"])),
        (
            json!({
                "$defs": {"a": {"enum": [1, 2, [3, 4]]}},
                "required": ["a"],
                "items": {"$ref": "#/$defs/a"},
            }),
            json!([[1], [3]]),
        ),
        (json!({"type": "array", "maxLength": 1, "allOf": [back, back]}), json!([[[[]]], [[[1]]]])),
        (
            json!({"anyOf": [{"patternProperties": {"^a": true}}], "unevaluatedProperties": false}),
            json!([{"a": 1}, {"b": 1}]),
        ),
    ] {
        let compiled = Schema::compile(&Content::from_json(&schema)).expect("it is a schema");
        let fits =
            |value: &&serde_json::Value| compiled.check(&[Content::from_json(value)]).is_ok();
        let fitting: Vec<_> = values.as_array().expect("a list").iter().filter(fits).collect();
        let cost = compiled.load();
        vectors.text(
            &format!("schema {schema}"),
            format!("{} {} {}", cost.checks, cost.patterns, json!(fitting)),
        );
    }
}

/// Any dependency can turn on `raw_value` or `arbitrary_precision` for the whole program. Then
/// serde_json gives these names a meaning, and a node reads other content than the releases did.
#[test]
fn no_name_of_a_json_member_is_special() {
    for member in ["$serde_json::private::RawValue", "$serde_json::private::Number"] {
        let object = json!({member: "1"});
        let read: Value = serde_json::from_str(&object.to_string()).unwrap();
        assert_eq!(read, object);
    }
}

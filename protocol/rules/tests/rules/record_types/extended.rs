//! The schemas that version 3 of the rules adds: references, formats, draft-07, and their cost.

use std::sync::Arc;

use minidlt_protocol::{
    governance::apply,
    record_type::{
        MAX_BASIC_SCHEMA_BYTES, MAX_CHECKS, MAX_PATTERNS, MAX_SUBSCHEMAS, Schema, SchemaMismatch,
    },
    registry::Registry,
    transaction::Content,
    types::RulesVersion,
};
use proptest::prelude::*;
use serde_json::{Map, Value, json};

use super::{
    admit, change, parsed, record,
    schemas::{any_json, any_schema},
    set,
};
use crate::{
    common::{ADMINS, NOW, TRADER},
    governance::blocks::Run,
};

const DRAFT_7: &str = "http://json-schema.org/draft-07/schema#";

fn compile(json: &Value) -> Result<Schema, String> {
    Schema::compile_by(&Content::from_json(json), RulesVersion::LATEST)
        .map_err(|error| error.to_string())
}

pub fn misfit(json: &Value, value: &Value) -> Option<String> {
    let schema = compile(json).unwrap_or_else(|error| panic!("{json}: {error}"));
    schema.check_exactly(&[Content::from_json(value)]).err().map(|(_, misfit)| misfit.to_string())
}

/// A schema with parts 0 to `last`. Each but the last is made from a reference to the next.
fn chain(last: usize, link: impl Fn(Value) -> Value, end: Value) -> Value {
    let links =
        (0..last).map(|n| (n.to_string(), link(json!({"$ref": format!("#/$defs/{}", n + 1)}))));
    json!({
        "$ref": "#/$defs/0",
        "$defs": links.chain([(last.to_string(), end)]).collect::<Map<_,
        _>>(),
    })
}

fn nested(depth: usize, leaf: Value) -> Value {
    (0..depth).fold(leaf, |inner, _| json!([inner]))
}

#[test]
fn extended_schemas_need_the_third_version() {
    for newer in [RulesVersion::THIRD, RulesVersion::LATEST] {
        let large = json!({"description": "x".repeat(MAX_BASIC_SCHEMA_BYTES)});
        for (schema, before) in [
            (large, "at most 16384 are possible"),
            (json!({"format": "date"}), "\"format\" at its top"),
        ] {
            let mut run = Run::under(RulesVersion::FIRST);
            let change = change(set(None, &schema, None));
            let signed = run.sign(change.clone(), &ADMINS[..3]);
            for rules in [RulesVersion::FIRST, RulesVersion::SECOND] {
                Arc::make_mut(&mut run.ledger.registry).rules = rules;
                let said = admit(&run, &signed).unwrap_err().to_string();
                assert!(
                    said.contains("`minidlt rules adopt 3`") && said.contains(before),
                    "{said}"
                );
                assert!(
                    parsed(&run, &signed).check_rules(&run.ledger.registry).is_err(),
                    "a rule of blocks"
                );
                let result = apply(&change, &mut Registry::clone(&run.ledger.registry), NOW)
                    .unwrap_err()
                    .to_string();
                assert!(
                    result.contains(before) && !result.contains("adopt"),
                    "results keep their words: {result}"
                );
            }
            Arc::make_mut(&mut run.ledger.registry).rules = newer;
            admit(&run, &signed).unwrap();
            apply(&change, Arc::make_mut(&mut run.ledger.registry), NOW).unwrap();
            let fits = |day: &str| {
                parsed(&run, &record(&run, TRADER, 1, &[json!(day)]))
                    .check_rules(&run.ledger.registry)
            };
            assert_eq!(fits("2026-12-31"), Ok(()));
            assert_eq!(fits("2026-13-45").is_err(), schema.get("format").is_some());
        }
    }
}

#[test]
fn extended_keywords_are_checked() {
    let tree = json!({"properties": {"kg": {"minimum": 0}, "parts": {"items": {"$ref": "#"}}}});
    let named = json!({
        "$id": "https://example.org/a/b.json",
        "prefixItems": [
            {"$ref": "../c.json#kg"},
            {"$ref": "https://example.org/c.json#/$defs/a~1b%20c"},
        ],
        "$defs": {"c": {"$id": "/c.json", "$defs": {"a/b c": {"$anchor": "kg", "type": "number"}}}},
    });
    let closed = json!({
        "allOf": [{"properties": {"a": true}}],
        "anyOf": [{"properties": {"b": {"const": 1}}}, {"properties": {"c": true}}],
        "unevaluatedProperties": false,
    });
    let seven = json!({
        "$schema": DRAFT_7,
        "items": [{"$ref": "#n", "maximum": 0}],
        "additionalItems": {"dependencies": {"a": ["b"]}},
        "definitions": {"n": {"$id": "#n", "type": "number"}},
    });
    for (schema, fits, does_not, reason) in [
        (
            tree,
            json!({"parts": [{"kg": 1}]}),
            json!({"parts": [{"parts": [{"kg": -0.5}]}]}),
            "/parts/0/parts/0/kg: must be >=0, but got -0.5",
        ),
        (
            named,
            json!([1, 2]),
            json!(["1", null]),
            "/0: want number, but got string; at /1: want number, but got null",
        ),
        (closed, json!({"a": 0, "b": 1, "c": 2}), json!({"b": 2, "c": 2}), "/b: not allowed"),
        (
            seven,
            json!([1, {}]),
            json!([1, {"a": 1}]),
            "/1: properties 'b' required, if 'a' property exists",
        ),
        (
            json!({"prefixItems": [true], "contains": {"const": 1}, "unevaluatedItems": false}),
            json!([0, 1, 1]),
            json!([0, 1, 2]),
            "/2: not allowed",
        ),
        (
            json!({"multipleOf": 0.01}),
            json!(19.99),
            json!(19.999),
            "/: 19.999 is not a multiple of 0.01",
        ),
        (json!({"multipleOf": 2.5}), json!(1e300), json!(6), "/: 6 is not a multiple of 2.5"),
        (
            json!({"x-unit": {"$ref": 1}, "maximum": 1_u64 << 53}),
            json!(1_u64 << 53),
            json!((1_u64 << 53) + 1),
            "/: must be <=9007199254740992, but got 9007199254740993",
        ),
        (
            json!({"uniqueItems": true}),
            json!([1, "1", [1], {"a": 1}]),
            json!([{"a": 0}, 1, {"a": -0.0}]),
            "/: items at 0 and 2 are equal",
        ),
        (
            json!({"format": "date"}),
            json!("2024-02-29"),
            json!("2026-13-45"),
            "/: '2026-13-45' is not a valid date, such as 2026-12-31",
        ),
        (
            json!({"format": "colour", "pattern": r"^(?!urn:(a|[)]))(?=.*\d)urn"}),
            json!("urn:b1"),
            json!("urn:)1"),
            r"/: 'urn:)1' does not match pattern '^(?!urn:(a|[)]))(?=.*\d)urn'",
        ),
        (
            json!({"propertyNames": {"format": "uri"}}),
            json!({"a:b": 1}),
            json!({"a/b": 1}),
            "/a~1b: its name: 'a/b' is not a valid uri, such as https://example.org/a",
        ),
    ] {
        assert_eq!(misfit(&schema, &fits), None, "{schema}");
        assert_eq!(misfit(&schema, &does_not), Some(format!("at {reason}")), "{schema}");
    }
}

#[test]
fn misfits_behind_references_repeat_what_the_schema_tells() {
    let by = |kind: &str, field: &str| {
        json!({
            "properties": {"kind": {"const": kind}},
            "required": [field],
        })
    };
    let schema = json!({
        "properties": {
            "packed": {"$ref": "#/$defs/day"},
            "due": {"$ref": "#/$defs/day", "title": "Payment"},
            "sent": {"title": "Dispatch", "anyOf": [{"type": "null"}, {"$ref": "#/$defs/day"}]},
            "by": {"oneOf": [by("ship", "vessel"), by("lorry", "plate")]},
        },
        "required": ["packed"],
        "$defs": {
            "day": {
                "title": "Day",
                "description": "as on the label",
                "type": "string",
                "format": "date",
            },
        },
    });
    let said = |record: Value| misfit(&schema, &record).expect("it does not fit");
    assert_eq!(said(json!({})), "at /: missing properties 'packed' (packed: Day: as on the label)");
    assert_eq!(
        said(json!({"packed": 1, "sent": "soon", "by": {"kind": "lorry"}})),
        "at /by: oneOf failed: missing properties 'plate'; at /packed: want string, but got number \
         (Day: as on the label); at /sent: anyOf failed: 'soon' is not a valid date, such as \
         2026-12-31 (Dispatch)"
    );
    assert!(said(json!({"packed": "2026-12-31", "due": 1})).ends_with("got number (Payment)"));
    let many = misfit(&json!({"items": {"format": "uuid"}}), &json!(vec!["x"; 300])).unwrap();
    assert!(many.ends_with("; and 290 more"), "{many}");
}

#[test]
fn all_flaws_of_a_schema_are_named_at_once() {
    let schema = json!({
        "$defs": {"a": {"anyOf": [{"$ref": "#/$defs/a"}]}},
        "properties": {
            "a": {"$ref": "https://example.org/a.json"},
            "b": {"$ref": "#/$defs/b", "nullable": true},
            "c": {"multipleOf": 0, "pattern": "^(?!a)b|c"},
        },
        "requierd": [],
    });
    let flaws = [
        "at /$defs/a/anyOf/0: it refers to itself without end: a $ref may lead back only from \
             a member or an item",
        "at /properties/a/$ref: nothing is fetched, so copy into $defs what \
             \"https://example.org/a.json\" holds",
        "at /properties/b/$ref: there is no schema at \"#/$defs/b\"",
        "at /properties/b/nullable, /requierd: not a known keyword: correct it, or begin it \
             with x- if it checks nothing",
        "at /properties/c/multipleOf: must be more than 0",
        "at /properties/c/pattern: before version 4 of the rules, a look-ahead is taken only \
             right after a leading ^, as in ^(?!a)(?:b|c)",
    ];
    for (rules, flaws) in [(RulesVersion::THIRD, &flaws[..]), (RulesVersion::LATEST, &flaws[..5])] {
        let said = Schema::compile_by(&Content::from_json(&schema), rules).unwrap_err().to_string();
        assert_eq!(said.split("; ").collect::<Vec<_>>(), flaws);
    }
    let patterns: Vec<_> =
        (0..=MAX_PATTERNS).map(|n| json!({"pattern": format!("^{n}")})).collect();
    for (schema, says) in [
        (json!({"$ref": "#"}), "at its top: it refers to itself"),
        (json!({"$schema": DRAFT_7, "prefixItems": [true]}), "not a keyword of draft-07"),
        (json!({"$schema": "http://json-schema.org/draft-04/schema#"}), "at /$schema: must be "),
        (json!({"items": [true]}), "use prefixItems"),
        (json!({"$dynamicRef": "#a"}), "use $ref"),
        (json!({"$anchor": "a", "not": {"$anchor": "a"}}), "at /not/$anchor: another part"),
        (json!({"$id": "a".repeat(2_000)}), "at /$id: longer than"),
        (json!({"patternProperties": {r"^(?!\p{L})": true}}), "version of Unicode"),
        (json!({"allOf": patterns}), "more than 64 different patterns"),
        (json!({"allOf": vec![true; MAX_SUBSCHEMAS]}), "more than 4000 schemas"),
        (chain(300, |next| next, json!(true)), "more than 256 schemas can apply within each other"),
        (
            chain(8, |next| next, json!({"items": {"$ref": "#"}})),
            "more than 256 schemas can apply within each other",
        ),
    ] {
        let said = compile(&schema).unwrap_err();
        assert!(said.contains(says), "{says}: {said}");
    }
}

#[test]
fn cost_of_shared_parts_grows_only_with_the_size_of_the_schema() {
    // There are 2^80 ways to the last part, and 2^30 to the innermost list.
    let doubling = chain(80, |next| json!({"allOf": [next, next]}), json!({"type": "string"}));
    let back = json!({"items": {"$ref": "#"}});
    let branching = json!({"type": "array", "anyOf": [back, back]});
    for (schema, fits, does_not, most) in [
        (doubling, json!("a"), json!(1), 1_000),
        (branching, nested(30, json!([])), nested(30, json!(1)), 20),
    ] {
        assert_eq!(misfit(&schema, &fits), None);
        assert!(misfit(&schema, &does_not).is_some_and(|said| said.len() < 2_000));
        let looks = compile(&schema).unwrap().load().checks;
        assert!(looks <= most, "{looks}");
    }
    let fields: Map<_, _> = (0..200).map(|n| (n.to_string(), json!({"format": "date"}))).collect();
    let wide = compile(&json!({"additionalProperties": {"properties": fields}})).unwrap();
    assert_eq!((wide.load().checks, wide.load().patterns), (3, 1), "a value is in one field only");
    let many = Content::from_json(&json!(vec![0; MAX_CHECKS as usize / 3]));
    assert_eq!(wide.check(&[many]), Err((0, SchemaMismatch::Checks { limit: MAX_CHECKS })));
}

#[test]
fn deepest_check_fits_the_stack_of_a_browser() {
    let schema = chain(126, |next| json!({"anyOf": [next]}), json!(false));
    let check = move || misfit(&schema, &json!(1));
    let said =
        std::thread::Builder::new().stack_size(1 << 20).spawn(check).unwrap().join().unwrap();
    assert_eq!(said.as_deref(), Some("at /: anyOf failed: not allowed"));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(1_000))]

    /// Adding an extended keyword hands a schema to another engine. The other keywords keep their
    /// meaning.
    #[test]
    #[ignore = "ci"]
    fn both_engines_agree(schema in any_schema(), values in prop::collection::vec(any_json(), 4)) {
        let extended = compile(&json!({"$ref": "#/$defs/it", "$defs": {"it": schema}}));
        if let Ok(basic) = super::schema(&schema) {
            let extended = extended.map_err(TestCaseError::fail)?;
            for record in values.iter().map(|value| [Content::from_json(value)]) {
                prop_assert_eq!(basic.check_exactly(&record).is_ok(), extended.check_exactly(&record).is_ok());
            }
        }
    }
}

#[test]
fn both_engines_give_the_same_details() {
    let cases = [
        (json!({"required": ["a/b"]}), json!({}), "required", json!({})),
        (
            json!({"minimum": 9_007_199_254_740_993_u64}),
            json!(1),
            "minimum",
            json!({"limit": "9007199254740993"}),
        ),
        (json!({"exclusiveMaximum": 0.5}), json!(1), "exclusiveMaximum", json!({"limit": "0.5"})),
        (json!({"minLength": 1, "maxLength": 2}), json!("abc"), "maxLength", json!({"limit": "2"})),
        (json!({"minItems": 1}), json!([]), "minItems", json!({"limit": "1"})),
        (
            json!({"type": "integer"}),
            json!(1.5),
            "type",
            json!({"expected": "integer", "found": "number"}),
        ),
        (
            json!({"enum": ["a", "b"]}),
            json!(1),
            "enum",
            json!({"allowed": "'a', 'b'", "count": "2"}),
        ),
        (json!({"not": true}), json!(1), "schema", json!({})),
    ];
    for (part, value, code, values) in cases {
        let extended = json!({"properties": {"x": {"$ref": "#/$defs/x"}}, "$defs": {"x": part}});
        for whole in [json!({"properties": {"x": part}}), extended] {
            let schema = Schema::compile(&Content::from_json(&whole)).unwrap();
            let details = schema
                .check_exactly(&[Content::from_json(&json!({"x": value}))])
                .unwrap_err()
                .1
                .details();
            let found: Vec<_> =
                details.iter().map(|one| json!([one.code, one.field, one.values])).collect();
            assert_eq!(
                found,
                [json!([code, if code == "required" { "/x/a~1b" } else { "/x" }, values])],
                "{whole}"
            );
        }
    }
}

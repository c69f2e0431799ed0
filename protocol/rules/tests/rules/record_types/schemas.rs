//! Which schemas all versions of the rules accept, and which values do not fit a schema.

use minidlt_protocol::{
    record_type::{
        MAX_BASIC_PATTERN_BYTES, MAX_BASIC_SCHEMA_BYTES, MAX_BASIC_SUBSCHEMAS, MAX_CHECKS,
        MAX_CHECKS_PER_RECORD, MAX_PATTERNS, Schema, SchemaMismatch,
    },
    transaction::Content,
};
use proptest::prelude::*;
use serde_json::{Value, json};

use super::{extended, misfit, schema};

#[test]
fn keywords_of_a_schema_are_checked() {
    for (schema, fits, does_not, reason) in [
        (json!({"type": "integer"}), json!(3.0), json!(3.5), "at /: want integer, but got number"),
        (
            json!({"type": ["string", "null"]}),
            json!(null),
            json!(true),
            "at /: want null or string, but got boolean",
        ),
        (json!({"enum": [1, "a"]}), json!("a"), json!("b"), "at /: value must be one of 1, 'a'"),
        (json!({"const": "x"}), json!("x"), json!("y"), "at /: value must be 'x'"),
        (json!({"minimum": 1}), json!(1), json!(0.5), "at /: must be >=1, but got 0.5"),
        (json!({"maximum": 1}), json!(1), json!(2), "at /: must be <=1, but got 2"),
        (json!({"exclusiveMinimum": 0}), json!(1), json!(0), "at /: must be > 0 but got 0"),
        (json!({"exclusiveMaximum": 0}), json!(-1), json!(0), "at /: must be < 0 but got 0"),
        (json!({"minLength": 2}), json!("éé"), json!("é"), "at /: length must be >=2, but got 1"),
        (json!({"maxLength": 1}), json!("é"), json!("ab"), "at /: length must be <=1, but got 2"),
        (
            json!({"pattern": "^\\d+$"}),
            json!("12"),
            json!("٣"),
            "at /: '٣' does not match pattern '^[0-9]+$'",
        ),
        (
            json!({"minItems": 1}),
            json!([0]),
            json!([]),
            "at /: minimum 1 items required, but got 0 items",
        ),
        (
            json!({"maxItems": 0}),
            json!([]),
            json!([1]),
            "at /: maximum 0 items required, but got 1 items",
        ),
        (
            json!({"items": {"type": "null"}}),
            json!([null]),
            json!([null, 1]),
            "at /1: want null, but got number",
        ),
        (json!({"prefixItems": [true, false]}), json!([1]), json!([1, 2]), "at /1: false schema"),
        (
            json!({"contains": {"const": 1}}),
            json!([0, 1]),
            json!([0]),
            "at /: no items match contains schema: value must be 1",
        ),
        (
            json!({"contains": {"const": 1}, "minContains": 2}),
            json!([1, 1]),
            json!([1]),
            "at /: minimum 2 items required to match contains schema, but found 1 items at 0",
        ),
        (
            json!({"contains": {"const": 1}, "maxContains": 1}),
            json!([1]),
            json!([1, 1]),
            "at /: maximum 1 items required to match contains schema, but found 2 items at 0, 1",
        ),
        (
            json!({"minProperties": 1}),
            json!({"a": 1}),
            json!({}),
            "at /: minimum 1 properties required, but got 0 properties",
        ),
        (
            json!({"maxProperties": 0}),
            json!({}),
            json!({"a": 1}),
            "at /: maximum 0 properties required, but got 1 properties",
        ),
        (
            json!({"required": ["a"]}),
            json!({"a": 1}),
            json!({"b": 1}),
            "at /: missing properties 'a'",
        ),
        (
            json!({"dependentRequired": {"a": ["b"]}}),
            json!({"b": 1}),
            json!({"a": 1}),
            "at /: properties 'b' required, if 'a' property exists",
        ),
        (
            json!({"dependentSchemas": {"a": {"maxProperties": 1}}}),
            json!({"b": 1, "c": 2}),
            json!({"a": 1, "b": 2}),
            "at /: maximum 1 properties required, but got 2 properties",
        ),
        (
            json!({"properties": {"a/b": {"type": "null"}}}),
            json!({"c": 1}),
            json!({"a/b": 1}),
            "at /a~1b: want null, but got number",
        ),
        (
            json!({"patternProperties": {"^x": false}}),
            json!({"a": 1}),
            json!({"xy": 1}),
            "at /xy: false schema",
        ),
        (
            json!({"additionalProperties": false}),
            json!({}),
            json!({"a": 1}),
            "at /: additionalProperties 'a' not allowed",
        ),
        (
            json!({"propertyNames": {"maxLength": 1}}),
            json!({"a": 1}),
            json!({"ab": 1}),
            "at /: length must be <=1, but got 2",
        ),
        (
            json!({"allOf": [{"minimum": 1}, {"maximum": 2}]}),
            json!(1),
            json!(3),
            "at /: must be <=2, but got 3",
        ),
        (
            json!({"anyOf": [{"type": "null"}, {"type": "string"}]}),
            json!("a"),
            json!(1),
            "at /: anyOf failed: want null, but got number",
        ),
        (
            json!({"oneOf": [{"minimum": 1}, {"maximum": 2}]}),
            json!(0),
            json!(1),
            "at /: oneOf failed, subschemas 0, 1 matched",
        ),
        (json!({"not": {"type": "null"}}), json!(1), json!(null), "at /: not failed"),
        (
            json!({"if": {"type": "string"}, "then": {"minLength": 1}, "else": {"minimum": 1}}),
            json!(1),
            json!(""),
            "at /: length must be >=1, but got 0",
        ),
        (json!(false), Value::Null, json!(1), "at /: false schema"),
    ] {
        let extended = json!({"$ref": "#/$defs/it", "$defs": {"it": schema}});
        if schema != json!(false) {
            assert_eq!(misfit(&schema, &fits), None, "{schema}");
            assert_eq!(extended::misfit(&extended, &fits), None, "{extended}");
        }
        assert!(extended::misfit(&extended, &does_not).is_some(), "{extended}");
        assert_eq!(misfit(&schema, &does_not).as_deref(), Some(reason), "{schema}");
    }
    let said = json!({"title": "t", "description": "d", "$comment": "c", "default": 1, "examples": [1], "deprecated": true,
        "readOnly": true, "writeOnly": true});
    assert_eq!(
        misfit(&said, &json!("anything")),
        None,
        "what is said to people holds nobody to anything"
    );
}

#[test]
fn schemas_that_are_refused() {
    for keyword in [
        "$ref",
        "$dynamicRef",
        "$id",
        "$anchor",
        "$dynamicAnchor",
        "$defs",
        "$vocabulary",
        "unevaluatedItems",
        "unevaluatedProperties",
        "format",
        "contentEncoding",
        "contentMediaType",
        "contentSchema",
        "multipleOf",
        "uniqueItems",
        "definitions",
        "dependencies",
        "requierd",
    ] {
        let error = schema(&json!({"properties": {"a": {keyword: "#"}}})).unwrap_err();
        let expected = format!(
            "the keyword {keyword:?} at /properties/a is not known here; \
             node/docs/govern/record-types.md lists those that are"
        );
        assert_eq!(error, expected);
    }
    let named_so = json!({
        "properties": {"$ref": true, "format": true},
        "const": {"$ref": "#"},
        "required": ["$ref"],
    });
    assert!(schema(&named_so).is_ok(), "a member of a record may have any name");

    let pattern = |pattern: &str| schema(&json!({"pattern": pattern})).unwrap_err();
    for bad in [r"\p{L}", r"\P{L}", r"\bx", r"\B", r"\<a", r"a\>"] {
        assert!(pattern(bad).ends_with("depend on the version of Unicode"), "{bad}");
    }
    for bad in ["(?i)a", "(?=a)", "(?<name>a)", "(?P<name>a)"] {
        assert!(pattern(bad).contains("only '(?:' is taken"), "{bad}");
    }
    assert!(pattern("(a").contains("unclosed group"), "{}", pattern("(a"));
    assert!(
        pattern(r"(a)\1").contains("backreferences are not supported"),
        "{}",
        pattern(r"(a)\1")
    );
    for slow in ["(a{50}){99}", "a[ab]{100}[cd]", "(?:[ab]{0,9}a){5}[c-e]", "[ab]*a[ab]{50}x[ab]*"]
    {
        assert!(pattern(slow).contains("its automaton is too large"), "{slow}: {}", pattern(slow));
    }
    assert!(
        pattern("a{9}{999999999}").contains("exceeded limit"),
        "{}",
        pattern("a{9}{999999999}")
    );
    for usual in [
        "^[A-Z]{2}[A-Z0-9]{9}\\d$",
        "^\\d{4}-\\d\\d-\\d\\d$",
        "^.{1,64}$",
        "^[^@\\s]+@[^@\\s]+$",
        "^https://",
        "é+",
    ] {
        assert!(schema(&json!({ "pattern": usual })).is_ok(), "{usual}: {}", pattern(usual));
    }
    assert!(pattern(&"a".repeat(MAX_BASIC_PATTERN_BYTES + 1)).contains("longer than"));
    let name = schema(&json!({"patternProperties": {"(": true}})).unwrap_err();
    assert!(name.contains("at /patternProperties"), "{name}");

    for (bad, says) in [
        (json!({"type": "strng"}), "at /type: anyOf failed: value must be one of 'array'"),
        (json!({"required": "a"}), "at /required: want array, but got string"),
        (json!({"required": ["a", "a"]}), "at /required: items at 0 and 1 are equal"),
        (json!({"minLength": -1}), "at /minLength: must be >=0"),
        (
            json!({"properties": {"a": 1}}),
            "at /properties/a: want boolean or object, but got number",
        ),
        (json!({"allOf": []}), "at /allOf: minimum 1 items required"),
        (json!("a text"), "at /: want boolean or object, but got string"),
        (
            json!({"$schema": "http://json-schema.org/draft-07/schema#"}),
            "schemas are of https://json-schema.org/draft/2020-12",
        ),
    ] {
        let error = schema(&bad).unwrap_err();
        assert!(error.contains(says), "{bad}: {error}");
    }
    let many = |count: usize| schema(&json!({"allOf": vec![json!({}); count]}));
    assert!(many(MAX_BASIC_SUBSCHEMAS - 1).is_ok());
    assert_eq!(many(MAX_BASIC_SUBSCHEMAS).unwrap_err(), "more than 500 schemas within it");
    let patterns = |count: usize| schema(&json!({"allOf": vec![json!({"pattern": "a"}); count]}));
    assert!(patterns(MAX_PATTERNS).is_ok());
    assert_eq!(patterns(MAX_PATTERNS + 1).unwrap_err(), "more than 64 patterns within it");
    let large = schema(&json!({"description": "x".repeat(MAX_BASIC_SCHEMA_BYTES)})).unwrap_err();
    assert!(large.contains("at most 16384 are possible"), "{large}");
}

#[test]
fn bounds_in_a_schema_must_be_exact_as_floats() {
    let first = 9_007_199_254_740_992_u64;
    for (json, is_exact) in [
        (json!({"minimum": first - 1, "exclusiveMaximum": 1e15}), true),
        (json!({"exclusiveMinimum": -9_007_199_254_740_991_i64, "maximum": 0.1}), true),
        (
            json!({
                "const": {"maximum": first},
                "properties": {"maximum": true},
                "examples": [{"minimum": 1e300}],
            }),
            true,
        ),
        (json!({"minimum": first}), false),
        (json!({"exclusiveMinimum": -9_007_199_254_740_992_i64}), false),
        (json!({"items": {"not": {"exclusiveMaximum": 18_446_744_073_709_551_616.0}}}), false),
        (json!({"allOf": [{"maximum": u64::MAX}]}), false),
        (json!({"minimum": -1e300, "exclusiveMaximum": 1.85e19}), true),
    ] {
        assert_eq!(schema(&json).unwrap().check_bounds().is_ok(), is_exact, "{json}");
    }
}

#[test]
fn cost_of_checking_a_record_is_limited() {
    let heavy = json!({"items": {"enum": (0..2_000).collect::<Vec<_>>()}});
    let reason =
        |value: Value| schema(&heavy).unwrap().check(&[Content::from_json(&value)]).unwrap_err().1;
    assert_eq!(
        reason(json!(vec![1; 200])),
        SchemaMismatch::Checks { limit: MAX_CHECKS_PER_RECORD }
    );
    assert!(matches!(reason(json!([-1])), SchemaMismatch::Value { .. }));
    let records = vec![Content::from_json(&json!(vec![1; 100])); 10];
    assert_eq!(
        schema(&heavy).unwrap().check(&records),
        Err((5, SchemaMismatch::Checks { limit: MAX_CHECKS }))
    );
    let patterns: serde_json::Map<_, _> =
        (0..MAX_PATTERNS).map(|n| (format!("^{n}"), json!(true))).collect();
    let text = Content::from_json(&json!("x".repeat(70_000)));
    let read = schema(&json!({"patternProperties": patterns})).unwrap().check(&[text]);
    assert_eq!(read, Err((0, SchemaMismatch::PatternReads)));
}

pub fn any_json() -> impl Strategy<Value = Value> {
    let text = prop_oneof!["[a-z(){}\\\\?*+.|^$]{0,6}", "[a-zé/~]{0,3}"];
    let number = prop_oneof![
        (-3i64..3).prop_map(Value::from),
        any::<u64>().prop_map(Value::from),
        (-2.0f64..2.0).prop_map(Value::from),
        Just(json!(1e300))
    ];
    let leaf = prop_oneof![
        Just(Value::Null),
        any::<bool>().prop_map(Value::from),
        text.prop_map(Value::from),
        number
    ];
    leaf.prop_recursive(3, 24, 4, |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..4).prop_map(Value::from),
            prop::collection::btree_map("[ab/~]{1,2}", inner, 0..4).prop_map(|map| json!(map)),
        ]
    })
}

const KEYWORDS: [&str; 38] = [
    "type",
    "enum",
    "const",
    "minimum",
    "maximum",
    "exclusiveMinimum",
    "exclusiveMaximum",
    "minLength",
    "maxLength",
    "pattern",
    "minItems",
    "maxItems",
    "minContains",
    "maxContains",
    "minProperties",
    "maxProperties",
    "required",
    "dependentRequired",
    "not",
    "if",
    "then",
    "else",
    "allOf",
    "anyOf",
    "oneOf",
    "additionalProperties",
    "items",
    "contains",
    "propertyNames",
    "properties",
    "patternProperties",
    "dependentSchemas",
    "prefixItems",
    "title",
    "default",
    "examples",
    "deprecated",
    "$comment",
];

pub fn any_schema() -> impl Strategy<Value = Value> {
    let types = prop::sample::select(vec![
        "null", "boolean", "number", "integer", "string", "array", "object",
    ]);
    let leaf = prop_oneof![
        any::<bool>().prop_map(Value::from),
        types.prop_map(|kind| json!({ "type": kind })),
        any_json()
    ];
    leaf.prop_recursive(4, 32, 4, |inner| {
        let value = prop_oneof![
            4 => inner.clone(),
            1 => any_json(),
            2 => prop::collection::vec(inner.clone(), 0..3).prop_map(Value::from),
            2 => prop::collection::btree_map("[ab/~^]{1,2}", inner, 0..3).prop_map(|map| json!(map)),
        ];
        prop::collection::btree_map(prop::sample::select(&KEYWORDS[..]), value, 0..4).prop_map(|map| json!(map))
    })
}

#[test]
fn misfits_are_all_named_with_what_the_schema_tells_of_the_field() {
    let day = json!({
        "title": "Payment",
        "description": "The day of payment, such as 2026-12-31",
        "pattern": "^[0-9]{4}-",
    });
    let of_trade = json!({
        "title": "A trade",
        "properties": {
            "Zahltag": day,
            "price": {"exclusiveMinimum": 0},
            "legs": {
                "items": {
                    "properties": {"ISIN": {"description": "12 characters", "minLength": 12}},
                },
            },
        },
        "required": ["price", "Zahltag"],
    });
    let said = |record: Value| misfit(&of_trade, &record).expect("it does not fit");
    assert_eq!(
        said(json!({"Zahltag": "29.12.2026", "price": -1, "legs": [{"ISIN": "x"}]})),
        "at /Zahltag: '29.12.2026' does not match pattern '^[0-9]{4}-' (Payment: The day of \
         payment, such as 2026-12-31); at /legs/0/ISIN: length must be >=12, but got 1 (12 \
         characters); at /price: must be > 0 but got -1"
    );
    assert_eq!(
        said(json!({"price": 1})),
        "at /: missing properties 'Zahltag' (Zahltag: Payment: The day of payment, such as \
         2026-12-31)"
    );
    let many =
        said(json!({"Zahltag": "2026-", "price": 1, "legs": vec![json!({"ISIN": "x"}); 300]}));
    assert!(many.ends_with("; and 290 more") && many.len() < 2_000, "{many}");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2_000))]

    /// No schema and no record causes a panic, and the answer is always the same.
    #[test]
    #[ignore = "ci"]
    fn random_schemas_and_records_give_the_same_answer_each_time(schema in any_schema(), value in any_json()) {
        let content = Content::from_json(&value);
        let answer = || Schema::compile(&Content::from_json(&schema)).map(|schema| schema.check(std::slice::from_ref(&content)));
        prop_assert_eq!(answer(), answer());
    }
}

#[test]
fn keywords_of_the_random_schemas_are_known() {
    for keyword in KEYWORDS {
        let error = schema(&json!({ keyword: null })).err().unwrap_or_default();
        assert!(!error.contains("is not known here"), "{error}");
    }
}

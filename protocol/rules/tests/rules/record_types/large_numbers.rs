//! Numbers from 2^53 on, which the engine does not compare exactly by itself.

use minidlt_protocol::{record_type::SchemaMismatch, transaction::Content};
use proptest::prelude::*;
use serde_json::{Value, json};

use super::{
    misfit, schema,
    schemas::{any_json, any_schema},
};

/// 2^53: from here on, integers share floats.
const FIRST: u64 = 9_007_199_254_740_992;
/// 2^64, which only a float can be.
const BEYOND: f64 = 18_446_744_073_709_551_616.0;

/// Why a value does not fit a schema whose bounds are compared exactly. `None` if it fits.
fn exact_misfit(json: &Value, value: &Value) -> Option<String> {
    let schema = schema(json).unwrap_or_else(|error| panic!("{json}: {error}"));
    schema.check_exactly(&[Content::from_json(value)]).err().map(|(_, misfit)| misfit.to_string())
}

#[test]
fn large_bounds_are_compared_exactly() {
    for (schema, fits, does_not, reason) in [
        (
            json!({"minimum": FIRST + 1}),
            json!(FIRST + 1),
            json!(FIRST),
            "at /: must be >=9007199254740993, but got 9007199254740992",
        ),
        (
            json!({"maximum": FIRST}),
            json!(FIRST),
            json!(FIRST + 1),
            "at /: must be <=9007199254740992, but got 9007199254740993",
        ),
        (
            json!({"minimum": FIRST}),
            json!(1e300),
            json!(0.5),
            "at /: must be >=9007199254740992, but got 0.5",
        ),
        (
            json!({"exclusiveMinimum": FIRST}),
            json!(FIRST + 1),
            json!(FIRST),
            "at /: must be > 9007199254740992 but got 9007199254740992",
        ),
        (
            json!({"exclusiveMaximum": i64::MAX}),
            json!(i64::MAX - 1),
            json!(i64::MAX),
            "at /: must be < 9223372036854775807 but got 9223372036854775807",
        ),
        (
            json!({"maximum": i64::MAX}),
            json!(i64::MAX),
            json!(9_223_372_036_854_775_808.0),
            "at /: must be <=9223372036854775807, but got 9.223372036854776e+18",
        ),
        (
            json!({"exclusiveMinimum": i64::MIN}),
            json!(i64::MIN + 1),
            json!(i64::MIN),
            "at /: must be > -9223372036854775808 but got -9223372036854775808",
        ),
        (
            json!({"maximum": -9_007_199_254_740_993_i64}),
            json!(-9_007_199_254_740_994_i64),
            json!(-9_007_199_254_740_992_i64),
            "at /: must be <=-9007199254740993, but got -9007199254740992",
        ),
        (
            json!({"minimum": -1e19}),
            json!(i64::MIN),
            json!(-BEYOND),
            "at /: must be >=-1e+19, but got -1.8446744073709552e+19",
        ),
        (
            json!({"maximum": u64::MAX}),
            json!(u64::MAX),
            json!(BEYOND),
            "at /: must be <=18446744073709551615, but got 1.8446744073709552e+19",
        ),
        (
            json!({"exclusiveMaximum": BEYOND}),
            json!(u64::MAX),
            json!(BEYOND),
            "at /: must be < 1.8446744073709552e+19 but got 1.8446744073709552e+19",
        ),
        (
            json!({"maximum": 1e19}),
            json!(10_000_000_000_000_000_000_u64),
            json!(10_000_000_000_000_000_001_u64),
            "at /: must be <=10000000000000000000, but got 10000000000000000001",
        ),
    ] {
        assert_eq!(exact_misfit(&schema, &fits), None, "{schema}");
        assert_eq!(exact_misfit(&schema, &does_not).as_deref(), Some(reason), "{schema}");
    }
}

#[test]
fn large_bounds_are_exact_in_each_part_of_a_schema() {
    let low = FIRST;
    let high = FIRST + 1;
    let above = json!({"minimum": high});
    for (schema, fits, does_not) in [
        (json!({"allOf": [above]}), json!(high), json!(low)),
        (json!({"anyOf": [above, {"type": "null"}]}), json!(high), json!(low)),
        (json!({"oneOf": [above, {"maximum": low}]}), json!(high), json!(null)),
        (json!({"not": above}), json!(low), json!(high)),
        (
            json!({"if": above, "then": {"const": high}, "else": {"maximum": 0}}),
            json!(high),
            json!(low),
        ),
        (json!({"properties": {"a/b": above}}), json!({"a/b": high}), json!({"a/b": low})),
        (json!({"properties": {"const": above}}), json!({"const": high}), json!({"const": low})),
        (json!({"patternProperties": {"^a": above}}), json!({"ab": high}), json!({"ab": low})),
        (json!({"additionalProperties": above}), json!({"a": high}), json!({"a": low})),
        (
            json!({"dependentSchemas": {"a": {"properties": {"a": above}}}}),
            json!({"a": high}),
            json!({"a": low}),
        ),
        (json!({"prefixItems": [above]}), json!([high]), json!([low])),
        (json!({"items": above}), json!([high, high]), json!([high, low])),
        (json!({"contains": above}), json!([low, high]), json!([low, low])),
    ] {
        assert_eq!(exact_misfit(&schema, &fits), None, "{schema}");
        assert!(exact_misfit(&schema, &does_not).is_some(), "{schema}");
    }
}

#[test]
fn other_keywords_beside_large_bounds_keep_their_meaning() {
    let beside = |mut keywords: Value| {
        keywords["minimum"] = json!(FIRST);
        keywords
    };
    for (keywords, fits, does_not, reason) in [
        (json!({"type": "integer"}), json!(1e19), json!("a"), "at /: want integer, but got string"),
        (
            json!({"const": u64::MAX}),
            json!(u64::MAX),
            json!(BEYOND),
            "at /: value must be 18446744073709551615",
        ),
        (
            json!({"const": 1e19}),
            json!(10_000_000_000_000_000_000_u64),
            json!(10_000_000_000_000_000_001_u64),
            "at /: value must be 10000000000000000000",
        ),
        (
            json!({"enum": ["9007199254740994", FIRST + 1, 1, BEYOND]}),
            json!(FIRST + 1),
            json!(FIRST + 2),
            "at /: value must be one of '9007199254740994', 9007199254740993, 1, \
             1.8446744073709552e+19",
        ),
        (
            json!({"const": {"a": [FIRST + 1]}}),
            json!({"a": [FIRST + 1]}),
            json!({"a": [FIRST]}),
            "at /: const failed",
        ),
        (
            json!({"minLength": 1, "maxLength": u64::MAX}),
            json!("a"),
            json!(""),
            "at /: length must be >=1, but got 0",
        ),
        (
            json!({"minItems": u64::MAX}),
            json!(FIRST),
            json!([FIRST]),
            "at /: minimum 18446744073709551615 items required, but got 1 items",
        ),
        (
            json!({"propertyNames": {"enum": ["a", FIRST + 1]}}),
            json!({"a": 1}),
            json!({"b": 1}),
            "at /: value must be one of 'a', 9007199254740993",
        ),
    ] {
        let schema = beside(keywords);
        assert_eq!(exact_misfit(&schema, &fits), None, "{schema}");
        assert_eq!(exact_misfit(&schema, &does_not).as_deref(), Some(reason), "{schema}");
    }
}

#[test]
fn old_blocks_keep_their_inexact_results() {
    for (schema, value) in [
        (json!({"minimum": FIRST + 1}), json!(FIRST)),
        (json!({"maximum": u64::MAX}), json!(BEYOND)),
        (json!({"minimum": FIRST, "const": 1e19}), json!(10_000_000_000_000_000_001_u64)),
    ] {
        assert_eq!(misfit(&schema, &value), None, "{schema}");
        assert!(exact_misfit(&schema, &value).is_some(), "{schema}");
    }
    let inexact = json!({"exclusiveMaximum": u64::MAX});
    assert!(misfit(&inexact, &json!(u64::MAX - 1)).is_some());
    assert_eq!(exact_misfit(&inexact, &json!(u64::MAX - 1)), None);
}

/// A number near a border, as JSON and as its exact value.
fn any_number() -> impl Strategy<Value = (Value, i128)> {
    let borders = [0, 1 << 53, 1 << 54, 1 << 63, 10_i128.pow(19), 1 << 64];
    let near = (prop::sample::select(borders.to_vec()), -3..=3_i128, any::<bool>(), any::<bool>());
    near.prop_map(|(border, distance, is_negative, is_float)| {
        let exact = if is_negative { -border - distance } else { border + distance };
        match (is_float, u64::try_from(exact), i64::try_from(exact)) {
            (false, Ok(integer), _) => (json!(integer), exact),
            (false, _, Ok(integer)) => (json!(integer), exact),
            _ => (json!(exact as f64), exact as f64 as i128),
        }
    })
}

fn fits(keyword: &str, number: i128, wanted: i128) -> bool {
    match keyword {
        "minimum" => number >= wanted,
        "maximum" => number <= wanted,
        "exclusiveMinimum" => number > wanted,
        "exclusiveMaximum" => number < wanted,
        _ => number == wanted,
    }
}

/// A schema that compares with numbers, or any other.
fn any_numeric_schema() -> impl Strategy<Value = Value> {
    let keywords = vec![
        "const",
        "minimum",
        "exclusiveMaximum",
        "minLength",
        "maxLength",
        "minItems",
        "minProperties",
    ];
    let number = prop_oneof![(-3..3_i64).prop_map(Value::from), any::<u64>().prop_map(Value::from)];
    let numeric = (prop::sample::select(keywords), number)
        .prop_map(|(keyword, number)| json!({ keyword: number }));
    prop_oneof![numeric, any_schema()]
}

/// A schema with a large bound that has no effect.
fn with_large_bound(schema: &Value) -> Value {
    json!({"allOf": [schema, {"if": {"minimum": FIRST}}]})
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2_000))]

    /// Each item of the record is compared with a number of its own, so the first misfit tells all
    /// results before it.
    #[test]
    #[ignore = "ci"]
    fn random_numbers_are_compared_like_integers(
        items in prop::collection::vec(
            (
                prop::sample::select(vec!["minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "const"]),
                any_number(),
                any_number(),
            ),
            1..6,
        )
    ) {
        let keywords: Vec<_> = items.iter().map(|(keyword, (wanted, _), _)| json!({ *keyword: wanted })).collect();
        let record: Vec<_> = items.iter().map(|(_, _, (number, _))| number).collect();
        let schema = schema(&with_large_bound(&json!({ "prefixItems": keywords }))).unwrap();
        let place = match schema.check_exactly(&[Content::from_json(&json!(record))]) {
            Ok(()) => None,
            Err((_, SchemaMismatch::Value { at, .. })) => Some(at),
            Err(other) => panic!("{other:?}"),
        };
        let first = items.iter().position(|(keyword, (_, wanted), (_, number))| !fits(keyword, *number, *wanted));
        prop_assert_eq!(place, first.map(|index| format!("/{index}")));
    }

    /// The engine compares the numbers of these schemas exactly by itself, so stand-ins must change
    /// nothing, not even the reason.
    #[test]
    #[ignore = "ci"]
    fn random_schemas_without_large_bounds_give_the_same_answer_exactly(json in any_numeric_schema(), value in any_json()) {
        let Some(plain) = schema(&json).ok().filter(|schema| schema.check_bounds().is_ok()) else { return Ok(()) };
        let records = [Content::from_json(&value)];
        let answer = plain.check(&records);
        prop_assert_eq!(&plain.check_exactly(&records), &answer);
        prop_assert_eq!(schema(&with_large_bound(&json)).unwrap().check_exactly(&records), answer);
    }
}

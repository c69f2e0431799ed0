//! Version 4 of the rules: look-aheads anywhere, and a limit on the work of compiling.

use std::sync::Arc;

use minidlt_protocol::{
    governance::ChangeRefused,
    record_type::{Schema, SchemaError},
    registry::Role,
    transaction::{Content, MAX_OBJECTS, Refusal},
    types::RulesVersion,
};
use proptest::{prelude::*, sample::select};
use serde_json::{Value, json};

use super::{admit, both_sides, change, parsed, record, run_under, run_with, set};
use crate::{
    common::{ADMINS, TRADER},
    governance::blocks::Run,
};

/// From pydantic, for a `Decimal` with `max_digits=12` and `decimal_places=2`.
const DECIMAL: &str = r"^(?!^[-+.]*$)[+-]?0*(?:\d{0,10}|(?=[\d.]{1,13}0*$)\d{0,10}\.\d{0,2}0*$)";

fn compile(pattern: &str, rules: RulesVersion) -> Result<Schema, SchemaError> {
    Schema::compile_by(&Content::from_json(&json!({ "pattern": pattern })), rules)
}

fn matches(schema: &Schema, text: &str) -> bool {
    schema.check(&[Content::from_json(&json!(text))]).is_ok()
}

/// Older rules take it.
fn costly() -> Value {
    json!({"properties": {"a".repeat(10_000): {"allOf": vec![true; 450]}}})
}

#[test]
fn look_aheads_stand_anywhere_from_the_fourth_version_on() {
    let to_the_end = DECIMAL.replace('|', "$|");
    for (pattern, fit, unfit) in [
        (DECIMAL, &["1249.90", "-0.5"][..], &["", "+."][..]),
        (&to_the_end, &["1234567890.12", "001.2500"], &["1.234", "12345678901", "x"]),
        ("^(?:(?!ab).)*$", &["", "bbaa"], &["bab"]),
        ("a(?=b(?!c))", &["xab", "abcabd"], &["a", "abc"]),
        ("(?!.|$)", &["\n"], &["é"]),
    ] {
        assert!(
            compile(pattern, RulesVersion::THIRD)
                .unwrap_err()
                .to_string()
                .contains("before version 4")
        );
        for rules in [RulesVersion::FOURTH, RulesVersion::LATEST] {
            let stored = Schema::compile(compile(pattern, rules).unwrap().content()).unwrap();
            fit.iter().for_each(|text| assert!(matches(&stored, text), "{pattern}: {text}"));
            unfit.iter().for_each(|text| assert!(!matches(&stored, text), "{pattern}: {text}"));
        }
    }
}

/// These prices decide which blocks are valid, so no new version of a library may change them.
#[test]
fn price_of_patterns_is_pinned() {
    for rules in [RulesVersion::FOURTH, RulesVersion::LATEST] {
        let usual = [r"^[A-Z]{2}[A-Z0-9]{9}\d$", r"^[^@\s]+@[^@\s]+$", "^.{1,255}$", "é+", DECIMAL];
        let prices = usual.map(|pattern| compile(pattern, rules).unwrap().compile_cost());
        assert_eq!(prices, [27_384, 48_676, 533_765, 25_751, 32_919]);
        let slow: String = (0..40).map(|n| format!("(?!(?:.?){{60}}{n})")).collect();
        assert_eq!(compile(&format!("^{slow}"), rules), Err(SchemaError::TooCostly));
        for large in ["a{9}{999999999}", "a[ab]{100}[cd]", "(?:(?!a.{30}b).)*c"] {
            assert!(compile(large, rules).is_err(), "{large}");
        }
    }
}

#[test]
fn costly_schema_is_refused_on_arrival_and_then_in_blocks_whoever_signs() {
    let mut run = Run::under(RulesVersion::THIRD);
    let signed = run.sign(change(set(None, &costly(), None)), &ADMINS[..3]);
    let refused = Err(Refusal::from(ChangeRefused::from(SchemaError::TooCostly)));
    let waiting = admit(&run, &signed).unwrap();
    assert_eq!(waiting.check_rules(&run.ledger.registry), Ok(()));
    assert_eq!(waiting.check_cost(&run.ledger.registry), refused);
    for rules in [RulesVersion::FOURTH, RulesVersion::LATEST] {
        Arc::make_mut(&mut run.ledger.registry).rules = rules;
        assert_eq!(waiting.check_rules(&run.ledger.registry), refused);
    }
}

#[test]
fn type_keeps_its_costly_schema_from_the_fourth_version_on() {
    for rules in [RulesVersion::FOURTH, RulesVersion::LATEST] {
        let mut run = run_under(RulesVersion::THIRD, &costly(), None);
        Arc::make_mut(&mut run.ledger.registry).rules = rules;
        serde_json::from_value::<Schema>(costly()).expect("the registry is read");
        admit(&run, &record(&run, TRADER, 1, &[json!({})])).unwrap();
        let signed =
            run.sign(change(set(Some(0), &costly(), Some(both_sides(Role::Admin)))), &ADMINS[..3]);
        assert_eq!(admit(&run, &signed).unwrap().check_rules(&run.ledger.registry), Ok(()));
    }
}

#[test]
fn record_of_very_many_objects_is_refused_on_arrival() {
    let run = run_with(&json!(true), None);
    let arrives = |objects: usize| {
        let signed = record(&run, TRADER, 1, &[json!(1), json!(vec![json!({"a": 1}); objects])]);
        parsed(&run, &signed).check_cost(&run.ledger.registry)
    };
    assert_eq!(arrives(MAX_OBJECTS), Ok(()));
    assert!(
        arrives(MAX_OBJECTS + 1)
            .unwrap_err()
            .to_string()
            .contains("record 1 has more than 32768 objects")
    );
}

fn any_pattern() -> impl Strategy<Value = String> {
    let atom = select(&["a", "b", "é", ".", "[^a]", "^", "$", ""][..]).prop_map(String::from);
    atom.prop_recursive(3, 8, 2, |inner| {
        (inner.clone(), select(&["", "|"][..]), inner, select(&["", "", "*", "+?", "{0,2}"][..]))
            .prop_map(|(one, between, other, times)| format!("({one}{between}{other}){times}"))
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(100))]

    #[test]
    fn look_aheads_agree_with_plain_patterns(
        [one, other] in [any_pattern(), any_pattern()],
        texts in prop::collection::vec("[abé]{0,5}", 12),
    ) {
        // In a group, a look-ahead does not become a pattern of its own.
        for pair in [[format!("{one}(?={other})"), format!("{one}{other}")], [format!("^((?!{one}){other})"), format!("^(?!{one}){other}")]] {
            let [Ok(own), Ok(library)] = pair.map(|pattern| compile(&pattern, RulesVersion::LATEST)) else {
                return Err(TestCaseError::reject("too large"));
            };
            for text in &texts {
                prop_assert_eq!(matches(&own, text), matches(&library, text), "{}", text);
            }
        }
    }
}

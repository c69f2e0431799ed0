//! The conformance cases of google/cel-spec, from the clone that `TEST_CEL_SPEC` names.
//! `cel_spec.py` chooses them.

mod common;

use minidlt_cel::{FailureKind, Shape};
use serde_json::Value;

#[test]
fn applicable_cases_of_cel_spec_agree() {
    let cases: Vec<(String, String, Value, bool)> = common::python(include_str!("cel_spec.py"));
    let shape = Shape::default();
    let mut different = 0;
    let mut refused = 0;
    for (name, source, record, is_error) in &cases {
        let found = common::compile(source, &shape, &[])
            .map(|rule| common::evaluate(&rule, &shape, record, 0).result);
        let agrees = match &found {
            Ok(Ok(())) => !is_error,
            Ok(Err(failure)) => {
                *is_error && ![FailureKind::Failed, FailureKind::Cost].contains(&failure.kind)
            }
            // An error may be found early, but a syntax error does not count.
            Err(error) => {
                refused += 1;
                let reasons = [
                    "wrong type",
                    "unknown",
                    "expected a time",
                    "expected a duration",
                    "expected a number",
                ];
                *is_error && reasons.iter().any(|reason| error.reason.starts_with(reason))
            }
        };
        if !agrees {
            different += 1;
            println!("{name}: {source} with {record}: {found:?}");
        }
    }
    println!(
        "{} of {} cases agree; {refused} are errors found at compilation",
        cases.len() - different,
        cases.len()
    );
    assert!(different == 0 && cases.len() > 500);
}

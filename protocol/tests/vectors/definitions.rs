//! The format of several definitions in one change.

use minidlt_protocol::transaction::Operation;
use serde_json::{from_value, json, to_string};

use crate::Vectors;

#[test]
fn format_of_several_definitions_equals_the_pinned_vector() {
    let bank = json!({"organisation": "Org01", "role": "admin"});
    let moves =
        json!([{"book": "cash", "asset": "EUR", "to": "/to", "amount": "5", "signed": true}]);
    let lists = json!({
        "books": [{"name": "cash", "decimals": 2, "issue": bank}],
        "record_types": [
            {
                "name": "bonus",
                "schema": {"required": ["id"]},
                "keyed": {"key": ["id"], "moves": moves},
            },
        ],
        "policies": [{"name": "policies", "revision": 1, "policy": bank}],
    });
    let operation: Operation =
        from_value(json!({"change": {"set_definitions": lists}})).expect("it is an operation");
    let mut vectors = Vectors::default();
    vectors.encoded("operation, set_definitions", &operation);
    vectors.text(
        "operation, set_definitions, as JSON",
        to_string(&operation).expect("it has a JSON form"),
    );
    vectors.assert_pinned("definitions");
}

//! What differs between two contents. Contents are compared as JSON, because each client encodes in its own way.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Number, Value};

/// A field at the top level that differs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FieldChange {
    pub field: String,
    /// Left out if the field is new.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "crate::optional::present")]
    pub from: Option<Value>,
    /// Left out if the field is removed.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "crate::optional::present")]
    pub to: Option<Value>,
}

/// The fields that differ between two objects, ordered by name.
pub fn changes(before: &Value, after: &Value) -> Vec<FieldChange> {
    let fields = [before, after].into_iter().filter_map(Value::as_object).flat_map(|object| object.keys());
    let change = |field: &String| match (before.get(field), after.get(field)) {
        (Some(from), Some(to)) if is_same(from, to) => None,
        (from, to) => Some(FieldChange { field: field.clone(), from: from.cloned(), to: to.cloned() }),
    };
    fields.collect::<BTreeSet<_>>().into_iter().filter_map(change).collect()
}

/// Whether two values are equal, with 5 equal to 5.0.
pub fn is_same(one: &Value, other: &Value) -> bool {
    match (one, other) {
        (Value::Number(one), Value::Number(other)) => {
            one == other || whole(one).is_some_and(|n| Some(n) == whole(other))
        }
        (Value::Array(one), Value::Array(other)) => {
            one.len() == other.len() && one.iter().zip(other).all(|(one, other)| is_same(one, other))
        }
        (Value::Object(one), Value::Object(other)) => {
            let is_there = |(name, value)| other.get::<String>(name).is_some_and(|found| is_same(value, found));
            one.len() == other.len() && one.iter().all(is_there)
        }
        _ => one == other,
    }
}

/// The number, if it has no fraction.
pub fn whole(number: &Number) -> Option<i128> {
    let of_float = || number.as_f64().filter(|float| float.fract() == 0.0 && float.abs() < 1e20);
    number.as_i128().or_else(|| of_float().map(|float| float as i128))
}

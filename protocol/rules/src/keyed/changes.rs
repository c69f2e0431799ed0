//! What differs between two contents. Contents are compared as JSON, because each client encodes in
//! its own way.

use std::{cmp::Ordering, iter};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Number, Value};

use minidlt_core::{codec::Json, content::Content};

/// A field at the top level that differs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FieldChange {
    pub field: String,
    /// Left out if the field is new.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::optional::present"
    )]
    pub from: Option<Value>,
    /// Left out if the field is removed.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::optional::present"
    )]
    pub to: Option<Value>,
}

/// The fields that differ between two objects, ordered by name.
pub fn changes(before: &Value, after: &Value) -> Vec<FieldChange> {
    fn sorted(value: &Value) -> Vec<(&str, &Value)> {
        let mut members = Vec::with_capacity(value.as_object().map_or(0, Map::len));
        members.extend(
            value.as_object().into_iter().flatten().map(|(name, value)| (name.as_str(), value)),
        );
        members.sort_unstable_by_key(|(name, _)| *name);
        members
    }
    side_by_side(sorted(before), sorted(after))
        .filter(|(_, from, to)| !from.zip(*to).is_some_and(|(from, to)| is_same(from, to)))
        .map(|(field, from, to)| FieldChange {
            field: field.into(),
            from: from.cloned(),
            to: to.cloned(),
        })
        .collect()
}

/// The names of those fields, found without decoding the others.
#[derive(Debug, Default)]
pub(crate) struct Difference<'a> {
    /// Sorted.
    pub changed: Vec<&'a str>,
    /// Whether another field is only encoded differently. That can matter: `7.0` equals `7`, but is
    /// no key.
    is_recoded: bool,
}

impl<'a> Difference<'a> {
    /// Empty unless there are two contents.
    pub fn between(before: Option<&'a Content>, after: Option<&'a Content>) -> Self {
        let members = |content: &'a Content| {
            content.in_place().and_then(Json::members).ok().flatten().unwrap_or_default()
        };
        let mut difference = Self::default();
        let Some((before, after)) = before.zip(after) else { return difference };
        for (field, from, to) in side_by_side(members(before), members(after)) {
            match from.zip(to) {
                Some((from, to)) if from.as_bytes() == to.as_bytes() => {}
                Some((from, to)) if decode_alike(from, to) => difference.is_recoded = true,
                _ => difference.changed.push(field),
            }
        }
        difference
    }

    /// Whether a top-level field surely has the same bytes in both contents. Always true without
    /// two contents.
    pub fn keeps(&self, field: &str) -> bool {
        !self.is_recoded && self.changed.binary_search(&field).is_err()
    }
}

/// Each name in two sorted lists of members, with its value in either.
fn side_by_side<'a, T>(
    old: Vec<(&'a str, T)>,
    new: Vec<(&'a str, T)>,
) -> impl Iterator<Item = (&'a str, Option<T>, Option<T>)> {
    let mut old = old.into_iter().peekable();
    let mut new = new.into_iter().peekable();
    iter::from_fn(move || {
        let order =
            old.peek().zip(new.peek()).map_or(Ordering::Equal, |((old, _), (new, _))| old.cmp(new));
        let (old_name, from) = old.next_if(|_| order.is_le()).unzip();
        let (new_name, to) = new.next_if(|_| order.is_ge()).unzip();
        Some((old_name.or(new_name)?, from, to))
    })
}

/// Whether different bytes are the same value. A text has only one encoding.
fn decode_alike(left: Json<'_>, right: Json<'_>) -> bool {
    left.text().is_none()
        && matches!(
            (left.decode(), right.decode()),
            (Ok(left), Ok(right)) if is_same(&left, &right)
        )
}

pub(crate) fn are_same(left: &Content, right: &Content) -> bool {
    left == right
        || matches!(
            (left.in_place(), right.in_place()),
            (Ok(left), Ok(right)) if decode_alike(left, right)
        )
}

/// Whether two values are equal, with 5 equal to 5.0.
pub fn is_same(one: &Value, other: &Value) -> bool {
    match (one, other) {
        (Value::Number(one), Value::Number(other)) => {
            one == other || whole(one).is_some_and(|n| Some(n) == whole(other))
        }
        (Value::Array(one), Value::Array(other)) => {
            one.len() == other.len()
                && one.iter().zip(other).all(|(one, other)| is_same(one, other))
        }
        (Value::Object(one), Value::Object(other)) => {
            let is_there = |(name, value)| {
                other.get::<String>(name).is_some_and(|found| is_same(value, found))
            };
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

/// What was scanned can be decoded.
pub(crate) fn json(content: &Content) -> Value {
    content.to_json().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use proptest::{collection, prelude::*, sample};
    use serde_json::json;

    use super::*;

    fn object() -> impl Strategy<Value = Value> {
        let values = vec![json!(7), json!(7.0), json!("7"), json!(null), json!([7]), json!([7.0])];
        collection::btree_map("[a-d]", sample::select(values), 0..4)
            .prop_map(|members| json!(members))
    }

    proptest! {
        #[test]
        fn changed_fields_are_the_same_in_place_and_decoded(before in object(), after in object()) {
            let contents = [&before, &after].map(Content::from_json);
            let difference = Difference::between(contents.first(), contents.last());
            let mut expected = Vec::new();
            for field in ["a", "b", "c", "d"] {
                let [from, to] = [&before, &after].map(|content| json!(content.get(field).into_iter().collect::<Vec<_>>()));
                prop_assert!(from == to || !difference.keeps(field));
                expected.extend((!is_same(&from, &to)).then_some(field));
            }
            prop_assert_eq!(&difference.changed, &expected);
            prop_assert_eq!(changes(&before, &after).into_iter().map(|change| change.field).collect::<Vec<_>>(), expected);
        }
    }
}

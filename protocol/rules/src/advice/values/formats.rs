//! The fields that a schema declares as amounts or times. Only a schema can tell that `4.10` is a
//! price, and so equal to `4.1`, rather than an article number.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use minidlt_cel::PYDANTIC_DECIMAL;
use serde_json::Value;

use super::amount::Amount;
use crate::registry::{MAX_FIELD_BYTES, RecordType};
use minidlt_core::{calendar::in_utc, decimal::Decimal};

/// Limit: most steps taken to find a schema's amounts and times, outermost fields first. The rest
/// count as undeclared.
const MAX_FORMAT_STEPS: usize = 20_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    Decimal,
    DateTime,
}

impl Format {
    fn of(schema: &Value) -> Option<Self> {
        // pydantic describes a `Decimal` as a number, or a string with a pattern.
        let is_pattern = |one: &Value| {
            one["pattern"].as_str().is_some_and(|text| text.starts_with(PYDANTIC_DECIMAL))
        };
        let choices = list(&schema["anyOf"]);
        let is_either =
            choices.iter().any(|one| one["type"] == "number") && choices.iter().any(is_pattern);
        match schema["format"].as_str() {
            Some("date-time") => Some(Self::DateTime),
            Some("decimal") => Some(Self::Decimal),
            _ => is_either.then_some(Self::Decimal),
        }
    }
}

/// By the names that queries use: paths with dots, in which a list stands for its items.
#[derive(Debug, Clone, Default)]
pub struct Formats(BTreeMap<String, Format>);

impl Formats {
    pub fn of_type(record_type: &RecordType) -> Self {
        Self::of(&record_type.schema.content().to_json().unwrap_or_default())
    }

    pub fn of(root: &Value) -> Self {
        let mut formats = BTreeMap::new();
        let mut followed = BTreeSet::new();
        let mut steps = 0;
        let mut open = VecDeque::from([(String::new(), root)]);
        while let Some((path, schema)) = open.pop_front() {
            formats.extend(Format::of(schema).map(|format| (path.clone(), format)));
            let reference =
                schema["$ref"].as_str().filter(|to| followed.insert((path.clone(), *to)));
            let target = reference.and_then(|to| root.pointer(to.strip_prefix('#')?));
            let parts =
                ["allOf", "anyOf", "oneOf"].into_iter().flat_map(|keyword| list(&schema[keyword]));
            for part in parts.chain(schema.get("items")).chain(target) {
                open.push_front((path.clone(), part));
                steps += 1;
            }
            for (name, member) in schema["properties"].as_object().into_iter().flatten() {
                open.extend(member_path(&path, name).map(|path| (path, member)));
                steps += 1;
            }
            steps += schema["$ref"].as_str().map_or(0, |to| to.len() / 16);
            if steps > MAX_FORMAT_STEPS {
                break;
            }
        }
        Self(formats)
    }

    pub fn get(&self, field: &str) -> Option<Format> {
        self.0.get(field).copied()
    }

    /// Gives equal amounts in a field the same spelling.
    pub fn normalise(&self, field: &str, value: &mut Value) {
        match value {
            Value::Array(items) => items.iter_mut().for_each(|item| self.normalise(field, item)),
            Value::Object(members) => {
                for (name, member) in members {
                    member_path(field, name).iter().for_each(|path| self.normalise(path, member));
                }
            }
            _ => {
                if let (Some(Format::Decimal), Ok(amount)) =
                    (self.get(field), Decimal::try_from(&*value))
                {
                    *value = amount.to_string().into();
                }
            }
        }
    }

    /// Whether two values of a field differ at most in how their amounts and times are written.
    pub fn are_equal(&self, field: &str, one: &Value, other: &Value) -> bool {
        match (one, other, self.get(field)) {
            (Value::Array(one), Value::Array(other), _) => {
                one.len() == other.len()
                    && one.iter().zip(other).all(|(one, other)| self.are_equal(field, one, other))
            }
            (Value::Object(one), Value::Object(other), _) => {
                let is_equal = |(name, value): (&String, &Value)| match (
                    other.get(name),
                    member_path(field, name),
                ) {
                    (Some(found), Some(path)) => self.are_equal(&path, value, found),
                    (found, _) => found == Some(value),
                };
                one.len() == other.len() && one.iter().all(is_equal)
            }
            _ if one == other => true,
            (Value::Number(_), Value::Number(_), _) | (_, _, Some(Format::Decimal)) => {
                Amount::of(one).is_some_and(|one| Some(one) == Amount::of(other))
            }
            (Value::String(one), Value::String(other), Some(Format::DateTime)) => {
                in_utc(one).is_some_and(|one| Some(one) == in_utc(other))
            }
            _ => false,
        }
    }
}

/// `None` if no query can name it.
fn member_path(path: &str, name: &str) -> Option<String> {
    let dot = if path.is_empty() { "" } else { "." };
    (!name.is_empty() && path.len() + dot.len() + name.len() <= MAX_FIELD_BYTES)
        .then(|| [path, dot, name].concat())
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map(Vec::as_slice).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_declared_fields_are_equal_in_another_spelling() {
        let formats = Formats::of(&json!({
            "allOf": [{"$ref": "#"}, {"$ref": "#"}],
            "properties": {
                "a": {"$ref": "#"},
                "b": {"$ref": "#"},
                "at": {"anyOf": [{"format": "date-time"}, {"type": "null"}]},
                "lines": {
                    "items": {
                        "properties": {
                            "price": {"$ref": "#/$defs/price"},
                            "article": {"type": "string"},
                        },
                    },
                },
                "total": {
                    "anyOf": [
                        {"type": "number"},
                        {"type": "string", "pattern": r"^(?!^[-+.]*$)[+-]?0*\d*\.?\d*$"},
                    ],
                },
                "code": {
                    "anyOf": [{"type": "number"}, {"type": "string", "pattern": "^[A-Z0-9.-]+$"}],
                },
            },
            "$defs": {"price": {"format": "decimal"}},
        }));
        for (field, one, other, expected) in [
            ("at", json!("2026-03-01T00:30:00.0+02:00"), json!("2026-02-28T22:30:00Z"), true),
            ("at", json!("2026-03-01T00:30:00+02:00"), json!("2026-03-01T00:30:00Z"), false),
            ("at", json!("soon"), json!("later"), false),
            ("lines", json!([{"price": "4.10"}]), json!([{"price": "4.1"}]), true),
            ("lines", json!([{"article": "4.10"}]), json!([{"article": "4.1"}]), false),
            ("lines", json!([{"price": "4"}]), json!([{"price": "4", "article": "A"}]), false),
            ("code", json!("4.10"), json!("4.1"), false),
            ("a.b.total", json!("25.10"), json!(25.1), true),
            ("total", json!("25.10000000000000000001"), json!(25.1), false),
        ] {
            assert_eq!(formats.are_equal(field, &one, &other), expected, "{one} and {other}");
        }
    }
}

//! The values that a schema takes.

use serde_json::Value;

use super::parts::{alternatives, described, parts};

/// A type of JSON.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Type {
    Null,
    Boolean,
    Number,
    Text,
    List,
    Object,
}

impl Type {
    const ALL: [Self; 6] = [Self::Null, Self::Boolean, Self::Number, Self::Text, Self::List, Self::Object];

    fn of(value: &Value) -> Self {
        match value {
            Value::Null => Self::Null,
            Value::Bool(_) => Self::Boolean,
            Value::Number(_) => Self::Number,
            Value::String(_) => Self::Text,
            Value::Array(_) => Self::List,
            Value::Object(_) => Self::Object,
        }
    }

    fn has_name(self, name: &Value) -> bool {
        match self {
            Self::Null => name == "null",
            Self::Boolean => name == "boolean",
            Self::Number => name == "number" || name == "integer",
            Self::Text => name == "string",
            Self::List => name == "array",
            Self::Object => name == "object",
        }
    }

    /// Whether the keywords of one part allow it.
    fn fits(self, part: &Value) -> bool {
        let is_named = match &part["type"] {
            Value::Null => true,
            Value::Array(names) => names.iter().any(|name| self.has_name(name)),
            name => self.has_name(name),
        };
        is_named && listed(part).is_none_or(|values| values.iter().any(|value| Self::of(value) == self))
    }
}

/// A `format` for dates and times.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Moment {
    Date,
    DateTime,
    Time,
}

/// The values that a field, or an item of a list, can have.
#[derive(Debug, Clone)]
pub struct Shape {
    /// Without `null`.
    pub types: Vec<Type>,
    pub takes_null: bool,
    pub takes_empty_text: bool,
    pub moment: Option<Moment>,
    /// All its values, if the schema lists them.
    pub choices: Vec<Value>,
}

impl Default for Shape {
    fn default() -> Self {
        Self::of(&Value::Null, &[])
    }
}

impl Shape {
    /// What all these schemas allow.
    pub(super) fn of(root: &Value, schemas: &[&Value]) -> Self {
        let own = parts(root, schemas.iter().copied());
        let choices: Vec<Vec<Vec<&Value>>> = (own.iter().flat_map(|part| alternatives(part)))
            .map(|schemas| schemas.iter().map(|schema| parts(root, [schema])).collect())
            .collect();
        let allows = |fits: &dyn Fn(&Value) -> bool| {
            let all_fit = |parts: &Vec<&Value>| parts.iter().all(|part| fits(part));
            all_fit(&own) && choices.iter().all(|alternatives| alternatives.iter().any(all_fit))
        };
        let takes = |one: &Type| allows(&|part| one.fits(part));
        let described = described(root, schemas.iter().copied());
        let moment = described.iter().find_map(|part| match part["format"].as_str()? {
            "date" => Some(Moment::Date),
            "date-time" => Some(Moment::DateTime),
            "time" => Some(Moment::Time),
            _ => None,
        });
        Self {
            types: Type::ALL.into_iter().filter(|one| *one != Type::Null && takes(one)).collect(),
            takes_null: takes(&Type::Null),
            takes_empty_text: allows(&takes_empty_text),
            moment,
            choices: described.iter().rev().find_map(|part| listed(part)).unwrap_or_default().to_vec(),
        }
    }
}

/// The values of `enum` or `const`.
fn listed(part: &Value) -> Option<&[Value]> {
    part["enum"].as_array().map(Vec::as_slice).or_else(|| part.get("const").map(std::slice::from_ref))
}

fn takes_empty_text(part: &Value) -> bool {
    let matches_nothing =
        |pattern| regex_syntax::parse(pattern).is_ok_and(|pattern| pattern.properties().minimum_len() == Some(0));
    Type::Text.fits(part)
        && listed(part).is_none_or(|values| values.iter().any(|value| value == ""))
        && part["minLength"].as_f64().is_none_or(|least| least < 1.0)
        && !matches!(part["format"].as_str(), Some("date" | "date-time" | "time" | "email" | "uuid" | "uri"))
        && part["pattern"].as_str().is_none_or(matches_nothing)
}

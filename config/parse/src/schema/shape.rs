//! The values that a schema takes.

use std::{collections::HashMap, ptr};

use serde_json::Value;

use super::parts::{Document, alternatives};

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
    const ALL: [Self; 6] =
        [Self::Null, Self::Boolean, Self::Number, Self::Text, Self::List, Self::Object];

    fn bit(self) -> Allowed {
        1 << self as u8
    }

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
        is_named
            && listed(part).is_none_or(|values| values.iter().any(|value| Self::of(value) == self))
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
    /// Whether its texts are decimal numbers.
    pub is_decimal: bool,
    /// Its `x-unit`: a unit, a currency, or a pointer to the field that has one.
    pub unit: Option<String>,
    /// The decimals of its `multipleOf`.
    pub places: Option<usize>,
    /// All its values, if the schema lists them.
    pub choices: Vec<Value>,
}

impl Default for Shape {
    fn default() -> Self {
        Shapes::new(&Document::new(&Value::Null)).of(&[])
    }
}

impl Shape {
    /// Whether the schema chose to allow `null`, unlike one that allows anything.
    pub fn is_nullable(&self) -> bool {
        self.takes_null && self.types.len() < Type::ALL.len() - 1
    }
}

/// A set with a bit for each [`Type`], and [`EMPTY_TEXT`].
type Allowed = u8;
const EMPTY_TEXT: Allowed = 1 << Type::ALL.len();

/// Finds shapes in a schema, and remembers what each of its parts allows.
pub(super) struct Shapes<'a, 'b> {
    document: &'b Document<'a>,
    by_keywords: HashMap<*const Value, Allowed>,
    by_alternatives: HashMap<*const Value, Allowed>,
}

impl<'a, 'b> Shapes<'a, 'b> {
    pub fn new(document: &'b Document<'a>) -> Self {
        Self { document, by_keywords: HashMap::new(), by_alternatives: HashMap::new() }
    }

    /// What the keywords of all these parts allow, and their alternatives.
    fn allowed(&mut self, parts: &[&'a Value]) -> Allowed {
        let mut by_keywords = |parts: &[&Value]| {
            parts.iter().fold(Allowed::MAX, |all, part| {
                all & *self
                    .by_keywords
                    .entry(ptr::from_ref(*part))
                    .or_insert_with(|| allowed_by(part))
            })
        };
        parts.iter().fold(by_keywords(parts), |all, part| {
            all & *self.by_alternatives.entry(ptr::from_ref(*part)).or_insert_with(|| {
                alternatives(part).fold(Allowed::MAX, |all, list| {
                    all & list
                        .iter()
                        .fold(0, |any, schema| any | by_keywords(&self.document.parts([schema])))
                })
            })
        })
    }

    /// What all these schemas allow.
    pub fn of(&mut self, schemas: &[&'a Value]) -> Shape {
        let allowed = self.allowed(&self.document.parts(schemas.iter().copied()));
        let takes = |one: &Type| allowed & one.bit() != 0;
        let described = self.document.described(schemas.iter().copied());
        let choices = described.iter().rev().find_map(|part| listed(part));
        let moment = described.iter().find_map(|part| match part["format"].as_str()? {
            "date" => Some(Moment::Date),
            "date-time" => Some(Moment::DateTime),
            "time" => Some(Moment::Time),
            _ => None,
        });
        let keyword = |name: &str| described.iter().rev().find_map(|part| part.get(name));
        let unit =
            keyword("x-unit").filter(|unit| self.document.may_copy(std::slice::from_ref(*unit)));
        let step = keyword("multipleOf").and_then(Value::as_f64).map(|step| step.to_string());
        Shape {
            unit: unit.and_then(Value::as_str).map(Into::into),
            places: step.map(|step| step.split_once('.').map_or(0, |(_, fraction)| fraction.len())),
            types: Type::ALL.into_iter().filter(|one| *one != Type::Null && takes(one)).collect(),
            takes_null: takes(&Type::Null),
            takes_empty_text: allowed & EMPTY_TEXT != 0,
            moment,
            is_decimal: described.iter().any(|part| part["format"] == "decimal"),
            choices: choices
                .filter(|values| self.document.may_copy(values))
                .unwrap_or_default()
                .to_vec(),
        }
    }
}

fn allowed_by(part: &Value) -> Allowed {
    let types: Allowed = Type::ALL.into_iter().filter(|one| one.fits(part)).map(Type::bit).sum();
    if takes_empty_text(part) { types | EMPTY_TEXT } else { types }
}

/// The values of `enum` or `const`.
fn listed(part: &Value) -> Option<&[Value]> {
    part["enum"]
        .as_array()
        .map(Vec::as_slice)
        .or_else(|| part.get("const").map(std::slice::from_ref))
}

fn takes_empty_text(part: &Value) -> bool {
    let matches_nothing = |pattern| {
        regex_syntax::parse(pattern)
            .is_ok_and(|pattern| pattern.properties().minimum_len() == Some(0))
    };
    Type::Text.fits(part)
        && listed(part).is_none_or(|values| values.iter().any(|value| value == ""))
        && part["minLength"].as_f64().is_none_or(|least| least < 1.0)
        && !matches!(
            part["format"].as_str(),
            Some("date" | "date-time" | "time" | "email" | "uuid" | "uri" | "decimal")
        )
        && part["pattern"].as_str().is_none_or(matches_nothing)
}

//! The keywords of basic schemas, and their cost. A schema with any other keyword, or with a
//! misspelt one, is not basic.
//!
//! Without references, each part of a schema is applied to each value at most once, so its cost is
//! known in advance.

use std::ops::RangeInclusive;

use serde_json::{Number, Value};
use thiserror::Error;

use crate::schema::{
    DRAFT, SchemaError,
    cost::{ValidationCost, values},
    pattern::{MAX_PATTERNS, PatternCompiler},
};
use minidlt_core::codec::clip;

/// Limit: most schemas in a schema, itself included, before version 3 of the rules.
pub const MAX_BASIC_SUBSCHEMAS: usize = 500;
/// Limit: longest pattern, in bytes, before version 3 of the rules.
pub const MAX_BASIC_PATTERN_BYTES: usize = 256;

/// Keywords for people, which check nothing.
const ANNOTATIONS: &[&str] = &[
    "$schema",
    "$comment",
    "title",
    "description",
    "default",
    "examples",
    "deprecated",
    "readOnly",
    "writeOnly",
];
/// Keywords that check the value itself.
const ASSERTIONS: &[&str] = &[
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
];
/// Keywords that compare numbers. The library compares them as 64-bit floats.
const BOUNDS: &[&str] = &["minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum"];
/// From 2^53 to 2^64, several integers become the same float, so bounds are not exact. Below, each
/// integer has its own float. Above, records have no integers.
pub const INEXACT: RangeInclusive<f64> = 9_007_199_254_740_992.0..=18_446_744_073_709_551_616.0;
/// Keywords with one schema for the value itself.
const IN_PLACE: &[&str] = &["not", "if", "then", "else"];
/// Keywords with a list of schemas for the value itself.
const IN_PLACE_LISTS: &[&str] = &["allOf", "anyOf", "oneOf"];
/// Keywords with a schema for those members or items that no other keyword covers.
const EXCLUSIVE: &[&str] = &["additionalProperties", "items"];
/// Keywords with a schema that applies to members or items in addition to others.
const FURTHER: &[&str] = &["contains", "propertyNames"];
/// Keywords with a map or a list of schemas.
const MAPS: &[&str] = &["properties", "patternProperties", "dependentSchemas", "prefixItems"];

/// A bound that the engine cannot apply exactly.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error(
    "{at} is {bound}: from 9007199254740992 (2^53) on numbers are not compared exactly; leave it \
     out if it says only how many bits a number has, choose a bound nearer to 0, or keep such \
     numbers as text with a 'pattern'"
)]
pub struct InexactBound {
    bound: String,
    at: String,
}

/// Walks through a schema. Refuses unknown keywords, and returns the cost and the first bound that
/// is not exact. The library checks whether the value of a keyword has the right form.
pub fn walk(
    schema: &Value,
    compiler: &mut PatternCompiler,
) -> Result<(ValidationCost, Option<InexactBound>), SchemaError> {
    let mut walk = Walk { compiler, compile_cost: 0, subschemas: 0, patterns: 0, inexact: None };
    let load = walk.schema(schema, "")?;
    let compilations = if walk.inexact.is_some() { 2 } else { 1 };
    walk.compiler.budget.spend(compilations * walk.compile_cost).map_err(SchemaError::Invalid)?;
    Ok((load, walk.inexact))
}

struct Walk<'a> {
    compiler: &'a mut PatternCompiler,
    /// The looks that the library will take for the patterns.
    compile_cost: u64,
    subschemas: usize,
    patterns: u64,
    inexact: Option<InexactBound>,
}

impl Walk<'_> {
    fn schema(&mut self, schema: &Value, at: &str) -> Result<ValidationCost, SchemaError> {
        self.subschemas += 1;
        if self.subschemas > MAX_BASIC_SUBSCHEMAS {
            return Err(SchemaError::TooMany);
        }
        let mut load = ValidationCost { checks: 1, patterns: 0 };
        let Value::Object(members) = schema else { return Ok(load) };
        let mut exclusive = ValidationCost::default();
        for (keyword, value) in members {
            check_keyword(keyword, value, at)?;
            let at = format!("{at}/{keyword}");
            let own = own(keyword, value, &at, self)?;
            if BOUNDS.contains(&keyword.as_str())
                && value.as_f64().is_some_and(|bound| INEXACT.contains(&bound.abs()))
            {
                self.inexact.get_or_insert_with(|| InexactBound {
                    bound: value.to_string(),
                    at: place(&at),
                });
            }
            self.patterns += own.patterns;
            if self.patterns > MAX_PATTERNS as u64 {
                return Err(SchemaError::TooManyPatterns);
            }
            load = load.and(own);
            match keyword.as_str() {
                "properties" | "prefixItems" => {
                    for (name, part) in parts(value) {
                        exclusive = exclusive.or(self.schema(part, &format!("{at}/{name}"))?);
                    }
                }
                "patternProperties" | "dependentSchemas" | "allOf" | "anyOf" | "oneOf" => {
                    for (name, part) in parts(value) {
                        load = load.and(self.schema(part, &format!("{at}/{name}"))?);
                    }
                }
                one if EXCLUSIVE.contains(&one) => {
                    exclusive = exclusive.or(self.schema(value, &at)?)
                }
                one if IN_PLACE.contains(&one) || FURTHER.contains(&one) => {
                    load = load.and(self.schema(value, &at)?)
                }
                _ => {}
            }
        }
        Ok(load.and(exclusive))
    }
}

fn check_keyword(keyword: &str, value: &Value, at: &str) -> Result<(), SchemaError> {
    let lists = [ANNOTATIONS, ASSERTIONS, IN_PLACE, IN_PLACE_LISTS, EXCLUSIVE, FURTHER, MAPS];
    if !lists.iter().any(|list| list.contains(&keyword)) {
        return Err(SchemaError::Keyword { keyword: clip(keyword), at: place(at) });
    }
    match value {
        Value::String(draft) if keyword == "$schema" && draft.trim_end_matches('#') != DRAFT => {
            Err(SchemaError::Draft(clip(draft)))
        }
        _ => Ok(()),
    }
}

/// The cost of a keyword without the schemas inside it.
fn own(
    keyword: &str,
    value: &Value,
    at: &str,
    walk: &mut Walk<'_>,
) -> Result<ValidationCost, SchemaError> {
    let checks = match keyword {
        "enum" | "const" | "required" | "dependentRequired" => values(value),
        _ => 0,
    };
    let patterns = match (keyword, value) {
        ("pattern", Value::String(pattern)) => {
            check_pattern(pattern, at, walk)?;
            1
        }
        ("patternProperties", Value::Object(members)) => {
            members.keys().try_for_each(|pattern| check_pattern(pattern, at, walk))?;
            members.len() as u64
        }
        _ => 0,
    };
    Ok(ValidationCost { checks, patterns })
}

fn parts(value: &Value) -> Vec<(String, &Value)> {
    match value {
        Value::Object(members) => members.iter().map(|(name, part)| (name.clone(), part)).collect(),
        Value::Array(items) => {
            items.iter().enumerate().map(|(index, part)| (index.to_string(), part)).collect()
        }
        _ => vec![],
    }
}

/// Calls `change` for each number inside a value.
pub fn numbers(value: &mut Value, change: &mut impl FnMut(&mut Number)) {
    match value {
        Value::Number(number) => change(number),
        Value::Object(members) => members.values_mut().for_each(|member| numbers(member, change)),
        Value::Array(items) => items.iter_mut().for_each(|item| numbers(item, change)),
        _ => {}
    }
}

/// Calls `change` for each number of a schema that is compared with numbers of a record: bounds,
/// and those inside `const` and `enum`. The others are counts, such as `maxLength`, or are for
/// people.
pub fn compared_numbers(schema: &mut Value, change: &mut impl FnMut(&mut Number)) {
    let Value::Object(members) = schema else { return };
    for (keyword, value) in members {
        let is_in = |lists: &[&[&str]]| lists.iter().any(|list| list.contains(&keyword.as_str()));
        match value {
            value if is_in(&[BOUNDS, &["const", "enum"]]) => numbers(value, change),
            value if is_in(&[IN_PLACE, EXCLUSIVE, FURTHER]) => compared_numbers(value, change),
            Value::Object(parts) if is_in(&[MAPS]) => {
                parts.values_mut().for_each(|part| compared_numbers(part, change));
            }
            Value::Array(parts) if is_in(&[MAPS, IN_PLACE_LISTS]) => {
                parts.iter_mut().for_each(|part| compared_numbers(part, change));
            }
            _ => {}
        }
    }
}

fn check_pattern(pattern: &str, at: &str, walk: &mut Walk<'_>) -> Result<(), SchemaError> {
    let refused = |reason: &str| SchemaError::Pattern {
        pattern: clip(pattern),
        at: place(at),
        reason: clip(reason),
    };
    if pattern.len() > MAX_BASIC_PATTERN_BYTES {
        return Err(refused("it is longer than 256 bytes"));
    }
    walk.compile_cost += walk.compiler.check_basic(pattern).map_err(|reason| refused(&reason))?;
    Ok(())
}

/// A location in a schema, for error messages.
fn place(at: &str) -> String {
    if at.is_empty() { "its top".into() } else { clip(at) }
}

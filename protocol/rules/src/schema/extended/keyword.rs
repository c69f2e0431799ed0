//! The keywords of extended schemas, and the values that they take. A keyword that is not here is
//! refused: otherwise a misspelt one would check nothing, and nobody would notice.

use std::collections::BTreeSet;

use serde_json::Value;

use super::{
    assertion::Assertion, datum::Datum, decimal::Decimal, format::FORMATS, pattern::Patterns,
};
use crate::schema::{DRAFT, cost::values};

/// Keywords for people and for other tools, besides those that begin with `x-`.
const ANNOTATIONS: &[&str] = &[
    "$comment",
    "default",
    "examples",
    "deprecated",
    "readOnly",
    "writeOnly",
    "contentEncoding",
    "contentMediaType",
    "contentSchema",
    // Of OpenAPI, and of editors.
    "example",
    "externalDocs",
    "discriminator",
    "xml",
    "markdownDescription",
    "enumDescriptions",
];
/// Keywords that draft-07 does not have. Other validators would pass over them.
const ONLY_2020: &[&str] = &[
    "$anchor",
    "prefixItems",
    "minContains",
    "maxContains",
    "dependentRequired",
    "dependentSchemas",
    "unevaluatedItems",
    "unevaluatedProperties",
];
const TYPES: [&str; 7] = ["null", "boolean", "number", "integer", "string", "array", "object"];

/// A version of JSON Schema.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Draft {
    Seven,
    Of2020,
}

impl Draft {
    /// The draft that a value of `$schema` names.
    pub fn named(name: &Value) -> Option<Self> {
        match name.as_str()?.trim_end_matches('#') {
            DRAFT | "http://json-schema.org/draft/2020-12/schema" => Some(Self::Of2020),
            "http://json-schema.org/draft-07/schema"
            | "https://json-schema.org/draft-07/schema" => Some(Self::Seven),
            _ => None,
        }
    }
}

/// What a keyword with its value is.
pub enum Keyword {
    Assertion(Assertion),
    /// One end of a [`super::assertion::Range`].
    Count(u64),
    Schema,
    ListOfSchemas,
    MapOfSchemas,
    /// For each member, the names of others or a schema.
    Dependencies,
    /// It has the right form. If it means anything, it is read where it is needed.
    Other,
}

impl Keyword {
    pub fn read(
        name: &str,
        value: &Value,
        draft: Draft,
        patterns: &mut Patterns<'_>,
    ) -> Result<Self, String> {
        let text = || value.as_str().ok_or("must be text");
        let number = || value.as_number().map(Decimal::from).ok_or("must be a number");
        let form = |holds: bool, keyword, reason: &str| {
            if holds { Ok(keyword) } else { Err(reason.to_owned()) }
        };
        let is_map_of = |holds: fn(&Value) -> bool| {
            value.as_object().is_some_and(|map| map.values().all(holds))
        };
        let assertion = match name {
            _ if draft == Draft::Seven && ONLY_2020.contains(&name) => {
                return Err("not a keyword of draft-07, which '$schema' names".into());
            }
            "type" => types(value)
                .ok_or_else(|| format!("must be one or a list of {}", TYPES.join(", ")))?,
            "enum" => among(value.as_array().ok_or("must be a list")?),
            "const" => among(std::slice::from_ref(value)),
            "minimum" => Assertion::Minimum(number()?),
            "maximum" => Assertion::Maximum(number()?),
            "exclusiveMinimum" => Assertion::Above(number()?),
            "exclusiveMaximum" => Assertion::Below(number()?),
            "multipleOf" if number()?.is_positive() => Assertion::MultipleOf(number()?),
            "multipleOf" => return Err("must be more than 0".into()),
            "pattern" => Assertion::Pattern(patterns.compile(text()?)?),
            "required" => Assertion::Required { when: None, names: names(value)? },
            "format" => {
                let name = text()?;
                let Some(format) = FORMATS.iter().find(|format| format.name == name) else {
                    return Ok(Self::Other);
                };
                Assertion::Format(format)
            }
            "minLength" | "maxLength" | "minItems" | "maxItems" | "minProperties"
            | "maxProperties" | "minContains" | "maxContains" => {
                let whole = || value.as_f64().filter(|float| *float >= 0.0 && float.fract() == 0.0);
                let count = value.as_u64().or_else(|| whole().map(|float| float as u64));
                return Ok(Self::Count(count.ok_or("must be a whole number from 0")?));
            }
            "items" if value.is_array() => {
                return form(
                    draft == Draft::Seven,
                    Self::ListOfSchemas,
                    "use prefixItems, or name draft-07 in '$schema'",
                );
            }
            "additionalItems" => {
                return form(
                    draft == Draft::Seven,
                    Self::Schema,
                    "use items, or name draft-07 in '$schema'",
                );
            }
            "not"
            | "if"
            | "then"
            | "else"
            | "items"
            | "contains"
            | "additionalProperties"
            | "propertyNames"
            | "unevaluatedItems"
            | "unevaluatedProperties" => return Ok(Self::Schema),
            "allOf" | "anyOf" | "oneOf" | "prefixItems" => {
                let is_list = value.as_array().is_some_and(|list| !list.is_empty());
                return form(is_list, Self::ListOfSchemas, "must be a list of one or more schemas");
            }
            "properties" | "patternProperties" | "$defs" | "definitions" => {
                return form(value.is_object(), Self::MapOfSchemas, "must be an object of schemas");
            }
            "dependencies" => {
                return form(value.is_object(), Self::Dependencies, "must be an object");
            }
            "dependentRequired" => {
                return form(
                    is_map_of(Value::is_array),
                    Self::Dependencies,
                    "must be an object of lists of names",
                );
            }
            "dependentSchemas" => {
                return form(
                    is_map_of(|one| !one.is_array()),
                    Self::Dependencies,
                    "must be an object of schemas",
                );
            }
            "uniqueItems" => return form(value.is_boolean(), Self::Other, "must be true or false"),
            "$ref" | "$id" | "$anchor" | "title" | "description" => {
                return Ok(text().map(|_| Self::Other)?);
            }
            "$schema" => {
                let reason = format!(
                    "must be {DRAFT} or http://json-schema.org/draft-07/schema#, the same \
                     throughout"
                );
                return form(Draft::named(value) == Some(draft), Self::Other, &reason);
            }
            "$dynamicRef" | "$dynamicAnchor" | "$recursiveRef" | "$recursiveAnchor" => {
                return Err("dynamic references are not taken: use $ref and $anchor".into());
            }
            _ => {
                let reason =
                    "not a known keyword: correct it, or begin it with x- if it checks nothing";
                return form(
                    name.starts_with("x-") || ANNOTATIONS.contains(&name),
                    Self::Other,
                    reason,
                );
            }
        };
        Ok(Self::Assertion(assertion))
    }
}

/// A list of different texts.
pub fn names(value: &Value) -> Result<Vec<String>, &'static str> {
    let names = value
        .as_array()
        .and_then(|list| list.iter().map(|one| one.as_str().map(String::from)).collect());
    let are_different =
        |names: &Vec<String>| names.iter().collect::<BTreeSet<_>>().len() == names.len();
    names.filter(are_different).ok_or("must be a list of different names")
}

fn types(value: &Value) -> Option<Assertion> {
    let named = value.as_str().map_or_else(|| names(value).ok(), |one| Some(vec![one.into()]))?;
    let known: Vec<_> =
        TYPES.into_iter().filter(|kind| named.iter().any(|name| name == kind)).collect();
    (!known.is_empty() && known.len() == named.len()).then_some(Assertion::Type(known))
}

fn among(listed: &[Value]) -> Assertion {
    let options: BTreeSet<Datum<'static>> = listed.iter().cloned().map(Datum::from).collect();
    Assertion::Among {
        options: options.into_iter().collect(),
        values: listed.iter().map(values).max().unwrap_or(0),
    }
}

//! Keys that no record of a type can have. That `2026/01` is absent would be taken for a word about
//! `2026/1`.

use std::{collections::BTreeSet, ptr};

use serde_json::Value;
use thiserror::Error;

use super::id::{check_key, escaped};
use crate::registry::KeyRules;
use minidlt_core::content::Content;

#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("no record of this type can have a key that is written so; write {0}")]
pub struct Misspelling(String);

/// Checks that a key is written as that of a record would be. Of the schema, only what always
/// applies is looked at.
pub fn check_spelling(key: &str, rules: &KeyRules, schema: &Content) -> Result<(), Misspelling> {
    let schema = schema.to_json().unwrap_or_default();
    let is_joined = rules.key.len() > 1;
    let parts: Vec<&str> = if is_joined { key.split('/').collect() } else { vec![key] };
    let is_part = |part: &&str| {
        let text = part.replace("%2F", "/").replace("%25", "%");
        check_key(&text).is_ok() && escaped(&text) == **part
    };
    if is_joined && !(parts.len() == rules.key.len() && parts.iter().all(is_part)) {
        return Err(Misspelling(format!(
            "{}, with %2F for a / and %25 for a % within a field",
            rules.key.join("/")
        )));
    }
    for (field, part) in rules.key.iter().zip(parts) {
        let schemas = of_field(&schema, field);
        if !schemas.iter().all(|schema| takes_text(schema)) && !is_number(part) {
            return Err(Misspelling(format!(
                "'{field}' as a whole number, without zeros before it"
            )));
        }
        if schemas.iter().any(|schema| schema["format"] == "date") && !is_date(part) {
            return Err(Misspelling(format!("'{field}' as a date such as 2026-01-31")));
        }
    }
    Ok(())
}

fn takes_text(schema: &Value) -> bool {
    match &schema["type"] {
        Value::Array(names) => names.iter().any(|name| name == "string"),
        name => name.is_null() || name == "string",
    }
}

fn is_number(text: &str) -> bool {
    text.parse::<i128>().is_ok_and(|number| number.to_string() == text)
}

fn is_date(text: &str) -> bool {
    text.split('-').map(str::len).eq([4, 2, 2])
}

/// The schemas that a field must fit.
fn of_field<'a>(root: &'a Value, field: &str) -> Vec<&'a Value> {
    let member = |object: Vec<&'a Value>, name: &str| {
        with_parts(
            root,
            object.into_iter().filter_map(|schema| schema["properties"].get(name)).collect(),
        )
    };
    let record = with_parts(root, vec![root]);
    let whole = member(record.clone(), field);
    if whole.is_empty() { field.split('.').fold(record, member) } else { whole }
}

/// These schemas, and those in their `allOf` and `$ref`.
fn with_parts<'a>(root: &'a Value, mut open: Vec<&'a Value>) -> Vec<&'a Value> {
    let mut all = Vec::new();
    let mut seen = BTreeSet::new();
    while let Some(schema) = open.pop() {
        if seen.insert(ptr::from_ref(schema)) {
            all.push(schema);
            open.extend(schema["allOf"].as_array().into_iter().flatten());
            open.extend(schema["$ref"].as_str().and_then(|to| root.pointer(to.strip_prefix('#')?)));
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn key_is_written_as_its_fields_are() {
        let schema = Content::from_json(&json!({
            "allOf": [{"$ref": "#"}, {"properties": {"n": {"$ref": "#/$defs/n"}}}],
            "properties": {
                "on": {"properties": {"day": {"format": "date"}}},
                "any": {"type": ["integer", "string"]},
            },
            "$defs": {"n": {"type": "integer"}},
        }));
        for (fields, good, bad) in [
            (["n"].as_slice(), ["-1", "0"], ["01", "+1", "1.0", "-0"]),
            (&["any", "n"], ["01/1", "a%2Fb%252F/1"], ["2026/01", "2026", "a%2fb/1", "a /1"]),
            (
                &["on.day", "any"],
                ["2026-01-31/1", "2026-02-01/a"],
                ["31.01.2026/1", "2026-1-31/1", "/1", "1/2/3"],
            ),
        ] {
            let rules = KeyRules {
                key: fields.iter().map(ToString::to_string).collect(),
                ..KeyRules::default()
            };
            good.iter()
                .for_each(|key| assert_eq!(check_spelling(key, &rules, &schema), Ok(()), "{key}"));
            bad.iter()
                .for_each(|key| assert!(check_spelling(key, &rules, &schema).is_err(), "{key}"));
        }
    }
}

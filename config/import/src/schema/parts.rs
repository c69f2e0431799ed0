//! The parts of a schema that apply to one value: through `$ref` and `allOf`.

use std::ptr;

use percent_encoding::percent_decode_str;
use serde_json::Value;

/// Limit: most parts of a schema that are followed to find the type of one field.
const MAX_PARTS: usize = 256;

/// These schemas, each after those that it includes.
pub fn parts<'a>(root: &'a Value, schemas: impl IntoIterator<Item = &'a Value>) -> Vec<&'a Value> {
    let (mut seen, mut parts) = (Vec::new(), Vec::new());
    schemas.into_iter().for_each(|schema| follow(root, schema, &mut seen, &mut parts));
    parts
}

/// The same, and the one alternative to `null`: generators write an optional value as `anyOf` of its schema and `null`.
pub fn described<'a>(root: &'a Value, schemas: impl IntoIterator<Item = &'a Value>) -> Vec<&'a Value> {
    let own = parts(root, schemas);
    let sole = own.iter().flat_map(|part| alternatives(part)).filter_map(|alternatives| {
        let mut others = alternatives.iter().filter(|schema| schema["type"] != "null");
        others.next().filter(|_| others.next().is_none())
    });
    parts(root, sole.chain(own.iter().copied()))
}

/// The lists of `anyOf` and `oneOf`.
pub fn alternatives(schema: &Value) -> impl Iterator<Item = &Vec<Value>> {
    ["anyOf", "oneOf"].into_iter().filter_map(|keyword| schema[keyword].as_array())
}

pub fn required<'a>(object: &[&'a Value]) -> impl Iterator<Item = &'a str> {
    object.iter().filter_map(|part| part["required"].as_array()).flatten().filter_map(Value::as_str)
}

fn follow<'a>(root: &'a Value, schema: &'a Value, seen: &mut Vec<&'a Value>, parts: &mut Vec<&'a Value>) {
    if seen.len() == MAX_PARTS || seen.iter().any(|other| ptr::eq(*other, schema)) {
        return;
    }
    seen.push(schema);
    let referred = schema["$ref"].as_str().and_then(|reference| resolve(root, reference));
    for included in referred.into_iter().chain(schema["allOf"].as_array().into_iter().flatten()) {
        follow(root, included, seen, parts);
    }
    parts.push(schema);
}

/// The schema that a reference names by `$id`, by a pointer or by an anchor.
fn resolve<'a>(root: &'a Value, reference: &str) -> Option<&'a Value> {
    let (id, fragment) = reference.split_once('#').unwrap_or((reference, ""));
    let has_id = |schema: &Value| {
        let before = schema["$id"].as_str().and_then(|own| own.trim_end_matches('#').strip_suffix(id));
        before.is_some_and(|before| before.is_empty() || before.ends_with('/') || id.starts_with('/'))
    };
    let resource = if id.is_empty() { root } else { find(root, &has_id)? };
    let fragment = percent_decode_str(fragment).decode_utf8().ok()?;
    if fragment.is_empty() || fragment.starts_with('/') {
        return resource.pointer(&fragment);
    }
    // Draft 7 writes an anchor as an `$id`.
    find(resource, &|schema| schema["$anchor"] == *fragment || schema["$id"] == format!("#{fragment}"))
}

fn find<'a>(value: &'a Value, is_it: &impl Fn(&Value) -> bool) -> Option<&'a Value> {
    match value {
        Value::Object(_) if is_it(value) => Some(value),
        Value::Object(members) => members.values().find_map(|member| find(member, is_it)),
        Value::Array(items) => items.iter().find_map(|item| find(item, is_it)),
        _ => None,
    }
}

//! The parts of a schema that apply to one value: through `$ref` and `allOf`.

use std::{
    cell::{Cell, RefCell},
    collections::{HashMap, HashSet},
    ptr,
};

use percent_encoding::percent_decode_str;
use serde_json::Value;

/// Limit: most parts of a schema that are followed to find the type of one field.
const MAX_PARTS: usize = 256;
/// Limit: bytes of titles and listed values that the fields of an object get. Many fields can refer
/// to one long list.
const MAX_COPIED_BYTES: usize = 1 << 20;

/// A whole schema. Its parts can be reached in billions of ways, so each reference is looked up
/// once.
pub struct Document<'a> {
    pub root: &'a Value,
    targets: RefCell<HashMap<*const Value, Option<&'a Value>>>,
    copied_bytes: Cell<usize>,
}

impl<'a> Document<'a> {
    pub fn new(root: &'a Value) -> Self {
        Self { root, targets: RefCell::default(), copied_bytes: Cell::new(0) }
    }

    /// These schemas, each after those that it includes.
    pub fn parts(&self, schemas: impl IntoIterator<Item = &'a Value>) -> Vec<&'a Value> {
        let mut seen = HashSet::new();
        let mut parts = Vec::new();
        schemas.into_iter().for_each(|schema| self.follow(schema, &mut seen, &mut parts));
        parts
    }

    /// Returns the [parts](Self::parts) of these schemas, and of any sole alternative to `null`:
    /// generators write an optional value as `anyOf` of its schema and `null`.
    pub fn described(&self, schemas: impl IntoIterator<Item = &'a Value>) -> Vec<&'a Value> {
        let own = self.parts(schemas);
        let sole = own.iter().flat_map(|part| alternatives(part)).filter_map(|alternatives| {
            let mut others = alternatives.iter().filter(|schema| schema["type"] != "null");
            others.next().filter(|_| others.next().is_none())
        });
        self.parts(sole.chain(own.iter().copied()))
    }

    /// The parts that describe the record, or the items of one of its lists.
    pub fn object(&self, items_of: Option<&str>) -> Vec<&'a Value> {
        let record = self.described([self.root]);
        let Some(list) = items_of else { return record };
        self.described(items(&self.described(property(&record, list))))
    }

    /// The schemas that one includes directly.
    pub fn included(&self, schema: &'a Value) -> impl Iterator<Item = &'a Value> + use<'a> {
        let referred = schema["$ref"].as_str().and_then(|reference| {
            *self
                .targets
                .borrow_mut()
                .entry(ptr::from_ref(schema))
                .or_insert_with(|| resolve(self.root, reference))
        });
        referred.into_iter().chain(schema["allOf"].as_array().into_iter().flatten())
    }

    /// Whether there is room for a copy of these values. If so, they are counted.
    pub fn may_copy(&self, values: &[Value]) -> bool {
        let has_room = self.copied_bytes.get() < MAX_COPIED_BYTES;
        if has_room {
            self.copied_bytes.update(|bytes| {
                values.iter().fold(bytes, |sum, value| sum + value.to_string().len() + 1)
            });
        }
        has_room
    }

    fn follow(
        &self,
        schema: &'a Value,
        seen: &mut HashSet<*const Value>,
        parts: &mut Vec<&'a Value>,
    ) {
        if seen.len() < MAX_PARTS && seen.insert(ptr::from_ref(schema)) {
            self.included(schema)
                .take(MAX_PARTS)
                .for_each(|included| self.follow(included, seen, parts));
            parts.push(schema);
        }
    }
}

/// The lists of `anyOf` and `oneOf`.
pub fn alternatives(schema: &Value) -> impl Iterator<Item = &Vec<Value>> {
    ["anyOf", "oneOf"].into_iter().filter_map(|keyword| schema[keyword].as_array())
}

pub fn property<'a>(object: &[&'a Value], name: &str) -> impl Iterator<Item = &'a Value> {
    object.iter().filter_map(move |part| part["properties"].get(name))
}

/// The schemas for all items of a list. After `prefixItems`, `items` is only for the rest.
pub fn items<'a>(list: &[&'a Value]) -> Vec<&'a Value> {
    let is_tuple = list.iter().any(|part| part.get("prefixItems").is_some());
    list.iter().filter(|_| !is_tuple).filter_map(|part| part.get("items")).collect()
}

pub fn required<'a>(object: &[&'a Value]) -> impl Iterator<Item = &'a str> {
    object.iter().filter_map(|part| part["required"].as_array()).flatten().filter_map(Value::as_str)
}

/// The schema that a reference names by `$id`, by a pointer or by an anchor.
fn resolve<'a>(root: &'a Value, reference: &str) -> Option<&'a Value> {
    let (id, fragment) = reference.split_once('#').unwrap_or((reference, ""));
    let has_id = |schema: &Value| {
        let before =
            schema["$id"].as_str().and_then(|own| own.trim_end_matches('#').strip_suffix(id));
        before
            .is_some_and(|before| before.is_empty() || before.ends_with('/') || id.starts_with('/'))
    };
    let resource = if id.is_empty() { root } else { find(root, &has_id)? };
    let fragment = percent_decode_str(fragment).decode_utf8().ok()?;
    if fragment.is_empty() || fragment.starts_with('/') {
        return resource.pointer(&fragment);
    }
    // Draft 7 writes an anchor as an `$id`.
    let id = format!("#{fragment}");
    find(resource, &|schema| schema["$anchor"] == *fragment || schema["$id"] == id)
}

fn find<'a>(value: &'a Value, is_it: &impl Fn(&Value) -> bool) -> Option<&'a Value> {
    match value {
        Value::Object(_) if is_it(value) => Some(value),
        Value::Object(members) => members.values().find_map(|member| find(member, is_it)),
        Value::Array(items) => items.iter().find_map(|item| find(item, is_it)),
        _ => None,
    }
}

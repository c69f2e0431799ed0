//! Finds names of fields that are mistyped.

use std::{collections::BTreeSet, ptr};

use serde_json::Value;

use super::{
    Fields,
    parts::{Document, alternatives, required},
};

/// Most names of fields that a refusal offers.
const OFFERED: usize = 30;

/// A step on the way to a value.
#[derive(Debug, Clone, Copy)]
pub enum PathStep<'a> {
    Member(&'a str),
    /// Into a list.
    Item,
}

impl Fields {
    /// Refuses a field, named as in queries, that the schema does not know. Where it names no
    /// fields, any may be.
    pub fn check_path(&self, field: &str) -> Result<(), String> {
        let document = Document::new(&self.schema);
        let object = possible(&document, vec![document.root]);
        if members(&object).contains(field) {
            return Ok(());
        }
        check_steps(&document, object, field.split('.'), field)
    }

    /// Refuses steps that lead to no field. Unlike in [`Self::check_path`], a dot is a part of a
    /// name, and a name never enters a list.
    pub fn check_exact_path(&self, steps: &[PathStep<'_>]) -> Result<(), String> {
        let document = Document::new(&self.schema);
        let mut place = in_place(&document, vec![document.root]);
        let mut names = Vec::new();
        for step in steps {
            let PathStep::Member(name) = *step else {
                place = in_place(&document, place.iter().flat_map(|part| items(part)).collect());
                continue;
            };

            let whose = names.last().map_or("it".to_owned(), |outer| format!("{outer:?}"));
            names.push(name);
            let is_list = place.iter().any(|part| items(part).next().is_some());
            if is_list && members(&place).is_empty() {
                return Err(format!("{whose} is a list, and has no field {name:?}"));
            }

            let Some(inner) = member(&place, name, &names.join("."), &whose)? else { break };
            place = in_place(&document, inner);
        }
        Ok(())
    }

    /// Refuses a pointer in `x-unit` that names no field of an enclosing object, or lacks its
    /// slash.
    pub fn check_units(&self) -> Result<(), String> {
        let document = Document::new(&self.schema);
        let mut seen = BTreeSet::new();
        let mut open = vec![("", document.root, Vec::<&Value>::new())];
        while let Some((name, schema, mut enclosing)) = open.pop() {
            let parts = possible(&document, vec![schema]);
            for unit in parts.iter().filter_map(|part| part["x-unit"].as_str()) {
                if !unit.starts_with('/') {
                    let is_text =
                        |field: &Value| field["type"] == "string" && field["format"].is_null();
                    let objects = possible(&document, enclosing.clone());
                    if unit != name
                        && objects.iter().any(|object| is_text(&object["properties"][unit]))
                    {
                        return Err(format!(
                            "x-unit of {name:?}: {unit:?} is a field, so write /{unit}"
                        ));
                    }
                    continue;
                }
                let steps: Vec<_> = unit
                    .split('/')
                    .skip(1)
                    .map(|step| step.replace("~1", "/").replace("~0", "~"))
                    .collect();
                check_steps(
                    &document,
                    possible(&document, enclosing.clone()),
                    steps.iter().map(String::as_str),
                    unit,
                )
                .map_err(|what| format!("x-unit of {name:?}: {what}"))?;
            }
            enclosing.push(schema);
            let inner =
                parts.into_iter().filter_map(|part| part["properties"].as_object()).flatten();
            let unseen = inner.filter(|(_, schema)| seen.insert(ptr::from_ref::<Value>(schema)));
            open.extend(unseen.map(|(name, schema)| (name.as_str(), schema, enclosing.clone())));
        }
        Ok(())
    }
}

fn check_steps<'a, 's>(
    document: &Document<'a>,
    mut object: Vec<&'a Value>,
    steps: impl Iterator<Item = &'s str>,
    field: &str,
) -> Result<(), String> {
    let mut whose = "it".to_owned();
    for name in steps {
        let Some(inner) = member(&object, name, field, &whose)? else { break };
        object = possible(document, inner);
        whose = format!("{name:?}");
    }
    Ok(())
}

/// Returns the schemas of an object's member, or `None` if the object may have any members. `field`
/// and `whose` name the member and the object in a refusal.
fn member<'a>(
    object: &[&'a Value],
    name: &str,
    field: &str,
    whose: &str,
) -> Result<Option<Vec<&'a Value>>, String> {
    let known = members(object);
    if known.is_empty() || object.iter().any(|part| part.get("patternProperties").is_some()) {
        return Ok(None);
    }
    if !known.contains(name) {
        let offered = known.into_iter().take(OFFERED).collect::<Vec<_>>().join(", ");
        return Err(format!("the schema has no field {field:?}; {whose} has {offered}"));
    }
    Ok(Some(object.iter().filter_map(|part| part["properties"].get(name)).collect()))
}

fn members<'a>(object: &[&'a Value]) -> BTreeSet<&'a str> {
    let named = object
        .iter()
        .filter_map(|part| part["properties"].as_object())
        .flat_map(|members| members.keys());
    named.map(String::as_str).chain(required(object)).collect()
}

/// All parts that may apply to a value of these schemas, or to its items.
fn possible<'a>(document: &Document<'a>, schemas: Vec<&'a Value>) -> Vec<&'a Value> {
    reachable(document, schemas, true)
}

/// All parts that may apply to a value of these schemas itself.
fn in_place<'a>(document: &Document<'a>, schemas: Vec<&'a Value>) -> Vec<&'a Value> {
    reachable(document, schemas, false)
}

fn reachable<'a>(
    document: &Document<'a>,
    mut open: Vec<&'a Value>,
    with_items: bool,
) -> Vec<&'a Value> {
    let mut all = Vec::new();
    let mut seen = BTreeSet::new();
    while let Some(part) = open.pop() {
        if !seen.insert(ptr::from_ref(part)) {
            continue;
        }

        all.push(part);
        open.extend(document.included(part));
        open.extend(alternatives(part).flatten());
        open.extend(["then", "else"].into_iter().filter_map(|keyword| part.get(keyword)));
        open.extend(
            part["dependentSchemas"].as_object().into_iter().flat_map(|schemas| schemas.values()),
        );
        if with_items {
            open.extend(items(part));
        }
    }
    all
}

/// The schemas that one part has for the items of a list.
fn items(part: &Value) -> impl Iterator<Item = &Value> {
    part["prefixItems"].as_array().into_iter().flatten().chain(part.get("items"))
}

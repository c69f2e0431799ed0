//! Finds names of fields that are mistyped.

use std::{collections::BTreeSet, ptr};

use serde_json::Value;

use super::{
    Fields,
    parts::{Document, alternatives, required},
};

/// Most names of fields that a refusal offers.
const OFFERED: usize = 30;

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
        let known = members(&object);
        if known.is_empty() || object.iter().any(|part| part.get("patternProperties").is_some()) {
            return Ok(());
        }
        if !known.contains(name) {
            let offered = known.into_iter().take(OFFERED).collect::<Vec<_>>().join(", ");
            return Err(format!("the schema has no field {field:?}; {whose} has {offered}"));
        }
        object = possible(
            document,
            object.iter().filter_map(|part| part["properties"].get(name)).collect(),
        );
        whose = format!("{name:?}");
    }
    Ok(())
}

fn members<'a>(object: &[&'a Value]) -> BTreeSet<&'a str> {
    let named = object
        .iter()
        .filter_map(|part| part["properties"].as_object())
        .flat_map(|members| members.keys());
    named.map(String::as_str).chain(required(object)).collect()
}

/// All parts that may apply to a value of these schemas, or to its items.
fn possible<'a>(document: &Document<'a>, mut open: Vec<&'a Value>) -> Vec<&'a Value> {
    let mut all = Vec::new();
    let mut seen = BTreeSet::new();
    while let Some(part) = open.pop() {
        if seen.insert(ptr::from_ref(part)) {
            all.push(part);
            open.extend(document.included(part));
            open.extend(
                alternatives(part)
                    .flatten()
                    .chain(part["prefixItems"].as_array().into_iter().flatten()),
            );
            open.extend(
                ["then", "else", "items"].into_iter().filter_map(|keyword| part.get(keyword)),
            );
            open.extend(
                part["dependentSchemas"]
                    .as_object()
                    .into_iter()
                    .flat_map(|schemas| schemas.values()),
            );
        }
    }
    all
}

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
    /// Refuses a field, named as in queries, that the schema does not know. Where it names no fields, any may be.
    pub fn check_path(&self, field: &str) -> Result<(), String> {
        let document = Document::new(&self.schema);
        let mut object = possible(&document, vec![document.root]);
        if members(&object).contains(field) {
            return Ok(());
        }
        let mut whose = "it".to_owned();
        for name in field.split('.') {
            let known = members(&object);
            if known.is_empty() || object.iter().any(|part| part.get("patternProperties").is_some()) {
                return Ok(());
            }
            if !known.contains(name) {
                let offered = known.into_iter().take(OFFERED).collect::<Vec<_>>().join(", ");
                return Err(format!("the schema has no field {field:?}; {whose} has {offered}"));
            }
            object = possible(&document, object.iter().filter_map(|part| part["properties"].get(name)).collect());
            whose = format!("{name:?}");
        }
        Ok(())
    }
}

fn members<'a>(object: &[&'a Value]) -> BTreeSet<&'a str> {
    let named = object.iter().filter_map(|part| part["properties"].as_object()).flat_map(|members| members.keys());
    named.map(String::as_str).chain(required(object)).collect()
}

/// All parts that may apply to a value of these schemas, or to its items.
fn possible<'a>(document: &Document<'a>, mut open: Vec<&'a Value>) -> Vec<&'a Value> {
    let (mut all, mut seen) = (Vec::new(), BTreeSet::new());
    while let Some(part) = open.pop() {
        if seen.insert(ptr::from_ref(part)) {
            all.push(part);
            open.extend(document.included(part));
            open.extend(alternatives(part).flatten().chain(part["prefixItems"].as_array().into_iter().flatten()));
            open.extend(["then", "else", "items"].into_iter().filter_map(|keyword| part.get(keyword)));
            open.extend(part["dependentSchemas"].as_object().into_iter().flat_map(|schemas| schemas.values()));
        }
    }
    all
}

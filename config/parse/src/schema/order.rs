//! The order in which the author of a schema wrote its fields. JSON objects have none, and programs
//! on the way to the ledger and back sort them. So an annotation keeps it.

use std::{collections::BTreeSet, fmt, ptr};

use serde::de::{DeserializeSeed, Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::Value;

use super::parts::{Document, required};

/// The annotation at the root of a schema, and in the `items` of its lists: the names of the
/// fields.
pub const ORDER: &str = "x-order";

/// Adds the order of its fields to a schema, unless it has one or needs none. `source` is the same
/// schema as its author wrote it. Rules before version 3 refuse the annotation.
pub fn with_order<'de, D: Deserializer<'de>>(schema: Value, source: D) -> Result<Value, D::Error> {
    let mut objects = Vec::new();
    Walk { value: &schema, objects: &mut objects }.deserialize(source)?;
    let as_written = |properties: &Value| {
        let found = objects.iter().find(|(object, _)| ptr::eq(*object, properties));
        found.map(|(_, names)| names.clone()).unwrap_or_default()
    };
    let document = Document::new(&schema);
    let fields = sorted(&schema["properties"]);
    let mut ordered = schema.clone();
    for list in fields.iter().map(|name| Some(name.as_str())).chain([None]) {
        let object = document.object(list);
        let written = names(&object, as_written);
        let target = match list {
            Some(_) if object.iter().any(|part| part.get(ORDER).is_some()) => None,
            Some(list) => ordered["properties"][list].get_mut("items"),
            None => Some(&mut ordered),
        };
        if let Some(members) =
            target.and_then(Value::as_object_mut).filter(|_| written != names(&object, sorted))
        {
            members.entry(ORDER).or_insert(written.into());
        }
    }
    Ok(ordered)
}

/// The names of the members of an object, each once. `of` gives those of one `properties`.
pub fn names(object: &[&Value], of: impl Fn(&Value) -> Vec<String>) -> Vec<String> {
    let mut seen = BTreeSet::new();
    let all = object
        .iter()
        .flat_map(|part| of(&part["properties"]))
        .chain(required(object).map(Into::into));
    all.filter(|name| seen.insert(name.clone())).collect()
}

pub fn sorted(properties: &Value) -> Vec<String> {
    properties.as_object().into_iter().flat_map(|members| members.keys().cloned()).collect()
}

/// Goes through a value and its source side by side, and gathers the names of each object as the
/// source has them.
struct Walk<'a, 'b> {
    value: &'a Value,
    objects: &'b mut Vec<(&'a Value, Vec<String>)>,
}

impl<'de> DeserializeSeed<'de> for Walk<'_, '_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, source: D) -> Result<(), D::Error> {
        match self.value {
            Value::Object(_) | Value::Array(_) => source.deserialize_any(self),
            _ => source.deserialize_ignored_any(IgnoredAny).map(drop),
        }
    }
}

impl<'de> Visitor<'de> for Walk<'_, '_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the same schema")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        let mut at = 0;
        while items
            .next_element_seed(Walk { value: &self.value[at], objects: self.objects })?
            .is_some()
        {
            at += 1;
        }
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<(), A::Error> {
        let mut names = Vec::new();
        while let Some(name) = members.next_key::<Value>()? {
            // In YAML, a name may be a number.
            let name = name.as_str().map_or_else(|| name.to_string(), Into::into);
            members.next_value_seed(Walk { value: &self.value[&name], objects: self.objects })?;
            names.push(name);
        }
        self.objects.push((self.value, names));
        Ok(())
    }
}

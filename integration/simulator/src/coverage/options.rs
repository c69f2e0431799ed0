//! All operations and options of the ledger, read from its JSON Schemas. So nobody has to remember
//! to list a new one.
//!
//! An option is named after its Rust type: `Change.set_vote`, `Step.match`, `Standing = revoked`.
//! The forms of a policy are told apart by their fields: `Policy{at_least, of}.of`. An option is
//! used if it is not null, false or empty.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::LazyLock,
};

use minidlt_protocol::{genesis::TypeDefinition, registry::Book, transaction::Operation};
use schemars::{JsonSchema, SchemaGenerator};
use serde_json::Value;

use crate::history::listed;

pub static CATALOGUE: LazyLock<Catalogue> =
    LazyLock::new(Catalogue::of::<(Operation, TypeDefinition, Book)>);

#[derive(Default)]
pub struct Catalogue {
    pub options: BTreeSet<String>,
    definitions: BTreeMap<String, Shape>,
}

/// What a schema says about options.
#[derive(Default)]
struct Shape {
    reference: Option<String>,
    alternatives: Vec<Shape>,
    /// Of a list or a map.
    items: Option<Box<Shape>>,
    fields: BTreeMap<String, Field>,
    /// The name of the option for each.
    constants: BTreeMap<String, String>,
}

struct Field {
    option: String,
    is_required: bool,
    shape: Shape,
}

fn list<'a>(schema: &'a Value, keyword: &str) -> impl Iterator<Item = &'a Value> + use<'a> {
    schema[keyword].as_array().into_iter().flatten()
}

fn is_used(value: &Value) -> bool {
    !matches!(value, Value::Null | Value::Bool(false))
        && value.as_array().is_none_or(|items| !items.is_empty())
}

impl Catalogue {
    fn of<T: JsonSchema>() -> Self {
        let mut generator = SchemaGenerator::default();
        generator.subschema_for::<T>();
        let mut catalogue = Self::default();
        for (name, schema) in generator.definitions() {
            let shape = catalogue.read(name, schema);
            catalogue.definitions.insert(name.clone(), shape);
        }
        catalogue
    }

    fn read(&mut self, name: &str, schema: &Value) -> Shape {
        let reference = schema["$ref"].as_str().and_then(|path| path.rsplit('/').next());
        let mut shape = Shape { reference: reference.map(String::from), ..Shape::default() };
        for alternative in
            ["oneOf", "anyOf", "allOf"].into_iter().flat_map(|keyword| list(schema, keyword))
        {
            let required: Vec<_> =
                list(alternative, "required").filter_map(Value::as_str).collect();
            let form = if required.len() > 1 {
                format!("{name}{{{}}}", listed(required))
            } else {
                name.into()
            };
            shape.alternatives.push(self.read(&form, alternative));
        }
        let items = schema
            .get("items")
            .or(schema.get("additionalProperties"))
            .filter(|items| items.is_object());
        shape.items = items.map(|items| self.read(name, items).into());
        for (field, inner) in schema["properties"].as_object().into_iter().flatten() {
            let option = format!("{name}.{field}");
            let is_required = list(schema, "required").any(|required| required == field);
            self.options.insert(option.clone());
            shape.fields.insert(
                field.clone(),
                Field { shape: self.read(&option, inner), option, is_required },
            );
        }
        for constant in list(schema, "enum").chain(schema.get("const")).filter_map(Value::as_str) {
            let option = format!("{name} = {constant}");
            self.options.insert(option.clone());
            shape.constants.insert(constant.into(), option);
        }
        shape
    }

    /// Adds the options that the JSON of a `T` uses.
    pub fn find<'a, T: JsonSchema>(&'a self, value: &Value, used: &mut BTreeSet<&'a str>) {
        self.walk(&self.definitions[&*T::schema_name()], value, used);
    }

    fn walk<'a>(&'a self, shape: &'a Shape, value: &Value, used: &mut BTreeSet<&'a str>) {
        if let Some(name) = &shape.reference {
            self.walk(&self.definitions[name], value, used);
        }
        for alternative in shape.alternatives.iter().filter(|alternative| alternative.fits(value)) {
            self.walk(alternative, value, used);
        }
        match (value, &shape.items) {
            (Value::String(text), _) => used.extend(shape.constants.get(text).map(String::as_str)),
            (Value::Array(items), Some(inner)) => {
                items.iter().for_each(|item| self.walk(inner, item, used))
            }
            (Value::Object(map), Some(inner)) => {
                map.values().for_each(|item| self.walk(inner, item, used))
            }
            _ => {}
        }
        for (name, field) in &shape.fields {
            if let Some(member) = value.get(name).filter(|member| is_used(member)) {
                used.insert(&field.option);
                self.walk(&field.shape, member, used);
            }
        }
    }
}

impl Shape {
    fn fits(&self, value: &Value) -> bool {
        let Some(members) = value.as_object().filter(|_| !self.fields.is_empty()) else {
            return true;
        };
        members.keys().all(|name| self.fields.contains_key(name))
            && self
                .fields
                .iter()
                .all(|(name, field)| !field.is_required || members.contains_key(name))
    }
}

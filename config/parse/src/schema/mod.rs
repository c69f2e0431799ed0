//! The fields that a JSON Schema gives to records, as far as tables need them. The records are
//! checked elsewhere, so what is not understood here only leaves a field without a type.

mod order;
mod parts;
mod paths;
mod shape;

use std::{
    collections::{BTreeMap, BTreeSet},
    slice,
    sync::Arc,
};

use serde_json::Value;

pub use self::{
    order::with_order,
    paths::PathStep,
    shape::{Moment, Shape, Type},
};
use self::{
    order::{ORDER, sorted},
    parts::{Document, items, property, required},
    shape::Shapes,
};

/// A member of an object.
#[derive(Debug, Clone, Default)]
pub struct Field {
    pub name: String,
    pub title: Option<String>,
    pub is_required: bool,
    pub shape: Shape,
    /// The shape of its items, if it is a list.
    pub item: Shape,
}

/// The fields of a record type, in its author's order.
#[derive(Debug, Clone, Default)]
pub struct Fields {
    schema: Arc<Value>,
    /// The list whose items have these fields. `None` for those of the record.
    items_of: Option<String>,
    list: Vec<Field>,
}

impl Fields {
    pub fn of(schema: &Value) -> Self {
        Self::new(Arc::new(schema.clone()), None)
    }

    /// The fields of the items of a top-level list. There are none unless these are objects.
    pub fn items(&self, list: &str) -> Self {
        Self::new(self.schema.clone(), Some(list))
    }

    fn new(schema: Arc<Value>, items_of: Option<&str>) -> Self {
        let document = Document::new(&schema);
        let object = document.object(items_of);
        let mut list = members(&document, &object);
        let order = object
            .iter()
            .rev()
            .find_map(|part| part[ORDER].as_array())
            .map(Vec::as_slice)
            .unwrap_or_default();
        let order: BTreeMap<_, _> =
            order.iter().enumerate().rev().map(|(at, name)| (name.as_str(), at)).collect();
        list.sort_by_cached_key(|field| {
            order.get(&Some(field.name.as_str())).copied().unwrap_or(usize::MAX)
        });
        Self { schema: schema.clone(), items_of: items_of.map(Into::into), list }
    }

    /// Whether a record may have only these fields.
    pub fn is_closed(&self) -> bool {
        self.schema["additionalProperties"] == false
            || self.schema["unevaluatedProperties"] == false
    }

    /// The columns of the type.
    pub fn names(&self) -> Vec<String> {
        self.list.iter().map(|field| field.name.clone()).collect()
    }

    /// The field with this name. One that the schema lacks can have any value.
    pub fn get(&self, name: &str) -> Field {
        let found = self.list.iter().find(|field| field.name == name).cloned();
        found.unwrap_or_else(|| Field { name: name.into(), ..Field::default() })
    }

    /// These fields are replaced by their hashes. The schema speaks of those, so it has no say
    /// about an empty cell.
    pub fn hide(&mut self, names: &[String]) {
        for field in self.list.iter_mut().filter(|field| names.contains(&field.name)) {
            field.shape.takes_empty_text = true;
        }
    }

    /// The members of the object at a path of names. The empty path is the record.
    pub fn within(&self, path: &[String]) -> Vec<Field> {
        if path.is_empty() {
            return self.list.clone();
        }
        let document = Document::new(&self.schema);
        let object = path.iter().fold(document.object(self.items_of.as_deref()), |object, name| {
            document.described(property(&object, name))
        });
        members(&document, &object)
    }
}

/// The members that the parts of an object's schema name. No table can have a column without a
/// name.
fn members<'a>(document: &Document<'a>, object: &[&'a Value]) -> Vec<Field> {
    let required: BTreeSet<&str> = required(object).collect();
    let mut shapes = Shapes::new(document);
    let mut member = |name: &str| {
        let own: Vec<&Value> = property(object, name).collect();
        let described = document.described(own.iter().copied());
        let title = document
            .parts(own.iter().copied())
            .into_iter()
            .rev()
            .find_map(|part| part.get("title"));
        let title = title.filter(|title| document.may_copy(slice::from_ref(title)));
        Field {
            name: name.into(),
            title: title.and_then(Value::as_str).map(Into::into),
            is_required: required.contains(&name),
            shape: shapes.of(&own),
            item: shapes.of(&items(&described)),
        }
    };
    order::names(object, sorted)
        .iter()
        .filter(|name| !name.trim().is_empty())
        .map(|name| member(name))
        .collect()
}

#[cfg(test)]
mod tests;

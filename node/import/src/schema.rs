//! What a record type's schema says about the columns of a table.

use std::{
    collections::BTreeSet,
    ops::{Deref, DerefMut},
};

use minidlt_client_core::type_fields::TypeFields;
use minidlt_parse::schema;
pub use minidlt_parse::schema::{Field, Moment, Shape, Type, with_order};
use serde_json::Value;

/// The fields of a record type. Adds [`Self::assign`], which needs the reader of cells, to
/// [`schema::Fields`].
#[derive(Debug, Clone, Default)]
pub struct Fields {
    fields: schema::Fields,
    pub(crate) key: Vec<String>,
    lines: Option<String>,
    /// The paths of the fields that name holders, without positions in lists.
    pub(crate) holders: Vec<Vec<String>>,
    /// Whether each row is a record, even if its columns fit the items of a list.
    pub(crate) is_flat: bool,
    /// Whether the schema says that records may have fields that it does not name.
    invites_others: bool,
    /// The top-level fields that the type names outside its schema.
    named: BTreeSet<String>,
}

impl From<TypeFields> for Fields {
    fn from(TypeFields { schema, key, holder_pointers, mut named }: TypeFields) -> Self {
        let fields = Self::of(&schema);

        // A move for each item of a list names the fields of the item, which are not the record's.
        for name in fields.lists().flat_map(|(_, items)| items.names()) {
            named.remove(&name);
        }

        let holders = holder_pointers.iter().map(String::as_str);
        Self { named, ..fields }.with_key(key).with_holders(holders)
    }
}

impl Fields {
    pub fn of(schema: &Value) -> Self {
        let keywords = ["additionalProperties", "unevaluatedProperties", "patternProperties"];
        let invites_others =
            keywords.iter().any(|keyword| schema.get(keyword).is_some_and(|rule| *rule != false));
        Self { fields: schema::Fields::of(schema), invites_others, ..Self::default() }
    }

    /// Whether the type expects a top-level field of this name.
    pub fn expects(&self, name: &str) -> bool {
        let listed = self.names();
        if self.invites_others || listed.is_empty() {
            return true;
        }
        listed.iter().chain(&self.key).chain(&self.named).any(|field| field == name)
    }

    pub(crate) fn without_lines(self) -> Self {
        Self { is_flat: true, ..self }
    }

    /// With the type's key, a table that is read may have a row for each line of a record.
    pub fn with_key(self, key: Vec<String>) -> Self {
        Self { key, ..self }
    }

    /// With the JSON pointers of a private type's holders, no heading finds their fields by a title.
    pub fn with_holders<'a>(self, pointers: impl IntoIterator<Item = &'a str>) -> Self {
        let mut holders = Vec::new();
        for pointer in pointers {
            let steps = pointer.split('/').skip(1);
            let names = steps.enumerate().filter(|(at, step)| *at == 0 || !is_position(step));
            let path = names.map(|(_, name)| name.replace("~1", "/").replace("~0", "~"));
            holders.push(path.collect());
        }
        Self { holders, ..self }
    }

    /// Tables are written with a row for each item of this list. The empty name means the only list
    /// of objects.
    pub fn with_lines(self, list: &str) -> Result<Self, String> {
        let all: Vec<_> = self.lists().map(|(field, _)| field.name).collect();
        match all.iter().filter(|name| list.is_empty() || *name == list).collect::<Vec<_>>()[..] {
            [only] => Ok(Self { lines: Some(only.clone()), ..self }),
            _ if all.is_empty() => {
                Err("--lines: the type has no list of objects; omit the flag".into())
            }
            _ => {
                Err(format!("--lines: name one of the type's lists of objects: {}", all.join(", ")))
            }
        }
    }

    pub fn lines(&self) -> Option<&str> {
        self.lines.as_deref()
    }

    /// The top-level lists of objects, each with the fields of its items.
    pub(crate) fn lists(&self) -> impl Iterator<Item = (Field, schema::Fields)> {
        self.within(&[])
            .into_iter()
            .filter(|field| field.shape.types.contains(&Type::List))
            .filter_map(|field| {
                let items = self.items(&field.name);
                (!items.names().is_empty()).then_some((field, items))
            })
    }
}

fn is_position(step: &str) -> bool {
    step.parse::<usize>().is_ok()
}

impl Deref for Fields {
    type Target = schema::Fields;

    fn deref(&self) -> &Self::Target {
        &self.fields
    }
}

impl DerefMut for Fields {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.fields
    }
}

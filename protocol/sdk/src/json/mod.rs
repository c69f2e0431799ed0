//! Reading and writing JSON (RFC 8259). Numbers are kept as they are written, so nothing is
//! rounded.

mod convert;
mod number;
mod read;
mod write;

use alloc::{string::String, vec::Vec};

#[doc(hidden)]
pub use convert::{field_name, in_order};
pub use number::Number;
pub(crate) use number::{scaled, text_of_units};
#[doc(hidden)]
pub use read::taken;
pub use read::{read, FromJson, Reader};
pub(crate) use write::text_of;
#[doc(hidden)]
pub use write::write_name;
pub use write::ToJson;

use crate::failure::Result;

/// A JSON value.
#[derive(Debug, Clone, PartialEq)]
pub enum Json {
    /// `null`
    Null,
    /// `true`, `false`
    Bool(bool),
    /// A number, as it is written.
    Number(Number),
    /// A text.
    Text(String),
    /// `[…]`
    List(Vec<Json>),
    /// `{…}`
    Object(Object),
}

impl Json {
    /// Parses any JSON value. A repeated name in an object is an error, because it would be
    /// ambiguous.
    pub fn read(text: &str) -> Result<Self> {
        read(text)
    }

    /// The value as JSON text.
    pub fn write(&self) -> String {
        text_of(self)
    }

    /// Converts the value to another type.
    pub fn to<T: FromJson>(&self) -> Result<T> {
        read(&self.write())
    }
}

/// The fields of an object, ordered by name.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Object(Vec<(String, Json)>);

impl Object {
    /// Sets the value of a name, and returns the former value, if there was one.
    pub fn insert(&mut self, name: String, value: Json) -> Option<Json> {
        let place = match self.0.last() {
            Some((last, _)) if *last >= name => {
                self.0.binary_search_by(|(found, _)| found.as_str().cmp(&name))
            }
            // The ledger writes names in order, so most are simply appended.
            _ => Err(self.0.len()),
        };
        match place {
            Ok(at) => Some(core::mem::replace(&mut self.0[at].1, value)),
            Err(at) => {
                self.0.insert(at, (name, value));
                None
            }
        }
    }

    /// The value of a name.
    pub fn get(&self, name: &str) -> Option<&Json> {
        self.0.iter().find(|(found, _)| found == name).map(|(_, value)| value)
    }

    /// Names and values, in the order of the names.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &Json)> {
        self.0.iter().map(|(name, value)| (name.as_str(), value))
    }
}

impl IntoIterator for Object {
    type Item = (String, Json);
    type IntoIter = alloc::vec::IntoIter<(String, Json)>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter()
    }
}

impl Json {
    /// Makes an object of these fields.
    pub fn object<'a>(fields: impl IntoIterator<Item = (&'a str, Json)>) -> Self {
        let mut object = Object::default();
        for (name, value) in fields {
            object.insert(String::from(name), value);
        }
        Self::Object(object)
    }
}

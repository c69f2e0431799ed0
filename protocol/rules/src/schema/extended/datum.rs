//! A JSON value as JSON Schema sees it: 1 equals 1.0, and members have no order. All values have an
//! order, so lists of them can be searched and sorted without hashes.

use std::{borrow::Cow, fmt, ptr};

use serde_json::{Number, Value};

use super::decimal::Decimal;
pub(super) use crate::detail::pointer;
use minidlt_core::codec::{Cursor, Item, clip};

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Datum<'a> {
    Null,
    Boolean(bool),
    Number(Decimal),
    Text(Cow<'a, str>),
    List(Vec<Self>),
    /// Sorted by name. Names are data, too, because `propertyNames` checks them.
    Object(Vec<(Self, Self)>),
}

impl From<Value> for Datum<'static> {
    fn from(value: Value) -> Self {
        match value {
            Value::Null => Self::Null,
            Value::Bool(boolean) => Self::Boolean(boolean),
            Value::Number(number) => Self::Number(Decimal::from(&number)),
            Value::String(text) => Self::Text(text.into()),
            Value::Array(items) => Self::List(items.into_iter().map(Self::from).collect()),
            Value::Object(members) => {
                let mut members: Vec<_> = members
                    .into_iter()
                    .map(|(name, one)| (Self::Text(name.into()), one.into()))
                    .collect();
                members.sort_unstable();
                Self::Object(members)
            }
        }
    }
}

impl<'a> Datum<'a> {
    /// Reads the next value, and borrows its texts.
    pub fn read(cursor: &mut Cursor<'a>) -> Self {
        let number = |number: Number| Self::Number(Decimal::from(&number));
        let item = cursor.item();
        cursor.step();
        match item {
            Item::Null | Item::Bytes(_) => Self::Null,
            Item::Bool(boolean) => Self::Boolean(boolean),
            Item::Unsigned(whole) => number(whole.into()),
            Item::Negative(whole) => number(whole.into()),
            Item::Single(float) => Number::from_f64(float.into()).map_or(Self::Null, number),
            Item::Double(float) => Number::from_f64(float).map_or(Self::Null, number),
            Item::Text(text) => Self::Text(text.into()),
            Item::Array(length) => Self::List((0..length).map(|_| Self::read(cursor)).collect()),
            Item::Map(length) => {
                let mut members: Vec<_> =
                    (0..length).map(|_| (Self::read(cursor), Self::read(cursor))).collect();
                members.sort_unstable_by(|(name, _), (other, _)| name.text().cmp(other.text()));
                Self::Object(members)
            }
        }
    }

    /// The name of its type in a schema.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Null => "null",
            Self::Boolean(_) => "boolean",
            Self::Number(_) => "number",
            Self::Text(_) => "string",
            Self::List(_) => "array",
            Self::Object(_) => "object",
        }
    }

    /// Empty unless it is text.
    pub fn text(&self) -> &str {
        if let Self::Text(text) = self { text } else { "" }
    }

    /// Empty unless it is a list.
    pub fn items(&self) -> &[Self] {
        if let Self::List(items) = self { items } else { &[] }
    }

    /// Empty unless it is an object.
    pub fn members(&self) -> &[(Self, Self)] {
        if let Self::Object(members) = self { members } else { &[] }
    }

    pub fn has(&self, name: &str) -> bool {
        self.members().binary_search_by(|(one, _)| one.text().cmp(name)).is_ok()
    }

    /// Tells it from all other values of its record, also from equal ones.
    pub fn address(&self) -> usize {
        ptr::from_ref(self).addr()
    }

    /// The JSON pointer to a value or a name inside it, and whether it is a name.
    pub fn find(&self, wanted: &Self) -> Option<(String, bool)> {
        if ptr::eq(self, wanted) {
            return Some((String::new(), false));
        }
        let below =
            |step: &str, (rest, is_name): (String, bool)| (pointer("", step) + &rest, is_name);
        let mut items = self.items().iter().enumerate();
        items
            .find_map(|(at, item)| item.find(wanted).map(|found| below(&at.to_string(), found)))
            .or_else(|| {
                self.members().iter().find_map(|(name, member)| {
                    let found = if ptr::eq(name, wanted) {
                        Some((String::new(), true))
                    } else {
                        member.find(wanted)
                    };
                    found.map(|found| below(name.text(), found))
                })
            })
    }
}

/// Short, for messages.
impl fmt::Display for Datum<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Null => f.write_str("null"),
            Self::Boolean(boolean) => boolean.fmt(f),
            Self::Number(number) => number.fmt(f),
            Self::Text(text) => write!(f, "'{}'", clip(text)),
            Self::List(_) => f.write_str("[…]"),
            Self::Object(_) => f.write_str("{…}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use minidlt_core::content::Content;
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    proptest! {
        #[test]
        fn datum_is_the_same_in_place_and_decoded(double: f64, single: f32, whole: i64, text: String) {
            let value = json!({
                "z": [double, single, 0.5, whole, u64::MAX, null, []],
                text.clone(): {"a": true, "b": text},
            });
            let content = Content::from_json(&value);
            let in_place = Datum::read(&mut content.in_place().unwrap().cursor());
            prop_assert_eq!(in_place, Datum::from(content.to_json().unwrap()));
        }
    }
}

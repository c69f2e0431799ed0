//! Conversion between JSON and the types of a contract.

use alloc::{borrow::Cow, collections::BTreeMap, format, string::String, vec::Vec};

use super::{
    number::{scaled, text_of_units},
    read::within,
    write::{write_fields, write_list, write_string},
    FromJson, Reader, ToJson,
};
use crate::failure::Result;

/// Reads an object into one `Option` for each field, and keeps the first unknown name.
#[doc(hidden)]
#[macro_export]
macro_rules! fields {
    ($reader:ident, $read:ident, $unknown:ident, $($field:ident: $type:ty),*) => {
        #[allow(non_snake_case)]
        #[derive(Default)]
        struct Fields {
            $($field: Option<$type>),*
        }
        let (mut $read, mut $unknown) = (Fields::default(), None);
        $reader.object()?;
        while let Some(name) = $reader.name()? {
            match &*name {
                $(name if name == $crate::json::field_name(stringify!($field)) => {
                    $reader.field(name, &mut $read.$field)?
                })*
                other => $reader.unknown(other, &mut $unknown)?,
            }
        }
    };
}

/// Defines structs that are read from and written as JSON objects.
///
/// A missing field is an error, unless it is an `Option`. An unknown field is an error, too. If
/// there are several errors, the first wrong value is reported, then the first missing field, then
/// the first unknown one. Write a name that is a keyword of Rust as `r#type`.
#[macro_export]
macro_rules! object {
    ($(
        $(#[$meta:meta])*
        $visible:vis struct $name:ident {
            $($(#[$field_meta:meta])* $field_visible:vis $field:ident: $type:ty),* $(,)?
        }
    )+) => {$(
        $(#[$meta])*
        #[allow(non_snake_case)]
        $visible struct $name {
            $($(#[$field_meta])* $field_visible $field: $type),*
        }

        impl $crate::json::FromJson for $name {
            fn read_json(reader: &mut $crate::json::Reader<'_>) -> $crate::failure::Result<Self> {
                $crate::fields!(reader, read, unknown, $($field: $type),*);
                let read = Self {
                    $($field: $crate::json::taken($crate::json::field_name(stringify!($field)), read.$field)?),*
                };
                match unknown {
                    None => Ok(read),
                    Some(name) => $crate::fail!("there is no field {}", name),
                }
            }
        }

        impl $crate::json::ToJson for $name {
            fn write_json(&self, text: &mut $crate::alloc::string::String) {
                const NAMES: &[&str] = &$crate::json::in_order([$(stringify!($field)),*]);
                let mut before = '{';
                for name in NAMES {
                    $crate::json::write_name(before, $crate::json::field_name(name), text);
                    match *name {
                        $(stringify!($field) => $crate::json::ToJson::write_json(&self.$field, text),)*
                        _ => {}
                    }
                    before = ',';
                }
                text.push_str(if before == '{' { "{}" } else { "}" });
            }
        }
    )+};
}

/// Sorts names by their bytes. The compiler does this, so it costs no fuel.
#[doc(hidden)]
pub const fn in_order<const N: usize>(mut names: [&str; N]) -> [&str; N] {
    let mut sorted = 1;
    while sorted < N {
        let mut at = sorted;
        while at > 0 && is_before(names[at].as_bytes(), names[at - 1].as_bytes()) {
            let name = names[at];
            names[at] = names[at - 1];
            names[at - 1] = name;
            at -= 1;
        }
        sorted += 1;
    }
    names
}

const fn is_before(one: &[u8], other: &[u8]) -> bool {
    let mut a = begin_of(one);
    let mut b = begin_of(other);
    while a < one.len() && b < other.len() && one[a] == other[b] {
        a += 1;
        b += 1;
    }
    b < other.len() && (a == one.len() || one[a] < other[b])
}

/// The position after `r#`, if the name begins with it.
const fn begin_of(name: &[u8]) -> usize {
    if name.len() > 2 && name[1] == b'#' {
        2
    } else {
        0
    }
}

/// The name of a field in JSON.
#[doc(hidden)]
pub fn field_name(name: &str) -> &str {
    name.strip_prefix("r#").unwrap_or(name)
}

impl FromJson for () {
    fn read_json(reader: &mut Reader<'_>) -> Result<Self> {
        if reader.null() {
            Ok(())
        } else {
            Err(reader.expected("null"))
        }
    }
}

impl ToJson for () {
    fn write_json(&self, text: &mut String) {
        text.push_str("null");
    }
}

impl FromJson for bool {
    fn read_json(reader: &mut Reader<'_>) -> Result<Self> {
        reader.truth()
    }
}

impl ToJson for bool {
    fn write_json(&self, text: &mut String) {
        text.push_str(if *self { "true" } else { "false" });
    }
}

impl FromJson for String {
    fn read_json(reader: &mut Reader<'_>) -> Result<Self> {
        reader.text().map(Cow::into_owned)
    }
}

impl ToJson for String {
    fn write_json(&self, text: &mut String) {
        write_string(self, text);
    }
}

impl ToJson for str {
    fn write_json(&self, text: &mut String) {
        write_string(self, text);
    }
}

impl<T: ToJson + ?Sized> ToJson for &T {
    fn write_json(&self, text: &mut String) {
        (**self).write_json(text);
    }
}

impl<T: FromJson> FromJson for Option<T> {
    fn read_json(reader: &mut Reader<'_>) -> Result<Self> {
        if reader.null() {
            Ok(None)
        } else {
            T::read_json(reader).map(Some)
        }
    }

    fn missing() -> Option<Self> {
        Some(None)
    }
}

impl<T: ToJson> ToJson for Option<T> {
    fn write_json(&self, text: &mut String) {
        match self {
            Some(value) => value.write_json(text),
            None => text.push_str("null"),
        }
    }
}

impl<T: FromJson> FromJson for Vec<T> {
    fn read_json(reader: &mut Reader<'_>) -> Result<Self> {
        let mut list = Self::new();
        reader.list()?;
        while reader.element()? {
            let value = T::read_json(reader);
            list.push(value.map_err(|failure| within(&format!("[{}]", list.len()), &failure))?);
        }
        Ok(list)
    }
}

impl<T: ToJson> ToJson for Vec<T> {
    fn write_json(&self, text: &mut String) {
        write_list(self, text);
    }
}

/// A list with two values.
impl<A: FromJson, B: FromJson> FromJson for (A, B) {
    fn read_json(reader: &mut Reader<'_>) -> Result<Self> {
        reader.list()?;
        let first = if reader.element()? { Some(A::read_json(reader)?) } else { None };
        let second =
            if first.is_some() && reader.element()? { Some(B::read_json(reader)?) } else { None };
        match (first, second) {
            (Some(first), Some(second)) if !reader.element()? => Ok((first, second)),
            _ => Err("a list of two was expected".into()),
        }
    }
}

impl<A: ToJson, B: ToJson> ToJson for (A, B) {
    fn write_json(&self, text: &mut String) {
        write_list::<&dyn ToJson>(&[&self.0, &self.1], text);
    }
}

impl<T: FromJson> FromJson for BTreeMap<String, T> {
    fn read_json(reader: &mut Reader<'_>) -> Result<Self> {
        let mut map = Self::new();
        reader.object()?;
        while let Some(name) = reader.name()? {
            let mut value = map.remove(&*name);
            reader.field(&name, &mut value)?;
            map.extend(value.map(|value| (name.into_owned(), value)));
        }
        Ok(map)
    }
}

impl<T: ToJson> ToJson for BTreeMap<String, T> {
    fn write_json(&self, text: &mut String) {
        write_fields(self.iter().map(|(name, value)| (name.as_str(), value)), text);
    }
}

/// Integers of up to 64 bits are JSON numbers. A number such as `7.0` is accepted, too.
macro_rules! integers {
    ($($integer:ty),+) => {$(
        impl FromJson for $integer {
            fn read_json(reader: &mut Reader<'_>) -> Result<Self> {
                let whole = scaled(reader.number()?, 0).and_then(|whole| <$integer>::try_from(whole).ok());
                let wrong = || format!("a whole number of {} to {} was expected", <$integer>::MIN, <$integer>::MAX);
                whole.ok_or_else(|| wrong().into())
            }
        }

        impl ToJson for $integer {
            fn write_json(&self, text: &mut String) {
                text.push_str(&text_of_units(i128::from(*self), 0));
            }
        }
    )+};
}

integers!(u8, u16, u32, u64, i32, i64);

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        amount::Amount,
        json,
        json::{text_of, Json},
    };

    object! {
        /// One field of each kind.
        #[derive(Debug, PartialEq)]
        struct Order {
            ISIN: String,
            volume: u64,
            r#type: Option<String>,
            parts: Vec<Part>,
        }

        #[derive(Debug, PartialEq)]
        struct Part { of: i64 }
    }

    fn read(text: &str) -> Result<Order> {
        json::read(text)
    }

    #[test]
    fn json_objects_are_read_and_written_as_structs() {
        let order = Order {
            ISIN: "US5949181045".into(),
            volume: 9200,
            r#type: None,
            parts: vec![Part { of: -1 }, Part { of: 2 }],
        };
        let text =
            r#"{"ISIN":"US5949181045","parts":[{"of":-1},{"of":2}],"type":null,"volume":9200}"#;
        assert_eq!(order.to_json().write(), text);
        assert_eq!(text_of(&order), text);
        assert_eq!(read(text).unwrap(), order);
        assert_eq!(
            read(&text.replace(r#""type":null,"#, "").replace("9200", "9200.0")).unwrap(),
            order
        );
    }

    #[test]
    fn json_from_all_types_can_be_read_again() {
        fn check(value: impl ToJson) {
            assert_eq!(text_of(&value), value.to_json().write());
        }
        check((None::<u8>, Some("\u{1}\"ü")));
        check(vec![i64::MIN, 0, 7]);
        check(Vec::<bool>::new());
        check(((), true));
        check(Amount::<2>::from_units(-5));
        check(BTreeMap::from([("b".to_string(), vec![Part { of: 1 }]), ("a".to_string(), vec![])]));
        check(Json::read(r#"{"a":[1,{}],"b":{"c":[]}}"#).unwrap());
    }

    #[test]
    fn json_errors_name_the_field() {
        let good = r#"{"ISIN":"US5949181045","volume":9200,"parts":[{"of":1}]}"#;
        let cases = [
            ("\"volume\"", "\"volumes\"", "volume is missing"),
            ("\"ISIN\"", "\"note\":1,\"ISIN\"", "there is no field note"),
            ("9200", "-1", "volume: a whole number of 0 to 18446744073709551615 was expected"),
            ("9200", "1.5", "volume: a whole number of 0 to 18446744073709551615 was expected"),
            (
                "9200",
                "18446744073709551616",
                "volume: a whole number of 0 to 18446744073709551615 was expected",
            ),
            ("9200", "\"9200\"", "volume: a number was expected, not a text"),
            ("\"of\":1", "\"of\":[]", "parts: [0]: of: a number was expected, not a list"),
            (good, "[]", "an object was expected, not a list"),
        ];
        for (from, to, reason) in cases {
            assert_eq!(read(&good.replace(from, to)).unwrap_err().reason(), reason);
        }
    }
}

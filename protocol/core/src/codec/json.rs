//! JSON in CBOR, used where it lies. Decoded, a map with one member takes 100 times its bytes and
//! more, and the author of a record decides how many it has.

use serde::{
    Serialize, Serializer,
    ser::{Error as _, SerializeMap as _, SerializeSeq as _},
};

use super::{
    CodecError, Profile, check_size,
    cursor::Cursor,
    reader::{Item, ReadError, Reader},
    scan, shape,
};

/// One item of scanned CBOR. It serialises like the value that [`super::to_json`] makes of it.
#[derive(Clone, Copy)]
pub struct Json<'a>(&'a [u8]);

impl<'a> Json<'a> {
    /// Scans CBOR of [`Profile::Json`].
    pub fn of(bytes: &'a [u8], limit: usize) -> Result<Self, CodecError> {
        check_size(bytes, limit)?;
        scan(bytes, Profile::Json)?;
        Ok(Self(bytes))
    }

    pub(crate) fn scanned(bytes: &'a [u8]) -> Self {
        Self(bytes)
    }

    pub fn decode(self) -> Result<serde_json::Value, CodecError> {
        super::decodings::add_if_content(self.0);
        super::reader::read(self.0).map_err(shape)
    }

    pub fn cursor(self) -> Cursor<'a> {
        Cursor::new(self.0)
    }

    pub fn as_bytes(self) -> &'a [u8] {
        self.0
    }

    /// The members of an object, ordered by name. `None` if it is something else.
    pub fn members(self) -> Result<Option<Vec<(&'a str, Self)>>, CodecError> {
        let mut reader = Reader::new(self.0);
        match reader.item().map_err(shape)? {
            Item::Map(length) => members(&mut reader, length).map(Some).map_err(shape),
            _ => Ok(None),
        }
    }

    /// The member of an object that has this name.
    pub fn member(self, name: &str) -> Option<Self> {
        let mut cursor = Some(self.cursor()).filter(|cursor| cursor.is_map())?;
        (0..cursor.step().0 / 2).find_map(|_| {
            let found = cursor.step().1;
            let value = cursor.skip();
            (found == name.as_bytes()).then_some(Self(value))
        })
    }

    /// The values of a field. That is the member with this name; if there is none, a name with dots
    /// is a path through objects, and through each item of the lists on its way.
    pub fn at(self, field: &str) -> Vec<Self> {
        match self.member(field) {
            None if field.contains('.') && self.cursor().is_map() => {
                self.along(&field.split('.').collect::<Vec<_>>())
            }
            found => found.into_iter().collect(),
        }
    }

    /// The items of a list, and those of lists within it. Any other value stands for itself.
    pub fn flattened(self) -> Vec<Self> {
        self.along(&[])
    }

    fn along(self, path: &[&str]) -> Vec<Self> {
        let mut found = Vec::new();
        follow(&mut Reader::new(self.0), path, &mut found).map(|()| found).unwrap_or_default()
    }

    /// How many objects with members it has, itself included.
    pub fn objects(self) -> usize {
        let mut reader = Reader::new(self.0);
        std::iter::from_fn(|| reader.item().ok())
            .filter(|item| matches!(item, Item::Map(1..)))
            .count()
    }

    /// `None` unless it is text.
    pub fn text(self) -> Option<&'a str> {
        if let Item::Text(text) = self.cursor().item() { Some(text) } else { None }
    }

    /// The value, unless it is a list or an object.
    pub fn scalar(self) -> Option<serde_json::Value> {
        match Reader::new(self.0).item() {
            Ok(Item::Array(_) | Item::Map(_)) | Err(_) => None,
            Ok(Item::Text(text)) => Some(text.into()),
            Ok(_) => self.decode().ok(),
        }
    }
}

/// Reads one value, and collects what a path leads to in it. Each byte is read once, however long
/// the path is.
fn follow<'a>(
    reader: &mut Reader<'a>,
    path: &[&str],
    found: &mut Vec<Json<'a>>,
) -> Result<(), ReadError> {
    let start = reader.clone();
    match (reader.item()?, path) {
        (Item::Array(length), _) => (0..length).try_for_each(|_| follow(reader, path, found))?,
        (_, []) => {
            *reader = start;
            found.push(Json(reader.skip()));
        }
        (Item::Map(length), [step, rest @ ..]) => {
            for _ in 0..length {
                match reader.item()? {
                    Item::Text(name) if name == *step && rest.is_empty() => {
                        found.push(Json(reader.skip()))
                    }
                    Item::Text(name) if name == *step => follow(reader, rest, found)?,
                    _ => _ = reader.skip(),
                }
            }
        }
        _ => {}
    }
    Ok(())
}

fn member<'a>(reader: &mut Reader<'a>) -> Result<(&'a str, Json<'a>), ReadError> {
    match reader.item()? {
        Item::Text(name) => Ok((name, Json(reader.skip()))),
        _ => Err(reader.unscanned()),
    }
}

fn members<'a>(
    reader: &mut Reader<'a>,
    length: usize,
) -> Result<Vec<(&'a str, Json<'a>)>, ReadError> {
    let mut members = Vec::with_capacity(length);
    for _ in 0..length {
        members.push(member(reader)?);
    }
    members.sort_unstable_by_key(|(name, _)| *name);
    Ok(members)
}

/// Recursion is safe: what was scanned is nested no deeper than [`super::MAX_DEPTH`].
impl Serialize for Json<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut reader = Reader::new(self.0);
        match reader.item().map_err(S::Error::custom)? {
            Item::Unsigned(number) => serializer.serialize_u64(number),
            Item::Negative(number) => serializer.serialize_i64(number),
            Item::Single(number) => serializer.serialize_f64(number.into()),
            Item::Double(number) => serializer.serialize_f64(number),
            Item::Text(text) => serializer.serialize_str(text),
            Item::Bool(value) => serializer.serialize_bool(value),
            Item::Null => serializer.serialize_unit(),
            Item::Array(length) => {
                let mut list = serializer.serialize_seq(Some(length))?;
                for _ in 0..length {
                    list.serialize_element(&Json(reader.skip()))?;
                }
                list.end()
            }
            Item::Map(length) => {
                let mut object = serializer.serialize_map(Some(length))?;
                for (name, value) in members(&mut reader, length).map_err(S::Error::custom)? {
                    object.serialize_entry(name, &value)?;
                }
                object.end()
            }
            Item::Bytes(_) => Err(S::Error::custom(reader.unscanned())),
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use serde_json::{Value, json};

    use super::{super::tests::json as any_json, *};
    use crate::codec::{encode, to_json};

    /// A value whose members are encoded in the opposite order. Nobody must keep to the order in
    /// which we write them.
    struct ReverseOrder<'a>(&'a Value);

    impl Serialize for ReverseOrder<'_> {
        fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
            match self.0 {
                Value::Array(items) => serializer.collect_seq(items.iter().map(ReverseOrder)),
                Value::Object(members) => serializer.collect_map(
                    members.iter().rev().map(|(name, value)| (name, ReverseOrder(value))),
                ),
                other => other.serialize(serializer),
            }
        }
    }

    #[test]
    fn field_is_a_name_or_a_path_through_lists() {
        let bytes = encode(&json!({
            "a.b": 1,
            "a": {"b": 2, "c": [3, [4]]},
            "lines": [{"lot": "x"}, 5, [{"lot": ["y"]}]],
        }));
        let at = |field| json!(Json::of(&bytes, bytes.len()).unwrap().at(field));
        assert_eq!(
            [at("a.b"), at("a.c"), at("lines.lot")],
            [json!([1]), json!([[3, [4]]]), json!(["x", ["y"]])]
        );
        assert_eq!(
            [at("b"), at("a.d"), at("lines.0"), at("")].map(|none| none == json!([])),
            [true; 4]
        );
        assert_eq!(
            json!(Json::of(&bytes, bytes.len()).unwrap().at("a.c")[0].flattened()),
            json!([3, 4])
        );
    }

    proptest! {
        #[test]
        fn json_in_place_serialises_like_the_value(value in any_json(), half in -2_000i16..2_000) {
            let value = json!([value, f64::from(half) / 8.0, f64::from(f32::from(half) / 7.0)]);
            for bytes in [encode(&value), encode(&ReverseOrder(&value))] {
                let in_place = Json::of(&bytes, bytes.len()).unwrap();
                let decoded = to_json(&bytes, bytes.len()).unwrap();
                prop_assert_eq!(serde_json::to_string(&in_place).unwrap(), decoded.to_string());
                prop_assert_eq!(encode(&in_place), encode(&decoded));
            }
        }

        #[test]
        fn members_in_place_are_those_of_the_value(value in any_json()) {
            let bytes = encode(&ReverseOrder(&value));
            let in_place = Json::of(&bytes, bytes.len()).unwrap();
            let members = in_place.members().unwrap();
            prop_assert_eq!(members.is_some(), value.is_object());
            prop_assert_eq!(in_place.scalar(), (!value.is_array() && !value.is_object()).then(|| value.clone()));
            let wanted = value.as_object().into_iter().flatten();
            for ((name, member), (wanted, value)) in members.iter().flatten().zip(wanted) {
                prop_assert_eq!((*name, &json!(member)), (wanted.as_str(), value));
                prop_assert_eq!(json!(in_place.member(name)), value.clone());
            }
            prop_assert!(in_place.member("a name that no member has").is_none());
        }
    }
}

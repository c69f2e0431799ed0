//! Parses parameters and JSON of callers. An error names the place, shows the value, and says what
//! is expected. Parsing libraries tell only one of the three. So input that a library has refused
//! is deserialised again, by [`Part`], to find the rest.

use std::{borrow::Cow, fmt::Display, iter::Enumerate, marker::PhantomData, slice, str::FromStr};

use minidlt_parse::unicode::as_utf_8;
use minidlt_protocol::{calendar::check_millis, crypto::may_be_secret, types::Timestamp};
use minidlt_wire::{ProblemKind::BadRequest, limits::SMALL_BODY_BYTES};
use serde::{
    Deserializer,
    de::{
        self, DeserializeOwned, DeserializeSeed, Error as _, Expected, MapAccess, SeqAccess,
        Unexpected, Visitor,
        value::{BorrowedStrDeserializer, MapAccessDeserializer},
    },
    forward_to_deserialize_any,
};
use serde_json::{Map, Value, map};

use super::error::{Error, Result};

/// Most characters of a value that an error repeats.
const SHOWN: usize = 80;

/// Parses a query string.
pub fn query<T: DeserializeOwned>(text: &str) -> Result<T> {
    serde_urlencoded::from_str(text).map_err(|error| {
        let pairs = serde_urlencoded::from_str::<Vec<(String, String)>>(text);
        let mut given = Map::new();
        for (name, value) in pairs.unwrap_or_default() {
            if given.contains_key(&name) {
                return wrong(&name, &value, "it is given twice");
            }
            given.insert(name, Value::String(value));
        }
        explained::<T>(
            &Value::Object(given),
            "",
            true,
            &format_args!("Query deserialize error: {error}"),
        )
    })
}

/// Parses a JSON body.
pub fn json<T: DeserializeOwned>(bytes: &[u8]) -> Result<T> {
    let bytes = &*as_utf_8(bytes);
    serde_json::from_slice(bytes).map_err(|error| {
        if !error.is_data() {
            return Error::new(BadRequest, format!("the body is not JSON: {error}"));
        }
        // Parsed JSON can need 100 times its size. The library's own reason may repeat all of a
        // long value.
        if bytes.len() > SMALL_BODY_BYTES {
            let line = error.line();
            let column = error.column();
            let why = "a member is missing, is not known here, or has another type than expected";
            return Error::new(
                BadRequest,
                format!("the body, up to line {line}, column {column}: {why}"),
            );
        }
        match serde_json::from_slice(bytes) {
            Ok(given) => explained::<T>(&given, "", false, &error),
            Err(error) => Error::new(BadRequest, format!("the body is not JSON: {error}")),
        }
    })
}

/// Parses the value of one member of a JSON body.
pub fn member<T: DeserializeOwned>(name: &str, given: &Value) -> Result<T> {
    T::deserialize(given).map_err(|error| explained::<T>(given, name, false, &error))
}

/// Parses a parameter of a path or a query string.
pub fn part<T: FromStr<Err: Display>>(name: &str, text: &str) -> Result<T> {
    text.parse().map_err(|error: T::Err| wrong(name, text, error))
}

/// The size of a page: the parameter `limit`, or else the usual size.
pub fn page_limit<T: Copy + Display + From<u8> + Ord>(
    limit: Option<T>,
    usual: T,
    most: T,
) -> Result<T> {
    match limit.unwrap_or(usual) {
        limit if (T::from(1)..=most).contains(&limit) => Ok(limit),
        limit => Err(Error::new(BadRequest, format!("limit={limit}: from 1 to {most}"))),
    }
}

/// The error for a wrong parameter.
pub fn wrong(name: &str, text: &str, why: impl Display) -> Error {
    Error::new(BadRequest, format!("{}={}: {why}", clipped(name), clipped(text)))
}

/// Refuses a time that was not meant as milliseconds.
pub fn check_time(name: &str, time: Option<Timestamp>) -> Result<()> {
    let Some(time) = time else { return Ok(()) };
    check_millis(time).map_err(|why| wrong(name, &time.millis().to_string(), why))
}

fn clipped(text: &str) -> Cow<'_, str> {
    match text.char_indices().nth(SHOWN) {
        Some((end, _)) => format!("{}…", &text[..end]).into(),
        None => text.into(),
    }
}

/// The error for a value that was refused with `error`. That text is used if no better reason is
/// found.
fn explained<T: DeserializeOwned>(
    value: &Value,
    at: &str,
    is_text: bool,
    error: &dyn Display,
) -> Error {
    match (Part { value, is_text }).read(at, PhantomData::<T>) {
        Err(ValueError { at, found: Some(found), why }) if is_text => wrong(&at, &found, why),
        Err(ValueError { at, found, why }) => {
            // The reason for an invalid name already begins with the value.
            let found = found.filter(|found| !why.starts_with(found.trim_end_matches('…')));
            let said = [Some(at).filter(|at| !at.is_empty()), found, Some(why)];
            Error::new(BadRequest, said.into_iter().flatten().collect::<Vec<_>>().join(": "))
        }
        Ok(_) => Error::new(BadRequest, error.to_string()),
    }
}

/// An error in a value.
#[derive(Debug, thiserror::Error)]
#[error("{why}")]
struct ValueError {
    /// The place of the value: names, and positions in lists. It is built only while an error is
    /// returned, so correct input costs nothing.
    at: String,
    /// The value. `None` if a member is unknown or missing: the reason names it.
    found: Option<String>,
    why: String,
}

/// What a type expects, in words for people who do not know Rust.
fn expected(what: &dyn Expected) -> String {
    let what = what.to_string();
    match what.as_str() {
        "u8" | "u16" | "u32" | "u64" | "usize" => "a whole number from 0 on".to_owned(),
        "a boolean" => "true or false".to_owned(),
        "a string" => "text".to_owned(),
        "a sequence" => "a list".to_owned(),
        "a map" => "an object".to_owned(),
        shape if shape.starts_with("struct ") => "an object".to_owned(),
        _ => what,
    }
}

impl de::Error for ValueError {
    fn custom<T: Display>(why: T) -> Self {
        Self { at: String::new(), found: Some(String::new()), why: why.to_string() }
    }

    fn invalid_type(_: Unexpected<'_>, what: &dyn Expected) -> Self {
        Self::custom(format_args!("{} is expected", expected(what)))
    }

    fn invalid_value(found: Unexpected<'_>, what: &dyn Expected) -> Self {
        Self::invalid_type(found, what)
    }

    fn unknown_variant(_: &str, known: &'static [&'static str]) -> Self {
        Self::custom(format_args!("one of {} is expected", known.join(", ")))
    }

    fn unknown_field(name: &str, known: &'static [&'static str]) -> Self {
        let why = format!("{} is not known here; known are {}", clipped(name), known.join(", "));
        Self { at: String::new(), found: None, why }
    }

    fn missing_field(name: &'static str) -> Self {
        Self { at: String::new(), found: None, why: format!("{name} is missing") }
    }
}

/// A value that is deserialised only to find out what is wrong with it.
#[derive(Clone, Copy)]
struct Part<'de> {
    value: &'de Value,
    /// Whether numbers and booleans are written as text, as in a query string.
    is_text: bool,
}

impl<'de> Part<'de> {
    /// Deserialises the value of `name`.
    fn read<S: DeserializeSeed<'de>>(self, name: &str, seed: S) -> Result<S::Value, ValueError> {
        seed.deserialize(self).map_err(|mut wrong| {
            // The innermost wrong value is reported.
            if wrong.at.is_empty() && wrong.found.as_deref() == Some("") {
                wrong.found = Some(self.shown());
            }
            let between = if wrong.at.is_empty() || name.is_empty() || wrong.at.starts_with('[') {
                ""
            } else {
                "."
            };
            wrong.at = format!("{}{between}{}", clipped(name), wrong.at);
            wrong
        })
    }

    fn shown(self) -> String {
        // Somebody may have put a private key where a public one belongs. It must not get into
        // logs.
        if matches!(self.value, Value::String(text) if may_be_secret(text)) {
            return "the value".into();
        }
        match self.value {
            Value::String(text) if self.is_text => clipped(text).into_owned(),
            value => clipped(&value.to_string()).into_owned(),
        }
    }

    fn visit<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ValueError> {
        match self.value {
            Value::Null => visitor.visit_unit(),
            Value::Bool(truth) => visitor.visit_bool(*truth),
            Value::Number(number) => match (number.as_u64(), number.as_i64()) {
                (Some(number), _) => visitor.visit_u64(number),
                (_, Some(number)) => visitor.visit_i64(number),
                _ => visitor.visit_f64(number.as_f64().unwrap_or(f64::NAN)),
            },
            Value::String(text) => visitor.visit_borrowed_str(text),
            Value::Array(items) => {
                visitor.visit_seq(Items { left: items.iter().enumerate(), is_text: self.is_text })
            }
            Value::Object(members) => visitor.visit_map(Members::of(members, self.is_text)),
        }
    }

    /// Visits the number or boolean that a parameter's text stands for.
    fn visit_written<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ValueError> {
        if self.is_text
            && let Some(text) = self.value.as_str()
        {
            if let Ok(number) = text.parse() {
                return visitor.visit_u64(number);
            }
            if let Ok(truth) = text.parse() {
                return visitor.visit_bool(truth);
            }
        }
        self.visit(visitor)
    }
}

struct Items<'de> {
    left: Enumerate<slice::Iter<'de, Value>>,
    is_text: bool,
}

impl<'de> SeqAccess<'de> for Items<'de> {
    type Error = ValueError;

    fn next_element_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, ValueError> {
        let Some((at, value)) = self.left.next() else { return Ok(None) };
        Part { value, is_text: self.is_text }.read(&format!("[{at}]"), seed).map(Some)
    }
}

struct Members<'de> {
    left: map::Iter<'de>,
    /// The member whose name was read last.
    next: Option<(&'de str, &'de Value)>,
    is_text: bool,
}

impl<'de> Members<'de> {
    fn of(members: &'de Map<String, Value>, is_text: bool) -> Self {
        Self { left: members.iter(), next: None, is_text }
    }
}

impl<'de> MapAccess<'de> for Members<'de> {
    type Error = ValueError;

    fn next_key_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, ValueError> {
        self.next = self.left.next().map(|(name, value)| (name.as_str(), value));
        let Some((name, _)) = self.next else { return Ok(None) };
        seed.deserialize(BorrowedStrDeserializer::new(name)).map(Some)
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<S::Value, ValueError> {
        let (name, value) =
            self.next.take().ok_or_else(|| ValueError::custom("a value without a name"))?;
        Part { value, is_text: self.is_text }.read(name, seed)
    }
}

macro_rules! written {
    ($($method:ident)*) => {
        $(fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ValueError> {
            self.visit_written(visitor)
        })*
    };
}

impl<'de> Deserializer<'de> for Part<'de> {
    type Error = ValueError;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ValueError> {
        self.visit(visitor)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ValueError> {
        if self.value.is_null() { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, ValueError> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        known: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, ValueError> {
        match self.value {
            Value::String(text) => visitor.visit_enum(BorrowedStrDeserializer::new(text)),
            Value::Object(members) if members.len() == 1 => {
                visitor.visit_enum(MapAccessDeserializer::new(Members::of(members, self.is_text)))
            }
            _ => Err(ValueError::unknown_variant("", known)),
        }
    }

    written! { deserialize_bool deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64 }

    forward_to_deserialize_any! {
        i8 i16 i32 i64 i128 u128 f32 f64 char str string bytes byte_buf unit unit_struct seq tuple tuple_struct map struct
        identifier ignored_any
    }
}

#[cfg(test)]
mod tests {
    use minidlt_protocol::{contract::ContractChange, governance::Change, types::Height};
    use serde::Deserialize;
    use serde_json::json;

    use super::*;

    #[derive(Debug, Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Page {
        #[serde(default)]
        _from: u64,
        _limit: Option<usize>,
        #[serde(default)]
        _proof: bool,
        _height: Option<Height>,
    }

    #[test]
    fn parameter_error_shows_the_value_and_what_is_expected() {
        for (given, said) in [
            ("_limit=x", "_limit=x: a whole number from 0 on is expected"),
            ("_limit=-1", "_limit=-1: a whole number from 0 on is expected"),
            ("_limit=", "_limit=: a whole number from 0 on is expected"),
            ("_height=1.5", "_height=1.5: a whole number from 0 on is expected"),
            (
                "_from=18446744073709551616",
                "_from=18446744073709551616: a whole number from 0 on is expected",
            ),
            ("_proof=maybe&_limit=1", "_proof=maybe: true or false is expected"),
            ("_proof=1", "_proof=1: true or false is expected"),
            ("_limit=1&_limit=2", "_limit=2: it is given twice"),
            ("form=3", "form is not known here; known are _from, _limit, _proof, _height"),
        ] {
            assert_eq!(
                query::<Page>(given).unwrap_err().to_string(),
                format!("bad-request: {said}"),
                "{given}"
            );
        }
        assert!(query::<Page>("_limit=7&_proof=true&_height=0").is_ok());
    }

    #[test]
    fn body_error_names_the_path_of_the_member() {
        let user = |roles| {
            json!({
                "user": {"name": "a", "organisation": "b"},
                "public_key": "",
                "roles": roles,
            })
        };
        for (given, said) in [
            (json!([]), "change: []: one of enrol_user, change_user, "),
            (json!({"burn": 1}), r#"change: {"burn":1}: one of enrol_user, "#),
            (
                json!({"set_policy": {"name": "a b"}}),
                r#"change.set_policy.name: "a b" is not a name: "#,
            ),
            (json!({"set_policy": {"name": 7}}), "change.set_policy.name: 7: text is expected"),
            (json!({"set_policy": {"name": "a"}}), "change.set_policy: policy is missing"),
            (
                json!({"set_policy": {"name": "a", "x": 1}}),
                "change.set_policy: x is not known here; known are name, ",
            ),
            (
                json!({"set_policy": {"name": "a", "policy": {"any": 1}}}),
                r#"change.set_policy.policy: {"any":1}: a policy is {"organisation": NAME, "role": ROLE}, "#,
            ),
            (json!({"enrol_user": user(json!("admin"))}), "change.enrol_user.public_key: "),
        ] {
            let problem = member::<Change>("change", &given).unwrap_err().to_string();
            assert!(problem.starts_with(&format!("bad-request: {said}")), "{given}: {problem}");
        }
        let long = json!({"disable": {"name": "x".repeat(1_000)}});
        let problem = member::<ContractChange>("contract", &long).unwrap_err().to_string();
        assert!(
            problem.starts_with("bad-request: contract.disable.name: ") && problem.len() < 400,
            "{problem}"
        );
    }

    #[test]
    fn body_error_shows_where_json_is_malformed() {
        let said = |body: &str| json::<Page>(body.as_bytes()).unwrap_err().to_string();
        assert_eq!(
            said("{"),
            "bad-request: the body is not JSON: EOF while parsing an object at line 1 column 1"
        );
        assert_eq!(said("7"), "bad-request: 7: an object is expected");
        assert!(said(r#"{"_limit": 1, "_limit": 2}"#).contains("duplicate field `_limit`"));
    }

    /// For such a body, the parsed JSON would need some hundred megabytes.
    #[test]
    fn error_for_a_large_body_is_found_without_parsing_all_of_it() {
        let nested = format!("{}0{}", r#"{"":"#.repeat(100), "}".repeat(100));
        let large = format!("{{\n\"x\": [{}]}}", vec![nested; 2_000].join(","));
        let problem = json::<Page>(large.as_bytes()).unwrap_err().to_string();
        assert!(
            problem.starts_with(
                "bad-request: the body, up to line 2, column 3: a member is missing, "
            ),
            "{problem}"
        );
        let cut =
            json::<Page>(" ".repeat(SMALL_BODY_BYTES + 1).as_bytes()).unwrap_err().to_string();
        assert!(cut.starts_with("bad-request: the body is not JSON: EOF "), "{cut}");
    }
}

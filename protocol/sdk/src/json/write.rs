//! Writes JSON as the ledger does: without white space, and with ordered names.

use alloc::string::String;

use super::Json;
use crate::scan::{escape, Eight, Marks};

/// The first size of a text. It is enough for most, because growing a text costs more fuel than the
/// memory does.
const ROOM_BYTES: usize = 256;

const HEX: &[u8; 16] = b"0123456789abcdef";

/// A type that can be written as JSON. [`object!`](crate::object) implements it for structs.
pub trait ToJson {
    /// Appends the value as JSON text, without white space and with ordered names.
    fn write_json(&self, text: &mut String);

    /// Converts the value to [`Json`]. Panics if [`write_json`](Self::write_json) writes invalid
    /// JSON, or nests deeper than the reader allows.
    fn to_json(&self) -> Json {
        Json::read(&text_of(self)).expect("what is written as JSON is JSON")
    }
}

/// Writes a value as JSON text.
pub(crate) fn text_of(value: &(impl ToJson + ?Sized)) -> String {
    let mut text = String::with_capacity(ROOM_BYTES);
    value.write_json(&mut text);
    text
}

impl ToJson for Json {
    fn to_json(&self) -> Json {
        self.clone()
    }

    fn write_json(&self, text: &mut String) {
        match self {
            Self::Null => text.push_str("null"),
            Self::Bool(true) => text.push_str("true"),
            Self::Bool(false) => text.push_str("false"),
            Self::Number(number) => text.push_str(number.as_str()),
            Self::Text(string) => write_string(string, text),
            Self::List(list) => write_list(list, text),
            Self::Object(object) => write_fields(object.iter(), text),
        }
    }
}

// These functions are inlined, so that each level of nesting takes only one frame: the depth of
// calls is limited.
#[inline(always)]
pub(super) fn write_list<T: ToJson>(list: &[T], text: &mut String) {
    let mut before = '[';
    for value in list {
        text.push(before);
        value.write_json(text);
        before = ',';
    }
    text.push_str(if before == '[' { "[]" } else { "]" });
}

/// Writes an object. The fields must come in the order of their names.
#[inline(always)]
pub(super) fn write_fields<'a, T: ToJson + 'a>(
    fields: impl Iterator<Item = (&'a str, &'a T)>,
    text: &mut String,
) {
    let mut before = '{';
    for (name, value) in fields {
        write_name(before, name, text);
        value.write_json(text);
        before = ',';
    }
    text.push_str(if before == '{' { "{}" } else { "}" });
}

/// Writes the name of a field, and what is before and after it.
#[doc(hidden)]
pub fn write_name(before: char, name: &str, text: &mut String) {
    text.push(before);
    write_string(name, text);
    text.push(':');
}

/// Matches the characters that JSON escapes.
#[inline(always)]
pub(super) fn escaped(eight: Eight) -> Marks {
    eight.equal(b'"') | eight.equal(b'\\') | eight.below(b' ')
}

pub(super) fn write_string(string: &str, text: &mut String) {
    text.push('"');
    escape(string, text, escaped, |byte, text| match byte {
        b'"' => text.push_str("\\\""),
        b'\\' => text.push_str("\\\\"),
        b'\n' => text.push_str("\\n"),
        b'\r' => text.push_str("\\r"),
        b'\t' => text.push_str("\\t"),
        8 => text.push_str("\\b"),
        12 => text.push_str("\\f"),
        control => {
            text.push_str("\\u00");
            text.push(char::from(HEX[usize::from(control >> 4)]));
            text.push(char::from(HEX[usize::from(control & 15)]));
        }
    });
    text.push('"');
}

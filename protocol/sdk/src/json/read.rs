//! A JSON reader that reads one value at a time, directly into the type that needs it.

use alloc::{
    borrow::Cow,
    format,
    string::{String, ToString},
    vec::Vec,
};

use super::{number, write::escaped, Json, Number, Object};
use crate::{
    failure::{Failure, Result},
    scan::find,
};

/// A type that can be read from JSON. [`object!`](crate::object) implements it for structs.
pub trait FromJson: Sized {
    /// Reads the value, or returns what is wrong with it.
    ///
    /// The reader cannot go back. If a value may have one of several types, read it as [`Json`],
    /// look at it, and convert it with [`to`](Json::to).
    fn read_json(reader: &mut Reader<'_>) -> Result<Self>;

    /// The value of a missing field. `None` if the field is required.
    fn missing() -> Option<Self> {
        None
    }
}

/// Deepest nesting of lists and objects: 32 in values on the ledger, and the levels that a record
/// has around its contents.
///
/// Reading a [`Json`] is recursive, and must reach this depth before the contract's limit for the
/// depth of calls ends it. That limit charges the whole frame of a function, so code that does not
/// recurse is in functions of its own, which are not inlined.
const MAX_DEPTH: usize = 41;

/// Reads a text that contains one value.
pub fn read<T: FromJson>(text: &str) -> Result<T> {
    let mut reader = Reader { text, at: 0, depth: 0, is_first: true };
    let value = T::read_json(&mut reader)?;
    match reader.peek() {
        Some(_) => Err(reader.wrong("an end")),
        None => Ok(value),
    }
}

/// A position in a JSON text. The caller asks for the type of value that it expects next.
#[derive(Debug)]
pub struct Reader<'a> {
    text: &'a str,
    /// The position in bytes, always at the start of a character.
    at: usize,
    /// The number of lists and objects around the position.
    depth: usize,
    /// Whether nothing of the innermost list or object was read yet. A comma comes before all
    /// values but the first.
    is_first: bool,
}

impl<'a> Reader<'a> {
    #[inline(never)]
    fn wrong(&self, expected: &str) -> Failure {
        format!("JSON: {} was expected at byte {}", expected, self.at).into()
    }

    /// An error that names the value found instead of the expected one.
    #[inline(never)]
    pub(super) fn expected(&mut self, what: &str) -> Failure {
        self.peek();
        let found = match &self.text.as_bytes()[self.at..] {
            [b'{', ..] => "an object",
            [b'[', ..] => "a list",
            [b'"', ..] => "a text",
            [b't', b'r', b'u', b'e', ..] | [b'f', b'a', b'l', b's', b'e', ..] => "a truth value",
            [b'n', b'u', b'l', b'l', ..] => "null",
            other if number::size(other) > 0 => "a number",
            _ => return self.wrong("a value"),
        };
        format!("{} was expected, not {}", what, found).into()
    }

    /// The next byte that is not white space. Does not skip it.
    fn peek(&mut self) -> Option<u8> {
        loop {
            match self.text.as_bytes().get(self.at) {
                Some(b' ' | b'\t' | b'\n' | b'\r') => self.at += 1,
                other => return other.copied(),
            }
        }
    }

    /// Skips this byte if it is next. Returns whether it was.
    fn skip(&mut self, byte: u8) -> bool {
        let found = self.peek() == Some(byte);
        self.at += usize::from(found);
        found
    }

    #[inline(never)]
    fn word(&mut self, word: &str) -> bool {
        self.peek();
        let found = self.text.as_bytes()[self.at..].starts_with(word.as_bytes());
        self.at += if found { word.len() } else { 0 };
        found
    }

    /// Whether the next value is a number.
    pub fn is_number(&mut self) -> bool {
        matches!(self.peek(), Some(b'-' | b'0'..=b'9'))
    }

    /// Skips `null` if it is next. Returns whether it was.
    pub fn null(&mut self) -> bool {
        self.peek() == Some(b'n') && self.word("null")
    }

    /// Reads `true` or `false`.
    pub fn truth(&mut self) -> Result<bool> {
        if self.word("true") {
            Ok(true)
        } else if self.word("false") {
            Ok(false)
        } else {
            Err(self.expected("a truth value"))
        }
    }

    /// Reads a number, and returns it as it is written.
    #[inline(never)]
    pub fn number(&mut self) -> Result<&'a str> {
        self.peek();
        let rest = &self.text[self.at..];
        let size = number::size(rest.as_bytes());
        if size == 0 {
            return Err(self.expected("a number"));
        }
        self.at += size;
        Ok(&rest[..size])
    }

    /// Reads a text. Borrows it unless it contains escapes.
    #[inline(never)]
    pub fn text(&mut self) -> Result<Cow<'a, str>> {
        if !self.skip(b'"') {
            return Err(self.expected("a text"));
        }
        let plain = self.plain();
        match self.text.as_bytes().get(self.at) {
            Some(b'"') => {
                self.at += 1;
                Ok(Cow::Borrowed(plain))
            }
            _ => self.escaped(plain).map(Cow::Owned),
        }
    }

    /// Reads up to the next character that needs an escape or ends the text.
    fn plain(&mut self) -> &'a str {
        let rest = &self.text[self.at..];
        let size = find(rest.as_bytes(), escaped);
        self.at += size;
        &rest[..size]
    }

    /// Reads the rest of a text with escapes. `plain` is the part before the first one.
    #[inline(never)]
    fn escaped(&mut self, plain: &str) -> Result<String> {
        let mut text = plain.to_string();
        loop {
            match self.text.as_bytes().get(self.at) {
                Some(b'"') => {
                    self.at += 1;
                    return Ok(text);
                }
                Some(b'\\') => text.push(self.escape()?),
                _ => return Err(self.wrong("the end of a text")),
            }
            text.push_str(self.plain());
        }
    }

    fn escape(&mut self) -> Result<char> {
        self.at += 1;
        let escaped = match self.text.as_bytes().get(self.at) {
            Some(plain @ (b'"' | b'\\' | b'/')) => char::from(*plain),
            Some(b'b') => '\u{8}',
            Some(b'f') => '\u{c}',
            Some(b'n') => '\n',
            Some(b'r') => '\r',
            Some(b't') => '\t',
            Some(b'u') => return self.unicode(),
            _ => return Err(self.wrong("an escape")),
        };
        self.at += 1;
        Ok(escaped)
    }

    /// Reads `\uXXXX`, or two of them if they are a surrogate pair.
    fn unicode(&mut self) -> Result<char> {
        let mut code = self.four_digits()?;
        if (0xd800..0xdc00).contains(&code) && self.text[self.at..].starts_with("\\u") {
            self.at += 1;
            let low = self.four_digits()?;
            if !(0xdc00..0xe000).contains(&low) {
                return Err(self.wrong("the other half of a character"));
            }
            code = 0x10000 + ((code - 0xd800) << 10 | (low - 0xdc00));
        }
        char::from_u32(code).ok_or_else(|| self.wrong("a whole character"))
    }

    fn four_digits(&mut self) -> Result<u32> {
        let digits = self.text.as_bytes().get(self.at + 1..self.at + 5);
        let digits = digits.filter(|digits| digits.iter().all(u8::is_ascii_hexdigit));
        let digits = digits.ok_or_else(|| self.wrong("four hexadecimal digits"))?;
        let value = digits
            .iter()
            .fold(0, |value, digit| value << 4 | char::from(*digit).to_digit(16).unwrap_or(0));
        self.at += 5;
        Ok(value)
    }

    /// Begins a list. Then call [`element`](Self::element) before each value.
    pub fn list(&mut self) -> Result<()> {
        self.begin(b'[', "a list")
    }

    /// Begins an object. Then call [`name`](Self::name) before each value.
    pub fn object(&mut self) -> Result<()> {
        self.begin(b'{', "an object")
    }

    #[inline(never)]
    fn begin(&mut self, byte: u8, what: &str) -> Result<()> {
        if !self.skip(byte) {
            return Err(self.expected(what));
        }
        if self.depth == MAX_DEPTH {
            return Err(self.wrong("less nesting"));
        }
        self.depth += 1;
        self.is_first = true;
        Ok(())
    }

    /// Whether the list has another value, which is then next. Otherwise, ends the list.
    pub fn element(&mut self) -> Result<bool> {
        self.goes_on(b']', "',' or ']'")
    }

    /// The name of the next value. `None` if the object has no more, which ends it.
    pub fn name(&mut self) -> Result<Option<Cow<'a, str>>> {
        if !self.goes_on(b'}', "',' or '}'")? {
            return Ok(None);
        }
        if self.peek() != Some(b'"') {
            return Err(self.wrong("a name"));
        }
        let name = self.text()?;
        if self.skip(b':') {
            Ok(Some(name))
        } else {
            Err(self.wrong("':'"))
        }
    }

    #[inline(never)]
    fn goes_on(&mut self, end: u8, expected: &str) -> Result<bool> {
        let is_first = core::mem::replace(&mut self.is_first, false);
        if self.skip(end) {
            self.depth -= 1;
            return Ok(false);
        }
        if is_first || self.skip(b',') {
            Ok(true)
        } else {
            Err(self.wrong(expected))
        }
    }

    /// Skips the value of an unknown field. `first` keeps the name of the first one.
    #[inline(never)]
    pub fn unknown(&mut self, name: &str, first: &mut Option<String>) -> Result<()> {
        first.get_or_insert_with(|| name.to_string());
        Json::read_json(self).map(drop)
    }

    /// Reads the value of a field into `place`. A repeated name is an error, because it would be
    /// ambiguous.
    pub fn field<T: FromJson>(&mut self, name: &str, place: &mut Option<T>) -> Result<()> {
        if place.is_some() {
            return Err(self.wrong("another name"));
        }
        *place = Some(T::read_json(self).map_err(|failure| within(name, &failure))?);
        Ok(())
    }
}

/// Adds the name of the part that failed: `trade: price: a number was expected`.
#[inline(never)]
pub(super) fn within(part: &str, failure: &Failure) -> Failure {
    format!("{}: {}", part, failure).into()
}

/// The value of a field after the whole object was read. Fails if the field is missing and has no
/// default.
pub fn taken<T: FromJson>(name: &str, place: Option<T>) -> Result<T> {
    place.or_else(T::missing).ok_or_else(|| format!("{} is missing", name).into())
}

impl FromJson for Json {
    fn read_json(reader: &mut Reader<'_>) -> Result<Self> {
        match reader.peek() {
            Some(b'{') => object(reader),
            Some(b'[') => list(reader),
            _ => plain(reader),
        }
    }
}

#[inline(never)]
fn plain(reader: &mut Reader<'_>) -> Result<Json> {
    match reader.peek() {
        Some(b'"') => reader.text().map(|text| Json::Text(text.into_owned())),
        Some(b't' | b'f') => reader.truth().map(Json::Bool),
        Some(b'n') if reader.null() => Ok(Json::Null),
        _ => reader.number().map(|number| Json::Number(Number::written(number.to_string()))),
    }
}

#[inline(never)]
fn list(reader: &mut Reader<'_>) -> Result<Json> {
    let mut list = Vec::new();
    reader.list()?;
    while reader.element()? {
        list.push(Json::read_json(reader)?);
    }
    Ok(Json::List(list))
}

#[inline(never)]
fn object(reader: &mut Reader<'_>) -> Result<Json> {
    let mut object = Object::default();
    reader.object()?;
    while let Some(name) = own_name(reader)? {
        let value = Json::read_json(reader)?;
        add(reader, &mut object, name, value)?;
    }
    Ok(Json::Object(object))
}

#[inline(never)]
fn own_name(reader: &mut Reader<'_>) -> Result<Option<String>> {
    Ok(reader.name()?.map(Cow::into_owned))
}

#[inline(never)]
fn add(reader: &Reader<'_>, object: &mut Object, name: String, value: Json) -> Result<()> {
    match object.insert(name, value) {
        Some(_) => Err(reader.wrong("another name")),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use alloc::{string::ToString, vec};

    use super::*;

    #[test]
    fn json_value_is_written_as_it_was_read() {
        let text =
            r#"{"a":[1,-2.50,1e3,"x\"\\\n\u0001ü🦀"],"b":{},"c":[],"d":null,"e":true,"f":false}"#;
        assert_eq!(Json::read(text).unwrap().write(), text);
        let spaced = "\t{ \"b\" : [ 1 , 2 ] ,\r\n \"a\" : { } }\n";
        assert_eq!(Json::read(spaced).unwrap().write(), r#"{"a":{},"b":[1,2]}"#);
    }

    #[test]
    fn json_escapes_are_decoded() {
        let read = |text: &str| Json::read(text).unwrap();
        assert_eq!(
            read(r#""\u00fc\ud83e\udd80\/\b\f\n\r\t""#),
            Json::Text("ü🦀/\u{8}\u{c}\n\r\t".to_string())
        );
        assert_eq!(read(r#"[" "]"#), Json::List(vec![Json::Text(" ".to_string())]));
    }

    #[test]
    fn json_with_a_syntax_error_is_refused() {
        let bad = [
            "",
            " ",
            "{",
            "[",
            "[1",
            "[1,]",
            "[1 2]",
            "{\"a\"}",
            "{\"a\":}",
            "{\"a\":1,}",
            "{a:1}",
            "\"",
            "\"\\x\"",
            "\"\\u12\"",
            "\"\\ud83e\"",
            "\"\\ud83e\\u0041\"",
            "\"\\udd80\"",
            "\"\n\"",
            "tru",
            "nul",
            "1 1",
            "01",
            "-",
            "{\"a\":1,\"a\":2}",
            "ü",
            "\"\\u00fü\"",
            "\"\\",
        ];
        for text in bad {
            assert!(Json::read(text).is_err(), "{}", text);
        }
        let nested = "[".repeat(41) + &"]".repeat(41);
        assert!(Json::read(&nested).is_ok());
        assert!(Json::read(&("[".repeat(42) + &"]".repeat(42))).is_err());
        let failure = Json::read("[1 2]").unwrap_err();
        assert_eq!(failure.reason(), "JSON: ',' or ']' was expected at byte 3");
    }
}

//! Parses JSON exactly or refuses it. Both the client and the API use this.
//!
//! JSON allows numbers of any length and repeated names. Other parsers round the numbers and drop
//! all but one of the values without an error, so the ledger would store something else than was
//! sent.

use std::{fmt, iter, ops::Range};

use serde::de::{Deserialize, Deserializer, Error as _, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Number, Value};
use thiserror::Error;

use crate::unicode::as_utf_8;

/// Why JSON cannot be stored exactly.
#[derive(Debug, Error)]
pub enum ExactError {
    #[error("not JSON: {0}")]
    Syntax(#[from] serde_json::Error),
    #[error("the integer {0} does not fit 64 bits and would be rounded; write it as a string")]
    Integer(String),
    #[error(
        "the number {0} has more digits than a 64-bit float keeps and would be rounded; write it \
         as a string"
    )]
    Float(String),
}

/// Most characters of a number that an error shows.
const SHOWN_DIGITS: usize = 48;

/// The integer of 64 bits that a float stands for, if it is one. A large one has the fewest digits
/// that stand for the float.
pub fn whole(float: f64) -> Option<Number> {
    let digits = float.to_string();
    let whole = digits
        .parse::<i64>()
        .map(Number::from)
        .or_else(|_| digits.parse::<u64>().map(Number::from));
    whole.ok()
}

/// Parses JSON. Refuses numbers that would be rounded, and repeated names. Accepts a byte order
/// mark and UTF-16, because some programs write them.
pub fn parse(bytes: &[u8]) -> Result<Value, ExactError> {
    let text = as_utf_8(bytes);
    number_spans(&text).try_for_each(|span| check_number(&String::from_utf8_lossy(&text[span])))?;
    let UniqueNames(value) = serde_json::from_slice(&text)?;
    Ok(value)
}

/// Parses a text as a number, if it is a JSON number that is kept exactly. `39.10` is one, because
/// it equals `39.1`. `007`, `1e400` and an account number of 30 digits are not.
pub fn number(text: &str) -> Option<Number> {
    // The parser also accepts surrounding spaces, and is slow for the many texts that are no
    // numbers.
    let may_be = text.starts_with(|first: char| first == '-' || first.is_ascii_digit())
        && text.ends_with(|last: char| last.is_ascii_digit());
    // A float keeps any number with so few digits.
    if may_be && text.len() <= f64::DIGITS as usize && !text.contains(['e', 'E']) {
        return text.parse().ok();
    }
    match may_be.then(|| parse(text.as_bytes())) {
        Some(Ok(Value::Number(number))) => Some(number),
        _ => None,
    }
}

/// Finds the numbers in a JSON text, without checking its syntax.
pub fn number_spans(bytes: &[u8]) -> impl Iterator<Item = Range<usize>> {
    let mut at = 0_usize;
    iter::from_fn(move || {
        loop {
            match *bytes.get(at)? {
                b'"' => at = end_of_string(bytes, at + 1),
                b'-' | b'0'..=b'9' => {
                    let start = at;
                    at += bytes[start..].iter().take_while(|byte| is_of_number(**byte)).count();
                    return Some(start..at);
                }
                _ => at += 1,
            }
        }
    })
}

/// How often each of these signs stands outside strings. That tells the cost of parsing beforehand.
pub fn count<const N: usize>(bytes: &[u8], signs: [u8; N]) -> [usize; N] {
    let text = as_utf_8(bytes);
    let mut counts = [0; N];
    let mut at = 0;
    while let Some(byte) = text.get(at) {
        if let Some(nth) = signs.iter().position(|sign| sign == byte) {
            counts[nth] += 1;
        }
        at = if *byte == b'"' { end_of_string(&text, at + 1) } else { at + 1 };
    }
    counts
}

fn end_of_string(bytes: &[u8], mut at: usize) -> usize {
    while let Some(byte) = bytes.get(at) {
        match byte {
            b'"' => return at + 1,
            b'\\' => at += 2,
            _ => at += 1,
        }
    }
    at
}

fn is_of_number(byte: u8) -> bool {
    byte.is_ascii_digit() || matches!(byte, b'-' | b'+' | b'.' | b'e' | b'E')
}

/// Checks that an integer fits 64 bits, and that any other number equals the float that it is
/// stored as.
pub fn check_number(number: &str) -> Result<(), ExactError> {
    let shown = || number.chars().take(SHOWN_DIGITS).collect::<String>();
    // A float keeps any 15 digits.
    if number.len() <= 15 && !number.contains(['e', 'E']) {
        return Ok(());
    }
    if !number.contains(['.', 'e', 'E']) {
        let fits = number.parse::<i64>().is_ok() || number.parse::<u64>().is_ok();
        let digits = number.strip_prefix('-').unwrap_or(number);
        let is_integer = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
        return if is_integer && !fits { Err(ExactError::Integer(shown())) } else { Ok(()) };
    }
    let Ok(float) = number.parse::<f64>() else { return Ok(()) };
    // Readers get the float as JSON writes it, so this must be the same number. Rust's own
    // formatting will not do: of two shortest texts that are equally near, it writes the upper one,
    // and JSON the even one.
    if Number::from_f64(float).is_some_and(|kept| decimal(number) == decimal(&kept.to_string())) {
        Ok(())
    } else {
        Err(ExactError::Float(shown()))
    }
}

/// Splits a decimal number, without its sign, into its significant digits and the exponent of the
/// last one.
fn decimal(number: &str) -> Option<(String, i64)> {
    let (mantissa, exponent) = number.split_once(['e', 'E']).unwrap_or((number, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let digits = format!("{}{fraction}", whole.trim_start_matches('-'));
    let digits = digits.trim_start_matches('0');
    let kept = digits.trim_end_matches('0');
    if kept.is_empty() {
        return Some((String::new(), 0));
    }
    let dropped = i64::try_from(digits.len() - kept.len()).ok()?;
    let exponent =
        exponent.parse::<i64>().ok()?.checked_sub(i64::try_from(fraction.len()).ok()?)?;
    Some((kept.to_owned(), exponent.checked_add(dropped)?))
}

/// A value in which no object repeats a name.
struct UniqueNames(Value);

impl<'de> Deserialize<'de> for UniqueNames {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(Any).map(Self)
    }
}

struct Any;

impl<'de> Visitor<'de> for Any {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any JSON value")
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_i64<E>(self, value: i64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_u64<E>(self, value: u64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_f64<E>(self, value: f64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_str<E>(self, value: &str) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Value, A::Error> {
        let mut values = Vec::new();
        while let Some(UniqueNames(value)) = list.next_element()? {
            values.push(value);
        }
        Ok(Value::Array(values))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Value, A::Error> {
        let mut members = Map::new();
        while let Some((name, UniqueNames(value))) = map.next_entry::<String, _>()? {
            if members.contains_key(&name) {
                return Err(A::Error::custom(format!(
                    "the name {name:?} appears twice in one object"
                )));
            }
            members.insert(name, value);
        }
        Ok(Value::Object(members))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_numbers_are_kept_exactly() {
        let texts = [
            "18446744073709551615",
            "-9223372036854775808",
            "0.1",
            "43.791000000000004",
            "1478918008714340.2",
            "-2.5e-7",
            "1.7976931348623157e308",
            "5e-324",
            r#"{"a":[1,{"b":"1e999 \" 99999999999999999999"},0.25,null,true],"c":-0.0}"#,
        ];
        for text in texts {
            let value = parse(text.as_bytes()).unwrap();
            assert_eq!(parse(value.to_string().as_bytes()).unwrap(), value, "{text}");
        }
        assert_eq!(parse(b"1.10").unwrap(), parse(b"11e-1").unwrap());
        assert_eq!(parse(b"[1.50, 2, -0, 3.25]").unwrap().to_string(), "[1.5,2,-0.0,3.25]");
    }

    #[test]
    fn json_accepts_a_byte_order_mark_and_utf_16() {
        let text = r#"{"name":"Müller"}"#;
        let wide: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for bytes in [format!("\u{feff}{text}").as_bytes(), &wide] {
            assert_eq!(parse(bytes).unwrap(), parse(text.as_bytes()).unwrap());
        }
    }

    #[test]
    fn json_that_would_be_altered_is_refused() {
        for text in ["18446744073709551616", "-9223372036854775809", "[1, 99999999999999999999]"] {
            assert!(matches!(parse(text.as_bytes()), Err(ExactError::Integer(_))), "{text}");
        }
        for text in [
            "0.12345678901234567890",
            "1e400",
            "1e-400",
            "9007199254740993.0",
            "1e99999999999999999999",
        ] {
            assert!(matches!(parse(text.as_bytes()), Err(ExactError::Float(_))), "{text}");
        }
        assert!(
            matches!(parse(b"1478918008714340.3"), Err(ExactError::Float(_))),
            "it would be read as …340.2"
        );
        for text in [
            r#"{"a":1,"a":2}"#,
            "",
            "{",
            "1 2",
            "[1-2]",
            "01",
            "--1",
            "\"\\",
            "nul",
            "1.e",
            "\u{feff}\u{feff}1",
        ] {
            assert!(matches!(parse(text.as_bytes()), Err(ExactError::Syntax(_))), "{text}");
        }
    }
    #[test]
    fn number_text_must_be_json_and_exact() {
        let numbers = [
            ("0", "0"),
            ("-7", "-7"),
            ("39.10", "39.1"),
            ("43.791000000000004", "43.791000000000004"),
            ("1.5E-7", "1.5e-7"),
            ("18446744073709551615", "18446744073709551615"),
            ("-9223372036854775808", "-9223372036854775808"),
        ];
        for (text, shown) in numbers {
            assert_eq!(
                number(text).map(|number| number.to_string()).as_deref(),
                Some(shown),
                "{text}"
            );
        }
        let texts = [
            "",
            "-",
            "007",
            "+7",
            " 7",
            "7 ",
            "7\n",
            "--7",
            ".5",
            "5.",
            "1,000",
            "0x10",
            "1_000",
            "٣",
            "NaN",
            "inf",
            "1e",
            "1e400",
            "true",
            "\"7\"",
            "[7]",
            "2000-01-01",
            "123456789012345678901234567890",
            "0.12345678901234567890123",
        ];
        for text in texts {
            assert_eq!(number(text), None, "{text}");
        }
    }
}

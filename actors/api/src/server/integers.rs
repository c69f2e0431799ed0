//! Large integers as text, for callers whose language would change them: JavaScript has none beyond
//! 2^53 - 1 among its numbers, and rounds them without a word. A caller asks for that with
//! `integers=text`, on any path.

use actix_web::{HttpMessage as _, HttpRequest};
use minidlt_parse::exact::number_spans;

/// How integers beyond 2^53 - 1 are written.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Integers {
    #[default]
    AsNumbers,
    AsText,
}

impl Integers {
    /// What the caller asked for.
    pub fn of(request: &HttpRequest) -> Self {
        request.extensions().get().copied().unwrap_or_default()
    }
}

/// The largest integer such that it and all smaller ones are numbers in JavaScript
/// (`Number.MAX_SAFE_INTEGER`).
const MOST: &[u8] = b"9007199254740991";

/// Puts the integers of a JSON text that are larger into quotes. All else stays as it is, byte for
/// byte.
pub fn as_text(json: &str) -> String {
    let bytes = json.as_bytes();
    let mut text = String::with_capacity(json.len() + json.len() / 16);
    let mut copied = 0;
    for span in number_spans(bytes).filter(|span| is_large(&bytes[span.clone()])) {
        text.extend([&json[copied..span.start], "\"", &json[span.clone()], "\""]);
        copied = span.end;
    }
    text.push_str(&json[copied..]);
    text
}

fn is_large(number: &[u8]) -> bool {
    let digits = number.strip_prefix(b"-").unwrap_or(number);
    digits.iter().all(u8::is_ascii_digit) && (digits.len(), digits) > (MOST.len(), MOST)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_integers_that_javascript_would_change_become_text() {
        let cases = [
            (
                r#"{"a":9007199254740991,"b":9007199254740992}"#,
                r#"{"a":9007199254740991,"b":"9007199254740992"}"#,
            ),
            ("[-9007199254740991,-9007199254740992]", r#"[-9007199254740991,"-9007199254740992"]"#),
            ("18446744073709551615", r#""18446744073709551615""#),
            ("[1e300,12345678901234567890.5,1]", "[1e300,12345678901234567890.5,1]"),
            (
                r#"{"18446744073709551615":"\"18446744073709551615\\"}"#,
                r#"{"18446744073709551615":"\"18446744073709551615\\"}"#,
            ),
            (r#"["ä\\",18446744073709551615]"#, r#"["ä\\","18446744073709551615"]"#),
            ("", ""),
        ];
        for (json, expected) in cases {
            assert_eq!(as_text(json), expected);
        }
    }
}

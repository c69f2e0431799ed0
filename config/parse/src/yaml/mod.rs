//! The one reader of YAML files.
//!
//! `yaml_serde` copies what each alias stands for, and parses a whole file before it looks at the
//! nesting. So a pass over the parser's events first checks that both stay within limits.

mod events;
mod limits;
mod outline;

use serde::{Deserialize, de::Error as _};
use yaml_serde::{Deserializer, Error};

pub use self::outline::Outline;

/// Reads a text with one document.
pub fn from_str<'a, T: Deserialize<'a>>(text: &'a str) -> Result<T, Error> {
    limits::check(text).map_err(Error::custom)?;
    yaml_serde::from_str(text).map_err(|error| explained(error, text))
}

/// Reads a text whose documents are separated by `---`.
pub fn documents<'a, T: Deserialize<'a>>(text: &'a str) -> Result<Vec<T>, Error> {
    limits::check(text).map_err(Error::custom)?;
    let all: Result<_, _> = Deserializer::from_str(text).map(T::deserialize).collect();
    all.map_err(|error| explained(error, text))
}

/// Names a character that the parser only describes, and says what to do.
fn explained(error: Error, text: &str) -> Error {
    let Some(place) = error.location() else { return error };
    if error.to_string().contains("mapping values are not allowed") {
        return Error::custom(format!(
            "a colon is not allowed here; put quotes around a value that has one, or correct the \
             indentation at line {} column {}",
            place.line(),
            place.column()
        ));
    }
    if !error.to_string().contains("cannot start any token") {
        return error;
    }

    let line = text.lines().nth(place.line().saturating_sub(1)).unwrap_or_default();
    let cause = match line.chars().nth(place.column().saturating_sub(1)) {
        Some('\t') => "YAML is indented with spaces, so replace the tab".into(),
        Some(sign) => format!("put quotes around the value that begins with {sign:?}"),
        None => return error,
    };
    Error::custom(format!("{cause} at line {} column {}", place.line(), place.column()))
}

#[cfg(test)]
mod tests {
    use yaml_serde::Value;

    use super::*;

    #[track_caller]
    fn assert_refused(text: &str, cause: &str) {
        let message = from_str::<Value>(text).unwrap_err().to_string();
        assert!(message.contains(cause), "{message}");
    }

    #[test]
    fn colon_in_a_plain_value_asks_for_quotes() {
        assert_refused("fee: a > 1 ? 0.9 : 1", "put quotes around a value that has one");
    }

    #[test]
    fn aliases_and_nesting_have_limits() {
        let list = "x,".repeat(10_000);
        let aliases = |count| format!("a: &a [{list}]\nb: [{}]", "*a,".repeat(count));
        assert!(from_str::<Value>(&aliases(10)).is_ok());
        assert_refused(
            &aliases(10_000),
            "its aliases stand for more than 16 MiB; use fewer at line 2",
        );

        let text = "x".repeat(1 << 20);
        assert_refused(&format!("a: &a {text}\nb: &b [*a,*a,*a,*a]\nc: [*b,*b,*b,*b]"), "line 3");
        assert_refused("a: &a [1, *a, *a]", "the alias *a stands inside its own anchor");

        // Brackets in quotes close nothing.
        for level in ["[", "- ", "[']',", "{a: "] {
            assert_refused(&level.repeat(100_000), "nested more than 128 deep");
        }
    }

    #[test]
    fn alias_never_gets_the_value_of_another_anchor() {
        assert_eq!(from_str::<Vec<u8>>("[&a 1, &a 2, *a]").unwrap(), [1, 2, 2]);
        assert_refused("[&a 1, &a 2, *a, &b 3]", "the anchor &a is defined twice");
        assert_eq!(documents::<[u8; 2]>("[&a 1, &b 2]\n---\n[&a 3, &b 4]").unwrap()[1], [3, 4]);
    }

    #[test]
    fn character_that_starts_nothing_is_named() {
        assert_refused("a:\n\tb: 1", "replace the tab at line 2");
        assert_refused("a: @b", "put quotes around the value that begins with '@'");
    }
}

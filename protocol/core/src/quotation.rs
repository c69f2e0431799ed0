//! Quotes text for messages that are hashed.
//!
//! Up to rules 3, a block's results hold their reasons in English. Which characters `{:?}` escapes
//! changes with the compiler, so nodes that were built by different ones would disagree.

mod printable;

use self::printable::PRINTABLE;

/// Returns the text as `{:?}` shows it in Rust 1.95, with which those rules were released.
pub fn quote(text: &str) -> String {
    let mut quoted = String::from('"');
    for character in text.chars() {
        match character {
            '\0' => quoted.push_str(r"\0"),
            '\t' | '\n' | '\r' | '"' | '\\' => quoted.extend(character.escape_default()),
            _ if is_printable(character) => quoted.push(character),
            _ => quoted.extend(character.escape_unicode()),
        }
    }
    quoted.push('"');
    quoted
}

fn is_printable(character: char) -> bool {
    if character.is_ascii() {
        return !character.is_ascii_control();
    }
    let point = u32::from(character);
    let range = PRINTABLE.partition_point(|&[_, last]| last < point);
    PRINTABLE.get(range).is_some_and(|&[first, _]| first <= point)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sha256::sha256;

    /// The digest is that of `format!("{all:?}")`, compiled by Rust 1.95.0.
    #[test]
    fn each_character_is_quoted_as_by_the_compiler_of_the_releases() {
        let all: String = ('\0'..=char::MAX).collect();
        assert_eq!(
            hex::encode(sha256(&[quote(&all).as_bytes()]).as_bytes()),
            "29e7370e7288dc467d47b81d2b5c9740d2b48fd6b0903ea9786495ba18a04a32"
        );
    }
}

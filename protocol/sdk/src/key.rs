//! Keys of a contract's state that consist of several parts.

use alloc::string::String;

use crate::scan::{escape, Eight};

/// The longest key. Allocating it at once avoids that the text grows step by step.
const ROOM_BYTES: usize = 128;

const HEX: &[u8; 16] = b"0123456789ABCDEF";

/// Makes a key from parts: `key(&["cash", "Larkspur Capital"])` is `cash/Larkspur%20Capital`.
/// Characters that a key cannot have, and `/` and `%`, are percent-encoded (RFC 3986), so different
/// parts never make the same key.
pub fn key(parts: &[&str]) -> String {
    let mut key = String::with_capacity(ROOM_BYTES);
    for (at, part) in parts.iter().enumerate() {
        if at > 0 {
            key.push('/');
        }
        let marks = |eight: Eight| {
            eight.below(b'!') | eight.above(b'~') | eight.equal(b'/') | eight.equal(b'%')
        };
        escape(part, &mut key, marks, |byte, key| {
            key.push('%');
            key.push(char::from(HEX[usize::from(byte >> 4)]));
            key.push(char::from(HEX[usize::from(byte & 15)]));
        });
    }
    key
}

/// The common prefix of all keys with these parts and more. Use it with
/// [`state::under`](crate::state::under).
pub fn prefix(parts: &[&str]) -> String {
    let mut prefix = key(parts);
    prefix.push('/');
    prefix
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_differs_if_any_part_differs() {
        assert_eq!(key(&["cash", "Larkspur Capital"]), "cash/Larkspur%20Capital");
        assert_eq!(key(&["a/b", "c"]), "a%2Fb/c");
        assert_ne!(key(&["a/b", "c"]), key(&["a", "b/c"]));
        assert_ne!(key(&["a%2Fb"]), key(&["a/b"]));
        assert_eq!(key(&["ü"]), "%C3%BC");
        assert_eq!(prefix(&["owner", "ada@Org01"]), "owner/ada@Org01/");
    }
}

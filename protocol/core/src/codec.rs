//! CBOR: the one encoding of everything that is hashed, signed, sent or stored.
//!
//! Only this module uses `serde_cbor`, which is no longer maintained (RUSTSEC-2021-0127), so it can
//! be replaced in one place. All input passes [`scan`] first. It refuses values that are too large
//! or too deep, indefinite lengths, tags, numbers that are not in their shortest form, and repeated
//! keys (RFC 8949, sections 4.2.1 and 5.6).

mod cursor;
pub mod decodings;
mod json;
mod reader;

use std::{collections::BTreeSet, fmt};

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use thiserror::Error;

pub use self::{cursor::Cursor, json::Json, reader::Item};

/// Limit: deepest nesting of values in CBOR. The innermost level holds no array or map, so these
/// nest 31 deep.
pub const MAX_DEPTH: usize = 32;

/// Limit: most items in one CBOR value: numbers, strings, arrays, maps, and the items in them.
///
/// One byte of input can be an item, and a decoded item takes up to 50 bytes of memory. Without
/// this bound, a frame full of empty strings would need almost a gigabyte. In decoded JSON, a map
/// with members takes about 640 bytes: use [`Json`] where it will do.
pub const MAX_ITEMS: usize = 1 << 20;

/// A map with more keys than this counts as large when repeated keys are looked for.
const FEW_KEYS: usize = 16;

/// Most bytes of a decoder's error message that are passed on. The message may quote the input.
const MAX_REASON_BYTES: usize = 200;

/// Why bytes were refused as CBOR of the expected type.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum CodecError {
    #[error("{size} bytes where at most {limit} are accepted")]
    Oversized { size: usize, limit: usize },
    #[error("nested deeper than {MAX_DEPTH} levels")]
    TooDeep,
    #[error("made of more than {MAX_ITEMS} items")]
    TooMany,
    #[error("ends in the middle of a value, at byte {at}")]
    Truncated { at: usize },
    #[error("{extra} bytes after the end of the value")]
    Trailing { extra: usize },
    #[error("{what} at byte {at}")]
    Refused { what: &'static str, at: usize },
    #[error("not of the expected shape: {0}")]
    Shape(String),
    #[error("not in the one encoding this value has")]
    NotCanonical,
}

/// Which CBOR items are accepted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Profile {
    /// The items that the protocol's own types consist of.
    Protocol,
    /// The items that JSON has too: no byte strings, keys are text, numbers are finite.
    Json,
}

/// Initial capacity of the output. Most values fit, so the buffer rarely has to grow, which would
/// take longer than encoding.
const ROOM_BYTES: usize = 256;

/// Encodes a value of one of the protocol's own types. This cannot fail: their maps have valid
/// keys, and there is no I/O.
pub fn encode<T: Serialize>(value: &T) -> Vec<u8> {
    encode_sized(value, ROOM_BYTES)
}

/// [Encodes](encode) a value that takes about `size` bytes.
pub fn encode_sized<T: Serialize>(value: &T, size: usize) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(size);
    serde_cbor::to_writer(&mut bytes, value).expect("types of the protocol always encode");
    bytes
}

/// Decodes exactly one value from at most `limit` bytes.
pub fn decode<T: DeserializeOwned>(bytes: &[u8], limit: usize) -> Result<T, CodecError> {
    decode_in_place(bytes, limit)
}

/// Like [`decode`], for a type that borrows from the input.
pub fn decode_in_place<'a, T: Deserialize<'a>>(
    bytes: &'a [u8],
    limit: usize,
) -> Result<T, CodecError> {
    check_size(bytes, limit)?;
    scan(bytes, Profile::Protocol)?;
    reader::read(bytes).map_err(shape)
}

fn shape(error: impl fmt::Display) -> CodecError {
    CodecError::Shape(clip(&error.to_string()))
}

/// Shortens a decoder's message, which may quote a whole hostile input. Control characters are
/// escaped, so the result stays on one line, and is not much longer in a log or in JSON.
pub fn clip(reason: &str) -> String {
    let mut clipped = String::new();
    for character in reason.chars() {
        if character.is_control() {
            clipped.extend(character.escape_default());
        } else {
            clipped.push(character);
        }
        if clipped.len() >= MAX_REASON_BYTES {
            break;
        }
    }
    clipped
}

/// Like [`decode`], but accepts only the bytes that [`encode`] gives for the value. So each value
/// has exactly one encoding.
pub fn decode_canonical<T: DeserializeOwned + Serialize>(
    bytes: &[u8],
    limit: usize,
) -> Result<T, CodecError> {
    let value = decode(bytes, limit)?;
    if encode_sized(&value, bytes.len()) == bytes {
        Ok(value)
    } else {
        Err(CodecError::NotCanonical)
    }
}

/// Converts CBOR of [`Profile::Json`] to JSON.
pub fn to_json(bytes: &[u8], limit: usize) -> Result<serde_json::Value, CodecError> {
    Json::of(bytes, limit)?.decode()
}

/// Converts CBOR of [`Profile::Protocol`] to JSON for people, without knowing its type. Byte
/// strings become hexadecimal text, as in the JSON of the protocol's own types.
pub fn to_readable(bytes: &[u8], limit: usize) -> Result<serde_json::Value, CodecError> {
    check_size(bytes, limit)?;
    scan(bytes, Profile::Protocol)?;
    readable(serde_cbor::from_slice(bytes).map_err(shape)?)
}

/// Recursion is safe: the value was scanned, so it is nested no deeper than [`MAX_DEPTH`].
fn readable(value: serde_cbor::Value) -> Result<serde_json::Value, CodecError> {
    use serde_cbor::Value;
    let shape = |what: &str| CodecError::Shape(what.to_owned());
    Ok(match value {
        Value::Null => serde_json::Value::Null,
        Value::Bool(value) => value.into(),
        Value::Integer(value) => match (u64::try_from(value), i64::try_from(value)) {
            (Ok(value), _) => value.into(),
            (_, Ok(value)) => value.into(),
            _ => return Err(shape("an integer beyond 64 bits")),
        },
        Value::Float(value) => value.into(),
        Value::Bytes(bytes) => hex::encode(bytes).into(),
        Value::Text(text) => text.into(),
        Value::Array(items) => items.into_iter().map(readable).collect::<Result<_, _>>()?,
        Value::Map(entries) => {
            let entry = |(key, value)| match key {
                Value::Text(key) => Ok((key, readable(value)?)),
                _ => Err(shape("a map key that is not text")),
            };
            serde_json::Value::Object(entries.into_iter().map(entry).collect::<Result<_, _>>()?)
        }
        _ => return Err(shape("neither a number, nor text, nor bytes, nor made of those")),
    })
}

fn check_size(bytes: &[u8], limit: usize) -> Result<(), CodecError> {
    if bytes.len() > limit {
        return Err(CodecError::Oversized { size: bytes.len(), limit });
    }
    Ok(())
}

/// Checks that `bytes` hold exactly one acceptable item, without decoding it. Returns the number of
/// values in it, itself included. Keys of maps do not count.
pub fn scan(bytes: &[u8], profile: Profile) -> Result<usize, CodecError> {
    let mut scanner = Scanner::new(bytes, profile);
    scanner.item(1)?;
    match bytes.len() - scanner.at {
        0 => Ok(scanner.items - scanner.keys),
        extra => Err(CodecError::Trailing { extra }),
    }
}

/// The length in bytes of the first item of a CBOR sequence (RFC 8742).
pub fn first_item(bytes: &[u8]) -> Result<usize, CodecError> {
    let mut scanner = Scanner { unique_keys: false, ..Scanner::new(bytes, Profile::Protocol) };
    scanner.item(1)?;
    Ok(scanner.at)
}

/// The content of a byte string, if `encoded` is exactly one in the encoding that [`encode`] gives
/// it.
pub fn byte_string(encoded: &[u8]) -> Option<&[u8]> {
    let mut scanner = Scanner::new(encoded, Profile::Protocol);
    let [first] = scanner.take_array().ok()?;
    let length = scanner.argument(first & 0x1f, 0).ok()?;
    let content = scanner.take_long(length).ok()?;
    (first >> 5 == major::BYTES && scanner.at == encoded.len()).then_some(content)
}

struct Scanner<'a> {
    bytes: &'a [u8],
    at: usize,
    profile: Profile,
    /// Whether to check that keys are unique. Off when keys are scanned a second time: otherwise,
    /// each level of nested maps would double the work.
    unique_keys: bool,
    /// Number of items that were begun, and how many of them are keys of maps.
    items: usize,
    keys: usize,
}

/// The major types of RFC 8949, section 3.1, that are used here.
mod major {
    pub const UNSIGNED: u8 = 0;
    pub const NEGATIVE: u8 = 1;
    pub const BYTES: u8 = 2;
    pub const TEXT: u8 = 3;
    pub const ARRAY: u8 = 4;
    pub const MAP: u8 = 5;
    pub const SIMPLE: u8 = 7;
}

impl<'a> Scanner<'a> {
    fn new(bytes: &'a [u8], profile: Profile) -> Self {
        Self { bytes, at: 0, profile, unique_keys: true, items: 0, keys: 0 }
    }

    fn item(&mut self, depth: usize) -> Result<(), CodecError> {
        self.items += 1;
        if self.items > MAX_ITEMS {
            return Err(CodecError::TooMany);
        }
        let start = self.at;
        let refused = |what| Err(CodecError::Refused { what, at: start });
        let first = self.take(1)?[0];
        let kind = first >> 5;
        let info = first & 0x1f;
        if kind == major::SIMPLE {
            return self.simple(info, start);
        }
        let argument = self.argument(info, start)?;
        match kind {
            major::UNSIGNED => Ok(()),
            major::NEGATIVE if argument > i64::MAX as u64 => {
                refused("a negative number below -2^63")
            }
            major::NEGATIVE => Ok(()),
            major::BYTES if self.profile == Profile::Json => {
                refused("a byte string where JSON has none")
            }
            major::BYTES => self.take_long(argument).map(|_| ()),
            major::TEXT => self.text(argument, start),
            major::ARRAY | major::MAP if depth >= MAX_DEPTH => Err(CodecError::TooDeep),
            major::ARRAY => (0..argument).try_for_each(|_| self.item(depth + 1)),
            major::MAP => self.map(argument, depth),
            _ => refused("a tag"),
        }
    }

    /// Finds repeated keys by comparing neighbours, as long as the keys are in ascending order. If
    /// they are not, the keys of a small map are compared with each other, and those of a large one
    /// are put into a set.
    fn map(&mut self, entries: u64, depth: usize) -> Result<(), CodecError> {
        let first_key_at = self.at;
        let mut few: [&'a [u8]; FEW_KEYS] = [&[]; FEW_KEYS];
        let mut last: &'a [u8] = &[];
        let mut ascending: bool = true;
        let mut seen: Option<BTreeSet<&'a [u8]>> = None;
        for entry in 0..entries {
            let start = self.at;
            if self.profile == Profile::Json
                && self.bytes.get(start).is_some_and(|b| b >> 5 != major::TEXT)
            {
                return Err(CodecError::Refused { what: "a map key that is not text", at: start });
            }
            self.keys += 1;
            self.item(depth + 1)?;
            let key = &self.bytes[start..self.at];
            // Most keys differ in their first byte, which a loop finds sooner than a call of
            // `memcmp`.
            ascending = ascending && last.iter().lt(key);
            let before = usize::try_from(entry).ok().and_then(|entry| few.get(..entry));
            let is_repeated = match before {
                _ if ascending || !self.unique_keys => false,
                Some(before) => before.contains(&key),
                None => {
                    if seen.is_none() {
                        seen = Some(self.keys_before(first_key_at, entry, depth)?);
                    }
                    seen.as_mut().is_some_and(|seen| !seen.insert(key))
                }
            };
            if is_repeated {
                return Err(CodecError::Refused { what: "a repeated map key", at: start });
            }
            if let Some(place) = usize::try_from(entry).ok().and_then(|entry| few.get_mut(entry)) {
                *place = key;
            }
            last = key;
            self.item(depth + 1)?;
        }
        Ok(())
    }

    fn keys_before(
        &self,
        from: usize,
        entries: u64,
        depth: usize,
    ) -> Result<BTreeSet<&'a [u8]>, CodecError> {
        let mut again =
            Scanner { at: from, unique_keys: false, ..Scanner::new(self.bytes, self.profile) };
        let mut keys = BTreeSet::new();
        for _ in 0..entries {
            let start = again.at;
            again.item(depth + 1)?;
            keys.insert(&self.bytes[start..again.at]);
            again.item(depth + 1)?;
        }
        Ok(keys)
    }

    fn simple(&mut self, info: u8, start: usize) -> Result<(), CodecError> {
        let finite = match info {
            20..=22 => true,
            25 => u16::from_be_bytes(self.take_array()?) & 0x7c00 != 0x7c00,
            26 => f32::from_be_bytes(self.take_array()?).is_finite(),
            27 => f64::from_be_bytes(self.take_array()?).is_finite(),
            _ => {
                return Err(CodecError::Refused {
                    what: "a simple value other than false, true, null",
                    at: start,
                });
            }
        };
        if finite {
            Ok(())
        } else {
            Err(CodecError::Refused { what: "a number that is not finite", at: start })
        }
    }

    fn argument(&mut self, info: u8, start: usize) -> Result<u64, CodecError> {
        let (value, least) = match info {
            0..=23 => return Ok(u64::from(info)),
            24 => (u64::from(self.take(1)?[0]), 24),
            25 => (u64::from(u16::from_be_bytes(self.take_array()?)), 1 << 8),
            26 => (u64::from(u32::from_be_bytes(self.take_array()?)), 1 << 16),
            27 => (u64::from_be_bytes(self.take_array()?), 1 << 32),
            31 => return Err(CodecError::Refused { what: "an indefinite length", at: start }),
            _ => return Err(CodecError::Refused { what: "a reserved length", at: start }),
        };
        if value < least {
            return Err(CodecError::Refused {
                what: "a number not in its shortest form",
                at: start,
            });
        }
        Ok(value)
    }

    fn text(&mut self, length: u64, start: usize) -> Result<(), CodecError> {
        let bytes = self.take_long(length)?;
        // Most texts are short and ASCII, which is found out faster.
        if bytes.is_ascii() || str::from_utf8(bytes).is_ok() {
            Ok(())
        } else {
            Err(CodecError::Refused { what: "text that is not UTF-8", at: start })
        }
    }

    fn take_long(&mut self, length: u64) -> Result<&'a [u8], CodecError> {
        let length =
            usize::try_from(length).map_err(|_| CodecError::Truncated { at: self.bytes.len() })?;
        self.take(length)
    }

    fn take(&mut self, length: usize) -> Result<&'a [u8], CodecError> {
        let end = self.at.checked_add(length).filter(|end| *end <= self.bytes.len());
        let end = end.ok_or(CodecError::Truncated { at: self.bytes.len() })?;
        let taken = &self.bytes[self.at..end];
        self.at = end;
        Ok(taken)
    }

    fn take_array<const N: usize>(&mut self) -> Result<[u8; N], CodecError> {
        Ok(self.take(N)?.try_into().expect("take gives what was asked"))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    pub fn json() -> impl Strategy<Value = serde_json::Value> {
        let leaf = prop_oneof![
            Just(serde_json::Value::Null),
            any::<bool>().prop_map(serde_json::Value::from),
            any::<i64>().prop_map(serde_json::Value::from),
            any::<u64>().prop_map(serde_json::Value::from),
            prop::num::f64::NORMAL.prop_map(serde_json::Value::from),
            ".{0,12}".prop_map(serde_json::Value::from),
        ];
        leaf.prop_recursive(5, 64, 8, |inner| {
            prop_oneof![
                prop::collection::vec(inner.clone(), 0..8).prop_map(serde_json::Value::from),
                prop::collection::btree_map(".{0,8}", inner, 0..8)
                    .prop_map(|map| serde_json::Value::Object(map.into_iter().collect())),
            ]
        })
    }

    proptest! {
        #[test]
        fn json_survives_encoding(value in json()) {
            let bytes = encode(&value);
            prop_assert_eq!(to_json(&bytes, bytes.len()).unwrap(), value);
        }

        #[test]
        fn random_bytes_cause_no_panic(bytes in prop::collection::vec(any::<u8>(), 0..256)) {
            let _ = decode::<serde_json::Value>(&bytes, 256);
            let _ = to_json(&bytes, 256);
            let _ = first_item(&bytes);
        }

        #[test]
        fn canonical_encoding_of_a_value_is_unique(value in json(), at in any::<prop::sample::Index>(), flip in 1u8..) {
            let mut bytes = encode(&value);
            let at = at.index(bytes.len());
            bytes[at] ^= flip;
            if let Ok(other) = decode_canonical::<serde_json::Value>(&bytes, bytes.len()) {
                // The bytes are compared, not the values: -0.0 equals 0.0, but has another
                // encoding.
                prop_assert_ne!(encode(&other), encode(&value));
            }
        }
    }

    proptest! {
        #[test]
        fn repeated_keys_are_found_in_any_order(keys in prop::collection::vec(0..200_u8, 0..40)) {
            let mut bytes = vec![0xb8, keys.len() as u8];
            let mut starts = Vec::new();
            for key in &keys {
                starts.push(bytes.len());
                bytes.extend([0x61, key % 100, 0x00]);
            }
            if keys.len() < 24 {
                bytes.splice(..2, [0xa0 | keys.len() as u8]);
                starts.iter_mut().for_each(|start| *start -= 1);
            }
            let mut seen = BTreeSet::new();
            let repeated = keys.iter().position(|key| !seen.insert(key % 100));
            let expected = match repeated {
                Some(at) => Err(CodecError::Refused { what: "a repeated map key", at: starts[at] }),
                None => Ok(1 + keys.len()),
            };
            prop_assert_eq!(scan(&bytes, Profile::Json), expected);
        }
    }

    /// Nested maps with unordered keys on every level, so that the keys of every level are scanned
    /// again.
    #[test]
    fn unordered_map_keys_count_once_in_the_limit_of_items() {
        let mut value = vec![0x00];
        for level in 0..MAX_DEPTH - 1 {
            let wide = if level == 0 { 20_000u16 } else { 1 };
            let mut map = vec![0xb9];
            map.extend((wide + 1).to_be_bytes());
            if wide + 1 < 256 {
                map = vec![0xa0 | (wide + 1) as u8];
            }
            map.extend([0x19, 0xff, 0xff]);
            map.extend(&value);
            for key in (1_000..1_000 + wide).rev() {
                map.push(0x19);
                map.extend(key.to_be_bytes());
                map.push(0x00);
            }
            value = map;
        }
        let bytes = &value;
        let profile = Profile::Protocol;
        let mut scanner = Scanner::new(bytes, profile);
        assert_eq!(scanner.item(1), Ok(()));
        assert_eq!(scan(bytes, profile), Ok(1 + scanner.keys), "each key has a value");
        assert!(scanner.items < 50_000, "an item counts once, however often its bytes are read");
    }

    #[test]
    fn scan_names_each_reason_for_a_refusal() {
        let nested = [vec![0x81; MAX_DEPTH], vec![0x00]].concat();
        let cases: [(&[u8], CodecError); 11] = [
            (&nested, CodecError::TooDeep),
            (
                &[0x18, 0x17],
                CodecError::Refused { what: "a number not in its shortest form", at: 0 },
            ),
            (&[0x9f, 0xff], CodecError::Refused { what: "an indefinite length", at: 0 }),
            (&[0xc0, 0x00], CodecError::Refused { what: "a tag", at: 0 }),
            (
                &[0xa2, 0x61, 0x61, 0x00, 0x61, 0x61, 0x00],
                CodecError::Refused { what: "a repeated map key", at: 4 },
            ),
            (
                &[0xa3, 0x61, 0x62, 0x00, 0x61, 0x61, 0x00, 0x61, 0x62, 0x00],
                CodecError::Refused { what: "a repeated map key", at: 7 },
            ),
            (&[0x00, 0x00], CodecError::Trailing { extra: 1 }),
            (&[0x62, 0x61], CodecError::Truncated { at: 2 }),
            (&[0x61, 0xff], CodecError::Refused { what: "text that is not UTF-8", at: 0 }),
            (
                &[0xf9, 0x7e, 0x00],
                CodecError::Refused { what: "a number that is not finite", at: 0 },
            ),
            (
                &[0x9b, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff],
                CodecError::Truncated { at: 9 },
            ),
        ];
        for (bytes, expected) in cases {
            assert_eq!(scan(bytes, Profile::Protocol), Err(expected), "{bytes:02x?}");
        }
        assert!(scan(&nested[1..], Profile::Protocol).is_ok());
        assert_eq!(decode::<u8>(&[0x01], 0), Err(CodecError::Oversized { size: 1, limit: 0 }));
        assert!(scan(&[0x41, 0x00], Profile::Protocol).is_ok());
        assert!(scan(&[0x41, 0x00], Profile::Json).is_err());
        assert!(scan(&[0xa1, 0x00, 0x00], Profile::Json).is_err());
    }

    #[test]
    fn readable_json_equals_that_of_the_type() {
        use crate::types::{Hash, Height};
        let value = (
            Height::new(u64::MAX),
            i64::MIN,
            Hash::from_bytes([0xab; 32]),
            [None, Some("text")],
            1.5,
            true,
        );
        let shown = to_readable(&encode(&value), 100).unwrap();
        assert_eq!(shown, serde_json::to_value(value).unwrap());
        let map = BTreeMap::from([("b", 1), ("a", 2)]);
        assert_eq!(to_readable(&encode(&map), 100).unwrap().to_string(), r#"{"a":2,"b":1}"#);
        assert!(matches!(
            to_readable(&encode(&BTreeMap::from([(1, 2)])), 100),
            Err(CodecError::Shape(_))
        ));
        assert!(matches!(to_readable(&encode(&map), 3), Err(CodecError::Oversized { .. })));
        assert!(to_readable(&[0x61], 100).is_err(), "cut short");
    }
}

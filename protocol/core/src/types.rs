//! Types for values that must not be confused: heights, rounds, times, hashes, names.
//!
//! A hash is 32 bytes in CBOR, and 64 hexadecimal digits in JSON and YAML. Numbers do not convert
//! to heights and rounds implicitly, and their arithmetic does not overflow.

use std::{fmt, str::FromStr};

use ecow::EcoString;
use schemars::JsonSchema;
use serde::{
    Deserialize, Deserializer, Serialize, Serializer,
    de::{self, Error as _},
};
use thiserror::Error;

use crate::codec::clip;
pub use crate::rules_version::RulesVersion;

/// The position of a block in the chain. Genesis has height 0.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Default,
    Serialize,
    Deserialize,
    JsonSchema,
)]
#[serde(transparent)]
#[schemars(inline, description = "")]
pub struct Height(u64);

impl Height {
    pub const GENESIS: Self = Self(0);

    pub const fn new(height: u64) -> Self {
        Self(height)
    }

    pub const fn get(self) -> u64 {
        self.0
    }

    /// The next height. It saturates at the largest number, which no chain reaches.
    pub const fn next(self) -> Self {
        Self(self.0.saturating_add(1))
    }

    /// The previous height, or `None` for genesis.
    pub fn previous(self) -> Option<Self> {
        self.0.checked_sub(1).map(Self)
    }
}

impl fmt::Display for Height {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// One attempt to decide a height. The first one is round 0.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Default,
    Serialize,
    Deserialize,
    JsonSchema,
)]
#[serde(transparent)]
#[schemars(inline, description = "")]
pub struct Round(u32);

impl Round {
    pub const ZERO: Self = Self(0);

    pub const fn new(round: u32) -> Self {
        Self(round)
    }

    pub const fn get(self) -> u32 {
        self.0
    }
}

impl fmt::Display for Round {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Milliseconds since 1970-01-01 UTC.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Default,
    Serialize,
    Deserialize,
    JsonSchema,
)]
#[serde(transparent)]
#[schemars(rename = "Time")]
pub struct Timestamp(u64);

impl Timestamp {
    pub const fn from_millis(millis: u64) -> Self {
        Self(millis)
    }

    pub const fn millis(self) -> u64 {
        self.0
    }

    pub const fn plus_millis(self, millis: u64) -> Self {
        Self(self.0.saturating_add(millis))
    }

    pub const fn minus_millis(self, millis: u64) -> Self {
        Self(self.0.saturating_sub(millis))
    }
}

impl fmt::Display for Timestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// A SHA-256 hash.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, JsonSchema)]
#[schemars(with = "String", extend("pattern" = "^[0-9a-f]{64}$"))]
pub struct Hash([u8; 32]);

impl Hash {
    pub const ZERO: Self = Self([0; 32]);

    pub const fn from_bytes(bytes: [u8; 32]) -> Self {
        Self(bytes)
    }

    pub const fn as_bytes(&self) -> &[u8; 32] {
        &self.0
    }

    /// The first eight digits, for logs.
    pub fn short(&self) -> String {
        hex::encode(&self.0[..4])
    }
}

impl fmt::Display for Hash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut digits = [0; 64];
        hex::encode_to_slice(self.0, &mut digits).map_err(|_| fmt::Error)?;
        f.write_str(str::from_utf8(&digits).map_err(|_| fmt::Error)?)
    }
}

impl fmt::Debug for Hash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// The error for a text that is not a hash.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("a hash is 64 hexadecimal digits")]
pub struct InvalidHash;

impl FromStr for Hash {
    type Err = InvalidHash;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let mut bytes = [0; 32];
        hex::decode_to_slice(text, &mut bytes).map_err(|_| InvalidHash)?;
        Ok(Self(bytes))
    }
}

impl Serialize for Hash {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        fixed_bytes::serialize(&self.0, serializer)
    }
}

impl<'de> Deserialize<'de> for Hash {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        fixed_bytes::deserialize(deserializer).map(Self)
    }
}

/// Bytes of a fixed length: a byte string in CBOR, hexadecimal text in formats for people.
pub mod fixed_bytes {
    use serde::de::{SeqAccess, Visitor};

    use super::*;

    /// The length of a signature, which is the longest of these values.
    const MAX_FIXED_BYTES: usize = 64;

    pub fn serialize<S: Serializer, const N: usize>(
        bytes: &[u8; N],
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        const { assert!(N <= MAX_FIXED_BYTES) };
        if serializer.is_human_readable() {
            // On the stack: responses of the API contain many hashes, and a heap allocation for
            // each would take most of the time.
            let mut room = [0; 2 * MAX_FIXED_BYTES];
            let digits = &mut room[..2 * bytes.len()];
            hex::encode_to_slice(bytes, digits).map_err(serde::ser::Error::custom)?;
            serializer.serialize_str(str::from_utf8(digits).map_err(serde::ser::Error::custom)?)
        } else {
            serializer.serialize_bytes(bytes)
        }
    }

    pub fn deserialize<'de, const N: usize, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<[u8; N], D::Error> {
        if deserializer.is_human_readable() {
            let text = String::deserialize(deserializer)?;
            let mut bytes = [0; N];
            // The text is not quoted: somebody may have put a private key where a public one
            // belongs.
            hex::decode_to_slice(&text, &mut bytes).map_err(|_| {
                D::Error::custom(format!(
                    "expected {} hexadecimal digits, got a text of {} bytes",
                    2 * N,
                    text.len()
                ))
            })?;
            Ok(bytes)
        } else {
            deserializer.deserialize_bytes(ArrayVisitor)
        }
    }

    /// Accepts what `serde_bytes::ByteBuf` accepts, without allocating memory for bytes.
    struct ArrayVisitor<const N: usize>;

    impl<'de, const N: usize> Visitor<'de> for ArrayVisitor<N> {
        type Value = [u8; N];

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("byte array")
        }

        fn visit_bytes<E: de::Error>(self, bytes: &[u8]) -> Result<[u8; N], E> {
            bytes
                .try_into()
                .map_err(|_| E::custom(format!("expected {N} bytes, got {}", bytes.len())))
        }

        fn visit_str<E: de::Error>(self, text: &str) -> Result<[u8; N], E> {
            self.visit_bytes(text.as_bytes())
        }

        fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<[u8; N], A::Error> {
            let mut bytes = Vec::new();
            while let Some(byte) = items.next_element()? {
                bytes.push(byte);
            }
            self.visit_bytes(&bytes)
        }
    }
}

/// Limit: most characters in a name.
pub const MAX_NAME_CHARS: usize = 64;

/// The name of a node, user, organisation, network or policy: 1 to 64 of `A-Z a-z 0-9 . _ -`,
/// starting with a letter or digit. So it is safe in a file name, a URL and the subject of a
/// certificate.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, JsonSchema)]
#[schemars(with = "String", extend("pattern" = "^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$"))]
pub struct Name(EcoString);

/// The error for a text that is not a name or an identity.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum InvalidName {
    #[error(
        "{0:?} is not a name: 1 to {MAX_NAME_CHARS} letters, digits, '.', '_' or '-', a letter or \
         digit first"
    )]
    Name(String),
    #[error(
        "{0:?} does not say of which organisation: write NAME@ORGANISATION, such as trader@Org01"
    )]
    NoOrganisation(String),
}

impl Name {
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl FromStr for Name {
    type Err = InvalidName;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let allowed =
            |byte: &u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'-');
        let first_ok = text.as_bytes().first().is_some_and(u8::is_ascii_alphanumeric);
        if first_ok && text.len() <= MAX_NAME_CHARS && text.as_bytes().iter().all(allowed) {
            Ok(Self(text.into()))
        } else {
            Err(InvalidName::Name(clip(text)))
        }
    }
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl fmt::Debug for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self.as_str(), f)
    }
}

impl Serialize for Name {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.0)
    }
}

impl<'de> Deserialize<'de> for Name {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_str(NameVisitor)
    }
}

/// Accepts what `String` accepts, without allocating memory for it.
struct NameVisitor;

impl de::Visitor<'_> for NameVisitor {
    type Value = Name;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a string")
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Name, E> {
        text.parse().map_err(E::custom)
    }

    fn visit_bytes<E: de::Error>(self, bytes: &[u8]) -> Result<Name, E> {
        let text = str::from_utf8(bytes)
            .map_err(|_| E::invalid_value(de::Unexpected::Bytes(bytes), &self))?;
        self.visit_str(text)
    }
}

/// The identity of a node or user: its name within its organisation. In text, it is
/// `name@organisation`.
#[derive(
    Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema,
)]
#[serde(deny_unknown_fields)]
pub struct Identity {
    pub name: Name,
    pub organisation: Name,
}

impl Identity {
    pub fn new(name: Name, organisation: Name) -> Self {
        Self { name, organisation }
    }
}

impl fmt::Display for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.name, self.organisation)
    }
}

impl FromStr for Identity {
    type Err = InvalidName;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (name, organisation) =
            text.split_once('@').ok_or_else(|| InvalidName::NoOrganisation(clip(text)))?;
        Ok(Self::new(name.parse()?, organisation.parse()?))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn name_accepts_only_safe_characters() {
        for good in ["node0", "Org01", "a", "x.y_z-1"] {
            assert!(good.parse::<Name>().is_ok(), "{good}");
        }
        let long = "a".repeat(MAX_NAME_CHARS + 1);
        for bad in ["", ".hidden", "-flag", "a/b", "a b", "é", "a@b", long.as_str()] {
            assert!(bad.parse::<Name>().is_err(), "{bad}");
        }
        assert_eq!("n@o".parse::<Identity>().unwrap().to_string(), "n@o");
        assert!("n".parse::<Identity>().is_err());
    }

    #[test]
    fn hash_is_bytes_in_cbor_and_hexadecimal_in_json() {
        let hash = Hash::from_bytes([7; 32]);
        assert_eq!(crate::codec::encode(&hash).len(), 34);
        assert_eq!(serde_json::to_string(&hash).unwrap(), format!("\"{}\"", "07".repeat(32)));
        assert_eq!(hash.to_string().parse::<Hash>(), Ok(hash));
        assert!("07".parse::<Hash>().is_err());
    }

    /// Ledgers hold hashes and names in each of these forms.
    #[test]
    fn hash_and_name_are_read_from_any_form_that_bytes_and_text_have() {
        use crate::codec::{CodecError, decode, encode};
        use serde_bytes::{ByteBuf, Bytes};

        let short = "a".repeat(32);
        let forms = [
            encode(&Bytes::new(&[7; 32])),
            encode(&[7_u8; 32]),
            encode(&short),
            encode(&Bytes::new(short.as_bytes())),
            encode(&Bytes::new(&[0xff; 31])),
            encode(&"a b"),
            encode(&300),
            encode(&[300; 32]),
            encode(&None::<u8>),
        ];
        for form in &forms {
            let shape = |reason: String| CodecError::Shape(reason);
            let hash = decode::<ByteBuf>(form, 100).and_then(|bytes| {
                let count = bytes.len();
                let hash = bytes.into_vec().try_into().map(Hash::from_bytes);
                hash.map_err(|_| shape(format!("expected 32 bytes, got {count}")))
            });
            assert_eq!(decode::<Hash>(form, 100), hash, "{form:02x?}");
            let name = decode::<String>(form, 100).and_then(|text| {
                text.parse().map_err(|error: InvalidName| shape(clip(&error.to_string())))
            });
            assert_eq!(decode::<Name>(form, 100), name, "{form:02x?}");
        }
    }
}

//! The values that conditions compare.

use std::{borrow::Cow, mem::discriminant};

use minidlt_protocol::keyed::check_key;
use serde_json::{Number, Value};

/// A number as bytes that sort like numbers.
pub type NumberKey = [u8; 10];

/// A value that can be searched for. Queries compare only values of the same kind.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Scalar<'a> {
    Null,
    Bool(bool),
    Number(NumberKey),
    Text(Cow<'a, str>),
}

impl<'a> Scalar<'a> {
    /// `None` for lists and objects, which cannot be searched for.
    pub fn of(value: &'a Value) -> Option<Self> {
        match value {
            Value::Null => Some(Self::Null),
            Value::Bool(value) => Some(Self::Bool(*value)),
            Value::Number(number) => Some(Self::Number(number_key(number))),
            Value::String(text) => Some(Self::Text(Cow::Borrowed(text))),
            Value::Array(_) | Value::Object(_) => None,
        }
    }

    pub fn into_owned(self) -> Scalar<'static> {
        match self {
            Self::Null => Scalar::Null,
            Self::Bool(value) => Scalar::Bool(value),
            Self::Number(number) => Scalar::Number(number),
            Self::Text(text) => Scalar::Text(text.into_owned().into()),
        }
    }

    pub fn is_of_kind(&self, other: &Scalar<'_>) -> bool {
        discriminant(self) == discriminant(other)
    }

    /// The key of a record whose key has one field, with this value. `None` if no record can have it there.
    pub fn record_key(&self) -> Option<String> {
        match self {
            Self::Text(text) => check_key(text).ok().map(|()| text.to_string()),
            Self::Number([float @ .., high, low]) => {
                let ordered = u64::from_be_bytes(*float);
                let float = f64::from_bits(if ordered >> 63 == 1 { ordered ^ 1 << 63 } else { !ordered });
                let whole = (float as i128).saturating_add(u16::from_be_bytes([*high, *low]).into());
                (float.fract() == 0.0).then(|| whole.to_string())
            }
            Self::Null | Self::Bool(_) => None,
        }
    }
}

/// The key of a number. Nodes store each JSON number as a 64-bit integer or as a float. In the range of 64-bit
/// integers, neighbouring floats differ by at most 2,048, so the difference fits into its 2 bytes.
pub fn number_key(number: &Number) -> NumberKey {
    let (float, rest) = match (number.as_u64(), number.as_i64()) {
        (Some(integer), _) => split(i128::from(integer)),
        (None, Some(integer)) => split(i128::from(integer)),
        // Converts -0.0 to 0.0, so that both have the same key.
        (None, None) => (number.as_f64().unwrap_or_default() + 0.0, 0),
    };
    let bits = float.to_bits();
    let ordered = if float.is_sign_negative() { !bits } else { bits | 1 << 63 };
    let mut key = [0; 10];
    key[..8].copy_from_slice(&ordered.to_be_bytes());
    key[8..].copy_from_slice(&rest.to_be_bytes());
    key
}

/// The greatest float that is not above an integer, and the difference.
fn split(integer: i128) -> (f64, u16) {
    let nearest = integer as f64;
    let float = if nearest as i128 > integer { nearest.next_down() } else { nearest };
    let rest = integer - float as i128;
    (float, u16::try_from(rest).unwrap_or(u16::MAX))
}

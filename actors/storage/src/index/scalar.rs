//! Values that can be searched for, and their keys in the index.
//!
//! | value | key | order |
//! |---|---|---|
//! | too many to index | 0 | |
//! | null | 1 | |
//! | false, true | 2, then 0 or 1 | |
//! | number | 3, the greatest float that is not above it (8 bytes), the difference (2 bytes) | exact |
//! | text | 4, its bytes with each zero byte as `00 ff`, then `00 00` | by code points |
//! | longer text | 4, its first [`KEY_TEXT_BYTES`], `00 01`, 8 bytes of its SHA-256 | the same, for these first bytes |
//!
//! No key is the beginning of another one. If a key does not contain the whole value, the transaction itself is
//! checked.

use std::borrow::Cow;

use minidlt_protocol::keyed::check_key;
use openssl::sha::sha256;
use serde_json::{Number, Value};

/// Limit: most bytes of a text in its key. A hash stands for the rest, and the ledger decides.
pub const KEY_TEXT_BYTES: usize = 96;
const HASH_BYTES: usize = 8;

/// The key under which a record is that has too many values in a field.
pub const MANY: &[u8] = &[0];
const NULL: u8 = 1;
const BOOL: u8 = 2;
const NUMBER: u8 = 3;
const TEXT: u8 = 4;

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

    fn kind(&self) -> u8 {
        match self {
            Self::Null => NULL,
            Self::Bool(_) => BOOL,
            Self::Number(_) => NUMBER,
            Self::Text(_) => TEXT,
        }
    }

    pub fn is_of_kind(&self, other: &Scalar<'_>) -> bool {
        self.kind() == other.kind()
    }

    /// Whether no other value has the same key.
    pub fn has_whole_key(&self) -> bool {
        !matches!(self, Self::Text(text) if text.len() > KEY_TEXT_BYTES)
    }

    pub fn put_key(&self, key: &mut Vec<u8>) {
        key.push(self.kind());
        match self {
            Self::Null => {}
            Self::Bool(value) => key.push(u8::from(*value)),
            Self::Number(number) => key.extend_from_slice(number),
            Self::Text(text) if self.has_whole_key() => {
                put_escaped(key, text.as_bytes());
                key.extend_from_slice(&[0, 0]);
            }
            Self::Text(text) => {
                put_cut(key, text);
                key.extend_from_slice(&sha256(text.as_bytes())[..HASH_BYTES]);
            }
        }
    }

    pub fn key(&self) -> Vec<u8> {
        let mut key = Vec::new();
        self.put_key(&mut key);
        key
    }

    /// The key from which all values that are not below this one begin. If the key does not contain the whole value,
    /// some values below it may follow, too.
    pub fn least_key(&self) -> Vec<u8> {
        match self {
            Self::Text(text) if !self.has_whole_key() => {
                let mut key = vec![TEXT];
                put_cut(&mut key, text);
                key
            }
            _ => self.key(),
        }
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

    /// The range of all keys of this kind: the first one, and the first one after it.
    pub fn kind_keys(&self) -> [Vec<u8>; 2] {
        [vec![self.kind()], vec![self.kind() + 1]]
    }
}

fn put_escaped(key: &mut Vec<u8>, bytes: &[u8]) {
    for byte in bytes {
        key.push(*byte);
        if *byte == 0 {
            key.push(0xff);
        }
    }
}

fn put_cut(key: &mut Vec<u8>, text: &str) {
    put_escaped(key, &text.as_bytes()[..KEY_TEXT_BYTES]);
    key.extend_from_slice(&[0, 1]);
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

#[cfg(test)]
mod tests {
    use std::cmp::Ordering;

    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    /// Compares numbers exactly. An integer is first compared with the whole part of a float.
    fn compare(a: &Number, b: &Number) -> Ordering {
        let integer = |n: &Number| n.as_u64().map(i128::from).or_else(|| n.as_i64().map(i128::from));
        match (integer(a), integer(b)) {
            (Some(a), Some(b)) => a.cmp(&b),
            (None, None) => a.as_f64().unwrap().partial_cmp(&b.as_f64().unwrap()).unwrap(),
            (Some(a), None) => against(a, b.as_f64().unwrap()),
            (None, Some(b)) => against(b, a.as_f64().unwrap()).reverse(),
        }
    }

    fn against(integer: i128, float: f64) -> Ordering {
        let whole = float.floor();
        // The cast saturates only far beyond 64 bits, so the result is right for all floats.
        integer.cmp(&(whole as i128)).then(if float > whole { Ordering::Less } else { Ordering::Equal })
    }

    fn number() -> impl Strategy<Value = Number> {
        let near = |at: f64| {
            (-3i32..=3).prop_map(move |steps| {
                let step = |value: f64, _| if steps < 0 { value.next_down() } else { value.next_up() };
                Number::from_f64((0..steps.abs()).fold(at, step)).unwrap()
            })
        };
        prop_oneof![
            any::<i64>().prop_map(Number::from),
            any::<u64>().prop_map(Number::from),
            (-5i64..5).prop_map(Number::from),
            ((1i64 << 53) - 5..(1i64 << 53) + 5).prop_map(Number::from),
            (u64::MAX - 3_000..=u64::MAX).prop_map(Number::from),
            (i64::MIN..i64::MIN + 3_000).prop_map(Number::from),
            near((1i64 << 53) as f64),
            near(u64::MAX as f64),
            near(i64::MIN as f64),
            (prop::num::f64::NORMAL | prop::num::f64::ZERO | prop::num::f64::SUBNORMAL)
                .prop_map(|value| Number::from_f64(value).unwrap()),
        ]
    }

    fn scalar() -> impl Strategy<Value = Value> {
        let long = "a".repeat(KEY_TEXT_BYTES - 1);
        prop_oneof![
            Just(Value::Null),
            any::<bool>().prop_map(Value::from),
            number().prop_map(Value::Number),
            "[\u{0}\u{1}aé\u{10ffff}]{0,4}".prop_map(Value::from),
            "[\u{0}ab]{0,3}".prop_map(move |end| Value::from(long.clone() + &end)),
        ]
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(4_096))]

        #[test]
        fn number_keys_sort_like_the_numbers(a in number(), b in number()) {
            prop_assert_eq!(number_key(&a).cmp(&number_key(&b)), compare(&a, &b), "{} and {}", a, b);
        }

        #[test]
        fn whole_number_is_the_key_of_a_record_as_it_is_written(number in number()) {
            let key = Scalar::Number(number_key(&number)).record_key();
            prop_assert!(number.is_f64() || key == Some(number.to_string()), "{:?}", key);
        }

        #[test]
        fn scalar_keys_sort_like_the_values(a in scalar(), b in scalar()) {
            let (a, b) = (Scalar::of(&a).unwrap(), Scalar::of(&b).unwrap());
            let (key, other) = (a.key(), b.key());
            prop_assert_eq!(key == other, a == b);
            prop_assert!(a == b || !other.starts_with(&key), "one key begins the other: {:?} {:?}", a, b);
            if a.has_whole_key() || b.has_whole_key() {
                prop_assert_eq!(key.cmp(&other), a.cmp(&b));
            }
            if a <= b {
                prop_assert!(a.least_key() <= other, "{:?} is not below {:?}", b, a);
            }
            let [first, end] = a.kind_keys();
            prop_assert_eq!(first <= other && other < end, a.is_of_kind(&b));
        }
    }

    #[test]
    fn number_has_the_same_key_as_integer_and_as_float() {
        let key = |value: Value| Scalar::of(&value).unwrap().key();
        assert_eq!(key(json!(100)), key(json!(100.0)));
        assert_eq!(key(json!(0)), key(json!(-0.0)));
        assert_ne!(key(json!(9_007_199_254_740_993_u64)), key(json!(9_007_199_254_740_992.0)));
        assert_ne!(key(json!(u64::MAX)), key(json!(u64::MAX as f64)));
        assert_ne!(key(json!("100")), key(json!(100)));
        assert_eq!(Scalar::of(&json!(["a"])), None);
    }
}

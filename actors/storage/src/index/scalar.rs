//! The keys of values in the index.
//!
//! | value | key | order |
//! |---|---|---|
//! | too many to index | 0 | |
//! | null | 1 | |
//! | false, true | 2, then 0 or 1 | |
//! | number, value of a decimal text | 3, the bytes of its `Amount` | exact |
//! | text | 4, its bytes with each zero byte as `00 ff`, then `00 00` | by code points |
//! | longer text | 4, its first [`KEY_TEXT_BYTES`], `00 01`, 8 bytes of its SHA-256 | the same, for these first bytes |
//!
//! No key is the beginning of another one. If a key does not contain the whole value, the
//! transaction itself is checked.

use minidlt_wire::conditions::Scalar;
use openssl::sha::sha256;

/// Limit: most bytes of a text in its key. A hash stands for the rest, and the ledger decides.
pub const KEY_TEXT_BYTES: usize = 96;
const HASH_BYTES: usize = 8;
const USUAL_KEY_BYTES: usize = 32;

/// The key under which a record is that has too many values in a field.
pub const MANY: &[u8] = &[0];
const NULL: u8 = 1;
const BOOL: u8 = 2;
const NUMBER: u8 = 3;
const TEXT: u8 = 4;

/// A value in the keys of the index.
pub trait IndexKey {
    /// Whether no other value has the same key.
    fn has_whole_key(&self) -> bool;
    fn put_key(&self, key: &mut Vec<u8>);
    fn key(&self) -> Vec<u8>;
    /// The key from which all values that are not below this one begin. If the key does not contain
    /// the whole value, some values below it may follow, too.
    fn least_key(&self) -> Vec<u8>;
    /// The range of all keys of this kind: the first one, and the first one after it.
    fn kind_keys(&self) -> [Vec<u8>; 2];
}

impl IndexKey for Scalar<'_> {
    fn has_whole_key(&self) -> bool {
        !matches!(self, Self::Text(text) if text.len() > KEY_TEXT_BYTES)
    }

    fn put_key(&self, key: &mut Vec<u8>) {
        key.push(kind(self));
        match self {
            Self::Null => {}
            Self::Bool(value) => key.push(u8::from(*value)),
            Self::Number(amount) | Self::Decimal(amount) => {
                key.extend_from_slice(amount.as_bytes())
            }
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

    fn key(&self) -> Vec<u8> {
        let mut key = Vec::with_capacity(USUAL_KEY_BYTES);
        self.put_key(&mut key);
        key
    }

    fn least_key(&self) -> Vec<u8> {
        match self {
            Self::Text(text) if !self.has_whole_key() => {
                let mut key = vec![TEXT];
                put_cut(&mut key, text);
                key
            }
            _ => self.key(),
        }
    }

    fn kind_keys(&self) -> [Vec<u8>; 2] {
        [vec![kind(self)], vec![kind(self) + 1]]
    }
}

fn kind(value: &Scalar<'_>) -> u8 {
    match value {
        Scalar::Null => NULL,
        Scalar::Bool(_) => BOOL,
        Scalar::Number(_) | Scalar::Decimal(_) => NUMBER,
        Scalar::Text(_) => TEXT,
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

#[cfg(test)]
mod tests {
    use std::cmp::Ordering;

    use minidlt_protocol::values::Amount;
    use proptest::prelude::*;
    use serde_json::{Number, Value, json};

    use super::*;

    /// Compares numbers exactly. An integer is first compared with the whole part of a float.
    fn compare(a: &Number, b: &Number) -> Ordering {
        let integer =
            |n: &Number| n.as_u64().map(i128::from).or_else(|| n.as_i64().map(i128::from));
        match (integer(a), integer(b)) {
            (Some(a), Some(b)) => a.cmp(&b),
            (None, None) => a.as_f64().unwrap().partial_cmp(&b.as_f64().unwrap()).unwrap(),
            (Some(a), None) => against(a, b.as_f64().unwrap()),
            (None, Some(b)) => against(b, a.as_f64().unwrap()).reverse(),
        }
    }

    fn against(integer: i128, float: f64) -> Ordering {
        let whole = float.floor();
        // A float counts as its shortest decimal. The cast saturates only far beyond 64 bits.
        integer.cmp(&whole.to_string().parse().unwrap_or(whole as i128)).then(if float > whole {
            Ordering::Less
        } else {
            Ordering::Equal
        })
    }

    fn number() -> impl Strategy<Value = Number> {
        let near = |at: f64| {
            (-3i32..=3).prop_map(move |steps| {
                let step =
                    |value: f64, _| if steps < 0 { value.next_down() } else { value.next_up() };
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
            prop_assert_eq!(Amount::from(&a).cmp(&Amount::from(&b)), compare(&a, &b), "{} and {}", a, b);
        }

        #[test]
        fn whole_number_is_the_key_of_a_record_as_it_is_written(number in number()) {
            let key = Scalar::Number(Amount::from(&number)).record_key();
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

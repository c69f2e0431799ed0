//! The exact value of a number, or of a decimal text.

use serde_json::{Number, Value};

pub use minidlt_core::decimal::MAX_AMOUNT_BYTES;
use minidlt_core::decimal::is_amount;

const ZERO: u8 = 0x80;
const POSITIVE: u8 = 0x81;
const EXPONENT_BIAS: i32 = 0x8000;

/// Bytes that sort like the values: the sign, the position of the point (2 bytes), the significant
/// digits, and a zero byte. All are inverted for a negative value. No amount is a prefix of
/// another.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Amount(Vec<u8>);

impl Amount {
    pub fn parse(text: &str) -> Option<Self> {
        is_amount(text).then(|| Self::new(text, 0))
    }

    pub fn of(value: &Value) -> Option<Self> {
        value.as_number().map(Self::from).or_else(|| Self::parse(value.as_str()?))
    }

    fn new(decimal: &str, exponent: i32) -> Self {
        let places = decimal.split_once('.').map_or(0, |(_, fraction)| fraction.len());
        let mut bytes = vec![POSITIVE, 0, 0];
        bytes.extend(decimal.bytes().filter(u8::is_ascii_digit).skip_while(|digit| *digit == b'0'));
        let point = EXPONENT_BIAS + exponent + bytes[3..].len() as i32 - places as i32;
        let Some(last) = bytes[3..].iter().rposition(|digit| *digit != b'0') else {
            return Self(vec![ZERO]);
        };
        bytes[1..3].copy_from_slice(&(point as u16).to_be_bytes());
        bytes.truncate(3 + last + 1);
        bytes.push(0);
        if decimal.starts_with('-') { Self(bytes).negated() } else { Self(bytes) }
    }

    fn negated(self) -> Self {
        Self(self.0.into_iter().map(|byte| !byte).collect())
    }

    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }

    /// Its digits, if it is a whole number.
    pub fn whole(&self) -> Option<String> {
        match self.0.as_slice() {
            [ZERO] => Some("0".into()),
            [POSITIVE, high, low, digits @ .., _] => {
                let length =
                    usize::try_from(i32::from(u16::from_be_bytes([*high, *low])) - EXPONENT_BIAS)
                        .ok()?;
                (digits.len() <= length)
                    .then(|| format!("{:0<length$}", String::from_utf8_lossy(digits)))
            }
            _ => Some(format!("-{}", self.clone().negated().whole()?)),
        }
    }
}

impl From<&Number> for Amount {
    /// A float stands for the shortest decimal that reads back as it.
    fn from(number: &Number) -> Self {
        let text = number.to_string();
        let (decimal, exponent) = text.split_once('e').unwrap_or((&text, "0"));
        Self::new(decimal, exponent.parse().unwrap_or_default())
    }
}

//! Numbers as people write them. A float stands for the shortest decimal that is read as it, so
//! 19.99 is exactly 1999 hundredths.

use std::{cmp::Ordering, fmt};

use serde_json::Number;

/// `sign` × `digits` × 10^`exponent`. `digits` ends in no zero, so equal numbers have equal fields.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Decimal {
    sign: i8,
    digits: u64,
    exponent: i32,
}

impl From<&Number> for Decimal {
    fn from(number: &Number) -> Self {
        if let Some(integer) = number.as_i128() {
            return Self::new(integer < 0, integer.unsigned_abs() as u64, 0);
        }
        // No two decimals of 15 digits read as the same float, so most amounts need no text.
        if let Some(float) = number.as_f64().filter(|float| float.abs() < 1e11) {
            let digits = (float.abs() * 1e4 + 0.5) as u64;
            if digits as f64 / 1e4 == float.abs() {
                return Self::new(float < 0.0, digits, -4);
            }
        }
        // The text of a float is pinned, because contracts read it. It has at most 17 digits, and
        // perhaps ".0".
        let text = number.to_string();
        let (mantissa, exponent) = text.split_once('e').unwrap_or((&text, "0"));
        let decimals = mantissa.split_once('.').map_or(0, |(_, decimals)| decimals.len() as i32);
        let digits = mantissa
            .bytes()
            .filter(u8::is_ascii_digit)
            .fold(0, |sum, one| 10 * sum + u64::from(one - b'0'));
        Self::new(text.starts_with('-'), digits, exponent.parse().unwrap_or(0) - decimals)
    }
}

impl Decimal {
    fn new(is_negative: bool, mut digits: u64, mut exponent: i32) -> Self {
        if digits == 0 {
            return Self { sign: 0, digits, exponent: 0 };
        }
        while digits.is_multiple_of(10) {
            digits /= 10;
            exponent += 1;
        }
        Self { sign: if is_negative { -1 } else { 1 }, digits, exponent }
    }

    pub fn is_integer(self) -> bool {
        self.exponent >= 0
    }

    pub fn is_positive(self) -> bool {
        self.sign > 0
    }

    /// `step` is positive.
    pub fn is_multiple_of(self, step: Self) -> bool {
        // With more decimals than the step, its last digit is left over.
        let Ok(tens) = u32::try_from(self.exponent - step.exponent) else { return self.sign == 0 };
        // Each further ten takes a two and a five out of the step.
        let mut rest = step.digits >> step.digits.trailing_zeros().min(tens);
        for _ in 0..tens {
            if !rest.is_multiple_of(5) {
                break;
            }
            rest /= 5;
        }
        self.digits.is_multiple_of(rest)
    }

    /// The power of ten of its first digit, and its digits filled up to 20.
    fn magnitude(self) -> (i32, u128) {
        let further = self.digits.checked_ilog10().unwrap_or(0);
        (
            self.exponent + further as i32,
            u128::from(self.digits) * u128::from(10u64.pow(19 - further)),
        )
    }
}

impl Ord for Decimal {
    fn cmp(&self, other: &Self) -> Ordering {
        self.sign.cmp(&other.sign).then_with(|| {
            let order = self.magnitude().cmp(&other.magnitude());
            if self.sign < 0 { order.reverse() } else { order }
        })
    }
}

impl PartialOrd for Decimal {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl fmt::Display for Decimal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sign = if self.sign < 0 { "-" } else { "" };
        let digits = self.digits;
        let places = self.exponent.unsigned_abs() as usize;
        match self.exponent {
            0..=20 => write!(f, "{sign}{digits}{}", "0".repeat(places)),
            -20..0 => {
                let filled = format!("{digits:0width$}", width = places + 1);
                let (whole, decimals) = filled.split_at(filled.len() - places);
                write!(f, "{sign}{whole}.{decimals}")
            }
            exponent => write!(f, "{sign}{digits}e{exponent}"),
        }
    }
}

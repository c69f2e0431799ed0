//! JSON numbers as text, and their exact values.

use alloc::{string::String, vec::Vec};

/// No number with a larger exponent fits 128 bits, except 0.
const MAX_EXPONENT: i32 = 10_000;
/// Any number with so many digits fits 64 bits.
const DIGITS_OF_64_BITS: usize = 18;
/// The longest text of a 128-bit number, with sign and point. Allocating it at once avoids that the
/// text grows step by step.
const ROOM_BYTES: usize = 41;

/// A number as JSON writes it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Number(String);

impl Number {
    /// Parses a text, if it is a JSON number.
    pub fn read(text: &str) -> Option<Self> {
        is_number(text).then(|| Self(String::from(text)))
    }

    /// Takes a text that is known to be a JSON number.
    pub(super) fn written(text: String) -> Self {
        Self(text)
    }

    /// The number as it was written.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// The number in units of 10^-`decimals`. `None` if that is not a whole number of at most 128
    /// bits.
    pub fn scaled(&self, decimals: u32) -> Option<i128> {
        scaled(&self.0, decimals)
    }
}

fn digits(bytes: &[u8]) -> usize {
    bytes.iter().take_while(|byte| byte.is_ascii_digit()).count()
}

fn is_number(text: &str) -> bool {
    !text.is_empty() && size(text.as_bytes()) == text.len()
}

/// The length of the number at the start of `bytes`. 0 if there is none (RFC 8259, 6).
pub(super) fn size(bytes: &[u8]) -> usize {
    let sign = usize::from(bytes.first() == Some(&b'-'));
    let mut size = match &bytes[sign..] {
        [b'0', ..] => sign + 1,
        whole => match digits(whole) {
            0 => return 0,
            whole => sign + whole,
        },
    };

    if bytes.get(size) == Some(&b'.') {
        let fraction = digits(&bytes[size + 1..]);
        size += if fraction > 0 { 1 + fraction } else { 0 };
    }

    if let [b'e' | b'E', exponent @ ..] = &bytes[size..] {
        let sign = usize::from(matches!(exponent, [b'+' | b'-', ..]));
        let exponent = digits(&exponent[sign..]);
        size += if exponent > 0 { 1 + sign + exponent } else { 0 };
    }
    size
}

/// The value of a JSON number in units of 10^-`decimals`. `None` if the text is no number, or if
/// the value is not whole or too large.
pub(crate) fn scaled(text: &str, decimals: u32) -> Option<i128> {
    short(text.as_bytes(), decimals as usize).map(i128::from).or_else(|| long(text, decimals))
}

/// A fast path for almost all numbers: few digits, no exponent, and at most the requested decimals.
/// `None` means that [`long`] must decide.
fn short(bytes: &[u8], decimals: usize) -> Option<i64> {
    let negative = bytes.first() == Some(&b'-');
    let bytes = &bytes[usize::from(negative)..];
    if bytes.len() + decimals > DIGITS_OF_64_BITS
        || matches!(bytes, [] | [b'.', ..] | [b'0', b'0'..=b'9', ..])
    {
        return None;
    }

    let mut units = 0;
    let mut point = None;
    for (at, byte) in bytes.iter().enumerate() {
        match byte {
            b'0'..=b'9' => units = ten_times(units) + i64::from(byte - b'0'),
            b'.' if point.is_none() && at + 1 < bytes.len() => point = Some(at),
            _ => return None,
        }
    }

    let written = point.map_or(0, |at| bytes.len() - at - 1);
    for _ in 0..decimals.checked_sub(written)? {
        units = ten_times(units);
    }
    Some(if negative { -units } else { units })
}

/// Multiplies a number whose result is known to fit. An overflow check would need 128-bit
/// arithmetic in WebAssembly, which is slow.
fn ten_times(units: i64) -> i64 {
    units.wrapping_mul(10)
}

/// The general path of [`scaled`], which also handles exponents and values of up to 128 bits.
#[inline(never)]
fn long(text: &str, decimals: u32) -> Option<i128> {
    if !is_number(text) {
        return None;
    }

    let (mantissa, exponent) = match text.split_once(['e', 'E']) {
        Some((mantissa, exponent)) => (mantissa, exponent.parse::<i32>().ok()?),
        None => (text, 0),
    };
    let negative = mantissa.starts_with('-');
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let whole = whole.trim_start_matches('-');
    let is_long = fraction.len() > decimals as usize || exponent < 0;
    let fraction = if is_long { fraction.trim_end_matches('0') } else { fraction };
    if !(-MAX_EXPONENT..=MAX_EXPONENT).contains(&exponent) {
        return None;
    }

    let mut shift = exponent + decimals as i32 - fraction.len() as i32;
    let mut units: i128 = 0;
    for digit in whole.bytes().chain(fraction.bytes()).map(|digit| i128::from(digit - b'0')) {
        units = units.checked_mul(10)?.checked_add(if negative { -digit } else { digit })?;
    }

    while shift > 0 && units != 0 {
        units = units.checked_mul(10)?;
        shift -= 1;
    }
    while shift < 0 && units != 0 {
        if units % 10 != 0 {
            return None;
        }
        units /= 10;
        shift += 1;
    }
    Some(units)
}

/// Writes an amount of units of 10^-`decimals` as a JSON number: `-0.05`.
pub(crate) fn text_of_units(units: i128, decimals: u32) -> String {
    let decimals = decimals as usize;
    // The digits are added from the last to the first, and reversed at the end.
    let mut text = Vec::with_capacity(ROOM_BYTES);
    // Returns whether the text now has a digit before the point.
    let mut push = |digit: u8| {
        if decimals > 0 && text.len() == decimals {
            text.push(b'.');
        }
        text.push(b'0' + digit);
        text.len() > decimals
    };

    // Division is slower with more bits, so each part uses as few as possible. With 32 bits, it
    // becomes a multiplication.
    let mut left = units.unsigned_abs();
    while left > u128::from(u64::MAX) {
        push((left % 10) as u8);
        left /= 10;
    }
    let mut left = left as u64;
    while left > u64::from(u32::MAX) {
        push((left % 10) as u8);
        left /= 10;
    }
    let mut left = left as u32;
    while {
        // This divides by 10: the factor is 2^35 / 10, rounded up.
        let tenth = ((u64::from(left) * 0xcccc_cccd) >> 35) as u32;
        let is_enough = push((left - 10 * tenth) as u8);
        left = tenth;
        left > 0 || !is_enough
    } {}

    if units < 0 {
        text.push(b'-');
    }
    text.reverse();
    String::from_utf8(text).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn number_syntax_is_that_of_json() {
        for good in
            ["0", "-0", "12", "-1.50", "1e5", "1E+5", "0.25e-3", "123456789012345678901234567890"]
        {
            assert_eq!(Number::read(good).unwrap().as_str(), good);
        }
        for bad in ["", "-", "01", "+1", ".5", "1.", "1e", "1e+", "1.e3", "0x1", "NaN", "1 ", "--1"]
        {
            assert_eq!(Number::read(bad), None, "{}", bad);
        }
    }

    #[test]
    fn number_scaling_is_exact_or_refused() {
        let cases = [
            ("39.81", 2, Some(3981)),
            ("39.8", 2, Some(3980)),
            ("39.8100", 2, Some(3981)),
            ("39.815", 2, None),
            ("-0.01", 2, Some(-1)),
            ("1e3", 0, Some(1000)),
            ("1.5e1", 0, Some(15)),
            ("1500e-2", 0, Some(15)),
            ("17014118346046923173168730371588410572.70e-1", 2, Some(i128::MAX)),
            ("15e-1", 0, None),
            ("9200.0", 0, Some(9200)),
            ("0e999999", 2, None),
            ("0e9999", 2, Some(0)),
            ("1e9999", 0, None),
            ("1e-9999", 0, None),
            ("170141183460469231731687303715884105727", 0, Some(i128::MAX)),
            ("170141183460469231731687303715884105728", 0, None),
            ("-170141183460469231731687303715884105728", 0, Some(i128::MIN)),
            ("one", 0, None),
            ("", 0, None),
            ("-", 0, None),
            ("01", 0, None),
            (".5", 2, None),
            ("5.", 2, None),
            ("1.2.3", 4, None),
            ("0.05", 2, Some(5)),
            ("999999999999999999", 0, Some(999_999_999_999_999_999)),
        ];
        for (text, decimals, units) in cases {
            assert_eq!(scaled(text, decimals), units, "{}", text);
            assert_eq!(long(text, decimals), units, "{} the general way", text);
        }
    }

    #[test]
    fn number_units_are_written_with_decimals() {
        let cases = [
            (0, 0, "0"),
            (0, 2, "0.00"),
            (-5, 2, "-0.05"),
            (12345, 2, "123.45"),
            (10, 0, "10"),
            (i128::from(u64::MAX) + 1, 0, "18446744073709551616"),
            (i128::MAX, 0, "170141183460469231731687303715884105727"),
            (i128::MIN, 38, "-1.70141183460469231731687303715884105728"),
            (7, 41, "0.00000000000000000000000000000000000000007"),
        ];
        for (units, decimals, text) in cases {
            assert_eq!(text_of_units(units, decimals), text);
            assert_eq!(scaled(text, decimals), Some(units), "{}", text);
        }
    }
}

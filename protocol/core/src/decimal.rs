//! Exact decimal arithmetic. Only division and [`Decimal::round`] round; any other result that does
//! not fit is an error.

use std::{cmp::Ordering, fmt, ops::Neg, str::FromStr};

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};
use serde_json::{Number, Value};
use thiserror::Error;

use DecimalError::{DivisionByZero, Overflow, Syntax};

/// Limit: most digits of a number in a check, before and after the point together.
pub const MAX_DECIMAL_DIGITS: u32 = 38;
/// Limit: the longest text that counts as a decimal number.
pub const MAX_AMOUNT_BYTES: usize = 96;
/// Leaves 20 digits for the whole part and for a following multiplication.
const QUOTIENT_PLACES: u32 = 18;
const UNITS_END: u128 = 10u128.pow(MAX_DECIMAL_DIGITS);

/// `units` / 10^`places`. The decimals end in no zero, so equal numbers have equal fields.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, JsonSchema)]
#[schemars(inline, with = "String", description = "An exact decimal number.")]
pub struct Decimal {
    units: i128,
    places: u32,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum DecimalError {
    #[error("not a decimal number")]
    Syntax,
    #[error("the number has too many digits to be exact")]
    Overflow,
    #[error("division by zero")]
    DivisionByZero,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rounding {
    HalfAway,
    HalfEven,
    /// Towards zero.
    Down,
}

impl Rounding {
    fn apply(self, quotient: u128, remainder: u128, divisor: u128) -> u128 {
        let is_up = match remainder.cmp(&(divisor - remainder)) {
            Ordering::Equal => self == Self::HalfAway || quotient % 2 == 1,
            order => order.is_gt(),
        };
        quotient + u128::from(is_up && self != Self::Down)
    }
}

impl Decimal {
    pub const ZERO: Self = Self { units: 0, places: 0 };

    fn new(is_negative: bool, mut units: u128, mut places: u32) -> Result<Self, DecimalError> {
        if units == 0 {
            return Ok(Self::ZERO);
        }
        while places > 0 && units.is_multiple_of(10) {
            units /= 10;
            places -= 1;
        }
        if units >= UNITS_END || places > MAX_DECIMAL_DIGITS {
            return Err(Overflow);
        }
        Ok(Self { units: if is_negative { -(units as i128) } else { units as i128 }, places })
    }

    /// Reads a text of a record, which must pass [`is_amount`].
    pub fn from_amount(text: &str) -> Result<Self, DecimalError> {
        if is_amount(text) { text.parse() } else { Err(Syntax) }
    }

    pub fn from_units(units: i128, places: u32) -> Result<Self, DecimalError> {
        Self::new(units < 0, units.unsigned_abs(), places)
    }

    /// `None` if it has more decimals, or is too large.
    pub fn to_units(self, places: u32) -> Option<i128> {
        self.units.checked_mul(10i128.checked_pow(places.checked_sub(self.places)?)?)
    }

    pub fn places(self) -> u32 {
        self.places
    }

    pub fn abs(self) -> Self {
        Self { units: self.units.abs(), ..self }
    }

    /// The units without their sign, with at least these places. On overflow, it is more than three
    /// times any units.
    fn magnitude(self, places: u32) -> Result<u128, DecimalError> {
        shifted(self.units.unsigned_abs(), places.saturating_sub(self.places))
    }

    pub fn checked_add(self, other: Self) -> Result<Self, DecimalError> {
        if self == Self::ZERO || other == Self::ZERO {
            return Ok(if other == Self::ZERO { self } else { other });
        }
        let left = self.magnitude(other.places)?;
        let right = other.magnitude(self.places)?;
        let units = if self.units ^ other.units < 0 {
            left.abs_diff(right)
        } else {
            left.saturating_add(right)
        };
        let larger = if left > right { self } else { other };
        Self::new(larger.units < 0, units, self.places.max(other.places))
    }

    pub fn checked_sub(self, other: Self) -> Result<Self, DecimalError> {
        self.checked_add(-other)
    }

    pub fn checked_mul(self, other: Self) -> Result<Self, DecimalError> {
        let mut factors = [self, other].map(|factor| factor.units.unsigned_abs());
        for places in (0..=self.places + other.places).rev() {
            if let Some(units) = factors[0].checked_mul(factors[1]) {
                return Self::new(self.units ^ other.units < 0, units, places);
            }
            // The product may still fit if its decimals end in zeros.
            for prime in [2, 5] {
                *factors
                    .iter_mut()
                    .find(|factor| factor.is_multiple_of(prime))
                    .ok_or(Overflow)? /= prime;
            }
        }
        Err(Overflow)
    }

    /// Rounds to 18 decimals, half to even. So a quotient that needs rounding must be below 10^20.
    pub fn checked_div(self, other: Self) -> Result<Self, DecimalError> {
        let Ok(divisor) = other.magnitude(self.places.saturating_sub(QUOTIENT_PLACES)) else {
            return Ok(Self::ZERO);
        };
        let mut remainder = self.magnitude(0)?.checked_rem(divisor).ok_or(DivisionByZero)?;
        let mut quotient = self.magnitude(0)? / divisor;
        let mut missing = (QUOTIENT_PLACES + other.places).saturating_sub(self.places);
        while missing > QUOTIENT_PLACES || (missing > 0 && remainder > 0) {
            quotient =
                quotient.saturating_mul(10).saturating_add(next_digit(&mut remainder, divisor));
            if quotient >= UNITS_END {
                return Err(Overflow);
            }
            missing -= 1;
        }
        let units = Rounding::HalfEven.apply(quotient, remainder, divisor);
        Self::new(self.units ^ other.units < 0, units, QUOTIENT_PLACES - missing)
    }

    /// The result has the sign of `self`.
    pub fn checked_rem(self, other: Self) -> Result<Self, DecimalError> {
        let Ok(divisor) = other.magnitude(self.places) else { return Ok(self) };
        let mut remainder = self.magnitude(0)?.checked_rem(divisor).ok_or(DivisionByZero)?;
        (self.places..other.places).for_each(|_| _ = next_digit(&mut remainder, divisor));
        Self::new(self.units < 0, remainder, self.places.max(other.places))
    }

    pub fn round(self, places: u32, rounding: Rounding) -> Self {
        let Some(dropped @ 1..) = self.places.checked_sub(places) else { return self };
        let units = self.units.unsigned_abs();
        let divisor = 10u128.pow(dropped);
        Self::new(self.units < 0, rounding.apply(units / divisor, units % divisor, divisor), places)
            .expect("a dropped digit makes room for a carry")
    }

    /// With commas between thousands.
    pub fn grouped(self) -> String {
        let mut text = self.to_string();
        let digits = 1 + usize::from(self.units < 0)..text.find('.').unwrap_or(text.len());
        digits.rev().skip(2).step_by(3).for_each(|at| text.insert(at, ','));
        text
    }
}

/// The one grammar of amounts in records, such as `-1250.00`: a JSON number without an exponent. So
/// `007` and `12E3` are not amounts.
pub fn is_amount(text: &str) -> bool {
    let unsigned = text.strip_prefix('-').unwrap_or(text);
    let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, "0"));
    let is_digits = |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
    text.len() <= MAX_AMOUNT_BYTES
        && is_digits(whole)
        && is_digits(fraction)
        && (whole == "0" || !whole.starts_with('0'))
}

fn shifted(units: u128, digits: u32) -> Result<u128, DecimalError> {
    if units == 0 {
        Ok(0)
    } else {
        10u128.checked_pow(digits).and_then(|ten| units.checked_mul(ten)).ok_or(Overflow)
    }
}

/// A step of long division. It adds ten times, because ten times the remainder may not fit.
fn next_digit(remainder: &mut u128, divisor: u128) -> u128 {
    let once = std::mem::take(remainder);
    let mut digit = 0;
    for _ in 0..10 {
        *remainder += once;
        if *remainder >= divisor {
            *remainder -= divisor;
            digit += 1;
        }
    }
    digit
}

impl Neg for Decimal {
    type Output = Self;

    fn neg(self) -> Self {
        Self { units: -self.units, ..self }
    }
}

impl Ord for Decimal {
    fn cmp(&self, other: &Self) -> Ordering {
        if self.places == other.places || self.units.signum() != other.units.signum() {
            return self.units.cmp(&other.units);
        }
        let aligned = |one: &Self| {
            one.to_units(self.places.max(other.places)).unwrap_or(one.units.signum() * i128::MAX)
        };
        aligned(self).cmp(&aligned(other))
    }
}

impl PartialOrd for Decimal {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl From<i64> for Decimal {
    fn from(whole: i64) -> Self {
        Self { units: whole.into(), places: 0 }
    }
}

impl From<u64> for Decimal {
    fn from(whole: u64) -> Self {
        Self { units: whole.into(), places: 0 }
    }
}

/// The shortest decimal that reads back as the float. From 2^53 on, floats have lost digits of the
/// whole part.
impl TryFrom<f64> for Decimal {
    type Error = DecimalError;

    fn try_from(float: f64) -> Result<Self, DecimalError> {
        // No two decimals of 15 digits read as the same float, so most amounts need no text.
        let units = (float * 1e4 + 0.5f64.copysign(float)) as i64;
        if float.abs() < 1e11 && units as f64 / 1e4 == float {
            return Self::from_units(units.into(), 4);
        }
        Number::from_f64(float)
            .filter(|_| float.abs() < (1u64 << 53) as f64)
            .ok_or(Overflow)?
            .to_string()
            .parse()
    }
}

impl TryFrom<&Number> for Decimal {
    type Error = DecimalError;

    fn try_from(number: &Number) -> Result<Self, DecimalError> {
        number.as_i128().map_or_else(
            || number.as_f64().ok_or(Syntax)?.try_into(),
            |whole| Self::from_units(whole, 0),
        )
    }
}

impl TryFrom<&Value> for Decimal {
    type Error = DecimalError;

    fn try_from(value: &Value) -> Result<Self, DecimalError> {
        value
            .as_number()
            .map_or_else(|| Self::from_amount(value.as_str().ok_or(Syntax)?), Self::try_from)
    }
}

/// Also reads `+5`, `.5`, `5.`, `007` and `1E-7`, as Python does. For records, use
/// [`Decimal::from_amount`].
impl FromStr for Decimal {
    type Err = DecimalError;

    fn from_str(text: &str) -> Result<Self, DecimalError> {
        let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
        let (mantissa, exponent) = unsigned.split_once(['e', 'E']).unwrap_or((unsigned, "0"));
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        let digits = || whole.bytes().chain(fraction.bytes());
        if digits().next().is_none() || !digits().all(|digit| digit.is_ascii_digit()) {
            return Err(Syntax);
        }
        let exponent = i64::from(exponent.parse::<i32>().map_err(|_| Syntax)?);
        let length = digits().count() - digits().rev().take_while(|digit| *digit == b'0').count();
        let append =
            |units: u128, digit: u8| units.checked_mul(10)?.checked_add((digit - b'0').into());
        let units = digits().take(length).try_fold(0, append).ok_or(Overflow)?;
        let places = length as i64 - whole.len() as i64 - exponent;
        let [zeros, places] = [-places, places].map(|count| count.clamp(0, u32::MAX.into()) as u32);
        Self::new(text.starts_with('-'), shifted(units, zeros)?, places)
    }
}

/// As text, because programs read JSON numbers as floats.
impl Serialize for Decimal {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Decimal {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(D::Error::custom)
    }
}

impl fmt::Display for Decimal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.places == 0 {
            return fmt::Display::fmt(&self.units, f);
        }
        let mut digits = format!("{:01$}", self.units.unsigned_abs(), self.places as usize + 1);
        digits.insert(digits.len() - self.places as usize, '.');
        f.pad_integral(self.units >= 0, "", &digits)
    }
}

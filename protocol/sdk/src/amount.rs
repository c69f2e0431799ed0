//! Amounts of money and goods, as whole numbers of the smallest unit in 128 bits. Nothing is ever
//! rounded.

use alloc::{format, string::String};
use core::fmt;

use crate::{
    failure::{Failure, Result},
    json::{scaled, text_of_units, FromJson, Reader, ToJson},
};

/// An amount with a fixed number of decimals: `Amount<2>` counts cents.
///
/// It is read from a JSON number or text, such as `39.81` or `"39.81"`, and refuses one with too
/// many decimals. It is written as text, because many programs round JSON numbers. A fraction on
/// the ledger has some 15 digits, so pass larger amounts as text.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Amount<const DECIMALS: u32>(i128);

impl<const DECIMALS: u32> Amount<DECIMALS> {
    /// The amount 0.
    pub const ZERO: Self = Self(0);

    /// The amount of this many smallest units.
    pub const fn from_units(units: i128) -> Self {
        Self(units)
    }

    /// The number of smallest units.
    pub const fn units(self) -> i128 {
        self.0
    }

    /// Parses a text such as `39.81`.
    pub fn read(text: &str) -> Result<Self> {
        let wrong = || format!("{:?} is no amount with at most {} decimals", text, DECIMALS);
        scaled(text, DECIMALS).map(Self).ok_or_else(|| wrong().into())
    }

    /// The sum. Fails on overflow.
    pub fn plus(self, other: Self) -> Result<Self> {
        self.0.checked_add(other.0).map(Self).ok_or_else(too_large)
    }

    /// The difference, which may be negative. Fails on overflow.
    pub fn minus(self, other: Self) -> Result<Self> {
        self.0.checked_sub(other.0).map(Self).ok_or_else(too_large)
    }

    /// The amount multiplied by `count`. Fails on overflow.
    pub fn times(self, count: u64) -> Result<Self> {
        self.0.checked_mul(i128::from(count)).map(Self).ok_or_else(too_large)
    }
}

fn too_large() -> Failure {
    "an amount is larger than 128 bits hold".into()
}

impl<const DECIMALS: u32> fmt::Display for Amount<DECIMALS> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&text_of_units(self.0, DECIMALS))
    }
}

impl<const DECIMALS: u32> FromJson for Amount<DECIMALS> {
    fn read_json(reader: &mut Reader<'_>) -> Result<Self> {
        if reader.is_number() {
            Self::read(reader.number()?)
        } else {
            Self::read(&reader.text()?)
        }
    }
}

impl<const DECIMALS: u32> ToJson for Amount<DECIMALS> {
    fn write_json(&self, text: &mut String) {
        text_of_units(self.0, DECIMALS).write_json(text);
    }
}

#[cfg(test)]
mod tests {
    use alloc::string::ToString;

    use super::*;
    use crate::json::{read, Json};

    type Money = Amount<2>;

    #[test]
    fn amount_arithmetic_is_exact() {
        // With floats, 0.1 + 0.2 is 0.30000000000000004.
        let sum = Money::read("0.1").unwrap().plus(Money::read("0.2").unwrap()).unwrap();
        assert_eq!(sum.to_string(), "0.30");
        assert_eq!(Money::read("39.81").unwrap().times(9200).unwrap().to_string(), "366252.00");
        assert_eq!(
            Money::read("1").unwrap().minus(Money::read("1.05").unwrap()).unwrap().to_string(),
            "-0.05"
        );
        assert_eq!(Amount::<0>::from_units(-7).to_string(), "-7");
        assert!(Money::read("0.005").is_err());
        assert!(Money::read(" 1").is_err());
        assert!(Money::from_units(i128::MAX).plus(Money::from_units(1)).is_err());
        assert!(Money::from_units(i128::MIN).minus(Money::from_units(1)).is_err());
        assert!(Money::from_units(i128::MAX).times(2).is_err());
    }

    #[test]
    fn amount_reads_numbers_and_texts_and_writes_texts() {
        for text in ["1234.5", "\"1234.50\"", "1.2345e3"] {
            let amount: Money = read(text).unwrap();
            assert_eq!(amount.to_json(), Json::Text("1234.50".to_string()));
        }
        let failure = read::<Money>("1.234").unwrap_err();
        assert_eq!(failure.reason(), "\"1.234\" is no amount with at most 2 decimals");
    }
}

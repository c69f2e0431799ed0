//! A day of the calendar in UTC, such as a value date.

use std::{borrow::Cow, fmt, str::FromStr};

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};
use thiserror::Error;

use minidlt_core::{
    calendar::{DAY_MILLIS, civil, days},
    types::Timestamp,
};

/// It is written and encoded as `2026-11-30`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Day(u32);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
#[error("expected a date from 1970 on, such as 2026-11-30")]
pub struct InvalidDay;

impl Day {
    /// 9999-12-31.
    const LAST: Self = Self(2_932_896);

    pub fn of(time: Timestamp) -> Self {
        u32::try_from(time.millis() / DAY_MILLIS).map_or(Self::LAST, Self).min(Self::LAST)
    }

    pub fn start(self) -> Timestamp {
        Timestamp::from_millis(u64::from(self.0) * DAY_MILLIS)
    }

    pub fn next(self) -> Self {
        Self(self.0 + 1).min(Self::LAST)
    }

    pub fn previous(self) -> Option<Self> {
        self.0.checked_sub(1).map(Self)
    }

    fn parse(text: &str) -> Option<Self> {
        let bytes @ [_, _, _, _, b'-', _, _, b'-', _, _] = text.as_bytes() else { return None };
        let append = |number: u64, digit: &u8| {
            digit.is_ascii_digit().then(|| 10 * number + u64::from(digit - b'0'))
        };
        let number = |digits: &[u8]| digits.iter().try_fold(0, append);
        let count = days(number(&bytes[..4])?, number(&bytes[5..7])?, number(&bytes[8..])?)?;
        u32::try_from(count).ok().map(Self)
    }
}

impl FromStr for Day {
    type Err = InvalidDay;

    fn from_str(text: &str) -> Result<Self, InvalidDay> {
        Self::parse(text).ok_or(InvalidDay)
    }
}

impl fmt::Display for Day {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (year, month, day) = civil(self.0.into());
        write!(f, "{year:04}-{month:02}-{day:02}")
    }
}

impl Serialize for Day {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Day {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(D::Error::custom)
    }
}

impl JsonSchema for Day {
    fn inline_schema() -> bool {
        true
    }

    fn schema_name() -> Cow<'static, str> {
        "Day".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({"type": "string", "format": "date"})
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn day_has_one_spelling() {
        for text in ["1970-01-01", "2028-02-29", "9999-12-31"] {
            assert_eq!(text.parse::<Day>().unwrap().to_string(), text);
        }
        for text in [
            "1969-12-31",
            "2026-02-29",
            "2026-1-01",
            "2026-+1-01",
            "2026-00-10",
            "2026-11-30T00:00:00Z",
        ] {
            assert_eq!(text.parse::<Day>(), Err(InvalidDay), "{text}");
        }
        assert_eq!(Day::of(Timestamp::from_millis(u64::MAX)).next().to_string(), "9999-12-31");
    }
}

//! Turns a text into the value of its field. Programs write documents, so only the notations of XML
//! Schema are read: nothing could tell what `1,234` or `01/02/2027` means.

use minidlt_parse::{
    exact,
    schema::{Moment, Shape, Type},
};
use serde_json::Value;

const NUMBER: &str = "a number such as -1234.50";
const EXACT: &str = "a number of at most 15 digits, as a field without `format: decimal` needs";

#[derive(Clone, Copy)]
pub enum Conversion {
    Text,
    Number,
    Decimal,
    Boolean,
    Date,
}

impl Conversion {
    pub fn of(shape: &Shape) -> Self {
        match shape.types[..] {
            _ if shape.is_decimal => Self::Decimal,
            _ if matches!(shape.moment, Some(Moment::Date)) => Self::Date,
            [Type::Number] => Self::Number,
            [Type::Boolean] => Self::Boolean,
            _ => Self::Text,
        }
    }

    /// The error says what was expected.
    pub fn apply(self, text: &str) -> Result<Value, &'static str> {
        match self {
            Self::Text => Ok(text.into()),
            Self::Decimal => decimal(text).map(Value::from).ok_or(NUMBER),
            Self::Number => {
                // JavaScript signs 27.0 as 27, and all clients must sign the same record.
                let text = decimal(text).ok_or(NUMBER)?;
                let shortest = if text.contains('.') {
                    text.trim_end_matches('0').trim_end_matches('.')
                } else {
                    &text
                };
                exact::number(shortest).map(Value::from).ok_or(EXACT)
            }
            Self::Boolean if matches!(text, "true" | "1") => Ok(true.into()),
            Self::Boolean if matches!(text, "false" | "0") => Ok(false.into()),
            Self::Boolean => Err("true or false"),
            Self::Date => {
                date(text).map(Value::from).ok_or("a date such as 2027-01-31 or 20270131")
            }
        }
    }
}

fn is_digits(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Writes `+007.50`, `.5` and `-0` in the usual way.
fn decimal(text: &str) -> Option<String> {
    let digits = text.strip_prefix(['+', '-']).unwrap_or(text);
    let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
    if !is_digits(whole) || !is_digits(fraction) || whole.len() + fraction.len() == 0 {
        return None;
    }
    let is_zero = digits.trim_matches(['0', '.']).is_empty();
    let sign = if text.starts_with('-') && !is_zero { "-" } else { "" };
    let point = if fraction.is_empty() { "" } else { "." };
    Some(format!("{sign}{:0>1}{point}{fraction}", whole.trim_start_matches('0')))
}

/// The day as it is written, without a time or a zone. The type's schema checks that there is such
/// a day.
fn date(text: &str) -> Option<String> {
    if text.len() == "20270131".len() && is_digits(text) {
        return Some(format!("{}-{}-{}", &text[..4], &text[4..6], &text[6..]));
    }
    let (day, rest) = text.split_at_checked("2027-01-31".len())?;
    let is_day = day.split('-').map(str::len).eq([4, 2, 2]) && day.split('-').all(is_digits);
    (is_day && (rest.is_empty() || rest.starts_with(['T', 'Z', '+', '-']))).then(|| day.into())
}

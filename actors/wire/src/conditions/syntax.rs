//! Reads `FIELD:OP:VALUE`, as [`crate::TransactionsQuery`] describes it.

use std::str::FromStr;

use minidlt_parse::exact::{self, ExactError};
use minidlt_protocol::{registry::MAX_FIELD_BYTES, values::Amount};
use serde_json::Value;
use thiserror::Error;

use super::{Condition, Scalar, Test};
use crate::limits::VALUE_BYTES;

#[derive(Debug, Error)]
#[error("{why}")]
pub struct ConditionError {
    /// What is wrong: the field, the value, or all of it.
    pub part: String,
    pub why: String,
}

fn wrong(part: &str, why: impl ToString) -> ConditionError {
    ConditionError { part: part.into(), why: why.to_string() }
}

impl FromStr for Condition {
    type Err = ConditionError;

    fn from_str(text: &str) -> Result<Self, ConditionError> {
        let found = text.match_indices(':').find_map(|(at, _)| {
            let (operator, value) = text[at + 1..].split_once(':')?;
            let known = matches!(operator, "eq" | "ge" | "gt" | "le" | "lt");
            known.then(|| (&text[..at], operator, value))
        });
        let written =
            "write FIELD:OP:VALUE, with eq, ge, gt, le or lt for OP, such as ISIN:eq:US0378331005";
        let (field, operator, value) = found.ok_or_else(|| wrong(text, written))?;
        let field = field_name(field)?;
        let inclusive = operator.ends_with('e');
        let test = match operator {
            "eq" => Test::equal_to(value)?,
            "ge" | "gt" => Test::AtLeast { least: bound(value)?, inclusive },
            _ => Test::AtMost { most: bound(value)?, inclusive },
        };
        Ok(Self { field, test })
    }
}

pub fn field_name(field: &str) -> Result<String, ConditionError> {
    if field.is_empty() || field.len() > MAX_FIELD_BYTES || field.chars().any(char::is_control) {
        Err(wrong(field, format_args!("a field has 1 to {MAX_FIELD_BYTES} bytes")))
    } else {
        Ok(field.to_owned())
    }
}

impl Test {
    /// Equal to any value that the text may stand for.
    pub fn equal_to(value: &str) -> Result<Self, ConditionError> {
        Ok(Self::Equals(match read(value)? {
            Ok(Value::Number(number)) => vec![Scalar::Number(Amount::from(&number)), text(value)],
            Ok(Value::Bool(truth)) => vec![Scalar::Bool(truth), text(value)],
            Ok(Value::Null) => vec![Scalar::Null, text(value)],
            Ok(Value::String(quoted)) => spellings(&quoted),
            // The ledger cannot hold such a number, so only text can match.
            Ok(Value::Array(_) | Value::Object(_)) | Err(_) => spellings(value),
        }))
    }
}

/// The bound of a range.
fn bound(value: &str) -> Result<Scalar<'static>, ConditionError> {
    match read(value)? {
        Ok(Value::Number(number)) => Ok(Scalar::Number(Amount::from(&number))),
        Ok(Value::String(quoted)) => Ok(text(&quoted)),
        Err(error @ (ExactError::Integer(_) | ExactError::Float(_))) => {
            Amount::parse(value).map(Scalar::Number).ok_or_else(|| wrong(value, error))
        }
        Err(ExactError::Syntax(_)) if is_local_notation(value) => Err(wrong(
            value,
            "this is neither a number such as 5000.50 nor a date such as 2026-03-31; write it as \
             one of these, or in quotation marks if the field holds other text",
        )),
        Ok(_) | Err(ExactError::Syntax(_)) => Ok(text(value)),
    }
}

/// Whether a text has only digits and separators, as `5,000` and `31/03/2026` do, but does not begin
/// like `2026-03`.
fn is_local_notation(text: &str) -> bool {
    const SEPARATORS: [char; 4] = [',', '.', '/', '-'];

    let begins_with_year = text.find(SEPARATORS) == Some(4) && text[4..].starts_with('-');
    let is_numeral = |letter: char| letter.is_ascii_digit() || SEPARATORS.contains(&letter);
    !begins_with_year && text.contains(SEPARATORS) && text.chars().all(is_numeral)
}

/// Parses a value as JSON. The inner error means that it is not JSON.
fn read(value: &str) -> Result<Result<Value, ExactError>, ConditionError> {
    if value.len() > VALUE_BYTES {
        return Err(wrong(value, format_args!("a value has at most {VALUE_BYTES} bytes")));
    }
    match exact::parse(value.as_bytes()) {
        Err(ExactError::Syntax(error)) if value.starts_with('"') => Err(wrong(
            value,
            format_args!("what begins with a quotation mark is a JSON string: {error}"),
        )),
        read => Ok(read),
    }
}

fn text(text: &str) -> Scalar<'static> {
    Scalar::text(text).into_owned()
}

/// A text as it is found, and last as it was written, which is how a key is looked up.
fn spellings(written: &str) -> Vec<Scalar<'static>> {
    let mut both = vec![text(written), Scalar::Text(written.to_owned().into())];
    both.dedup();
    both
}

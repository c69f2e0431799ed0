//! The values that conditions compare.

use std::{borrow::Cow, cmp::Ordering, mem::discriminant};

use minidlt_protocol::{calendar::in_utc, keyed::check_key, values::Amount};
use serde_json::Value;

/// A value that can be searched for. Queries compare only values of the same kind.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Scalar<'a> {
    Null,
    Bool(bool),
    Number(Amount),
    /// The value of a decimal text, which is found as that text, too. Ranges treat it as a number.
    Decimal(Amount),
    /// A time with an offset is found by its text in UTC.
    Text(Cow<'a, str>),
}

impl<'a> Scalar<'a> {
    /// `None` for lists and objects, which cannot be searched for.
    pub fn of(value: &'a Value) -> Option<Self> {
        match value {
            Value::Null => Some(Self::Null),
            Value::Bool(value) => Some(Self::Bool(*value)),
            Value::Number(number) => Some(Self::Number(number.into())),
            Value::String(text) => Some(Self::text(text)),
            Value::Array(_) | Value::Object(_) => None,
        }
    }

    pub fn text(text: &'a str) -> Self {
        Self::Text(in_utc(text).map_or(Cow::Borrowed(text), Cow::Owned))
    }

    /// The value of a number, or of a decimal text.
    pub(super) fn amount(&self) -> Option<Amount> {
        match self {
            Self::Number(amount) | Self::Decimal(amount) => Some(amount.clone()),
            Self::Text(text) => Amount::parse(text),
            Self::Null | Self::Bool(_) => None,
        }
    }

    /// `None` if it is of another kind than the bound.
    pub(super) fn against(&self, bound: &Self) -> Option<Ordering> {
        match (self, bound) {
            (Self::Decimal(amount), Self::Number(bound)) => Some(amount.cmp(bound)),
            _ => self.is_of_kind(bound).then(|| self.cmp(bound)),
        }
    }

    pub fn into_owned(self) -> Scalar<'static> {
        match self {
            Self::Null => Scalar::Null,
            Self::Bool(value) => Scalar::Bool(value),
            Self::Number(number) => Scalar::Number(number),
            Self::Decimal(amount) => Scalar::Decimal(amount),
            Self::Text(text) => Scalar::Text(text.into_owned().into()),
        }
    }

    pub fn is_of_kind(&self, other: &Scalar<'_>) -> bool {
        discriminant(self) == discriminant(other)
    }

    /// The key of a record whose key has one field, with this value. `None` if no record can have
    /// it there.
    pub fn record_key(&self) -> Option<String> {
        match self {
            Self::Text(text) => check_key(text).ok().map(|()| text.to_string()),
            Self::Number(number) => number.whole(),
            Self::Null | Self::Bool(_) | Self::Decimal(_) => None,
        }
    }
}

//! Keywords that check a value without applying another schema: whether they hold, what they cost,
//! and why they fail.

use super::{datum::Datum, decimal::Decimal, format::Format, pattern::Pattern};
use crate::{
    detail::ErrorDetail,
    schema::{cost::ValidationCost, mismatch::listed},
};
use minidlt_core::codec::clip;

pub enum Assertion {
    /// The schema `false`.
    Never,
    Type(Vec<&'static str>),
    /// `enum` or `const`. The options are sorted, and the largest consists of `values`.
    Among {
        options: Vec<Datum<'static>>,
        values: u64,
    },
    Minimum(Decimal),
    Maximum(Decimal),
    Above(Decimal),
    Below(Decimal),
    MultipleOf(Decimal),
    Length(Range),
    Items(Range),
    Properties(Range),
    Pattern(Pattern),
    Format(&'static Format),
    /// `required`; with `when`, only of an object that has this member.
    Required {
        when: Option<String>,
        names: Vec<String>,
    },
}

/// How many there may be of something, both ends included.
#[derive(Clone, Copy)]
pub struct Range {
    pub min: u64,
    pub max: u64,
}

impl Range {
    pub fn contains(self, count: usize) -> bool {
        (self.min..=self.max).contains(&(count as u64))
    }

    /// The end that a count is beyond.
    pub fn missed(self, count: usize) -> String {
        if (count as u64) < self.min {
            format!("minimum {}", self.min)
        } else {
            format!("maximum {}", self.max)
        }
    }
}

impl Assertion {
    pub fn holds(&self, value: &Datum<'_>) -> bool {
        match (self, value) {
            (Self::Never, _) => false,
            (Self::Type(kinds), Datum::Number(number))
                if number.is_integer() && kinds.contains(&"integer") =>
            {
                true
            }
            (Self::Type(kinds), _) => kinds.contains(&value.kind()),
            (Self::Among { options, .. }, _) => options.binary_search(value).is_ok(),
            (Self::Minimum(bound), Datum::Number(number)) => number >= bound,
            (Self::Maximum(bound), Datum::Number(number)) => number <= bound,
            (Self::Above(bound), Datum::Number(number)) => number > bound,
            (Self::Below(bound), Datum::Number(number)) => number < bound,
            (Self::MultipleOf(step), Datum::Number(number)) => number.is_multiple_of(*step),
            (Self::Length(range), Datum::Text(text)) => range.contains(text.chars().count()),
            (Self::Items(range), Datum::List(items)) => range.contains(items.len()),
            (Self::Properties(range), Datum::Object(members)) => range.contains(members.len()),
            (Self::Pattern(pattern), Datum::Text(text)) => pattern.matches(text),
            (Self::Format(format), Datum::Text(text)) => (format.holds)(text),
            (Self::Required { .. }, Datum::Object(_)) => self.missing(value).next().is_none(),
            // A keyword says nothing about values of other types.
            _ => true,
        }
    }

    /// The required members that an object lacks.
    pub fn missing<'a>(&'a self, object: &'a Datum<'a>) -> impl Iterator<Item = &'a str> {
        let names = match self {
            Self::Required { when, names } if when.as_ref().is_none_or(|name| object.has(name)) => {
                names.as_slice()
            }
            _ => &[],
        };
        names.iter().map(String::as_str).filter(|name| !object.has(name))
    }

    /// What it adds to the one look of its part.
    pub fn cost(&self) -> ValidationCost {
        let (checks, patterns) = match self {
            Self::Among { options, values } => {
                (values * u64::from(options.len().checked_ilog2().unwrap_or(0) + 1), 0)
            }
            Self::Required { names, .. } => (1 + names.len() as u64, 0),
            Self::Pattern(pattern) => (pattern.reads(), pattern.reads()),
            Self::Format(_) => (2, 1),
            Self::Length(_) => (0, 1),
            Self::MultipleOf(_) => (1, 0),
            _ => (0, 0),
        };
        ValidationCost { checks, patterns }
    }

    /// Why it does not hold, with the codes that basic schemas use.
    pub fn detail(&self, value: &Datum<'_>, message: &str) -> ErrorDetail {
        let error = |code| ErrorDetail::new(code, &message);
        let counted = |Range { min, max }: &Range, got: usize, few, many| {
            if (got as u64) < *min {
                error(few).with("limit", min)
            } else {
                error(many).with("limit", max)
            }
        };
        match self {
            Self::Type(kinds) => {
                error("type").with("expected", &kinds.join(",")).with("found", &value.kind())
            }
            Self::Among { options, .. } if !options.is_empty() => error("enum")
                .with("allowed", &listed(options.iter().map(Datum::to_string)))
                .with("count", &options.len()),
            Self::Minimum(bound) => error("minimum").with("limit", bound),
            Self::Maximum(bound) => error("maximum").with("limit", bound),
            Self::Above(bound) => error("exclusiveMinimum").with("limit", bound),
            Self::Below(bound) => error("exclusiveMaximum").with("limit", bound),
            Self::Length(range) => {
                counted(range, value.text().chars().count(), "minLength", "maxLength")
            }
            Self::Items(range) => counted(range, value.items().len(), "minItems", "maxItems"),
            _ => error("schema"),
        }
    }

    /// Why it does not hold, in the words that basic schemas use.
    pub fn reason(&self, value: &Datum<'_>) -> String {
        let counted = |range: &Range, got, what| {
            format!("{} {what} required, but got {got} {what}", range.missed(got))
        };
        match self {
            Self::Never => "not allowed".into(),
            Self::Type(kinds) => format!("want {}, but got {}", kinds.join(" or "), value.kind()),
            Self::Among { options, .. } => match options.as_slice() {
                [] => "not allowed".into(),
                [only] => format!("value must be {only}"),
                all => format!("value must be one of {}", listed(all.iter().map(Datum::to_string))),
            },
            Self::Minimum(bound) => format!("must be >={bound}, but got {value}"),
            Self::Maximum(bound) => format!("must be <={bound}, but got {value}"),
            Self::Above(bound) => format!("must be > {bound} but got {value}"),
            Self::Below(bound) => format!("must be < {bound} but got {value}"),
            Self::MultipleOf(step) => format!("{value} is not a multiple of {step}"),
            Self::Length(Range { min, max }) => match value.text().chars().count() as u64 {
                got if got < *min => format!("length must be >={min}, but got {got}"),
                got => format!("length must be <={max}, but got {got}"),
            },
            Self::Items(range) => counted(range, value.items().len(), "items"),
            Self::Properties(range) => counted(range, value.members().len(), "properties"),
            Self::Pattern(pattern) => {
                format!("{value} does not match pattern '{}'", clip(&pattern.source))
            }
            Self::Format(Format { name, example, .. }) => {
                format!("{value} is not a valid {name}, such as {example}")
            }
            Self::Required { when, .. } => {
                let missing = listed(self.missing(value).map(|name| format!("'{name}'")));
                match when {
                    None => format!("missing properties {missing}"),
                    Some(name) => format!(
                        "properties {missing} required, if '{}' property exists",
                        clip(name)
                    ),
                }
            }
        }
    }
}

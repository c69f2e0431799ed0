//! Conditions on records, and the check whether one meets them: the same for searches, streams and
//! webhooks.
//!
//! A field is the name of a member at the top level of a record. If there is no such member, a name
//! with dots is the path to a member of nested objects. A list stands for each of its items, on the
//! way and at the end. Only text, numbers, `true`, `false` and `null` can be found.
//!
//! What is found in a record depends on no schema, so an index outlives a change of its type. The
//! type that a query names only changes the conditions: see [`apply_type`].

mod declared;
mod scalar;
mod syntax;

use minidlt_protocol::{
    codec::Json,
    transaction::Content,
    types::Name,
    values::{Amount, Format, Formats},
};

pub use self::{
    declared::apply_type,
    scalar::Scalar,
    syntax::{ConditionError, field_name},
};

/// What the value of a field must be.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Test {
    /// Equal to one of these values.
    Equals(Vec<Scalar<'static>>),
    /// Of the same kind, and greater than this; or equal, if `inclusive`.
    AtLeast { least: Scalar<'static>, inclusive: bool },
    /// Of the same kind, and less than this; or equal, if `inclusive`.
    AtMost { most: Scalar<'static>, inclusive: bool },
}

impl Test {
    fn holds(&self, found: &Scalar<'_>) -> bool {
        match self {
            Self::Equals(these) => these.contains(found),
            Self::AtLeast { least, inclusive } => found
                .against(least)
                .is_some_and(|order| order.is_gt() || *inclusive && order.is_eq()),
            Self::AtMost { most, inclusive } => found
                .against(most)
                .is_some_and(|order| order.is_lt() || *inclusive && order.is_eq()),
        }
    }
}

/// A condition on a record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Condition {
    pub field: String,
    pub test: Test,
}

/// Makes conditions on a type's amounts and times compare by value, however their values are
/// written.
pub fn apply_formats(conditions: &mut [Condition], formats: &Formats) {
    for Condition { field, test } in conditions {
        let by_value = |value: &Scalar<'_>| match (formats.get(field)?, value) {
            (Format::Decimal, _) => value.amount().map(Scalar::Number),
            // SQL and Python write a space for the T.
            (Format::DateTime, Scalar::Text(text)) if text.get(10..11) == Some(" ") => {
                Some(Scalar::text(&text.replacen(' ', "T", 1)).into_owned())
            }
            (Format::DateTime, _) => None,
        };
        match test {
            Test::Equals(values) => {
                if let Some(value) = values.iter().find_map(by_value) {
                    values.splice(
                        ..0,
                        value.amount().map(Scalar::Decimal).into_iter().chain([value]),
                    );
                }
            }
            Test::AtLeast { least: bound, .. } | Test::AtMost { most: bound, .. } => {
                if let Some(value) = by_value(bound) {
                    *bound = value;
                }
            }
        }
    }
}

/// Selects records by type and conditions, for those who follow the ledger.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Filter {
    pub record_type: Option<Name>,
    pub conditions: Vec<Condition>,
}

impl Filter {
    /// A private record whose content the reader is not shown passes by its type alone. So a filter
    /// tells nothing about that content, and loses no record that the reader can get elsewhere.
    pub fn passes(&self, record_type: Option<&Name>, content: Option<&Content>) -> bool {
        (self.record_type.is_none() || self.record_type.as_ref() == record_type)
            && content.is_none_or(|content| meets(&self.conditions, content))
    }
}

/// Whether a record meets all conditions. Each equality may hold for another value of a field. Its
/// bounds must hold for one, so that they mean a range.
pub fn meets(conditions: &[Condition], content: &Content) -> bool {
    let holds = |content, Condition { field, test }: &Condition| {
        values_of(content, field).any(|value| match test {
            Test::Equals(_) => test.holds(&value),
            _ => bounds(conditions, field).all(|bound| bound.holds(&value)),
        })
    };
    conditions.is_empty()
        || content.in_place().is_ok_and(|content| conditions.iter().all(|one| holds(content, one)))
}

fn tests<'a>(conditions: &'a [Condition], field: &'a str) -> impl Iterator<Item = &'a Test> {
    conditions
        .iter()
        .filter(move |condition| condition.field == field)
        .map(|condition| &condition.test)
}

/// The values of each equality on a field.
pub fn equalities<'a>(
    conditions: &'a [Condition],
    field: &'a str,
) -> impl Iterator<Item = &'a [Scalar<'static>]> {
    tests(conditions, field)
        .filter_map(|test| if let Test::Equals(values) = test { Some(&values[..]) } else { None })
}

pub fn bounds<'a>(conditions: &'a [Condition], field: &'a str) -> impl Iterator<Item = &'a Test> {
    tests(conditions, field).filter(|test| !matches!(test, Test::Equals(_)))
}

/// The values of a field in a record that can be found.
pub fn values_of<'a>(
    content: Json<'a>,
    field: &str,
) -> impl Iterator<Item = Scalar<'static>> + use<'a> {
    let values = content.at(field).into_iter().flat_map(Json::flattened);
    values.filter_map(|value| value.scalar()).flat_map(|value| {
        let decimal = value.as_str().and_then(Amount::parse).map(Scalar::Decimal);
        Scalar::of(&value).map(Scalar::into_owned).into_iter().chain(decimal)
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn scalar(value: &Value) -> Scalar<'static> {
        Scalar::of(value).unwrap().into_owned()
    }

    fn value_of(content: &Value, field: &str) -> Option<Scalar<'static>> {
        values_of(Content::from_json(content).in_place().unwrap(), field).next()
    }

    #[test]
    fn query_field_is_a_name_or_a_path() {
        let content = json!({
            "a": 1,
            "b": {"c": "x", "d": {"e": true}},
            "b.c": "whole",
            "l": [1],
            "o": {"p.q": 2},
        });
        let found = |field| value_of(&content, field);
        assert_eq!(found("a"), Some(scalar(&json!(1))));
        assert_eq!(found("b.c"), Some(scalar(&json!("whole"))), "a whole name goes before a path");
        assert_eq!(found("b.d.e"), Some(Scalar::Bool(true)));
        assert_eq!(found("l"), Some(scalar(&json!(1))));
        for none in ["", "b", "l.0", "a.b", "b.d.f", "o.p.q", ".a", "a."] {
            assert_eq!(found(none), None, "{none}");
        }
        assert_eq!(value_of(&json!("text"), "a"), None);
    }

    /// The console runs the same cases.
    #[test]
    fn query_compares_times_as_instants_and_amounts_as_numbers() {
        let formats = Formats::of(&json!({
            "properties": {"at": {"format": "date-time"}, "amount": {"format": "decimal"}},
        }));
        let cases = include_str!("../../condition-cases.json");
        let mut cases: Vec<(&str, Value, &str, Value)> = serde_json::from_str(cases).unwrap();
        cases.push((
            "at",
            json!("2026-03-02T10:00:00Z"),
            "eq ge le",
            json!("2026-03-02 11:00:00+01:00"),
        ));
        for (field, found, expected, wanted) in cases {
            let met = ["eq", "ge", "gt", "le", "lt"].into_iter().filter(|operator| {
                let mut conditions = [format!("{field}:{operator}:{wanted}").parse().unwrap()];
                apply_formats(&mut conditions, &formats);
                meets(&conditions, &Content::from_json(&json!({ field: found })))
            });
            assert_eq!(
                met.collect::<Vec<_>>().join(" "),
                expected,
                "{field}: {found} and {wanted}"
            );
        }
    }

    #[test]
    fn query_compares_only_values_of_the_same_kind() {
        let nine = scalar(&json!(9));
        let ten = scalar(&json!(10));
        let at_least = |inclusive| Test::AtLeast { least: ten.clone(), inclusive };
        let at_most = |inclusive| Test::AtMost { most: ten.clone(), inclusive };
        assert!(
            !at_least(true).holds(&nine)
                && at_least(true).holds(&ten)
                && !at_least(false).holds(&ten)
        );
        assert!(
            at_most(false).holds(&nine) && at_most(true).holds(&ten) && !at_most(false).holds(&ten)
        );
        let text = scalar(&json!("9"));
        assert!(!at_least(true).holds(&text) && !at_most(true).holds(&text), "text is no number");
        let equals = Test::Equals(vec![nine.clone(), text.clone()]);
        assert!(equals.holds(&nine) && equals.holds(&text) && !equals.holds(&ten));
    }
}

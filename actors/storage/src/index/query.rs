//! Queries for transactions, and the check whether a transaction matches.
//!
//! A field is the name of a member at the top level of a record. If there is no such member, a name with dots is the
//! path to a member of nested objects. Only text, numbers, `true`, `false` and `null` can be found.

use std::borrow::Cow;

use minidlt_protocol::{
    codec::Json,
    transaction::{Body, Content, Kind, Operation},
    types::{Height, Identity, Timestamp},
};

use super::scalar::Scalar;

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
            Self::AtLeast { least, inclusive } => {
                found.is_of_kind(least) && if *inclusive { found >= least } else { found > least }
            }
            Self::AtMost { most, inclusive } => {
                found.is_of_kind(most) && if *inclusive { found <= most } else { found < most }
            }
        }
    }
}

/// A condition on a record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Condition {
    pub field: String,
    pub test: Test,
}

/// A property of a transaction besides the content of its records. A new kind of operation adds its own here.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Attribute {
    Author,
    Organisation,
    Operation,
    RecordType,
    Contract,
}

impl Attribute {
    /// The byte that stands for it in the keys of the index.
    pub fn byte(self) -> u8 {
        match self {
            Self::Author => b'a',
            Self::Organisation => b'o',
            Self::Operation => b'p',
            Self::RecordType => b't',
            Self::Contract => b'c',
        }
    }
}

/// The name of the operation that commits a private record.
pub const PRIVATE: &str = "private";

/// All traits of a transaction.
pub fn traits<'a>(author: &'a Identity, kind: Kind<'a>) -> Vec<(Attribute, Cow<'a, str>)> {
    let mut traits = vec![
        (Attribute::Author, author.to_string().into()),
        (Attribute::Organisation, author.organisation.as_str().into()),
    ];
    traits.extend(kind.names().map(|name| (Attribute::Operation, name.into())));
    traits.extend(kind.record_types().into_iter().map(|name| (Attribute::RecordType, name.as_str().into())));
    traits.extend(kind.contract().map(|name| (Attribute::Contract, name.as_str().into())));
    traits
}

/// The records of a transaction.
pub fn contents(body: &Body) -> &[Content] {
    match &body.operation {
        Operation::Record { contents, .. } => contents,
        _ => &[],
    }
}

/// The value of a field in a record. `None` if it has none that can be found.
pub fn value_of(content: Json<'_>, field: &str) -> Option<Scalar<'static>> {
    let found = match content.member(field) {
        Some(found) => Some(found),
        None if field.contains('.') => field.split('.').try_fold(content, Json::member),
        None => None,
    };
    Scalar::of(&found?.scalar()?).map(Scalar::into_owned)
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Order {
    OldestFirst,
    NewestFirst,
}

/// A query. A transaction must meet all parts of it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TransactionQuery {
    /// One record must meet all of them.
    pub conditions: Vec<Condition>,
    pub traits: Vec<(Attribute, String)>,
    pub from: Height,
    /// `None` stands for the head.
    pub to: Option<Height>,
    /// The times of blocks.
    pub since: Option<Timestamp>,
    pub until: Option<Timestamp>,
    pub order: Order,
}

impl TransactionQuery {
    /// Whether a transaction has all traits that the query asks for.
    pub fn has_traits(&self, body: &Body) -> bool {
        let known = traits(&body.author, body.operation.kind());
        let wanted = |(kind, name): &(Attribute, String)| known.iter().any(|(k, n)| k == kind && n == name);
        self.traits.iter().all(wanted)
    }

    /// The positions of the records that meet the conditions. `None` if there are none. Without conditions, the records
    /// are not read, and the list is empty.
    pub fn matching(&self, records: &[Content]) -> Option<Vec<usize>> {
        if self.conditions.is_empty() {
            return Some(Vec::new());
        }
        let meets = |content: &Content| content.in_place().is_ok_and(|content| self.is_met_by(content));
        let matching: Vec<usize> =
            records.iter().enumerate().filter(|(_, content)| meets(content)).map(|(at, _)| at).collect();
        (!matching.is_empty()).then_some(matching)
    }

    fn is_met_by(&self, content: Json<'_>) -> bool {
        let holds =
            |Condition { field, test }: &Condition| value_of(content, field).is_some_and(|found| test.holds(&found));
        self.conditions.iter().all(holds)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn scalar(value: &Value) -> Scalar<'static> {
        Scalar::of(value).unwrap().into_owned()
    }

    fn value_of(content: &Value, field: &str) -> Option<Scalar<'static>> {
        super::value_of(Content::from_json(content).in_place().unwrap(), field)
    }

    #[test]
    fn query_field_is_a_name_or_a_path() {
        let content = json!({"a": 1, "b": {"c": "x", "d": {"e": true}}, "b.c": "whole", "l": [1], "o": {"p.q": 2}});
        let found = |field| value_of(&content, field);
        assert_eq!(found("a"), Some(scalar(&json!(1))));
        assert_eq!(found("b.c"), Some(scalar(&json!("whole"))), "a whole name goes before a path");
        assert_eq!(found("b.d.e"), Some(Scalar::Bool(true)));
        for none in ["", "b", "l", "l.0", "a.b", "b.d.f", "o.p.q", ".a", "a."] {
            assert_eq!(found(none), None, "{none}");
        }
        assert_eq!(value_of(&json!("text"), "a"), None);
    }

    #[test]
    fn query_compares_only_values_of_the_same_kind() {
        let (nine, ten) = (scalar(&json!(9)), scalar(&json!(10)));
        let at_least = |inclusive| Test::AtLeast { least: ten.clone(), inclusive };
        let at_most = |inclusive| Test::AtMost { most: ten.clone(), inclusive };
        assert!(!at_least(true).holds(&nine) && at_least(true).holds(&ten) && !at_least(false).holds(&ten));
        assert!(at_most(false).holds(&nine) && at_most(true).holds(&ten) && !at_most(false).holds(&ten));
        let text = scalar(&json!("9"));
        assert!(!at_least(true).holds(&text) && !at_most(true).holds(&text), "text is no number");
        let equals = Test::Equals(vec![nine.clone(), text.clone()]);
        assert!(equals.holds(&nine) && equals.holds(&text) && !equals.holds(&ten));
    }
}

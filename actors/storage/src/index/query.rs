//! Queries for transactions, and the check whether a transaction matches.
//!
//! A field is the name of a member at the top level of a record. If there is no such member, a name with dots is the
//! path to a member of nested objects. A list stands for each of its items, on the way and at the end. Only text,
//! numbers, `true`, `false` and `null` can be found.

use std::borrow::Cow;

use minidlt_protocol::{
    codec::Json,
    transaction::{Body, Content, Kind, Operation},
    types::{Height, Identity, Name, Timestamp},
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

/// Whether a record meets all conditions. Each equality may hold for another value of a field. Its bounds must hold for
/// one, so that they mean a range.
pub fn meets(conditions: &[Condition], content: &Content) -> bool {
    let holds = |content, Condition { field, test }: &Condition| {
        values_of(content, field).any(|value| match test {
            Test::Equals(_) => test.holds(&value),
            _ => bounds(conditions, field).all(|bound| bound.holds(&value)),
        })
    };
    conditions.is_empty() || content.in_place().is_ok_and(|content| conditions.iter().all(|one| holds(content, one)))
}

fn tests<'a>(conditions: &'a [Condition], field: &'a str) -> impl Iterator<Item = &'a Test> {
    conditions.iter().filter(move |condition| condition.field == field).map(|condition| &condition.test)
}

/// The values of each equality on a field.
pub fn equalities<'a>(conditions: &'a [Condition], field: &'a str) -> impl Iterator<Item = &'a [Scalar<'static>]> {
    tests(conditions, field).filter_map(|test| if let Test::Equals(values) = test { Some(&values[..]) } else { None })
}

pub fn bounds<'a>(conditions: &'a [Condition], field: &'a str) -> impl Iterator<Item = &'a Test> {
    tests(conditions, field).filter(|test| !matches!(test, Test::Equals(_)))
}

/// The range of keys that may meet the bounds on a field, if it has any: the first one, and the first one after it.
pub fn key_range(conditions: &[Condition], field: &str) -> Option<[Vec<u8>; 2]> {
    /// Appended to a key, it gives a key after all those that begin in the same way, whatever follows: the rest of a
    /// long text's key, the height of a part, or a record.
    const BEHIND: [u8; 32] = [0xff; 32];
    let behind = |key: Vec<u8>| [key.as_slice(), &BEHIND].concat();
    // Conditions on values of different kinds give an empty range.
    let keys = bounds(conditions, field).filter_map(|test| match test {
        Test::Equals(_) => None,
        Test::AtLeast { least, inclusive } => {
            let from = least.least_key();
            let from = if *inclusive || !least.has_whole_key() { from } else { behind(from) };
            Some([from, least.kind_keys()[1].clone()])
        }
        Test::AtMost { most, inclusive } => {
            let to = most.least_key();
            let to = if *inclusive || !most.has_whole_key() { behind(to) } else { to };
            Some([most.kind_keys()[0].clone(), to])
        }
    });
    let both = |[a, b]: [Vec<u8>; 2], [from, to]: [Vec<u8>; 2]| [a.max(from), b.min(to)];
    keys.reduce(both)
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

/// A record in a transaction: its type, and its content.
pub type TypedContent<'a> = (Option<&'a Name>, Option<&'a Content>);

/// The public records of a transaction. An edit stands for its new content, and a cancellation for the last one.
pub fn contents(body: &Body) -> Vec<TypedContent<'_>> {
    match &body.operation {
        Operation::Record { record_type, contents } => {
            contents.iter().map(|content| (record_type.as_ref(), Some(content))).collect()
        }
        Operation::Revise(edits) => {
            edits.iter().map(|edit| (Some(&edit.record_type), edit.content.as_ref().or(edit.before.as_ref()))).collect()
        }
        _ => Vec::new(),
    }
}

/// The values of a field in a record that can be found.
pub fn values_of<'a>(content: Json<'a>, field: &str) -> impl Iterator<Item = Scalar<'static>> + use<'a> {
    let values = content.at(field).into_iter().flat_map(Json::flattened);
    values.filter_map(|value| Scalar::of(&value.scalar()?).map(Scalar::into_owned))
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

    /// The type that it asks for.
    pub fn record_type(&self) -> Option<Name> {
        self.traits.iter().find(|(kind, _)| *kind == Attribute::RecordType)?.1.parse().ok()
    }

    /// The positions of the records that meet the conditions, and are of the type. `None` if there are none. Without
    /// conditions, the records are not read, and the list is empty.
    pub fn matching(&self, records: &[TypedContent<'_>]) -> Option<Vec<usize>> {
        if self.conditions.is_empty() {
            return Some(Vec::new());
        }
        let wanted = self.record_type();
        let is_met = |(record_type, content): TypedContent<'_>| {
            (wanted.is_none() || wanted.as_ref() == record_type)
                && content.is_some_and(|content| meets(&self.conditions, content))
        };
        let matching: Vec<usize> = (0..records.len()).filter(|at| is_met(records[*at])).collect();
        (!matching.is_empty()).then_some(matching)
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
        values_of(Content::from_json(content).in_place().unwrap(), field).next()
    }

    #[test]
    fn query_field_is_a_name_or_a_path() {
        let content = json!({"a": 1, "b": {"c": "x", "d": {"e": true}}, "b.c": "whole", "l": [1], "o": {"p.q": 2}});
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

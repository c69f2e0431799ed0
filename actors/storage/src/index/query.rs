//! Queries for transactions, and the check whether a transaction matches.

use std::borrow::Cow;

use minidlt_protocol::{
    private::{CustodyChange, PrivateRecord},
    transaction::{Body, Content, Kind, Operation},
    types::{Height, Identity, Name, Timestamp},
};
use minidlt_wire::conditions::{Condition, Test, bounds, meets};

use super::scalar::IndexKey as _;

/// The range of keys that may meet the bounds on a field, if it has any: the first one, and the
/// first one after it.
pub fn key_range(conditions: &[Condition], field: &str) -> Option<[Vec<u8>; 2]> {
    /// Appended to a key, it gives a key after all those that begin in the same way, whatever
    /// follows: the rest of a long text's key, the height of a part, or a record.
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

/// A property of a transaction besides the content of its records. A new kind of operation adds its
/// own here.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Attribute {
    Author,
    Organisation,
    Operation,
    RecordType,
    Contract,
    /// An organisation whose user has signed a private record, with its type: see [`signer_name`].
    PrivateSigner,
    /// An organisation to which the transaction gives a private record: see [`recipients`].
    Recipient,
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
            Self::PrivateSigner => b's',
            Self::Recipient => b'r',
        }
    }
}

/// The name of the operation that commits a private record.
pub const PRIVATE: &str = "private";

/// The name of an [`Attribute::PrivateSigner`].
pub fn signer_name(organisation: &Name, record_type: Option<&Name>) -> String {
    format!("{organisation}/{}", record_type.map_or("", Name::as_str))
}

/// The holders and readers of a transaction's private records, or the organisation with which it
/// shares one. They may repeat.
pub fn recipients<'a>(
    kind: &Kind<'a>,
    records: &'a [PrivateRecord],
) -> impl Iterator<Item = &'a Name> + use<'a> {
    let shared_with = match *kind {
        Kind::Custody(CustodyChange::Share(share)) => Some(&share.with),
        _ => None,
    };
    records
        .iter()
        .flat_map(|record| record.holders.iter().chain(&record.readers))
        .chain(shared_with)
}

/// All traits of a transaction that a query can name.
pub fn traits<'a>(author: &'a Identity, kind: Kind<'a>) -> Vec<(Attribute, Cow<'a, str>)> {
    let mut traits = vec![
        (Attribute::Author, author.to_string().into()),
        (Attribute::Organisation, author.organisation.as_str().into()),
    ];
    traits.extend(kind.names().map(|name| (Attribute::Operation, name.into())));
    traits.extend(
        kind.record_types().into_iter().map(|name| (Attribute::RecordType, name.as_str().into())),
    );
    traits.extend(kind.contract().map(|name| (Attribute::Contract, name.as_str().into())));
    traits
}

/// A record in a transaction: its type, and its content.
pub type TypedContent<'a> = (Option<&'a Name>, Option<&'a Content>);

/// The public records of a transaction. An edit stands for its new content, and a cancellation for
/// the last one.
pub fn contents(body: &Body) -> Vec<TypedContent<'_>> {
    match &body.operation {
        Operation::Record { record_type, contents, .. } => {
            contents.iter().map(|content| (record_type.as_ref(), Some(content))).collect()
        }
        other => other
            .edits()
            .iter()
            .map(|edit| (Some(&edit.record_type), edit.content.as_ref().or(edit.before.as_ref())))
            .collect(),
    }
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
        let kind = body.operation.kind();
        let recipients = recipients(&kind, body.operation.private_records());
        let mut known = traits(&body.author, kind);
        known.extend(recipients.map(|name| (Attribute::Recipient, name.as_str().into())));

        let wanted =
            |(kind, name): &(Attribute, String)| known.iter().any(|(k, n)| k == kind && n == name);
        self.traits.iter().all(wanted)
    }

    /// The type that it asks for.
    pub fn record_type(&self) -> Option<Name> {
        self.traits.iter().find(|(kind, _)| *kind == Attribute::RecordType)?.1.parse().ok()
    }

    /// The positions of the records that meet the conditions, and are of the type. `None` if there
    /// are none. Without conditions, the records are not read, and the list is empty.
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

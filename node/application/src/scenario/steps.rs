//! What a scenario file says.

use std::{collections::BTreeSet, fmt};

use minidlt_config::network::Network;
use minidlt_protocol::{
    day::Day,
    decimal::Decimal,
    types::{Identity, Name, Timestamp},
};

use super::rows::{Cells, RowSource};
use crate::{folder::Application, source::Source};

pub struct Scenario {
    pub name: String,
    /// The members, and the definitions with which it begins.
    pub layout: Network,
    /// `None` if it runs at any time, and never sets the clock.
    pub start: Option<Timestamp>,
    pub(super) source: Source,
    pub(super) steps: Vec<Step>,
}

pub enum Step {
    Act(Act),
    Time(Timestamp),
    Record(RecordExpectation),
    Balance(BalanceExpectation),
}

pub struct Act {
    pub author: Identity,
    /// They sign what the action leaves waiting.
    pub signers: Vec<Identity>,
    pub action: Action,
    /// Its texts are parts of the real ones.
    pub expected: Outcome,
}

pub enum Action {
    Load {
        record_type: Name,
        rows: RowSource,
        amend: bool,
    },
    /// Also a step of one record, which can be proposed.
    Set {
        record: RecordName,
        state: Option<String>,
        fields: Cells,
    },
    Cancel(RecordName),
    Step {
        selection: Selection,
        state: String,
        fields: Cells,
    },
    Upgrade {
        selection: Selection,
        fields: Cells,
    },
    Sign(Proposals),
    Close {
        book: Name,
        through: Day,
    },
    Apply(Box<Application>),
    Accept(Acceptance),
}

/// The added holders and readers of a type to accept. If it names none, it means all.
pub struct Acceptance {
    pub record_type: Name,
    pub holders: Vec<String>,
    pub readers: Vec<Name>,
}

pub enum Proposals {
    /// The proposals of the last step that had any.
    Last,
    All,
}

pub enum Outcome {
    Success,
    /// For whom, in words.
    Wait(Vec<String>),
    /// The causes.
    Refusal(Vec<String>),
}

pub struct RecordName {
    pub record_type: Name,
    /// Or `KEY@OWNER`.
    pub key: String,
}

pub struct Selection {
    pub record_type: Name,
    /// Each is `FIELD:OP:VALUE`.
    pub conditions: Vec<String>,
}

pub struct RecordExpectation {
    pub record: RecordName,
    pub state: Option<String>,
    pub fields: Cells,
    pub is_cancelled: bool,
    pub version: Option<u64>,
    pub visible_to: Option<BTreeSet<Name>>,
}

pub struct BalanceExpectation {
    pub book: Name,
    pub account: String,
    pub asset: String,
    pub value_date: Option<Day>,
    pub balance: Option<Decimal>,
    pub reserved: Option<Decimal>,
    pub available: Option<Decimal>,
    pub is_frozen: Option<bool>,
}

impl Outcome {
    /// Each expected text must occur, and each real one be expected: a second cause must not hide
    /// behind the first.
    pub fn meets(&self, expected: &Self) -> bool {
        match (self, expected) {
            (Self::Success, Self::Success) => true,
            (Self::Wait(texts), Self::Wait(parts))
            | (Self::Refusal(texts), Self::Refusal(parts)) => {
                parts.iter().all(|part| texts.iter().any(|text| text.contains(part)))
                    && texts.iter().all(|text| parts.iter().any(|part| text.contains(part)))
            }
            _ => false,
        }
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Success => f.write_str("success"),
            Self::Wait(people) => {
                write!(f, "a proposal that waits for \"{}\"", listed(people, "\" and \""))
            }
            Self::Refusal(causes) => write!(f, "the refusal \"{}\"", listed(causes, "\" and \"")),
        }
    }
}

impl fmt::Display for RecordName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.record_type, self.key)
    }
}

/// The first few different items, in order.
pub fn listed(items: impl IntoIterator<Item = impl ToString>, separator: &str) -> String {
    const SHOWN: usize = 20;
    let mut texts: Vec<_> = items
        .into_iter()
        .map(|item| item.to_string())
        .collect::<BTreeSet<_>>()
        .into_iter()
        .collect();
    if texts.len() > SHOWN {
        let rest = texts.split_off(SHOWN);
        texts.push(format!("{} more", rest.len()));
    }
    if texts.is_empty() { "none".into() } else { texts.join(separator) }
}

//! Why an edit is refused, or fails.

use thiserror::Error;

use super::id::KeyError;
use minidlt_core::types::{Name, RulesVersion};

/// Why a transaction with edits is refused, or fails.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum EditRefused {
    #[error(
        "records and types with a key, indexes or a tally are possible from version 3 of the rules on, and version {0} \
         is in force; the members can agree on newer ones (minidlt rules adopt 3)"
    )]
    Rules(RulesVersion),
    #[error(
        "'documents' in a step is possible from version 4 of the rules on, and version {0} is in force; leave it out, or \
         have the members agree on newer rules (minidlt rules adopt 4)"
    )]
    StepDocuments(RulesVersion),
    #[error("records of type '{0}' have a key: submit them with the operation `revise`, as `minidlt submit` does")]
    HasKey(Name),
    #[error("records of type '{0}' have no key, so they cannot be amended or cancelled; submit them as plain records")]
    NoKey(Name),
    #[error("{0}; put fewer records into one transaction")]
    TooMany(&'static str),
    #[error("nobody can sign as the policy of {policy} asks: {why}. Check the organisations that the record names")]
    Unmeetable { policy: String, why: String },
    /// `at` is the edit's place in its transaction, `record` its type and, if it has one, its name.
    #[error("record {at} ({record}): {reason}")]
    Edit { at: usize, record: String, reason: Box<EditRefusal> },
}

/// What is wrong with one edit. The texts of conflicts are in results, which all nodes certify: do not change them.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum EditRefusal {
    #[error("its key '{field}' {reason}")]
    Key { field: String, reason: KeyError },
    #[error("its key would become {0:?}, and a key never changes; cancel the record and make a new one")]
    OtherKey(String),
    #[error("it stands twice in the transaction")]
    Repeated,
    #[error("a new record belongs to its author's organisation, and not to {0}")]
    OtherOwner(Name),
    #[error("{0}")]
    Misfit(String),
    #[error("it has both '{0}' and a field named like its first part, so it is not clear which counts; leave one out")]
    Shadowed(String),
    #[error("{pointer} is {name:?}, which is no organisation, so nobody could sign for it later; write the exact name")]
    Stranger { pointer: String, name: String },
    #[error("it changes nothing")]
    Nothing,
    #[error("'{0}' is fixed, and no amendment changes it")]
    Fixed(String),
    #[error("a new record cannot have {found} as '{field}'; it can have {allowed}")]
    FirstState { field: String, found: String, allowed: String },
    #[error("'{field}' cannot go from {from} to {to}; from there it can go to {allowed}")]
    Step { field: String, from: String, to: String, allowed: String },
    #[error("a reference in '{field}' {reason}")]
    ReferenceKey { field: String, reason: KeyError },
    #[error("it names more than {0} records")]
    Links(usize),

    #[error("the key is taken, by a record that has revision {0}; amend that, or use another key")]
    Taken(u64),
    #[error("there is no such record")]
    Missing,
    #[error("it was cancelled, which is for ever; its key stays taken")]
    Cancelled,
    #[error("its holders have destroyed it; its key stays taken")]
    Purged,
    #[error("it has revision {found}, and this is made from revision {named}; look at it and sign anew")]
    Stale { named: u64, found: u64 },
    #[error("`before` or `owner` is not that of revision {0}; read the record and sign anew")]
    OtherContent(u64),
    #[error("'{field}' names {target}, which does not exist")]
    NoTarget { field: String, target: String },
    #[error("'{field}' names {target}, which is cancelled")]
    CancelledTarget { field: String, target: String },
    #[error("'{field}' names {target}, which several organisations have; write one of {names}")]
    AmbiguousTarget { field: String, target: String, names: String },
    #[error(
        "'{field}' names {target}, which several organisations have, and {name} is too recent to be sure that the signers \
         meant it; write the key with its owner, or sign anew in a minute"
    )]
    RecentTarget { field: String, target: String, name: String },

    #[error("it would bring back revision {earlier}, which revision {} replaced; insist if you mean that", earlier + 1)]
    Earlier { earlier: u64 },
    #[error(
        "it is as revision {earlier} was, which cannot come back: {reason}. Leave the row out, or give it the record's \
         present values"
    )]
    Irreversible { earlier: u64, reason: Box<Self> },
    #[error("{reason}. The row is about your own record; if it means that of {owners}, give it a column _owner")]
    Namesake { owners: String, reason: Box<Self> },
    #[error("its record has too many revisions to tell whether it would bring one back; load an export, or insist")]
    LongHistory,
}

impl EditRefused {
    /// A stable name for problem types and counters.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Rules(_) | Self::StepDocuments(_) => "rules-too-old",
            Self::HasKey(_) | Self::NoKey(_) => "wrong-operation",
            Self::TooMany(_) => "oversized-transaction",
            Self::Unmeetable { .. } => "unknown-organisation",
            Self::Edit { reason, .. } => reason.kind(),
        }
    }
}

impl EditRefusal {
    /// A stable name for problem types and counters.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Key { .. } | Self::OtherKey(_) | Self::Repeated => "bad-record-key",
            Self::OtherOwner(_) => "other-organisation",
            Self::Misfit(_) | Self::Shadowed(_) => "record-does-not-fit",
            Self::Stranger { .. } => "unknown-organisation",
            Self::Nothing => "no-change",
            Self::Fixed(_) => "fixed-field",
            Self::FirstState { .. } | Self::Step { .. } => "bad-step",
            Self::Taken(_) => "record-exists",
            Self::Missing => "not-there",
            Self::Cancelled | Self::Purged => "record-cancelled",
            Self::Stale { .. } | Self::OtherContent(_) => "stale-revision",
            Self::Earlier { .. } | Self::LongHistory => "earlier-revision",
            Self::Irreversible { reason, .. } | Self::Namesake { reason, .. } => reason.kind(),
            Self::ReferenceKey { .. }
            | Self::Links(_)
            | Self::NoTarget { .. }
            | Self::CancelledTarget { .. }
            | Self::RecentTarget { .. }
            | Self::AmbiguousTarget { .. } => "bad-reference",
        }
    }

    /// Adds that the row of a sheet may mean the record of one of these organisations.
    pub(super) fn with_owners(self, owners: &[Name]) -> Self {
        match owners.iter().map(Name::as_str).collect::<Vec<_>>().join(" or ") {
            none if none.is_empty() => self,
            owners => Self::Namesake { owners, reason: self.into() },
        }
    }

    /// Says of which edit it is.
    pub fn of(self, at: usize, record: &impl ToString) -> EditRefused {
        EditRefused::Edit { at, record: record.to_string(), reason: self.into() }
    }
}

//! Errors as data. Each front end words them with the names of its own options.

use minidlt_rules::{
    api::rows::{ComparedRow, Objection},
    keyed::FieldChange,
};
use serde::Serialize;

/// The kind that a host gives a transaction that was committed as failed.
pub const FAILED: &str = "failed";
/// The kind that a host gives instead if that is the code of its error. Comparing again does not
/// help.
pub const REFUSED_BY_KEEPER: &str = "refused-by-keeper";
/// The kind of a refusal because the node lacks a private content.
pub const NOT_HERE: &str = "private-not-here";
/// The kinds of errors after which rows are compared again.
const CONFLICTS: [&str; 7] = [
    FAILED,
    "record-exists",
    "stale-revision",
    "record-cancelled",
    "not-there",
    "bad-reference",
    "shortfall",
];

pub type Result<T, E> = std::result::Result<T, Error<E>>;

#[derive(Debug)]
pub enum Error<E> {
    /// An error of the host, with the kind of problem that a node named, if any.
    Host { kind: String, cause: E },
    /// What a node answered and should not have.
    Node(&'static str),
    /// A row that passed the survey can no longer be loaded.
    Row(Box<RowError>),
    /// Why a single edit cannot be made.
    Refused(Objection),
}

impl<E> Error<E> {
    pub(crate) fn refused(kind: &str, detail: impl ToString) -> Self {
        Self::Refused(Objection {
            kind: kind.into(),
            detail: detail.to_string(),
            ..Objection::default()
        })
    }

    pub(crate) fn unfit(detail: impl ToString) -> Self {
        Self::refused("record-does-not-fit", detail)
    }

    pub fn is(&self, wanted: &str) -> bool {
        matches!(self, Self::Host { kind, .. } if kind == wanted)
    }

    pub fn is_conflict(&self) -> bool {
        CONFLICTS.iter().any(|kind| self.is(kind))
    }

    pub fn is_oversized(&self) -> bool {
        self.is("oversized-transaction") || self.is("payload-too-large")
    }
}

/// Why a row cannot be loaded.
#[derive(Debug, Clone, Serialize)]
pub struct RowError {
    /// Counted from 0.
    pub row: usize,
    /// The name of its record, if it has a proper key.
    pub name: Option<String>,
    /// How it differs from its record.
    pub changes: Vec<FieldChange>,
    #[serde(flatten)]
    pub reason: Reason,
}

#[derive(Debug, Clone, Serialize)]
#[serde(rename_all = "kebab-case", tag = "code", content = "values")]
pub enum Reason {
    Refused(Objection),
    DuplicateKey {
        other: usize,
    },
    SimilarKey {
        other: usize,
    },
    /// The target is neither on the ledger nor in the sheet.
    MissingReference {
        target: String,
    },
    /// So many rows refer to each other, and a transaction holds fewer.
    LongCycle {
        rows: usize,
        limit: usize,
    },
    /// It differs from its record, and may not amend it.
    Differs {},
    NeedsSignatures {
        people: String,
    },
    /// Its type has no key.
    NoKey {},
    /// Somebody made this revision after the survey.
    Overtaken {
        revision: u64,
    },
}

impl Reason {
    pub fn at(self, row: usize, verdict: &ComparedRow) -> RowError {
        RowError { row, name: verdict.name.clone(), changes: verdict.changes.clone(), reason: self }
    }

    /// In the words of the client libraries.
    pub fn into_objection(self) -> Objection {
        let kind = self.kind().into();
        let detail = match self {
            Self::Refused(refusal) => return refusal,
            Self::DuplicateKey { other } => format!("rows[{other}] has the same key"),
            Self::SimilarKey { other } => {
                format!("rows[{other}] has a key that looks the same; correct or accept it")
            }
            Self::MissingReference { target } => {
                format!("it names {target}, which is neither on the ledger nor in a row")
            }
            Self::LongCycle { rows, .. } => {
                format!("{rows} rows form a cycle; load them without references first")
            }
            Self::Differs {} => "the record differs; to amend it, give amend".into(),
            Self::NeedsSignatures { people } => {
                format!("it needs {people}; give propose or endorsers")
            }
            Self::NoKey {} => "its type has no key; use submit".into(),
            Self::Overtaken { .. } => "somebody has changed it meanwhile".into(),
        };
        Objection { kind, detail, errors: vec![] }
    }

    pub(crate) fn refused(kind: &str, detail: impl ToString) -> Self {
        Self::Refused(Objection { kind: kind.into(), detail: detail.to_string(), errors: vec![] })
    }

    /// The kind of problem that the API has for it.
    pub fn kind(&self) -> &str {
        match self {
            Self::Refused(refusal) => &refusal.kind,
            Self::DuplicateKey { .. } => "bad-record-key",
            Self::SimilarKey { .. } => "suspicious-key",
            Self::MissingReference { .. } | Self::LongCycle { .. } => "bad-reference",
            Self::Differs {} => "record-exists",
            Self::NeedsSignatures { .. } => "policy-not-met",
            Self::NoKey {} => "wrong-operation",
            Self::Overtaken { .. } => "stale-revision",
        }
    }
}

//! Statements: proof that these are *all* records of a type that concern an organisation in a
//! period, all revisions of one record, or all movements of a balance.
//! `protocol/docs/statements.md` has the format.
//!
//! ```text
//! excerpts → postings → tally ─┐
//! revisions ───────────────────┴→ path → root of the records → ICS-23 proof → header.state_root   header ← certificate
//! ```
//!
//! A statement is written and read in [`Part`]s, so neither needs memory for all of it.
//!
//! | module | holds |
//! |---|---|
//! | `writer`, `balance_writer` | make one from a `source` |
//! | `verifier` | divides one into parts, and checks its headers |
//! | `period`, `history`, `balance`, `dated` | check the parts of each kind |
//! | `line_fields` | writes and checks the fields of the private records behind movements |
//! | `entry`, `summary`, `balance_summary` | what one says of each transaction, and as a whole |
//! | `question` | checks that one answers what a client asked |

mod balance;
mod balance_summary;
mod balance_writer;
mod dated;
mod entry;
mod history;
mod line_fields;
mod neighbours;
mod period;
mod question;
mod roots;
mod source;
mod span;
mod summary;
mod verifier;
mod words;
mod writer;

use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;
use thiserror::Error;

pub use self::line_fields::{LineFields, MAX_LINE_FIELDS_BYTES, RecordFields};
pub use self::question::{
    BalanceQuestion, DisclosedKeys, PeriodQuestion, QuestionSubject, RecordQuestion,
    StatementQuestion,
};
pub use self::{
    balance_summary::{BalanceSummary, DatedSummary, Presentation},
    entry::{AccountMovement, Action, Entry, Line, Privacy, Record},
    source::{Source, WriteError},
    span::BalanceSpan,
    summary::{Counts, RecoveryGap, Subject, Summary},
    verifier::Verifier,
    writer::Writer,
};
pub use crate::state_proof::CertifiedHead;
use crate::{
    certified::CertifiedHeader,
    disclosure::{DisclosedField, DisclosureError},
    proven::ProvenEntry,
    receipt::MAX_RECEIPT_BYTES,
    state_proof::{StateProofError, certified_by},
    validator_history::ValidatorSetChange,
};
use minidlt_core::{
    codec::{self, CodecError},
    decimal::Decimal,
    types::{Hash, Height, Name, Timestamp},
};
use minidlt_rules::{
    books::{BalanceEntry, BalanceOpening, Movement},
    day::Day,
    decision::DecisionEntry,
    keyed::RecordId,
    tally::{Posting, Tally},
};
use minidlt_state::RecordPath;

/// What a statement begins with.
pub const MAGIC: &[u8] = b"minidlt statement 1\n";
/// Limit: most bytes of one part of a statement. A statement may have any number of parts.
pub const MAX_STATEMENT_PART_BYTES: usize = MAX_RECEIPT_BYTES;
/// Limit: most fields that one statement discloses.
pub const MAX_DISCLOSED_FIELDS: usize = 128;
/// Limit: most bytes of their names together.
pub const MAX_DISCLOSED_NAMES_BYTES: usize = 4 << 10;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Part {
    /// The first part. It comes again if the node has meanwhile pruned the state that it certifies.
    Anchor(Box<Anchor>),
    /// The second part is one of these three.
    Period(Box<Period>),
    History(Box<History>),
    Balance(Box<BalanceProof>),
    /// A posting of a balance.
    Movements {
        height: Height,
        created: Timestamp,
        movements: Vec<Movement>,
    },
    /// Begins a posting.
    Block {
        height: Height,
        created: Timestamp,
    },
    Excerpt {
        bytes: ByteBuf,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        fields: Vec<DisclosedField>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        purge: Option<ProvenEntry>,
    },
    /// Follows the excerpt of a batch, once for each private record in that.
    Row {
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        fields: Vec<DisclosedField>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        purge: Option<ProvenEntry>,
    },
    /// An encoded revision, or the entry of a private one with its proof.
    Revision {
        bytes: ByteBuf,
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        fields: Vec<DisclosedField>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        path: Option<RecordPath>,
    },
    End,
    /// Comes before the posting whose lines it describes.
    LineFields(Box<LineFields>),
}

impl Part {
    /// As a file has it: its size in four bytes, big-endian, and its encoding.
    pub fn to_bytes(&self) -> Vec<u8> {
        let encoded = codec::encode(self);
        [&u32::try_from(encoded.len()).unwrap_or(u32::MAX).to_be_bytes(), encoded.as_slice()]
            .concat()
    }
}

/// The header whose state the parts after it are proven against.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Anchor {
    pub network: Hash,
    pub voter_changes: Vec<ValidatorSetChange>,
    pub header: CertifiedHeader,
    /// The root of the tree of records.
    pub records: ProvenEntry,
}

/// The postings of one tally from `since` to just before `until`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Period {
    #[serde(rename = "type")]
    pub record_type: Name,
    pub organisation: Name,
    pub since: Timestamp,
    pub until: Timestamp,
    pub disclosed: Vec<String>,
    /// The type, which says since when it has a tally.
    pub definition: ProvenEntry,
    /// The organisation. Of a name that only looks like a member's, "there were none" would always
    /// be true.
    pub member: ProvenEntry,
    pub tally: Tally,
    pub path: RecordPath,
    /// The last posting before the period, and the first one after it.
    pub previous: Option<Neighbour>,
    pub next: Option<Neighbour>,
}

/// Like a [`Period`], for the postings of a balance.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BalanceProof {
    pub span: BalanceSpan,
    /// The book.
    pub definition: ProvenEntry,
    /// The organisation, only of an account without an entry: a removed one keeps its balances.
    pub member: Option<ProvenEntry>,
    pub entry: Option<BalanceEntry>,
    /// To the entry; in a private book, to the last decision that changed it.
    pub path: RecordPath,
    pub previous: Option<Neighbour>,
    pub next: Option<Neighbour>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub private: Option<PrivateBalance>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dated: Option<DatedProof>,
    /// The fields that it shows of the private records behind its lines.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub disclosed: Vec<String>,
}

impl BalanceProof {
    /// Of a public book, and without postings.
    fn new(
        span: BalanceSpan,
        definition: ProvenEntry,
        entry: Option<BalanceEntry>,
        path: RecordPath,
    ) -> Self {
        Self {
            span,
            definition,
            member: None,
            entry,
            path,
            previous: None,
            next: None,
            private: None,
            dated: None,
            disclosed: Vec::new(),
        }
    }

    fn disclosed(&self) -> &[String] {
        &self.disclosed
    }
}

/// What makes a [`BalanceProof`] one by value date.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DatedProof {
    pub value_date: Day,
    /// The last posting can still change it. It is stated first, so that each line has its balance
    /// as it is read.
    pub opening: Decimal,
    /// The closing that made the day final. `None` while that is open.
    pub closing: Option<ProvenEntry>,
}

/// What ties a balance in a private book to the ledger.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PrivateBalance {
    /// The keeper's root of the organisation's balances.
    pub root: ProvenEntry,
    pub opening: BalanceOpening,
    pub decision: DecisionEntry,
}

/// A posting beside a period, and the roots of the subtrees beyond it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Neighbour {
    /// The first posting has the number 0.
    pub number: u64,
    pub posting: Posting,
    pub beyond: Vec<Hash>,
}

/// All revisions of one record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct History {
    pub record: RecordName,
    pub disclosed: Vec<String>,
    /// The way to the last revision of a public record; of a private one, to where the next would
    /// be.
    pub path: RecordPath,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum RecordName {
    Public(RecordId),
    Private {
        #[serde(rename = "type")]
        record_type: Name,
        /// The holders of the record's first revision.
        holders: Vec<Name>,
        tag: Hash,
    },
}

/// Why a statement is refused.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum StatementError {
    #[error(
        "not a statement that this release reads; if it was mailed or edited, ask for the original"
    )]
    Magic,
    #[error("it is cut off")]
    CutOff,
    #[error("a part cannot be read: {0}")]
    Malformed(#[from] CodecError),
    #[error(transparent)]
    State(#[from] StateProofError),
    #[error(transparent)]
    Field(#[from] DisclosureError),
    #[error(
        "its records are not those that the ledger has counted: one is left out, added, changed or \
         moved"
    )]
    Records,
    #[error("{0}")]
    Part(&'static str),
}

fn may_disclose(names: &[String]) -> bool {
    names.len() <= MAX_DISCLOSED_FIELDS
        && names.iter().map(String::len).sum::<usize>() <= MAX_DISCLOSED_NAMES_BYTES
}

const OUT_OF_PLACE: StatementError = StatementError::Part("a part is out of place");

fn ensure(holds: bool, otherwise: &'static str) -> Result<(), StatementError> {
    holds.then_some(()).ok_or(StatementError::Part(otherwise))
}

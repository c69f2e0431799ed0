//! Errors on the client's side. Each message is one line, with what to do about it.

use std::{fmt, io, path::PathBuf, time::Duration};

use minidlt_client_core::{steps::StepReport, upgrades::UpgradeReport};
use minidlt_config::ConfigError;
use minidlt_import::{Place, RecordError};
use minidlt_protocol::{
    crypto::NotSigned,
    detail::ErrorDetail,
    draft::DraftError,
    governance::ChangeRefused,
    membership::MembershipProofError,
    receipt::ReceiptError,
    record_proof::RecordProofError,
    registry::EntryKey,
    state_proof::StateProofError,
    statement::StatementError,
    types::{Hash, Height, Name},
};
use minidlt_wire::{Gaps, Objection, Problem, ProblemKind};
use openssl::error::ErrorStack;
use thiserror::Error;

#[derive(Debug, Error)]
pub enum ClientError {
    /// A file that the user named as input.
    #[error("{}: cannot be read: {reason}", path.display())]
    Unreadable { path: PathBuf, reason: io::Error },
    /// A file that was to be written.
    #[error("{}: cannot {action}: {reason}", path.display())]
    File { path: PathBuf, action: &'static str, reason: io::Error },
    #[error("{}: {what}", path.display())]
    Content { path: PathBuf, what: String },
    #[error("TLS cannot be set up: {0}")]
    Tls(#[from] openssl::error::ErrorStack),
    #[error("--node {0:?} is not a node's address; write one such as https://127.0.0.1:3401")]
    Url(String),
    #[error("{url} cannot be reached: {reason}")]
    Unreachable { url: String, reason: String },
    #[error(
        "{url} is not trusted: its certificate, for {subject}, is refused: {reason}; nothing was \
         sent to it; {remedy}"
    )]
    Certificate { url: String, subject: String, reason: String, remedy: Remedy },
    /// The node refused the connection with a TLS alert, so nothing can be asked.
    #[error(
        "{url} refuses this user's certificate ({reason}); check --as and --node, and that your \
         organisation is admitted"
    )]
    RefusesUs { url: String, reason: String },
    #[error("{url} refused: {problem}")]
    Refused { url: String, problem: Box<Problem>, retry_after: Option<Duration> },
    #[error("{url} answered in a way this version does not understand: {what}")]
    Unexpected { url: String, what: String },
    #[error(
        "{url} returned an invalid receipt for {id}: {reason}; it was discarded; try another --node"
    )]
    BadReceipt { url: String, id: Hash, reason: Box<ReceiptError> },
    #[error(
        "{url} returned an invalid state proof for {key}: {reason}; it was discarded; try another \
         --node"
    )]
    BadStateProof { url: String, key: String, reason: Box<StateProofError> },
    #[error(
        "{url} returned an invalid proof for {record}: {reason}; it was discarded; try another \
         --node"
    )]
    BadRecordProof { url: String, record: String, reason: Box<RecordProofError> },
    #[error("{url} returned an invalid statement: {reason}; it was discarded; try another --node")]
    BadStatement { url: String, reason: Box<StatementError> },
    #[error("{record} has revision {found}, not {named}; review it again; nothing was signed")]
    OtherRevision { record: String, named: u64, found: u64 },
    #[error("the record cannot be changed in this way: {0}")]
    Edit(String),
    #[error(
        "{url} returned an invalid membership proof: {reason}; it was discarded; try another --node"
    )]
    BadIntroduction { url: String, reason: Box<MembershipProofError> },
    #[error("no transaction {id} on this ledger; is it the right --node and id? ({refusal})")]
    NoTransaction { id: Hash, refusal: Box<ClientError> },
    /// A node may have taken the transaction, and none says what became of it.
    #[error(
        "{error}; transaction {id} may still be committed: check with minidlt receipt {id} before \
         you repeat this"
    )]
    Undecided { error: Box<ClientError>, id: Hash },
    /// It was rejected, or it expired.
    #[error("transaction {id} is not committed: {reason}")]
    NotCommitted { id: Hash, reason: String },
    /// It is in a block, but has changed nothing.
    #[error("transaction {id} failed in block {height}: {reason}")]
    Failed { id: Hash, height: Height, reason: String },
    /// What the run did with the other records stands.
    #[error("records that did not take the step: {}; see the report's errors", .0.errors.len())]
    IncompleteStep(Box<StepReport<Hash, (String, Objection)>>),
    #[error("records that were not upgraded: {}; see the report's errors", .0.errors.len())]
    IncompleteUpgrade(Box<UpgradeReport>),
    #[error("the withdrawal of proposal {id} failed: {reason}")]
    NotWithdrawn { id: Hash, reason: String },
    /// A call of a contract that failed in the simulation.
    #[error("{function} of contract {contract} would fail, so nothing is submitted: {reason}")]
    WouldFail { contract: Name, function: Name, reason: String },
    #[error("{url} knows no {key}")]
    NoEntry { url: String, key: EntryKey },
    /// A change that every node would refuse, found before it is signed or sent.
    #[error("{0}")]
    Change(ChangeRefused),
    /// A transaction file with the right format, which must not be used.
    #[error("{}: {reason}", path.display())]
    Draft { path: PathBuf, reason: Box<DraftError> },
    #[error(
        "this machine's clock is {seconds} s ahead of the node's ({url}), which would refuse the \
         transaction: correct the clock; nothing was signed"
    )]
    Clock { url: String, seconds: i64 },
    #[error(
        "{url} belongs to network {theirs}, the user's directory to {ours}; use another --node or \
         --as"
    )]
    OtherNetwork { url: String, theirs: String, ours: String },
    #[error(
        "{url} says that the network was recovered after block {height}, and the user's genesis \
         file is outdated: replace it with the recovery genesis"
    )]
    OutdatedGenesis { url: String, height: Height },
    #[error(
        "{url} still has the genesis file from before the network's recovery; try another --node"
    )]
    OutdatedNode { url: String },
    /// A stream cannot go on.
    #[error(
        "{url}: {why}; data read earlier may no longer be on the ledger: rebuild the copy from \
         block 1"
    )]
    ChainReplaced { url: String, why: String },
    #[error("none of {tried} nodes answers; the last: {last}")]
    NoneAnswers { tried: usize, last: Box<ClientError> },
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error(transparent)]
    Record(#[from] RecordError),
    #[error(transparent)]
    Hiding(#[from] HidingError),
    #[error("{0}")]
    Usage(String),
}

impl ClientError {
    /// Whether the same request may succeed later, or at another node.
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Unreachable { .. } | Self::OutdatedNode { .. } => true,
            Self::Refused { problem, .. } => problem.is_transient(),
            _ => false,
        }
    }

    pub fn no_node() -> Self {
        Self::Usage("no node is configured; specify one with --node https://HOST:PORT".into())
    }

    /// The error for `tried` nodes of which none answered. `last` is the error of the last one.
    pub fn none_answers(tried: usize, last: Self) -> Self {
        if tried <= 1 { last } else { Self::NoneAnswers { tried, last: Box::new(last) } }
    }

    /// Whether the fault may be this node's alone, so that another node should be asked. This
    /// excludes errors that every node would give.
    pub fn may_be_this_nodes(&self) -> bool {
        match self {
            // Also a node that did not answer in time. An untrusted one got nothing.
            Self::Unreachable { .. } | Self::Unexpected { .. } | Self::Certificate { .. } => true,
            Self::OutdatedNode { .. } => true,
            Self::Refused { problem, .. } => {
                let is_of_some = problem.is(ProblemKind::NotIndexed)
                    || problem.gaps.is_some()
                    || is_for_another_node(problem);
                problem.status >= 500 || matches!(problem.status, 408 | 429) || is_of_some
            }
            _ => false,
        }
    }

    /// The private records for whose lack a node has refused to answer.
    pub fn gaps(&self) -> Option<&Gaps> {
        match self {
            Self::Refused { problem, .. } => problem.gaps.as_ref(),
            _ => None,
        }
    }

    /// Whether the node refused a transaction that another one may take.
    pub fn is_for_another_node(&self) -> bool {
        matches!(self, Self::Refused { problem, .. } if is_for_another_node(problem))
    }

    /// How long the node asks to wait before the next try.
    pub fn retry_after(&self) -> Option<Duration> {
        match self {
            Self::Refused { retry_after, .. } => *retry_after,
            _ => None,
        }
    }

    /// Whether the node answered with a problem of this kind.
    pub fn is(&self, kind: ProblemKind) -> bool {
        matches!(self, Self::Refused { problem, .. } if problem.is(kind))
    }

    /// Why a node refused the request, as data. Empty for other errors.
    pub fn details(&self) -> Vec<ErrorDetail> {
        if let Self::Refused { problem, .. } = self { problem.errors.clone() } else { Vec::new() }
    }
}

/// What makes a node trusted whose certificate was refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Remedy {
    /// A certificate that is valid now.
    Renewal,
    /// A certificate for the host in the URL.
    OtherHost,
    /// The node may be newer than the genesis.
    LaterNode,
    /// Its organisation or its CA may be newer than the genesis.
    LaterCa,
    /// None: it names an organisation whose CA did not issue it.
    Report,
    /// A node of an organisation that holds the private records.
    OtherNode,
}

impl fmt::Display for Remedy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Renewal => "the node's operator must renew its certificate",
            Self::OtherHost => {
                "use an address that its certificate names, or have the node's operator make one \
                 that names this address"
            }
            Self::LaterNode => {
                "if it was added later, name the ca.crt of its organisation as `ca` in your \
                 user.yaml, or give it with --ca"
            }
            Self::LaterCa => {
                "check the address and --as; if its organisation joined later or changed its CA, \
                 trust that as `ca` in your user.yaml, or with --ca"
            }
            Self::Report => {
                "an unexpected server answers at this address: tell the node's operator"
            }
            Self::OtherNode => "name a node of a holder with --node",
        })
    }
}

/// Why a field was not hidden. Then nothing of the record was sent.
#[derive(Debug, Error)]
pub enum HidingError {
    #[error("--hash {0:?}: each field must have a name, and be named once")]
    Fields(String),
    #[error("{place} has no field {field:?} to hide; it was not sent. Check --hash")]
    NoField { place: Place, field: String },
    #[error(
        "{}: the salts and values cannot be saved: {reason}. Nothing is sent without them",
        path.display()
    )]
    Openings { path: PathBuf, reason: io::Error },
    #[error("cannot generate a random salt: {0}")]
    Random(#[from] ErrorStack),
}

/// Whether another node may take what this one refuses: only some are gateways of the user.
pub fn is_for_another_node(problem: &Problem) -> bool {
    problem.is(ProblemKind::GatewayNotPermitted) || problem.is(ProblemKind::GatewayNoHolder)
}
impl From<NotSigned> for ClientError {
    fn from(error: NotSigned) -> Self {
        Self::Usage(format!("nothing was signed: {error}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_errors_that_lead_to_another_node() {
        let url = || "https://localhost:3401".to_owned();
        let refused = |status| ClientError::Refused {
            url: url(),
            problem: Problem::of_status(status, "refused").into(),
            retry_after: None,
        };
        for status in [408, 429, 500, 502, 503, 504] {
            assert!(refused(status).may_be_this_nodes(), "{status}");
        }
        for status in [400, 401, 403, 404, 409, 422] {
            assert!(!refused(status).may_be_this_nodes(), "{status} is the same everywhere");
        }
        assert!(
            ClientError::Unreachable { url: url(), reason: "timeout".into() }.may_be_this_nodes()
        );
        assert!(ClientError::Unexpected { url: url(), what: "<html>".into() }.may_be_this_nodes());
        let other = ClientError::OtherNetwork { url: url(), theirs: "a".into(), ours: "b".into() };
        assert!(!other.may_be_this_nodes());
        let subject = "CN=x".into();
        let reason = "expired".into();
        let suspect =
            ClientError::Certificate { url: url(), subject, reason, remedy: Remedy::Renewal };
        assert!(suspect.may_be_this_nodes() && !suspect.is_transient());
    }

    #[test]
    fn error_of_the_last_node_is_shown_if_none_answers() {
        let last =
            || ClientError::Unreachable { url: "https://h:1".into(), reason: "refused".into() };
        assert_eq!(
            ClientError::none_answers(1, last()).to_string(),
            "https://h:1 cannot be reached: refused"
        );
        let said = ClientError::none_answers(4, last()).to_string();
        assert_eq!(
            said,
            "none of 4 nodes answers; the last: https://h:1 cannot be reached: refused"
        );
    }
}

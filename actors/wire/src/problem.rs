//! The errors of the API.

use std::fmt;

pub use minidlt_protocol::rows::Objection;
use minidlt_protocol::{
    detail::ErrorDetail,
    endorsement::PeerRefusal,
    types::{Height, Identity},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Gaps, ProblemKind};

pub const PROBLEM_JSON: &str = "application/problem+json";
const PREFIX: &str = "urn:minidlt:problem:";

/// An error, as problem details (RFC 9457). Only some kinds have the members after `detail`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Problem {
    /// `urn:minidlt:problem:` and the kind, by which programs tell problems apart.
    #[serde(rename = "type")]
    #[schemars(regex(pattern = "^urn:minidlt:problem:[a-z0-9-]+$"))]
    pub uri: String,
    pub title: String,
    pub status: u16,
    /// What happened, to what, and what to do.
    pub detail: String,
    /// The same as data, if it is about a record, a change or a contract.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub errors: Vec<ErrorDetail>,
    /// With `policy-not-met` and `private-not-held`: some of the nodes that could have endorsed it
    /// and did not.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub endorsers: Vec<EndorserRefusal>,
    /// With `not-indexed`: the fields of which one must be indexed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fields: Option<Vec<String>>,
    /// With `not-found`: as of which block it is not there. With `receipt-not-ready`: the
    /// transaction's block.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub height: Option<Height>,
    /// With `payload-too-large`: the most that is accepted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limit_bytes: Option<usize>,
    /// With `contract-failed`: the fuel that the function used.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fuel: Option<u64>,
    /// If nothing of a sequence was taken, and all of it may be later: the problem of each
    /// transaction.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub transactions: Vec<RefusedTransaction>,
    /// With `transactions`: 0.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub accepted: Option<usize>,
    /// With `transactions`: their number.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refused: Option<usize>,
    /// With `attachment-missing`: the names of the attachments that the node lacks.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub missing: Vec<String>,
    /// If an answer is refused because it would lack private records: which ones.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub gaps: Option<Gaps>,
}

impl Problem {
    pub fn new(kind: ProblemKind, detail: String) -> Self {
        let uri = format!("{PREFIX}{}", kind.name());
        let title = kind.title().into();
        Self { uri, title, status: kind.status(), detail, ..Self::default() }
    }

    /// Stands for an error that came without a problem, as from a proxy.
    pub fn of_status(status: u16, title: &str) -> Self {
        Self { uri: "about:blank".into(), title: title.into(), status, ..Self::default() }
    }

    /// The name of its kind, such as `mempool-full`. A newer node may have kinds that
    /// [`ProblemKind`] lacks.
    pub fn kind(&self) -> &str {
        self.uri.rsplit(':').next().unwrap_or_default()
    }

    pub fn is(&self, kind: ProblemKind) -> bool {
        self.kind() == kind.name()
    }

    /// Whether the same request may succeed soon.
    pub fn is_transient(&self) -> bool {
        // The node has already waited for the records that it lacks.
        if self.gaps.is_some() {
            return false;
        }
        self.is(ProblemKind::FarFutureTransaction) || matches!(self.status, 429 | 502 | 503 | 504)
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.title.as_str(), self.detail.as_str()) {
            ("", "") => write!(f, "{} (status {})", self.kind(), self.status),
            (title, "") => write!(f, "{title} (status {})", self.status),
            ("", detail) => f.write_str(detail),
            (title, detail) => write!(f, "{title}: {detail}"),
        }
    }
}

/// A transaction of a sequence that was not taken.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RefusedTransaction {
    pub problem: Box<Problem>,
}

/// Why a node did not endorse a transaction.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "EndorserSaid")]
pub struct EndorserRefusal {
    #[serde(flatten)]
    pub node: Identity,
    /// The node's own kind of refusal, or `not-connected`, `lost`, `no-answer`, `former-key` or
    /// `bad-endorsement`.
    pub kind: String,
    pub reason: String,
}

impl From<&PeerRefusal> for EndorserRefusal {
    fn from(PeerRefusal { peer, reason }: &PeerRefusal) -> Self {
        Self { node: peer.clone(), kind: reason.kind.clone(), reason: reason.reason.clone() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn problem_is_one_line_and_says_if_it_is_transient() {
        let text = r#"{"type":"urn:minidlt:problem:user-share-full","title":"Share full","status":429,
                       "detail":"trader@Org01 has its whole share of the mempool waiting","extra":1}"#;
        let problem: Problem = serde_json::from_str(text).unwrap();
        assert!(problem.is(ProblemKind::UserShareFull) && problem.is_transient());
        assert_eq!(
            problem.to_string(),
            "Share full: trader@Org01 has its whole share of the mempool waiting"
        );
        assert!(!Problem::of_status(403, "Forbidden").is_transient());
        assert_eq!(Problem::of_status(403, "Forbidden").to_string(), "Forbidden (status 403)");
    }
}

//! Answers of a node, as far as the commands read them. Unknown fields are ignored, so that a newer node can send more.

use std::fmt;

use minidlt_protocol::{
    genesis::Origin,
    private::PrivateContent,
    registry::Agreement,
    state::ExecutionResult,
    types::{Hash, Height, Identity, Name, RulesVersion, Timestamp},
};
use serde::{Deserialize, de::IgnoredAny};
use serde_json::Value;

use crate::problem::Problem;

/// What a node of a holder shows of a private record.
#[derive(Debug, Deserialize)]
pub struct PrivateAnswer {
    pub holders: Vec<Name>,
    pub until: Option<Timestamp>,
    pub content: PrivateContent,
}

/// `GET /v1/status`
#[derive(Debug, Clone, Deserialize)]
pub struct Status {
    pub node: Identity,
    pub network: Network,
    pub consensus: Consensus,
    pub voting: Voting,
    pub fork: Option<Fork>,
    pub predecessor: Option<Origin>,
    pub height: Height,
    pub head: Hash,
    pub created: Timestamp,
    #[serde(default)]
    pub peers: Vec<Peer>,
    #[serde(default)]
    pub rules: Rules,
    #[serde(default)]
    pub certificates: Certificates,
    pub mempool: Mempool,
    #[serde(default)]
    pub indexes: Indexes,
    #[serde(default)]
    pub evidence: Vec<Evidence>,
    #[serde(default)]
    pub private_lacking: u64,
    pub uptime_s: u64,
    pub version: String,
}

impl Status {
    /// Whether there are other nodes, and none of them is connected.
    pub fn is_apart(&self) -> bool {
        !self.peers.is_empty() && !self.peers.iter().any(Peer::is_connected)
    }

    /// Says how far the node at `url` is, if it is still fetching blocks.
    pub fn lack(&self, url: impl fmt::Display) -> Option<String> {
        /// So many blocks a node may lack for a moment, as `/readyz` has it.
        const FEW: u64 = 200;
        let others = self.peers.iter().filter_map(|peer| peer.height).max()?;
        let lacks_many = others.get() > self.height.get() + FEW;
        lacks_many.then(|| format!("{url} has the blocks up to {} so far, and others have {others}", self.height))
    }
}

/// The version of the rules that is in force, and the next one. A node of the first release does not send it.
#[derive(Debug, Clone, Default, Deserialize)]
pub struct Rules {
    pub version: RulesVersion,
    /// The newest version that the node knows.
    pub known: RulesVersion,
    pub agreed: Vec<Agreement>,
    /// The validators that are not connected, or whose programs do not know it.
    pub waits_for: Vec<Identity>,
    /// The other nodes whose programs do not know it.
    pub left_behind: Vec<Identity>,
}

/// The indexes that find transactions, and how far they reach.
#[derive(Debug, Clone, Default, Deserialize)]
pub struct Indexes {
    #[serde(default)]
    pub height: Height,
    /// The state of all indexes together. A node of an earlier version does not send it.
    #[serde(default)]
    pub state: String,
    pub fields: Vec<IndexOf>,
    /// Why indexing stopped.
    pub failed: Option<String>,
}

#[derive(Debug, Clone, Deserialize)]
pub struct IndexOf {
    pub field: String,
    pub height: Height,
    pub state: String,
}

#[derive(Debug, Clone, Deserialize)]
pub struct Network {
    pub name: String,
    pub id: Hash,
}

/// How far the validators have agreed on the next block.
#[derive(Debug, Clone, Deserialize)]
pub struct Consensus {
    pub mode: String,
    /// Whether there is anything to agree on. If not, no validator is missing.
    pub active: bool,
    pub height: Height,
    pub round: u32,
    #[serde(default)]
    pub accepted_by: Vec<Identity>,
    #[serde(default)]
    pub missing: Vec<Identity>,
    /// Whom the round waits for. Earlier releases do not say it.
    pub waits_for: Option<Vec<Identity>>,
}

impl Consensus {
    /// The validators that keep the height from being decided, as far as the node can tell.
    pub fn awaited(&self) -> &[Identity] {
        self.waits_for.as_ref().unwrap_or(&self.missing)
    }
}

/// Whether the node proposes and votes, and the reason if it does not.
#[derive(Debug, Clone, Deserialize)]
pub struct Voting {
    pub state: String,
    pub reason: Option<String>,
}

/// Two certified blocks of one height.
#[derive(Debug, Clone, Deserialize)]
pub struct Fork {
    pub ours: Place,
    pub theirs: Place,
    pub shown_by: Identity,
}

#[derive(Debug, Clone, Deserialize)]
pub struct Place {
    pub hash: Hash,
    pub header: At,
}

#[derive(Debug, Clone, Deserialize)]
pub struct At {
    pub height: Height,
}

#[derive(Debug, Clone, Deserialize)]
pub struct Peer {
    pub name: String,
    pub organisation: String,
    pub address: String,
    pub state: String,
    pub height: Option<Height>,
    /// Why it is not connected.
    pub last_error: Option<String>,
    /// Validity of the certificate that it shows, while it is connected.
    pub certificate: Option<Validity>,
    /// How far its clock is ahead of the asked node's; negative if it is behind.
    #[serde(default)]
    pub clock_ahead_ms: Option<i64>,
    /// The version of its program.
    #[serde(default)]
    pub version: Option<String>,
}

impl Peer {
    pub fn is_connected(&self) -> bool {
        self.state == "connected"
    }
}

/// Validity of the node's own certificate and of its organisation's CAs.
#[derive(Debug, Clone, Default, Deserialize)]
pub struct Certificates {
    pub own: Option<Validity>,
    pub ca: Option<Validity>,
    pub former_ca: Option<Validity>,
}

/// When a certificate expires.
#[derive(Debug, Clone, Copy, Deserialize)]
pub struct Validity {
    pub expires: Timestamp,
    /// Whole days; negative if it has expired.
    pub days_left: i64,
}

#[derive(Debug, Clone, Deserialize)]
pub struct Mempool {
    pub transactions: u64,
    pub bytes: u64,
}

/// Evidence against a validator, as recorded on the ledger.
#[derive(Debug, Clone, Deserialize)]
pub struct Evidence {
    pub voter: Identity,
    pub height: Height,
    pub round: u32,
    pub kind: String,
    pub transaction: Hash,
}

/// A block without the content of its transactions.
#[derive(Debug, Clone, Deserialize)]
pub struct BlockSummary {
    pub height: Height,
    pub hash: Hash,
    pub created: Timestamp,
    /// `None` for block 0, which nobody proposed.
    pub proposer: Option<Identity>,
    #[serde(default)]
    pub content: Vec<IgnoredAny>,
}

/// One frame of the event stream with `view=ids`.
#[derive(Debug, Clone, Deserialize)]
pub struct CommittedIds {
    pub height: Height,
    pub hash: Hash,
    pub created: Timestamp,
    pub proposer: Option<Identity>,
    pub ids: Vec<Hash>,
}

/// `POST /v1/transactions` with several transactions: one entry for each, in the order they were sent.
#[derive(Debug, Clone, Deserialize)]
pub struct Submitted {
    pub transactions: Vec<SubmittedEntry>,
}

/// Has either `status` or `problem`.
#[derive(Debug, Clone, Deserialize)]
pub struct SubmittedEntry {
    pub status: Option<State>,
    pub problem: Option<Problem>,
}

/// The state of a transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum State {
    Pending,
    Committed,
    Rejected,
    /// It expired before it was committed.
    Dumped,
}

/// `GET /v1/transactions/{id}`
#[derive(Debug, Clone, Deserialize)]
pub struct TransactionStatus {
    pub status: State,
    /// Why it was dumped or rejected.
    pub reason: Option<String>,
    #[serde(default)]
    pub missing: Vec<Identity>,
    /// Set if it was dumped although, by the node's clock, it had not expired.
    pub clock: Option<LedgerClock>,
}

/// How far the ledger's time is ahead of a node's clock, and who proposed the block that set this time.
#[derive(Debug, Clone, Deserialize)]
pub struct LedgerClock {
    pub ahead_ms: u64,
    pub proposer: Option<Identity>,
}

impl fmt::Display for LedgerClock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let since = self.proposer.as_ref().map(|one| format!(", since a block of {one}")).unwrap_or_default();
        let ahead = self.ahead_ms / 1_000;
        write!(f, " (the ledger's time is {ahead} s ahead of the node's clock{since}: one of the two clocks is wrong)")
    }
}

/// What happened to a transaction, as `POST /v1/transactions` and `GET /v1/transactions/{id}` answer.
#[derive(Debug, Clone, Deserialize)]
pub struct TransactionOutcome {
    pub id: Hash,
    pub status: State,
    /// The height of its block, if it is committed.
    pub height: Option<Height>,
    pub result: Option<ExecutionResult>,
    /// Why it was rejected.
    pub reason: Option<String>,
    /// Why it was dumped.
    pub detail: Option<String>,
}

/// `POST /v1/transactions/explain`
#[derive(Debug, Clone, Deserialize)]
pub struct Explained {
    pub policies: Vec<NeededPolicy>,
    pub refusal: Option<ExplainedRefusal>,
}

#[derive(Debug, Clone, Deserialize)]
pub struct NeededPolicy {
    pub policy: String,
    #[serde(flatten)]
    pub part: Part,
}

/// A policy or a part of one, and whether it is met.
#[derive(Debug, Clone, Deserialize)]
pub struct Part {
    pub met: bool,
    pub rule: String,
    /// How many of the parts are needed. All of them, if it is missing.
    pub at_least: Option<usize>,
    #[serde(default)]
    pub by: Vec<Identity>,
    #[serde(default)]
    pub parts: Vec<Part>,
}

/// Why a transaction would be refused if it were submitted now.
#[derive(Debug, Clone, Deserialize)]
pub struct ExplainedRefusal {
    pub kind: String,
    pub detail: String,
}

/// A page of `GET /v1/users/{user}/history`, or of the history of another entry.
#[derive(Debug, Clone, Deserialize)]
pub struct History {
    pub changes: Vec<HistoryEntry>,
    pub next: Option<String>,
}

#[derive(Debug, Clone, Deserialize)]
pub struct HistoryEntry {
    pub height: Height,
    pub created: Timestamp,
    pub id: Hash,
    pub author: Identity,
    #[serde(default)]
    pub endorsers: Vec<Identity>,
    pub operation: Value,
    /// The value of a contract's key after the block. Only the last change of the key in a block has it.
    #[serde(flatten)]
    pub value: Option<StateValue>,
}

/// `GET /v1/blocks?results=true`
#[derive(Debug, Clone, Deserialize)]
pub struct BlocksPage {
    pub blocks: Vec<ToldBlock>,
    /// Set if no node of the user's organisation gave it.
    #[serde(skip)]
    pub stranger: Option<Stranger>,
}

/// A node that is not of the user's organisation.
#[derive(Debug, Clone)]
pub struct Stranger {
    pub url: String,
    /// Whose it is, in words.
    pub owner: String,
}

/// A block with all that the API says about it.
#[derive(Debug, Clone, Deserialize)]
pub struct ToldBlock {
    pub height: Height,
    pub hash: Hash,
    pub previous: Hash,
    pub created: Timestamp,
    /// Transactions, each with its `result`.
    pub content: Vec<Value>,
    /// The other fields of the JSON object.
    #[serde(flatten)]
    pub more: serde_json::Map<String, Value>,
}

/// `GET /v1/transactions`
#[derive(Debug, Clone, Deserialize)]
pub struct Found {
    pub transactions: Vec<Value>,
    pub next: Option<String>,
    /// The blocks that the page covers.
    pub from: Height,
    pub to: Height,
    pub partial: bool,
    /// Private records that the node is still getting.
    #[serde(default)]
    pub lacking: usize,
}

/// `POST /v1/contracts/{contract}/query/{function}`
#[derive(Debug, Clone, Deserialize)]
pub struct QueryAnswer {
    pub result: String,
}

/// `POST /v1/contracts/{contract}/simulate/{function}`
#[derive(Debug, Clone, Deserialize)]
pub struct Simulation {
    pub result: ExecutionResult,
    /// The fuel that the call used.
    pub fuel: u64,
    pub writes: Vec<StateEntry>,
    /// Why the call would be refused if it were submitted now.
    pub refusal: Option<ExplainedRefusal>,
}

/// `GET /v1/contracts/{contract}/state`
#[derive(Debug, Clone, Deserialize)]
pub struct StatePage {
    pub height: Height,
    pub entries: Vec<StateEntry>,
    /// The key that the next page begins with.
    pub next: Option<String>,
}

/// A key of a contract's state, and its value.
#[derive(Debug, Clone, Deserialize)]
pub struct StateEntry {
    pub key: String,
    #[serde(flatten)]
    pub value: StateValue,
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum StateValue {
    Text(String),
    Base64(String),
    /// The key was removed, or would be.
    Removed(bool),
}

/// A frame of the stream of a contract's events.
#[derive(Debug, Clone, Deserialize)]
pub struct EmittedInBlock {
    pub height: Height,
    pub created: Timestamp,
    pub events: Vec<Emitted>,
}

#[derive(Debug, Clone, Deserialize)]
pub struct Emitted {
    pub transaction: Hash,
    pub author: Identity,
    pub name: String,
    pub data: String,
}

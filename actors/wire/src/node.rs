//! A node and its caller: `/v1/status`, `/v1/activity`, `/v1/me`, `/v1/genesis`.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use minidlt_protocol::{
    bookkeeping::Difference,
    evidence::EvidenceRecord,
    genesis::{Genesis, Origin, Recovery},
    receipt::CertifiedHeader,
    registry::{Agreement, Role, User},
    types::{Hash, Height, Identity, Name, Round, RulesVersion, Timestamp},
    vote::ConsensusMode,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::{Endpoint, tagged};

pub(crate) fn endpoints() -> Vec<Endpoint> {
    let endpoints = [
        Endpoint::new("getStatus", "GET /v1/status", "This node's status")
            .query::<StatusQuery>()
            .answers::<Status>(200, "The node, its network, its peers."),
        Endpoint::new(
            "getActivity",
            "GET /v1/activity",
            "What this node saw in the last six hours",
        )
        .answers::<Activity>(200, "The samples, the oldest first."),
        Endpoint::new("getMe", "GET /v1/me", "Who the caller is, by its certificate")
            .answers::<Caller>(200, "The caller."),
        Endpoint::new("getGenesis", "GET /v1/genesis", "The genesis, by which proofs are checked")
            .answers::<Genesis>(
                200,
                "The same as in the members' file. Compare them: a node could give another.",
            )
            .cacheable(),
        Endpoint::new("getOpenApi", "GET /v1/openapi.json", "The description of this API")
            .answers::<Map<String, Value>>(200, "OpenAPI 3.1."),
    ];
    tagged("node", endpoints)
}

/// The header of an answer that may be out of date. It says why the node is not current.
pub const STALE_HEADER: &str = "minidlt-stale";

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct StatusQuery {
    /// Whether the node first fetches the latest blocks. If `stale` is then left out, `height`
    /// includes all that was committed before the request.
    #[serde(default)]
    pub catch_up: bool,
}

/// A private book, and what this node has found in checking its keeper.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct PrivateBook {
    pub name: Name,
    pub keeper: Name,
    /// Whether a peer of the keeper is connected, or is this node. If not, the book waits.
    pub keeper_connected: bool,
    /// Whether this node has all accounts. Otherwise it has and checks those of its organisation.
    pub whole: bool,
    /// The keeper's decisions that this node has yet to follow, or cannot check for lack of a
    /// record or an extract.
    pub behind: u64,
    /// The decisions on this book that it has checked against their records.
    pub checked: u64,
    /// Those that it has checked only against the keeper's extracts, because records were purged.
    pub from_extracts: u64,
    /// The first that it has found.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub difference: Option<Difference>,
}

/// A node's status.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Status {
    pub node: Identity,
    pub network: NetworkName,
    pub consensus: ConsensusStatus,
    pub voting: VotingStatus,
    /// Null while it has seen none.
    pub fork: Option<Fork>,
    /// After a recovery: the network that this one carries on.
    pub predecessor: Option<Origin>,
    /// Where this chain continued under another id, the oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub recoveries: Vec<Recovery>,
    /// The height of its last block.
    pub height: Height,
    /// The hash of its last block.
    pub head: Hash,
    /// The time of its last block.
    pub created: Timestamp,
    /// Why the node is not current, and refuses reads without `partial`. Left out if it is current,
    /// or only a moment behind.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stale: Option<String>,
    pub peers: Vec<Peer>,
    pub rules: RulesStatus,
    pub certificates: Certificates,
    pub mempool: MempoolStatus,
    pub indexes: Indexes,
    /// The equivocations of validators that the ledger has recorded: of each the first 16, the
    /// oldest first.
    pub evidence: Vec<RecordedEvidence>,
    /// Private records that the node should hold and has not got yet, unless written off, counted
    /// up to 10,000.
    pub private_lacking: u64,
    /// The private books. Left out if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub books: Vec<PrivateBook>,
    /// Left out if the node cannot measure it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disk: Option<Disk>,
    /// Left out for callers of other organisations.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restrictions: Option<Restrictions>,
    pub uptime_s: u64,
    /// The version of its program.
    pub version: String,
}

/// The settings that protect an organisation only if all of its nodes have them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Restrictions {
    /// The roles that may read private records. Null if all users may.
    pub readers: Option<BTreeSet<Role>>,
    /// Whether the node logs who reads which private record.
    pub log_reads: bool,
    /// The record types and contracts that the node endorses, such as `record-type/trade`. Null if
    /// it endorses everything.
    pub endorse: Option<Vec<String>>,
}

/// The disk of a node's data directory.
#[derive(Debug, Clone, Copy, Serialize, Deserialize, JsonSchema)]
pub struct Disk {
    pub free_bytes: u64,
    pub total_bytes: u64,
    /// What the data directory takes of it.
    pub data_bytes: u64,
    /// Whether it is time to make room: the node stops when the disk is full.
    pub short: bool,
}

impl fmt::Display for Disk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let size = |bytes: u64| match bytes >> 30 {
            0..10 => format!("{} MiB", bytes >> 20),
            gibibytes => format!("{gibibytes} GiB"),
        };
        let free = size(self.free_bytes);
        let total = size(self.total_bytes);
        if self.short {
            write!(
                f,
                "only {free} of {total} are free; make room, or the node stops when it is full"
            )
        } else {
            write!(f, "{free} of {total} are free, the node's data takes {}", size(self.data_bytes))
        }
    }
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct NetworkName {
    pub name: Name,
    pub id: Hash,
}

/// How far the validators have agreed on the next block.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ConsensusStatus {
    pub mode: ConsensusMode,
    /// Whether there is a block to agree on. If not, nobody is waited for, and the lists are empty.
    pub active: bool,
    /// The height under way, or the next one.
    pub height: Height,
    pub round: Round,
    /// The block that was proposed last.
    pub block: Option<Hash>,
    pub accepted_by: Vec<Identity>,
    /// The validators that have not accepted it. While no block is proposed, these are all.
    pub missing: Vec<Identity>,
    /// Whom the round waits for, as far as this node knows: the proposer until it proposes a block,
    /// then those that do not vote.
    #[serde(default)]
    #[schemars(with = "Vec<Identity>")]
    pub waits_for: Option<Vec<Identity>>,
}

impl ConsensusStatus {
    /// The validators that keep the height from being decided, as far as the node can tell.
    pub fn awaited(&self) -> &[Identity] {
        self.waits_for.as_ref().unwrap_or(&self.missing)
    }
}

/// Whether a node proposes and votes, and if not, why.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Voting")]
pub struct VotingStatus {
    pub state: VotingState,
    /// The height from which on it votes, if that is known.
    pub from: Option<Height>,
    /// Why it does not vote, in words.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(inline)]
pub enum VotingState {
    Voting,
    /// It is not a validator.
    Following,
    /// Too few other validators have shown a block of its chain since it started, or it still
    /// fetches blocks.
    Waiting,
    /// Its vote log was lost.
    Abstaining,
    /// It has seen a fork.
    Halted,
}

impl VotingState {
    pub fn name(self) -> &'static str {
        match self {
            Self::Voting => "voting",
            Self::Following => "following",
            Self::Waiting => "waiting",
            Self::Abstaining => "abstaining",
            Self::Halted => "halted",
        }
    }
}

/// Two blocks of one height, both certified.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Fork {
    pub ours: CertifiedHeader,
    pub theirs: CertifiedHeader,
    pub shown_by: Identity,
    pub seen: Timestamp,
}

/// Another node, as this one sees it.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Peer {
    #[serde(flatten)]
    pub identity: Identity,
    pub address: String,
    pub state: PeerState,
    /// The last height that it reported.
    pub height: Option<Height>,
    /// How it is connected. Left out while it is not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub route: Option<PeerRoute>,
    /// Why it is not connected.
    pub last_error: Option<String>,
    /// How far its clock is ahead of this node's; negative if it is behind. Null if too little was
    /// heard of it.
    pub clock_ahead_ms: Option<i64>,
    /// The version of its program, if it is connected and reports it.
    #[schemars(with = "Option<String>")]
    pub version: Option<Name>,
    /// The validity of its newest certificate, while it is connected.
    pub certificate: Option<Validity>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(inline)]
pub enum PeerState {
    Connected,
    Disconnected,
}

/// `inbound`: it has dialled this node. `direct`, `proxy`: this node has dialled it, without or
/// through a proxy.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(inline)]
pub enum PeerRoute {
    Inbound,
    Direct,
    Proxy,
}

/// The version of the rules in force, and who keeps the newest one that this node knows from coming
/// in force.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct RulesStatus {
    /// The one in force.
    pub version: RulesVersion,
    /// Whether the node refuses records under it, until the members adopt a newer one.
    #[serde(default)]
    pub retired: bool,
    /// The newest that this node knows.
    pub known: RulesVersion,
    /// Later versions on which the members have agreed.
    pub agreed: Vec<Agreement>,
    /// Validators that are not connected, or whose programs do not know the newest.
    pub waits_for: Vec<Identity>,
    /// Other nodes whose programs do not know it.
    pub left_behind: Vec<Identity>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct Certificates {
    /// The node's own.
    pub own: Option<Validity>,
    /// Its organisation's CA.
    pub ca: Option<Validity>,
    /// The CA that its organisation had before, while that is still trusted.
    pub former_ca: Option<Validity>,
    /// The next expiry among all CAs, and all nodes seen since this one started. An urgent one
    /// takes precedence.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<NextExpiry>,
    /// Left out unless the node renews its certificate automatically.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub renewal: Option<RenewalStatus>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct NextExpiry {
    /// What expires, in words.
    pub of: String,
    pub expires: Timestamp,
    pub days_left: i64,
    /// Whether it is in its last 30 days, and in the last fifth of its life.
    pub urgent: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct RenewalStatus {
    /// The next attempt.
    pub due: Timestamp,
    /// Why the last one failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

/// When a certificate expires.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Validity {
    pub expires: Timestamp,
    /// Whole days; negative if it has expired.
    pub days_left: i64,
}

/// The transactions that wait for a block.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MempoolStatus {
    pub transactions: usize,
    pub bytes: usize,
    /// How many of them wait for the decision of each keeper. Left out if none does.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub undecided: BTreeMap<Name, usize>,
}

/// The indexes by which transactions are found.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct Indexes {
    /// The last block whose transactions are found by author, organisation, operation, type and
    /// time.
    pub height: Height,
    pub state: IndexState,
    pub fields: Vec<IndexedField>,
    /// Why indexing has stopped. It is tried again.
    pub failed: Option<String>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum IndexState {
    #[default]
    Ready,
    /// It is being made of old blocks. Until then, answers cover the blocks up to `height`, and are
    /// `partial`.
    BeingMade,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct IndexedField {
    pub field: String,
    /// The last block that the index covers.
    pub height: Height,
    pub state: IndexState,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct RecordedEvidence {
    pub voter: Identity,
    #[serde(flatten)]
    pub record: EvidenceRecord,
}

/// What a node saw in the last hours.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Activity {
    /// The time that a sample is about, in seconds.
    pub every_s: u64,
    pub samples: Vec<ActivitySample>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ActivitySample {
    /// When it ended.
    pub at: Timestamp,
    pub height: Height,
    /// Committed in this time.
    pub transactions: u64,
    /// The time from the proposal of a block to its commit at this node: the median, and what one
    /// of a hundred blocks exceeded. Null if no block had transactions.
    pub commit_ms: Option<[u64; 2]>,
    /// Other nodes that were connected.
    pub peers: i64,
    /// Transactions that waited for a block.
    pub waiting: i64,
}

/// The member that a certificate names.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Caller {
    /// The organisation whose nodes serve the caller's. Left out unless that is hosted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<Name>,
    pub identity: Identity,
    /// Empty for a node.
    pub roles: BTreeSet<Role>,
    /// Its entry on the ledger; null for a node.
    pub user: Option<User>,
    pub certificate: Option<Validity>,
}

/// The answer of `/readyz` on the health port.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Readiness {
    pub ready: bool,
    /// Why it is not ready.
    pub reasons: Vec<String>,
    /// If it is not ready: whether it has started all the same, and waits only for others.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub started: Option<bool>,
}

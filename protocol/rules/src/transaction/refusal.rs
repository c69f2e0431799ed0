//! The reasons for refusing a transaction.

use thiserror::Error;

use crate::{
    contract::ContractRefused, detail::ErrorDetail, evidence::EvidenceError,
    governance::ChangeRefused, keyed::EditRefused, private::PrivateRefused,
    record_type::TypeRefused, registry::Role, withdrawal::WithdrawalRefused,
};
use minidlt_core::{
    calendar::rfc3339,
    crypto::{CryptoError, NotSigned},
    types::{Hash, Identity, Name, RulesVersion, Timestamp},
};

/// Why a transaction was refused. [`Self::kind`] is also the name of its problem type and counter.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum Refusal {
    #[error("the transaction is malformed: {0}")]
    Malformed(String),
    #[error("the transaction has {size} bytes; at most {limit} are accepted for one of its kind")]
    Oversized { size: usize, limit: usize },
    #[error("the transaction is for network {theirs}, this is {ours}")]
    WrongNetwork { theirs: Hash, ours: Hash },
    #[error(
        "the transaction expired at {}, it is {} now; prepare and sign it anew",
        rfc3339(*expires),
        rfc3339(*now)
    )]
    Expired { expires: Timestamp, now: Timestamp },
    #[error(
        "the transaction was created at {}, which is in the future ({} now); check the clock",
        rfc3339(*created),
        rfc3339(*now)
    )]
    FarFuture { created: Timestamp, now: Timestamp },
    #[error("nobody called {0} is enrolled on this ledger")]
    UnknownAuthor(Identity),
    #[error("{author} may not submit through {gateway}; use one of its gateways: {allowed}")]
    GatewayNotPermitted { author: Identity, gateway: Identity, allowed: String },
    #[error(
        "{author} has not the role '{role}' that this operation needs; an admin of {organisation} \
         can give it, in a list of all its roles: minidlt user change {author} --roles …,{role}",
        organisation = author.organisation
    )]
    NotPermitted { author: Identity, role: Role },
    #[error(
        "roles of the network's own, and 'count' in a policy, need version 3 of \
         the rules, and version {0} is in force; correct the role, or have the members agree on \
         newer rules (see minidlt rules adopt)"
    )]
    OwnRoles(RulesVersion),
    /// No rule of blocks: only a node at which the transaction arrives refuses it.
    #[error(
        "the ledger is on version {0} of the rules, under which this node accepts only changes of \
         the registry; to adopt newer rules, an admin runs `minidlt rules adopt {latest} \
         --propose`, and the other admins sign that proposal",
        latest = RulesVersion::LATEST
    )]
    RetiredRules(RulesVersion),
    /// The same, while a newer version is agreed.
    #[error(
        "the ledger takes no records until version {0} of the rules takes effect; it is agreed, so \
         try again, or run `minidlt status` to see what it waits for"
    )]
    AdoptionWaits(RulesVersion),
    #[error("the change is not possible: {0}")]
    Change(#[from] ChangeRefused),
    #[error(transparent)]
    Record(#[from] TypeRefused),
    #[error(transparent)]
    Edit(#[from] EditRefused),
    #[error(transparent)]
    Private(#[from] PrivateRefused),
    #[error(transparent)]
    Contract(#[from] ContractRefused),
    #[error(transparent)]
    Withdrawal(#[from] WithdrawalRefused),
    #[error(
        "documents for all members are possible from version 3 of the rules on, and version {0} is \
         in force; the members can agree on newer ones (see minidlt rules adopt)"
    )]
    DocumentsTooEarly(RulesVersion),
    #[error(
        "peers of more than a third of the organisations must confirm that they hold its \
         documents; missing: {0}"
    )]
    DocumentsNotHeld(String),
    #[error("the key of {0} was replaced after this was signed; sign it anew")]
    KeyReplaced(Identity),
    #[error("{0} is a node, which authors nothing but evidence; let a user submit this")]
    NodeAuthor(Identity),
    #[error("the author's signature does not hold: {0}")]
    BadSignature(CryptoError),
    #[error("no policy that it needs lacks the endorsement of a peer of {0}")]
    NotNeeded(Name),
    #[error("the endorsement of {endorser} does not hold: {reason}")]
    BadEndorsement { endorser: Identity, reason: String },
    #[error("the evidence proves nothing: {0}")]
    BadEvidence(#[from] EvidenceError),
    #[error("the transaction is already committed")]
    AlreadyCommitted,
    #[error("the transaction is already waiting")]
    AlreadyPending,
    #[error("the mempool is full ({0}); try again later")]
    MempoolFull(&'static str),
    #[error("{0} has its whole share of the mempool waiting; try again later")]
    UserShareFull(Identity),
    #[error(
        "{0} has used its share of this node's time for costly schemas, records and contracts; try \
         again later"
    )]
    CpuShareUsed(Name),
    #[error("this node is collecting as many endorsements as it can; try again later")]
    CollectingFull,
    #[error(
        "{0} has its whole share of the endorsements that this node collects under way; try again \
         later"
    )]
    CollectingShareFull(Identity),
    #[error("it cannot be signed: {0}")]
    NotSigned(#[from] NotSigned),
}

impl Refusal {
    /// A stable name for problem types and counters.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Malformed(_) => "malformed-transaction",
            Self::Oversized { .. } => "oversized-transaction",
            Self::WrongNetwork { .. } => "wrong-network",
            Self::Expired { .. } => "expired-transaction",
            Self::FarFuture { .. } => "far-future-transaction",
            Self::UnknownAuthor(_) => "unknown-author",
            Self::GatewayNotPermitted { .. } => "gateway-not-permitted",
            Self::NotPermitted { .. } => "role-missing",
            Self::OwnRoles(_) | Self::RetiredRules(_) | Self::AdoptionWaits(_) => "rules-too-old",
            Self::Change(reason) => reason.kind(),
            Self::Record(reason) => reason.kind(),
            Self::Edit(reason) => reason.kind(),
            Self::Private(reason) => reason.kind(),
            Self::Contract(reason) => reason.kind(),
            Self::Withdrawal(reason) => reason.kind(),
            Self::DocumentsTooEarly(_) => "rules-too-old",
            Self::DocumentsNotHeld(_) => "policy-not-met",
            Self::KeyReplaced(_) => "key-replaced",
            Self::NodeAuthor(_) => "node-author",
            Self::BadSignature(CryptoError::HighS) => "high-s-signature",
            Self::BadSignature(_) => "bad-signature",
            Self::NotNeeded(_) => "endorsement-not-needed",
            Self::BadEndorsement { .. } => "bad-endorsement",
            Self::BadEvidence(_) => "bad-evidence",
            Self::AlreadyCommitted => "already-committed",
            Self::AlreadyPending => "already-pending",
            Self::MempoolFull(_) => "mempool-full",
            Self::UserShareFull(_) | Self::CpuShareUsed(_) => "user-share-full",
            Self::CollectingFull => "collecting-full",
            Self::CollectingShareFull(_) => "collecting-share-full",
            Self::NotSigned(_) => "not-ready",
        }
    }

    /// This error as data. Empty if it is not about a record, a change or a contract.
    pub fn details(&self) -> Vec<ErrorDetail> {
        match self {
            Self::Change(reason) => vec![reason.detail()],
            Self::Contract(reason) => vec![reason.detail()],
            Self::Edit(reason) => reason.details(),
            Self::Private(reason) => reason.details(),
            Self::Record(TypeRefused::SchemaMismatch { record, reason, .. }) => {
                reason.details().into_iter().map(|error| error.with("index", record)).collect()
            }
            _ => Vec::new(),
        }
    }

    /// Whether only endorsements are missing.
    pub fn is_lack_of_endorsements(&self) -> bool {
        matches!(
            self,
            Self::Change(ChangeRefused::Policy { .. })
                | Self::Record(TypeRefused::Policy { .. })
                | Self::Private(PrivateRefused::NotHeld { .. })
                | Self::DocumentsNotHeld(_)
                | Self::Contract(ContractRefused::Policy { .. })
        )
    }

    /// Whether the same transaction may be accepted later.
    pub fn is_transient(&self) -> bool {
        if let Self::Private(refused) = self {
            return matches!(
                refused.cause(),
                PrivateRefused::Full(_) | PrivateRefused::DiskFull | PrivateRefused::NotHere
            );
        }
        matches!(
            self,
            Self::MempoolFull(_)
                | Self::UserShareFull(_)
                | Self::CpuShareUsed(_)
                | Self::CollectingFull
                | Self::CollectingShareFull(_)
                | Self::FarFuture { .. }
                | Self::NotSigned(_)
        )
    }
}

//! Making, explaining and submitting a transaction: `POST /v1/transactions`, `…/prepare`,
//! `…/explain`.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_protocol::{
    contract::{ContractChange, DEFAULT_FUEL, Invoke},
    evidence::Evidence,
    governance::Change,
    keyed::Edit,
    limits::{MAX_ENDORSEMENTS, MAX_RECORDS},
    private::Attachment,
    registry::{self, Policy, Requirement, SignerRole},
    transaction::{self, Content},
    types::{Hash, Identity, Name, Timestamp},
    withdrawal::Withdrawal,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{
    CBOR, CBOR_SEQUENCE, CommittedStatus, DumpedStatus, Endpoint, Objection, PendingStatus,
    ProblemKind, RefusedTransaction, RejectedStatus, Simulation, tagged,
};

pub(crate) fn endpoints() -> Vec<Endpoint> {
    let harmless = [ProblemKind::AlreadyCommitted, ProblemKind::AlreadyPending];
    let refusals = ProblemKind::all().filter(|kind| kind.is_refusal() && !harmless.contains(kind));
    let endpoints = [
        Endpoint::new("submit", "POST /v1/transactions", "Submit one signed transaction, or many")
            .details(
                "Submitting the same transaction again is harmless: the response gives its status.",
            )
            .query::<SubmitQuery>()
            .takes::<SignedTransaction>()
            .takes_bytes(
                CBOR,
                "One signed transaction in its one encoding. With a private record: a map of \
                 `transaction`, which has these bytes, and `content`. That is a map of `author`, \
                 of `seed` and `record`, both bytes, and of `attachments` if there are any. With \
                 several private records, it is a list of these in their order.",
            )
            .takes_bytes(
                CBOR_SEQUENCE,
                "Many of these, one after the other. Each is taken or refused by itself.",
            )
            .answers::<CommittedStatus>(200, "It is committed.")
            .answers::<DumpedStatus>(200, "It expired during the wait.")
            .answers::<RejectedStatus>(200, "It was rejected during the wait.")
            .answers::<SequenceStatus>(200, "All of a sequence are committed.")
            .answers::<Simulation>(200, "It was simulated.")
            .answers::<PendingStatus>(202, "It is taken, and waits.")
            .answers::<SequenceStatus>(202, "Each of a sequence has its own status or problem.")
            .problems(refusals)
            .problems([
                ProblemKind::PayloadTooLarge,
                ProblemKind::AttachmentsOnTheirWay,
                ProblemKind::NotReady,
            ]),
        Endpoint::new(
            "prepare",
            "POST /v1/transactions/prepare",
            "Build a transaction's body for the caller to sign",
        )
        .details(
            "Numbers that would be rounded, and names that repeat, are refused. So is all for \
             which submitting it would be refused, except missing endorsements.",
        )
        .takes::<Operation>()
        .answers::<PreparedTransaction>(200, "The body, and what to sign.")
        .problems([ProblemKind::PayloadTooLarge, ProblemKind::OversizedTransaction]),
        Endpoint::new(
            "explain",
            "POST /v1/transactions/explain",
            "Which policies it needs, and what of each is met",
        )
        .details(
            "Nothing is submitted. A signature that does not hold is refused. If `signature` is \
             empty, none is checked.",
        )
        .takes::<SignedTransaction>()
        .answers::<PolicyReport>(200, "The policies; none if it needs no endorsement.")
        .problems([ProblemKind::PayloadTooLarge]),
    ];
    tagged("transactions", endpoints)
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SubmitQuery {
    /// Answer only when it is committed, or the time is over. A sequence must be shorter then.
    #[schemars(with = "Option<String>", extend("enum" = ["committed"]))]
    pub wait: Option<String>,
    /// With `wait`: how long, like `5s` (the default) or `500ms`. Endorsements of peers are
    /// collected no longer.
    #[schemars(regex(pattern = "^[0-9]+(ms|s)?$"))]
    pub timeout: Option<String>,
    /// Submit nothing, and report what this signed invocation would do. Not with `wait`.
    #[serde(default)]
    pub simulate: bool,
}

/// A signed transaction in JSON.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SignedTransaction {
    /// The body in CBOR, as it was signed.
    #[schemars(extend("contentEncoding" = "base64"))]
    pub body: String,
    /// The author's: Ed25519 over the message, or ECDSA with SHA-256 over it, which is ECDSA over
    /// the digest. 64 bytes; for ECDSA R and S, or DER.
    #[schemars(extend("contentEncoding" = "base64"))]
    pub signature: String,
    #[serde(default)]
    #[schemars(skip_serializing_if = "Vec::is_empty", length(max = MAX_ENDORSEMENTS))]
    pub endorsements: Vec<GivenEndorsement>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct GivenEndorsement {
    pub endorser: Identity,
    /// Over the same as the author's, and in the same forms.
    #[schemars(extend("contentEncoding" = "base64"))]
    pub signature: String,
}

impl From<&transaction::SignedTransaction> for SignedTransaction {
    fn from(signed: &transaction::SignedTransaction) -> Self {
        let endorsements = signed.endorsements.iter().map(|one| GivenEndorsement {
            endorser: one.endorser.clone(),
            signature: STANDARD.encode(one.signature.as_bytes()),
        });
        let body = STANDARD.encode(&signed.body);
        let signature = STANDARD.encode(signed.signature.as_bytes());
        Self { body, signature, endorsements: endorsements.collect() }
    }
}

/// What became of each transaction of a sequence, in its order.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Submitted")]
pub struct SequenceStatus {
    pub transactions: Vec<ItemStatus>,
    pub accepted: usize,
    pub refused: usize,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
#[schemars(inline)]
pub enum ItemStatus {
    Pending(PendingStatus),
    Committed(CommittedStatus),
    Refused(RefusedTransaction),
}

/// What a transaction is to do, and for how many seconds it may wait.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum Operation {
    Record(RecordOperation),
    Evidence(Box<EvidenceOperation>),
    Change(Box<ChangeOperation>),
    Contract(Box<ContractOperation>),
    Invoke(InvokeOperation),
    Revise(ReviseOperation),
    Withdraw(WithdrawOperation),
}

macro_rules! operations {
    ($($(#[$doc:meta])* $name:ident { $member:ident: $of:ty })+) => {$(
        $(#[$doc])*
        #[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
        pub struct $name {
            pub $member: $of,
            /// One hour if it is left out.
            #[serde(skip_serializing_if = "Option::is_none")]
            #[schemars(range(min = 1, max = crate::limits::MAX_LIFETIME_S))]
            pub lifetime_s: Option<u64>,
        }
    )+};
}

operations! {
    RecordOperation { record: NewRecords }
    /// The two statements may be in either order. Any user may submit evidence.
    EvidenceOperation { evidence: Evidence }
    ChangeOperation { change: Change }
    ContractOperation { contract: ContractChange }
    InvokeOperation { invoke: Call }
    ReviseOperation { revise: Vec<Edit> }
    WithdrawOperation { withdraw: Withdrawal }
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
#[schemars(inline)]
pub enum NewRecords {
    One(OneRecord),
    Many(ManyRecords),
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct OneRecord {
    #[serde(rename = "type", skip_serializing_if = "Option::is_none")]
    pub record_type: Option<Name>,
    pub content: Content,
    /// Files for all members. Send them as the attachments of a private record are sent.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub documents: Vec<Attachment>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ManyRecords {
    /// The type of all of them.
    #[serde(rename = "type", skip_serializing_if = "Option::is_none")]
    pub record_type: Option<Name>,
    #[schemars(length(min = 1, max = MAX_RECORDS))]
    pub contents: Vec<Content>,
    /// Files for all members. Send them as the attachments of a private record are sent.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub documents: Vec<Attachment>,
}

/// A call of a contract's function.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Call {
    pub contract: Name,
    pub function: Name,
    /// Null if it is left out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub arguments: Option<Content>,
    /// The fuel that it may use. A simulation shows what it needs.
    #[serde(default = "default_fuel")]
    #[schemars(skip_serializing_if = "is_default_fuel")]
    pub fuel: u64,
    /// Who must sign it, besides those whom the contract's policy asks for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub needs: Option<Policy>,
}

fn default_fuel() -> u64 {
    DEFAULT_FUEL
}

fn is_default_fuel(fuel: &u64) -> bool {
    *fuel == DEFAULT_FUEL
}

impl From<Call> for Invoke {
    fn from(Call { contract, function, arguments, fuel, needs }: Call) -> Self {
        Self { contract, function, arguments, fuel, needs }
    }
}

/// A transaction that is ready to be signed.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Prepared")]
pub struct PreparedTransaction {
    pub id: Hash,
    /// Its body, in CBOR.
    #[schemars(extend("contentEncoding" = "base64"))]
    pub body: String,
    /// What the author signs: by Ed25519, or by ECDSA with SHA-256.
    #[schemars(extend("contentEncoding" = "base64"))]
    pub message: String,
    /// The id, which is the SHA-256 of the message. ECDSA may sign it without hashing it again.
    pub digest: Hash,
    pub expires: Timestamp,
}

/// The policies that apply to a transaction.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Explained")]
pub struct PolicyReport {
    pub id: Hash,
    pub policies: Vec<NeededPolicy>,
    /// Whether all of them are met.
    pub met: bool,
    /// The people who must still sign, in words. Empty if nobody is missing, or only peers are.
    pub waits_for: String,
    /// Null if it would be taken.
    pub refusal: Option<Objection>,
}

/// A policy, and what of it is met.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct NeededPolicy {
    /// Its name, or whose it is: `record type 'trade'`.
    pub policy: String,
    #[serde(flatten)]
    pub explanation: Explanation,
}

impl From<(String, registry::Explanation)> for NeededPolicy {
    fn from((policy, explanation): (String, registry::Explanation)) -> Self {
        Self { policy, explanation: explanation.into() }
    }
}

/// A policy or a part of one, and whether it is met.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct Explanation {
    pub met: bool,
    /// In words.
    pub rule: String,
    /// With `role`: it asks for a signature of this organisation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub organisation: Option<Name>,
    /// With `role`: it asks for a signature of each organisation that records name there. Those are
    /// its parts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub organisation_in: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<SignerRole>,
    /// With `role`: how many different people it asks for. Left out for one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub count: Option<usize>,
    /// It asks for signatures of this role in `at_least` of `organisations`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub majority: Option<SignerRole>,
    /// How many of its parts it asks for, or of the organisations.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at_least: Option<usize>,
    /// With `majority`: how many organisations there are.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub organisations: Option<usize>,
    /// Whose signatures count, if it has no parts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub by: Vec<Identity>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub parts: Vec<Explanation>,
}

impl From<registry::Explanation> for Explanation {
    fn from(
        registry::Explanation { met, rule, asks, by, parts, .. }: registry::Explanation,
    ) -> Self {
        let all = Self {
            met,
            rule,
            by,
            parts: parts.into_iter().map(Self::from).collect(),
            ..Self::default()
        };
        let several = |count| (count > 1).then_some(count);
        match asks {
            Requirement::Member { organisation, role, count } => Self {
                organisation: Some(organisation),
                role: Some(role),
                count: several(count),
                ..all
            },
            Requirement::Majority { majority, at_least, organisations } => Self {
                majority: Some(majority),
                at_least: Some(at_least),
                organisations: Some(organisations),
                ..all
            },
            Requirement::Named { organisation_in, role, count } => Self {
                organisation_in: Some(organisation_in),
                role: Some(role),
                count: several(count),
                ..all
            },
            Requirement::Parts { at_least } => Self { at_least: Some(at_least), ..all },
        }
    }
}

//! Transactions that wait for the signatures of people: `/v1/proposals`.

use minidlt_protocol::{
    contract::Invoke,
    governance::Change,
    keyed::Edit,
    private::CustodyChange,
    transaction::Content,
    types::{Hash, Identity, Name, Timestamp},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{
    CBOR, ContractChangeSummary, Endpoint, NeededPolicy, Objection, ProblemKind, SignedTransaction, tag, tagged,
};

pub(crate) fn endpoints() -> Vec<Endpoint> {
    let id = "The proposal's id, which is that of its transaction.";
    let endpoints = [
        Endpoint::new("getProposals", "GET /v1/proposals", "Transactions that wait for the signatures of people")
            .query::<ProposalsQuery>()
            .answers::<WaitingProposals>(200, "All that wait, the oldest first."),
        Endpoint::new("propose", "POST /v1/proposals", "Propose a signed transaction, or endorse a proposal")
            .details(
                "The nodes pass it on, and keep it until it expires. Its endorsements are added to those that are \
                 there, if a policy still asks for them. When nobody is missing, the author's gateways submit it.",
            )
            .takes::<SignedTransaction>()
            .takes_bytes(CBOR, "One signed transaction in its one encoding. A private record cannot be proposed.")
            .answers::<WholeProposal>(202, "The proposal, with all endorsements that it has now.")
            .problems([ProblemKind::PayloadTooLarge, ProblemKind::BadEndorsement]),
        Endpoint::new("getProposal", "GET /v1/proposals/{id}", "A proposal, with what is signed")
            .variable::<Hash>(id)
            .answers::<WholeProposal>(200, "The proposal."),
        Endpoint::new("withdrawProposal", "POST /v1/proposals/{id}/withdraw", "Withdraw a proposal")
            .details("For its author, and for admins of the author's organisation, at one of its nodes.")
            .variable::<Hash>(id)
            .answers::<WithdrawnProposal>(200, "It is withdrawn. The other nodes will learn it."),
    ];
    tagged("transactions", endpoints)
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ProposalsQuery {
    /// The `changes` of an earlier answer: wait up to 20 s until there are others.
    pub changes: Option<u64>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "WaitingProposals")]
pub struct WaitingProposals<P = WaitingProposal> {
    /// How often the list has changed since the node started.
    pub changes: u64,
    pub proposals: Vec<P>,
}

/// What a proposal does, and who signs it.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "WaitingProposal")]
pub struct WaitingProposal<O = ProposedOperation> {
    pub id: Hash,
    pub author: Identity,
    pub created: Timestamp,
    pub expires: Timestamp,
    /// In a list, null if the transaction has more than 4 KiB.
    pub operation: Option<O>,
    /// Who has signed it besides the author.
    pub endorsers: Vec<Identity>,
    pub policies: Vec<NeededPolicy>,
    /// Whether no signature of a person is missing.
    pub complete: bool,
    /// Why it would be refused now, whoever else signs it.
    pub refusal: Option<Objection>,
    /// Whether a policy asks for the caller's signature.
    pub asks_you: bool,
}

/// A proposal with the signed bytes, so that one more can sign them.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "WholeProposal")]
pub struct WholeProposal<O = ProposedOperation> {
    #[serde(flatten)]
    pub proposal: WaitingProposal<O>,
    pub transaction: SignedTransaction,
    /// What an endorser signs: by Ed25519, or by ECDSA with SHA-256.
    #[schemars(extend("contentEncoding" = "base64"))]
    pub message: String,
    /// The id, which is the SHA-256 of the message. ECDSA may sign it without hashing it again.
    pub digest: Hash,
}

/// What a proposal does.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ProposedOperation {
    Record(Records),
    Custody(Box<CustodyChange>),
    Change(Box<Change>),
    Contract(Box<ContractChangeSummary>),
    Invoke(Box<Invoke>),
    Revise(Vec<Edit>),
}

/// One or more records.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Records {
    /// The type of all of them.
    #[serde(rename = "type", skip_serializing_if = "Option::is_none")]
    pub record_type: Option<Name>,
    pub contents: Vec<Content>,
}

tag!(WithdrawnTag = "withdrawn");

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct WithdrawnProposal {
    pub id: Hash,
    pub status: WithdrawnTag,
}

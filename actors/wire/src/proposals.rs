//! Transactions that wait for the signatures of people: `/v1/proposals`.

use minidlt_protocol::{
    contract::Invoke,
    governance::Change,
    keyed::Edit,
    private::{Attachment, CustodyChange, PrivateContent, PrivateRecord},
    proposals::{Ending, Note, SignedNote},
    transaction::{Batch, Content},
    types::{Hash, Identity, Name, Timestamp},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{
    CBOR, ContractChangeSummary, Endpoint, NeededPolicy, OCTETS, Objection, ProblemKind,
    SignedTransaction, WithGaps, limits::LISTED_PROPOSALS, tag, tagged,
};

pub(crate) fn endpoints() -> Vec<Endpoint> {
    let of_one = |id, route, summary| {
        Endpoint::new(id, route, summary)
            .variable::<Hash>("The proposal's id, which is that of its transaction.")
    };
    let endpoints = [
        Endpoint::new(
            "getProposals",
            "GET /v1/proposals",
            "Transactions that wait for the signatures of people",
        )
        .details("Private ones are shown to those who may read private records here.")
        .query::<ProposalsQuery>()
        .answers::<WithGaps<WaitingProposals>>(
            200,
            "Those that wait, the oldest first; ended ones, the last first.",
        ),
        Endpoint::new(
            "propose",
            "POST /v1/proposals",
            "Propose a signed transaction, or endorse a proposal",
        )
        .details(
            "The nodes pass it on, a private one among its holders. Its endorsements are added to \
             those that are there, if a policy still asks for them. When nobody is missing, the \
             author's gateways submit it. Attachments are sent as for a submission: after the \
             problem `attachment-missing`.",
        )
        .takes::<SignedTransaction>()
        .takes_bytes(
            CBOR,
            "One signed transaction; a new private one with its content, as for a submission.",
        )
        .answers::<WholeProposal>(202, "The proposal, with all endorsements that it has now.")
        .problems([
            ProblemKind::PayloadTooLarge,
            ProblemKind::BadEndorsement,
            ProblemKind::AttachmentMissing,
            ProblemKind::Forbidden,
        ]),
        of_one("getProposal", "GET /v1/proposals/{id}", "A proposal, with what is signed")
            .query::<ProposalQuery>()
            .answers::<WholeProposal>(200, "The proposal."),
        of_one(
            "getProposalAttachment",
            "GET /v1/proposals/{id}/attachments/{name}",
            "A file of a proposal",
        )
        .details("In a batch, `id` is the `private_id` of the record that has the file.")
        .variable::<String>("The attachment's name.")
        .answers_bytes(OCTETS, "The file.")
        .problems([ProblemKind::NotFound]),
        of_one(
            "addNote",
            "POST /v1/proposals/{id}/notes",
            "Decline a proposal, comment on it, or replace it",
        )
        .details(
            "To replace one, sign the corrected transaction, add the note that names it, commit \
             a `withdraw` with `replaced`, and only then propose it. So both are never open at once.",
        )
        .takes::<GivenNote>()
        .answers::<WholeProposal>(200, "The proposal, with the note.")
        .problems([ProblemKind::BadNote, ProblemKind::Busy, ProblemKind::Forbidden]),
        of_one("withdrawProposal", "POST /v1/proposals/{id}/withdraw", "Withdraw a proposal")
            .details(
                "For its author, and for admins of the author's organisation, at one of its nodes. \
                 This does not bind whoever has a copy: submit the operation `withdraw` instead.",
            )
            .answers::<WithdrawnProposal>(200, "It is withdrawn. The other nodes will learn it."),
    ];
    tagged("transactions", endpoints)
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ProposalsQuery {
    /// The `changes` of an earlier answer: wait up to 20 s until there are others.
    pub changes: Option<u64>,
    /// Only those in this folder. Default: all that wait.
    pub folder: Option<Folder>,
    /// Most proposals in the answer.
    #[schemars(range(max = LISTED_PROPOSALS), extend("default" = LISTED_PROPOSALS))]
    pub limit: Option<usize>,
    /// The `next` of an earlier answer.
    pub after: Option<String>,
}

/// Where a proposal is, as the caller sees it. Each is in one folder.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(inline)]
pub enum Folder {
    /// It waits for the caller's signature.
    AsksYou,
    /// The caller proposed it, and it waits.
    Yours,
    /// It waits for others.
    Others,
    /// It waits no more.
    Ended,
}

/// How many proposals each folder has.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FolderCounts {
    pub asks_you: usize,
    pub yours: usize,
    pub others: usize,
    pub ended: usize,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ProposalQuery {
    /// Answer also if it has ended. Without this, one that has ended is not found.
    pub ended: Option<bool>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "WaitingProposals")]
pub struct WaitingProposals<P = WaitingProposal> {
    /// How often the list has changed since the node started.
    pub changes: u64,
    pub proposals: Vec<P>,
    pub counts: FolderCounts,
    /// If there are more: give this as `after`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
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
    /// Of a private record, unless it is destroyed. A list leaves out one of more than 4 KiB.
    /// Before you sign, check it against the root in the signed bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub content: Option<PrivateContent>,
    /// The same for a batch, in the order of its private records.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub contents: Vec<PrivateContent>,
    /// Who has signed it besides the author.
    pub endorsers: Vec<Identity>,
    /// Empty if it has ended.
    pub policies: Vec<NeededPolicy>,
    /// The people who are missing, in words: `a submitter of Retailer`. Empty if nobody is, or it
    /// has ended.
    pub waits_for: String,
    /// Whether no signature of a person is missing.
    pub complete: bool,
    /// Why it would be refused now, whoever else signs it. It keeps waiting, because that may
    /// change.
    pub refusal: Option<Objection>,
    /// Whether a policy asks for the caller's signature, and the caller has not declined.
    pub asks_you: bool,
    /// The oldest first. Only parties see comments, at their own nodes. A list has the last four.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<SignedNote>,
    /// The proposal that this one corrects. From rules version 4 on, it is named only once it is
    /// withdrawn on the ledger.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replaces: Option<Hash>,
    /// What became of it, if it waits no more.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ended: Option<Ending>,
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

/// A note and its signature.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct GivenNote {
    pub note: Note,
    /// In the same forms as that of a transaction. The message is `minidlt/note/v1`, a zero byte,
    /// the network's id, and then, each after its length in 8 bytes: the proposal's id, `by` as
    /// `name@organisation`, `created` in 8 bytes, `kind`, `text`, and `replacement` or nothing. Ids
    /// are bytes, numbers big-endian, texts UTF-8.
    #[schemars(extend("contentEncoding" = "base64"))]
    pub signature: String,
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
    Private(Box<PrivateRecord>),
    Batch(Box<Batch>),
}

/// One or more records.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Records {
    /// The type of all of them.
    #[serde(rename = "type", skip_serializing_if = "Option::is_none")]
    pub record_type: Option<Name>,
    pub contents: Vec<Content>,
    /// The files that belong to them, which all members get.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub documents: Vec<Attachment>,
}

tag!(WithdrawnTag = "withdrawn");

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct WithdrawnProposal {
    pub id: Hash,
    pub status: WithdrawnTag,
}

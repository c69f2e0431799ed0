//! One transaction: its status, its receipt, its private record. `/v1/transactions/{id}`.

use std::collections::BTreeMap;

use minidlt_protocol::{
    detail::ErrorDetail,
    keyed::Edit,
    private::{PrivateContent, PrivateEdit, PrivateRecord},
    receipt::Receipt,
    state::ExecutionResult,
    transaction::Content,
    types::{Hash, Height, Identity, Name, Timestamp},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Endpoint, OCTETS, ProblemKind, RevisionStatus, Transaction, WithGaps, tag, tagged};

pub(crate) fn endpoints() -> Vec<Endpoint> {
    let of_one = |id, route, summary| {
        Endpoint::new(id, route, summary).variable::<Hash>(
            "The transaction's id. For a private record in a batch, its `private_id`.",
        )
    };
    let endpoints = [
        of_one("getTransaction", "GET /v1/transactions/{id}", "What became of a transaction")
            .answers::<TransactionStatus>(
            200,
            "Its status; if it is committed or pending, also itself.",
        ),
        of_one(
            "getReceipt",
            "GET /v1/transactions/{id}/receipt",
            "The proof that it was committed, for use offline",
        )
        .details(
            "If later revisions have replaced some that it made, the header `Minidlt-Superseded` \
             has their number.",
        )
        .answers::<Receipt>(200, "The receipt, to be kept byte for byte.")
        .problems([ProblemKind::ReceiptNotReady]),
        of_one(
            "getPrivateRecord",
            "GET /v1/transactions/{id}/private",
            "Its private record, for members of holders",
        )
        .answers::<PrivateRecordContent>(200, "The content.")
        .problems([ProblemKind::Forbidden]),
        Endpoint::new(
            "getPrivateContents",
            "GET /v1/transactions/{id}/contents",
            "All its private records that you may read",
        )
        .variable::<Hash>("The transaction's id.")
        .query::<ContentsQuery>()
        .answers::<WithGaps<HeldContents>>(200, "A page of contents.")
        .problems([ProblemKind::Forbidden]),
        Endpoint::new(
            "getKeptRevisions",
            "GET /v1/transactions/{id}/kept",
            "The revisions that a purge leaves you",
        )
        .variable::<Hash>("The id of the purge's transaction.")
        .query::<KeptQuery>()
        .answers::<KeptRevisions>(200, "A page of revisions.")
        .problems([ProblemKind::NotFound]),
        of_one(
            "getEncryptedSecret",
            "GET /v1/transactions/{id}/secret",
            "Its secret for private keys, for an archive",
        )
        .details(
            "It is encrypted to the certificate that the node's setting `private.archive_to` \
             names.",
        )
        .query::<SecretQuery>()
        .answers_bytes(OCTETS, "The content in CBOR, in a message of CMS.")
        .problems([ProblemKind::Forbidden, ProblemKind::NotFound]),
        of_one(
            "getAttachment",
            "GET /v1/transactions/{id}/attachments/{name}",
            "A file of its private record, or a document",
        )
        .details(
            "Every member may read a document, at any node. Check it against the digest in the \
             signed body.",
        )
        .variable::<String>("The attachment's name.")
        .answers_bytes(OCTETS, "The file.")
        .problems([ProblemKind::Forbidden, ProblemKind::NotFound]),
        of_one(
            "putAttachment",
            "PUT /v1/transactions/{id}/attachments/{name}",
            "Send a file that a record waits for",
        )
        .details(
            "Submit the record first. The problem `attachment-missing` names what the node lacks. \
             Send that, and submit the same transaction again.",
        )
        .variable::<String>("The attachment's name.")
        .takes_bytes(OCTETS, "The file.")
        .answers_nothing(204, "The node has it.")
        .problems([
            ProblemKind::NotFound,
            ProblemKind::BadAttachment,
            ProblemKind::PrivateShareFull,
        ]),
    ];
    tagged("transactions", endpoints)
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SecretQuery {
    /// The SHA-256 of the public key, in DER, that the caller expects. If the node has another one,
    /// it refuses.
    pub to: Hash,
}

tag!(CommittedTag = "committed");
tag!(PendingTag = "pending");
tag!(DumpedTag = "dumped");
tag!(RejectedTag = "rejected");

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
#[schemars(inline)]
pub enum TransactionStatus<T = Transaction> {
    Committed(CommittedStatus<T>),
    Pending(PendingStatus<T>),
    Dumped(DumpedStatus),
    Rejected(RejectedStatus),
}

/// It is on the ledger.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Committed")]
pub struct CommittedStatus<T = Transaction> {
    pub id: Hash,
    pub status: CommittedTag,
    pub height: Height,
    /// Its place in its block, from 0.
    pub position: usize,
    pub result: ExecutionResult,
    /// Why it failed, as data.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub errors: Vec<ErrorDetail>,
    /// With `transaction`: the revisions of records that it made, and whether they are still
    /// current.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub revisions: Vec<RevisionStatus>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub transaction: Option<Box<T>>,
}

/// It waits for a block.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Pending")]
pub struct PendingStatus<T = Transaction> {
    pub id: Hash,
    pub status: PendingTag,
    /// The validators that have not accepted the block under way.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub missing: Option<Vec<Identity>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub transaction: Option<Box<T>>,
}

/// It expired before a block held it, and never will be in one.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Dumped")]
pub struct DumpedStatus {
    pub id: Hash,
    pub status: DumpedTag,
    pub expires: Timestamp,
    pub reason: DumpReason,
    /// The validators that the agreement waited for.
    pub missing: Vec<Identity>,
    pub detail: String,
    /// Only if it had not expired by this node's clock.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clock: Option<ClockSkew>,
}

/// What kept it waiting when it expired, as this node saw it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline)]
pub enum DumpReason {
    /// The validators in `missing`.
    AcceptanceMissing,
    NobodyMissing,
    /// This node took no part in the agreement, and cannot tell.
    NotSeen,
}

/// How far the ledger's time is ahead of a node's clock.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(inline)]
pub struct ClockSkew {
    pub ahead_ms: u64,
    /// Whose block took it there; null if this node did not see that.
    pub proposer: Option<Identity>,
}

/// It waited until no block could hold it any more: its author may have been revoked meanwhile.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Rejected")]
pub struct RejectedStatus {
    pub id: Hash,
    pub status: RejectedTag,
    /// The kind of the problem with which it would be refused.
    pub kind: String,
    pub reason: String,
    /// The same as data, if it is about a record, a change or a contract.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub errors: Vec<ErrorDetail>,
}

/// What a node of a holder shows of a private record.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "PrivateContent")]
pub struct PrivateRecordContent {
    pub id: Hash,
    pub holders: Vec<Name>,
    #[serde(rename = "type")]
    pub record_type: Option<Name>,
    /// When the holders destroy it.
    pub until: Option<Timestamp>,
    pub content: PrivateContent,
    /// Who else gets it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub readers: Vec<Name>,
    /// The batch that it is in, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub transaction: Option<Hash>,
    /// Of a keyed record.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The organisation that created the record, with `key`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner: Option<Name>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ContentsQuery {
    /// The number of private records to skip: `next` of the previous page.
    pub from: Option<usize>,
    /// Include the content that each amendment replaced.
    pub before: Option<bool>,
}

/// The private records of a transaction, except purged ones and those of other organisations.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct HeldContents {
    pub records: Vec<HeldContent>,
    /// How many are left out because this node is still fetching them.
    pub lacking: usize,
    /// Where the next page begins.
    pub next: Option<usize>,
    /// With `before`: the former version of each record that is upgraded, by its private id.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(with = "BTreeMap<String, u64>")]
    pub upgraded_from: BTreeMap<Hash, u64>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct KeptQuery {
    /// The first revision to look at: `next` of the previous page.
    pub from: Option<u64>,
}

/// What your organisation need not erase of a record, as of the block of a purge.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct KeptRevisions {
    /// The private ids of those revisions, whether or not you have received them.
    pub keep: Vec<Hash>,
    /// The private ids of all other revisions.
    pub erase: Vec<Hash>,
    /// Where the next page begins.
    pub next: Option<u64>,
}

/// One private record of a transaction.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct HeldContent {
    pub private_id: Hash,
    pub content: PrivateContent,
    /// Of a keyed record.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The organisation that created a keyed record.
    pub owner: Option<Name>,
    /// On request: the content that it replaced, if your organisation got that revision.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<Content>,
}

impl HeldContent {
    /// Converts this revision to an edit. Returns `None` if the record has no key.
    pub fn into_edit(self, private: &PrivateRecord) -> Option<Edit> {
        let keyed = private.keyed?;
        let record_type = private.record_type.clone()?;
        let (before, content) = match keyed {
            PrivateEdit::Cancel { .. } => (Some(self.content.record), None),
            PrivateEdit::Amend { .. } => (self.before, Some(self.content.record)),
            _ => (None, Some(self.content.record)),
        };
        let owner = self.owner;
        let documents = self.content.attachments;
        Some(Edit {
            record_type,
            owner,
            replaces: keyed.replaces(),
            before,
            content,
            documents,
            consent: None,
        })
    }
}

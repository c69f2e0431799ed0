//! Records with a key: their revisions and proofs. `/v1/records`.

use minidlt_protocol::{
    keyed::{Document, FieldChange, RecordId, Revision},
    private::{PrivateEdit, is_false},
    record_proof::RecordProof,
    registry::{Policy, SignerRole},
    transaction::Content,
    types::{Hash, Height, Identity, Name, Timestamp},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{
    Endpoint, Objection,
    ProblemKind::{AmbiguousKey, NotFound, NothingCertified, PayloadTooLarge, WrongOperation},
    limits::{COMPARED_ROWS, PAGE_REVISIONS},
    tagged,
};

/// The header of a receipt that says how many of its transaction's revisions later ones have replaced.
pub const SUPERSEDED_HEADER: &str = "minidlt-superseded";

pub(crate) const TYPE: &str = "A record type with a key.";
pub(crate) const NAME: &str = "`KEY`, or `KEY@OWNER`. A key alone means the record of the caller's organisation, or else of the only \
                    one that has it. The fields of a key have `/` between them, which is written `%2F`.";

pub(crate) fn endpoints() -> Vec<Endpoint> {
    let of_one = |id, path, summary| {
        Endpoint::new(id, &format!("GET /v1/records/{{type}}/{{name}}{path}"), summary)
            .variable::<Name>(TYPE)
            .variable::<String>(NAME)
            .problems([NotFound, AmbiguousKey, WrongOperation])
    };
    let endpoints = [
        of_one("getRecord", "", "A record by its key, as it is or as it was")
            .query::<OneRecordQuery>()
            .answers::<Record>(200, "Its revision at that moment. That may be a cancellation."),
        of_one("getRecordHistory", "/history", "Its revisions, with who signed each and what it changed")
            .query::<RevisionsQuery>()
            .answers::<RecordHistory>(200, "Revisions, the oldest first. A page may end early."),
        of_one("getRecordProof", "/proof", "The proof of its current revision, or that there is none, for use offline")
            .answers::<RecordProof>(200, "The proof, to be kept byte for byte.")
            .problems([NothingCertified]),
        Endpoint::new("compareRecords", "POST /v1/record-types/{name}/compare", "What would become of these rows")
            .details(
                "Nothing is submitted. Sign an edit for each row that is `new` or `changed`, and submit them with the \
                 operation `revise`. If that meets a conflict, compare again. So loading is safe to repeat. If the type \
                 has no key, each row is `new` or `refused`, and this tells whom it needs.",
            )
            .variable::<Name>("A record type.")
            .takes::<Rows>()
            .answers::<ComparedRows>(200, "The verdict on each row, in their order. Large records end it early.")
            .problems([NotFound, WrongOperation, PayloadTooLarge]),
    ];
    tagged("records", endpoints)
}

#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RecordQuery {
    /// As it was after this block.
    pub height: Option<Height>,
    /// As it was at this time. Not with `height`.
    pub time: Option<Timestamp>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OneRecordQuery {
    /// As it was after this block.
    pub height: Option<Height>,
    /// As it was at this time. Not with `height`.
    pub time: Option<Timestamp>,
    /// For a private record: all its holders, with commas between them. The caller's organisation may be left out.
    pub holders: Option<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RevisionsQuery {
    /// For a private record: all its holders, with commas between them. The caller's organisation may be left out.
    pub holders: Option<String>,
    /// Only revisions after this one.
    pub after: Option<u64>,
    /// Most revisions of a page.
    #[schemars(range(min = 1, max = PAGE_REVISIONS), extend("default" = PAGE_REVISIONS))]
    pub limit: Option<usize>,
}

/// One revision of a record with a key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "KeyedRecord")]
pub struct Record {
    #[serde(rename = "type")]
    pub record_type: Name,
    pub key: String,
    /// What finds it for everybody: `KEY@OWNER`, or the key if the type's keys are common.
    pub name: String,
    /// The organisation that created it.
    pub owner: Name,
    /// The first is 1.
    pub revision: u64,
    /// A cancellation keeps the content.
    pub cancelled: bool,
    pub content: Content,
    /// The records that its references name.
    pub links: Vec<RecordId>,
    /// The files that this revision and earlier ones have added, the oldest first: the last 64.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub documents: Vec<Document>,
    /// Who made this revision.
    pub author: Identity,
    pub transaction: Hash,
    pub height: Height,
    /// The time of its block.
    pub created: Timestamp,
    /// If it was asked for by its key alone: the other organisations that have a record with that key.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub other_owners: Vec<Name>,
}

impl Record {
    pub fn new(id: RecordId, revision: Revision) -> Self {
        let Revision {
            revision,
            owner,
            cancelled,
            content,
            links,
            documents,
            author,
            transaction,
            height,
            created,
            ..
        } = revision;
        let (name, RecordId { record_type, key, .. }) = (id.name(), id);
        Self {
            record_type,
            key,
            name,
            owner,
            revision,
            cancelled,
            content,
            links,
            documents,
            author,
            transaction,
            height,
            created,
            other_owners: Vec::new(),
        }
    }
}

/// A page of a record's history.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct RecordHistory {
    pub revisions: Vec<HistoricRecord>,
    /// The `after` of the next page; null on the last one.
    pub next: Option<u64>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct HistoricRecord {
    #[serde(flatten)]
    pub record: Record,
    /// Who signed it besides its author. Null if its block is from before a recovery.
    pub endorsers: Option<Vec<Identity>>,
    /// What differs from the revision before. Empty for the first.
    pub changes: Vec<FieldChange>,
}

/// A revision that a transaction made, and what has become of its record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RevisionStatus {
    #[serde(rename = "type")]
    pub record_type: Name,
    /// For a private record, its tag.
    pub name: String,
    pub revision: u64,
    /// The record's latest revision. If it is higher, this one is superseded.
    pub current: u64,
    /// Whether the record is cancelled or purged now.
    pub cancelled: bool,
}

/// The rows of a sheet.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Rows {
    #[schemars(length(max = COMPARED_ROWS))]
    pub rows: Vec<SheetRow>,
    /// The sheet's columns. Of the fields that a row lacks, its record then keeps those that are not among these, and
    /// empty texts. If left out, a row is the whole content.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fields: Option<Vec<String>>,
    /// Allow a row to bring an earlier revision back, to have a suspicious key, or to be public although the caller's
    /// organisation holds a private record with its key.
    /// A whole row with its `revision` is then taken exactly as it is written.
    #[serde(default)]
    pub insist: bool,
    /// Allow suspicious keys, and nothing else that `insist` allows.
    #[serde(default, skip_serializing_if = "is_false")]
    pub accept_keys: bool,
    /// The rows name records that are to be cancelled. Those that can be are `changed`.
    #[serde(default, skip_serializing_if = "is_false")]
    pub cancel: bool,
    /// Compare with the private records that exactly these organisations hold, and the caller's.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub holders: Vec<Name>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SheetRow {
    pub content: Content,
    /// The revision from which the row was exported. It then cannot undo a later one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<u64>,
    /// Whose record it is. The caller's organisation's if left out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub owner: Option<Name>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ComparedRows {
    pub height: Height,
    pub rows: Vec<ComparedRow>,
    /// The holders have no secret for this type yet, so no row has `private`. Submit one, and compare again.
    #[serde(default, skip_serializing_if = "is_false")]
    pub secret_missing: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ComparedRow {
    pub status: RowStatus,
    /// The name of its record; null if it has no proper key. Two rows with one name are a fault of the sheet.
    pub name: Option<String>,
    /// For `new`, unless suspicious keys are allowed: the plain form of `name`, if that differs, as `7` for `007`. Use it
    /// to find keys that look alike in different requests.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plain_name: Option<String>,
    /// For `changed`: the revision that an edit replaces.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub current: Option<Record>,
    /// How it differs from the record.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<FieldChange>,
    /// For `changed`: the fields in which the row only spells the record's amounts or times differently. The edit must
    /// keep the values of `current` there.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub kept: Vec<String>,
    /// For `new` and `changed`: the signatures that would help besides the caller's. Rows with the same are for the
    /// same parties.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub needs: Vec<NeededSigner>,
    /// The people who must sign it, in words: `a submitter of Retailer`. Unless this is empty, the row must be proposed.
    /// Peers sign by themselves.
    #[serde(default)]
    pub waits_for: String,
    /// For `new` and `changed`: the records of its own type that it names, and that are not there. Each must be the
    /// `name` of a row of the sheet.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub awaits: Vec<String>,
    /// Like `awaits`, but the sheet need not have these rows: without them, the keys mean other organisations' records.
    /// If it has one, commit that before this row, or with it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub follows: Vec<String>,
    /// For `refused`: why.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refusal: Option<Objection>,
    /// With `holders`, for `new` and `changed`: what the operation `private` must have for this row.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub private: Option<PrivateFields>,
}

/// The fields of the operation `private` that only a holder's node can tell.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PrivateFields {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keyed: Option<PrivateEdit>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub needs: Option<Policy>,
}

/// `new`: there is no such record. `changed`: the record differs. `refused`: the row cannot be loaded. The others are
/// passed over. `unchanged`: the record has this content. `outdated`: the row is as it was exported, and the record has
/// changed since. `cancelled`: the record had this content when it was cancelled.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(inline)]
pub enum RowStatus {
    New,
    Changed,
    Unchanged,
    Outdated,
    Cancelled,
    Refused,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct NeededSigner {
    pub organisation: Name,
    pub role: SignerRole,
    /// How many different people are missing. Left out for one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub count: Option<usize>,
}

//! Keyed records: their revisions and proofs. `/v1/records`.

pub use minidlt_protocol::rows::{
    ComparedRow, ComparedRows, NeededSigner, PrivateFields, Record, RowStatus, Rows, SheetRow,
};
use minidlt_protocol::{
    keyed::FieldChange,
    record_proof::RecordProof,
    types::{Height, Identity, Name, Timestamp},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{
    Endpoint,
    ProblemKind::{
        AmbiguousKey, Forbidden, NotFound, NotReady, NothingCertified, PayloadTooLarge,
        WrongOperation,
    },
    WithGaps,
    limits::PAGE_REVISIONS,
    tagged,
};

/// The header of a receipt that says how many of its transaction's revisions later ones have
/// replaced.
pub const SUPERSEDED_HEADER: &str = "minidlt-superseded";

pub(crate) const TYPE: &str = "A keyed record type.";
pub(crate) const NAME: &str = "`KEY`, or `KEY@OWNER`. A key alone means the record of the caller's \
                               organisation, or else of the only one that has it. The fields of a \
                               key have `/` between them, which is written `%2F`.";

pub(crate) fn endpoints() -> Vec<Endpoint> {
    let of_one = |id, path, summary| {
        Endpoint::new(id, &format!("GET /v1/records/{{type}}/{{name}}{path}"), summary)
            .variable::<Name>(TYPE)
            .variable::<String>(NAME)
            .problems([NotFound, AmbiguousKey, WrongOperation, Forbidden, NotReady])
    };
    let endpoints = [
        of_one("getRecord", "", "A record by its key, as it is or as it was")
            .query::<OneRecordQuery>()
            .answers::<Record>(200, "Its revision at that moment. That may be a cancellation."),
        of_one(
            "getRecordHistory",
            "/history",
            "Its revisions, with who signed each and what it changed",
        )
        .query::<RevisionsQuery>()
        .answers::<WithGaps<RecordHistory>>(
            200,
            "Revisions, the oldest first. A page may end early.",
        ),
        of_one(
            "getRecordProof",
            "/proof",
            "The proof of its current revision, or that there is none, for use offline",
        )
        .query::<RecordProofQuery>()
        .answers::<RecordProof>(200, "The proof, to be kept byte for byte.")
        .problems([NothingCertified]),
        Endpoint::new(
            "compareRecords",
            "POST /v1/record-types/{name}/compare",
            "What would become of these rows",
        )
        .details(
            "Nothing is submitted. Sign an edit for each row that is `new` or `changed`, and \
             submit them with the operation `revise`. After a conflict, compare again. So loading \
             is safe to repeat. If the type has no key, each row is `new` or `refused`, and this \
             shows who must sign it.",
        )
        .variable::<Name>("A record type.")
        .query::<CompareQuery>()
        .takes::<Rows>()
        .answers::<ComparedRows>(
            200,
            "The verdict on each row, in their order. Large records end it early.",
        )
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
    /// Only private records with these current or first holders, with commas between them. The
    /// caller's organisation may be left out.
    pub holders: Option<String>,
    /// Whether private records count, too. By default only in a type that has always been private.
    pub private: Option<bool>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RevisionsQuery {
    /// Only private records with these current or first holders, with commas between them. The
    /// caller's organisation may be left out.
    pub holders: Option<String>,
    /// Only revisions after this one.
    pub after: Option<u64>,
    /// Most revisions of a page.
    #[schemars(range(min = 1, max = PAGE_REVISIONS), extend("default" = PAGE_REVISIONS))]
    pub limit: Option<usize>,
    /// Whether private records count, too. By default only in a type that has always been private.
    pub private: Option<bool>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RecordProofQuery {
    /// Only private records with these current or first holders, with commas between them. The
    /// caller's organisation may be left out.
    pub holders: Option<String>,
    /// Whether private records count, too. By default only in a type that has always been private.
    pub private: Option<bool>,
    /// For a private record: the fields and attachments to show besides its key, as for a
    /// statement.
    pub disclose: Option<String>,
}

// Unknown parameters are ignored, because libraries of 0.6.0 send `knows_versions`.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct CompareQuery {
    /// Whether to refuse suspicious keys that the body does not allow. Default: true.
    pub check_keys: Option<bool>,
    /// The version of the type under which new rows are created, and to which existing records are
    /// upgraded. By default new rows get the current one, and records keep theirs.
    pub version: Option<u64>,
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
    /// What differs from the revision before. Empty for the first, and if the caller's organisation
    /// did not get that one.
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

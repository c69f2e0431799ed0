//! What clients and nodes exchange to compare rows with the ledger. These types of the API are here
//! because the client core needs them in WebAssembly, too. They do not affect the validity of
//! blocks.
//!
//! A *secret* is a private record from which its holders compute the tags that stand for their
//! records' keys on the ledger. Each set of holders needs one for each keyed type.

use minidlt_core::{
    content::Content,
    private::is_false,
    types::{Hash, Height, Identity, Name, Timestamp},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::wording::reworded;
pub use crate::advice::PrivateFields;
use crate::{
    advice::{Compute, ComputedValue, Matching, PrivateRevision, ViewedRecord},
    books::{Funds, Transfer},
    detail::ErrorDetail,
    keyed::{Document, EditConsent, FieldChange, RecordConsent, RecordId, Revision, terms_of},
    registry::{KeyRules, Policy, Registry, SignerRole},
    transaction::Refusal,
};

/// Most rows of one request.
pub const COMPARED_ROWS: usize = 1_000;

/// The kind of an objection to a public row whose key the organisation has signed privately.
pub const HELD_PRIVATELY: &str = "held-privately";
/// The kind of an objection to any other row of which its user must say that it is public.
pub const MAY_BE_PRIVATE: &str = "may-be-private";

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
    /// If it was asked for by its key alone: the other organisations that have a record with that
    /// key.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub other_owners: Vec<Name>,
    /// Only for a private record: its holders after this revision.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub holders: Vec<Name>,
    /// Who else gets this private revision.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub readers: Vec<Name>,
    /// The id by which this private revision is shown, shared, disclosed and purged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub private_id: Option<Hash>,
    /// The ledger's latest revision, if the caller's organisation does not get that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub superseded_by: Option<u64>,
    /// Only in a type with moves.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub consent: Option<Box<RecordConsent>>,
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
            consent,
            ..
        } = revision;
        let name = id.name();
        let RecordId { record_type, key, .. } = id;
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
            holders: Vec::new(),
            readers: Vec::new(),
            private_id: None,
            superseded_by: None,
            consent,
        }
    }
}

impl From<ViewedRecord> for Record {
    fn from(ViewedRecord { id, revision, private }: ViewedRecord) -> Self {
        let public = Self::new(id, revision);
        let Some(PrivateRevision { record, entry, superseded_by }) = private else { return public };
        let holders = entry.holders_in(&record.scope).to_vec();
        let private_id = Some(entry.content().record);
        Self { holders, readers: entry.readers, private_id, superseded_by, ..public }
    }
}

/// The versions of a type whose records stay on the version under which they were signed.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TypeVersions {
    /// The number of the oldest version. It also applies to records whose `terms` name a lower
    /// number, which were written under version 4 of the rules.
    pub first: u64,
    pub current: u64,
    /// The versions after which `keyed` changed, the oldest first.
    pub earlier: Vec<EarlierRules>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct EarlierRules {
    /// The last version with these rules.
    pub until: u64,
    pub keyed: KeyRules,
}

impl TypeVersions {
    /// `None` if a change of the type applies to all its records.
    pub fn of(name: &Name, registry: &Registry) -> Option<Self> {
        if !registry.is_versioned(name) {
            return None;
        }
        let all: Vec<_> = registry.rules_by_version(name).collect();
        let replaced =
            all.iter().zip(all.iter().skip(1)).filter(|((_, rules), (_, next))| rules != next);
        let earlier =
            replaced.map(|(&(until, rules), _)| EarlierRules { until, keyed: rules.clone() });
        Some(Self { first: all.first()?.0, current: all.last()?.0, earlier: earlier.collect() })
    }

    pub fn of_record(&self, record: &Record) -> u64 {
        terms_of(record.consent.as_deref()).max(self.first)
    }
}

/// Why a transaction would be refused if it were submitted now.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Refusal")]
pub struct Objection {
    /// The kind of the problem.
    pub kind: String,
    pub detail: String,
    /// The refusal as structured data, if it is about a record, a change or a contract.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub errors: Vec<ErrorDetail>,
}

impl From<&Refusal> for Objection {
    fn from(refusal: &Refusal) -> Self {
        let mut errors = refusal.details();
        for error in &mut errors {
            error.message = reworded(&error.message);
        }
        Self { kind: refusal.kind().into(), detail: reworded(&refusal.to_string()), errors }
    }
}

/// The rows of a sheet.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Rows {
    #[schemars(length(max = COMPARED_ROWS))]
    pub rows: Vec<SheetRow>,
    /// The sheet's columns. If a row lacks a field of its record, the field is removed, unless it
    /// is not among these columns or holds an empty text. Without `fields`, each row is the whole
    /// content.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fields: Option<Vec<String>>,
    /// Allow a row to bring an earlier revision back, to have a suspicious key, or to be public
    /// although the caller's organisation holds a private record with its key. A whole row with its
    /// `revision` is then taken exactly as it is written.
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
    /// The client understands holders for each row. Private records are then found by their keys,
    /// and new ones get the holders that their type names.
    #[serde(default, skip_serializing_if = "is_false")]
    pub private: bool,
    /// Do not check references, because the same transaction may create their targets. Submitting
    /// checks them.
    #[serde(default, skip_serializing_if = "is_false")]
    pub skip_references: bool,
    /// Files will be attached, so a row that equals its record is `changed`.
    #[serde(default, skip_serializing_if = "is_false")]
    pub attach: bool,
    /// In a type with a match step: ignore the state and the step fields of rows without
    /// `revision`, and let a party's row take that step. In any type, a row without a state keeps
    /// that of its record. A new one gets the first state, if there is only one.
    #[serde(default, skip_serializing_if = "is_false")]
    pub matching: bool,
    /// Fill these computed fields of each row. The client must put the `computed` of the answer
    /// into its edit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub compute: Option<Compute>,
    /// Whether the caller's organisation wants to consent to the moves of these rows. By default it
    /// does, except as the payer in a step that leads away from payment, such as a dispute. A row
    /// that needs its consent gets that in any case.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub consent: Option<bool>,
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
    /// Whether the holders still lack the secret that hides this type's keys on the ledger. Submit
    /// one, and compare again. Until then, no row has `private`; or, if the request set `private`,
    /// the affected rows lack `private.keyed`.
    #[serde(default, skip_serializing_if = "is_false")]
    pub secret_missing: bool,
    /// The `needs` of that secret, if the caller's organisation can commit it without the other
    /// holders.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret_needs: Option<Policy>,
}

impl ComparedRows {
    /// Rows that lack no secret.
    pub fn new(height: Height, rows: Vec<ComparedRow>) -> Self {
        Self { height, rows, secret_missing: false, secret_needs: None }
    }
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ComparedRow {
    pub status: RowStatus,
    /// The name of its record; null if it has no proper key. Two rows with one name are a fault of
    /// the sheet.
    pub name: Option<String>,
    /// For `new`, unless suspicious keys are allowed: the plain form of `name`, if that differs, as
    /// `7` for `007`. Use it to find keys that look alike in different requests.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plain_name: Option<String>,
    /// For `changed`: the revision that an edit replaces.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub current: Option<Record>,
    /// How it differs from the record.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<FieldChange>,
    /// For `changed`: the fields in which the row only spells the record's amounts or times
    /// differently. The edit must keep the values of `current` there.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub kept: Vec<String>,
    /// For `new` and `changed`: the signers, besides the caller, whose signatures would help to
    /// commit the row. Rows with equal `needs` are for the same parties.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub needs: Vec<NeededSigner>,
    /// The people who must still sign the row, in words: `a submitter of Retailer`. Unless this is
    /// empty, the row must be proposed. Peers are not listed, because they sign automatically.
    #[serde(default)]
    pub waits_for: String,
    /// For `new` and `changed`: the records of the same type that this row refers to, and that do
    /// not exist yet. The sheet must create them, so each must be the `name` of one of its rows.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub awaits: Vec<String>,
    /// The records of the same type that this row refers to and that do not exist yet, but whose
    /// keys other organisations use. If the sheet creates one, commit it before this row, or with
    /// it. Otherwise, the reference means the other organisation's record.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub follows: Vec<String>,
    /// For `refused`: why.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refusal: Option<Objection>,
    /// With `holders` or `private`, for `new` and `changed`: what the operation `private` must have
    /// for this row.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub private: Option<PrivateFields>,
    /// In a type with moves, for `new` and `changed`: what the edit must have as `consent`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub consent: Option<Box<EditConsent>>,
    /// What the edit would post or reserve.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub transfers: Vec<Transfer>,
    /// The accounts that it would change.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub funds: Vec<Funds>,
    /// Why it would fail unless another row funds it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shortfall: Option<Objection>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub matching: Option<Matching>,
    /// With `compute`: the values, new or kept, of the computed fields that the row leaves open.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub computed: Vec<ComputedValue>,
    /// Why a public row should not be published unasked. The kind is `held-privately` if the
    /// caller's organisation signed a private record or proposal with its key; without `insist`,
    /// that also refuses the row. It is `may-be-private` if the organisation has received one, if
    /// this node cannot tell, or if the type has `requires_public_only`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disclosure: Option<Objection>,
}

impl ComparedRow {
    pub fn with_disclosure(self, disclosure: Option<Objection>) -> Self {
        Self { disclosure, ..self }
    }

    pub fn computed(&self) -> &[ComputedValue] {
        &self.computed[..]
    }

    pub fn with_computed(self, computed: Vec<ComputedValue>) -> Self {
        Self { computed, ..self }
    }
}

/// `new`: there is no such record. `changed`: the record differs. `refused`: the row cannot be
/// loaded. The others are passed over. `unchanged`: the record has this content. `outdated`: the
/// row is as it was exported, and the record has changed since. `cancelled`: the record had this
/// content when it was cancelled.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "lowercase")]
#[schemars(inline)]
pub enum RowStatus {
    #[default]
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

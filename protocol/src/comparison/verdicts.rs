//! Puts the verdict on a row into the form of the API, for the other modules of the comparison.
//!
//! An answer begins as [`open_row`], [`skipped_row`] or [`refused_row`]. For a type with a key,
//! [`with_moves`] and [`with_record`] complete it.

use crate::{
    advice::{PrivateRevision, ViewedRecord},
    detail::ErrorDetail,
    keyed::{Comparison, EditRefusal, Preview, RecordId},
    private::PrivateRefused,
    rows::{ComparedRow, NeededSigner, Objection, PrivateFields, Record, RowStatus},
};

/// Who must sign a row besides the caller, and its fields if it is private.
#[derive(Clone, Default)]
pub(super) struct Signers {
    pub needs: Vec<NeededSigner>,
    /// The people who must sign, in words. Empty if there are none.
    pub waits_for: String,
    pub private: Option<PrivateFields>,
}

/// Returns the answer for a new or changed row, or its refusal if it cannot be signed.
pub(super) fn open_row(status: RowStatus, signers: Result<Signers, Objection>) -> ComparedRow {
    match signers {
        Ok(Signers { needs, waits_for, private }) => {
            ComparedRow { status, needs, waits_for, private, ..ComparedRow::default() }
        }
        Err(objection) => refused_row(objection),
    }
}

/// Returns the answer for a row that needs no edit.
pub(super) fn skipped_row(status: RowStatus) -> ComparedRow {
    ComparedRow { status, ..ComparedRow::default() }
}

pub(super) fn refused_row(objection: Objection) -> ComparedRow {
    ComparedRow { status: RowStatus::Refused, refusal: Some(objection), ..ComparedRow::default() }
}

/// Adds what a row would move. A shortfall does not refuse it, because another row may fund it.
pub(super) fn with_moves(row: ComparedRow, preview: Preview) -> ComparedRow {
    let shortfall = preview.shortfall().map(|refusal| edit_objection(&refusal));

    ComparedRow {
        consent: preview.consent,
        transfers: preview.transfers,
        funds: preview.funds,
        shortfall,
        ..row
    }
}

/// Adds which record a row means, how the two differ, and which missing records the row names. Only
/// a changed row gets the record itself, which the client needs for its edit.
pub(super) fn with_record(
    mut row: ComparedRow,
    comparison: Comparison,
    private: Option<PrivateRevision>,
) -> ComparedRow {
    row.name = comparison.id.as_ref().map(RecordId::name);
    row.changes = comparison.changes;
    row.kept = comparison.kept;
    row.awaits = comparison.awaits.iter().map(RecordId::name).collect();
    row.follows = comparison.follows.iter().map(RecordId::name).collect();

    if row.status == RowStatus::Changed
        && let Some(id) = comparison.id
        && let Some(revision) = comparison.current
    {
        row.current = Some(Record::from(ViewedRecord { id, revision, private }));
    }

    row
}

pub(super) fn objection(kind: &str, detail: &impl ToString, errors: Vec<ErrorDetail>) -> Objection {
    Objection { kind: kind.into(), detail: detail.to_string(), errors }
}

pub(super) fn edit_objection(refusal: &EditRefusal) -> Objection {
    objection(refusal.kind(), refusal, refusal.details())
}

pub(super) fn private_objection(refusal: PrivateRefused) -> Objection {
    match &refusal {
        PrivateRefused::Edit(cause) => objection(cause.kind(), cause, cause.details()),
        PrivateRefused::Ambiguous(_) => objection("ambiguous-key", &refusal, refusal.details()),
        _ => objection(refusal.kind(), &refusal, refusal.details()),
    }
}

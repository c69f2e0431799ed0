//! Puts the verdict on a row into the form of the API.

use super::new_keys::NewKeys;
use crate::{
    advice::{PrivateRevision, ViewedRecord},
    detail::ErrorDetail,
    keyed::{Comparison, Demand, Preview, RecordId, Verdict},
    private::PrivateRefused,
    rows::{ComparedRow, NeededSigner, Objection, PrivateFields, Record, RowStatus},
};

/// Who must sign a row besides the caller, and its fields if it is private.
#[derive(Clone, Default)]
pub(super) struct Signers {
    pub needs: Vec<NeededSigner>,
    pub waits_for: String,
    pub private: Option<PrivateFields>,
}

/// That, or why the row is refused.
pub(super) type Signing = Result<Signers, Objection>;

pub(super) fn shown(
    Comparison { id, current, changes, kept, verdict, awaits, follows, .. }: Comparison,
    private: Option<PrivateRevision>,
    new_keys: Option<&NewKeys>,
    sign: impl FnOnce(&[Demand]) -> Signing,
) -> ComparedRow {
    let passed = |status| row_of(status, Ok(Signers::default()));
    let row = match verdict {
        Verdict::New(demands) => row_of(RowStatus::New, sign(&demands)),
        Verdict::Changed(demands) => row_of(RowStatus::Changed, sign(&demands)),
        Verdict::Unchanged => passed(RowStatus::Unchanged),
        Verdict::Outdated => passed(RowStatus::Outdated),
        Verdict::Cancelled => passed(RowStatus::Cancelled),
        Verdict::Refused(error) => refused(objection(error.kind(), &error, error.details())),
    };
    let plain_name = new_keys
        .filter(|_| row.status == RowStatus::New)
        .and_then(|keys| keys.plain_name(id.as_ref()?));
    let name = id.as_ref().map(RecordId::name);
    let [awaits, follows] = [awaits, follows].map(|ids| ids.iter().map(RecordId::name).collect());
    let current = id.zip(current).filter(|_| row.status == RowStatus::Changed);
    ComparedRow {
        name,
        plain_name,
        current: current.map(|(id, revision)| Record::from(ViewedRecord { id, revision, private })),
        changes,
        kept,
        awaits,
        follows,
        ..row
    }
}

pub(super) fn with_moves(row: ComparedRow, preview: Preview) -> ComparedRow {
    let shortfall =
        preview.shortfall().map(|short| objection(short.kind(), &short, short.details()));
    ComparedRow {
        consent: preview.consent,
        transfers: preview.transfers,
        funds: preview.funds,
        shortfall,
        ..row
    }
}

pub(super) fn row_of(status: RowStatus, signing: Signing) -> ComparedRow {
    let (status, Signers { needs, waits_for, private }, refusal) = match signing {
        Ok(signing) => (status, signing, None),
        Err(objection) => (RowStatus::Refused, Signers::default(), Some(objection)),
    };
    ComparedRow { status, needs, waits_for, refusal, private, ..ComparedRow::default() }
}

pub(super) fn objection(kind: &str, detail: &impl ToString, errors: Vec<ErrorDetail>) -> Objection {
    Objection { kind: kind.into(), detail: detail.to_string(), errors }
}

pub(super) fn refused(objection: Objection) -> ComparedRow {
    row_of(RowStatus::Refused, Err(objection))
}

pub(super) fn private_objection(refused: PrivateRefused) -> Objection {
    match &refused {
        PrivateRefused::Edit(edit) => objection(edit.kind(), edit, edit.details()),
        PrivateRefused::Ambiguous(_) => objection("ambiguous-key", &refused, refused.details()),
        _ => objection(refused.kind(), &refused, refused.details()),
    }
}

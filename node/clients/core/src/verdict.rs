//! What a verdict says about the edit of its row.

use minidlt_rules::{
    advice::Matching,
    api::rows::{ComparedRow, Objection, RowStatus},
};

pub(crate) fn takes_step(matching: Option<Matching>) -> bool {
    matches!(matching, Some(Matching::Match | Matching::Break))
}

pub(crate) fn consented_version(verdict: &ComparedRow) -> Option<u64> {
    verdict.consent.as_ref().map(|consent| consent.after.terms)
}

/// The revision that a row would replace: 0 for a new one, and `None` if there is nothing to do.
pub(crate) fn replaced(verdict: &ComparedRow) -> Option<u64> {
    let is_open = matches!(verdict.status, RowStatus::New | RowStatus::Changed);
    is_open.then(|| verdict.current.as_ref().map_or(0, |current| current.revision))
}

/// Returns the verdict on a row that the client refuses itself.
pub(crate) fn refused(name: Option<String>, refusal: Objection) -> ComparedRow {
    ComparedRow {
        status: RowStatus::Refused,
        name,
        refusal: Some(refusal),
        ..ComparedRow::default()
    }
}

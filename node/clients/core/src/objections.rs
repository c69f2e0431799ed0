//! Says why a single row may not be signed: its node refuses it, or it would do more than its user
//! has stated.

use minidlt_rules::{
    advice::Matching,
    api::rows::{ComparedRow, RowStatus},
};

use crate::{
    consent::adds_consent,
    derived::DerivedChange,
    error::Reason,
    removal::objection_to_removal,
    review::edit_digest,
    sheet::{Amend, InputRow, Sheet, waits_for_party},
    terms::UnstatedTerms,
    verdict::takes_step,
};

/// Why a row cannot be loaded, whatever the other rows are.
pub(crate) fn objection(
    sheet: &Sheet,
    row: &InputRow,
    verdict: &ComparedRow,
    derived: Option<&DerivedChange<'_>>,
) -> Option<Reason> {
    let options = &sheet.options;
    let may_amend = options.amend == Amend::All
        || (options.amend == Amend::Named && row.given.revision.is_some());
    let is_report = verdict.matching == Some(Matching::Match)
        || waits_for_party(verdict.matching, &verdict.waits_for);
    match verdict.status {
        RowStatus::Refused => Some(Reason::Refused(verdict.refusal.clone().unwrap_or_default())),
        _ if verdict.name.is_none() => Some(Reason::NoKey {}),
        RowStatus::Changed if !may_amend && !is_report => Some(Reason::Differs {}),
        _ => objection_to_change(sheet, row, verdict, derived?),
    }
}

/// Why the change of a row would do more than its user has stated, or cannot be signed.
fn objection_to_change(
    sheet: &Sheet,
    row: &InputRow,
    verdict: &ComparedRow,
    derived: &DerivedChange<'_>,
) -> Option<Reason> {
    let options = &sheet.options;
    let edit = &derived.change.edit;

    let reviewed_edit = row.target.as_ref().and_then(|target| target.reviewed_edit);
    if reviewed_edit.is_some_and(|reviewed| reviewed != edit_digest(edit)) {
        let detail =
            "it would get other values or another version than in the review; check it again";
        return Some(Reason::refused("stale-revision", detail));
    }

    let rules = sheet.rules_for(verdict.current.as_ref());
    let own = options.organisation.as_ref();
    if let Some(reason) = objection_to_removal(rules, &options.rules, &derived.change, own) {
        return Some(reason);
    }

    if takes_step(verdict.matching)
        && !options.consent
        && let Some(reason) = UnstatedTerms::of(sheet, row, verdict, derived).objection()
    {
        return Some(reason);
    }

    // Whoever states one amount of a record takes it for all that it pays.
    if !options.consent
        && !takes_step(verdict.matching)
        && let Some(own) = &options.organisation
        && adds_consent(own, edit)
        && row.given.revision.is_none()
        && let Some(reason) =
            UnstatedTerms::of_amounts(sheet, row, verdict, derived, own).objection()
    {
        return Some(reason);
    }

    if options.is_alone && !verdict.waits_for.is_empty() {
        let who = &verdict.waits_for;
        let detail = format!(
            "it needs {who}; have them take the step if they need nobody else, or propose it with \
             minidlt record set TYPE KEY FIELD=STATE --propose"
        );
        return Some(Reason::refused("policy-not-met", detail));
    }

    objection_of_guard(sheet, row, verdict, derived)
}

fn objection_of_guard(
    sheet: &Sheet,
    row: &InputRow,
    verdict: &ComparedRow,
    derived: &DerivedChange<'_>,
) -> Option<Reason> {
    let edit = &derived.change.edit;
    let guard = sheet.options.consent_guard.as_ref().filter(|guard| guard.concerns(edit))?;

    let author = edit.owner.as_ref().or(sheet.options.organisation.as_ref())?;
    let moves = match derived.moves(author) {
        Ok(moves) => moves,
        Err(refusal) => return Some(Reason::refused(refusal.kind(), refusal)),
    };

    // Only the rows of a run have targets. The others are the user's own.
    let is_named = row.target.as_ref().is_none_or(|target| target.is_named);
    let reason = match &verdict.current {
        Some(record) => guard.objection(edit, moves, record, is_named),
        None => guard.objection_to_edit(edit, moves, None),
    }?;

    if guard.accepts_stated_terms() && UnstatedTerms::of(sheet, row, verdict, derived).is_empty() {
        return None;
    }
    Some(reason)
}

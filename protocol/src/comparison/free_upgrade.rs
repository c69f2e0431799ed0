//! A row that raises an amount needs the current version of its type. Its record is upgraded in
//! the same edit if that changes neither what it pays, nor who signs or gets it.

use std::slice;

use super::request::Request;
use crate::keyed::{self, EditVersions, RowOutcome, TypeVersion, Verdict};

pub(super) fn needs_upgrade(outcome: &RowOutcome) -> bool {
    let Verdict::Refused(refusal) = &outcome.comparison.verdict else { return false };
    refusal.details().iter().any(|error| error.code == "needs-upgrade")
}

/// `refused` is the outcome of a row under its record's version, and `upgrade` that under the
/// current one.
pub(super) fn is_free_upgrade(
    refused: &RowOutcome,
    upgrade: &RowOutcome,
    request: &Request<'_>,
) -> bool {
    let Verdict::Changed(demands) = &upgrade.comparison.verdict else { return false };
    let Some(amendment) = &refused.edit else { return false };
    let Some(edit) = &upgrade.edit else { return false };
    let Ok(EditVersions { before: old, after: new, .. }) = EditVersions::of(edit, request.registry)
    else {
        return false;
    };

    // The new version may compute other values.
    if edit.content != amendment.content {
        return false;
    }
    if !has_same_future(old, new) {
        return false;
    }

    let author = &request.caller.organisation;
    let Ok(usual) =
        keyed::demands(amendment, old.record_type, old.rules, author, request.registry.rules)
    else {
        return false;
    };
    demands.iter().all(|demand| {
        usual.iter().any(|known| known.policy == demand.policy)
            || demand.is_met(slice::from_ref(request.caller), request.registry)
    })
}

/// Returns whether the record pays the same, and the same organisations get it, and can later
/// settle, change or cancel it. The user has not asked for an upgrade, and must give up nothing.
fn has_same_future(old: TypeVersion<'_>, new: TypeVersion<'_>) -> bool {
    let holders = |version: TypeVersion<'_>| version.rules.private.clone().map(|it| it.holders);

    holders(old) == holders(new)
        && old.rules.moves == new.rules.moves
        && old.rules.fixed == new.rules.fixed
        && old.rules.amend == new.rules.amend
        && old.rules.cancel == new.rules.cancel
        && old.record_type.policy == new.record_type.policy
        && old.record_type.has_steps_of(new.record_type)
}

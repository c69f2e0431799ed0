//! A row that raises an amount, or has a new field, needs the current version of its type. Its
//! record is upgraded in the same edit if that changes neither what it pays, nor who signs or gets
//! it.

use std::slice;

use super::request::Request;
use crate::{
    keyed::{self, Edit, EditVersions, RowOutcome, TypeVersion, Verdict},
    registry::Registry,
    types::Name,
};

pub(super) fn needs_upgrade(outcome: &RowOutcome) -> bool {
    let Verdict::Refused(refusal) = &outcome.comparison.verdict else { return false };
    let raises_amount = refusal.details().iter().any(|error| error.code == "needs-upgrade");
    raises_amount || refusal.kind() == "record-does-not-fit"
}

/// `refused` is the outcome of a row under its record's version, and `upgrade` that under the
/// current one. `holders` are those of the record, if it is private.
pub(super) fn is_free_upgrade(
    refused: &RowOutcome,
    upgrade: &RowOutcome,
    holders: &[Name],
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
    if !has_same_future(old, new, request.registry) {
        return false;
    }
    if adds_holder(edit, new, holders, request.registry) {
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

/// Returns whether the record pays the same, and can later be settled, changed or cancelled in the
/// same ways. The user has not asked for an upgrade, and must give up nothing.
fn has_same_future(old: TypeVersion<'_>, new: TypeVersion<'_>, registry: &Registry) -> bool {
    if !old.record_type.differs_only_outside_steps(new.record_type) {
        return false;
    }

    // A type also gets a new version when one that it reads has changed.
    old.record_type.pinned_references(registry.rules).all(|(_, target)| {
        let pinned =
            |reader: TypeVersion<'_>| registry.pinned_version(reader.name, reader.number(), target);
        pinned(old) == pinned(new)
    })
}

/// An upgrade gives a record to the holders that were accepted after its creation.
fn adds_holder(edit: &Edit, new: TypeVersion<'_>, holders: &[Name], registry: &Registry) -> bool {
    let Some(privacy) = &new.rules.private else { return false };
    let Some(content) = &edit.content else { return false };

    let named = privacy.named(&content.to_json().unwrap_or_default(), holders, registry);
    named.iter().any(|organisation| !holders.contains(organisation))
}

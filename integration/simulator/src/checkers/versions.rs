//! Promises 2 and 3 rest on the versions of types: a change makes one when it must, and then stops
//! only new business.

use minidlt_protocol::rows::Objection;

use super::one_meaning::edited;
use crate::{
    coverage::{give_up, judge},
    history::{Action, Request},
    model::{Commit, Model, Record},
    violation::{Promise, Violation},
    world::World,
};

const REFUSALS: &str = "refusals by version";

/// A type gets a new version exactly when its terms change, or those of a type that its checks
/// read.
pub fn check_numbers(world: &World, model: &Model) -> Option<Violation> {
    world.network.chain.registry.record_types.iter().find_map(|(name, found)| {
        let expected = model.definitions.types.get(name.as_str())?.version;
        let detail = || format!("{name} has version {} instead of {expected}", found.terms);
        (found.terms != expected)
            .then(|| Promise::Consent.violation("a type has the wrong version", detail()))
    })
}

/// A step that may still link a record of a type relies on being able to create one that it can
/// read.
pub fn check_awaited_type(name: &str, commit: &Commit, model: &Model) -> Option<Violation> {
    let definitions = &commit.origin.definitions;
    let before = definitions.types.get(name)?;
    let after = model.definitions.types.get(name)?;
    let is_closed = (after.is_suspended() && !before.is_suspended())
        || (after.keyed.private.is_some() && before.keyed.private.is_none());
    let is_awaited =
        definitions.versions(name).any(|kept| definitions.is_awaited(name, kept.version));
    (is_closed && is_awaited)
        .then(|| Promise::NoVeto.violation("a majority stops the target of a later link", name))
}

/// Validators see the version of each revision, so this holds even if all its holders are
/// dishonest.
pub fn check_upgrade(record: &Record) -> Option<Violation> {
    let revision = record.current();
    let current = revision.origin.definitions.types[&record.name.record_type].version;
    (record.last_transition().is_upgrade() && revision.version != current)
        .then(|| Promise::Consent.violation("a record changes to a replaced version", &record.name))
}

/// A suspension or a newer version stops an honest edit only if that counts as new, and no later
/// link awaits it.
pub fn check_refusal(
    action: &Action,
    refusal: &Objection,
    world: &World,
    model: &Model,
) -> Option<Violation> {
    let is_about_version =
        |code: &str| matches!(code, "needs-upgrade" | "stale-terms" | "other-version");
    if refusal.kind != "record-type-suspended"
        && !refusal.errors.iter().any(|error| is_about_version(&error.code))
    {
        return None;
    }
    let Action::Submit(transaction) = action else { return None };
    let rows = match &transaction.request {
        Request::Edit { rows, forgeries } if forgeries.is_empty() => rows.as_slice(),
        Request::Upgrade(rows) => rows,
        Request::CreateUnder { row, .. } => std::slice::from_ref(row),
        _ => return None,
    };
    let author = transaction.author.organisation;
    let has_contents = world.network.node_of(&author.name()).ok()?.vault.lacking().is_empty();
    for row in rows {
        let record = edited(row, transaction, model)?;
        if record.last_transition().check_admission().is_err() {
            judge(REFUSALS);
            return None;
        }

        // An edit of a record that its author cannot find is taken for a new one.
        let is_found = |stored: &Record| {
            let has_key = stored.current().content.text("/id") == Some(&row.record.key);
            stored.tag.is_none() || (has_key && has_contents && stored.holders().contains(&author))
        };
        let stored = model.record_for(&row.record, author);
        if model.namesakes(&row.record).next().is_some() && !stored.is_some_and(is_found) {
            give_up(REFUSALS, "the author cannot find the record");
            return None;
        }
    }
    Some(
        Promise::NoVeto
            .violation("a change of a type stops more than new business", &refusal.detail),
    )
}

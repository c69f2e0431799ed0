//! A run signs for the records that its user has selected, and for no namesake of them.

use std::collections::BTreeSet;

use minidlt_sandbox::{Error, Result};

use super::{
    choice::{Choice, Meant},
    command::{Command, SignedRevision},
};
use crate::{
    coverage::{give_up, judge},
    history::Review,
    model::Model,
    violation::{Promise, Violation},
    world::World,
};

const MEANT_RECORD: &str = "intent: the meant record";
const FILTERS: &str = "intent: runs over a filter";
const REVIEWS: &str = "intent: reviews";

/// The kinds of refusal by which a client says that a key fits several records.
const AMBIGUITIES: [&str; 2] = ["ambiguous-key", "bad-record-key"];

pub fn check_revision(
    command: &Command,
    revision: &SignedRevision<'_>,
    model: &Model,
) -> Option<Violation> {
    let Choice { query, meant, reviewed, .. } = command.choice.as_ref()?;
    let record = revision.record;

    if !revision.before.is_some_and(|before| query.fits(record, before)) {
        return revision.violation("a run signs for a record that it does not select");
    }
    if let Some(reviewed) = reviewed {
        judge(REVIEWS);
        if reviewed.get(&revision.position) != Some(&revision.index) {
            return revision.violation("a run signs a revision that was not reviewed");
        }
        return None;
    }
    if !query.means_single_records() {
        return None;
    }

    match meant {
        Some(Meant::Record(position)) if model.records[*position].name.key == record.name.key => {
            judge(MEANT_RECORD);

            // An owner that replaces a cancelled record could as well have amended it.
            let meant = &model.records[*position];
            let is_replacement = !meant.is_open() && meant.owner == record.owner;
            if *position != revision.position && !is_replacement {
                return revision.violation("a run signs for a namesake of the meant record");
            }
        }
        Some(Meant::Unknowable(reason)) => give_up(MEANT_RECORD, reason),
        _ => {}
    }
    None
}

/// Runs when the command has ended.
pub fn check_outcome(
    command: &Command,
    result: &Result<()>,
    world: &World,
    model: &Model,
) -> Option<Violation> {
    let query = &command.choice.as_ref()?.query;
    let log = &world.last_client;

    let is_trial = matches!(query.selection.review, Some(Review::Save(_)));
    if is_trial && !(log.sent.is_empty() && log.signed.is_empty()) {
        return Some(Promise::Intent.violation("a review signs something", &command.action));
    }
    if query.means_single_records() && !matches!(query.selection.review, Some(Review::Use(_))) {
        return check_one_record_per_key(command, world, model);
    }

    judge(FILTERS);
    if has_forged_duplicate(model) {
        give_up(FILTERS, "one owner has forged a second record with the same key and holders");
        return None;
    }

    let summary = "a namesake stops a run over a filter";
    if let Err(Error::Refusal(objection)) = result
        && AMBIGUITIES.contains(&objection.kind.as_str())
    {
        return Some(Promise::Intent.violation(summary, &objection.detail));
    }

    let mut errors = log.report.as_ref()?["errors"].as_array()?.iter();
    let error = errors.find(|error| AMBIGUITIES.iter().any(|kind| error["kind"] == *kind))?;
    Some(Promise::Intent.violation(summary, &error["detail"]))
}

/// No row can tell such records apart. They exist only if each holder that endorsed them is dishonest.
fn has_forged_duplicate(model: &Model) -> bool {
    // A name means a purged record only if there is no other.
    let mut seen = BTreeSet::new();
    for record in model.records.iter().filter(|record| !record.is_purged()) {
        // A changed key may be that of another record.
        if record.current().content.text("/id") != Some(&record.name.key) {
            return true;
        }

        // A record is found among its first holders, too.
        let holder_lists = BTreeSet::from([record.holders(), record.first_holders().to_vec()]);
        for holders in holder_lists {
            if !seen.insert((&record.name, record.owner, holders)) {
                return true;
            }
        }
    }
    false
}

/// Whichever record the user has meant, one key cannot stand for two.
fn check_one_record_per_key(command: &Command, world: &World, model: &Model) -> Option<Violation> {
    let mut keys = BTreeSet::new();
    for revision in command.committed_revisions(world, model) {
        if !keys.insert(&revision.record.name.key) {
            return revision.violation("one key selects several records");
        }
    }
    None
}

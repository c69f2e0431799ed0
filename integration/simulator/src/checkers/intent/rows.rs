//! A row agrees only to the terms that it states, and an old row undoes no correction.

use super::command::{Command, SignedRevision, has_signed};
use crate::{
    history::{Action, Load},
    model::{Fields, Revision},
    violation::Violation,
};

pub fn check(command: &Command, revision: &SignedRevision<'_>) -> Option<Violation> {
    let Action::Load(load) = &command.action else { return None };
    let before = revision.before?;
    let row = row_of(load, revision)?;

    let is_match = revision.transition().step().is_some_and(|step| step.is_match);
    let agrees = is_match || (revision.is_remark() && revision.binds_payer(command.own));
    if agrees && !command.flags.consent && has_unstated_term(command, row, revision) {
        return revision.violation("a row agrees to terms that it does not state");
    }

    // In a match step, a party reports its own terms, whatever the other one had before.
    if is_match || command.flags.force {
        return None;
    }

    let left_open = open_fields(row, revision);
    let has_same_terms = |old: &Revision| {
        let differences = old.content.differences(&revision.after.content);
        differences.iter().all(|field| left_open.contains(field))
    };
    let mut known = revision.earlier().filter(|old| {
        old.origin.sequence < command.began
            && old.private.as_ref().is_none_or(|custody| custody.holders.contains(&command.own))
    });
    if !left_open.is_empty() && !has_same_terms(before) && known.any(has_same_terms) {
        return revision.violation("an old row restores the terms of an earlier revision");
    }
    None
}

fn row_of<'a>(load: &'a Load, revision: &SignedRevision<'_>) -> Option<&'a Fields> {
    let name = &revision.record.name;
    load.rows.iter().find(|row| {
        let owner = row.party("/_owner").unwrap_or(load.author.organisation);
        row.text("/id") == Some(&name.key) && name.owner.is_none_or(|named| named == owner)
    })
}

fn states(row: &Fields, field: &str) -> bool {
    row.0.get(field).is_some_and(|value| !value.is_null())
}

/// Whether the revision has a term that the row lacks, and that only others have signed.
fn has_unstated_term(command: &Command, row: &Fields, revision: &SignedRevision<'_>) -> bool {
    revision.terms().term_fields().into_iter().any(|field| {
        let Some(value) = revision.after.content.0.get(field) else { return false };
        let is_own = |old: &Revision| {
            old.content.0.get(field) == Some(value) && has_signed(command.own, old)
        };
        !states(row, field) && !revision.earlier().any(is_own)
    })
}

/// Returns the fields that a row without a state leaves to its record: the state, and what steps
/// fill in.
fn open_fields<'a>(row: &Fields, revision: &SignedRevision<'a>) -> Vec<&'a str> {
    let terms = revision.terms();
    if terms.keyed.states.is_none() || states(row, "status") {
        return vec![];
    }

    let of_steps = terms.steps().iter().flat_map(|step| &step.fields).map(String::as_str);
    of_steps.filter(|field| !states(row, field)).chain(["status"]).collect()
}

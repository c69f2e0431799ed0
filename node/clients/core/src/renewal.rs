//! Decides whether an organisation's consent to a record also covers its upgrade.
//!
//! Whoever asks for an upgrade accepts the new version, and the values that it sets. But another
//! party may have put values into the record that meant nothing when the organisation agreed.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_core::{content::Content, decimal::Decimal, types::Name};
use minidlt_rules::{
    advice::is_blank,
    books::Moves,
    keyed::Edit,
    registry::{Move, Phase, organisation_of},
};
use serde_json::Value;

use crate::{catalog::EditMoves, states::later_states};

/// Returns whether the record could still reserve or post its moves before the upgrade. If not, a
/// consent to it was no agreement to pay.
pub(crate) fn could_move(edit: &Edit, moves: &EditMoves<'_>) -> bool {
    let Some(states) = &moves.earlier_rules.states else { return true };
    let later = later_states(moves.earlier_rules, edit);
    moves.before.phase != Phase::Idle
        || later.iter().any(|state| states.phase(state) != Phase::Idle)
}

/// Returns whether an organisation has signed all values of a record. Others can add to its own
/// record only by a step.
pub(crate) fn is_work_of(organisation: &Name, edit: &Edit, moves: &EditMoves<'_>) -> bool {
    let Some(before) = edit.before.as_ref().and_then(|content| content.in_place().ok()) else {
        return false;
    };

    let mut step_fields = moves.earlier_rules.steps().flat_map(|step| &step.fields);
    edit.owner.as_ref() == Some(organisation)
        && step_fields.all(|field| before.at(field).is_empty())
}

/// Returns whether the new moves read only constants, the fields that the user has `set`, and values
/// that have always counted.
pub(crate) fn reads_only_known_values(
    edit: &Edit,
    moves: &EditMoves<'_>,
    set: &BTreeSet<String>,
) -> bool {
    let before = json(edit.before.as_ref());
    let Value::Object(after) = json(edit.content.as_ref()) else { return true };
    let old_moves = &moves.earlier_rules.moves;

    let is_known = |field: &String, value: &Value, stated: &Move| {
        // A formula may have computed it from anything.
        if before[field] != *value {
            return false;
        }
        if old_moves.contains(stated) {
            return true;
        }

        // A list or an object may have parts that no move has read.
        let is_single = !value.is_array() && !value.is_object();
        is_single && old_moves.iter().any(|old| old.when.is_none() && old.reads(field))
    };

    after.iter().all(|(field, value)| {
        let mut readers = moves.rules.moves.iter().filter(|stated| stated.reads(field));
        set.contains(field)
            || is_blank(value)
            || readers.all(|stated| is_known(field, value, stated))
    })
}

/// Returns whether an organisation would get less of some asset than before the upgrade.
pub(crate) fn lowers_receipts(moves: &EditMoves<'_>, organisation: &Name) -> bool {
    let after = receipts(&moves.after, organisation);
    let before = receipts(&moves.before, organisation);
    before.iter().any(|(asset, amount)| after.get(asset).is_none_or(|left| left < amount))
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Asset<'a> {
    book: &'a Name,
    name: &'a str,
}

fn receipts<'a>(moves: &'a Moves, organisation: &Name) -> BTreeMap<Asset<'a>, Decimal> {
    let mut sums = BTreeMap::<_, Decimal>::new();
    for transfer in &moves.transfers {
        if transfer.to.as_deref().and_then(organisation_of).as_ref() != Some(organisation) {
            continue;
        }

        let sum = sums.entry(Asset { book: &transfer.book, name: &transfer.asset }).or_default();
        *sum = sum.checked_add(transfer.amount).unwrap_or(*sum);
    }
    sums
}

fn json(content: Option<&Content>) -> Value {
    content.and_then(|content| content.to_json().ok()).unwrap_or_default()
}

//! What a holder checks before it endorses the purge of a record with moves.

use super::table::{NOT_CURRENT, Scope, Standing, TagTable};
use crate::{
    books::Moves,
    keyed::{Edit, Moment},
    private::{PrivateRecord, PrivateRefused},
    registry::{KeyRules, Phase, Registry},
};
use minidlt_core::{decimal::Decimal, private::PrivateContent, types::Name};
use minidlt_state::{StateError, StateReader};

/// Nothing could release a reservation or lift a control afterwards. `private` is the named
/// revision, with its `content`.
pub fn check_purge(
    private: &PrivateRecord,
    content: Option<&PrivateContent>,
    reader: &(impl StateReader + ?Sized),
    registry: &Registry,
) -> Result<Result<(), PrivateRefused>, StateError> {
    let kept = Scope::of(private).zip(private.keyed).filter(|_| private.keeper(registry).is_some());
    let Some((scope, keyed)) = kept else { return Ok(Ok(())) };
    let last = TagTable::at(reader, Moment::LATEST).last(&scope, keyed.tag())?;
    let rules = private.definition(registry).and_then(|version| version.keyed.as_ref());
    let phase = rules
        .zip(content)
        .and_then(|(rules, content)| Moves::phase_of(rules, &content.record).ok());
    let has_control = rules
        .zip(content)
        .is_some_and(|(rules, content)| has_control(&scope.record_type, rules, content));
    Ok(match (last.map(|last| (last.revision, last.standing)), phase) {
        (Some((_, Standing::Purged)), _) => Ok(()),
        (Some((revision, _)), _) if revision != keyed.revision() => {
            Err(PrivateRefused::Custody(NOT_CURRENT))
        }
        (Some((_, Standing::Active)), Some(Phase::Posted)) if has_control => Err(
            PrivateRefused::Custody("the record sets a credit limit or a freeze; cancel it first"),
        ),
        (Some((_, Standing::Cancelled)), _) | (_, Some(Phase::Idle | Phase::Posted)) => Ok(()),
        (_, Some(Phase::Pending)) => {
            Err(PrivateRefused::Custody("the record reserves an amount; settle or cancel it first"))
        }
        // Any holder that has the record refuses. If none has, a restatement releases what it
        // reserves.
        (_, None) if content.is_none() => Ok(()),
        (_, None) => Err(PrivateRefused::NotHere),
    })
}

fn has_control(name: &Name, rules: &KeyRules, content: &PrivateContent) -> bool {
    let controls: Vec<_> =
        rules.moves.iter().filter(|stated| stated.control.is_some()).cloned().collect();
    // No control depends on the record's owner.
    let edit = Edit::create(name.clone(), content.record.clone());
    let moves = Moves::of_edit(
        &KeyRules { moves: controls, ..rules.clone() },
        &edit,
        &content.author.organisation,
    );
    moves.is_ok_and(|[_, moves]| {
        moves.transfers.iter().any(|control| control.amount > Decimal::ZERO)
    })
}

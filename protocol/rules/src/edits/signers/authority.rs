//! Decides what a book's authority must sign, and what it may sign in place of others. Both are
//! part of what an edit's moves demand. `protocol/docs/authority.md` has the rules.

use super::approval::Approval;
use crate::{
    books::Transfer,
    edits::{demand::Demand, derivation::Derivation},
    keyed::EditRefusal,
    registry::{Phase, Policy, Registry},
};
use minidlt_core::{decimal::Decimal, types::Name};

/// The reason of every demand for an authority begins with this text.
const AUTHORITY: &str = "authority of book";

/// Demands the book's authority for each change of a limit, a freeze or a forced move. While one of
/// these is in effect, the authority also signs every other edit but an agreed step.
pub(super) fn add_authorities(
    approval: &mut Approval,
    derivation: &Derivation<'_>,
) -> Result<(), EditRefusal> {
    let [before, _] = derivation.moves()?;
    let changes = derivation.transfers()?;

    if before.phase != Phase::Idle && !derivation.is_agreed_step() {
        for transfer in &before.transfers {
            // A pending forced move reserves its amount, but a pending control does nothing.
            let is_in_effect = transfer.amount > Decimal::ZERO
                && (before.phase == Phase::Posted || transfer.forced);
            if is_in_effect && transfer.needs_authority() {
                add_authority(approval, &transfer.book, before.phase, derivation)?;
            }
        }
    }

    for change in changes {
        if change.needs_authority() {
            add_authority(approval, &change.book, before.phase, derivation)?;
        }
    }
    Ok(())
}

fn add_authority(
    approval: &mut Approval,
    book: &Name,
    old_phase: Phase,
    derivation: &Derivation<'_>,
) -> Result<(), EditRefusal> {
    let Derivation { edit, registry, .. } = *derivation;
    let authority = authority_of(book, registry).ok_or(EditRefusal::ConsentForm)?;

    // A removed authority must not keep the others' amounts reserved.
    let cancels_unposted = edit.content.is_none() && old_phase != Phase::Posted;
    if cancels_unposted && authority.needs_removed(registry) {
        return Ok(());
    }

    approval.demand(format!("{AUTHORITY} '{book}'"), authority.clone());
    Ok(())
}

/// Lets an authority that is the author of a cancellation sign in place of everybody but other
/// authorities. The record must reserve an amount in its book, or have only limits and freezes.
///
/// Otherwise an account's owner could hide a balance in a reservation, or keep a limit. The
/// authority can freeze any account, so requiring a freeze first would protect nobody.
pub(super) fn allow_cancellation(
    derivation: &Derivation<'_>,
    demands: &mut [Demand],
) -> Result<(), EditRefusal> {
    let Derivation { edit, author, registry, .. } = *derivation;
    if edit.content.is_some() {
        return Ok(());
    }
    let changes = derivation.transfers()?;
    if changes.iter().any(changes_posted_payment) {
        return Ok(());
    }

    let mut authorities: Vec<&Policy> = changes
        .iter()
        .filter_map(|change| authority_of(&change.book, registry))
        .filter(|authority| can_take_part(author, authority))
        .collect();
    authorities.dedup();
    if authorities.is_empty() {
        return Ok(());
    }

    for demand in demands {
        if !demand.rule.starts_with(AUTHORITY) {
            let alternatives = authorities.iter().copied().chain([&demand.policy]);
            demand.policy = Policy::Any { any: alternatives.cloned().collect() };
        }
    }
    Ok(())
}

fn authority_of<'a>(book: &Name, registry: &'a Registry) -> Option<&'a Policy> {
    registry.books.get(book).and_then(|it| it.authority.as_ref())
}

fn changes_posted_payment(change: &Transfer) -> bool {
    change.amount != Decimal::ZERO && change.control().is_none()
}

/// Returns whether a policy has a leaf that names this organisation, or none, as a majority does.
fn can_take_part(organisation: &Name, policy: &Policy) -> bool {
    policy.has_leaf(&|leaf| leaf.organisation().is_none_or(|name| name == organisation))
}

//! What a book's authority must sign, and what it can sign in place of others.

use super::approval::Approval;
use crate::{
    books::Transfer,
    edits::{demand::Demand, derivation::Derivation},
    keyed::EditRefusal,
    registry::{Phase, Policy},
};
use minidlt_core::decimal::Decimal;

const AUTHORITY: &str = "authority of book";

/// It signs each change of a limit, a freeze or a forced move. While these count, it also signs as
/// one who has consented.
pub(super) fn add(approval: &mut Approval, derivation: &Derivation<'_>) -> Result<(), EditRefusal> {
    let [before, _] = derivation.moves()?;
    let cancels_unposted = derivation.edit.content.is_none() && before.phase != Phase::Posted;
    let has_consented = before.phase != Phase::Idle && !derivation.is_agreed_step();
    let counts = |transfer: &&Transfer| {
        has_consented
            && transfer.amount > Decimal::ZERO
            && (before.phase == Phase::Posted || transfer.is_forced())
    };
    let concerned = before.transfers.iter().filter(counts).chain(derivation.transfers()?);
    for Transfer { book, .. } in concerned.filter(|transfer| transfer.needs_authority()) {
        let authority = derivation.registry.books.get(book).and_then(|book| book.authority());
        let authority = authority.ok_or(EditRefusal::ConsentForm)?;
        // A removed one must not keep the others' amounts reserved.
        if !(cancels_unposted && authority.needs_removed(derivation.registry)) {
            approval.ask(format!("{AUTHORITY} '{book}'"), authority.clone());
        }
    }
    Ok(())
}

/// As the author, it can cancel a record that reserves an amount in its book, or has only limits
/// and freezes. Otherwise an account's owner could hide a balance in a reservation, or keep a
/// limit. It can freeze any account, so to require a freeze first would protect nobody.
pub(super) fn allow_cancellation(
    derivation: &Derivation<'_>,
    demands: &mut [Demand],
) -> Result<(), EditRefusal> {
    let Derivation { edit, author, registry, .. } = *derivation;
    if edit.content.is_some() {
        return Ok(());
    }
    let changes = derivation.transfers()?;
    if changes.iter().any(|change| change.amount != Decimal::ZERO && change.control().is_none()) {
        return Ok(());
    }
    let names_author =
        |leaf: &Policy| leaf.organisation().is_none_or(|organisation| organisation == author);
    let authorities =
        changes.iter().filter_map(|change| registry.books.get(&change.book)?.authority());
    let mut authorities: Vec<_> =
        authorities.filter(|authority| authority.has_leaf(&names_author)).collect();
    authorities.dedup();
    for demand in demands
        .iter_mut()
        .filter(|demand| !authorities.is_empty() && !demand.rule.starts_with(AUTHORITY))
    {
        demand.policy = Policy::Any {
            any: authorities.iter().copied().chain([&demand.policy]).cloned().collect(),
        };
    }
    Ok(())
}

//! What value dates and an authority add to a holder's check of private moves.

use crate::{
    books::{ExtractSizes, Moves},
    edits::Derivation,
    keyed::EditRefusal,
    private::{PrivateRecord, PrivateRefused},
    registry::{Phase, Registry, organisation_of},
};
use minidlt_core::types::{Name, Timestamp};

/// A joining holder lacks the old content. But the moves of its own accounts are new, and so are
/// part of no agreed step.
pub(super) fn check_joining_dates(
    own: &Name,
    derivation: &Derivation<'_>,
    created: Timestamp,
) -> Result<(), EditRefusal> {
    if derivation.versions.after.rules.moves.iter().all(|stated| stated.date.is_none()) {
        return Ok(());
    }
    for transfer in derivation.transfers()? {
        if transfer
            .from
            .iter()
            .chain(&transfer.to)
            .any(|account| organisation_of(account).as_ref() == Some(own))
        {
            transfer.check_due(created)?;
            transfer.check_open(derivation.registry)?;
        }
    }
    Ok(())
}

/// Otherwise an owner could enlarge a reserving record by amendments, until no decision can hold
/// its cancellation.
pub(super) fn check_cancellable(
    private: &PrivateRecord,
    after: &Moves,
    registry: &Registry,
) -> Result<(), PrivateRefused> {
    if after.phase != Phase::Pending || !private.moves_book_with_authority(registry) {
        return Ok(());
    }
    let releases = Moves::default().since(after)?;
    if ExtractSizes::default().add(&releases) { Ok(()) } else { Err(PrivateRefused::ManyMoves) }
}

//! Which revisions with moves [name their endorsers](PrivateRecord::absentees) in `needs`, and
//! whom. Authors and holders work this out alike, without the state.

use std::collections::BTreeSet;

use super::needs::needs_with_peers;
use crate::{
    books::Transfer,
    edits::{Demand, Derivation},
    private::PrivateRecord,
    registry::Policy,
};
use minidlt_core::types::Name;

/// Whether the keeper writes it, and the record has only controls and forced moves, before and
/// after.
fn is_act_of_authority(private: &PrivateRecord, derivation: &Derivation<'_>) -> bool {
    private.may_be_act_of_authority(derivation.author, derivation.registry)
        && derivation.moves().is_ok_and(|both| {
            both.iter().flat_map(|moves| &moves.transfers).all(Transfer::needs_authority)
        })
}

/// Whether it changes no field, so that naming its endorsers would upgrade a legacy record. An
/// authority has none.
pub(crate) fn is_renewal(private: &PrivateRecord, derivation: &Derivation<'_>) -> bool {
    derivation.repeats_content() && !is_act_of_authority(private, derivation)
}

/// The `needs` of a revision, with its endorsers. `None` if it has only the usual form.
pub(crate) fn needs_with_endorsers(
    private: &PrivateRecord,
    derivation: &Derivation<'_>,
    demands: &[Demand],
) -> Option<Policy> {
    let Derivation { edit, author, registry, versions, .. } = *derivation;
    let keeper =
        registry.keeper_of(&edit.record_type).filter(|_| registry.rules.has_absent_holders())?;
    let is_act = is_act_of_authority(private, derivation);
    let keeps_version = edit.before.is_some() && private.terms() == versions.before.number();
    if private.changes_holders() || !(keeps_version || is_act) {
        return None;
    }
    let members: BTreeSet<_> =
        private.holders.iter().filter(|holder| registry.is_active(holder)).collect();
    let policies: Vec<_> = demands.iter().map(|demand| demand.policy.clone()).collect();
    let with_peers =
        |peers: &_| needs_with_peers(&policies, &private.holders, peers, author, registry);
    if is_renewal(private, derivation) {
        return with_peers(&members);
    }
    let changes_state = derivation.step.is_some_and(|step| step.from != step.to);
    let is_step = changes_state && derivation.is_pure_step();
    if edit.content.is_some() && !is_step && !is_act {
        return None;
    }
    let fewest = BTreeSet::from([keeper, author]);
    let least = with_peers(&fewest)?;
    match members
        .iter()
        .copied()
        .filter(|holder| depends_on(&least, holder))
        .collect::<BTreeSet<_>>()
    {
        endorsers if endorsers == members => None,
        endorsers if endorsers == fewest => Some(least),
        endorsers => with_peers(&endorsers),
    }
}

/// Whether a private record names its endorsers, may do so, and has the `needs` that follow from
/// the `demands` of its edit.
pub(super) fn names_due_endorsers(
    private: &PrivateRecord,
    derivation: &Derivation<'_>,
    demands: &[Demand],
) -> bool {
    // Whoever signs for a file does not expect an upgrade.
    let only_attaches = is_renewal(private, derivation) && !derivation.edit.documents.is_empty();
    private.names_endorsers(derivation.registry)
        && !only_attaches
        && needs_with_endorsers(private, derivation, demands) == private.needs
}

/// Whether a policy cannot be met unless somebody of this organisation signs.
fn depends_on(policy: &Policy, organisation: &Name) -> bool {
    !policy.is_met_by_leaves(&|leaf| leaf.organisation() != Some(organisation))
}

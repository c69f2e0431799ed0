//! Which revisions with moves [name their endorsers](PrivateRecord::absentees) in `needs`, and whom. Authors and holders
//! work this out alike, without the state.

use std::collections::BTreeSet;

use super::needs::needs_with_peers;
use crate::{
    keyed::{Demand, Derivation},
    private::PrivateRecord,
    registry::Policy,
};
use minidlt_core::types::{Name, RulesVersion};

/// The `needs` of a revision after the first, with its endorsers. `None` if it has only the usual form.
pub(super) fn needs_with_endorsers(
    private: &PrivateRecord,
    derivation: &Derivation<'_>,
    demands: &[Demand],
) -> Option<Policy> {
    let Derivation { edit, author, registry, versions, .. } = *derivation;
    let keeper = registry.keeper_of(&edit.record_type).filter(|_| registry.rules >= RulesVersion::FIFTH)?;
    if edit.before.is_none() || private.changes_holders() || private.terms() != versions.before.number() {
        return None;
    }
    let members = BTreeSet::from_iter(private.holders.iter().filter(|holder| registry.is_active(holder)));
    let policies = Vec::from_iter(demands.iter().map(|demand| demand.policy.clone()));
    let with_peers = |peers: &_| needs_with_peers(&policies, &private.holders, peers, author, registry);
    if derivation.repeats_content() {
        // Naming all of them upgrades a legacy record.
        return with_peers(&members);
    }
    let changes_state = derivation.step.is_some_and(|step| step.from != step.to);
    if edit.content.is_some() && !(changes_state && derivation.is_pure_step()) {
        return None;
    }
    let fewest = BTreeSet::from([keeper, author]);
    let least = with_peers(&fewest)?;
    match BTreeSet::from_iter(members.iter().copied().filter(|holder| depends_on(&least, holder))) {
        endorsers if endorsers == members => None,
        endorsers if endorsers == fewest => Some(least),
        endorsers => with_peers(&endorsers),
    }
}

/// Whether a private record names its endorsers, may do so, and has the `needs` that follow from the `demands` of its edit.
pub(super) fn names_due_endorsers(private: &PrivateRecord, derivation: &Derivation<'_>, demands: &[Demand]) -> bool {
    // Whoever signs for a file does not expect an upgrade.
    let only_attaches = derivation.repeats_content() && !derivation.edit.documents.is_empty();
    private.names_endorsers(derivation.registry)
        && !only_attaches
        && needs_with_endorsers(private, derivation, demands) == private.needs
}

/// Whether a policy cannot be met unless somebody of this organisation signs.
fn depends_on(policy: &Policy, organisation: &Name) -> bool {
    !policy.is_met_by_leaves(&|leaf| leaf.organisation() != Some(organisation))
}

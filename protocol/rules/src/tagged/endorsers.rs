//! Which revisions with moves [name their endorsers](PrivateRecord::absentees) in `needs`, and whom. Authors and holders
//! work this out alike, without the state.

use std::collections::BTreeSet;

use super::needs::needs_with_peers;
use crate::{
    keyed::{Demand, Edit, FieldChange, RecordConsent, changes, json},
    private::{PrivateEdit, PrivateRecord},
    registry::{Policy, Registry, States},
};
use minidlt_core::types::{Name, RulesVersion};

/// A revision after the first, as its holders see it.
pub(super) struct LaterRevision<'a> {
    /// Its `needs` are not read.
    pub private: &'a PrivateRecord,
    pub author: &'a Name,
    /// That of the revision which it replaces.
    pub consent: Option<&'a RecordConsent>,
    pub changes: &'a [FieldChange],
    pub demands: &'a [Demand],
}

impl LaterRevision<'_> {
    /// Its `needs` with its endorsers. `None` if it has only the usual form.
    pub fn needs(&self, registry: &Registry) -> Option<Policy> {
        let Self { private, author, .. } = *self;
        let name = private.record_type.as_ref().filter(|_| registry.rules >= RulesVersion::FIFTH)?;
        let keeper = registry.keeper_of(name)?;
        let version = registry.type_of(name, self.consent)?;
        if private.changes_holders() || private.terms() != version.terms {
            return None;
        }
        let members = BTreeSet::from_iter(private.holders.iter().filter(|holder| registry.is_active(holder)));
        let policies = Vec::from_iter(self.demands.iter().map(|demand| demand.policy.clone()));
        let with_peers = |peers: &_| needs_with_peers(&policies, &private.holders, peers, author, registry);
        let cancels = matches!(private.keyed, Some(PrivateEdit::Cancel { .. }));
        if !cancels && self.changes.is_empty() {
            // Naming all of them upgrades a legacy record.
            return with_peers(&members);
        }
        if !cancels && !self.is_pure_step(version.states()?) {
            return None;
        }
        let least = with_peers(&[keeper, author].into())?;
        let endorsers = BTreeSet::from_iter(members.iter().copied().filter(|holder| depends_on(&least, holder)));
        if endorsers == members { None } else { with_peers(&endorsers) }
    }

    /// Whether only the state and the fields of its step change.
    fn is_pure_step(&self, states: &States) -> bool {
        let Some(FieldChange { from: Some(from), to: Some(to), .. }) =
            self.changes.iter().find(|change| change.field == states.field)
        else {
            return false;
        };
        let step = states.steps.iter().find(|step| *from == step.from && *to == step.to);
        let mut fields = self.changes.iter().map(|change| &change.field).filter(|field| **field != states.field);
        step.is_some_and(|step| fields.all(|field| step.fields.contains(field)))
    }
}

/// Whether a private record names its endorsers, may do so, and has the `needs` that follow from the `demands` of its edit.
pub(super) fn names_due_endorsers(
    private: &PrivateRecord,
    edit: &Edit,
    demands: &[Demand],
    author: &Name,
    registry: &Registry,
) -> bool {
    let Some(before) = edit.before.as_ref().filter(|_| private.names_endorsers(registry)) else { return false };
    let changes = &edit.content.as_ref().map(|content| changes(&json(before), &json(content))).unwrap_or_default();
    let consent = edit.consent.as_ref().and_then(|consent| consent.before.as_ref());
    // Whoever signs for a file does not expect an upgrade.
    let only_attaches = edit.content.is_some() && changes.is_empty() && !edit.documents.is_empty();
    !only_attaches && LaterRevision { private, author, consent, changes, demands }.needs(registry) == private.needs
}

/// Whether a policy cannot be met unless somebody of this organisation signs.
fn depends_on(policy: &Policy, organisation: &Name) -> bool {
    match policy.parts() {
        [] => policy.organisations().any(|named| named == organisation),
        parts => parts.iter().filter(|part| !depends_on(part, organisation)).count() < policy.least(),
    }
}

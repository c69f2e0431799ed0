//! From version 6 of the rules on, a public edit that names no type version keeps that of its
//! record, if the type has no moves. Installed libraries of 0.4.0 send such edits.
//!
//! Validation has no state, and so has judged the edit by the current version. Execution judges it
//! again by the record's version. That may not ask for other signatures, because they are checked
//! already.

use super::{
    candidate::{Candidate, needs_ledger},
    derivation::Derivation,
    successor::Origin,
    targets::Targets,
};
use crate::{
    keyed::{
        Edit, EditRefusal, EditVersions, RecordId, Revision, TypeVersion, VersionRefusal, terms_of,
    },
    registry::Records,
};

/// The transaction has paid for the current version. The record's may cost so many times as much.
const MAX_COST_RATIO: u64 = 4;

impl Origin<'_> {
    /// Returns the edit with the version of its record, if it names none and that is an earlier
    /// one. Refuses it if that version does not allow it.
    pub(super) fn with_record_version(
        &self,
        edit: &Edit,
        id: &RecordId,
        current: &Revision,
        fuel: &mut u64,
    ) -> Result<Option<Edit>, EditRefusal> {
        let registry = self.registry;
        if edit.consent.is_some() || !registry.rules.keeps_versions_of_unversioned_edits() {
            return Ok(None);
        }
        let latest = EditVersions::of(edit, registry)?.after;
        let stored = current.consent.as_deref();
        if latest.has_moves() || terms_of(stored) == latest.number() {
            return Ok(None);
        }

        let mut stated = edit.clone();
        stated.state_consent(stored, stored.cloned(), registry);
        let derivation = Derivation::new(&stated, id, &self.author.organisation, registry)?;
        let other_version = VersionRefusal::OtherVersion(terms_of(stored));
        if !can_stand_in(derivation.versions.after, latest, edit) {
            return Err(other_version.into());
        }

        let met = Derivation::new(edit, id, &self.author.organisation, registry)?.signatures()?;
        for demand in derivation.signatures()? {
            if !met.iter().any(|checked| checked.policy == demand.policy) {
                return Err(other_version.into());
            }
        }

        derivation.check_size()?;
        if let Some(candidate) = Candidate::of_edit(&derivation) {
            if edit.content.is_some() {
                candidate.check_schema(registry.rules).map_err(EditRefusal::Schema)?;
                candidate.check_decimals(registry.rules).map_err(EditRefusal::Schema)?;
            }
            candidate
                .run(|uses| !needs_ledger(uses), &Targets::default(), self.created, fuel)
                .map_err(EditRefusal::Schema)?;
        }
        Ok(Some(stated))
    }
}

/// Returns whether an edit can have the version `own`, although those without the state take it for
/// `latest`. They must still find its links.
fn can_stand_in(own: TypeVersion<'_>, latest: TypeVersion<'_>, edit: &Edit) -> bool {
    let size = Records::one(edit.before.iter().chain(&edit.content));
    let allowed_cost = latest.record_type.revision_cost(&size).saturating_mul(MAX_COST_RATIO);

    own.rules.references == latest.rules.references
        && own.record_type.revision_cost(&size) <= allowed_cost
}

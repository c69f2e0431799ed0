//! Decides which type version an edit may have, before the policies of that version are applied.
//!
//! What was agreed continues under its own version, but new business follows the current one.
//! Otherwise raising the amount of an old record would avoid a new check, or a suspension.

use crate::{
    edits::derivation::Derivation,
    keyed::{EditRefusal, VersionRefusal},
};

/// Refuses new business in a type that is not active, or under an outdated type version.
pub(super) fn check_type_version(derivation: &Derivation<'_>) -> Result<(), EditRefusal> {
    let Derivation { edit, versions, registry, .. } = *derivation;
    let current_type = registry.record_types.get(&edit.record_type).ok_or(EditRefusal::Missing)?;
    let current_version = current_type.terms;
    let version = versions.after.number();

    // A cancellation keeps the record's version.
    if versions.is_upgrade() && edit.content.is_none() {
        return Err(VersionRefusal::OtherVersion(versions.before.number()).into());
    }

    if version == current_version && current_type.standing.is_active() {
        return Ok(());
    }
    if !derivation.counts_as_new() {
        return Ok(());
    }
    if !current_type.standing.is_active() {
        return Err(VersionRefusal::Inactive(current_type.standing).into());
    }

    // What remains is new business under an earlier version. Such a version stays open for new
    // records if a step of another record may still have to link to one.
    let is_creation = edit.before.is_none();
    if is_creation && registry.is_open_version(&edit.record_type, version) {
        return Ok(());
    }
    if !is_creation && !versions.is_upgrade() {
        return Err(VersionRefusal::NeedsUpgrade { version, current: current_version }.into());
    }
    Err(EditRefusal::StaleTerms { named: version, found: current_version })
}

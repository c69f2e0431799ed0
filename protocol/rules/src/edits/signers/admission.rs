//! Which version of its type an edit may have. What was agreed goes on under its own version, but
//! new business follows the current one. Otherwise raising an old record would avoid a new check,
//! or a suspension.

use crate::{
    edits::derivation::Derivation,
    keyed::{EditRefusal, VersionRefusal},
};

pub(super) fn check(derivation: &Derivation<'_>) -> Result<(), EditRefusal> {
    let Derivation { edit, versions, registry, .. } = *derivation;
    let current = registry.record_types.get(&edit.record_type).ok_or(EditRefusal::Missing)?;
    let version = versions.after.number();
    if versions.is_upgrade() && edit.content.is_none() {
        return Err(VersionRefusal::OtherVersion(versions.before.number()).into());
    }
    if (version == current.terms && current.standing.is_active()) || !derivation.counts_as_new() {
        return Ok(());
    }
    match edit.before {
        _ if !current.standing.is_active() => {
            Err(VersionRefusal::Inactive(current.standing).into())
        }
        None if registry.is_open_version(&edit.record_type, version) => Ok(()),
        Some(_) if !versions.is_upgrade() => {
            Err(VersionRefusal::NeedsUpgrade { version, current: current.terms }.into())
        }
        _ => Err(EditRefusal::StaleTerms { named: version, found: current.terms }),
    }
}

//! Which version of its type an edit may have. What was agreed goes on under its own version, but new business follows
//! the current one. Otherwise raising an old record would avoid a new check, or a suspension.

use super::Case;
use crate::keyed::{
    edit::Edit,
    id::RecordId,
    refusal::{EditRefusal, VersionRefusal},
    transition::is_pure_step,
    versions::EditVersions,
};

/// Whether an edit is a creation, an upgrade, or an amendment that increases or redirects a move.
pub fn counts_as_new(edit: &Edit, id: &RecordId, versions: &EditVersions<'_>) -> bool {
    let rules = versions.after.rules;
    let moves_more = || versions.moves(id, edit).is_ok_and(|[before, after]| after.exceed(&before));
    edit.before.is_none()
        || versions.is_upgrade()
        || (!rules.moves.is_empty() && moves_more() && !is_pure_step(rules, edit))
}

pub(super) fn check(case: &Case<'_>) -> Result<(), EditRefusal> {
    let Case { edit, id, versions, registry, .. } = *case;
    let current = registry.record_types.get(&edit.record_type).ok_or(EditRefusal::Missing)?;
    let version = versions.after.number();
    if versions.is_upgrade() && edit.content.is_none() {
        return Err(VersionRefusal::OtherVersion(versions.before.number()).into());
    }
    if (version == current.terms && current.standing.is_active()) || !counts_as_new(edit, id, &versions) {
        return Ok(());
    }
    match edit.before {
        _ if !current.standing.is_active() => Err(VersionRefusal::Inactive(current.standing).into()),
        None if registry.is_open_version(&edit.record_type, version) => Ok(()),
        Some(_) if !versions.is_upgrade() => {
            Err(VersionRefusal::NeedsUpgrade { version, current: current.terms }.into())
        }
        _ => Err(EditRefusal::StaleTerms { named: version, found: current.terms }),
    }
}

//! A holder that a command removes learns of no other change.

use super::command::{Command, SignedRevision};
use crate::violation::Violation;

pub fn check(command: &Command, revision: &SignedRevision<'_>) -> Option<Violation> {
    let custody = revision.after.private.as_ref()?;
    if custody.leaving.iter().all(|holder| *holder == command.own) {
        return None;
    }

    // A version from before its type became private has the holders of the current one.
    let current = revision.after.origin.definitions.types.get(&command.record_type)?;
    let privacy = revision.terms().keyed.private.as_ref().or(current.keyed.private.as_ref())?;

    let mut changed = revision.before?.content.differences(&revision.after.content);
    changed.retain(|field| *field != "status" && !privacy.holders.contains(&format!("/{field}")));
    if changed.is_empty() {
        return None;
    }
    revision.violation("a holder that is removed receives other changes")
}

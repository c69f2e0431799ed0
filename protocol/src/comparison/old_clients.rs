//! Libraries of 0.4.0 show payments by the current version of a type, and none if a move has an option of rules 5.
//! Their users must not sign other ones unseen.

use super::{request::Request, verdicts::objection};
use crate::{
    registry::{Move, RecordType, States, Step},
    rows::Objection,
};

/// Objects to an edit under this version, if the client would show it wrongly.
pub(super) fn misread_version(request: &Request<'_>, version: &RecordType) -> Option<Objection> {
    let current = request.registry.record_types.get(request.record_type)?;
    let is_readable = || !version.moves().iter().any(Move::needs_fifth_rules);
    if request.knows_versions || (is_readable() && (version.terms == current.terms || pay_alike(version, current))) {
        return None;
    }
    let detail = format!(
        "it has version {} of its type, whose payments this client would show wrongly; upgrade the library to 0.5.0, or \
         compare with knows_versions=true",
        version.terms
    );
    Some(objection("bad-move", &detail, Vec::new()))
}

fn pay_alike(version: &RecordType, current: &RecordType) -> bool {
    let has_same_states = match (version.states(), current.states()) {
        (Some(old), Some(new)) => post_alike(old, new),
        (old, new) => old == new,
    };
    version.moves() == current.moves() && (has_same_states || current.moves().is_empty())
}

/// The steps count, because a client shows a later payment only if they lead to it.
fn post_alike(old: &States, new: &States) -> bool {
    old.field == new.field
        && old.pending == new.pending
        && old.posted == new.posted
        && old.steps.iter().map(Step::name).eq(new.steps.iter().map(Step::name))
}

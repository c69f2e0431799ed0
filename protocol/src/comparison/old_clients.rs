//! Libraries of 0.4.0 show payments by the current version of a type, and none if a move has an
//! option of rules 5. Their users must not sign other ones unseen.

use super::{request::Request, verdicts::objection};
use crate::{
    keyed::EditVersions,
    registry::{Move, RecordType, Registry, States, Step},
    rows::Objection,
    transaction::Operation,
    types::Name,
};

/// Objects to an edit under this version, if the client would show it wrongly.
pub(super) fn misread_version(request: &Request<'_>, version: &RecordType) -> Option<Objection> {
    if request.knows_versions {
        return None;
    }
    let detail = misreading(request.record_type, version, request.registry)?;
    Some(objection("bad-move", &format!("it has {detail}"), Vec::new()))
}

/// Why such a client must not sign another's proposal.
pub fn misread_proposal(proposal: &Operation, registry: &Registry) -> Option<String> {
    let versions = proposal.edits().iter().filter_map(|edit| EditVersions::of(edit, registry).ok());
    let public = versions
        .flat_map(|edit| [edit.before, edit.after])
        .map(|version| (version.name, version.record_type));
    let private = proposal.private_records().iter().filter_map(|record| {
        let name = record.record_type.as_ref()?;
        Some((name, registry.type_version(name, record.consent.as_ref()?.terms)?))
    });
    let detail =
        public.chain(private).find_map(|(name, version)| misreading(name, version, registry))?;
    Some(format!("the proposal has a record of {detail}"))
}

fn misreading(name: &Name, version: &RecordType, registry: &Registry) -> Option<String> {
    let current = registry.record_types.get(name)?;
    let is_readable = !version.moves().iter().any(Move::needs_fifth_rules);
    if is_readable && (version.terms == current.terms || pay_alike(version, current)) {
        return None;
    }
    Some(format!(
        "version {} of type {name}, whose payments this client would show wrongly; upgrade the \
         library to 0.5.0, or add knows_versions=true to the request",
        version.terms
    ))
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

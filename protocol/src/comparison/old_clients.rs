//! Libraries of 0.4.0 show payments by the current version of a type, and none if a move has an
//! option of rules 5. Their users must not sign other ones unseen.

use std::collections::BTreeSet;

use super::{request::Request, verdicts::objection};
use crate::{
    books::Moves,
    keyed::{Edit, EditVersions, RecordId},
    registry::{KeyRules, Move, Phase, RecordType, Registry, States},
    rows::Objection,
    transaction::{Content, Operation},
    types::Name,
};

/// Objects to an edit if the client would show its payments wrongly.
pub(super) fn misread_row(request: &Request<'_>, edit: &Edit) -> Option<Objection> {
    if request.knows_versions {
        return None;
    }
    let detail = misread_edit(edit, &request.caller.organisation, request.registry)?;
    Some(objection("bad-move", &format!("it has {detail}"), Vec::new()))
}

/// Why such a client must not sign another's proposal.
pub fn misread_proposal(proposal: &Operation, registry: &Registry) -> Option<String> {
    // Both versions give a record the same id, so any author will do.
    let mut edits = proposal.edits().iter();
    let public = edits.find_map(|edit| misread_edit(edit, &edit.record_type, registry));

    // The node may not have a private content, so all records of the version must pay alike.
    let mut private = proposal.private_records().iter().filter_map(|record| {
        let name = record.record_type.as_ref()?;
        let version = registry.type_version(name, record.consent.as_ref()?.terms)?;
        misreading(name, version, None, registry)
    });

    let detail = public.or_else(|| private.next())?;
    Some(format!("the proposal has a record of {detail}"))
}

fn misread_edit(edit: &Edit, author: &Name, registry: &Registry) -> Option<String> {
    let versions = EditVersions::of(edit, registry).ok()?;
    let id = edit.id(versions.after.rules, author).ok()?;

    for (version, content) in [(versions.before, &edit.before), (versions.after, &edit.content)] {
        let Some(content) = content else { continue };
        let record = Some(RecordContent { id: &id, content });
        if let Some(detail) = misreading(version.name, version.record_type, record, registry) {
            return Some(detail);
        }
    }
    None
}

#[derive(Clone, Copy)]
struct RecordContent<'a> {
    id: &'a RecordId,
    content: &'a Content,
}

fn misreading(
    name: &Name,
    version: &RecordType,
    record: Option<RecordContent<'_>>,
    registry: &Registry,
) -> Option<String> {
    let current = registry.record_types.get(name)?;
    if is_readable(version) && version.terms == current.terms {
        return None;
    }

    if is_readable(version)
        && is_readable(current)
        && let Some(own) = &version.keyed
        && let Some(shown) = &current.keyed
        && (all_pay_alike(own, shown) || record.is_some_and(|it| pays_alike(it, own, shown)))
    {
        return None;
    }

    Some(format!(
        "version {} of type {name}, whose payments this client would show wrongly; upgrade the \
         library to 0.5.0, or add knows_versions=true to the request",
        version.terms
    ))
}

fn is_readable(version: &RecordType) -> bool {
    !version.moves().iter().any(Move::needs_fifth_rules)
}

/// Returns whether each record of the version `own` pays as `shown` says, now and later.
fn all_pay_alike(own: &KeyRules, shown: &KeyRules) -> bool {
    if own.moves != shown.moves {
        return false;
    }
    if own.moves.is_empty() {
        return true;
    }

    match (&own.states, &shown.states) {
        (Some(own), Some(shown)) => {
            own.field == shown.field
                && own.names().all(|state| Outlook::of(own, state) == Outlook::of(shown, state))
        }
        (own, shown) => own == shown,
    }
}

/// Returns whether one content pays under the version `own` as `shown` says, now and later.
fn pays_alike(record: RecordContent<'_>, own: &KeyRules, shown: &KeyRules) -> bool {
    let Ok(moves) = Moves::of(own, record.id, record.content) else { return false };
    if Moves::of(shown, record.id, record.content) != Ok(moves) {
        return false;
    }

    let content = record.content.to_json().unwrap_or_default();
    let outlook = |rules: &KeyRules| {
        let states = rules.states.as_ref()?;
        Some(Outlook::of(states, content[&states.field].as_str()?))
    };
    outlook(own) == outlook(shown)
}

/// What a client shows of a state: what the moves do now, and what steps can make them do.
#[derive(PartialEq, Eq)]
struct Outlook {
    phase: Phase,
    may_reserve: bool,
    may_post: bool,
}

impl Outlook {
    fn of(states: &States, state: &str) -> Self {
        let mut later = BTreeSet::new();
        let mut open = vec![state];
        while let Some(from) = open.pop() {
            for step in states.steps.iter().filter(|step| step.from == from) {
                if later.insert(step.to.as_str()) {
                    open.push(&step.to);
                }
            }
        }

        let reaches = |phase: Phase| later.iter().any(|state| states.phase(state) == phase);
        Self {
            phase: states.phase(state),
            may_reserve: reaches(Phase::Pending),
            may_post: reaches(Phase::Posted),
        }
    }
}

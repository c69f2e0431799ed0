//! How a type lets one content follow another: its key, its fixed fields and its states.

use std::borrow::Cow;

use serde_json::{Value, json};

use super::{
    changes::{Difference, is_same},
    edit::{Edit, in_place, key},
    id::borrowed_text,
    refusal::{EditRefusal, VersionRefusal},
};
use crate::registry::{KeyRules, Policy, Registry, States, Step, party_at};
use minidlt_core::{
    codec::{Json, clip},
    content::Content,
};

/// Empty if it has none.
pub(crate) fn state_of<'a>(record: Json<'a>, field: &str) -> Cow<'a, str> {
    record.member(field).and_then(|state| borrowed_text(state).ok()).unwrap_or_default()
}

/// The step that an edit takes.
pub fn step_of<'a>(rules: &'a KeyRules, edit: &Edit) -> Option<&'a Step> {
    let state = |content| Some(state_of(in_place(content).ok()?, &rules.states.as_ref()?.field));
    let from = state(edit.before.as_ref()?)?;
    let to = state(edit.content.as_ref()?)?;
    rules.steps().find(|step| step.from == from && step.to == to)
}

/// Whether a step changes nothing that parties consent to.
pub fn keeps_terms(rules: &KeyRules, step: &Step, edit: &Edit) -> bool {
    let Difference { changed, .. } =
        Difference::between(edit.before.as_ref(), edit.content.as_ref());
    !changed.iter().any(|field| rules.is_term(field, step))
}

/// The value in a content's field for states.
pub(crate) fn state_value(states: &States, content: &Content) -> Option<Value> {
    content.in_place().ok()?.member(&states.field)?.decode().ok()
}

/// The steps behind a record whose policies name other organisations in its new content, each with
/// that policy. None if it starts over.
pub(crate) fn steps_with_other_parties(
    states: &States,
    before: &Value,
    content: &Value,
    has_moves: bool,
) -> Vec<(String, Policy)> {
    if check_first(states, content.get(&states.field)).is_ok() {
        return vec![];
    }
    let state = before.get(&states.field).and_then(Value::as_str).unwrap_or_default();
    let changed = |step: &Step| {
        let policy = step.policy.as_ref().filter(|policy| policy.looks_into_records())?;
        let new = policy.with_parties(content, has_moves);
        (new != policy.with_parties(before, has_moves))
            .then(|| (format!("a new party to {}", step.name()), new))
    };
    states.steps_to(state).into_iter().filter_map(changed).collect()
}

/// Checks that a content names only members where later edits look for who must sign. With a
/// mistyped receiver, nobody could ever amend or cancel it. This is a check on arrival only.
pub fn check_parties(
    rules: &KeyRules,
    content: &Content,
    registry: &Registry,
) -> Result<(), EditRefusal> {
    let mut pointers = rules.policies().flat_map(Policy::pointers).peekable();
    let Some(content) = pointers.peek().and_then(|_| content.to_json().ok()) else { return Ok(()) };
    let stranger = |pointer: &str| {
        let party = party_at(&content, pointer, !rules.moves.is_empty());
        let is_member = party.is_some_and(|name| registry.organisations.contains_key(&name));
        let name =
            content.pointer(pointer)?.as_str().filter(|name| !name.is_empty() && !is_member)?;
        Some(EditRefusal::Stranger { pointer: clip(pointer), name: clip(name) })
    };
    pointers.find_map(stranger).map_or(Ok(()), Err)
}

/// A member named `terms.price` goes before the `price` in `terms`. Beside that, it would hide it
/// from the rules.
pub(crate) fn check_paths(rules: &KeyRules, content: &Content) -> Result<(), EditRefusal> {
    let fields = rules.key.iter().chain(&rules.fixed).chain(rules.references.keys());
    let mut paths = fields.filter_map(|field| Some((field, field.split_once('.')?.0))).peekable();
    if paths.peek().is_none() {
        return Ok(());
    }
    let content = in_place(content)?;
    let shadowed = paths
        .find(|(field, first)| content.member(field).is_some() && content.member(first).is_some());
    shadowed.map_or(Ok(()), |(field, _)| Err(EditRefusal::Shadowed(field.clone())))
}

pub(crate) fn check_fixed(
    rules: &KeyRules,
    before: &Content,
    content: &Content,
) -> Result<(), EditRefusal> {
    let before = in_place(before)?;
    let content = in_place(content)?;
    let new_key = key(rules, content)?;
    if new_key != key(rules, before)? {
        return Err(EditRefusal::OtherKey(new_key));
    }
    let found = |of: Json<'_>, field: &str| json!([of.member(field).is_some(), of.at(field)]);
    let differs = |field: &&String| !is_same(&found(before, field), &found(content, field));
    rules.fixed.iter().find(differs).map_or(Ok(()), |field| Err(EditRefusal::Fixed(field.clone())))
}

pub(crate) fn check_first(
    States { field, first, .. }: &States,
    state: Option<&Value>,
) -> Result<(), EditRefusal> {
    match state {
        Some(Value::String(state)) if first.contains(state) => Ok(()),
        found => Err(EditRefusal::FirstState {
            field: field.clone(),
            found: shown(found),
            allowed: list(first.iter()),
        }),
    }
}

pub(crate) fn check_known_state(states: &States, content: &Content) -> Result<(), EditRefusal> {
    match state_value(states, content).as_ref() {
        Some(Value::String(state)) if states.names().any(|known| known == state) => Ok(()),
        found => {
            Err(VersionRefusal::UnknownState { field: states.field.clone(), found: shown(found) }
                .into())
        }
    }
}

/// The step from one state to the other. `None` if the state stays.
pub(crate) fn step<'a>(
    states: &'a States,
    from: Option<&Value>,
    to: Option<&Value>,
) -> Result<Option<&'a Step>, EditRefusal> {
    if is_same(from.unwrap_or_default(), to.unwrap_or_default()) {
        return Ok(None);
    }
    let is = |value: Option<&Value>, state: &str| value.and_then(Value::as_str) == Some(state);
    // A record from before the type had states begins as a new one does.
    if from.is_none() && check_first(states, to).is_ok() {
        return Ok(None);
    }
    let onward = || states.steps.iter().filter(|step| is(from, &step.from));
    onward().find(|step| is(to, &step.to)).map(Some).ok_or_else(|| EditRefusal::Step {
        field: states.field.clone(),
        from: shown(from),
        to: shown(to),
        allowed: if from.is_none() {
            list(states.first.iter())
        } else {
            list(onward().map(|step| &step.to))
        },
    })
}

pub(crate) fn step_between<'a>(
    states: &'a States,
    before: &Content,
    content: &Content,
) -> Result<Option<&'a Step>, EditRefusal> {
    step(states, state_value(states, before).as_ref(), state_value(states, content).as_ref())
}

fn shown(value: Option<&Value>) -> String {
    value.map_or_else(|| "nothing".into(), |value| clip(&value.to_string()))
}

fn list<'a>(states: impl Iterator<Item = &'a String>) -> String {
    let listed = states.map(|state| json!(state).to_string()).collect::<Vec<_>>().join(" or ");
    if listed.is_empty() { "no other".into() } else { clip(&listed) }
}

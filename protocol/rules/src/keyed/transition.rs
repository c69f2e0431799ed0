//! Decides whether a type lets one content follow another, by its key, its fixed fields and its
//! states. [`edits`](crate::edits) makes these checks while it works out who must sign.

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

/// Refuses a content in which a path of the type's rules is ambiguous. A member named `terms.price`
/// takes precedence over the `price` in `terms`, so it would hide that price from the rules.
pub(crate) fn check_paths(rules: &KeyRules, content: &Content) -> Result<(), EditRefusal> {
    let fields = rules.key.iter().chain(&rules.fixed).chain(rules.references.keys());
    let mut paths = fields.filter(|field| field.contains('.')).peekable();
    if paths.peek().is_none() {
        return Ok(());
    }

    let content = in_place(content)?;
    for path in paths {
        if let Some((outer_field, _)) = path.split_once('.')
            && content.member(path).is_some()
            && content.member(outer_field).is_some()
        {
            return Err(EditRefusal::Shadowed(path.clone()));
        }
    }
    Ok(())
}

/// Refuses an amendment that changes the key or a fixed field.
pub(crate) fn check_fixed(
    rules: &KeyRules,
    before: &Content,
    after: &Content,
) -> Result<(), EditRefusal> {
    let before = in_place(before)?;
    let after = in_place(after)?;

    let new_key = key(rules, after)?;
    if new_key != key(rules, before)? {
        return Err(EditRefusal::OtherKey(new_key));
    }

    for field in &rules.fixed {
        if !is_same(&fixed_value(before, field), &fixed_value(after, field)) {
            return Err(EditRefusal::Fixed(field.clone()));
        }
    }
    Ok(())
}

/// Refuses an upgrade that changes a fixed field of the new version. It may fill one that the
/// record lacks, such as a new fee.
pub(crate) fn check_newly_fixed(
    rules: &KeyRules,
    before: &Content,
    after: &Content,
) -> Result<(), EditRefusal> {
    let before = in_place(before)?;
    let after = in_place(after)?;

    for field in &rules.fixed {
        let is_lacking = before.at(field).iter().all(|value| value.scalar() == Some(Value::Null));
        if !is_lacking && !is_same(&fixed_value(before, field), &fixed_value(after, field)) {
            return Err(VersionRefusal::NewlyFixed(field.clone()).into());
        }
    }
    Ok(())
}

/// Returns what must not change in a fixed field: whether it is a top-level member, and its values.
fn fixed_value(content: Json<'_>, field: &str) -> Value {
    json!([content.member(field).is_some(), content.at(field)])
}

/// Checks that a content names only members where later edits look for who must sign. With a
/// mistyped receiver, nobody could ever amend or cancel it. This is a check on arrival only.
pub fn check_parties(
    rules: &KeyRules,
    content: &Content,
    registry: &Registry,
) -> Result<(), EditRefusal> {
    let mut pointers = rules.policies().flat_map(Policy::pointers).peekable();
    if pointers.peek().is_none() {
        return Ok(());
    }
    let Ok(content) = content.to_json() else { return Ok(()) };

    let has_moves = !rules.moves.is_empty();
    for pointer in pointers {
        let Some(name) = content.pointer(pointer).and_then(Value::as_str) else { continue };
        let party = party_at(&content, pointer, has_moves);
        let is_member = party.is_some_and(|party| registry.organisations.contains_key(&party));
        if !name.is_empty() && !is_member {
            return Err(EditRefusal::Stranger { pointer: clip(pointer), name: clip(name) });
        }
    }
    Ok(())
}

/// Returns a record's state as text, which is empty if the record has no state.
pub(crate) fn state_of<'a>(record: Json<'a>, field: &str) -> Cow<'a, str> {
    record.member(field).and_then(|state| borrowed_text(state).ok()).unwrap_or_default()
}

/// Returns the value in a content's state field, which need not be text.
pub(crate) fn state_value(states: &States, content: &Content) -> Option<Value> {
    let record = content.in_place().ok()?;
    record.member(&states.field)?.decode().ok()
}

/// Refuses a state that a new record may not have.
pub(crate) fn check_first_state(states: &States, state: Option<&Value>) -> Result<(), EditRefusal> {
    if is_first_state(states, state) {
        return Ok(());
    }
    Err(EditRefusal::FirstState {
        field: states.field.clone(),
        found: describe_state(state),
        allowed: describe_choices(states.first.iter()),
    })
}

fn is_first_state(states: &States, state: Option<&Value>) -> bool {
    matches!(state, Some(Value::String(name)) if states.first.contains(name))
}

/// Refuses a content whose state is not one of `states`, as can happen in an upgrade.
pub(crate) fn check_known_state(states: &States, content: &Content) -> Result<(), EditRefusal> {
    let state = state_value(states, content);
    if states.names().any(|name| is_state(state.as_ref(), name)) {
        return Ok(());
    }

    let found = describe_state(state.as_ref());
    Err(VersionRefusal::UnknownState { field: states.field.clone(), found }.into())
}

fn is_state(state: Option<&Value>, name: &str) -> bool {
    state.and_then(Value::as_str) == Some(name)
}

/// Returns the step that an edit takes, if its type has one between the two states. Unlike
/// [`step_between`], it refuses nothing.
pub fn step_of<'a>(rules: &'a KeyRules, edit: &Edit) -> Option<&'a Step> {
    let states = rules.states.as_ref()?;
    let before = in_place(edit.before.as_ref()?).ok()?;
    let after = in_place(edit.content.as_ref()?).ok()?;

    let from = state_of(before, &states.field);
    let to = state_of(after, &states.field);
    states.steps.iter().find(|step| step.from == from && step.to == to)
}

/// Returns the step from one content to the next, or `None` if they need none. Refuses a change of
/// state that the type does not allow.
pub(crate) fn step_between<'a>(
    states: &'a States,
    before: &Content,
    after: &Content,
) -> Result<Option<&'a Step>, EditRefusal> {
    let from = state_value(states, before);
    let to = state_value(states, after);
    step_between_states(states, from.as_ref(), to.as_ref())
}

/// Returns the step from one state to another, or `None` if they need none. Refuses a change of
/// state that the type does not allow.
pub(crate) fn step_between_states<'a>(
    states: &'a States,
    from: Option<&Value>,
    to: Option<&Value>,
) -> Result<Option<&'a Step>, EditRefusal> {
    if is_same(from.unwrap_or_default(), to.unwrap_or_default()) {
        return Ok(None);
    }
    // A record from before the type had states begins as a new one does.
    if from.is_none() && is_first_state(states, to) {
        return Ok(None);
    }

    let next_steps = states.steps.iter().filter(|step| is_state(from, &step.from));
    if let Some(step) = next_steps.clone().find(|step| is_state(to, &step.to)) {
        return Ok(Some(step));
    }

    let allowed = if from.is_none() {
        describe_choices(states.first.iter())
    } else {
        describe_choices(next_steps.map(|step| &step.to))
    };
    Err(EditRefusal::Step {
        field: states.field.clone(),
        from: describe_state(from),
        to: describe_state(to),
        allowed,
    })
}

/// Returns whether an edit that takes `step` changes no field that the parties have consented to.
pub fn keeps_terms(rules: &KeyRules, step: &Step, edit: &Edit) -> bool {
    let difference = Difference::between(edit.before.as_ref(), edit.content.as_ref());
    !difference.changed.iter().any(|field| rules.is_term(field, step))
}

/// The policy of an earlier step, which an amendment must meet again.
pub(crate) struct StepPolicy {
    /// The reason to give for the demand.
    pub rule: String,
    /// The step's policy, with the organisations that the new content names.
    pub policy: Policy,
}

/// Returns the policies of the steps that may have led to a record's state, where they name other
/// organisations in the new content than in the old one. A record that starts over has none.
pub(crate) fn steps_with_new_parties(
    states: &States,
    before: &Value,
    after: &Value,
    has_moves: bool,
) -> Vec<StepPolicy> {
    if is_first_state(states, after.get(&states.field)) {
        return vec![];
    }

    let old_state = before.get(&states.field).and_then(Value::as_str).unwrap_or_default();
    let mut policies = Vec::new();
    for step in states.steps_to(old_state) {
        let Some(policy) = &step.policy else { continue };
        if !policy.looks_into_records() {
            continue;
        }

        let new_policy = policy.with_parties(after, has_moves);
        if new_policy != policy.with_parties(before, has_moves) {
            let rule = format!("a new party to {}", step.name());
            policies.push(StepPolicy { rule, policy: new_policy });
        }
    }
    policies
}

fn describe_state(state: Option<&Value>) -> String {
    match state {
        Some(state) => clip(&state.to_string()),
        None => "nothing".into(),
    }
}

fn describe_choices<'a>(states: impl Iterator<Item = &'a String>) -> String {
    let choices: Vec<_> = states.map(|state| json!(state).to_string()).collect();
    if choices.is_empty() {
        return "no other".into();
    }
    clip(&choices.join(" or "))
}

//! Rows without a state. A sheet that grows has the terms of its records, and only the ledger knows
//! their steps.

use minidlt_core::content::Content;
pub use minidlt_rules::advice::with_first_state;
use minidlt_rules::{api::rows::ComparedRow, keyed::Edit, registry::KeyRules};
use serde_json::Value;

/// Adds advice to the refusal of a row that still has a first state.
pub(crate) fn advise(rules: &KeyRules, verdict: &mut ComparedRow) {
    if let Some(states) = &rules.states
        && let Some(refusal) = verdict.refusal.as_mut().filter(|refusal| refusal.kind == "bad-step")
        && let Some(change) = verdict.changes.iter().find(|change| change.field == states.field)
        && change.to.as_ref().is_some_and(|state| states.first.iter().any(|first| state == first))
    {
        refusal.detail = format!(
            "{}. A row without '{}' keeps its record's state",
            refusal.detail, states.field
        );
    }
}

/// A top-level field, without decoding the others. `Null` if it is missing, a list or an object.
pub(crate) fn scalar_of(content: &Content, field: &str) -> Value {
    content.in_place().ok().and_then(|record| record.member(field)?.scalar()).unwrap_or_default()
}

/// The other states that steps can reach after an edit.
pub(crate) fn later_states<'a>(rules: &'a KeyRules, edit: &Edit) -> Vec<&'a String> {
    let (Some(states), Some(content)) = (&rules.states, &edit.content) else { return vec![] };
    let current = scalar_of(content, &states.field);
    let mut later = Vec::new();
    loop {
        let is_reached = |state: &String| current == *state || later.contains(&state);
        match rules.steps().find(|step| is_reached(&step.from) && !is_reached(&step.to)) {
            Some(step) => later.push(&step.to),
            None => return later,
        }
    }
}

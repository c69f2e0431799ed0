//! A change that removes a holder changes nothing else. The holder's node must endorse that
//! revision, and keeps it.

use std::collections::BTreeSet;

use minidlt_core::types::Name;
use minidlt_rules::{detail::pointer, registry::KeyRules};
use serde_json::Value;

use crate::{audience::listed, error::Reason, sheet::Change};

/// Returns why a change must be split, if it removes a holder other than its author's organisation.
///
/// The holders' fields may change, and so may what the type ties to them: the state, and computed
/// fields. `rules` are those of the record's version. One from before its type became private has
/// the holders of the `current` rules.
pub(crate) fn objection_to_removal(
    rules: &KeyRules,
    current: &KeyRules,
    change: &Change,
    own: Option<&Name>,
) -> Option<Reason> {
    let mut leaving = change.private.leaving.clone();
    leaving.retain(|holder| Some(holder) != own);
    if leaving.is_empty() {
        return None;
    }

    let privacy = rules.private.as_ref().or(current.private.as_ref());
    let pointers: Vec<&str> = privacy.into_iter().flat_map(|privacy| privacy.pointers()).collect();
    let state_field = rules.states.as_ref().map(|states| &states.field);
    let mut others = Vec::new();
    for field in &change.fields {
        let is_tied = Some(&field.field) == state_field || change.computed.contains(&field.field);
        let before = field.from.as_ref().unwrap_or(&Value::Null);
        let after = field.to.as_ref().unwrap_or(&Value::Null);

        if !is_tied && differs_besides(&pointers, &pointer("", &field.field), before, after) {
            others.push(field.field.as_str());
        }
    }
    others.extend(change.edit.documents.iter().map(|file| file.name.as_str()));
    if others.is_empty() {
        return None;
    }

    let detail = format!(
        "it removes {}, which would still receive {}; change the holders first, and the rest \
         afterwards",
        listed(&leaving),
        others.join(", ")
    );
    Some(Reason::refused("bad-request", detail))
}

/// Returns whether the two values at a JSON pointer differ anywhere but at the `ignored` pointers.
fn differs_besides(ignored: &[&str], at: &str, before: &Value, after: &Value) -> bool {
    if before == after || ignored.contains(&at) {
        return false;
    }

    let is_scalar = |value: &Value| !(value.is_null() || value.is_object() || value.is_array());
    if is_scalar(before) || is_scalar(after) {
        return true;
    }

    let steps: BTreeSet<String> = steps_of(before).into_iter().chain(steps_of(after)).collect();
    steps.iter().any(|step| {
        let before = before.pointer(step).unwrap_or(&Value::Null);
        let after = after.pointer(step).unwrap_or(&Value::Null);
        differs_besides(ignored, &format!("{at}{step}"), before, after)
    })
}

/// Returns the pointers to the members of an object, or to the items of a list.
fn steps_of(value: &Value) -> Vec<String> {
    match value {
        Value::Object(members) => members.keys().map(|name| pointer("", name)).collect(),
        Value::Array(items) => (0..items.len()).map(|index| format!("/{index}")).collect(),
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_the_nested_field_of_a_holder_may_differ() {
        let before = json!({"buyer": "Mill", "banks": ["Bank"], "terms": {"price": 3}});
        let differs = |after: Value| {
            differs_besides(&["/deal/buyer", "/deal/banks/0"], "/deal", &before, &after)
        };

        assert!(!differs(json!({"buyer": "Shop", "terms": {"price": 3}})));
        assert!(differs(json!({"buyer": "Shop", "terms": {"price": 2}})));
        assert!(differs(json!({"banks": ["Bank", "Fund"], "terms": {"price": 3}})));
    }
}

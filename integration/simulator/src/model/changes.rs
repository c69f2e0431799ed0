//! The parts of a change of the registry.

use serde_json::Value;

/// The lists of `set_definitions`, each with the change that one of its items would be alone.
pub const DEFINITION_LISTS: [(&str, &str); 3] =
    [("books", "set_book"), ("record_types", "set_record_type"), ("policies", "set_policy")];

/// Each part with its kind. Most changes have one.
pub fn parts(change: &Value) -> Vec<(&str, &Value)> {
    let Some(set) = change.get("set_definitions") else {
        return change
            .as_object()
            .into_iter()
            .flatten()
            .map(|(kind, part)| (kind.as_str(), part))
            .collect();
    };
    let items =
        |(list, kind)| set[list].as_array().into_iter().flatten().map(move |part| (kind, part));
    DEFINITION_LISTS.into_iter().flat_map(items).collect()
}

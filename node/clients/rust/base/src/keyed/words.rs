//! Tells edits in words. The texts quote what users wrote, so escape them for a terminal.

use std::collections::BTreeMap;

use minidlt_client_core::{
    catalog::{TypeCatalog, upgrade_of},
    differences::KeyFields,
};
use minidlt_protocol::{
    genesis::Genesis,
    keyed::{Edit, FieldChange, changes, is_same},
    registry::{KeyRules, States, Step},
    rows::TypeVersions,
    transaction::Content,
    types::{Height, Name},
};
use minidlt_wire::step_verbs::step_verb_in_third_person;
use serde_json::Value;

use crate::transport::node::NodeClient;

/// Most characters of a value that are told.
const VALUE_CHARS: usize = 200;
/// Most changes within one list that are shown.
const LINE_CHANGES: usize = 20;

/// The types with a key, by which an edit's record can be named.
#[derive(Debug, Clone, Default)]
pub struct Keys(TypeCatalog);

impl From<BTreeMap<Name, KeyRules>> for Keys {
    fn from(types: BTreeMap<Name, KeyRules>) -> Self {
        Self(types.into())
    }
}

impl Keys {
    /// Those with which a chain began: a recovery genesis lists none. A type's key never changes.
    pub fn of_genesis(genesis: &Genesis) -> Self {
        let types = genesis.at(Height::GENESIS).record_types.iter();
        // The moves of later versions are unknown.
        let versions =
            types.clone().map(|(name, _)| (name.clone(), TypeVersions::default())).collect();
        Self(TypeCatalog::new(
            types.filter_map(|(name, one)| Some((name.clone(), one.keyed.clone()?))).collect(),
            versions,
        ))
    }

    pub fn of_catalog(types: TypeCatalog) -> Self {
        Self(types)
    }

    /// Those that a node knows. None if it does not answer: records are then told by their content.
    pub async fn of_node(node: &NodeClient) -> Self {
        Self(node.type_catalog().await.unwrap_or_default())
    }

    pub fn catalog(&self) -> &TypeCatalog {
        &self.0
    }

    pub fn types(&self) -> &BTreeMap<Name, KeyRules> {
        &self.0
    }

    pub fn fields(&self) -> KeyFields {
        self.0.iter().map(|(name, rules)| (name.to_string(), rules.key.clone())).collect()
    }

    /// Such as `amends lot L-0042: kg 480 → 510`. The owner is named if it is not the `author`'s
    /// organisation.
    pub fn tell(&self, edit: &Edit, author: &Name) -> String {
        let record = self.name(edit, author);
        let before = json(&edit.before);
        let content = json(&edit.content);
        let is_unchanged = before == content && edit.documents.is_empty();
        let told = match (before, content) {
            (before, content) if before == content => format!("adds documents to {record}"),
            (Some(before), Some(content)) => {
                let changes = changes(&before, &content);
                format!("{} {record}: {}", self.deed(edit, &changes), differences(&changes))
            }
            (Some(_), None) => format!("cancels {record}"),
            (None, _) => format!("creates {record}"),
        };
        match upgrade_of(edit) {
            Some([from, to]) if is_unchanged => {
                format!("upgrades {record} from version {from} to {to}")
            }
            Some([from, to]) => format!("{told}, and upgrades it from version {from} to {to}"),
            None if is_unchanged && edit.consent.is_some() => format!(
                "upgrades {record} to version 5 of the rules, so that agreed steps no longer need \
                 each holder's node"
            ),
            None => told,
        }
    }

    /// Returns `amends`, or the verb of the step that an amendment takes.
    fn deed(&self, edit: &Edit, changes: &[FieldChange]) -> String {
        let states = self.0.of_edit(edit).and_then(|rules| rules.states.as_ref());
        let Some(step) = states.and_then(|states| step_in(states, changes)) else {
            return "amends".into();
        };
        let Some(verb) = step_verb_in_third_person(&step.to) else { return "amends".into() };

        // The state itself is one of the changes.
        let others = changes.iter().filter(|change| !step.fields.contains(&change.field));
        if others.count() > 1 { format!("amends and {verb}") } else { verb }
    }

    /// The record of an edit, such as `lot L-0042`.
    pub fn name(&self, edit: &Edit, author: &Name) -> String {
        match self.0.get(&edit.record_type).and_then(|rules| edit.id(rules, author).ok()) {
            Some(id) if id.owner.as_ref() == Some(author) => {
                format!("{} {}", id.record_type, id.key)
            }
            Some(id) => id.to_string(),
            None => format!(
                "{} {}",
                edit.record_type,
                short(json(&edit.before).or(json(&edit.content)).as_ref())
            ),
        }
    }
}

fn step_in<'a>(states: &'a States, changes: &[FieldChange]) -> Option<&'a Step> {
    let change = changes.iter().find(|change| change.field == states.field)?;
    let from = change.from.as_ref()?;
    let to = change.to.as_ref()?;
    states.steps.iter().find(|step| *from == step.from && *to == step.to)
}

fn json(content: &Option<Content>) -> Option<Value> {
    content.as_ref().and_then(|content| content.to_json().ok())
}

/// Such as `kg 480 → 510, note nothing → "wet"`.
pub fn differences(changes: &[FieldChange]) -> String {
    let one = |FieldChange { field, from, to }: &FieldChange| {
        format!("{field} {} → {}", short(from.as_ref()), short(to.as_ref()))
    };
    let lines =
        |change: &FieldChange| Some(listed(changed_lines(change)?.iter().map(one), LINE_CHANGES));
    changes
        .iter()
        .flat_map(|change| lines(change).unwrap_or_else(|| vec![one(change)]))
        .collect::<Vec<_>>()
        .join(", ")
}

/// The changes within a list of objects that is too long to be shown whole.
fn changed_lines(FieldChange { field, from, to }: &FieldChange) -> Option<Vec<FieldChange>> {
    let old = from.as_ref()?.as_array()?;
    let new = to.as_ref()?.as_array()?;
    // Without their common end, one added or removed line does not shift the others.
    let common =
        old.iter().rev().zip(new.iter().rev()).take_while(|(old, new)| is_same(old, new)).count();
    let line =
        |at: usize| match [old, new].map(|lines| lines[..lines.len() - common].get(at).cloned()) {
            [Some(old), Some(new)] => {
                let within = |change: FieldChange| FieldChange {
                    field: format!("{field}[{at}].{}", change.field),
                    ..change
                };
                changes(&old, &new).into_iter().map(within).collect()
            }
            [from, to] => vec![FieldChange { field: format!("{field}[{at}]"), from, to }],
        };
    let is_long = [from, to].iter().any(|list| short(list.as_ref()).ends_with('…'));
    let all = (0..old.len().max(new.len()) - common).flat_map(line);
    (is_long && old.iter().chain(new).all(Value::is_object)).then(|| all.collect())
}

/// The first of several lines, and how many more there are.
pub fn listed(lines: impl ExactSizeIterator<Item = String>, most: usize) -> Vec<String> {
    let more = lines.len().saturating_sub(most);
    lines.take(most).chain((more > 0).then(|| format!("… and {more} more"))).collect()
}

/// As JSON, so that a text cannot pass for more words.
fn short(value: Option<&Value>) -> String {
    let text = value.map_or_else(|| "nothing".into(), Value::to_string);
    match text.char_indices().nth(VALUE_CHARS) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn change_in_long_lines_is_not_cut_off() {
        let before = json!({"lines": (0..40).map(|kg| json!({"kg": kg})).collect::<Vec<_>>()});
        let mut after = before.clone();
        after["lines"][30]["kg"] = json!(7);
        assert_eq!(differences(&changes(&before, &after)), "lines[30].kg 30 → 7");
        after["lines"].as_array_mut().unwrap().remove(30);
        assert_eq!(differences(&changes(&before, &after)), r#"lines[30] {"kg":30} → nothing"#);
    }

    #[test]
    fn edit_is_told_by_its_key_and_its_differences() {
        let rules = KeyRules { key: vec!["id".into()], ..KeyRules::default() };
        let keys = Keys([("lot".parse().unwrap(), rules)].into());
        let tell = |keys: &Keys, edit: Value| {
            keys.tell(&serde_json::from_value(edit).unwrap(), &"Farm".parse().unwrap())
        };
        let before = json!({"id": "L-1", "kg": 480});
        let content = json!({"id": "L-1", "kg": 510, "note": "a, b"});
        let amendment = json!({"type": "lot", "replaces": 1, "before": before, "content": content});
        assert_eq!(tell(&keys, amendment), "amends lot L-1: kg 480 → 510, note nothing → \"a, b\"");
        assert_eq!(tell(&keys, json!({"type": "lot", "content": before})), "creates lot L-1");
        let cancellation = json!({"type": "lot", "owner": "Mill", "replaces": 1, "before": before});
        assert_eq!(tell(&keys, cancellation.clone()), "cancels lot L-1@Mill");
        assert_eq!(tell(&Keys::default(), cancellation), "cancels lot {\"id\":\"L-1\",\"kg\":480}");
    }
}

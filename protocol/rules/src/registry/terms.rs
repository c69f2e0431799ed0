//! The parts of a record type that its parties sign. A change of any other part makes no new
//! version.

use serde_json::Value;

use super::{Check, KeyRules, Privacy, RecordType};
use minidlt_core::types::Name;

/// Keywords of a schema that only people read.
const ANNOTATIONS: [&str; 3] = ["title", "description", "$comment"];
/// Keywords with a schema for each name.
const NAMED_SCHEMAS: [&str; 6] =
    ["properties", "patternProperties", "dependentSchemas", "dependencies", "$defs", "definitions"];
/// Keywords with a schema, or a list of them.
const SUBSCHEMAS: [&str; 15] = [
    "additionalItems",
    "additionalProperties",
    "allOf",
    "anyOf",
    "contains",
    "else",
    "if",
    "items",
    "not",
    "oneOf",
    "prefixItems",
    "propertyNames",
    "then",
    "unevaluatedItems",
    "unevaluatedProperties",
];

impl RecordType {
    /// Whether both judge every edit alike.
    pub fn has_terms_of(&self, other: &Self) -> bool {
        // Every field is named, so that a new one must be put on either side.
        let Self {
            policy,
            checks,
            keyed,
            schema,
            indexes: _,
            tally_since: _,
            standing: _,
            revision: _,
            terms: _,
            compiled: _,
        } = self;
        *policy == other.policy
            && without_messages(checks) == without_messages(&other.checks)
            && keyed.as_ref().map(binding_rules) == other.keyed.as_ref().map(binding_rules)
            && (*schema == other.schema || self.binding_schema() == other.binding_schema())
    }

    fn binding_schema(&self) -> Value {
        let mut schema = self.schema.content().to_json().unwrap_or_default();
        remove_annotations(&mut schema);
        schema
    }

    /// The references that its checks read, each with its type.
    pub fn checked_references(&self) -> impl Iterator<Item = (&String, &Name)> {
        let references = self.keyed.iter().flat_map(|rules| &rules.references);
        references.filter(|(field, _)| self.has_check(|uses| uses.refs.contains(*field)))
    }

    /// The types that its checks read through a reference that a step can set.
    pub(super) fn later_links(&self) -> impl Iterator<Item = &Name> {
        self.checked_references()
            .filter(|(field, _)| self.is_set_by_step(field))
            .map(|(_, target)| target)
    }

    pub(super) fn reads_type(&self, name: &Name) -> bool {
        let mut references = self.keyed.iter().flat_map(|rules| &rules.references);
        references.any(|(field, target)| {
            target == name && self.has_check(|uses| uses.refs.contains(field))
        })
    }

    /// Whether a step can change this field, or the one that contains it.
    pub fn is_set_by_step(&self, field: &str) -> bool {
        let outer = field.split_once('.').map_or(field, |(outer, _)| outer);
        let mut fields = self.keyed.iter().flat_map(KeyRules::steps).flat_map(|step| &step.fields);
        fields.any(|set| set == field || set == outer)
    }
}

fn without_messages(checks: &[Check]) -> Vec<Check> {
    checks
        .iter()
        .map(|check| Check { rule: check.rule.clone(), message: None, field: None })
        .collect()
}

fn binding_rules(rules: &KeyRules) -> KeyRules {
    let mut rules = rules.clone();
    // Readers need the holders' acceptance instead.
    rules.private =
        rules.private.map(|privacy| Privacy { holders: privacy.holders, ..Privacy::default() });
    for step in rules.states.iter_mut().flat_map(|states| &mut states.steps) {
        step.checks = without_messages(&step.checks);
    }
    rules
}

/// It follows only known keywords: a field may be named `title`, and so may a member of a constant.
fn remove_annotations(schema: &mut Value) {
    let Value::Object(keywords) = schema else { return };
    keywords
        .retain(|keyword, value| !(ANNOTATIONS.contains(&keyword.as_str()) && value.is_string()));
    for (keyword, value) in keywords {
        match value {
            Value::Object(named) if NAMED_SCHEMAS.contains(&keyword.as_str()) => {
                named.values_mut().for_each(remove_annotations)
            }
            _ if !SUBSCHEMAS.contains(&keyword.as_str()) => {}
            Value::Array(list) => list.iter_mut().for_each(remove_annotations),
            single => remove_annotations(single),
        }
    }
}

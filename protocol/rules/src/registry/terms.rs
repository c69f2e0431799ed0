//! The parts of a record type that its parties sign. A change of any other part makes no new
//! version.

use serde_json::{Value, json};

use super::{Check, KeyRules, Privacy, RecordType, Step};
use minidlt_core::types::{Name, RulesVersion};

/// Keywords of a schema that only people read.
const ANNOTATIONS: [&str; 3] = ["title", "description", "$comment"];
/// The keyword with the order in which forms and tables show the fields.
const ORDER: &str = "x-order";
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
    /// Whether a change from one to the other makes no version under these rules.
    pub fn has_terms_under(&self, other: &Self, rules: RulesVersion) -> bool {
        self.has_rules_of(other)
            && (self.schema == other.schema
                || self.binding_schema(rules) == other.binding_schema(rules))
    }

    /// Whether both have the same terms, apart from their schemas.
    fn has_rules_of(&self, other: &Self) -> bool {
        // Every field is named, so that a new one must be put on either side.
        let Self {
            policy,
            checks,
            keyed,
            schema: _,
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
    }

    /// Whether both have the same terms, except for the schemas of fields that no step sets.
    pub fn differs_only_outside_steps(&self, other: &Self) -> bool {
        self.has_rules_of(other) && self.schema_of_steps() == other.schema_of_steps()
    }

    /// Whether it has the terms of `earlier`, apart from further fields that are optional.
    pub(crate) fn only_adds_fields_to(&self, earlier: &Self) -> bool {
        if !self.has_rules_of(earlier) {
            return false;
        }

        let earlier = earlier.unordered_schema();
        let mut schema = self.unordered_schema();
        if let Some(Value::Object(fields)) = schema.get_mut("properties") {
            fields.retain(|name, _| earlier["properties"].get(name).is_some());
        }
        schema == earlier
    }

    fn unordered_schema(&self) -> Value {
        self.binding_schema(RulesVersion::first_with(RulesVersion::ignores_field_order))
    }

    /// Returns the part of the schema that can allow or refuse a step.
    fn schema_of_steps(&self) -> Value {
        let mut schema = self.unordered_schema();
        if schema == true {
            schema = json!({});
        }
        let Value::Object(keywords) = &mut schema else { return schema };

        let properties = keywords.remove("properties").unwrap_or_default();
        let required = keywords.remove("required").unwrap_or_default();
        let required = required.as_array().map_or(&[][..], Vec::as_slice);

        let mut fields = Vec::new();
        if let Some(states) = self.states() {
            fields.push(states.field.as_str());
            let paths = states.steps.iter().flat_map(|step| &step.fields);
            fields.extend(paths.map(|path| outer_field(path)));
        }

        let fields = fields.into_iter().map(|field| {
            json!({"schema": properties[field], "required": required.contains(&json!(field))})
        });
        json!({"keywords": keywords, "fields": Value::from_iter(fields)})
    }

    fn binding_schema(&self, rules: RulesVersion) -> Value {
        let mut schema = self.schema.content().to_json().unwrap_or_default();
        remove_annotations(&mut schema, rules);
        schema
    }

    /// The references that its checks read, each with its type.
    pub fn checked_references(&self) -> impl Iterator<Item = (&String, &Name)> {
        let references = self.keyed.iter().flat_map(|rules| &rules.references);
        references.filter(|(field, _)| self.has_check(|uses| uses.refs.contains(*field)))
    }

    /// The references whose targets are read under these rules, and must have the agreed versions:
    /// those of its checks, and its [agreed links](KeyRules::agreed_links). One may come twice.
    pub fn pinned_references(&self, rules: RulesVersion) -> impl Iterator<Item = (&String, &Name)> {
        let agreed_links = self.keyed.iter().flat_map(move |keyed| keyed.agreed_links(rules));
        self.checked_references().chain(agreed_links)
    }

    pub(crate) fn has_agreed_links(&self, rules: RulesVersion) -> bool {
        self.keyed.as_ref().is_some_and(|keyed| keyed.agreed_links(rules).next().is_some())
    }

    /// The types that it pins through a reference that a step can set.
    pub fn later_links(&self, rules: RulesVersion) -> impl Iterator<Item = &Name> {
        self.pinned_references(rules)
            .filter(|(field, _)| self.is_set_by_step(field))
            .map(|(_, target)| target)
    }

    /// Whether a step can change this field, or the one that contains it.
    pub fn is_set_by_step(&self, field: &str) -> bool {
        self.keyed.as_ref().is_some_and(|keyed| keyed.is_set_by_step(field))
    }
}

impl KeyRules {
    /// The references that an agreed step can set, so that the parties never see their targets.
    /// They do see one that a move reads, because they must sign for it again. Before version 6 of
    /// the rules, none counts.
    pub fn agreed_links(&self, rules: RulesVersion) -> impl Iterator<Item = (&String, &Name)> {
        self.references.iter().filter(move |(field, _)| {
            rules.pins_later_links()
                && self.is_set_by_step(field)
                && !self.moves.iter().any(|definition| definition.reads(outer_field(field)))
        })
    }

    fn is_set_by_step(&self, field: &str) -> bool {
        let outer = outer_field(field);
        self.steps().flat_map(|step| &step.fields).any(|set| set == field || set == outer)
    }
}

/// Returns the top-level field of a path such as `lines.lot`.
pub(crate) fn outer_field(field: &str) -> &str {
    field.split_once('.').map_or(field, |(outer, _)| outer)
}

impl Step {
    /// Whether both lead between the same states, and need the same signatures and checks.
    pub(crate) fn has_conditions_of(&self, other: &Self) -> bool {
        self.from == other.from
            && self.to == other.to
            && self.policy == other.policy
            && self.is_match() == other.is_match()
            && without_messages(&self.checks) == without_messages(&other.checks)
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
fn remove_annotations(schema: &mut Value, rules: RulesVersion) {
    let Value::Object(keywords) = schema else { return };
    keywords
        .retain(|keyword, value| !(ANNOTATIONS.contains(&keyword.as_str()) && value.is_string()));
    if rules.ignores_field_order() {
        keywords.remove(ORDER);
    }

    let remove_within = |subschema: &mut Value| remove_annotations(subschema, rules);
    for (keyword, value) in keywords {
        match value {
            Value::Object(named) if NAMED_SCHEMAS.contains(&keyword.as_str()) => {
                named.values_mut().for_each(remove_within)
            }
            _ if !SUBSCHEMAS.contains(&keyword.as_str()) => {}
            Value::Array(list) => list.iter_mut().for_each(remove_within),
            single => remove_within(single),
        }
    }
}

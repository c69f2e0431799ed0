//! The parts of a record type that its parties sign. A change of any other part makes no new
//! version.

use serde_json::Value;

use super::{Check, KeyRules, Privacy, RecordType, Step};
use minidlt_core::types::{Name, RulesVersion};

/// From these rules on, a later link pins the version of its target even if no check reads that.
pub const PINNED_LINKS_SINCE: RulesVersion = RulesVersion::SIXTH;
/// From these rules on, the order of a type's fields makes no version.
const FREE_ORDER_SINCE: RulesVersion = RulesVersion::SIXTH;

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
    /// Whether both judge every edit alike, and have their fields in the same order.
    pub fn has_terms_of(&self, other: &Self) -> bool {
        self.has_terms_under(other, RulesVersion::FIFTH)
    }

    /// Whether a change from one to the other makes no version under these rules.
    pub fn has_terms_under(&self, other: &Self, rules: RulesVersion) -> bool {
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
            && (*schema == other.schema
                || self.binding_schema(rules) == other.binding_schema(rules))
    }

    /// Whether both have the same states, and the same steps with the same signers and checks.
    pub fn has_steps_of(&self, other: &Self) -> bool {
        let states = |record_type: &Self| binding_rules(record_type.keyed.as_ref()?).states;
        states(self) == states(other)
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
            rules >= PINNED_LINKS_SINCE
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
    if rules >= FREE_ORDER_SINCE {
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

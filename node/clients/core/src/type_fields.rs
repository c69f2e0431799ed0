//! What a record type says about the fields of its records, for those who read and write tables.

use std::collections::BTreeSet;

use minidlt_rules::{
    record_type::RecordType,
    registry::{KeyRules, Move, Policy, pointer_steps},
};
use serde_json::Value;

#[derive(Debug, Clone, Default)]
pub struct TypeFields {
    pub schema: Value,
    pub key: Vec<String>,
    /// The JSON pointers to the fields that name holders.
    pub holder_pointers: Vec<String>,
    /// The top-level fields that the type names outside its schema.
    pub named: BTreeSet<String>,
}

impl TypeFields {
    pub fn of(record_type: &RecordType) -> Self {
        let holders = record_type.privacy().into_iter().flat_map(|privacy| privacy.pointers());
        Self {
            schema: record_type.schema.content().to_json().unwrap_or_default(),
            key: record_type.keyed.as_ref().map(|rules| rules.key.clone()).unwrap_or_default(),
            holder_pointers: holders.map(String::from).collect(),
            named: named_by(record_type),
        }
    }
}

fn named_by(record_type: &RecordType) -> BTreeSet<String> {
    let mut named: BTreeSet<_> = record_type.indexes.iter().map(top_of_path).collect();
    named.extend(record_type.policy.iter().flat_map(Policy::pointers).filter_map(top_of_pointer));
    named.extend(record_type.keyed.iter().flat_map(named_by_rules));

    // These include the checks of steps, and the computed fields.
    for compiled in record_type.compiled_checks().unwrap_or_default() {
        named.extend(compiled.rule.uses().fields.iter().cloned());
        named.extend(compiled.check.field.iter().map(top_of_path));
    }
    named
}

fn named_by_rules(rules: &KeyRules) -> Vec<String> {
    let paths = rules.key.iter().chain(&rules.fixed).chain(rules.references.keys());
    let mut named: Vec<_> = paths.map(top_of_path).collect();

    named.extend(rules.states.iter().map(|states| states.field.clone()));
    named.extend(rules.steps().flat_map(|step| step.fields.clone()));
    named.extend(rules.moves.iter().flat_map(named_by_move));

    let signers = rules.policies().flat_map(Policy::pointers);
    let holders = rules.private.iter().flat_map(|privacy| privacy.pointers());
    named.extend(signers.chain(holders).filter_map(top_of_pointer));
    named
}

fn named_by_move(stated: &Move) -> Vec<String> {
    let others = [stated.each.as_deref(), stated.date.as_deref()];
    let values = stated.values().into_iter().chain(others).flatten();

    let mut named: Vec<_> = values.filter_map(top_of_pointer).collect();
    named.extend(stated.when.iter().flat_map(|condition| condition.fields()).map(String::from));
    named
}

fn top_of_path(path: impl AsRef<str>) -> String {
    path.as_ref().split('.').next().unwrap_or_default().into()
}

/// `None` for a constant.
fn top_of_pointer(value: &str) -> Option<String> {
    pointer_steps(value).next().map(String::from)
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn field_is_named_by_any_part_of_a_definition() {
        let step = json!({
            "from": "open",
            "to": "paid",
            "fields": ["paid_on"],
            "policy": {"organisation_in": "/bank/name", "role": "submitter"},
            "checks": [{"rule": "self.due > 0"}],
        });
        let record_type = from_value(json!({
            "schema": {},
            "revision": 1,
            "indexes": ["region"],
            "checks": [{"rule": "self.kg > 0"}],
            "keyed": {
                "key": ["id"],
                "fixed": ["made"],
                "references": {"parts.lot": "lot"},
                "states": {"field": "status", "first": ["open"], "steps": [step]},
                "private": {"holders": ["/buyer", "Org01"]},
                "moves": [{"book": "cash", "asset": "EUR", "from": "/payer", "amount": "/sum"}],
            },
        }));

        let named = Vec::from_iter(TypeFields::of(&record_type.unwrap()).named).join(" ");
        assert_eq!(named, "bank buyer due id kg made paid_on parts payer region status sum");
    }
}

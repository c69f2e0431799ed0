//! Warns of fields that a step sets and a move reads. Its author expects only that step to set
//! them, but a new record can have them already.

use minidlt_protocol::registry::{RecordType, Step};

pub struct Warning {
    /// The step's place in a type file.
    pub place: String,
    pub text: String,
}

pub fn warnings(record_type: &RecordType) -> Vec<Warning> {
    let Some(states) = record_type.states() else { return Vec::new() };

    let mut warnings = Vec::new();
    for (at, step) in states.steps.iter().enumerate() {
        for field in step.fields.iter().filter(|field| is_unguarded(field, record_type)) {
            let text = text(field, step, &states.field);
            warnings.push(Warning { place: format!("states.steps.{at}"), text });
        }
    }
    warnings
}

/// Whether the field decides if a move applies, and no check of a new record looks at it.
fn is_unguarded(field: &str, record_type: &RecordType) -> bool {
    let mut conditions = record_type.moves().iter().filter_map(|stated| stated.when.as_ref());
    if !conditions.any(|condition| condition.fields().any(|read| read == field)) {
        return false;
    }

    let mut checks = record_type.compiled_checks().unwrap_or_default().iter();
    !checks.any(|check| check.step.is_none() && check.rule.uses().reads(field))
}

fn text(field: &str, step: &Step, state_field: &str) -> String {
    format!(
        "the step {} sets {field}, which decides what moves, but whoever creates a record can set \
         it, too; to prevent that, add a check such as \"!has(self.{field}) || \
         self.{state_field} == '{}'\"",
        step.name(),
        step.to
    )
}

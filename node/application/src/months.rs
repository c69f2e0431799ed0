//! Warns of the rules of a type that may give `addMonths` a date-time, because it counts in UTC.

use std::{collections::BTreeMap, fmt};

use minidlt_cel::{Reference, Shape, adds_months, adds_months_to_time};
use minidlt_protocol::{
    registry::{Check, ComputedField, KeyRules, RecordType},
    types::Name,
};

/// A check, a formula or the condition of a move.
pub struct RuleWithMonths {
    /// Its place in a type file, such as `checks.2`.
    pub place: String,
    /// The field that it computes, if it is a formula.
    field: Option<String>,
    source: String,
    /// Whether `self` is an item of a list, and not the record.
    is_of_item: bool,
}

impl fmt::Display for RuleWithMonths {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let subject = match &self.field {
            Some(field) => format!("the formula of {field:?}"),
            None => format!("`{}`", self.source.split_whitespace().collect::<Vec<_>>().join(" ")),
        };
        write!(
            f,
            "{subject} may give addMonths a date-time, and it counts in UTC: a month after \
             2026-03-01T00:00:00+01:00 is 29 March; to count local days, use a field with \
             `format: date`"
        )
    }
}

/// Returns the rules to warn of. Any field of a referenced type that `types` lacks may be a
/// date-time.
pub fn warnings(
    record_type: &RecordType,
    types: &BTreeMap<Name, RecordType>,
) -> Vec<RuleWithMonths> {
    let mut rules = rules_of(record_type);
    rules.retain(|rule| adds_months(&rule.source));
    if rules.is_empty() {
        return rules;
    }

    let mut targets = BTreeMap::new();
    for (field, target) in record_type.keyed.iter().flat_map(|rules| &rules.references) {
        targets.insert(field, types.get(target).map(shape_of));
    }
    let references: Vec<_> =
        targets.iter().map(|(field, shape)| Reference { field, shape: shape.as_ref() }).collect();

    let record = shape_of(record_type);
    let item = Shape::default();
    rules.retain(|rule| {
        let shape = if rule.is_of_item { &item } else { &record };
        adds_months_to_time(&rule.source, shape, &references)
    });
    rules
}

fn rules_of(record_type: &RecordType) -> Vec<RuleWithMonths> {
    let mut rules = Vec::new();
    for (at, check) in record_type.checks.iter().enumerate() {
        let mut rule = of_check(format!("checks.{at}"), check);
        if let Some(computed) = ComputedField::of(check) {
            rule.place = format!("computed.{}", computed.name);
            rule.field = Some(computed.name.to_string());
        }
        rules.push(rule);
    }

    for (number, step) in record_type.keyed.iter().flat_map(KeyRules::steps).enumerate() {
        for (at, check) in step.checks.iter().enumerate() {
            rules.push(of_check(format!("states.steps.{number}.checks.{at}"), check));
        }
    }

    for stated in record_type.moves() {
        let Some(condition) = stated.when.as_ref() else { continue };
        rules.push(RuleWithMonths {
            place: "moves".into(),
            field: None,
            source: condition.as_str().into(),
            is_of_item: stated.each.is_some(),
        });
    }
    rules
}

fn of_check(place: String, check: &Check) -> RuleWithMonths {
    RuleWithMonths { place, field: None, source: check.expression().into(), is_of_item: false }
}

fn shape_of(record_type: &RecordType) -> Shape {
    Shape::of(&record_type.schema.content().to_json().unwrap_or_default())
}

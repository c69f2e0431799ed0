//! Computed fields for `minidlt record-type check`, which has no referenced records.

use std::error::Error;

use minidlt_protocol::{
    keyed::Calculator,
    record_type::{RecordType, Schema},
    transaction::Content,
};
use serde_json::Value;

pub struct OfflineFormulas<'a> {
    record_type: &'a RecordType,
    calculator: Option<Calculator>,
    /// The type without the unknown fields of the last row that had some.
    reduced: Option<(Vec<String>, RecordType)>,
}

impl<'a> OfflineFormulas<'a> {
    pub fn new(record_type: &'a RecordType) -> Self {
        Self { record_type, calculator: Calculator::new(record_type), reduced: None }
    }

    /// Fills what can be computed. Returns the type without the parts that need the rest.
    pub fn fill(&mut self, content: &mut Content) -> Result<&RecordType, Box<dyn Error>> {
        let Some(calculator) = &self.calculator else { return Ok(self.record_type) };
        let mut record = content.to_json()?;
        calculator.fill(&mut record)?;
        let unknown: Vec<_> = calculator.unknown_fields(&record).into_iter().cloned().collect();
        record
            .as_object_mut()
            .into_iter()
            .for_each(|fields| fields.retain(|field, _| !unknown.contains(field)));
        *content = Content::from_json(&record);
        if unknown.is_empty() {
            return Ok(self.record_type);
        }
        let reduced = match self.reduced.take() {
            Some((fields, reduced)) if fields == unknown => reduced,
            _ => without(self.record_type, &unknown)?,
        };
        Ok(&self.reduced.insert((unknown, reduced)).1)
    }
}

fn without(whole: &RecordType, fields: &[String]) -> Result<RecordType, Box<dyn Error>> {
    let mut schema = whole.schema.content().to_json()?;
    if let Some(Value::Array(required)) = schema.get_mut("required") {
        required.retain(|name| fields.iter().all(|field| name != field));
    }
    let mut reduced = RecordType::new(Schema::compile(&Content::from_json(&schema))?);
    reduced.policy = whole.policy.clone();
    reduced.keyed = whole.keyed.clone();
    if let Some(rules) = &mut reduced.keyed {
        rules.moves.retain(|stated| !fields.iter().any(|field| stated.reads(field)));
    }
    reduced.checks = whole.checks.clone();
    for (check, compiled) in reduced.checks.iter_mut().zip(whole.compiled_checks()?) {
        if fields.iter().any(|field| compiled.rule.uses().reads(field)) {
            // The other checks keep their numbers.
            check.rule = "true".into();
        }
    }
    Ok(reduced)
}

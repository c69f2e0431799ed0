//! Evaluates the formulas of a type. It is advice: the rules of blocks only run their checks.

use minidlt_cel::{FailureKind, FormulaError, FormulaInputs, Input, Record};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{
    detail::{ErrorDetail, pointer},
    edits::{Candidate, Targets, referenced},
    keyed::{RecordId, is_same, json},
    registry::{ComputedField, RecordType},
    schema::SchemaMismatch,
};
use minidlt_core::{content::Content, types::Timestamp};

/// Which computed fields a row leaves open. `empty`: those that are missing, null or empty text.
/// `unchanged`: also those that repeat the record's value.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(inline)]
pub enum Compute {
    Empty,
    Unchanged,
}

impl Compute {
    pub fn is_open(self, field: &str, row: &Value, record: &Value) -> bool {
        let given = &row[field];
        given.is_null()
            || given == ""
            || (self == Self::Unchanged && is_same(given, &record[field]))
    }
}

/// What a computed field gets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ComputedValue {
    pub field: String,
    /// Left out if the record must lack the field.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::optional::present"
    )]
    pub value: Option<Value>,
}

impl ComputedValue {
    pub fn apply(&self, record: &mut Value) {
        let Some(fields) = record.as_object_mut() else { return };
        fields.remove(&self.field);
        fields.extend(self.value.clone().map(|value| (self.field.clone(), value)));
    }

    pub fn apply_all(values: &[Self], content: Content) -> Content {
        if values.is_empty() {
            return content;
        }
        let mut record = json(&content);
        values.iter().for_each(|value| value.apply(&mut record));
        Content::from_json(&record)
    }
}

#[derive(Debug, Clone)]
pub struct Formula {
    pub field: String,
    pub inputs: FormulaInputs,
    /// The position of its check.
    check: usize,
    /// Without a result, the field is then null.
    is_required: bool,
}

impl Formula {
    /// In the order of their checks, in which a type file puts inputs first.
    pub fn all(of: &RecordType) -> Vec<Self> {
        if ComputedField::all(&of.checks).next().is_none() {
            return vec![];
        }
        let schema = json(of.schema.content());
        let formula = |(position, check)| {
            let computed = ComputedField::of(check)?;
            let is_required = schema["required"]
                .as_array()
                .into_iter()
                .flatten()
                .any(|name| name == computed.name);
            Some(Self {
                field: computed.name.into(),
                inputs: computed.inputs().ok()?,
                check: position,
                is_required,
            })
        };
        of.checks.iter().enumerate().filter_map(formula).collect()
    }

    pub(super) fn value_in(&self, record: &Value) -> ComputedValue {
        ComputedValue { field: self.field.clone(), value: record.get(&self.field).cloned() }
    }

    pub(crate) fn evaluate(
        &self,
        of: &RecordType,
        content: &Content,
        targets: &Targets,
        fuel: &mut u64,
    ) -> Result<ComputedValue, SchemaMismatch> {
        let rule = &of.compiled_checks().map_err(SchemaMismatch::unreadable)?[self.check].rule;
        let content = content.in_place().map_err(SchemaMismatch::unreadable)?;
        targets.check_standing()?;
        let mut refs = Vec::new();
        for field in &rule.uses().refs {
            match targets.of_field(content, field) {
                Some(records) => refs.extend(
                    referenced(content, field, records).map(|found| (field.as_str(), found)),
                ),
                // The evaluation reports that.
                None if *fuel == 0 => {}
                None => {
                    let cause = format!(
                        "the record in {field} cannot be read; load it first, or give the value"
                    );
                    return Err(self.error(FailureKind::MissingValue, &cause, None));
                }
            }
        }
        let record = Record { content, shape: of.schema.shape() };
        let input = Input { record, old: None, refs: &refs, now: Timestamp::from_millis(0) };
        let value = rule.solve(&self.field, &input, fuel).map_err(|error| match &error {
            FormulaError::Failure(failure) => {
                self.error(failure.kind, &error, failure.field.clone())
            }
            _ => self.error(FailureKind::WrongType, &error, None),
        })?;
        Ok(ComputedValue {
            field: self.field.clone(),
            value: value.or(self.is_required.then_some(Value::Null)),
        })
    }

    /// Returns the refusal to copy from a record that its user has made private.
    pub(super) fn withheld(&self, source: &RecordId) -> SchemaMismatch {
        let cause = format!(
            "it reads the private record {} {}, whose type has not always been private; give the \
             value",
            source.record_type,
            source.name()
        );
        self.error(FailureKind::MissingValue, &cause, None)
    }

    fn error(
        &self,
        kind: FailureKind,
        cause: &dyn ToString,
        input: Option<String>,
    ) -> SchemaMismatch {
        let message = format!("{} cannot be computed: {}", self.field, cause.to_string());
        let place = input.unwrap_or_else(|| pointer("", &self.field));
        let error = ErrorDetail::new(kind.code(), &message)
            .with("check", &(self.check + 1))
            .with("pointer", &place);
        SchemaMismatch::Check(error.into())
    }
}

/// Computes the fields of new records without a ledger.
#[derive(Debug, Clone)]
pub struct Calculator {
    record_type: RecordType,
    formulas: Vec<Formula>,
}

impl Calculator {
    /// `None` if the type has no computed fields.
    pub fn new(of: &RecordType) -> Option<Self> {
        let formulas = Formula::all(of);
        (!formulas.is_empty()).then(|| Self { record_type: of.clone(), formulas })
    }

    /// The empty fields of a record that depend on referenced records.
    pub fn unknown_fields(&self, record: &Value) -> Vec<&String> {
        let mut unknown = Vec::new();
        for Formula { field, inputs, .. } in self.open(record) {
            if !inputs.refs.is_empty() || inputs.fields.iter().any(|input| unknown.contains(&input))
            {
                unknown.push(field);
            }
        }
        unknown
    }

    /// Fills the other empty fields, and returns their values.
    pub fn fill(&self, record: &mut Value) -> Result<Vec<ComputedValue>, SchemaMismatch> {
        let unknown = self.unknown_fields(record);
        let mut values = Vec::new();
        let mut fuel = None;
        let mut filled = record.clone();
        for formula in
            self.open(record).into_iter().filter(|formula| !unknown.contains(&&formula.field))
        {
            let content = Content::from_json(&filled);
            let fuel =
                fuel.get_or_insert_with(|| Candidate::new(&self.record_type, &content).fuel());
            let value = formula.evaluate(&self.record_type, &content, &Targets::default(), fuel)?;
            value.apply(&mut filled);
            values.push(value);
        }
        *record = filled;
        Ok(values)
    }

    fn open(&self, record: &Value) -> Vec<&Formula> {
        self.formulas
            .iter()
            .filter(|formula| Compute::Empty.is_open(&formula.field, record, &Value::Null))
            .collect()
    }
}

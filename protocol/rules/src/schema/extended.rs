//! Extended schemas: JSON Schema 2020-12 and draft-07, with references inside the schema.
//!
//! ```text
//! schema ─▶ compile ─▶ parts ─▶ cost
//!                        ▼
//! record ─▶ datum ───▶ check ─▶ faults ─▶ words
//! ```
//!
//! No library does what a rule of blocks needs. `boon` applies a shared part once for each way that
//! leads to it, which takes exponential time; it divides floats, and its formats and addresses
//! depend on the version of Unicode. Here each part is applied to each value at most once, so the
//! cost is known before the check, and no step is counted during it.

mod assertion;
mod check;
mod compile;
mod cost;
mod datum;
mod decimal;
mod decimal_texts;
mod fault;
mod flaws;
mod format;
mod keyword;
mod part;
mod pattern;
mod uri;

use minidlt_core::codec::Json;
use serde_json::Value;

pub use self::{
    compile::MAX_SUBSCHEMAS,
    cost::MAX_NESTED_SCHEMAS,
    pattern::{MAX_PATTERN_BYTES, with_patterns},
};
use self::{datum::Datum, decimal_texts::DecimalTexts, flaws::Flaws, part::Part};
use super::{SchemaError, SchemaMismatch, cost::ValidationCost, pattern::PatternCompiler};

/// A compiled extended schema.
pub struct ExtendedSchema {
    /// The first is the whole schema.
    parts: Vec<Part>,
    pub cost: ValidationCost,
    /// Whether a part asks which members or items others have evaluated.
    has_unevaluated: bool,
    /// Whether a part has `format: decimal`.
    pub has_decimals: bool,
}

impl ExtendedSchema {
    pub fn compile(schema: &Value, patterns: &mut PatternCompiler) -> Result<Self, SchemaError> {
        let mut flaws = Flaws::default();
        let (parts, places) = compile::parts(schema, patterns, &mut flaws);
        match cost::of(&parts, &places, &mut flaws) {
            Some(cost) if flaws.is_empty() => Ok(Self {
                cost,
                has_unevaluated: parts.iter().any(Part::has_unevaluated),
                has_decimals: parts.iter().any(|part| part.is_decimal),
                parts,
            }),
            _ => Err(SchemaError::Invalid(flaws.to_string())),
        }
    }

    pub fn fits(&self, record: Json<'_>) -> bool {
        let record = Datum::read(&mut record.cursor());
        check::faults(&self.parts, self.has_unevaluated, &record, None, None).is_empty()
    }

    /// Checks a record, or `only` these members of it.
    pub fn check(&self, record: Json<'_>, only: Option<&[&str]>) -> Result<(), SchemaMismatch> {
        self.check_datum(&Datum::read(&mut record.cursor()), only, None)
    }

    /// Checks as [`Self::check`] does, and also applies `format: decimal` to the texts that the
    /// record does not keep from `before`.
    pub fn check_decimals(
        &self,
        before: Option<Json<'_>>,
        record: Json<'_>,
        only: Option<&[&str]>,
    ) -> Result<(), SchemaMismatch> {
        let record = Datum::read(&mut record.cursor());
        let strict = self.check_datum(&record, only, Some(&DecimalTexts::default()));
        let Some(before) = before.filter(|_| strict.is_err()) else { return strict };

        let decimals = DecimalTexts::keeping(&Datum::read(&mut before.cursor()), &record);
        self.check_datum(&record, only, Some(&decimals))
    }

    fn check_datum(
        &self,
        record: &Datum<'_>,
        only: Option<&[&str]>,
        decimals: Option<&DecimalTexts>,
    ) -> Result<(), SchemaMismatch> {
        let faults = check::faults(&self.parts, self.has_unevaluated, record, only, decimals);
        if faults.is_empty() { Ok(()) } else { Err(faults.explain(&self.parts, record)) }
    }
}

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
use self::{datum::Datum, flaws::Flaws, part::Part};
use super::{SchemaError, SchemaMismatch, cost::ValidationCost, pattern::PatternCompiler};

/// A compiled extended schema.
pub struct ExtendedSchema {
    /// The first is the whole schema.
    parts: Vec<Part>,
    pub cost: ValidationCost,
    /// Whether a part asks which members or items others have evaluated.
    has_unevaluated: bool,
}

impl ExtendedSchema {
    pub fn compile(schema: &Value, patterns: &mut PatternCompiler) -> Result<Self, SchemaError> {
        let mut flaws = Flaws::default();
        let (parts, places) = compile::parts(schema, patterns, &mut flaws);
        match cost::of(&parts, &places, &mut flaws) {
            Some(cost) if flaws.is_empty() => {
                Ok(Self { cost, has_unevaluated: parts.iter().any(Part::has_unevaluated), parts })
            }
            _ => Err(SchemaError::Invalid(flaws.to_string())),
        }
    }

    pub fn fits(&self, record: Json<'_>) -> bool {
        check::faults(&self.parts, self.has_unevaluated, &Datum::read(&mut record.cursor()), None)
            .is_empty()
    }

    /// Checks a record, or `only` these members of it.
    pub fn check(&self, record: Json<'_>, only: Option<&[&str]>) -> Result<(), SchemaMismatch> {
        let record = Datum::read(&mut record.cursor());
        let faults = check::faults(&self.parts, self.has_unevaluated, &record, only);
        if faults.is_empty() { Ok(()) } else { Err(faults.explain(&self.parts, &record)) }
    }
}

//! Basic schemas: those that all versions of the rules take.
//!
//! Their engine is the crate `boon`. All nodes must get the same answer, so its version is pinned,
//! and [`keywords`] excludes everything that would be fetched, refer to itself, or depend on the
//! order of a hash map. Old blocks were judged by this code: what it accepts, and at which cost,
//! stays as it is.

mod exact;
mod keywords;
mod misfit;

use boon::{CompileError, Compiler, Draft, SchemaIndex, Schemas, UrlLoader, ValidationError};
use serde_json::Value;

use self::exact::Exact;
pub use self::keywords::{InexactBound, MAX_BASIC_PATTERN_BYTES, MAX_BASIC_SUBSCHEMAS, walk};
use super::{SchemaError, SchemaMismatch, cost::ValidationCost, pattern::PatternCompiler};
use crate::detail::ErrorDetail;
use minidlt_core::{codec::clip, content::Content};

/// The URL under which the engine gets the schema. Nothing is fetched from it.
const LOCATION: &str = "urn:minidlt:schema";

/// A compiled basic schema.
pub struct BasicSchema {
    engine: Engine,
    pub cost: ValidationCost,
    pub inexact: Option<InexactBound>,
    /// Only for a schema with an inexact bound.
    exact: Option<Exact>,
}

impl BasicSchema {
    pub fn compile(json: Value, patterns: &mut PatternCompiler) -> Result<Self, SchemaError> {
        let (cost, inexact) = walk(&json, patterns)?;
        let large = inexact.is_some().then(|| json.clone());
        let engine = Engine::compile(json)?;
        Ok(Self { engine, cost, inexact, exact: large.map(Exact::compile).transpose()? })
    }

    /// Checks a record. `value` is its JSON, `schema` this schema as its author wrote it.
    pub fn check(
        &self,
        record: &Content,
        value: Value,
        schema: &Content,
        exactly: bool,
    ) -> Result<(), SchemaMismatch> {
        match self.exact.as_ref().filter(|_| exactly) {
            Some(exact) => exact.check(record, value, schema),
            None => self.engine.check(&value, reason, schema),
        }
    }
}

/// A schema as the engine compiled it.
struct Engine {
    schemas: Schemas,
    index: SchemaIndex,
}

impl Engine {
    fn compile(json: Value) -> Result<Self, SchemaError> {
        let mut compiler = Compiler::new();
        compiler.set_default_draft(Draft::V2020_12);
        compiler.use_loader(Box::new(Nowhere));
        compiler.add_resource(LOCATION, json).map_err(|error| invalid(&error))?;
        let mut schemas = Schemas::new();
        let index = compiler.compile(LOCATION, &mut schemas).map_err(|error| invalid(&error))?;
        Ok(Self { schemas, index })
    }

    /// `reason` says in words what is wrong at one place. `schema` is the schema as its author
    /// wrote it.
    fn check(
        &self,
        value: &Value,
        reason: impl Fn(&ValidationError<'_, '_>) -> ErrorDetail,
        schema: &Content,
    ) -> Result<(), SchemaMismatch> {
        let misfit = |error| misfit::all(&error, reason, &schema.to_json().unwrap_or_default());
        self.schemas.validate(value, self.index).map_err(misfit)
    }
}

/// Refuses to load anything: a schema may not refer to others.
struct Nowhere;

impl UrlLoader for Nowhere {
    fn load(&self, url: &str) -> Result<Value, Box<dyn std::error::Error>> {
        Err(format!("{url} is not loaded: a schema is whole in itself").into())
    }
}

fn invalid(error: &CompileError) -> SchemaError {
    SchemaError::Invalid(match error {
        // The result of a change may hold this text, and all nodes must come to the same: it stays
        // as it is.
        CompileError::ValidationError { src, .. } => misfit::first(src, reason).to_string(),
        other => clip(&format!("{other:#}")),
    })
}

fn reason(error: &ValidationError<'_, '_>) -> ErrorDetail {
    misfit::detail(&error.kind)
}

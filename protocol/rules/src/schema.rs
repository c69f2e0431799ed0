//! Compiled schemas, and checking records against them.
//!
//! The engine is the crate `boon`. All nodes must get the same answer, so its version is pinned, and
//! [`keywords`] excludes everything that would be fetched, refer to itself, or depend on the order of a hash
//! map. The engine's explanation of a misfit may differ between versions, because it is only for people and never in a
//! block. `boon` is smaller than `jsonschema`, and its regular expressions do not backtrack.

mod exact;
mod keywords;
mod misfit;

use std::{fmt, sync::Arc};

use boon::{CompileError, Compiler, Draft, SchemaIndex, Schemas, UrlLoader, ValidationError};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};
use serde_json::Value;
use thiserror::Error;

use self::exact::Exact;
pub use self::keywords::{
    DRAFT, InexactBound, MAX_AUTOMATON_BYTES, MAX_PATTERN_BYTES, MAX_PATTERNS, MAX_SUBSCHEMAS, ValidationCost,
};
use minidlt_core::{
    codec::{self, Profile, clip},
    content::Content,
};

/// Limit: largest schema, in bytes as encoded.
pub const MAX_SCHEMA_BYTES: usize = 16 << 10;
/// Limit: most looks at one record: [`ValidationCost::checks`] times the number of values in the record.
pub const MAX_CHECKS_PER_RECORD: u64 = 1 << 18;
/// Limit: most looks at all records of a transaction.
pub const MAX_CHECKS: u64 = 1 << 20;
/// Limit: most bytes that patterns read: [`ValidationCost::patterns`] times the size of all records of a transaction.
pub const MAX_PATTERN_READS: u64 = 4 << 20;

/// The URL under which the engine gets the schema. Nothing is fetched from it.
const LOCATION: &str = "urn:minidlt:schema";

/// Why a schema is refused.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum SchemaError {
    #[error("{size} bytes, at most {MAX_SCHEMA_BYTES} are possible")]
    TooLarge { size: usize },
    #[error("not JSON in CBOR: {0}")]
    Form(String),
    #[error("'$schema' is {0:?}; schemas are of {DRAFT}")]
    Draft(String),
    #[error("the keyword {keyword:?} at {at} is not known here; node/docs/govern/record-types.md lists those that are")]
    Keyword { keyword: String, at: String },
    #[error("the pattern {pattern:?} at {at}: {reason}")]
    Pattern { pattern: String, at: String, reason: String },
    #[error("more than {MAX_SUBSCHEMAS} schemas within it")]
    TooMany,
    #[error("more than {MAX_PATTERNS} patterns within it")]
    TooManyPatterns,
    #[error(transparent)]
    Bound(#[from] InexactBound),
    #[error("{0}")]
    Invalid(String),
}

/// Why a record does not fit.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum SchemaMismatch {
    #[error("at {at}: {reason}")]
    Value { at: String, reason: String },
    #[error("checking it takes more than {limit} looks; make the records smaller, or fewer in a transaction")]
    Checks { limit: u64 },
    #[error("its patterns read more than {MAX_PATTERN_READS} bytes; make the records smaller, or fewer")]
    PatternReads,
}

/// A compiled JSON Schema. Two are equal if their encoded bytes are.
#[derive(Clone, JsonSchema)]
#[schemars(inline, with = "bool", extend("type" = ["object", "boolean"]), description = "")]
pub struct Schema(Arc<CompiledSchema>);

struct CompiledSchema {
    content: Content,
    engine: Engine,
    load: ValidationCost,
    inexact: Option<InexactBound>,
    /// Only for a schema with an inexact bound.
    exact: Option<Exact>,
}

impl PartialEq for Schema {
    fn eq(&self, other: &Self) -> bool {
        self.0.content == other.0.content
    }
}

impl Eq for Schema {}

impl fmt::Debug for Schema {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Schema").field(&self.0.content).finish()
    }
}

impl Serialize for Schema {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.0.content.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Schema {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::compile(&Content::deserialize(deserializer)?).map_err(D::Error::custom)
    }
}

/// Makes the quick checks of a schema: its size, and that it is JSON.
pub fn check_form(content: &Content) -> Result<(), SchemaError> {
    let size = content.as_bytes().len();
    if size > MAX_SCHEMA_BYTES {
        return Err(SchemaError::TooLarge { size });
    }
    codec::scan(content.as_bytes(), Profile::Json).map(|_| ()).map_err(|error| SchemaError::Form(error.to_string()))
}

impl Schema {
    pub fn compile(content: &Content) -> Result<Self, SchemaError> {
        check_form(content)?;
        let json = content.to_json().map_err(|error| SchemaError::Form(error.to_string()))?;
        let (load, inexact) = keywords::walk(&json)?;
        let large = inexact.is_some().then(|| json.clone());
        let engine = Engine::compile(json)?;
        let exact = large.map(Exact::compile).transpose()?;
        Ok(Self(Arc::new(CompiledSchema { content: content.clone(), engine, load, inexact, exact })))
    }

    /// Checks that the engine can apply all bounds exactly. This is no rule of blocks, because older types may fail it.
    pub fn check_bounds(&self) -> Result<(), SchemaError> {
        self.0.inexact.clone().map_or(Ok(()), |inexact| Err(inexact.into()))
    }

    /// The highest cost of checking one value.
    pub(crate) fn load(&self) -> ValidationCost {
        self.0.load
    }

    pub fn content(&self) -> &Content {
        &self.0.content
    }

    /// Checks the records of one transaction. Returns the index of the first one that does not fit, and the reason.
    /// Bounds from 2^53 to 2^64 are not exact. This must stay so, because old blocks were checked like this.
    pub fn check(&self, records: &[Content]) -> Result<(), (usize, SchemaMismatch)> {
        self.check_with(None, records)
    }

    /// The same as [`Self::check`], but with all bounds exact.
    pub fn check_exactly(&self, records: &[Content]) -> Result<(), (usize, SchemaMismatch)> {
        self.check_with(self.0.exact.as_ref(), records)
    }

    fn check_with(&self, exact: Option<&Exact>, records: &[Content]) -> Result<(), (usize, SchemaMismatch)> {
        let ValidationCost { checks, patterns } = self.0.load;
        let (mut validation_cost, mut reads) = (0u64, 0u64);
        for (at, record) in records.iter().enumerate() {
            let unreadable =
                |error: codec::CodecError| SchemaMismatch::Value { at: "/".into(), reason: error.to_string() };
            let value = record.to_json().map_err(|error| (at, unreadable(error)))?;
            let takes = checks.saturating_mul(keywords::values(&value));
            validation_cost = validation_cost.saturating_add(takes);
            reads = reads.saturating_add(patterns.saturating_mul(record.as_bytes().len() as u64));
            let over = [(takes, MAX_CHECKS_PER_RECORD), (validation_cost, MAX_CHECKS)]
                .into_iter()
                .find(|(had, limit)| had > limit);
            if let Some((_, limit)) = over {
                return Err((at, SchemaMismatch::Checks { limit }));
            }
            if reads > MAX_PATTERN_READS {
                return Err((at, SchemaMismatch::PatternReads));
            }
            let fits = match exact {
                Some(exact) => exact.check(record, value, &self.0.content),
                None => self.0.engine.check(&value, reason, &self.0.content),
            };
            fits.map_err(|misfit| (at, misfit))?;
        }
        Ok(())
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

    /// `reason` says in words what is wrong at one place. `schema` is the schema as its author wrote it.
    fn check(
        &self,
        value: &Value,
        reason: impl Fn(&ValidationError<'_, '_>) -> String,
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
        // The result of a change may hold this text, and all nodes must come to the same: it stays as it is.
        CompileError::ValidationError { src, .. } => misfit::first(src, reason).to_string(),
        other => clip(&format!("{other:#}")),
    })
}

fn reason(error: &ValidationError<'_, '_>) -> String {
    error.kind.to_string()
}

//! Compiled schemas, and checking records against them.
//!
//! | a schema is | if | taken | checked by |
//! |---|---|---|---|
//! | [`basic`] | version 2 of the rules takes it | always | the crate `boon` |
//! | [`extended`] | otherwise | from version 3 on | our own code |
//!
//! Only its bytes decide which of the two a schema is. So a type keeps its meaning and its cost
//! when the rules change, and the registry can be read without knowing their version.
//!
//! Costs are counted in *looks*. One look applies one part of a schema to one value.

mod automaton;
mod basic;
mod budget;
mod cost;
mod extended;
mod mismatch;
mod pattern;
mod syntax;

use std::{
    fmt,
    sync::{Arc, OnceLock},
};

use minidlt_cel::{Declared, Shape};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};
use serde_json::Value;
use thiserror::Error;

pub(crate) use self::extended::with_patterns;
pub use self::{
    automaton::MAX_AUTOMATON_BYTES,
    basic::{InexactBound, MAX_BASIC_PATTERN_BYTES, MAX_BASIC_SUBSCHEMAS},
    budget::MAX_COMPILE_COST,
    cost::{MAX_CHECKS, MAX_CHECKS_PER_RECORD, MAX_PATTERN_READS, ValidationCost},
    extended::{MAX_NESTED_SCHEMAS, MAX_PATTERN_BYTES, MAX_SUBSCHEMAS},
    mismatch::SchemaMismatch,
    pattern::MAX_PATTERNS,
};
use self::{
    basic::BasicSchema,
    extended::ExtendedSchema,
    pattern::{Mode, PatternCompiler},
};
use minidlt_core::{
    codec::{self, Json, Profile},
    content::Content,
    limits::MAX_TRANSACTION_BYTES,
    quotation::quote,
    types::RulesVersion,
};

/// Limit: largest schema, in bytes as encoded. The other half of its transaction is left for
/// policies and endorsements.
pub const MAX_SCHEMA_BYTES: usize = 32 << 10;
/// Limit: largest schema before version 3 of the rules.
pub const MAX_BASIC_SCHEMA_BYTES: usize = 16 << 10;
/// The version of JSON Schema of a schema that names none.
pub const DRAFT: &str = "https://json-schema.org/draft/2020-12/schema";

const _: () = assert!(2 * MAX_SCHEMA_BYTES <= MAX_TRANSACTION_BYTES);

/// Why a schema is refused.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum SchemaError {
    #[error("{size} bytes, at most {limit} are possible")]
    TooLarge { size: usize, limit: usize },
    #[error("not JSON in CBOR: {0}")]
    Form(String),
    #[error("'$schema' is {}; schemas are of {DRAFT}", quote(.0))]
    Draft(String),
    #[error(
        "the keyword {} at {at} is not known here; node/docs/govern/record-types.md lists those \
         that are",
        quote(.keyword)
    )]
    Keyword { keyword: String, at: String },
    #[error("the pattern {} at {at}: {reason}", quote(.pattern))]
    Pattern { pattern: String, at: String, reason: String },
    #[error("more than {MAX_BASIC_SUBSCHEMAS} schemas within it")]
    TooMany,
    #[error("more than {MAX_PATTERNS} patterns within it")]
    TooManyPatterns,
    #[error(
        "compiling it takes more than {MAX_COMPILE_COST} looks; use fewer or simpler patterns, \
         maxLength instead of long repetitions, and shorter names"
    )]
    TooCostly,
    #[error(transparent)]
    Bound(#[from] InexactBound),
    #[error("{0}")]
    Invalid(String),
    #[error(
        "it needs version 3 of the rules, which members adopt with `minidlt rules adopt 3`. In \
         version {in_force}, which is in force: {reason}"
    )]
    Rules { in_force: RulesVersion, reason: Box<SchemaError> },
}

/// A compiled JSON Schema. Two are equal if their encoded bytes are.
#[derive(Clone, JsonSchema)]
#[schemars(inline, with = "bool", extend("type" = ["object", "boolean"]), description = "")]
pub struct Schema(Arc<CompiledSchema>);

struct CompiledSchema {
    content: Content,
    engine: Engine,
    compile_cost: u64,
    shape: OnceLock<Shape>,
    /// A basic schema in our own engine, which alone can check single fields.
    as_extended: OnceLock<Option<ExtendedSchema>>,
}

enum Engine {
    Basic(Box<BasicSchema>),
    /// An extended schema, with the reason why it is not basic.
    Extended(ExtendedSchema, SchemaError),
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
    check_size(content, MAX_SCHEMA_BYTES)?;
    codec::scan(content.as_bytes(), Profile::Json)
        .map(|_| ())
        .map_err(|error| SchemaError::Form(error.to_string()))
}

fn check_size(content: &Content, limit: usize) -> Result<(), SchemaError> {
    let size = content.as_bytes().len();
    if size > limit { Err(SchemaError::TooLarge { size, limit }) } else { Ok(()) }
}

fn decode(content: &Content, limit: usize) -> Result<Value, SchemaError> {
    check_size(content, limit)?;
    content.to_json().map_err(|error| SchemaError::Form(error.to_string()))
}

impl Schema {
    /// Compiles a schema that is on a ledger, by whichever version of the rules. A new one needs
    /// [`Self::compile_by`].
    pub fn compile(content: &Content) -> Result<Self, SchemaError> {
        Self::compile_in(Mode::Accepted, content, true)
    }

    /// Compiles a schema as this version of the rules does, with that version's error messages.
    pub fn compile_by(content: &Content, rules: RulesVersion) -> Result<Self, SchemaError> {
        Self::compile_in(rules.into(), content, rules.has_extended_schemas())
    }

    /// Compiles a schema as a basic one. If that fails and `may_be_extended` is set, compiles it as
    /// an extended one.
    fn compile_in(
        mode: Mode,
        content: &Content,
        may_be_extended: bool,
    ) -> Result<Self, SchemaError> {
        let mut patterns = PatternCompiler::new(mode);
        if mode == Mode::Metered {
            let looks = budget::structure_cost(&decode(content, MAX_SCHEMA_BYTES)?, 0);
            patterns.budget.spend(looks).map_err(|_| SchemaError::TooCostly)?;
        }

        let basic = decode(content, MAX_BASIC_SCHEMA_BYTES)
            .and_then(|json| BasicSchema::compile(json, &mut patterns));
        let engine = match basic {
            Ok(basic) => Ok(Engine::Basic(basic.into())),
            Err(reason) if !may_be_extended => Err(reason),
            Err(reason) => {
                ExtendedSchema::compile(&decode(content, MAX_SCHEMA_BYTES)?, &mut patterns)
                    .map(|extended| Engine::Extended(extended, reason))
            }
        };
        let engine =
            if patterns.budget.is_exceeded() { Err(SchemaError::TooCostly) } else { engine }?;

        let content = content.clone();
        let compile_cost = patterns.budget.spent;
        let (shape, as_extended) = Default::default();
        Ok(Self(Arc::new(CompiledSchema { content, engine, compile_cost, shape, as_extended })))
    }

    /// The types of its fields, for checks.
    pub(crate) fn shape(&self) -> &Shape {
        self.0.shape.get_or_init(|| Shape::of(&self.0.content.to_json().unwrap_or_default()))
    }

    /// The type of a field that is named as in queries, unless it may have plain text.
    pub fn declared(&self, field: &str) -> Option<Declared> {
        self.shape().declared(field)
    }

    /// The looks that were charged for compiling it, by version 4 of the rules or a later one.
    pub fn compile_cost(&self) -> u64 {
        self.0.compile_cost
    }

    /// Checks that this version of the rules accepts the schema.
    pub fn check_rules(&self, in_force: RulesVersion) -> Result<(), SchemaError> {
        match &self.0.engine {
            Engine::Extended(_, reason) if !in_force.has_extended_schemas() => {
                Err(SchemaError::Rules { in_force, reason: reason.clone().into() })
            }
            _ => Ok(()),
        }
    }

    /// Checks that the engine can apply all bounds exactly. The validity of a block does not depend
    /// on this check, because older types may fail it.
    pub fn check_bounds(&self) -> Result<(), SchemaError> {
        let Engine::Basic(basic) = &self.0.engine else { return Ok(()) };
        basic.inexact.clone().map_or(Ok(()), |inexact| Err(inexact.into()))
    }

    /// Checks that the engine can apply all bounds of a schema exactly, without compiling the
    /// schema.
    pub fn check_bounds_of(content: &Content) -> Result<(), SchemaError> {
        let walked = basic::walk(
            &decode(content, MAX_SCHEMA_BYTES)?,
            &mut PatternCompiler::new(Mode::Accepted),
        );
        walked.ok().and_then(|(_, inexact)| inexact).map_or(Ok(()), |inexact| Err(inexact.into()))
    }

    /// The highest cost of checking one value.
    pub fn load(&self) -> ValidationCost {
        match &self.0.engine {
            Engine::Basic(basic) => basic.cost,
            Engine::Extended(extended, _) => extended.cost,
        }
    }

    pub fn content(&self) -> &Content {
        &self.0.content
    }

    /// Checks the records of one transaction. Returns the index of the first one that does not fit,
    /// and the reason. In a basic schema, bounds from 2^53 to 2^64 are not exact. This must stay
    /// so, because old blocks were checked like this.
    pub fn check(&self, records: &[Content]) -> Result<(), (usize, SchemaMismatch)> {
        self.check_with(false, records)
    }

    /// Checks the records of one transaction like [`Self::check`], but applies all bounds exactly.
    pub fn check_exactly(&self, records: &[Content]) -> Result<(), (usize, SchemaMismatch)> {
        self.check_with(true, records)
    }

    /// Whether a part of it has `format: decimal`.
    pub(crate) fn has_decimals(&self) -> bool {
        matches!(&self.0.engine, Engine::Extended(extended, _) if extended.has_decimals)
    }

    /// Checks the new texts with `format: decimal` in a content, or `only` in these top-level
    /// fields. `before` is the content that it replaces. The content must have passed the rest of
    /// the schema, which bounds the cost.
    pub(crate) fn check_decimals(
        &self,
        before: Option<&Content>,
        content: &Content,
        only: Option<&[&str]>,
    ) -> Result<(), SchemaMismatch> {
        let extended = match &self.0.engine {
            Engine::Extended(extended, _) if extended.has_decimals => extended,
            _ => return Ok(()),
        };

        let before =
            before.map(Content::in_place).transpose().map_err(SchemaMismatch::unreadable)?;
        let record = content.in_place().map_err(SchemaMismatch::unreadable)?;
        extended.check_decimals(before, record, only)
    }

    /// Checks only these top-level fields of a content, for a record that may no longer fit the
    /// schema. Returns `None` if the whole content must be checked instead: `before` fits the
    /// schema, or either content is too large.
    pub(crate) fn check_outdated(
        &self,
        before: Option<&Content>,
        content: &Content,
        fields: &[&str],
    ) -> Option<Result<(), SchemaMismatch>> {
        let compile = || {
            ExtendedSchema::compile(
                &self.0.content.to_json().ok()?,
                &mut PatternCompiler::new(Mode::Accepted),
            )
            .ok()
        };
        let extended = match &self.0.engine {
            Engine::Extended(extended, _) => extended,
            Engine::Basic(_) => self.0.as_extended.get_or_init(compile).as_ref()?,
        };

        let ValidationCost { checks, patterns } = self.load();
        let is_affordable = |record: &Json<'_>| {
            patterns.saturating_mul(record.as_bytes().len() as u64) <= MAX_PATTERN_READS
                && checks.saturating_mul(record.cursor().values() as u64) <= MAX_CHECKS
        };

        if let Some(before) = before
            && extended.fits(before.in_place().ok().filter(is_affordable)?)
        {
            return None;
        }
        Some(extended.check(content.in_place().ok().filter(is_affordable)?, Some(fields)))
    }

    /// Checks records within the cost limits of one transaction. If `exactly` is set, all bounds
    /// are applied exactly.
    pub(crate) fn check_with<'a>(
        &self,
        exactly: bool,
        records: impl IntoIterator<Item = &'a Content>,
    ) -> Result<(), (usize, SchemaMismatch)> {
        let ValidationCost { checks, patterns } = self.load();
        // `boon` keeps all errors of a record in memory, so a basic schema has its own limit per
        // record.
        let per_record = if matches!(self.0.engine, Engine::Basic(_)) {
            MAX_CHECKS_PER_RECORD
        } else {
            MAX_CHECKS
        };

        let mut validation_cost = 0u64;
        let mut reads = 0u64;
        for (at, record) in records.into_iter().enumerate() {
            let unreadable = |error| (at, SchemaMismatch::unreadable(error));
            let value = record.in_place().map_err(unreadable)?;

            let takes = checks.saturating_mul(value.cursor().values() as u64);
            validation_cost = validation_cost.saturating_add(takes);
            reads = reads.saturating_add(patterns.saturating_mul(record.as_bytes().len() as u64));
            let over = [(takes, per_record), (validation_cost, MAX_CHECKS)]
                .into_iter()
                .find(|(had, limit)| had > limit);
            if let Some((_, limit)) = over {
                return Err((at, SchemaMismatch::Checks { limit }));
            }
            if reads > MAX_PATTERN_READS {
                return Err((at, SchemaMismatch::PatternReads));
            }

            let fits = match &self.0.engine {
                Engine::Basic(basic) => basic.check(
                    record,
                    value.decode().map_err(unreadable)?,
                    &self.0.content,
                    exactly,
                ),
                Engine::Extended(extended, _) => extended.check(value, None),
            };
            fits.map_err(|misfit| (at, misfit))?;
        }
        Ok(())
    }
}

//! Record types: the schema that records must fit, and the endorsements that they need.
//!
//! A record may name a type. It must fit that type in the registry after the previous block. This
//! is a rule of blocks: a block with a record that does not fit is invalid. Records without a type
//! are not checked.

use thiserror::Error;

use crate::detail::ErrorDetail;
use crate::registry::{MemberStatus, Registry};
pub use crate::{
    registry::{MAX_BLOCK_CHECK_COST, RecordType, Records, SCHEMA_CHECK_COST},
    schema::{
        DRAFT, MAX_AUTOMATON_BYTES, MAX_BASIC_PATTERN_BYTES, MAX_BASIC_SCHEMA_BYTES,
        MAX_BASIC_SUBSCHEMAS, MAX_CHECKS, MAX_CHECKS_PER_RECORD, MAX_COMPILE_COST,
        MAX_NESTED_SCHEMAS, MAX_PATTERN_BYTES, MAX_PATTERN_READS, MAX_PATTERNS, MAX_SCHEMA_BYTES,
        MAX_SUBSCHEMAS, Schema, SchemaError, SchemaMismatch, check_form,
    },
};
use minidlt_core::{
    calendar::rfc3339,
    codec::{self, CodecError, Profile},
    content::Content,
    private::{Attachment, PrivateError, fields_of},
    types::{Name, Timestamp},
};

/// Why a record with a type was refused.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum TypeRefused {
    #[error("there is no record type '{0}' on this ledger")]
    Unknown(Name),
    #[error("record type '{name}' is {standing}: no record of it is taken")]
    Inactive { name: Name, standing: MemberStatus },
    #[error("record {record} does not fit the {} of record type '{name}': {reason}", reason.part())]
    SchemaMismatch { name: Name, record: usize, reason: SchemaMismatch },
    #[error(
        "the policy of record type '{name}' is not met; missing: {missing}. Have it endorsed and \
         submit it with the endorsements"
    )]
    Policy { name: Name, missing: String },
    #[error(
        "a check of its record type holds only until {}; check the records and sign them again",
        rfc3339(*deadline)
    )]
    Deadline { deadline: Timestamp },
}

impl TypeRefused {
    /// A stable name for problem types and counters.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Unknown(_) => "unknown-record-type",
            Self::Inactive { .. } => "record-type-suspended",
            Self::SchemaMismatch { .. } | Self::Deadline { .. } => "record-does-not-fit",
            Self::Policy { .. } => "policy-not-met",
        }
    }
}

/// The type with this name, if it is active.
pub fn active<'a>(name: &Name, registry: &'a Registry) -> Result<&'a RecordType, TypeRefused> {
    let found =
        registry.record_types.get(name).ok_or_else(|| TypeRefused::Unknown(name.clone()))?;
    match found.standing {
        MemberStatus::Active => Ok(found),
        standing => Err(TypeRefused::Inactive { name: name.clone(), standing }),
    }
}

/// The type with this name, if its existing records can be edited. Suspending a type with versions
/// stops only new ones.
pub fn editable<'a>(name: &Name, registry: &'a Registry) -> Result<&'a RecordType, TypeRefused> {
    let versioned = || registry.record_types.get(name).filter(|_| registry.is_versioned(name));
    active(name, registry).or_else(|refused| versioned().ok_or(refused))
}

/// Why a record should not be signed.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum Unfit {
    #[error("{size} bytes; a record may have {limit}")]
    Oversized { size: usize, limit: usize },
    #[error(transparent)]
    Form(#[from] CodecError),
    #[error(transparent)]
    Private(#[from] PrivateError),
    #[error(transparent)]
    Schema(#[from] SchemaMismatch),
}

impl Unfit {
    /// This error as data.
    pub fn details(&self) -> Vec<ErrorDetail> {
        if let Self::Schema(mismatch) = self {
            mismatch.details()
        } else {
            vec![ErrorDetail::new("unfit-record", self)]
        }
    }
}

/// What a record must satisfy. Nodes check the same, but by then others of the same file may be on
/// the ledger.
pub struct Fit<'a> {
    pub schema: Option<&'a Schema>,
    /// Most bytes of the encoded record.
    pub bytes: usize,
    /// Of a private record, the files that belong to it.
    pub private: Option<&'a [Attachment]>,
}

impl Fit<'_> {
    pub fn check(&self, content: Content) -> Result<(), Unfit> {
        let size = content.as_bytes().len();
        if size > self.bytes {
            return Err(Unfit::Oversized { size, limit: self.bytes });
        }
        codec::scan(content.as_bytes(), Profile::Json)?;
        if let Some(attachments) = self.private {
            fields_of(&content, attachments)?;
        }

        let Some(schema) = self.schema else { return Ok(()) };
        schema.check_exactly(std::slice::from_ref(&content)).map_err(|(_, misfit)| misfit)?;
        Ok(schema.check_decimals(None, &content, None)?)
    }
}

//! The entry of a record type, and the cost of checking records, computed before they are checked.
//!
//! A node checks most transactions one by one, as they arrive. A node that catches up, restores a backup or verifies a
//! chain checks all transactions of a block at once. So the cost of a block is limited by a rule of blocks.
//!
//! The unit is a *look*: one schema applied to one value, about 30 ns. Other work is converted into looks by the time
//! that it takes.

use super::{MemberStatus, Policy};
use crate::schema::{MAX_CHECKS, MAX_PATTERN_READS, Schema, ValidationCost};
use minidlt_core::{
    codec::MAX_DEPTH,
    limits::{MAX_BULK_TRANSACTION_BYTES, MAX_NAMED_PARTS, MAX_RECORDS},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A record type with the number of its changes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RecordType {
    /// A JSON Schema (draft 2020-12).
    pub schema: Schema,
    /// Who must endorse a record of this type. If `None`, nobody.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub policy: Option<Policy>,
    /// Records are accepted only while it is active.
    #[serde(default, skip_serializing_if = "MemberStatus::is_active")]
    pub standing: MemberStatus,
    pub revision: u64,
}

/// Limit: most looks of all transactions in a block. A look compares one value with one part of a schema.
pub const MAX_BLOCK_CHECK_COST: u64 = 8 * MAX_CHECKS;
/// Limit: the looks of a transaction that sets a record type, because its schema must be compiled.
pub const SCHEMA_CHECK_COST: u64 = MAX_BLOCK_CHECK_COST / 2;

/// The number of bytes that a pattern reads in the time of one look.
const PATTERN_BYTES_PER_LOOK: u64 = 8;
/// The looks of a policy's part that finds an organisation in a record, without one more for each step of its pointer.
const LOOKS_PER_NAME: u64 = 3;

const _: () = {
    let a_record = MAX_NAMED_PARTS as u64 * (LOOKS_PER_NAME + MAX_DEPTH as u64);
    let named = MAX_RECORDS as u64 * a_record + MAX_BULK_TRANSACTION_BYTES as u64;
    let most = MAX_CHECKS + MAX_PATTERN_READS / PATTERN_BYTES_PER_LOOK + named;
    assert!(most <= MAX_BLOCK_CHECK_COST, "any transaction fits a block");
};

/// The size of a transaction's records.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Records {
    pub count: usize,
    /// The number of values in all records, nested ones included.
    pub values: usize,
    /// The encoded size of all records.
    pub bytes: usize,
}

impl RecordType {
    /// The looks for checking these records, whether they fit or not.
    pub fn validation_cost(&self, records: &Records) -> u64 {
        let [count, values, bytes] = [records.count, records.values, records.bytes].map(|number| number as u64);
        let ValidationCost { checks, patterns } = self.schema.load();
        let read = patterns.saturating_mul(bytes) / PATTERN_BYTES_PER_LOOK;
        // Longer pointers find nothing, because no record is nested deeper.
        let steps = |pointer: &str| pointer.split('/').skip(1).take(MAX_DEPTH).count() as u64;
        let pointers = self.policy.iter().flat_map(Policy::pointers);
        let names: u64 = pointers.map(|pointer| LOOKS_PER_NAME + steps(pointer)).sum();
        // To find names, the records are decoded a second time.
        let named = if names > 0 { values.saturating_add(names.saturating_mul(count)) } else { 0 };
        [checks.saturating_mul(values), read, named].into_iter().fold(0, u64::saturating_add)
    }
}

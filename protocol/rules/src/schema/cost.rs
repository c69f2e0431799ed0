//! The cost of checking a record: that of one value, times its values.

use serde_json::{Map, Value};

/// Limit: most looks at one record whose schema has only the keywords of version 2 of the rules:
/// [`ValidationCost::checks`] times the number of values in the record.
pub const MAX_CHECKS_PER_RECORD: u64 = 1 << 18;
/// Limit: most looks at all records of a transaction.
pub const MAX_CHECKS: u64 = 1 << 20;
/// Limit: most bytes that patterns read: [`ValidationCost::patterns`] times the size of all records
/// of a transaction.
pub const MAX_PATTERN_READS: u64 = 4 << 20;

/// The highest cost of checking one value: how many looks it takes, and how many patterns read it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct ValidationCost {
    pub checks: u64,
    pub patterns: u64,
}

impl ValidationCost {
    pub(super) fn and(self, other: Self) -> Self {
        Self {
            checks: self.checks.saturating_add(other.checks),
            patterns: self.patterns.saturating_add(other.patterns),
        }
    }

    /// The cost if only one of the two applies to a value.
    pub(super) fn or(self, other: Self) -> Self {
        Self { checks: self.checks.max(other.checks), patterns: self.patterns.max(other.patterns) }
    }
}

/// The number of values inside a value, itself included.
pub fn values(value: &Value) -> u64 {
    let within = |members: &Map<String, Value>| members.values().map(values).sum::<u64>();
    1 + match value {
        Value::Object(members) => within(members),
        Value::Array(items) => items.iter().map(values).sum(),
        _ => 0,
    }
}

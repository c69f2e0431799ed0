//! The work of compiling one schema, in looks. Each step is paid for before it is taken, at a price
//! that follows from the schema alone, so all machines stop at the same point.

use serde_json::Value;

use super::cost::MAX_CHECKS;

/// Limit: most looks for compiling a new schema with its patterns. Before version 4 of the rules,
/// checked on arrival only.
pub const MAX_COMPILE_COST: u64 = 4 * MAX_CHECKS;

/// For a value that may be a schema, and for any other.
const LOOKS_PER_SCHEMA: u64 = 384;
const LOOKS_PER_VALUE: u64 = 16;

#[derive(Default)]
pub struct Budget {
    pub spent: u64,
}

impl Budget {
    pub fn is_exceeded(&self) -> bool {
        self.spent > MAX_COMPILE_COST
    }

    /// Once this has failed, it always does.
    pub fn spend(&mut self, looks: u64) -> Result<(), String> {
        self.spent = self.spent.saturating_add(looks);
        if self.is_exceeded() { Err("compiling takes too long".into()) } else { Ok(()) }
    }
}

/// The price of a schema without its patterns. Both engines keep the JSON pointer to each part, so
/// a long name costs again for each value below it.
pub fn structure_cost(value: &Value, pointer_bytes: u64) -> u64 {
    let below = |step: usize, value| structure_cost(value, pointer_bytes + 1 + step as u64);
    let own =
        if value.is_object() || value.is_boolean() { LOOKS_PER_SCHEMA } else { LOOKS_PER_VALUE };
    let within = match value {
        Value::Object(members) => {
            members.iter().map(|(name, member)| below(name.len(), member)).sum()
        }
        Value::Array(items) => items.iter().map(|item| below(1, item)).sum(),
        Value::String(text) => text.len() as u64,
        _ => 0,
    };
    own + pointer_bytes + within
}

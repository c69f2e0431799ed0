//! The limits of the host interface that the fake ledger enforces. They are those of the real one.

/// Most bytes of a key.
pub const MAX_KEY_BYTES: usize = 128;
/// Most bytes of a value.
pub const MAX_VALUE_BYTES: usize = 64 << 10;
/// Most keys that a transaction writes.
pub const MAX_WRITES: usize = 1_000;
/// Most bytes of keys and values that a transaction writes.
pub const MAX_WRITTEN_BYTES: usize = 1 << 20;
/// Most entries that `range` returns.
pub const MAX_RANGE: u32 = 1_000;
/// Most events of a transaction.
pub const MAX_EVENTS: usize = 16;
/// Most bytes of an event's data.
pub const MAX_EVENT_BYTES: usize = 4 << 10;
/// Most characters of a name.
pub const MAX_NAME_CHARS: usize = 64;
/// Most bytes of a result, and of a reason before it is shortened.
pub const MAX_OUTPUT_BYTES: usize = 32 << 10;
/// Most bytes of a reason that the ledger keeps.
pub const MAX_REASON_BYTES: usize = 200;
/// Most bytes of the arguments as JSON text.
pub const MAX_ARGUMENTS_BYTES: usize = 48 << 10;
/// Most transactions whose records a call reads.
pub const MAX_RECORD_LOOKS: usize = 16;
/// Most bytes of a record's key.
pub const MAX_RECORD_KEY_BYTES: usize = 200;

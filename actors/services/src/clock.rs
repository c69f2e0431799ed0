//! The wall clock. All code reads the time here.

use std::time::{SystemTime, UNIX_EPOCH};

use minidlt_protocol::types::Timestamp;

/// Returns the current time. A clock that is set before 1970 counts as 1970.
pub fn now() -> Timestamp {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Timestamp::from_millis(u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
}

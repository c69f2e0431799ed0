//! Why a record does not fit its schema. The words are only for people. They are in no block, and in no result that
//! nodes compare.

use serde_json::Value;
use thiserror::Error;

use super::cost::MAX_PATTERN_READS;

/// Most misfits of a record that are named. The others are counted.
pub const MAX_NAMED: usize = 10;
/// No more are named once the text has this size.
const MAX_TEXT_BYTES: usize = 1_000;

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

impl SchemaMismatch {
    /// Joins the first misfits of a record, each a place and a reason. `count` is the number of all.
    pub(super) fn of(mut misfits: impl Iterator<Item = (String, String)>, count: usize) -> Self {
        let (at, mut reason) = misfits.next().unwrap_or_default();
        let mut named = 1;
        while let Some((at, next)) = misfits.next().filter(|_| reason.len() < MAX_TEXT_BYTES) {
            reason += &format!("; at {at}: {next}");
            named += 1;
        }
        if count > named {
            reason += &format!("; and {} more", count - named);
        }
        Self::Value { at, reason }
    }
}

/// What a schema tells people about its field.
pub fn told(schema: &Value) -> Option<String> {
    let texts = ["title", "description"].into_iter().filter_map(|word| schema.get(word)?.as_str());
    let text = texts.filter(|text| !text.is_empty()).collect::<Vec<_>>().join(": ");
    (!text.is_empty()).then_some(text)
}

//! Why a record does not fit its schema or its checks. The words are only for people. They are in
//! no block, and in no result that nodes compare.

use serde_json::Value;
use thiserror::Error;

use super::cost::MAX_PATTERN_READS;
use crate::detail::{ErrorDetail, pointer};
use minidlt_core::codec::clip;

/// Most misfits of a record that are named. The others are counted.
pub const MAX_NAMED: usize = 10;
/// Most details of a record. Each missing field is one.
const MAX_DETAILS: usize = 20;
/// No more are named once the text has this size.
const MAX_TEXT_BYTES: usize = 1_000;

/// Why a record does not fit.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum SchemaMismatch {
    #[error("at {at}: {reason}")]
    Value { at: String, reason: String, details: Box<[ErrorDetail]> },
    #[error(
        "checking it takes more than {limit} looks; make the records smaller, or fewer in a \
         transaction"
    )]
    Checks { limit: u64 },
    #[error(
        "its patterns read more than {MAX_PATTERN_READS} bytes; make the records smaller, or fewer"
    )]
    PatternReads,
    /// It fails one of the type's `checks`.
    #[error("{}", .0.message)]
    Check(Box<ErrorDetail>),
}

/// What is wrong at one place of a record.
#[derive(PartialEq)]
pub(super) struct Violation {
    /// A JSON pointer, or `/` for the whole record.
    pub at: String,
    pub error: ErrorDetail,
    /// The required members that are missing there.
    pub missing: Vec<String>,
}

impl Violation {
    fn details(self) -> Vec<ErrorDetail> {
        let field = Some(self.at).filter(|at| at != "/");
        if self.missing.is_empty() {
            return vec![ErrorDetail { field, ..self.error }];
        }
        let required = |name: String| ErrorDetail {
            field: Some(pointer(field.as_deref().unwrap_or_default(), &name)),
            ..ErrorDetail::new("required", &format!("missing property '{name}'"))
        };
        self.missing.iter().take(MAX_DETAILS).map(|name| required(clip(name))).collect()
    }
}

impl SchemaMismatch {
    pub(crate) fn unreadable(error: impl ToString) -> Self {
        Self::Value { at: "/".into(), reason: error.to_string(), details: Box::default() }
    }

    /// The part of the type that it is about.
    pub(crate) fn part(&self) -> &'static str {
        if matches!(self, Self::Check(_)) { "checks" } else { "schema" }
    }

    /// Joins the first violations of a record. `count` is the number of all.
    pub(super) fn of(mut violations: impl Iterator<Item = Violation>, count: usize) -> Self {
        let first = violations
            .next()
            .map(|first| (first.at.clone(), first.error.message.clone(), first.details()));
        let (at, mut reason, mut details) = first.unwrap_or_default();
        let mut named = 1;
        while let Some(next) = violations.next().filter(|_| reason.len() < MAX_TEXT_BYTES) {
            reason += &format!("; at {}: {}", next.at, next.error.message);
            details.extend(next.details());
            named += 1;
        }
        if count > named {
            reason += &format!("; and {} more", count - named);
        }
        details.truncate(MAX_DETAILS);
        Self::Value { at, reason, details: details.into() }
    }

    /// This error as data, with an entry for each violation. Never empty.
    pub fn details(&self) -> Vec<ErrorDetail> {
        match self {
            Self::Value { reason, details, .. } if details.is_empty() => {
                vec![ErrorDetail::new("unfit-record", reason)]
            }
            Self::Value { details, .. } => details.to_vec(),
            Self::Check(error) => vec![ErrorDetail::clone(error)],
            Self::Checks { .. } | Self::PatternReads => vec![ErrorDetail::new("too-costly", self)],
        }
    }
}

/// What a schema tells people about its field.
pub fn told(schema: &Value) -> Option<String> {
    let texts = ["title", "description"].into_iter().filter_map(|word| schema.get(word)?.as_str());
    let text = texts.filter(|text| !text.is_empty()).collect::<Vec<_>>().join(": ");
    (!text.is_empty()).then_some(text)
}

/// As many as a message has room for.
pub fn listed(words: impl Iterator<Item = String>) -> String {
    let all = words.collect::<Vec<_>>().join(", ");
    let shown = clip(&all);
    if shown.len() < all.len() { shown + "…" } else { shown }
}

//! The `when` of a move. Clients and auditors read moves without the type's schema, so a condition
//! sees text as text, whatever its `format`.

use std::{
    fmt,
    sync::{Arc, OnceLock},
};

use minidlt_cel::{Failure, Input, Record, Rule, Shape};
use serde::{Deserialize, Serialize};

use minidlt_core::{codec::Json, types::Timestamp};

/// Limit: most bytes of the `when` of a move.
const MAX_CONDITION_BYTES: usize = 256;
/// Limit: most looks for evaluating the `when` of a move, besides one for each byte of the record
/// or the item.
pub(super) const CONDITION_FUEL: u64 = 256;

/// It is compiled on first use.
#[derive(Clone, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Condition {
    source: String,
    #[serde(skip)]
    rule: Arc<OnceLock<Option<Rule>>>,
}

impl Condition {
    pub fn new(source: impl Into<String>) -> Self {
        Self { source: source.into(), rule: Arc::default() }
    }

    pub fn as_str(&self) -> &str {
        &self.source
    }

    /// Says what is wrong with it for values of this shape.
    pub(super) fn check(&self, shape: &Shape) -> Result<(), String> {
        self.compile(&Shape::default())?;
        self.compile(shape)?.ambiguity().map_or(Ok(()), |ambiguity| Err(ambiguity.to_string()))
    }

    fn compile(&self, shape: &Shape) -> Result<Rule, String> {
        if self.source.len() > MAX_CONDITION_BYTES || self.source.contains(char::is_control) {
            return Err(format!("it must be one line of at most {MAX_CONDITION_BYTES} bytes"));
        }
        let rule = Rule::compile(&self.source, shape, &[], &mut |_| {
            Err("a move cannot use a pattern".into())
        });
        let rule = rule.map_err(|error| error.to_string())?;
        let uses = rule.uses();
        if uses.old || uses.now || uses.all_fields {
            return Err(
                "it can read only self.FIELD, so that a revision always moves the same".into()
            );
        }
        Ok(rule)
    }

    /// `None` if no ledger would accept it.
    fn rule(&self) -> Option<&Rule> {
        self.rule.get_or_init(|| self.compile(&Shape::default()).ok()).as_ref()
    }

    /// The fields of `self` that it reads.
    pub fn fields(&self) -> impl Iterator<Item = &str> {
        self.rule().into_iter().flat_map(|rule| &rule.uses().fields).map(String::as_str)
    }

    /// `None` if it does not compile.
    pub(crate) fn evaluate(&self, content: Json<'_>) -> Option<Result<(), Box<Failure>>> {
        let record = Record { content, shape: &Shape::default() };
        let input = Input { record, old: None, refs: &[], now: Timestamp::from_millis(0) };
        let mut fuel = CONDITION_FUEL + content.as_bytes().len() as u64;
        Some(self.rule()?.evaluate(&input, &mut fuel).result)
    }
}

impl PartialEq for Condition {
    fn eq(&self, other: &Self) -> bool {
        self.source == other.source
    }
}

impl Eq for Condition {}

impl fmt::Debug for Condition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.source.fmt(f)
    }
}

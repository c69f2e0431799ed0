//! Why a rule was refused, or a record failed it.

use std::fmt;

use minidlt_core::decimal::{Decimal, DecimalError};
use serde::{Deserialize, Serialize};
use thiserror::Error;

#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("at position {position}: {reason}")]
pub struct CompileError {
    /// In characters, from 1.
    pub position: usize,
    pub reason: String,
}

impl CompileError {
    pub(crate) fn at(source: &str, byte: usize, reason: impl ToString) -> Self {
        let position = 1 + source.char_indices().take_while(|(at, _)| *at < byte).count();
        Self { position, reason: reason.to_string() }
    }
}

pub type Compiled<T> = Result<T, CompileError>;

pub fn refuse<T>(source: &str, byte: usize, reason: impl ToString) -> Compiled<T> {
    Err(CompileError::at(source, byte, reason))
}

/// Says that a name is unknown, and suggests the nearest of the first thousand known ones.
pub fn unknown<'a>(what: &str, name: &str, known: impl Iterator<Item = &'a str>) -> String {
    match known.take(1_000).map(|one| (distance(name, one), one)).min() {
        Some((edits, one)) if edits <= 1 + name.len().min(12) / 4 => {
            format!("unknown {what} {name:?}; did you mean {one:?}?")
        }
        _ => format!("unknown {what} {name:?}"),
    }
}

/// Levenshtein's, ignoring case. Long names are far from all.
fn distance(one: &str, other: &str) -> usize {
    if one.len().max(other.len()) > 48 {
        return usize::MAX;
    }
    let mut row: Vec<_> = (0..=other.len()).collect();
    for (done, left) in one.bytes().enumerate() {
        let mut diagonal = std::mem::replace(&mut row[0], done + 1);
        for (at, right) in other.bytes().enumerate() {
            let least = (diagonal + usize::from(!left.eq_ignore_ascii_case(&right)))
                .min(1 + row[at].min(row[at + 1]));
            diagonal = std::mem::replace(&mut row[at + 1], least);
        }
    }
    row[other.len()]
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FailureKind {
    Failed,
    MissingValue,
    DivisionByZero,
    Overflow,
    WrongType,
    Cost,
}

impl FailureKind {
    /// In the order of the variants.
    const CODES: [(Self, &str); 6] = [
        (Self::Failed, "check-failed"),
        (Self::MissingValue, "check-missing-value"),
        (Self::DivisionByZero, "check-division-by-zero"),
        (Self::Overflow, "check-overflow"),
        (Self::WrongType, "check-wrong-type"),
        (Self::Cost, "check-cost"),
    ];

    pub fn code(self) -> &'static str {
        Self::CODES[self as usize].1
    }

    pub fn from_code(code: &str) -> Option<Self> {
        Self::CODES.iter().find(|known| known.1 == code).map(|known| known.0)
    }
}

impl From<DecimalError> for FailureKind {
    fn from(error: DecimalError) -> Self {
        match error {
            DecimalError::Syntax => Self::WrongType,
            DecimalError::Overflow => Self::Overflow,
            DecimalError::DivisionByZero => Self::DivisionByZero,
        }
    }
}

/// Its fields hold none of our words, so they can be hashed. They do hold content, so they must not
/// be logged.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Failure {
    pub kind: FailureKind,
    /// A JSON pointer into the record.
    pub field: Option<String>,
    /// If no value of a record chooses where the first operand is: its pointer, without the
    /// positions of loops. It is empty in `oldSelf` and `refs`.
    pub literal_path: Option<String>,
    pub left: Option<Operand>,
    pub right: Option<Operand>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Operand {
    /// A path such as `lines[1].price`, or a piece of the rule.
    pub name: String,
    /// Text is in quotes. `None` for a list, an object, and what could not be computed.
    pub value: Option<String>,
}

/// Empty if no single value made the rule false.
impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let operands = || self.left.iter().chain(&self.right);
        let name = operands().next().map_or("a value", |operand| &operand.name);
        // Only a name that is one chain of calls: `a + b.sum()` is not the sum.
        let is_sum = |name: &str| name.strip_suffix(".sum()").is_some_and(is_chain);
        let has_one_sum = operands().filter(|operand| is_sum(&operand.name)).count() == 1;
        let describe = |Operand { name, value }: &Operand| {
            let value = value
                .as_ref()
                .map(|text| text.parse().map_or_else(|_| text.clone(), Decimal::grouped))?;
            let name = if has_one_sum && is_sum(name) { "the sum" } else { name };
            Some(format!("{name} is {}", if value == "null" { "missing" } else { &value }))
        };
        match self.kind {
            FailureKind::Failed => {
                f.write_str(&operands().filter_map(describe).collect::<Vec<_>>().join("; "))
            }
            FailureKind::MissingValue => write!(f, "{name} is missing"),
            FailureKind::DivisionByZero => write!(f, "division by zero: {name} is 0"),
            FailureKind::Overflow => {
                write!(f, "overflow: {name} is too large or has too many digits")
            }
            FailureKind::WrongType => write!(f, "a value of the wrong type or format in {name}"),
            FailureKind::Cost => {
                f.write_str("the check costs too much; submit fewer or smaller records")
            }
        }
    }
}

fn is_chain(source: &str) -> bool {
    let mut depth = 0;
    source.chars().all(|character| {
        depth += i32::from("([".contains(character)) - i32::from(")]".contains(character));
        depth > 0 || !"+-*/%?".contains(character)
    })
}

//! On the ledger, a computed field is an ordinary check with a comment:
//! `self.total == (FORMULA) // computed`. Only one [rule of blocks](super::filled_fields)
//! tells it from other checks, so [`ComputedField::of`] must never change its answer.

use minidlt_cel::{CompileError, FormulaInputs};
use serde_json::Value;

use super::{
    Check,
    computed_mark::{END, MESSAGE},
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ComputedField<'a> {
    pub name: &'a str,
    pub formula: &'a str,
    /// While this is false, the field must be empty.
    pub condition: Option<&'a str>,
}

impl<'a> ComputedField<'a> {
    pub fn new(name: &'a str, formula: &'a str, condition: Option<&'a str>) -> Self {
        Self { name, formula: formula.trim(), condition }
    }

    /// `None` for any other check.
    pub fn of(check: &'a Check) -> Option<Self> {
        let rule = check.rule.strip_suffix(END)?;
        let name = check.field.as_deref()?;
        let (start, _) = rule.split_once(&format!("{} == (", Self::access("self", name)))?;
        let empty = Self::new(name, "", start.strip_suffix(" ? "));
        let formula = rule.strip_prefix(&empty.prefix())?.strip_suffix(&empty.suffix())?;
        Some(Self::new(name, formula, empty.condition))
    }

    pub fn all(checks: &'a [Check]) -> impl Iterator<Item = Self> {
        checks.iter().filter_map(Self::of)
    }

    pub fn to_check(self) -> Check {
        let comment_end = if self.formula.contains("//") { "\n" } else { "" };
        Check {
            rule: [&self.prefix(), self.formula, comment_end, &self.suffix(), END].concat(),
            message: Some(MESSAGE.into()),
            field: Some(self.name.into()),
        }
    }

    pub fn inputs(self) -> Result<FormulaInputs, CompileError> {
        FormulaInputs::of(self.formula)
    }

    /// How a rule reads a member of `self` or `refs`.
    pub fn access(record: &str, name: &str) -> String {
        let is_word = name.starts_with(|first: char| !first.is_ascii_digit())
            && name.chars().all(|next| next.is_ascii_alphanumeric() || next == '_');
        if is_word {
            format!("{record}.{name}")
        } else {
            format!("{record}[{}]", Value::from(name))
        }
    }

    /// An error in its check, as the author of the formula sees it.
    pub(super) fn explain(self, CompileError { position, reason }: &CompileError) -> String {
        match position.saturating_sub(self.prefix().chars().count()) {
            0 => format!("the formula does not fit the field {}: {reason}", self.name),
            position => {
                format!("in the formula of {}, at position {position}: {reason}", self.name)
            }
        }
    }

    fn prefix(self) -> String {
        let condition =
            self.condition.map(|condition| format!("{condition} ? ")).unwrap_or_default();
        format!("{condition}{} == (", Self::access("self", self.name))
    }

    fn suffix(self) -> String {
        self.condition
            .map_or(")".into(), |_| format!(") : !has({})", Self::access("self", self.name)))
    }
}

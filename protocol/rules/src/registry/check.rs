//! A check of a record type, and the error of a record that fails it.

use std::{
    collections::BTreeMap,
    fmt,
    sync::{Arc, OnceLock},
};

use minidlt_cel::{Failure, FailureKind, Operand, Rule};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::computed_mark::named_message;
use crate::{
    detail::{ErrorDetail, pointer},
    schema::SchemaMismatch,
};
use minidlt_core::private::is_false;

/// A condition that records must meet. From version 4 of the rules on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(from = "WrittenCheck", into = "WrittenCheck")]
pub struct Check {
    /// An expression in a subset of CEL. `always(EXPRESSION)` stands for `always: true`, which has
    /// no field here because programs name all fields of this struct.
    pub rule: String,
    pub message: Option<String>,
    pub field: Option<String>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(rename = "Check", deny_unknown_fields)]
#[schemars(inline)]
struct WrittenCheck {
    /// An expression in a subset of CEL, such as `self.due >= self.issued`.
    pub rule: String,
    /// Shown if a record fails it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    /// The field to correct: `total`, or `lines.price`. If left out, it is taken from the rule.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub field: Option<String>,
    /// Whether it also runs on every step, amendment and cancellation. From version 5 of the rules
    /// on.
    #[serde(
        default,
        skip_serializing_if = "is_false",
        deserialize_with = "crate::optional::true_if_signed"
    )]
    pub always: bool,
}

impl From<WrittenCheck> for Check {
    fn from(WrittenCheck { rule, message, field, always }: WrittenCheck) -> Self {
        Self { rule: if always { format!("always({rule})") } else { rule }, message, field }
    }
}

impl From<Check> for WrittenCheck {
    fn from(check: Check) -> Self {
        Self {
            rule: check.expression().into(),
            always: check.is_always(),
            message: check.message,
            field: check.field,
        }
    }
}

impl Check {
    /// Its rule as a type file has it.
    pub fn expression(&self) -> &str {
        self.rule
            .strip_prefix("always(")
            .and_then(|rest| rest.strip_suffix(')'))
            .unwrap_or(&self.rule)
    }

    pub fn is_always(&self) -> bool {
        self.expression().len() < self.rule.len()
    }
}

/// Why a check cannot be set.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("check {name}: {reason}")]
pub struct CheckError {
    pub name: String,
    pub reason: String,
}

pub struct CompiledCheck {
    /// Such as `2`, or `1 of issued → paid`.
    pub name: String,
    pub check: Check,
    pub rule: Rule,
    /// Its position in its list, from 1.
    pub(super) number: usize,
    /// The name of its step.
    pub step: Option<String>,
}

/// The checks of one revision of a type, compiled on first use. Clones share them, and comparisons
/// ignore them.
#[derive(Clone, Default)]
pub struct CheckCache(pub(super) Arc<OnceLock<Result<Vec<CompiledCheck>, CheckError>>>);

impl PartialEq for CheckCache {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for CheckCache {}

impl fmt::Debug for CheckCache {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("..")
    }
}

impl CompiledCheck {
    /// How its rule may silently mean something other than it seems to.
    pub fn ambiguity(&self) -> Option<CheckError> {
        self.rule
            .ambiguity()
            .map(|found| CheckError { name: self.name.clone(), reason: found.to_string() })
    }

    /// Its code and values are hashed in results.
    pub(crate) fn error(&self, Failure { kind, field, left, right, .. }: Failure) -> ErrorDetail {
        let one_line = |text: &str| text.split_ascii_whitespace().collect::<Vec<_>>().join(" ");
        let [left, right] = [left, right]
            .map(|operand| operand.map_or((None, None), |it| (Some(it.name), it.value)));
        let values = [
            ("check", Some(self.number.to_string())),
            ("step", self.step.clone()),
            ("rule", Some(one_line(self.check.expression()))),
            ("message", self.check.message.as_deref().map(one_line)),
            ("pointer", self.pointer(field)),
            ("left", left.0),
            ("left_value", left.1),
            ("right", right.0),
            ("right_value", right.1),
        ];
        let values = values.into_iter().filter_map(|(name, value)| Some((name, value?)));
        let error = values.fold(ErrorDetail::new(kind.code(), &""), |error, (name, value)| {
            error.with(name, &value)
        });
        ErrorDetail { message: check_message(kind, &error.values), ..error }
    }

    /// The check's own field, unless the evaluation found a place within that, such as one line.
    fn pointer(&self, found: Option<String>) -> Option<String> {
        let Some(field) = &self.check.field else { return found };
        let own = field.split('.').fold(String::new(), |start, step| pointer(&start, step));
        let is_within = |found: &String| {
            let mut names = found.split('/').filter(|step| step.parse::<u32>().is_err());
            *found == pointer("", field) || own.split('/').all(|step| names.next() == Some(step))
        };
        Some(found.filter(is_within).unwrap_or(own))
    }
}

/// The value that marks an error from [`without_values`].
pub(crate) const VALUES_HIDDEN: &str = "values_hidden";

/// What remains of a failed check that has read a record which the author lacks: only what its type
/// says.
pub(crate) fn without_values(mismatch: SchemaMismatch) -> SchemaMismatch {
    let SchemaMismatch::Check(mut error) = mismatch else { return mismatch };
    // The others say that a target is cancelled, or of another version.
    let Some(kind) = FailureKind::from_code(&error.code) else {
        return SchemaMismatch::Check(error);
    };
    let kind = if kind == FailureKind::Cost { kind } else { FailureKind::Failed };
    error.values.retain(|name, _| ["check", "step", "rule", "message"].contains(&name.as_str()));
    let bare = ErrorDetail::new(kind.code(), &check_message(kind, &error.values));
    SchemaMismatch::Check(
        ErrorDetail { values: error.values, ..bare }.with(VALUES_HIDDEN, &true).into(),
    )
}

pub(super) fn check_name(number: &impl fmt::Display, step: Option<&String>) -> String {
    step.map_or_else(|| number.to_string(), |step| format!("{number} of {step}"))
}

/// The text of a failed check, from the values of its error.
pub(crate) fn check_message(kind: FailureKind, values: &BTreeMap<String, String>) -> String {
    let value = |name: &str| values.get(name).cloned();
    let operand =
        |side: &str| Some(Operand { name: value(side)?, value: value(&format!("{side}_value")) });
    let [number, rule] = ["check", "rule"].map(|name| value(name).unwrap_or_default());
    let failed = || format!("check {} (`{rule}`) failed", check_name(&number, values.get("step")));
    let start = match value("message") {
        Some(message) if kind != FailureKind::Cost => named_message(&message, &rule),
        _ => failed(),
    };
    let cause = Failure {
        kind,
        field: None,
        literal_path: None,
        left: operand("left"),
        right: operand("right"),
    }
    .to_string();
    if cause.is_empty() { start } else { format!("{}: {cause}", start.trim_end_matches('.')) }
}

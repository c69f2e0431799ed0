//! Keeps rows and edits from becoming public by mistake. A node says of each public row whether it
//! may be published: yes, no, or unknown. [`Permission`] decides what the user's options override.
//!
//! Every way of writing a keyed record ends here: a load in [`Sheet::compare`](crate::sheet::Sheet),
//! and a single edit in [`prepare`](crate::edits::prepare).

use minidlt_core::types::Name;
use minidlt_rules::{
    api::rows::{ComparedRow, HELD_PRIVATELY, MAY_BE_PRIVATE, Objection, RowStatus},
    registry::KeyRules,
};
use serde::Deserialize;
use serde_json::Value;

use crate::{
    error::{Error, Result},
    verdict::refused,
};

const IF_PUBLIC: &str = "if it is meant to be public, give the option public-only";
const IF_PRIVATE: &str =
    "name these holders, or publish it permanently with the options force and public-only";

/// What the user has said about publishing.
#[derive(Debug, Clone, Copy, Default)]
pub struct Permission {
    /// Whether the rows are meant to be public. This overrides "unknown".
    pub public_only: bool,
    /// With `public_only`, this also overrides "no".
    pub force: bool,
}

impl Permission {
    /// Returns why a compared row must not be published, if there is a reason. It lacks advice.
    pub(crate) fn objection(self, verdict: &ComparedRow) -> Option<&Objection> {
        let refusal = verdict.refusal.as_ref().filter(|refusal| refusal.kind == HELD_PRIVATELY);
        let objection = verdict.disclosure.as_ref().or(refusal)?;

        let is_overridden = self.public_only && (self.force || objection.kind == MAY_BE_PRIVATE);
        if is_overridden { None } else { Some(objection) }
    }

    /// Refuses a row that must not be published, unless it has another fault.
    pub(crate) fn enforce(self, verdict: &mut ComparedRow) {
        let Some(objection) = self.objection(verdict) else { return };
        if verdict.status == RowStatus::Refused && verdict.refusal.as_ref() != Some(objection) {
            return;
        }

        let detail = format!("{}; {}", objection.detail, advice(objection));
        let refusal = Objection { detail, ..objection.clone() };

        let changes = std::mem::take(&mut verdict.changes);
        *verdict = ComparedRow { changes, ..refused(verdict.name.take(), refusal) };
    }
}

fn advice(objection: &Objection) -> &'static str {
    if objection.kind == HELD_PRIVATELY { IF_PRIVATE } else { IF_PUBLIC }
}

/// Returns the refusal of a single edit that must not be published. Only a new record needs force,
/// because an amendment names the public record that it means.
pub(crate) fn refusal_of_edit<E>(record: &str, objection: &Objection, is_new: bool) -> Error<E> {
    let standing =
        if objection.kind == HELD_PRIVATELY { "is held privately" } else { "may be private" };
    let advice = if is_new { advice(objection) } else { IF_PUBLIC };

    Error::refused(&objection.kind, format!("{record} {standing}: {}; {advice}", objection.detail))
}

/// Returns the refusal for a user who can reach no node of its organisation, and so cannot have
/// rows of a [mixed](crate::catalog::TypeCatalog::is_mixed) type judged.
pub fn without_own_node(record_type: &Name) -> Objection {
    let detail = format!(
        "your organisation has private records of type {record_type}, and none of its nodes \
         answers to tell whether this is one; use one of them, or {IF_PUBLIC}"
    );
    Objection { kind: MAY_BE_PRIVATE.into(), detail, errors: Vec::new() }
}

/// Returns whether a record without a type looks like one of a private type: it has the key, and one
/// of the fields for holders if there are any. `has` says whether it has a field, such as `head.id`.
pub fn resembles(rules: &KeyRules, has: impl Fn(&str) -> bool) -> bool {
    let Some(privacy) = &rules.private else { return false };
    let has_holder = |pointer: &str| has(&pointer[1..].replace('/', "."));

    rules.key.iter().all(|field| has(field))
        && (privacy.pointers().next().is_none() || privacy.pointers().any(has_holder))
}

/// Returns whether a record has a field, such as `head.id`, nested or under that whole name.
pub fn has_field(record: &Value, field: &str) -> bool {
    let nested = field.split('.').try_fold(record, |object, name| object.get(name));
    nested.is_some() || record.get(field).is_some()
}

/// What becomes of a row that names no holders, and has the key of a private record.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum PrivateMatches {
    /// It is compared with that record, and may amend it.
    #[default]
    Compare,
    /// It is a public row, which only force publishes. This is the option `public-only`.
    Ignore,
}

impl PrivateMatches {
    pub(crate) fn check_type<E>(self, name: &Name, is_private: bool) -> Result<(), E> {
        if self == Self::Ignore && is_private {
            let detail = format!(
                "type {name} is private, so its rows cannot be loaded as public only; omit that \
                 option"
            );
            return Err(Error::refused("bad-request", detail));
        }
        Ok(())
    }
}

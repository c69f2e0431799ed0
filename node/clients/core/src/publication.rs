//! Nothing is public unless its type or its user says so. A node tells where the user must say it,
//! and [`Permission`] decides what the user's options override.
//!
//! Every way of writing a record ends here: a load in [`Sheet::compare`](crate::sheet::Sheet), a
//! single edit in [`prepare`](crate::edits::prepare), and records without a key in
//! [`objection_without_key`].

use minidlt_core::types::Name;
use minidlt_rules::{
    api::rows::{ComparedRow, HELD_PRIVATELY, MAY_BE_PRIVATE, Objection, RowStatus},
    registry::KeyRules,
};
use serde::Deserialize;

use crate::{
    catalog::TypeCatalog,
    error::{Error, Result},
    exports::objection_to_publishing,
    verdict::refused,
};

const IF_PUBLIC: &str = "if it is meant to be public, give the option public-only";
const IF_PRIVATE: &str =
    "name these holders, or publish it permanently with the options force and public-only";
const IF_EXPORTED: &str =
    "name its holders, or publish it permanently with the options force and public-only";

/// What the user has said about publishing.
#[derive(Debug, Clone, Copy, Default)]
pub struct Permission {
    /// Whether the rows are meant to be public. This overrides `may-be-private`.
    pub public_only: bool,
    /// With `public_only`, this also overrides `held-privately`.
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

/// Returns the verdict on an exported private row that would be public.
pub(crate) fn refuse_export(name: Option<String>) -> ComparedRow {
    let mut refusal = objection_to_publishing();
    refusal.detail = format!("{}; {IF_EXPORTED}", refusal.detail);
    refused(name, refusal)
}

fn advice(objection: &Objection) -> &'static str {
    if objection.kind == HELD_PRIVATELY { IF_PRIVATE } else { IF_PUBLIC }
}

/// Returns the refusal of a single edit that must not be published. Only a new record needs force,
/// because an amendment names the public record that it means.
pub(crate) fn refusal_of_edit<E>(record: &str, objection: &Objection, is_new: bool) -> Error<E> {
    let standing =
        if objection.kind == HELD_PRIVATELY { "is held privately" } else { "is not published" };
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

/// Returns why records without a key need holders or the option `public-only`, if they do. Their
/// content does not matter.
pub fn objection_without_key(types: &TypeCatalog, record_type: Option<&Name>) -> Option<Objection> {
    if !types.requires_public_only(record_type) {
        return None;
    }

    let detail = match record_type {
        Some(name) => format!(
            "your organisation keeps records of type {name} private, and these would be public"
        ),
        None => {
            "private records are in use here, and records without a type would be public".into()
        }
    };
    Some(Objection { kind: MAY_BE_PRIVATE.into(), detail, errors: Vec::new() })
}

/// Refuses a row that would be private, although its user has said that all are public.
pub(crate) fn require_public(verdict: &mut ComparedRow) {
    if verdict.private.is_none() {
        return;
    }

    let detail = "its type makes it private; load it without the option public-only".into();
    let refusal = Objection { kind: "bad-request".into(), detail, errors: Vec::new() };
    *verdict = refused(verdict.name.take(), refusal);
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
    pub(crate) fn check_type<E>(self, name: &Name, rules: &KeyRules) -> Result<(), E> {
        if self == Self::Ignore && rules.is_all_private() {
            let detail = format!(
                "type {name} is private, so its rows cannot be loaded as public only; omit that \
                 option"
            );
            return Err(Error::refused("bad-request", detail));
        }
        Ok(())
    }
}

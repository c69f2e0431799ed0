//! Rows without holders that have the key of a private record, in a type that is not private.

use minidlt_core::types::Name;
use minidlt_rules::api::rows::{ComparedRow, Objection, RowStatus};
use serde::Deserialize;

use crate::error::{Error, Result};

/// What becomes of a row that names no holders, and has the key of a private record.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum PrivateMatches {
    /// It is compared with that record, and may amend it.
    #[default]
    Compare,
    /// It is a public row. Nodes refuse it, except by force.
    Ignore,
    /// For `insist`. Release 0.3.0 published such a row, and 0.4.0 amended the private record.
    /// Neither can be undone.
    Refuse,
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

    pub(crate) fn refusal(verdict: ComparedRow) -> ComparedRow {
        let detail = "a private record has this key; to amend it, name its holders; to publish the \
                      row permanently, add the option public-only";
        let refusal =
            Objection { kind: "held-privately".into(), detail: detail.into(), errors: Vec::new() };
        ComparedRow {
            status: RowStatus::Refused,
            name: verdict.name,
            refusal: Some(refusal),
            ..ComparedRow::default()
        }
    }
}

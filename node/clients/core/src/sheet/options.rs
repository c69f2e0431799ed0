//! The options of a load. Front ends in other languages send theirs as JSON, and cannot set the
//! fields that serde skips.

use std::collections::BTreeSet;

use minidlt_core::{private::Attachment, types::Name};
use minidlt_rules::{advice::Compute, api::rows::TypeVersions, registry::KeyRules};
use serde::Deserialize;

use crate::{
    consent::ConsentGuard, merge::Column, publication::PrivateMatches, review::ReviewedRecord,
};

/// How the rows of a sheet are read, and what they may do.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
pub struct Options {
    /// All holders of the rows, in order. `None` if the type and the existing records decide.
    pub holders: Option<Vec<Name>>,
    /// Whether private rows share transactions even if their type is not private.
    pub batch: bool,

    /// The rules of the type's current version.
    #[serde(skip)]
    pub rules: KeyRules,
    /// The versions of the type. `None` if a change of the type applies to all its records.
    #[serde(skip)]
    pub versions: Option<TypeVersions>,
    /// Which computed fields the node fills in. `None` if the type has none.
    #[serde(skip)]
    pub compute: Option<Compute>,
    /// The fields that the type's checks read, if it has a match step.
    #[serde(skip)]
    pub checked_fields: BTreeSet<String>,
    /// Whether the type is not private, but the user's organisation may have private records of it.
    #[serde(skip)]
    pub is_mixed: bool,
    /// Whether the user must say that public rows are meant to be public.
    #[serde(skip)]
    pub requires_public_only: bool,
    /// The type version that all rows get. With `None`, new rows get the current one, and records
    /// keep theirs.
    pub version: Option<u64>,

    /// The fields that a row replaces. With `None`, a row is a whole record.
    pub fields: Option<BTreeSet<String>>,
    /// The columns of the table that the rows come from. Empty if they come from no table.
    pub columns: Vec<Column>,

    /// The records that a run is limited to, each as `KEY` or `KEY@OWNER`.
    pub keys: Vec<String>,
    /// The revisions that a run is limited to, as an earlier check has reported them.
    pub reviewed: Option<Vec<ReviewedRecord>>,

    /// Whether a row may repeat what was submitted before: an earlier revision, a proposal that has
    /// ended, or with [`PrivateMatches::Ignore`] a private record.
    pub force: bool,
    /// Whether a row may have a suspicious key.
    pub accept_keys: bool,
    pub amend: Amend,
    pub private_matches: PrivateMatches,
    /// Whether rows of declined proposals are proposed again, even without `force`.
    pub repeat_declined: bool,

    /// The files to attach, if the sheet has a single row.
    pub attachments: Vec<Attachment>,
    /// For each row, the document that it was read from, if that is to be attached.
    pub originals: Vec<Option<Attachment>>,

    /// The user's organisation, if rows may sign the proposals that they equal.
    #[serde(skip)]
    pub signer: Option<Name>,
    /// Whether the user did not ask to propose. Rows then sign only proposals of match steps.
    #[serde(skip)]
    pub only_commits: bool,
    /// Whether rows that other people must sign will be proposed or endorsed. Only then does a
    /// survey keep their changes.
    #[serde(skip)]
    pub sends_waiting: bool,
    /// Whether rows that other people must sign are refused.
    #[serde(skip)]
    pub is_alone: bool,

    /// Whether rows with different holders may fund each other in a cycle, called a ring. Their
    /// keeper must then net them.
    #[serde(skip)]
    pub nets_rings: bool,
    /// Whether the user agrees to all that the records say, also where no row states it.
    pub consent: bool,
    /// Whether the edits are to add no consent of the user's organisation.
    pub no_consent: bool,
    /// The guard that refuses rows which would do more than the user has stated.
    #[serde(skip)]
    pub consent_guard: Option<ConsentGuard>,
    /// The user's organisation, also if it is hosted.
    #[serde(skip)]
    pub organisation: Option<Name>,
    /// Whether the survey is to add up its payments.
    #[serde(skip)]
    pub sums_payments: bool,
}

impl Options {
    /// Returns whether the user wants to consent, if the options say so.
    pub fn consent_choice(&self) -> Option<bool> {
        match (self.no_consent, self.consent) {
            (true, _) => Some(false),
            (false, true) => Some(true),
            (false, false) => None,
        }
    }

    pub(crate) fn is_public_only(&self) -> bool {
        self.private_matches == PrivateMatches::Ignore
    }
}

/// Which rows may amend their records.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Amend {
    #[default]
    None,
    /// A row may amend its record if it names the revision that it replaces.
    Named,
    All,
}

//! The options of a load. Front ends in other languages send theirs as JSON, and cannot set the
//! fields that serde skips.

use std::collections::BTreeSet;

use minidlt_core::{private::Attachment, types::Name};
use minidlt_rules::{advice::Compute, api::rows::TypeVersions, registry::KeyRules};
use serde::Deserialize;

use crate::{consent::ConsentGuard, merge::Column, private_matches::PrivateMatches};

/// How the rows of a sheet are read, and what they may do.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
pub struct Options {
    /// All holders of the rows, in order. `None` if the type and the existing records decide.
    pub holders: Option<Vec<Name>>,
    /// Whether private rows share transactions even if their type is not private. This needs
    /// version 4 of the rules.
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
    /// The type version that all rows get. With `None`, new rows get the current one, and records
    /// keep theirs.
    pub version: Option<u64>,

    /// The fields that a row replaces. With `None`, a row is a whole record.
    pub fields: Option<BTreeSet<String>>,
    /// The columns of the table that the rows come from. Empty if they come from no table.
    pub columns: Vec<Column>,

    /// Whether a row may restore an earlier revision, have a suspicious key, or publish a private
    /// record.
    pub force: bool,
    /// Whether a row may have a suspicious key, even without `force`.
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
    /// Whether a run over a filter may agree to pay or issue what its records say.
    pub consent: bool,
    /// The guard that refuses rows which would agree to pay or issue without `consent`.
    #[serde(skip)]
    pub consent_guard: Option<ConsentGuard>,
    /// The user's organisation, if the survey is to add up its payments.
    #[serde(skip)]
    pub payments_of: Option<Name>,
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

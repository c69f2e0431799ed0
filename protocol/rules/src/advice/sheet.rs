//! A sheet whose rows are compared with their records, and what is said of each row.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{formulas::ComputedValue, values::Formats};
use crate::{
    edits::{Demand, NO_DEADLINE},
    keyed::{
        Edit, EditRefusal, FieldChange, RecordConsent, RecordId, Revision, in_place, json, key,
    },
    registry::{KeyRules, RecordType, Registry},
};
use minidlt_core::{
    content::Content,
    types::{Name, Timestamp},
};

/// How the rows of a sheet are to be read.
pub struct Sheet<'a, T> {
    pub table: T,
    pub registry: &'a Registry,
    /// The version that the rows get. Records of an earlier one are upgraded.
    pub record_type: (&'a Name, &'a RecordType, &'a KeyRules),
    /// Those of the type.
    pub formats: Formats,
    /// The organisation of whoever loads it.
    pub author: &'a Name,
    /// Its columns. Of the fields that a row lacks, its record keeps those that are not among
    /// these, and empty texts. `None`: rows are whole.
    pub fields: Option<BTreeSet<String>>,
    /// Whether a row may bring an earlier revision back.
    pub insist: bool,
    /// Whether the rows name records to be cancelled.
    pub cancel: bool,
    /// The time for checks.
    pub now: Timestamp,
}

pub struct RowToCompare {
    pub content: Content,
    /// The revision from which it was exported.
    pub revision: Option<u64>,
    pub owner: Option<Name>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Verdict {
    /// There is no such record yet. With the policies that creating it must meet.
    New(Vec<Demand>),
    /// The record differs. With the policies that amending it must meet.
    Changed(Vec<Demand>),
    /// The record has this content.
    Unchanged,
    /// The row is as it was exported, and the record has been amended since.
    Outdated,
    /// The record had this content, and was cancelled.
    Cancelled,
    Refused(EditRefusal),
}

/// `match`: the row has the record's terms, and takes the match step. `break`: it has other terms,
/// and takes the step if the other parties sign. `unmatched`: the record waits for another party's
/// row.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(inline)]
pub enum Matching {
    Match,
    Break,
    Unmatched,
}

pub struct Comparison {
    /// `None` if the row has no proper key.
    pub id: Option<RecordId>,
    pub current: Option<Revision>,
    /// What the row would change.
    pub changes: Vec<FieldChange>,
    /// The fields that a changed row only spells differently. They keep the record's spelling.
    pub kept: Vec<String>,
    pub verdict: Verdict,
    /// The records of its own type that it names, and that are not there. Other rows must bring
    /// them.
    pub awaits: Vec<RecordId>,
    /// Like `awaits`, but other organisations have these keys, so no row need bring them.
    pub follows: Vec<RecordId>,
    /// About how many bytes were read for it. Each look of its checks counts as one.
    pub read: usize,
    /// Until when its checks hold.
    pub deadline: Timestamp,
    /// Who would then have agreed to its terms. [`Sheet::preview`] sets this, if its type has
    /// moves.
    pub consent: Option<RecordConsent>,
}

impl Comparison {
    /// Of a row for which nothing was read.
    pub fn new(verdict: Verdict) -> Self {
        Self {
            id: None,
            current: None,
            changes: vec![],
            kept: vec![],
            verdict,
            awaits: vec![],
            follows: vec![],
            read: 0,
            deadline: NO_DEADLINE,
            consent: None,
        }
    }

    /// Whether the row is new or changed.
    pub fn is_open(&self) -> bool {
        matches!(self.verdict, Verdict::New(_) | Verdict::Changed(_))
    }
}

/// A comparison, with what later stages would have to derive again.
#[non_exhaustive]
pub struct RowOutcome {
    pub comparison: Comparison,
    pub matching: Option<Matching>,
    /// The edit that was checked, if any.
    pub edit: Option<Edit>,
    pub computed: Vec<ComputedValue>,
}

impl From<Comparison> for RowOutcome {
    fn from(comparison: Comparison) -> Self {
        Self { comparison, matching: None, edit: None, computed: vec![] }
    }
}

impl<T> Sheet<'_, T> {
    /// The record that a row means.
    pub fn id_of(&self, row: &RowToCompare) -> Result<RecordId, EditRefusal> {
        let (name, _, rules) = self.record_type;
        let owner = row.owner.as_ref().unwrap_or(self.author);
        Ok(RecordId::new(name, rules, key(rules, in_place(&row.content)?)?, owner))
    }

    /// The edit that makes the changes of a compared row.
    pub fn edit_of(&self, row: &RowToCompare, compared: &Comparison) -> Edit {
        let Some(current) = &compared.current else { return self.creation_of(row) };
        let mut content = json(&current.content).as_object().cloned().unwrap_or_default();
        for change in &compared.changes {
            content.remove(&change.field);
            content.extend(change.to.clone().map(|to| (change.field.clone(), to)));
        }
        self.replacement_of(current, (!self.cancel).then(|| Content::from_json(&content.into())))
    }

    pub(super) fn creation_of(&self, row: &RowToCompare) -> Edit {
        let creation = Edit::create(self.record_type.0.clone(), row.content.clone());
        self.with_versions(Edit { owner: row.owner.clone(), ..creation }, None)
    }

    pub(super) fn replacement_of(&self, current: &Revision, content: Option<Content>) -> Edit {
        self.with_versions(current.edit(self.record_type.0.clone(), content), Some(current))
    }

    /// An edit of the `current` revision, with the versions that judge it. Its consent has no
    /// parties yet.
    fn with_versions(&self, mut edit: Edit, current: Option<&Revision>) -> Edit {
        let (_, RecordType { terms, .. }, rules) = self.record_type;
        let after = (*terms > 0 || !rules.moves.is_empty())
            .then(|| RecordConsent { terms: *terms, parties: vec![] });
        edit.state_consent(
            current.and_then(|current| current.consent.as_deref()),
            after,
            self.registry,
        );
        edit
    }

    pub(super) fn upgrades(&self, current: &Revision) -> bool {
        let (name, RecordType { terms, .. }, _) = self.record_type;
        self.registry
            .type_of(name, current.consent.as_deref())
            .is_some_and(|own| own.terms != *terms)
    }
}

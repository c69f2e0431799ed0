//! Defines the input and the result of comparing a row with its record, and builds the edit that a
//! row stands for. `compare`, `matching` and `preview` do the comparing.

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

/// The context in which the rows of one sheet are compared with their records.
pub struct ComparisonContext<'a, T> {
    /// The source of the records.
    pub table: T,
    pub registry: &'a Registry,
    /// The version of the type that the rows get. Records of an earlier version are upgraded.
    pub record_type: (&'a Name, &'a RecordType, &'a KeyRules),
    /// The formats of the type's fields.
    pub formats: Formats,
    /// The organisation that loads the sheet.
    pub author: &'a Name,
    /// The sheet's columns, or `None` if each row is a whole record. A record keeps a field that
    /// its row lacks if the field has no column, or holds an empty text.
    pub fields: Option<BTreeSet<String>>,
    /// Whether a row may bring an earlier revision back.
    pub insist: bool,
    /// Whether the rows name records to be cancelled.
    pub cancel: bool,
    /// The time at which the type's checks are evaluated.
    pub now: Timestamp,
}

/// One row of a sheet.
#[derive(Clone)]
pub struct RowToCompare {
    pub content: Content,
    /// The revision from which the row was exported.
    pub revision: Option<u64>,
    /// The owner of the row's record. The default is the sheet's author.
    pub owner: Option<Name>,
}

/// What loading a row would do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Verdict {
    /// There is no such record yet. Creating it must meet these policies.
    New(Vec<Demand>),
    /// The record differs. Amending or cancelling it must meet these policies.
    Changed(Vec<Demand>),
    /// The record has this content.
    Unchanged,
    /// The row is as it was exported, and the record has been amended since.
    Outdated,
    /// The record had this content, and was cancelled.
    Cancelled,
    /// The row cannot be loaded.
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

/// The result of comparing one row with its record.
pub struct Comparison {
    /// The record that the row names, or `None` if the row has no valid key.
    pub id: Option<RecordId>,
    /// The current revision, if the record exists.
    pub current: Option<Revision>,
    /// What the row would change.
    pub changes: Vec<FieldChange>,
    /// The fields that a changed row only spells differently. They keep the record's spelling.
    pub kept: Vec<String>,
    pub verdict: Verdict,
    /// The missing records of the sheet's type that the row refers to. Other rows must create them.
    pub awaits: Vec<RecordId>,
    /// The missing records of the sheet's type that the row refers to, but whose keys other
    /// organisations have. No row needs to create them.
    pub follows: Vec<RecordId>,
    /// The approximate number of bytes read for the row. Each unit of fuel counts as one.
    pub read: usize,
    /// The time until which the row's checks hold.
    pub deadline: Timestamp,
    /// The parties that would have agreed to the record's terms after the edit.
    /// [`ComparisonContext::preview`] sets this, if the type has moves.
    pub consent: Option<RecordConsent>,
}

impl Comparison {
    /// Creates the comparison of a row for which nothing was read.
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

    /// Returns whether the row is new or changed.
    pub fn is_open(&self) -> bool {
        matches!(self.verdict, Verdict::New(_) | Verdict::Changed(_))
    }
}

/// A comparison, with what later stages would have to derive again.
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

impl<T> ComparisonContext<'_, T> {
    /// Returns the id of the record that a row names.
    pub fn id_of(&self, row: &RowToCompare) -> Result<RecordId, EditRefusal> {
        let key = key(self.rules(), in_place(&row.content)?)?;
        let owner = row.owner.as_ref().unwrap_or(self.author);
        Ok(RecordId::new(self.type_name(), self.rules(), key, owner))
    }

    /// Returns the edit that makes the changes of a compared row.
    pub fn edit_of(&self, row: &RowToCompare, comparison: &Comparison) -> Edit {
        let Some(current) = &comparison.current else { return self.creation_of(row) };
        if self.cancel {
            return self.replacement_of(current, None);
        }

        let mut content = json(&current.content).as_object().cloned().unwrap_or_default();
        for change in &comparison.changes {
            content.remove(&change.field);
            if let Some(value) = &change.to {
                content.insert(change.field.clone(), value.clone());
            }
        }
        self.replacement_of(current, Some(Content::from_json(&content.into())))
    }

    /// Returns the edit that creates a record from a row.
    pub(super) fn creation_of(&self, row: &RowToCompare) -> Edit {
        let mut edit = Edit::create(self.type_name().clone(), row.content.clone());
        edit.owner = row.owner.clone();
        edit.state_consent(None, self.consent_without_parties(), self.registry);
        edit
    }

    /// Returns the edit that gives a record this content, or cancels it if there is none.
    pub(super) fn replacement_of(&self, current: &Revision, content: Option<Content>) -> Edit {
        let mut edit = current.edit(self.type_name().clone(), content);
        let old_consent = current.consent.as_deref();
        edit.state_consent(old_consent, self.consent_without_parties(), self.registry);
        edit
    }

    /// Returns a consent that only names the version by which an edit is judged. The preview adds
    /// the parties. Version 0 of a type without moves has no consent.
    fn consent_without_parties(&self) -> Option<RecordConsent> {
        if self.version() == 0 && self.rules().moves.is_empty() {
            return None;
        }
        Some(RecordConsent { terms: self.version(), parties: vec![] })
    }

    /// Returns whether the sheet would give a record another version of its type.
    pub(super) fn upgrades(&self, current: &Revision) -> bool {
        let current_type = self.registry.type_of(self.type_name(), current.consent.as_deref());
        current_type.is_some_and(|current_type| current_type.terms != self.version())
    }

    pub(super) fn type_name(&self) -> &Name {
        self.record_type.0
    }

    fn version(&self) -> u64 {
        self.record_type.1.terms
    }

    pub(super) fn rules(&self) -> &KeyRules {
        self.record_type.2
    }
}

//! A sheet is a list of rows of one record type, such as a file of trades. This module says how the
//! rows are to be loaded, and has a node compare them with the ledger.
//!
//! ```text
//! InputRow ─ Sheet::compare ─▶ ComparedRow (the verdict) ─ DerivedChange::of ─▶ Change
//! ```
//!
//! The [survey](crate::survey) compares every row. The [load](crate::load) compares a row again if
//! its change was not kept, or is out of date.

mod change;
mod comparison;
mod options;
mod row;

use std::{collections::BTreeMap, iter};

use minidlt_core::{limits::MAX_BATCH_RECORDS, private::Attachment, types::Name};
use minidlt_rules::{
    advice::{Compute, Matching},
    api::rows::{COMPARED_ROWS, ComparedRow, PrivateFields, Record, RowStatus},
    keyed::{FieldChange, terms_of},
    registry::KeyRules,
};

pub(crate) use self::change::changes_version;
pub(crate) use self::row::Target;
pub use self::{
    change::{Change, replacement},
    options::{Amend, Options},
    row::InputRow,
};
use crate::{
    catalog::{TypeCatalog, all_earlier, earlier_rules},
    consent::ConsentGuard,
    error::{Error, Result},
    verdict::takes_step,
};

/// Limit: bytes of the rows that are compared at once. One more row may exceed it.
const PAGE_BYTES: usize = 1 << 20;

/// The record type of a sheet's rows, and how they are to be loaded. It does not hold the rows.
#[derive(Debug, Clone)]
pub struct Sheet {
    pub record_type: Name,
    pub options: Options,
}

impl Sheet {
    /// Completes the user's options with what the catalog says about the record type.
    pub fn new(record_type: &Name, types: &TypeCatalog, options: Options) -> Self {
        let consent_guard = match &options.organisation {
            Some(own) if !options.consent => Some(ConsentGuard::for_edits(own, options.no_consent)),
            _ => None,
        };

        let options = Options {
            consent_guard: consent_guard.map(|guard| guard.with_powers(types.book_signers())),
            checked_fields: types.checked_fields(record_type),
            is_mixed: types.is_mixed(record_type),
            requires_public_only: types.requires_public_only(Some(record_type)),
            rules: types.get(record_type).cloned().unwrap_or_default(),
            versions: types.versions(record_type).cloned(),
            compute: types.computes(record_type).then_some(Compute::Empty),
            ..options
        };
        Self { record_type: record_type.clone(), options }
    }

    /// Returns a catalog that has only the sheet's type.
    pub(crate) fn types(&self) -> TypeCatalog {
        let current = BTreeMap::from([(self.record_type.clone(), self.options.rules.clone())]);

        let mut versions_by_type = BTreeMap::new();
        if let Some(versions) = &self.options.versions {
            versions_by_type.insert(self.record_type.clone(), versions.clone());
        }

        TypeCatalog::new(current, versions_by_type)
    }

    /// Returns the rules of all versions of the type, the oldest first.
    pub(crate) fn all_rules(&self) -> impl Iterator<Item = &KeyRules> {
        all_earlier(self.options.versions.as_ref()).chain([&self.options.rules])
    }

    /// Returns the rules of the revision that a row makes. `current` is the row's record, or `None`
    /// if the row is new.
    pub fn rules_for(&self, current: Option<&Record>) -> &KeyRules {
        let options = &self.options;
        let version = match (options.version, current) {
            (Some(version), _) => version,
            (None, Some(record)) => terms_of(record.consent.as_deref()),
            (None, None) => return &options.rules,
        };

        earlier_rules(options.versions.as_ref(), version).unwrap_or(&options.rules)
    }

    /// Returns the rules under which a record lives now.
    pub(crate) fn rules_of(&self, record: &Record) -> &KeyRules {
        let version = terms_of(record.consent.as_deref());
        earlier_rules(self.options.versions.as_ref(), version).unwrap_or(&self.options.rules)
    }

    /// Returns the rules under which a row without a state keeps that of its record.
    pub(crate) fn state_rules(&self) -> impl Iterator<Item = &KeyRules> {
        let versions = match self.options.version {
            // An upgrade may drop the state field of an earlier version.
            Some(_) => None,
            None => self.options.versions.as_ref(),
        };
        all_earlier(versions).chain([self.rules_for(None)])
    }

    /// Returns whether any version of the type has a match step.
    pub(crate) fn is_matching(&self) -> bool {
        self.all_rules().any(has_match)
    }

    pub fn has_private_type(&self) -> bool {
        self.options.rules.private.is_some()
    }

    /// Returns whether new rows are private. If so, only nodes of the user's organisation may see
    /// the sheet.
    pub fn is_private(&self) -> bool {
        self.has_private_type() || self.options.holders.is_some()
    }

    /// Returns whether public rows may be meant for private records. If so, only nodes of the user's
    /// organisation can tell, and others must not see them.
    pub fn may_mean_private(&self) -> bool {
        self.options.is_mixed && !self.is_private() && !self.options.is_public_only()
    }

    /// Returns whether private rows may share a transaction.
    pub(crate) fn is_batched(&self) -> bool {
        self.options.batch || self.has_private_type()
    }

    /// Returns how many rows a transaction may have, given the user's own limit.
    pub fn rows_per_transaction(&self, max_rows: usize) -> usize {
        if self.is_batched() {
            max_rows.min(MAX_BATCH_RECORDS)
        } else if self.options.holders.is_some() {
            1
        } else {
            max_rows
        }
    }

    /// Returns the files to attach to the record of a row.
    pub(crate) fn files_of(&self, row: usize, private: &PrivateFields) -> Vec<Attachment> {
        let mut files = self.options.attachments.clone();

        // An original says more than its record, so a public record never gets one.
        let is_private = !private.holders.is_empty();
        if is_private && let Some(Some(original)) = self.options.originals.get(row) {
            files.push(original.clone());
        }

        files
    }

    /// Returns the [private fields](private_fields) of a new or changed row of this sheet.
    pub(crate) fn fields_of<E>(&self, verdict: &ComparedRow) -> Result<PrivateFields, E> {
        let given_holders = self.options.holders.as_deref().unwrap_or_default();
        private_fields(verdict, given_holders, self.has_private_type())
    }

    /// Returns the fields in which a row differs from its record, except for the state.
    pub fn changes_besides_state<'a>(
        &'a self,
        verdict: &'a ComparedRow,
    ) -> impl Iterator<Item = &'a FieldChange> {
        let rules = self.rules_for(verdict.current.as_ref());
        let state_field = rules.states.as_ref().map(|states| &states.field);

        verdict.changes.iter().filter(move |change| Some(&change.field) != state_field)
    }
}

/// Returns whether a type has a match step, which a party takes by reporting the same terms.
pub fn has_match(rules: &KeyRules) -> bool {
    rules.match_steps().next().is_some()
}

/// Returns whether a row is a break or a match that other people must sign. Such a row is proposed
/// even if the user has not asked for proposals.
pub(crate) fn waits_for_party(matching: Option<Matching>, waits_for: &str) -> bool {
    takes_step(matching) && !waits_for.is_empty()
}

/// Returns the private fields of a new or changed row. They have no holders if the row is public.
pub(crate) fn private_fields<E>(
    verdict: &ComparedRow,
    given_holders: &[Name],
    is_private_type: bool,
) -> Result<PrivateFields, E> {
    let mut fields = verdict.private.clone().unwrap_or_default();
    let is_new = verdict.status == RowStatus::New;

    // Only in a private type does a node choose the holders of a new record.
    let user_chooses_holders = !is_private_type && (is_new || !given_holders.is_empty());
    if user_chooses_holders || fields.holders.is_empty() {
        fields.holders = given_holders.to_vec();
    }

    let creates_private = is_new && is_private_type;
    let amends_private = verdict.current.as_ref().is_some_and(|record| !record.holders.is_empty());
    if (creates_private || amends_private) && fields.holders.is_empty() {
        return Err(Error::Node("a private row without holders"));
    }

    Ok(fields)
}

/// Splits rows into pages of at most `max_rows`, each of which a node compares at once. A page
/// grows beyond its limits rather than split a cycle.
pub(crate) fn pages<E>(
    mut rows: impl Iterator<Item = Result<InputRow, E>>,
    max_rows: usize,
) -> impl Iterator<Item = Result<Vec<InputRow>, E>> {
    let max_rows = max_rows.min(COMPARED_ROWS);
    iter::from_fn(move || next_page(&mut rows, max_rows).transpose())
}

fn next_page<E>(
    rows: &mut impl Iterator<Item = Result<InputRow, E>>,
    max_rows: usize,
) -> Result<Option<Vec<InputRow>>, E> {
    let mut page = Vec::new();
    let mut bytes = 0;
    let mut is_tied = false;

    while is_tied || (page.len() < max_rows && bytes < PAGE_BYTES) {
        let Some(row) = rows.next().transpose()? else { break };
        bytes += row.bytes();
        is_tied = row.is_tied;
        page.push(row);
    }

    if page.is_empty() { Ok(None) } else { Ok(Some(page)) }
}

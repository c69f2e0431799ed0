//! Which rows of a sheet are to be sent, and in what order. The survey builds the plan, and the
//! load works through it.
//!
//! A row is *open* while its change has yet to be sent. Rows are identified by their numbers.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_core::types::Name;
use minidlt_rules::api::rows::ComparedRow;

use crate::{
    audience::{Audience, Audiences},
    counts::Counts,
    error::RowError,
    funding::Coverage,
    inbox::Offer,
    kept::{Digest, KeptChanges, computed_digest},
    order::groups,
    payments::Payment,
    sheet::InputRow,
    verdict::{consented_version, replaced},
};

/// What loading a sheet would do. It holds contents only up to a limit, so a sheet may be larger
/// than the memory.
#[derive(Debug, Default)]
pub struct Plan {
    pub counts: Counts,
    /// The counts of the rows for which there is nothing to send.
    pub(crate) skipped: Counts,
    /// The waiting proposals that rows sign.
    pub offers: Vec<Offer>,
    /// What the whole sheet pays and receives, if its options ask for that.
    pub payments: Vec<Payment>,
    /// The first row that is proposed only on request, and the people who must sign it.
    pub waits_for: Option<(usize, String)>,

    /// Who will see the private rows that are new or changed.
    pub audiences: Audiences,
    /// The parties that private rows newly name, and that will not hold them.
    pub outsiders: BTreeSet<Name>,
    /// The terms that matching rows accept without stating them, in words, for the first such rows.
    pub accepted_terms: Vec<String>,
    /// The rows that need a private content which the node lacks. A load sends the others, and then
    /// fails.
    pub deferred: BTreeMap<usize, RowError>,
    /// The sets of holders that have no secret yet.
    pub(crate) without_secret: BTreeSet<Vec<Name>>,

    /// For each row, the revision that it replaces: 0 if it is new, and `None` if it is not open.
    pub(crate) open: Vec<Option<u64>>,
    /// For each row, the type version to which it consents.
    pub(crate) versions: Vec<Option<u64>>,
    /// For each row with computed values, their digest.
    pub(crate) computed: BTreeMap<usize, Digest>,
    /// For each row, the bytes of its content.
    pub(crate) sizes: Vec<usize>,
    pub(crate) kept: KeptChanges,

    /// For each row, the rows that it refers to or that fund it. Empty if no row has any.
    pub(crate) links: Vec<Vec<usize>>,
    /// For each row, its wave, if rows of different holders fund each other. Only earlier waves
    /// fund a row, and `links` then only tie rows together.
    pub(crate) waves: Vec<usize>,
}

impl Plan {
    /// Adds the next row of the sheet.
    pub(crate) fn add_row(&mut self, row: &InputRow, verdict: &ComparedRow) {
        self.open.push(replaced(verdict));
        self.versions.push(consented_version(verdict));
        self.sizes.push(row.bytes());

        if let Some(digest) = computed_digest(verdict) {
            self.computed.insert(row.number, digest);
        }
    }

    pub(crate) fn is_open(&self, row: usize) -> bool {
        self.open[row].is_some()
    }

    /// Notes that nothing more is to be sent for a row.
    pub(crate) fn close(&mut self, row: usize) {
        self.open[row] = None;
        self.kept.remove(row);
    }

    /// Adds the deferred rows to `errors`, and closes the row of each error, so that the others can
    /// be loaded.
    pub(crate) fn skip_failed(&mut self, errors: &mut Vec<RowError>) {
        errors.extend(self.deferred.values().cloned());
        for error in errors {
            self.close(error.row);
        }
    }

    /// Returns the rows that sign a waiting proposal.
    pub(crate) fn offered(&self) -> BTreeSet<usize> {
        self.offers.iter().flat_map(|offer| &offer.rows).copied().collect()
    }

    /// Sets aside a row that the node could not compare. It counts as open, though its revision is
    /// unknown.
    pub(crate) fn defer(&mut self, error: RowError) {
        self.open[error.row] = Some(0);
        self.deferred.insert(error.row, error);
    }

    /// Defers every open row that depends on a deferred row, for the same reason.
    pub(crate) fn defer_dependents(&mut self) {
        if self.deferred.is_empty() {
            return;
        }

        for group in groups(&self.links) {
            let cause = self.dependencies(&group).find_map(|row| self.deferred.get(&row));
            let Some(cause) = cause else { continue };
            let reason = cause.reason.clone();

            for row in group {
                if self.is_open(row) && !self.deferred.contains_key(&row) {
                    let error = reason.clone().at(row, &ComparedRow::default());
                    self.deferred.insert(row, error);
                }
            }
        }
    }

    /// Returns the deferred rows, grouped by the message that explains them.
    pub fn deferred_by_cause(&self) -> BTreeMap<String, Vec<usize>> {
        let mut rows_by_cause = BTreeMap::<_, Vec<_>>::new();
        for (&row, error) in &self.deferred {
            let cause = error.reason.clone().into_objection().detail;
            rows_by_cause.entry(cause).or_default().push(row);
        }
        rows_by_cause
    }

    /// Notes that `row` must not precede `dependency`.
    pub(crate) fn link(&mut self, row: usize, dependency: usize) {
        self.links.resize(self.open.len(), Vec::new());
        self.links[row].push(dependency);
    }

    /// Returns the rows on which any of these rows depends directly.
    fn dependencies(&self, rows: &[usize]) -> impl Iterator<Item = usize> {
        rows.iter().flat_map(|&row| &self.links[row]).copied()
    }

    /// Returns these rows, and all that depend on them.
    pub(crate) fn with_dependents(&self, mut rows: BTreeSet<usize>) -> BTreeSet<usize> {
        for group in groups(&self.links) {
            if self.dependencies(&group).any(|row| rows.contains(&row)) {
                rows.extend(group);
            }
        }
        rows
    }

    /// Puts each row after those that fund it.
    ///
    /// Rows of different holders need a transaction each. One after the other, these would take a
    /// block each, so they are sent in waves where possible.
    pub(crate) fn order_by_funds(&mut self, coverage: Coverage, has_references: bool) {
        let needs_waves = !coverage.links.is_empty() && self.audiences.0.len() > 1;
        let allows_waves = !has_references && self.waits_for.is_none();

        if needs_waves && allows_waves {
            self.assign_waves(coverage);
        } else {
            for (row, funder) in coverage.links {
                self.link(row, funder);
            }
        }
    }

    fn assign_waves(&mut self, coverage: Coverage) {
        self.waves = vec![0; self.open.len()];
        self.links = vec![Vec::new(); self.open.len()];

        for (rows, wave) in coverage.groups {
            for (index, &row) in rows.iter().enumerate() {
                self.waves[row] = wave;

                // A cycle of links keeps the rows of a group together.
                let next = rows[(index + 1) % rows.len()];
                if next != row {
                    self.links[row].push(next);
                }
            }
        }
    }

    /// Returns for each row its holders, if it is private, and new or changed.
    pub(crate) fn holders(&self) -> Vec<Option<&Vec<Name>>> {
        let mut holders = vec![None; self.open.len()];
        for (audience, rows) in &self.audiences.0 {
            for &row in rows {
                holders[row] = Some(&audience.holders);
            }
        }
        holders
    }

    /// Returns whether the survey found this audience for a row.
    pub(crate) fn has_audience(&self, row: usize, audience: &Audience) -> bool {
        let private_rows = &self.audiences.0;

        let is_public = audience.holders.is_empty();
        if is_public {
            return private_rows.values().all(|rows| rows.binary_search(&row).is_err());
        }

        private_rows.get(audience).is_some_and(|rows| rows.binary_search(&row).is_ok())
    }
}

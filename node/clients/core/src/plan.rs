//! The result of a survey, from which a load works.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_core::types::Name;
use minidlt_rules::api::rows::ComparedRow;

use crate::{
    audience::{Audience, Audiences},
    counts::Counts,
    error::RowError,
    funding::Coverage,
    inbox::Offer,
    kept::{Digest, KeptChanges},
    order::groups,
    payments::Payment,
};

/// What loading a sheet would do. It holds contents only up to a limit, so a sheet may be larger
/// than the memory.
#[derive(Debug, Default)]
pub struct Plan {
    pub counts: Counts,
    /// Only of the rows that need nothing.
    pub(crate) skipped: Counts,
    /// The waiting proposals that rows sign.
    pub offers: Vec<Offer>,
    /// What the whole sheet pays and receives, if its options ask for that.
    pub payments: Vec<Payment>,
    /// The first row that is proposed only on request, with the people whom it needs.
    pub waits_for: Option<(usize, String)>,
    /// Of the private rows that are new or changed.
    pub audiences: Audiences,
    /// The parties that private rows newly name, and that will not hold them.
    pub outsiders: BTreeSet<Name>,
    /// The rows that need a private content which the node lacks. A load sends the others, and then
    /// fails.
    pub deferred: BTreeMap<usize, RowError>,
    /// The sets of holders that have no secret yet.
    pub(crate) without_secret: BTreeSet<Vec<Name>>,
    /// For each row that is new or changed, the revision of its record: 0 if there is none.
    pub(crate) open: Vec<Option<u64>>,
    /// For each row, the version of its type to which it consents.
    pub(crate) versions: Vec<Option<u64>>,
    /// The computed values of the rows that have some.
    pub(crate) computed: BTreeMap<usize, Digest>,
    pub(crate) sizes: Vec<usize>,
    pub(crate) kept: KeptChanges,
    /// The rows that each row refers to, or follows for its funds. Empty if there are none.
    pub(crate) links: Vec<Vec<usize>>,
    /// The wave of each row, if rows of different holders fund each other. `links` then only tie
    /// rows together.
    pub(crate) waves: Vec<usize>,
}

impl Plan {
    pub(crate) fn offered(&self) -> BTreeSet<usize> {
        self.offers.iter().flat_map(|offer| &offer.rows).copied().collect()
    }

    /// Also defers the rows that refer to deferred ones.
    pub(crate) fn defer_dependents(&mut self) {
        if self.deferred.is_empty() {
            return;
        }
        for group in groups(&self.links) {
            let mut targets = group.iter().flat_map(|row| &self.links[*row]);
            let Some(reason) = targets.find_map(|to| Some(self.deferred.get(to)?.reason.clone()))
            else {
                continue;
            };
            for row in group.into_iter().filter(|row| self.open[*row].is_some()) {
                self.deferred
                    .entry(row)
                    .or_insert_with(|| reason.clone().at(row, &ComparedRow::default()));
            }
        }
    }

    /// The deferred rows, by the words for their cause.
    pub fn deferred_by_cause(&self) -> BTreeMap<String, Vec<usize>> {
        let mut causes = BTreeMap::<_, Vec<_>>::new();
        for (row, error) in &self.deferred {
            causes.entry(error.reason.clone().into_objection().detail).or_default().push(*row);
        }
        causes
    }

    pub(crate) fn link(&mut self, row: usize, to: usize) {
        self.links.resize(self.open.len(), Vec::new());
        self.links[row].push(to);
    }

    /// Rows of different holders need a transaction each. One after the other, these would take a
    /// block each.
    pub(crate) fn order_by_funds(
        &mut self,
        Coverage { links, groups, .. }: Coverage,
        has_references: bool,
    ) {
        if links.is_empty()
            || self.audiences.0.len() < 2
            || has_references
            || self.waits_for.is_some()
        {
            return links.into_iter().for_each(|(row, to)| self.link(row, to));
        }
        self.waves = vec![0; self.open.len()];
        self.links = vec![Vec::new(); self.open.len()];
        for (rows, wave) in groups {
            for (&row, &next) in rows.iter().zip(rows.iter().cycle().skip(1)) {
                self.waves[row] = wave;
                self.links[row].extend((row != next).then_some(next));
            }
        }
    }

    /// The holders of each row that is private, and new or changed.
    pub(crate) fn holders(&self) -> Vec<Option<&Vec<Name>>> {
        let mut all = vec![None; self.open.len()];
        for (audience, rows) in &self.audiences.0 {
            rows.iter().for_each(|row| all[*row] = Some(&audience.holders));
        }
        all
    }

    /// Whether the survey found these recipients for a row.
    pub(crate) fn has_audience(&self, row: usize, audience: &Audience) -> bool {
        let has_row = |rows: &Vec<usize>| rows.binary_search(&row).is_ok();
        if audience.holders.is_empty() {
            !self.audiences.0.values().any(has_row)
        } else {
            self.audiences.0.get(audience).is_some_and(has_row)
        }
    }

    /// Takes the rows of these errors out of the plan, so that the others can be loaded. Adds the
    /// deferred rows to them.
    pub(crate) fn skip_failed(&mut self, errors: &mut Vec<RowError>) {
        errors.extend(self.deferred.values().cloned());
        errors.iter().for_each(|error| self.close(error.row));
    }

    pub(crate) fn close(&mut self, row: usize) {
        self.open[row] = None;
        self.kept.remove(row);
    }

    /// These rows, and all that depend on them.
    pub(crate) fn with_dependents(&self, mut rows: BTreeSet<usize>) -> BTreeSet<usize> {
        for group in groups(&self.links) {
            if group.iter().flat_map(|row| &self.links[*row]).any(|to| rows.contains(to)) {
                rows.extend(group);
            }
        }
        rows
    }
}

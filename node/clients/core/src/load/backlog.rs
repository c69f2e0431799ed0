//! Which rows of a load are still open, and what became of the others.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_core::types::Name;
use minidlt_rules::{
    advice::Matching, api::rows::RowStatus, private_keyed::TagSecret, registry::KeyRules,
};

use crate::{
    inbox::Offer,
    plan::Plan,
    private::with_tag,
    sheet::{Change, InputRow, waits_for_party},
};

pub(super) struct Backlog<E> {
    /// The survey's plan. Here its counts cover only the rows that are done.
    pub plan: Plan,
    /// The rows that were taken out to be proposed.
    pub waiting: BTreeSet<usize>,
    /// The breaks, and the matches that need more people, until the caller takes them.
    pub breaks: Vec<Change>,
    pub unsent: Vec<Unsent<E>>,
    /// The secrets that this load has committed, by their holders.
    pub secrets: BTreeMap<Vec<Name>, TagSecret>,
}

/// Rows that were set aside, because a holder did not take one of them, or their keeper refused
/// them.
pub struct Unsent<E> {
    pub holders: Vec<Name>,
    /// The rows, and those that depend on them. There is at least one.
    pub rows: BTreeSet<usize>,
    pub cause: E,
    /// Whether the keeper is the cause.
    pub is_refused: bool,
}

impl<E> Backlog<E> {
    pub fn new(mut plan: Plan) -> Self {
        plan.counts = plan.skipped;
        Self {
            plan,
            waiting: BTreeSet::new(),
            breaks: Vec::new(),
            unsent: Vec::new(),
            secrets: BTreeMap::new(),
        }
    }

    /// Returns the change that the survey kept for a row, or `None` if it must be compared again.
    pub fn kept_change(&self, row: &InputRow, rules: &KeyRules) -> Option<Change> {
        let change = self.plan.kept.get(row)?;
        if !change.lacks_tag() {
            return Some(change);
        }

        let secret = self.secrets.get(&change.private.holders)?;
        with_tag(change, secret, rules)
    }

    /// Returns the first row of these holders that creates a record, and whose change was kept.
    pub fn first_kept_creation(&self, holders: &[Name]) -> Option<usize> {
        let mut rows = self.open_rows_of(holders).into_iter();
        rows.find(|&row| self.plan.open[row] == Some(0) && self.plan.kept.has(row))
    }

    /// Returns whether a row is open, and neither deferred nor set aside.
    pub fn is_due(&self, row: usize) -> bool {
        self.plan.open.get(row).is_some_and(Option::is_some)
            && !self.plan.deferred.contains_key(&row)
            && self.unsent.iter().all(|unsent| !unsent.rows.contains(&row))
    }

    pub fn open_rows_of(&self, holders: &[Name]) -> BTreeSet<usize> {
        let mut open_rows = BTreeSet::new();
        for (audience, rows) in &self.plan.audiences.0 {
            if audience.holders == holders {
                open_rows.extend(rows.iter().filter(|&&row| self.plan.open[row].is_some()));
            }
        }
        open_rows
    }

    /// Returns whether a row that is to be proposed refers to one that is still to be committed.
    pub fn has_prerequisites(&self) -> bool {
        let mut targets = self.waiting.iter().filter_map(|row| self.plan.links.get(*row)).flatten();
        targets.any(|target| self.plan.open[*target].is_some())
    }

    /// Counts a row as done.
    pub fn close(&mut self, row: usize, status: RowStatus, matching: Option<Matching>) {
        self.plan.close(row);
        self.plan.counts.add(status, matching, "");

        // The row may have been under way when its holders were set aside.
        for unsent in &mut self.unsent {
            unsent.rows.remove(&row);
        }
        self.unsent.retain(|unsent| !unsent.rows.is_empty());
    }

    /// Closes the rows of a transaction that took effect.
    pub fn close_committed(&mut self, changes: &[Change]) {
        for Change { row, edit, matching, .. } in changes {
            let status = if edit.replaces.is_some() { RowStatus::Changed } else { RowStatus::New };
            self.close(*row, status, *matching);
        }
    }

    /// Closes the rows of a proposal that the user has signed.
    pub fn close_signed(&mut self, offer: &Offer) {
        for &row in &offer.rows {
            self.plan.close(row);
        }
        self.plan.counts.signed += offer.rows.len() as u64;

        // The checks of other rows may read these records, and a proposal that is out of date fails
        // only late.
        if !self.plan.links.is_empty() {
            self.plan.kept.clear();
        }
    }

    /// Closes a row that the caller will propose.
    pub fn take_out(&mut self, change: &Change) {
        self.plan.close(change.row);
        self.waiting.insert(change.row);
        if change.is_break() {
            self.plan.counts.breaks += 1;
        }
    }

    /// Moves the changes that wait for another party to `breaks`.
    pub fn take_out_breaks(&mut self, changes: &mut Vec<Change>) {
        let breaks =
            changes.extract_if(.., |change| waits_for_party(change.matching, &change.waits_for));
        for change in breaks {
            self.take_out(&change);
            self.breaks.push(change);
        }
    }

    /// Sets rows aside, with those that depend on them. Returns whether any depend on them.
    pub fn set_aside(&mut self, unsent: Unsent<E>) -> bool {
        let mut rows = self.plan.with_dependents(unsent.rows.clone());
        rows.retain(|row| self.is_due(*row));
        let has_dependents = !rows.is_subset(&unsent.rows);

        if !rows.is_empty() {
            self.unsent.push(Unsent { rows, ..unsent });
        }
        has_dependents
    }
}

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
    /// Its counts are those of the rows that are done.
    pub plan: Plan,
    /// The rows that were taken out to be proposed.
    pub waiting: BTreeSet<usize>,
    pub breaks: Vec<Change>,
    pub unsent: Vec<Unsent<E>>,
    /// Those that this load has committed, by their holders.
    pub secrets: BTreeMap<Vec<Name>, TagSecret>,
}

/// Rows that were set aside, because a holder did not take one of them, or their keeper refused
/// them.
pub struct Unsent<E> {
    pub holders: Vec<Name>,
    /// With those that depend on them. Never empty.
    pub rows: BTreeSet<usize>,
    pub cause: E,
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

    /// `None` if the row must be compared again.
    pub fn kept_change(&self, row: &InputRow, rules: &KeyRules) -> Option<Change> {
        let change = self.plan.kept.get(row)?;
        if !change.lacks_tag() {
            return Some(change);
        }
        let secret = self.secrets.get(&change.private.holders)?;
        with_tag(change, secret, rules)
    }

    pub fn first_kept_creation(&self, holders: &[Name]) -> Option<usize> {
        let is_new = |row: usize| self.plan.open[row] == Some(0);
        self.open_rows_of(holders).into_iter().find(|row| is_new(*row) && self.plan.kept.has(*row))
    }

    pub fn is_due(&self, row: usize) -> bool {
        self.plan.open.get(row).is_some_and(Option::is_some)
            && !self.plan.deferred.contains_key(&row)
            && self.unsent.iter().all(|unsent| !unsent.rows.contains(&row))
    }

    pub fn open_rows_of(&self, holders: &[Name]) -> BTreeSet<usize> {
        let theirs =
            self.plan.audiences.0.iter().filter(|(audience, _)| audience.holders == holders);
        theirs
            .flat_map(|(_, rows)| rows)
            .copied()
            .filter(|row| self.plan.open[*row].is_some())
            .collect()
    }

    /// Whether a row that is to be proposed refers to one that is still to be committed.
    pub fn has_prerequisites(&self) -> bool {
        let mut targets = self.waiting.iter().filter_map(|row| self.plan.links.get(*row)).flatten();
        targets.any(|target| self.plan.open[*target].is_some())
    }

    pub fn close(&mut self, row: usize, status: RowStatus, matching: Option<Matching>) {
        self.plan.close(row);
        self.plan.counts.add(status, matching, "");
        // It may have been under way when its holders were set aside.
        self.unsent.retain_mut(|unsent| !unsent.rows.remove(&row) || !unsent.rows.is_empty());
    }

    pub fn close_committed(&mut self, changes: &[Change]) {
        for Change { row, edit, matching, .. } in changes {
            let status = if edit.replaces.is_some() { RowStatus::Changed } else { RowStatus::New };
            self.close(*row, status, *matching);
        }
    }

    pub fn close_signed(&mut self, offer: &Offer) {
        offer.rows.iter().for_each(|row| self.plan.close(*row));
        self.plan.counts.signed += offer.rows.len() as u64;
        // The checks of other rows may read these records, and a proposal that is out of date fails
        // only late.
        if !self.plan.links.is_empty() {
            self.plan.kept.clear();
        }
    }

    /// Leaves a row to be proposed.
    pub fn take_out(&mut self, change: &Change) {
        self.plan.close(change.row);
        self.plan.counts.breaks += u64::from(change.is_break());
        self.waiting.insert(change.row);
    }

    pub fn take_out_breaks(&mut self, changes: &mut Vec<Change>) {
        for change in
            changes.extract_if(.., |change| waits_for_party(change.matching, &change.waits_for))
        {
            self.take_out(&change);
            self.breaks.push(change);
        }
    }

    /// Also sets aside the rows that depend on these, and returns whether there are any.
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

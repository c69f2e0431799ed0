//! What execution needs of a transaction's public edits, and can be known without the state.
//! Verification derives it on any core, and the transaction keeps it for the one thread that
//! executes blocks.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use crate::{
    books::{RecordTransfers, Transfer},
    keyed::{Edit, EditRefusal, EditRefused, RecordId, keyed_type},
    registry::Registry,
};
use minidlt_core::types::Name;

/// Limit: memory for the decoded edits and the moves of verified transactions. Further ones derive
/// these again when they are executed.
const KEPT_PLAN_BYTES: usize = 64 << 20;
/// What a decoded name takes besides its text.
const NAME_BYTES: usize = 40;

static BUDGET: Budget = Budget::new(KEPT_PLAN_BYTES);

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Plan {
    pub(crate) edits: Vec<Edit>,
    /// The record of each edit.
    pub(crate) ids: Vec<RecordId>,
    /// Of the edits that have moves. `None` leaves them to execution, which alone can name assets
    /// that are records.
    pub(crate) transfers: Option<Vec<RecordTransfers>>,
}

impl Plan {
    /// A plan that leaves the transfers to execution.
    pub(crate) fn new(
        edits: Vec<Edit>,
        author: &Name,
        registry: &Registry,
    ) -> Result<Self, EditRefused> {
        let mut ids = Vec::with_capacity(edits.len());
        for (at, edit) in edits.iter().enumerate() {
            let (record_type, rules) = keyed_type(&edit.record_type, registry)?;
            // A schema describes a missing or wrong field better.
            let misfit = || record_type.schema.check_exactly(edit.content.as_slice()).err();
            let id = edit
                .id(rules, author)
                .map_err(|error| misfit().map_or(error, |(_, cause)| EditRefusal::Schema(cause)));
            ids.push(id.map_err(|error| error.of(at, &edit.record_type))?);
        }
        Ok(Self { edits, ids, transfers: None })
    }

    /// Each edit with its record.
    pub fn edits(&self) -> impl Iterator<Item = (&Edit, &RecordId)> {
        self.edits.iter().zip(&self.ids)
    }

    /// About how much memory it takes, if its transaction has this size.
    fn bytes(&self, encoded: usize) -> usize {
        let of_edit = |(edit, id): (&Edit, &RecordId)| {
            let consents = edit
                .consent
                .iter()
                .flat_map(|consent| consent.before.iter().chain([&consent.after]));
            let parties: usize = consents.map(|consent| consent.parties.len()).sum();
            size_of::<(Edit, RecordId, RecordTransfers)>()
                + 2 * id.key.len()
                + (4 + parties) * NAME_BYTES
        };
        let of_transfer = |Transfer { asset, from, to, .. }: &Transfer| {
            size_of::<Transfer>()
                + asset.len()
                + from.iter().chain(to).map(String::len).sum::<usize>()
        };
        let transfers = self.transfers.iter().flatten().flat_map(|record| &record.transfers);
        encoded + self.edits().map(of_edit).chain(transfers.map(of_transfer)).sum::<usize>()
    }
}

/// A plan whose memory counts against the limit until it is dropped.
#[derive(Debug)]
pub(crate) struct KeptPlan {
    pub plan: Plan,
    _reservation: Reservation<'static>,
}

impl KeptPlan {
    /// `encoded` is the size of its transaction. `None` at the limit.
    pub fn new(plan: Plan, encoded: usize) -> Option<Self> {
        Some(Self { _reservation: BUDGET.reserve(plan.bytes(encoded))?, plan })
    }
}

impl PartialEq for KeptPlan {
    fn eq(&self, other: &Self) -> bool {
        self.plan == other.plan
    }
}

impl Eq for KeptPlan {}

#[derive(Debug)]
struct Budget {
    free_bytes: AtomicUsize,
}

#[derive(Debug)]
struct Reservation<'a> {
    budget: &'a Budget,
    bytes: usize,
}

impl Budget {
    const fn new(bytes: usize) -> Self {
        Self { free_bytes: AtomicUsize::new(bytes) }
    }

    fn reserve(&self, bytes: usize) -> Option<Reservation<'_>> {
        self.free_bytes.fetch_update(Relaxed, Relaxed, |free| free.checked_sub(bytes)).ok()?;
        Some(Reservation { budget: self, bytes })
    }
}

impl Drop for Reservation<'_> {
    fn drop(&mut self) {
        self.budget.free_bytes.fetch_add(self.bytes, Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn budget_for_plans_is_refused_at_its_limit_and_comes_back() {
        let budget = Budget::new(10);
        let first = budget.reserve(6).unwrap();
        assert!(budget.reserve(5).is_none());
        drop(first);
        assert!(budget.reserve(10).is_some());
        assert!(budget.reserve(11).is_none());
    }
}

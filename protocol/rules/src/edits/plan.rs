//! Holds what execution needs of a transaction's public edits, as far as that is known without the
//! state. Verification derives a [`Plan`] on any core, and the transaction keeps it for the one
//! thread that executes blocks. Keeping it only saves time: it changes no result.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use crate::{
    books::{RecordTransfers, Transfer},
    keyed::{Edit, EditRefusal, EditRefused, RecordId, keyed_type},
    registry::{RecordType, Registry},
};
use minidlt_core::types::Name;

/// Limit: memory for the decoded edits and the moves of verified transactions. Further ones derive
/// these again when they are executed.
const KEPT_PLAN_BYTES: usize = 64 << 20;
/// The memory that a decoded name takes besides its text.
const NAME_BYTES: usize = 40;

static BUDGET: Budget = Budget::new(KEPT_PLAN_BYTES);

/// The decoded public edits of a transaction, ready for execution.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Plan {
    pub(crate) edits: Vec<Edit>,
    /// The record of each edit, in the same order.
    pub(crate) ids: Vec<RecordId>,
    /// The transfers of the edits that have moves. `None` leaves them to execution, which alone can
    /// name assets that are records.
    pub(crate) transfers: Option<Vec<RecordTransfers>>,
}

impl Plan {
    /// Finds the record of each edit, and returns a plan that leaves the transfers to execution.
    pub(crate) fn new(
        edits: Vec<Edit>,
        author: &Name,
        registry: &Registry,
    ) -> Result<Self, EditRefused> {
        let mut ids = Vec::with_capacity(edits.len());
        for (position, edit) in edits.iter().enumerate() {
            let (record_type, rules) = keyed_type(&edit.record_type, registry)?;
            match edit.id(rules, author) {
                Ok(id) => ids.push(id),
                Err(key_refusal) => {
                    // A schema describes a missing or wrong field better.
                    let cause = schema_refusal(edit, record_type).unwrap_or(key_refusal);
                    return Err(cause.of(position, &edit.record_type));
                }
            }
        }

        Ok(Self { edits, ids, transfers: None })
    }

    /// Returns each edit with its record.
    pub fn edits(&self) -> impl Iterator<Item = (&Edit, &RecordId)> {
        self.edits.iter().zip(&self.ids)
    }

    /// Estimates the memory that the plan takes. The size of its transaction stands for the
    /// contents.
    fn memory_bytes(&self, transaction_bytes: usize) -> usize {
        let mut bytes = transaction_bytes;
        for (edit, id) in self.edits() {
            bytes += edit_bytes(edit, id);
        }

        if let Some(records) = &self.transfers {
            let transfers = records.iter().flat_map(|record| &record.transfers);
            bytes += transfers.map(transfer_bytes).sum::<usize>();
        }
        bytes
    }
}

/// Returns why an edit's new content does not fit the schema, or `None` if it does.
fn schema_refusal(edit: &Edit, record_type: &RecordType) -> Option<EditRefusal> {
    let (_, mismatch) = record_type.schema.check_exactly(edit.content.as_slice()).err()?;
    Some(EditRefusal::Schema(mismatch))
}

fn edit_bytes(edit: &Edit, id: &RecordId) -> usize {
    // The edit and its id each name a type and an owner.
    let mut names = 4;
    if let Some(consent) = &edit.consent {
        names += consent.before.as_ref().map_or(0, |before| before.parties.len());
        names += consent.after.parties.len();
    }

    size_of::<(Edit, RecordId, RecordTransfers)>() + 2 * id.key.len() + names * NAME_BYTES
}

fn transfer_bytes(transfer: &Transfer) -> usize {
    let payer_bytes = transfer.from.as_ref().map_or(0, String::len);
    let receiver_bytes = transfer.to.as_ref().map_or(0, String::len);
    size_of::<Transfer>() + transfer.asset.len() + payer_bytes + receiver_bytes
}

/// A plan whose memory counts against [`KEPT_PLAN_BYTES`] until it is dropped.
#[derive(Debug)]
pub(crate) struct KeptPlan {
    pub plan: Plan,
    _reservation: Reservation<'static>,
}

impl KeptPlan {
    /// Reserves memory for a plan. Returns `None` if too little is left.
    pub fn new(plan: Plan, transaction_bytes: usize) -> Option<Self> {
        let reservation = BUDGET.reserve(plan.memory_bytes(transaction_bytes))?;
        Some(Self { plan, _reservation: reservation })
    }
}

impl PartialEq for KeptPlan {
    fn eq(&self, other: &Self) -> bool {
        self.plan == other.plan
    }
}

impl Eq for KeptPlan {}

/// An amount of memory that threads share.
#[derive(Debug)]
struct Budget {
    free_bytes: AtomicUsize,
}

/// A part of a [`Budget`], which is given back when this is dropped.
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
        self.free_bytes.try_update(Relaxed, Relaxed, |free| free.checked_sub(bytes)).ok()?;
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

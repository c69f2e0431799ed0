//! The checks of contents that a node need not repeat. A restart forgets them.

use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, MutexGuard, PoisonError, Weak},
};

use minidlt_protocol::{
    bookkeeping::PassedChecks,
    registry::Registry,
    types::{Hash, Timestamp},
};

/// Older batches are dropped, and are checked again.
const REMEMBERED_BATCHES: usize = 64;
const BATCH_VALID_MILLIS: u64 = 5_000;

#[derive(Default)]
pub struct CheckCache(Mutex<Checks>);

#[derive(Clone, Default)]
struct Checks {
    passed: PassedChecks,
    batches: VecDeque<CheckedBatch>,
}

#[derive(Clone)]
struct CheckedBatch {
    id: Hash,
    registry: Weak<Registry>,
    valid_until: Timestamp,
}

impl CheckCache {
    /// Notes a transaction that has passed a holder's check, or is this node's own decision.
    pub fn add_passed(&self, transaction: Hash, registry: &Arc<Registry>) {
        self.lock().passed.add(transaction, registry);
    }

    pub fn has_passed(&self, transaction: &Hash, registry: &Arc<Registry>) -> bool {
        self.lock().passed.has(transaction, registry)
    }

    /// Notes a batch that this node has just checked and stored as its gateway. It endorses the
    /// batch without doing so again.
    pub(crate) fn add_batch(&self, id: Hash, registry: &Arc<Registry>, now: Timestamp) {
        let registry = Arc::downgrade(registry);
        let valid_until = now.plus_millis(BATCH_VALID_MILLIS);

        let batches = &mut self.lock().batches;
        batches.push_front(CheckedBatch { id, registry, valid_until });
        batches.truncate(REMEMBERED_BATCHES);
    }

    /// Whether it passed under this very registry. That vouches only for the contents in the vault.
    pub(crate) fn has_batch(&self, id: &Hash, registry: &Arc<Registry>, now: Timestamp) -> bool {
        self.lock().batches.iter().any(|batch| {
            batch.id == *id
                && batch.registry.as_ptr() == Arc::as_ptr(registry)
                && now < batch.valid_until
        })
    }

    fn lock(&self) -> MutexGuard<'_, Checks> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Clone for CheckCache {
    fn clone(&self) -> Self {
        Self(self.lock().clone().into())
    }
}

//! What a node has checked itself, so that it need not repeat all of that when it decides or
//! audits. Its signature would prove less: that names no registry, and its key may have been
//! stolen.

use std::{
    collections::BTreeSet,
    sync::{Arc, Weak},
};

use crate::{decision::MAX_DECIDED, registry::Registry, types::Hash};

/// With more, all are forgotten, and those that still wait are checked in full.
const REMEMBERED: usize = 16 * MAX_DECIDED;

/// The transactions that have passed a holder's check under one registry, and the node's own
/// decisions.
#[derive(Clone, Default)]
pub struct PassedChecks {
    registry: Weak<Registry>,
    transactions: BTreeSet<Hash>,
}

impl PassedChecks {
    pub fn add(&mut self, transaction: Hash, registry: &Arc<Registry>) {
        if self.registry.as_ptr() != Arc::as_ptr(registry) || self.transactions.len() == REMEMBERED
        {
            *self = Self { registry: Arc::downgrade(registry), transactions: BTreeSet::new() };
        }
        self.transactions.insert(transaction);
    }

    pub fn has(&self, transaction: &Hash, registry: &Arc<Registry>) -> bool {
        self.registry.as_ptr() == Arc::as_ptr(registry) && self.transactions.contains(transaction)
    }
}

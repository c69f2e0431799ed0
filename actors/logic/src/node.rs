//! What each decision starts from.

use std::sync::Arc;

use minidlt_protocol::{
    bookkeeping::Bookkeeping,
    contract::SharedReader,
    private::ContentId,
    registry::{Registry, Tenants},
    transaction::Transaction,
    types::{Name, Timestamp},
};

use crate::stores::{LedgerStore, VaultStore};

/// A node's stores, with the registry and the time of one moment. Make a new one for each decision.
pub struct LocalNode<'a> {
    pub ledger: &'a dyn LedgerStore,
    pub vault: &'a dyn VaultStore,
    /// It shows later blocks as soon as they are committed.
    pub state: SharedReader,
    pub registry: Arc<Registry>,
    pub now: Timestamp,
    /// `None` if neither changes during a decision.
    pub present: Option<&'a dyn Present>,
}

/// Tells the latest registry, and the ledger's time.
pub trait Present {
    fn registry(&self) -> Arc<Registry>;
    fn now(&self) -> Timestamp;
}

impl<'a> LocalNode<'a> {
    pub fn new(
        ledger: &'a dyn LedgerStore,
        vault: &'a dyn VaultStore,
        registry: Arc<Registry>,
        now: Timestamp,
    ) -> Self {
        Self { ledger, vault, state: ledger.state(), registry, now, present: None }
    }

    /// The node as it is by now, for a decision that has waited for a lock or a disk.
    pub fn refreshed(&self) -> Self {
        let (registry, now) = match self.present {
            Some(present) => (present.registry(), present.now()),
            None => (self.registry.clone(), self.now),
        };
        Self { state: self.state.clone(), registry, now, ..*self }
    }

    /// The node's organisation.
    pub fn own(&self) -> &'a Name {
        self.vault.own()
    }

    /// The organisations that the node serves: its own, and those that it hosts.
    pub fn tenants(&self) -> Tenants<'_> {
        self.registry.tenants(self.own())
    }

    /// The contents of a transaction that the node keeps.
    pub fn contents_of(&self, transaction: &Transaction) -> Vec<ContentId> {
        transaction.contents_for(self.tenants())
    }

    /// Reads the node's copy of private books.
    pub fn bookkeeping<T>(&self, read: impl FnOnce(&Bookkeeping<'_>) -> T) -> T {
        read(&Bookkeeping {
            own: self.own(),
            ledger: &*self.state,
            registry: &self.registry,
            books: self.vault.books(),
            contents: &|id: &ContentId| Ok(self.vault.get(id)?),
        })
    }
}

//! The ledger and the vault as an audit reads them.

use std::sync::Arc;

use minidlt_protocol::{
    bookkeeping::AuditStore,
    private_keyed::Contents,
    registry::Registry,
    state::StateError,
    types::{Hash, Height, Name},
};

use crate::{LocalNode, stores::VaultNotes};

pub struct NodeStore<'a> {
    node: &'a LocalNode<'a>,
    notes: Option<Box<dyn VaultNotes + 'a>>,
}

impl<'a> NodeStore<'a> {
    pub fn new(node: &'a LocalNode<'a>) -> Self {
        Self { node, notes: node.vault.bulk_notes() }
    }
}

impl AuditStore for NodeStore<'_> {
    fn registry(&self) -> Arc<Registry> {
        self.node.registry.clone()
    }

    fn state_version(&self, height: Height) -> Result<u64, StateError> {
        self.node.ledger.state_version(height).map_err(|error| StateError(error.to_string()))
    }

    fn contents_of<'a>(&'a self, holder: &'a Name) -> Box<dyn Contents + 'a> {
        self.node.vault.contents_for(holder, &self.node.state)
    }

    fn is_erased(&self, record: &Hash) -> Result<bool, StateError> {
        let notes = self.notes.as_deref().unwrap_or(self.node.vault);
        Ok(notes.is_purged_for_any(record)?)
    }

    fn has_passed(&self, transaction: &Hash, registry: &Arc<Registry>) -> bool {
        self.node.vault.checks().has_passed(transaction, registry)
    }
}

//! The ledger and the vault as an audit reads them.

use std::sync::Arc;

use minidlt_logic::stores::VaultNotes as _;
use minidlt_logic::stores::VaultStore as _;
use minidlt_protocol::{
    bookkeeping::AuditStore,
    contract::SharedReader,
    private_keyed::Contents,
    registry::Registry,
    state::StateError,
    types::{Hash, Height, Name},
};
use minidlt_storage::{
    ledger::reader::Reader,
    vault::{BulkReader, Vault},
};

pub struct NodeStore<'a> {
    reader: &'a Reader,
    vault: &'a Vault,
    notes: BulkReader<'a>,
    state: SharedReader,
}

impl<'a> NodeStore<'a> {
    pub fn new(reader: &'a Reader, vault: &'a Vault) -> Self {
        Self { reader, vault, notes: vault.bulk_reader(), state: reader.state() }
    }
}

impl AuditStore for NodeStore<'_> {
    fn registry(&self) -> Arc<Registry> {
        self.reader.registry()
    }

    fn state_version(&self, height: Height) -> Result<u64, StateError> {
        self.reader.state_version(height).map_err(|error| StateError(error.to_string()))
    }

    fn contents_of<'a>(&'a self, holder: &'a Name) -> Box<dyn Contents + 'a> {
        Box::new(self.vault.contents(holder, &self.state))
    }

    fn is_erased(&self, record: &Hash) -> Result<bool, StateError> {
        self.notes.is_purged_for_any(record).map_err(|error| StateError(error.to_string()))
    }

    fn has_passed(&self, transaction: &Hash, registry: &Arc<Registry>) -> bool {
        self.vault.checks().has_passed(transaction, registry)
    }
}

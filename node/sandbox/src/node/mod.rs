//! What one organisation's node has besides the chain.

mod books;
mod holder;
mod index;
mod replica;
mod vault;
mod view;

use std::{collections::BTreeMap, sync::Arc};

use minidlt_protocol::{
    bookkeeping::PassedChecks,
    private::{ContentId, PrivateContent},
    types::{Hash, Identity},
};

use self::{books::Books, vault::Vault};

#[derive(Clone)]
pub struct Node {
    pub identity: Identity,
    pub is_running: bool,
    /// If not, it passes on and endorses anything.
    pub is_honest: bool,
    /// Whether it answers the requests of other nodes for contents.
    pub sends_contents: bool,
    /// How often its disk was wiped or damaged.
    pub disk_faults: u32,
    /// For all attachments of one content together.
    pub max_attached_bytes: u64,
    pub vault: Vault,
    archive: BTreeMap<Hash, Arc<PrivateContent>>,
    books: Books,
    pub(crate) passed: PassedChecks,
}

impl Node {
    pub fn new(identity: Identity) -> Self {
        let vault = Vault::new(identity.organisation.clone());
        Self {
            identity,
            is_running: true,
            is_honest: true,
            sends_contents: true,
            disk_faults: 0,
            max_attached_bytes: u64::MAX,
            vault,
            archive: BTreeMap::new(),
            books: Books::default(),
            passed: PassedChecks::default(),
        }
    }

    /// Damages one content on its disk.
    pub fn lose(&mut self, id: &ContentId) {
        self.disk_faults += 1;
        self.vault.lose(id);
    }

    /// Replaces its disk by an empty one.
    pub fn wipe(&mut self) {
        self.disk_faults += 1;
        self.vault = Vault::new(self.identity.organisation.clone());
        self.books = Books::default();
        self.passed = PassedChecks::default();
    }
}

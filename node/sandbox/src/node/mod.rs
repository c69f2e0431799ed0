//! What one organisation's node has besides the chain.

mod books;
mod holder;
mod vault;

use minidlt_protocol::types::Identity;

use self::{books::Books, vault::Vault};

#[derive(Clone)]
pub struct Node {
    pub identity: Identity,
    pub is_running: bool,
    /// If not, it passes on and endorses anything.
    pub is_honest: bool,
    pub vault: Vault,
    archive: Vault,
    books: Books,
}

impl Node {
    pub fn new(identity: Identity) -> Self {
        Self {
            identity,
            is_running: true,
            is_honest: true,
            vault: Vault::default(),
            archive: Vault::default(),
            books: Books::default(),
        }
    }

    /// Brings its archive up to date.
    pub fn archive(&mut self) {
        self.archive = self.vault.clone();
    }

    /// Fills an empty disk from its archive.
    pub fn restore(&mut self) {
        self.wipe();
        self.vault = self.archive.clone();
    }

    /// Replaces its disk by an empty one.
    pub fn wipe(&mut self) {
        self.vault = Vault::default();
        self.books = Books::default();
    }
}

//! Who erases which revisions of a purged record.

use crate::{
    private::{PrivateRecord, Purge},
    registry::Registry,
    tagged::Scope,
};
use minidlt_core::types::{Hash, Name};

/// The purges of one record that have taken effect.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Purges {
    binds_all: bool,
}

impl Purges {
    /// What all revisions of a record have in common. A purge names any one of them.
    pub fn subject(id: &Hash, revision: &PrivateRecord) -> Hash {
        Scope::record_of(revision).unwrap_or(*id)
    }

    /// `registry` is the one before the purge's block.
    pub fn add(&mut self, _purge: &Purge, _registry: &Registry) {
        self.binds_all = true;
    }

    /// Whether an organisation that got this revision must erase it.
    pub fn erases(&self, _revision: &PrivateRecord, _organisation: &Name) -> bool {
        self.binds_all
    }
}

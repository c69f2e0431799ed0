//! The private contents that a copy is to have, and where it keeps them.

use minidlt_protocol::types::Hash;

use crate::{private_keys::KeyedType, row::Place};

/// Limit: contents that are written together.
pub const PAGE: usize = 32;

/// Where private records are.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PrivateStorage {
    Database,
    /// Only with SQLite: in a table that ends with the connection. If the file has such a table,
    /// that one is used.
    Memory,
}

impl PrivateStorage {
    /// SQL that makes tables and views there.
    pub fn of(self, script: &str) -> String {
        match self {
            Self::Database => script.into(),
            Self::Memory => script
                .replace("create table", "create temp table")
                .replace("create view", "create temp view"),
        }
    }
}

/// A private record that the ledger gives to an organisation.
pub struct Holding {
    /// Of the transaction that does so.
    pub place: Place,
    pub id: Hash,
    /// The transaction that has it. Its id differs in a batch.
    pub transaction: Hash,
    pub keyed: Option<KeyedType>,
    pub root: Hash,
    pub until: Option<String>,
}

impl Holding {
    /// One that is fetched by its own id, and has neither key nor term.
    pub fn alone(place: Place, id: Hash, root: Hash) -> Self {
        Self { place, id, transaction: id, keyed: None, root, until: None }
    }
}

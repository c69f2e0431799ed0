//! A node's copy of private books.

use std::sync::RwLockReadGuard;

use minidlt_protocol::state::StateReader;

pub trait BookStore: StateReader {
    /// Whether a read has failed, so that the books must be rebuilt.
    fn is_damaged(&self) -> bool;

    /// The books do not change while the result lives. A store with a single thread needs no lock.
    fn hold(&self) -> Option<RwLockReadGuard<'_, ()>>;
}

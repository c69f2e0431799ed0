//! A node's copy of private books.

use std::{io, sync::RwLockReadGuard};

use minidlt_protocol::{bookkeeping::BookUpdate, state::StateReader};

pub trait BookStore: StateReader {
    /// Whether a read has failed, so that the books must be rebuilt.
    fn is_damaged(&self) -> bool;

    /// The books do not change while the result lives. A store with a single thread needs no lock.
    fn hold(&self) -> Option<RwLockReadGuard<'_, ()>>;

    fn write(&self, update: &BookUpdate) -> io::Result<()>;

    /// Writes an update that empties some books.
    fn reset(&self, update: &BookUpdate) -> io::Result<()>;

    /// Empties all books, which also ends any damage.
    fn clear(&self) -> io::Result<()>;
}

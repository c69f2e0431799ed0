//! What decisions need of a node's stores. A real node has them on disk, and the sandbox in maps.

mod books;
mod checks;
mod error;
mod event;
mod ledger;
mod notes;
mod vault;

pub use self::{
    books::BookStore,
    checks::CheckCache,
    error::{ReadError, StoreError, VaultError},
    event::Event,
    ledger::{CommittedPrivate, Inclusion, LedgerStore, open_stored},
    notes::{Note, VaultNotes},
    vault::{FetchedContent, New, VaultStore},
};

//! What a node decides about private contents, apart from how it stores them. Real nodes and the
//! sandbox share it.
//!
//! ```text
//! transaction ─ ContentCheck, ChangeCheck ─▶ block ─ Search ─▶ Event ─▶ VaultNotes: who gets, sees and keeps what
//! ```

mod change;
mod event;
mod gaps;
mod holder;
mod hosts;
mod notes;
mod search;

pub use self::{
    change::ChangeCheck,
    event::Event,
    gaps::wholly_missing,
    holder::{ContentCheck, HolderStore, checked_for},
    hosts::hosts_of,
    notes::{Note, VaultNotes},
    search::{LedgerHistory, Search},
};

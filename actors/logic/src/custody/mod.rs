//! How a node gets the private contents that the ledger gives it, and gives contents to others.
//!
//! ```text
//! block ─▶ Search ─▶ Event ─▶ vault ── lacks a content ─▶ needs ─▶ Schedule ─▶ ask a node
//!                               ▲                                                  │ find_for
//!                               └──────────────── keep_fetched ◀───────────────────┘
//! ```

mod archive;
mod block_events;
mod exchange;
mod gaps;
mod hosts;
pub mod schedule;
mod search;
pub mod undecided;

pub use self::{
    archive::keep_archived,
    exchange::{CommittedRecord, Contents, Tally, find_for, keep_fetched, needs},
    gaps::wholly_missing,
    hosts::Hosts,
    search::Search,
};

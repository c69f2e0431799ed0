//! The requests to one node, a file for each resource. Most are methods of [`crate::NodeClient`],
//! and return types of [`minidlt_wire`]. What commands pass on is read as [`serde_json::Value`], so
//! that it keeps what a newer node adds.

mod archive;
pub mod attachments;
pub mod authorities;
pub mod blocks;
mod books;
mod contents;
mod contracts;
pub mod custody;
mod display_names;
pub mod documents;
pub mod entries;
pub mod events;
mod gaps;
mod inbox;
pub mod ownership;
pub mod proposals;
pub mod record_types;
mod records;
mod registry;
mod retry;
pub mod simulation;
pub mod state_proofs;
pub mod status;
pub mod transactions;

pub use self::{ownership::proven, retry::patiently};

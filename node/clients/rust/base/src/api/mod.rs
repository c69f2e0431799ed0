//! The requests to one node, a file for each resource. Most are methods of [`crate::NodeClient`],
//! and return types of [`minidlt_wire`]. What commands pass on is read as [`serde_json::Value`], so
//! that it keeps what a newer node adds.
//!
//! The methods `record_history` and `warn_of_lacking` are superseded by those that end in
//! `_with_gaps`, which return what the node lacks. The hidden modules are not stable.

mod archive;
pub mod attachments;
pub mod authorities;
pub mod blocks;
mod books;
mod contents;
mod contracts;
#[doc(hidden)]
pub mod custody;
mod display_names;
pub mod documents;
pub mod entries;
pub mod events;
mod gaps;
mod inbox;
#[doc(hidden)]
pub mod ownership;
pub mod proposals;
pub mod record_types;
mod records;
mod registry;
mod retry;
pub mod simulation;
#[doc(hidden)]
pub mod state_proofs;
pub mod status;
pub mod transactions;

pub use self::{ownership::proven, retry::patiently};

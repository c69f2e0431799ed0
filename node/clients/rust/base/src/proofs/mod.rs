//! Fetches proofs, and keeps only those that verify against the genesis: not even the user's own
//! node is trusted.

mod documents;
pub mod membership;
pub mod receipts;
pub mod records;
pub mod statements;

#[doc(inline)]
pub use crate::api::state_proofs as state;

//! Fetches proofs, and keeps only those that verify against the genesis: not even the user's own node is trusted.

pub mod membership;
pub mod receipts;
pub mod records;
pub mod state;
pub mod statements;

//! Proofs about a real chain, and everything that can be wrong with them.

#[path = "../../../tests/common/clearing.rs"]
mod clearing;
#[path = "../../../tests/common/mod.rs"]
mod common;

mod disclosures;
mod membership;
mod receipts;
mod state_proofs;
mod statements;

//! What is above the rules: a genesis and its successors, what nodes say to each other, what waits
//! for a block.

#[path = "../common/mod.rs"]
mod common;

mod books;
mod custody;
mod display_names;
mod documents;
mod endorsement;
mod genesis;
mod keeper;
mod keyed;
mod mempool;
mod messages;
mod proposals;
mod restart;
mod state;
mod withdrawals;

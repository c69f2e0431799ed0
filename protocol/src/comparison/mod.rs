//! A node's whole answer to a client that compares a sheet with the ledger: the verdict on each
//! row, who must sign it, and what it would move. It is advice, and no rule of blocks.

mod free_upgrade;
mod key_guard;
mod keyed_rows;
mod new_keys;
mod publication;
mod request;
mod signed_types;
mod signers;
mod verdicts;

pub use self::{
    keyed_rows::compare_keyed,
    publication::tags_of,
    request::{ComparingNode, Request},
    signed_types::{SignedTypes, private_signatures},
    signers::compare_unkeyed,
};

//! The commands that `--help` lists under "Auditing".

pub mod compare;
pub mod receipt;
pub mod state_proof;
pub mod statement;
pub mod verify;
mod verify_chain;
pub mod verify_receipt;
mod verify_store;

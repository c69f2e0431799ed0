//! Consensus on the next block, and catching up with other nodes. This crate knows votes and hashes
//! of blocks, but not what blocks contain.

#![forbid(unsafe_code)]

pub mod consensus;
pub mod sync;

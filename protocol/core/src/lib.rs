//! The foundation of the protocol: types, encoding, digests, keys, Merkle trees, votes, hidden
//! fields, and the limits that all nodes share.

#![forbid(unsafe_code)]

pub mod calendar;
pub mod canonical_text;
pub mod codec;
pub mod content;
pub mod crypto;
pub mod decimal;
pub mod frontier;
pub mod hiding;
pub mod limits;
pub mod merkle;
pub mod private;
pub mod quotation;
mod rules_version;
pub mod sha256;
pub mod types;
pub mod verified;
pub mod vote;

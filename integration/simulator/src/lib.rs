//! Looks for histories that break a promise of the ledger. See the README.

#![forbid(unsafe_code)]

pub mod checkers;
pub mod coverage;
pub mod examples;
pub mod feature;
pub mod generator;
pub mod history;
pub mod model;
pub mod proofs;
pub mod saved_chain;
pub mod search;
pub mod shrink;
pub mod simulation;
pub mod violation;
pub mod world;

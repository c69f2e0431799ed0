//! Formats that clients and nodes exchange, and that no block holds.
//!
//! A change here cannot fork a ledger, but it can break a program of the previous release.

pub mod draft;
pub mod rows;
pub mod wording;

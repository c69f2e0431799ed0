//! Parsers that settings, the API and the importer share. The crate does no I/O, and builds for
//! WebAssembly.

#![deny(unsafe_code)]

pub mod exact;
pub mod names;
pub mod schema;
pub mod unicode;
pub mod yaml;

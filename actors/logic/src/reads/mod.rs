//! Answers to reads, as the types of [`minidlt_wire`].
//!
//! A route parses its request here, waits for what the answer needs, and then has a [`Reader`]
//! answer it. An answer that may lack private records is a [`Reading`], whose [`gaps`] decide
//! whether it is given.

pub mod balances;
pub mod comparison;
pub mod cursor;
mod error;
pub mod gaps;
pub mod history;
pub mod index;
pub mod parameters;
pub mod private_books;
pub mod query_string;
mod reader;
pub mod record;
pub mod records;
mod references;
pub mod registry;
pub mod selection;

pub use self::{
    error::{Error, Result},
    gaps::Reading,
    reader::Reader,
};

//! Archives: a chain in a directory of files that never change. `actors/docs/archive.md` has the
//! format.
//!
//! Nothing is locked. Each file gets its name when it is whole and on disk, and replaces none. Runs
//! at the same time write the same segments, and recent blocks may be there twice.

#![forbid(unsafe_code)]
#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

mod documents;
mod error;
mod file;
#[cfg(test)]
#[allow(dead_code)]
#[path = "../../clients/rust/base/src/fixture.rs"]
mod fixture;
#[cfg(test)]
#[allow(dead_code)]
#[path = "../../clients/rust/base/src/mock_node.rs"]
mod mock_node;
mod part;
mod private;
mod reader;
mod run;
#[cfg(test)]
mod tests;
mod writer;

pub use self::{
    error::ArchiveError,
    private::{Comparison, Inventory, LoginList, MissingObject, PrivateReader},
    reader::{Archive, Blocks},
    run::{Coverage, Run},
    writer::Writer,
};

//! Exports to files, as JSON lines, CSV or a workbook: a chain, what a search has found, or records
//! of a type.

#![forbid(unsafe_code)]
#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

mod chain;
mod error;
mod file;
#[cfg(test)]
#[allow(dead_code)]
#[path = "../../clients/rust/base/src/fixture.rs"]
mod fixture;
mod grid;
#[cfg(test)]
#[allow(dead_code)]
#[path = "../../clients/rust/base/src/mock_node.rs"]
mod mock_node;
mod paths;
mod period;
mod privacy;
mod records;
mod rows;
mod search;
mod table;
mod table_file;

pub use self::{
    chain::Export,
    error::{ExportError, FileError},
    file::State,
    grid::Grid,
    period::blocks_between,
    privacy::PrivateRecords,
    rows::{Format, What, holders_cell, text_of},
    search::SearchExport,
    table_file::TableFile,
};

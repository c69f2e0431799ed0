//! Exports to files, as JSON lines, CSV or a workbook: a chain, or what a search has found.

mod chain;
mod error;
mod file;
mod formulas;
mod paths;
mod period;
mod rows;
mod search;
mod table;
mod workbook;

pub use self::{
    chain::Export,
    error::{ExportError, FileError},
    file::State,
    period::blocks_between,
    rows::{Format, What},
    search::SearchExport,
};

//! Exports to files, as JSON lines, CSV or a workbook: a chain, what a search has found, or records of a type.

mod chain;
mod error;
mod file;
mod formulas;
mod grid;
mod paths;
mod period;
mod records;
mod rows;
mod search;
mod table;
mod table_file;
mod workbook;

pub use self::{
    chain::Export,
    error::{ExportError, FileError},
    file::State,
    grid::Grid,
    period::blocks_between,
    rows::{Format, What, text_of},
    search::SearchExport,
    table_file::TableFile,
};

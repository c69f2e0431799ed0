//! Lying keepers, lost extracts and restatements.

mod false_blocks;
mod false_decisions;
mod losses;
mod restatements;

use minidlt_protocol::types::Name;
use minidlt_sandbox::Error;

use crate::model::Org;

/// The value date of what is backdated. Most closings include it.
const EARLY_DAY: &str = "2029-12-29";

fn inapplicable() -> Error {
    Error::refusal("not-applicable", "there is nothing to falsify in that way")
}

fn add_or_remove(readers: &mut Vec<Name>, reader: Org) {
    match readers.binary_search(&reader.name()) {
        Ok(position) => drop(readers.remove(position)),
        Err(position) => readers.insert(position, reader.name()),
    }
}

//! Reads a node's ledger, whether it runs or not.

use std::sync::Arc;

use minidlt_actors::{
    restore::LEDGER,
    store::{peek, reader::Reader},
};
use minidlt_config::Settings;

use crate::say;

/// `None` if it has no readable one.
pub fn open(node: &Settings) -> Option<Reader> {
    let directory = node.data_dir.join(LEDGER);
    // A running node may remove a file meanwhile.
    let open = || peek(&directory, Arc::new(node.genesis.clone()));
    let opened = directory.exists().then(|| open().or_else(|_| open()))?;
    opened
        .inspect_err(|error| {
            say::warn(format_args!("the genesis file is used instead of the ledger: {error}"))
        })
        .ok()
}

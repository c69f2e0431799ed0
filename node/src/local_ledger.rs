//! Reads a node's ledger, whether it runs or not.

use std::sync::Arc;

use minidlt_actors::{
    restore::LEDGER,
    store::{OpenError, peek, reader::Reader},
};
use minidlt_config::Settings;

/// `None` if it has none yet.
pub fn open(node: &Settings) -> Result<Option<Reader>, OpenError> {
    let directory = node.data_dir.join(LEDGER);
    if !directory.exists() {
        return Ok(None);
    }

    // A running node may remove a file meanwhile.
    let open = || peek(&directory, Arc::new(node.genesis.clone()));
    open().or_else(|_| open()).map(Some)
}

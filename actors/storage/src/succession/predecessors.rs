//! The chains of former networks in a data directory.

use std::{
    fs::DirBuilder,
    os::unix::fs::DirBuilderExt,
    path::{Path, PathBuf},
};

use minidlt_protocol::genesis::Predecessor;

use crate::{
    fork::FORK_FILE,
    restore::{DIRECTORY_MODE, RestoreError, failed, put},
};

/// Their directory. Each is named after the beginning of its network's id.
pub const PREDECESSORS: &str = "predecessors";
const ID_LETTERS: usize = 16;

pub fn kept_at(data_dir: &Path, predecessor: &Predecessor) -> PathBuf {
    data_dir.join(PREDECESSORS).join(&predecessor.genesis.id().to_string()[..ID_LETTERS])
}

pub fn predecessors(data_dir: &Path) -> Result<(), RestoreError> {
    let all = data_dir.join(PREDECESSORS);
    DirBuilder::new().recursive(true).mode(DIRECTORY_MODE).create(&all).map_err(failed(&all))
}

/// Moves the proof that the former chain forked, and puts it beside that chain. Otherwise it would
/// keep the node from voting in the new network.
pub fn keep_fork(data_dir: &Path, chain: &Path) -> Result<PathBuf, RestoreError> {
    let beside = chain.with_extension(FORK_FILE);
    put(&data_dir.join(FORK_FILE), &beside)?;
    Ok(beside)
}

//! A node's directories may hold what is not the node's: `lost+found` on a disk of its own, the
//! snapshots of a file system, an operator's notes. The node neither reads nor removes these.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

/// The regular files in a directory whose name, up to its first dot, is one that the node gives.
/// What follows the dot tells, for example, that a file is not finished.
pub fn own_files(directory: &Path, is_own: impl Fn(&str) -> bool) -> io::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        let is_named =
            entry.file_name().to_str().and_then(|name| name.split('.').next()).is_some_and(&is_own);
        if is_named && entry.path().is_file() {
            files.push(entry.path());
        }
    }
    Ok(files)
}

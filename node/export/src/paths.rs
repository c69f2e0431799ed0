//! The names of the files that hold an export until it is complete.

use std::path::{Path, PathBuf};

pub fn beside(out: &Path, end: &str) -> PathBuf {
    let mut name = out.file_name().unwrap_or_default().to_owned();
    name.push(end);
    out.with_file_name(name)
}

pub fn part(out: &Path) -> PathBuf {
    beside(out, ".part")
}

pub fn state_path(out: &Path) -> PathBuf {
    beside(out, ".part.json")
}

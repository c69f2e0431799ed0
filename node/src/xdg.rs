//! The program's directories according to the XDG Base Directory Specification.

use std::{env, path::PathBuf};

/// `$variable/minidlt`, or else `$HOME/fallback/minidlt`. The specification says to ignore relative
/// paths.
pub fn directory(variable: &str, fallback: &str) -> Option<PathBuf> {
    let path = |name: &str| env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
    Some(path(variable).or_else(|| Some(path("HOME")?.join(fallback)))?.join("minidlt"))
}

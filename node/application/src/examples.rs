//! The folders of `node/samples`.

use crate::folder::Files;

/// The path and the text of each file.
const FILES: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/examples.rs"));

/// The members of a new application, which has no definitions yet.
pub const EMPTY: &str = "empty";

pub fn files(example: &str) -> Files {
    let own = |(path, text): &(&str, &str)| {
        Some((path.strip_prefix(example)?.strip_prefix('/')?.into(), (*text).into()))
    };
    Files(FILES.iter().filter_map(own).collect())
}

//! The public API of `minidlt-client`, read from the source. It does not see what macros define,
//! generic bounds, auto traits, or types that appear in signatures without being exported.

mod modules;
mod snapshot;
mod types;

use std::{collections::BTreeSet, fs};

use minidlt_integration::root;

use self::snapshot::{EXHAUSTIVE, snapshot};
use super::{clients::missing, read, record, releases, without_corrected};

#[test]
fn interfaces_have_all_of_the_rust_client_of_each_release() {
    let today = snapshot(&root());
    record("rust", &today);
    let mut new_types: BTreeSet<_> =
        today.lines().filter(|line| line.ends_with(EXHAUSTIVE)).collect();
    for release in releases().iter().filter(|release| release.join("rust").exists()) {
        let then = read(release, "rust");
        let gone = without_corrected(release, missing(&then, &today));
        assert!(gone.is_empty(), "{}: {gone:#?}", release.display());
        for line in then.lines() {
            new_types.remove(line);
        }
    }
    assert!(
        new_types.is_empty(),
        "mark new types #[non_exhaustive], or do not export them: {new_types:#?}"
    );
}

fn snapshot_of(items: &str) -> String {
    let folder = tempfile::tempdir().expect("a directory");
    fs::write(folder.path().join("Cargo.toml"), r#"minidlt-client = { path = "." }"#)
        .expect("written");
    fs::write(folder.path().join("lib.rs"), "mod inner; pub use self::inner::*;").expect("written");
    fs::write(folder.path().join("inner.rs"), items).expect("written");
    snapshot(folder.path())
}

#[test]
fn interfaces_of_the_rust_client_may_grow_only_where_programs_still_compile() {
    let items = "pub struct Pipe { pub name: String } pub enum Fate { Lost } #[non_exhaustive] pub enum Cause { Late }
        mod methods { impl crate::Pipe { pub fn records(self, most: u8) {} } }";
    let cases = [
        ("pub fn", "pub(crate) fn", "no longer: Pipe::records is fn(Self, u8)"),
        ("most: u8", "most: u8, all: bool", "no longer: Pipe::records is fn(Self, u8)"),
        ("String", "String, pub size: u8", "new: Pipe needs size"),
        ("String", "String, size: u8", "no longer: Pipe is exhaustive"),
        ("Lost", "Lost, Found", "new: Fate gives Found"),
        ("Lost", r#"Lost, #[cfg(feature = "unstable-types")] Found"#, ""),
        ("Late", "Late, Early", ""),
        ("most", "limit", ""),
    ];
    for (old, new, expected) in cases {
        assert_eq!(
            missing(&snapshot_of(items), &snapshot_of(&items.replace(old, new))).concat(),
            expected
        );
    }
}

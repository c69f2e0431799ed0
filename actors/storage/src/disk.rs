//! Measures a data directory and its disk.

use std::{collections::BTreeSet, fs, io, os::unix::fs::MetadataExt as _, path::Path};

use nix::sys::statvfs::statvfs;

/// The room on a file system.
#[derive(Debug, Clone, Copy)]
pub struct Space {
    /// Without what is reserved for root.
    pub free_bytes: u64,
    pub total_bytes: u64,
}

/// The room on the file system that holds this path.
pub fn space(path: &Path) -> io::Result<Space> {
    let disk = statvfs(path)?;
    let bytes = |blocks: u64| blocks.saturating_mul(disk.fragment_size());
    Ok(Space { free_bytes: bytes(disk.blocks_available()), total_bytes: bytes(disk.blocks()) })
}

/// What the files below a directory take of the disk. Symbolic links are not followed. What cannot
/// be read is left out: RocksDB removes files all the time.
pub fn used_bytes(directory: &Path) -> u64 {
    used_once(directory, &mut BTreeSet::new())
}

/// `linked` has the files with several names that are counted already: a backup shares its files
/// with the ledger.
fn used_once(directory: &Path, linked: &mut BTreeSet<(u64, u64)>) -> u64 {
    const BLOCK_BYTES: u64 = 512;
    let used = |entry: fs::DirEntry| match entry.metadata() {
        Ok(found) if found.is_dir() => used_once(&entry.path(), linked),
        Ok(found) if found.nlink() == 1 || linked.insert((found.dev(), found.ino())) => {
            found.blocks() * BLOCK_BYTES
        }
        _ => 0,
    };
    fs::read_dir(directory).into_iter().flatten().flatten().map(used).sum()
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn file_with_several_names_is_counted_once() {
        let directory = tempfile::tempdir().unwrap();
        let at = |name: &str| directory.path().join(name);
        fs::create_dir_all(at("backups/monday")).unwrap();
        fs::write(at("backups/monday/table"), vec![1; 1 << 20]).unwrap();
        let alone = used_bytes(directory.path());
        assert!(alone > 0);
        fs::hard_link(at("backups/monday/table"), at("table")).unwrap();
        symlink(directory.path(), at("circle")).unwrap();
        // A link may take a block itself.
        assert!((alone..=alone + 4_096).contains(&used_bytes(directory.path())));
    }
}

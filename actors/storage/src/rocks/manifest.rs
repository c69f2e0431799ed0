//! Checks RocksDB's manifest, the list of its files, for the damage that RocksDB (11.8) misses.
//!
//! One flipped bit can change a record into a kind that only recycled logs have, and RocksDB then
//! reads for ever. Or it makes a record longer than the file, and RocksDB takes that record and all
//! later ones for an unfinished write.

use std::{fs, io, path::Path};

use super::{
    StoreError,
    record::{BLOCK_BYTES, HEAD_BYTES, KINDS, has_checksum_at_any_length, head_at},
};

/// The kind of preallocated space.
const UNUSED: u8 = 0;

pub fn check(directory: &Path, current_file: &str) -> Result<(), StoreError> {
    let read = |name: &str| match fs::read(directory.join(name)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        other => other.map_err(|error| StoreError::Io(format!("its file {name}: {error}"))),
    };
    let current = read(current_file)?;
    let Ok(name) = std::str::from_utf8(&current) else {
        return Err(StoreError::Damaged(format!("its file {current_file}")));
    };
    let name = name.trim_end();
    // RocksDB checks the file that this names. Here it is only important that the name does not
    // lead out of the directory.
    if name.is_empty() || name.contains('/') {
        return Ok(());
    }
    match damaged_record(&read(name)?) {
        Some(at) => Err(StoreError::Damaged(format!("its file {name}, at byte {at}"))),
        None => Ok(()),
    }
}

/// The position of the first record with a foreign kind or a wrong length.
fn damaged_record(manifest: &[u8]) -> Option<usize> {
    for (number, block) in manifest.chunks(BLOCK_BYTES).enumerate() {
        let mut at = 0;
        while let Some((length, kind)) = head_at(block, at) {
            let end = at + HEAD_BYTES + length;
            let is_foreign = kind != UNUSED && !KINDS.contains(&kind);
            if is_foreign || (end > block.len() && has_checksum_at_any_length(block, at)) {
                return Some(number * BLOCK_BYTES + at);
            }
            at = end;
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(kind: u8, bytes: usize) -> Vec<u8> {
        let length = u16::try_from(bytes).unwrap().to_le_bytes();
        [vec![1, 2, 3, 4], length.to_vec(), vec![kind], vec![0xff; bytes]].concat()
    }

    #[test]
    fn manifest_record_of_a_recycled_log_is_found() {
        let first = [record(1, 10), record(2, BLOCK_BYTES - 17 - 7)].concat();
        assert_eq!(first.len(), BLOCK_BYTES);
        let sound = [first.clone(), record(4, 3), record(1, 0)].concat();
        assert_eq!(damaged_record(&sound), None);
        let flipped = [first, record(4, 3), record(1 ^ 4, 0)].concat();
        assert_eq!(damaged_record(&flipped), Some(BLOCK_BYTES + 10));
    }

    #[test]
    fn manifest_that_is_cut_short_or_empty_is_left_to_rocksdb() {
        assert_eq!(damaged_record(&[]), None);
        assert_eq!(damaged_record(&record(1, 100)[..20]), None);
        assert_eq!(damaged_record(&[9; 6]), None);
    }
}

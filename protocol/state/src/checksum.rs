//! The checksum of a stored entry, over its key and value. It detects damaged entries, and entries
//! under the wrong key. It does not stop somebody who can write to the disk; the certified roots
//! do.

use super::StateError;

pub const SEAL_BYTES: usize = 4;

fn seal(key: &[u8], value: &[u8]) -> [u8; SEAL_BYTES] {
    let mut seal = crc32fast::Hasher::new();
    seal.update(key);
    seal.update(value);
    seal.finalize().to_be_bytes()
}

/// Appends the checksum to a value.
pub fn with_checksum(key: &[u8], mut value: Vec<u8>) -> Vec<u8> {
    let seal = seal(key, &value);
    value.extend(seal);
    value
}

pub fn verify_checksum<'a>(key: &[u8], stored: &'a [u8]) -> Result<&'a [u8], StateError> {
    match stored.split_last_chunk::<SEAL_BYTES>() {
        Some((value, found)) if *found == seal(key, value) => Ok(value),
        _ => Err(damaged(key)),
    }
}

pub fn damaged(key: &[u8]) -> StateError {
    StateError(format!("the entry {} is damaged", key.escape_ascii()))
}

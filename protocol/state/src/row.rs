//! How the rows of the table in the order of keys are stored.

use super::{
    StateError,
    checksum::{SEAL_BYTES, damaged, verify_checksum, with_checksum},
};

const VERSION_BYTES: usize = 8;

/// Encodes a row: the version (8 bytes, big-endian); 1 and the value, or 0 if the key was removed;
/// a checksum.
pub fn encode(key: &[u8], version: u64, value: Option<&[u8]>) -> Vec<u8> {
    let mut row = Vec::with_capacity(VERSION_BYTES + 1 + value.map_or(0, <[u8]>::len) + SEAL_BYTES);
    row.extend(version.to_be_bytes());
    row.push(u8::from(value.is_some()));
    row.extend(value.unwrap_or_default());
    with_checksum(key, row)
}

/// The version that wrote a row, and the value. `None` if the key was removed.
pub fn decode<'a>(key: &[u8], stored: &'a [u8]) -> Result<(u64, Option<&'a [u8]>), StateError> {
    let parts = verify_checksum(key, stored)?.split_first_chunk::<VERSION_BYTES>();
    match parts.and_then(|(of, rest)| Some((u64::from_be_bytes(*of), rest.split_first()?))) {
        Some((of, (0, _))) => Ok((of, None)),
        Some((of, (_, value))) => Ok((of, Some(value))),
        None => Err(damaged(key)),
    }
}

/// The version that wrote a stored row.
pub fn version_of(key: &[u8], stored: &[u8]) -> Result<u64, StateError> {
    decode(key, stored).map(|(version, _)| version)
}

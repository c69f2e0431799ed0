//! SHA-256 for Merkle trees, where a node does most of its hashing. On processors without SHA
//! instructions, OpenSSL is faster than the crate `sha2`. Browsers have only the crate.

use crate::types::Hash;

/// The hash of the parts, one after the other.
#[cfg(not(target_arch = "wasm32"))]
pub fn sha256(parts: &[&[u8]]) -> Hash {
    let mut hasher = openssl::sha::Sha256::new();
    parts.iter().for_each(|part| hasher.update(part));
    Hash::from_bytes(hasher.finish())
}

#[cfg(target_arch = "wasm32")]
pub fn sha256(parts: &[&[u8]]) -> Hash {
    use sha2::{Digest as _, Sha256};
    Hash::from_bytes(parts.iter().fold(Sha256::new(), Sha256::chain_update).finalize().into())
}

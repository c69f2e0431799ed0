//! SHA-256. On processors without SHA instructions, OpenSSL is almost twice as fast as the crate
//! `sha2`. Browsers have only the crate.

#[cfg(not(target_arch = "wasm32"))]
use openssl::sha::Sha256;
#[cfg(target_arch = "wasm32")]
use sha2::{Digest as _, Sha256};

use crate::types::Hash;

/// The hash of the parts, one after the other.
pub fn sha256(parts: &[&[u8]]) -> Hash {
    let mut hasher = Hasher::default();
    parts.iter().for_each(|part| hasher.update(part));
    hasher.finish()
}

/// Hashes parts that are not all there at once.
#[derive(Default)]
pub struct Hasher(Sha256);

impl Hasher {
    pub fn update(&mut self, part: &[u8]) {
        self.0.update(part);
    }

    #[cfg(not(target_arch = "wasm32"))]
    pub fn finish(self) -> Hash {
        Hash::from_bytes(self.0.finish())
    }

    #[cfg(target_arch = "wasm32")]
    pub fn finish(self) -> Hash {
        Hash::from_bytes(self.0.finalize().into())
    }
}

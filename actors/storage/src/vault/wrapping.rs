//! Encrypts the keys in a key file with the node's wrapping key.
//!
//! The cipher is AES-256-XTS with the slot as its tweak, as for a disk. A key keeps its size, so it
//! is still written and destroyed within one sector. A changed key shows when its content is
//! decrypted.

use openssl::{
    error::ErrorStack,
    sha::sha512,
    symm::{self, Cipher},
};

/// The default leaves keys as they are.
#[derive(Clone, Default)]
pub struct Wrapping(Option<[u8; 64]>);

impl Wrapping {
    pub fn new(key: Option<&[u8; 32]>) -> Self {
        Self(key.map(|key| sha512(&[b"minidlt/wrapping/v1".as_slice(), key].concat())))
    }

    /// The name of a key file tells its wrapping key. So a wrong key is never mistaken for damage.
    pub fn file_name(&self, name: &str) -> String {
        self.0.map_or(name.into(), |key| format!("{name}-{}", hex::encode(&sha512(&key)[..8])))
    }

    /// Whether a file has this name, under any wrapping key or none.
    pub fn is_file_of(name: &str, file: &str) -> bool {
        let is_id = |id: &str| id.len() == 16 && hex::decode(id).is_ok();
        file.strip_prefix(name)
            .is_some_and(|rest| rest.is_empty() || rest.strip_prefix('-').is_some_and(is_id))
    }

    pub fn wrap(&self, slot: u32, key: [u8; 32]) -> Result<[u8; 32], ErrorStack> {
        self.apply(symm::encrypt, slot, key)
    }

    pub fn unwrap(&self, slot: u32, key: [u8; 32]) -> Result<[u8; 32], ErrorStack> {
        self.apply(symm::decrypt, slot, key)
    }

    /// Zeros stand for no key, and stay zeros.
    fn apply(
        &self,
        way: impl Fn(Cipher, &[u8], Option<&[u8]>, &[u8]) -> Result<Vec<u8>, ErrorStack>,
        slot: u32,
        mut key: [u8; 32],
    ) -> Result<[u8; 32], ErrorStack> {
        if let Some(secret) = self.0.as_ref().filter(|_| key != [0; 32]) {
            let changed =
                way(Cipher::aes_256_xts(), secret, Some(&u128::from(slot).to_le_bytes()), &key)?;
            key.copy_from_slice(&changed);
        }
        Ok(key)
    }
}

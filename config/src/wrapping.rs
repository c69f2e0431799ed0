//! The key that encrypts the keys of private records.

use std::path::Path;

use minidlt_protocol::types::Hash;
use zeroize::Zeroizing;

use crate::{error::Problem, files::read_private};

type Key = Zeroizing<[u8; 32]>;

#[derive(Clone, Default)]
pub struct WrappingKeys {
    pub current: Option<Key>,
    pub former: Option<Key>,
}

impl WrappingKeys {
    /// For a store that ends with the process.
    pub fn random() -> Result<Self, openssl::error::ErrorStack> {
        let mut key = Key::default();
        openssl::rand::rand_bytes(&mut *key)?;
        Ok(Self { current: Some(key), former: None })
    }
}

pub(crate) fn read(path: &Path, data_dir: &Path) -> Result<Key, Problem> {
    let bytes = Zeroizing::new(read_private(path)?);
    if path
        .canonicalize()
        .is_ok_and(|path| data_dir.canonicalize().is_ok_and(|data| path.starts_with(data)))
    {
        return Err(Problem::KeyBesideData(path.into()));
    }
    let key = match str::from_utf8(&bytes) {
        Ok(text) => Zeroizing::new(text.trim().to_ascii_lowercase())
            .parse::<Hash>()
            .ok()
            .map(|key| *key.as_bytes()),
        // Random bytes are practically never text, and a password is too weak.
        Err(_) => bytes[..].try_into().ok(),
    };
    key.map(Key::new).ok_or_else(|| Problem::NotAWrappingKey(path.into()))
}

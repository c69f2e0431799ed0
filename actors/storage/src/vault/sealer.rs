//! Encrypts the files of proposals, on a node that has or had a wrapping key.

use std::{fs::File, io, path::Path};

use minidlt_config::WrappingKeys;
use openssl::sha::sha256;

use super::{
    cipher,
    keys::{Key, Keys},
    rewrap::KeyFile,
};

/// Begins an encrypted file. No CBOR begins like this.
pub const MARK: &[u8] = b"\xffsealed";
pub const DIRECTORY: &str = "proposals";
pub const KEYS_FILE: &str = "keys";

/// One key for each wrapping key so far. The last one encrypts.
pub struct Sealer(Vec<Key>);

impl Sealer {
    /// `None` if the node never had a wrapping key.
    pub fn open(directory: &Path, keys: &WrappingKeys) -> io::Result<Option<Self>> {
        let file = KeyFile { directory, name: KEYS_FILE, keys };
        let mut has_changed = false;
        let path = file.rewrap(|| {
            has_changed = true;
            Ok(())
        })?;
        if keys.current.is_none() && !path.exists() {
            return Ok(None);
        }
        let stored = Keys::open(&path, file.wrapping())?;
        let mut all =
            (0..).map_while(|slot| stored.get(slot).transpose()).collect::<io::Result<Vec<_>>>()?;
        if all.is_empty() || has_changed {
            let key = cipher::new_key()?;
            stored.put(&[(all.len().try_into().map_err(io::Error::other)?, key)])?;
            File::open(directory)?.sync_all()?;
            all.push(key);
        }
        Ok(Some(Self(all)))
    }

    pub fn seal(&self, plain: &[u8]) -> io::Result<Vec<u8>> {
        let salt = cipher::new_key()?;
        let key = sha256(&[self.0[self.0.len() - 1], salt].concat());
        Ok([MARK, &salt, &cipher::encrypt(&[], &key, 0, plain)?].concat())
    }

    /// `None` if it is not encrypted, or damaged.
    pub fn unseal(&self, sealed: &[u8]) -> Option<Vec<u8>> {
        let (salt, sealed) = sealed.strip_prefix(MARK)?.split_first_chunk()?;
        self.0
            .iter()
            .rev()
            .find_map(|key| cipher::decrypt(&[], &sha256(&[*key, *salt].concat()), 0, sealed).ok())
    }
}

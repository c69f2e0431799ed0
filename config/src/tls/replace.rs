//! Replaces a certificate and its key atomically, although they are in two files.
//!
//! ```text
//! key file      old      old, new   old, new   new
//! certificate   old      old        new        new
//! ```
//!
//! Each step replaces one file by `rename`, and syncs it to disk before the next step. Whenever the
//! replacement is interrupted, the key file has a key for the certificate, and readers use that one
//! ([`super::TlsFiles::parse`]). The next renewal removes what is left over.

use std::{
    fs::{self, File, OpenOptions, TryLockError},
    io::{self, Write},
    os::unix::fs::{MetadataExt, OpenOptionsExt, fchown},
    path::{Path, PathBuf},
};

use openssl::{
    error::ErrorStack,
    pkey::{PKey, PKeyRef, Private},
};
use thiserror::Error;

use super::TlsFiles;
use crate::{
    Lock,
    authority::Chain,
    error::Problem,
    files::{is_in_group_directory, is_private, is_shared_by_root, sync_parent},
    pkcs8,
};

const PRIVATE_FILE: u32 = 0o600;
const PUBLIC_FILE: u32 = 0o644;

/// Why the files were not replaced.
#[derive(Debug, Error)]
pub enum ReplaceError {
    #[error("{} cannot be written: {error}", path.display())]
    Io { path: PathBuf, error: io::Error },
    #[error("{} is being renewed by another process; wait for it to finish", .0.display())]
    Busy(PathBuf),
    #[error(transparent)]
    Passphrase(#[from] Problem),
    #[error("OpenSSL failed: {0}")]
    Openssl(#[from] ErrorStack),
}

/// A lock on a member's directory. Only one process at a time may replace files in it.
pub struct Turn(#[expect(dead_code, reason = "it is held")] Lock);

/// A file with its new content.
pub(super) struct Step<'a> {
    pub path: &'a Path,
    pub bytes: Vec<u8>,
    mode: u32,
}

impl TlsFiles {
    /// Locks the directory. Does not wait: fails if another process has the lock.
    pub fn turn(&self) -> Result<Turn, ReplaceError> {
        let io = |error| ReplaceError::Io { path: self.directory.clone(), error };
        let directory = File::open(&self.directory).map_err(io)?;
        match Lock::alone(directory) {
            Ok(lock) => Ok(Turn(lock)),
            Err(TryLockError::WouldBlock) => Err(ReplaceError::Busy(self.directory.clone())),
            Err(TryLockError::Error(error)) => Err(io(error)),
        }
    }

    /// Replaces the certificate and its key. They are on disk when this returns.
    pub fn replace(
        &self,
        _: &Turn,
        certificate: impl Into<Chain>,
        key: &PKeyRef<Private>,
    ) -> Result<(), ReplaceError> {
        self.steps(certificate, key)?.iter().try_for_each(Step::take)
    }

    /// Replaces another private file in the directory, such as the one for a user's browser.
    pub fn replace_private(
        &self,
        _: &Turn,
        path: &Path,
        bytes: Vec<u8>,
    ) -> Result<(), ReplaceError> {
        replace_key_file(path, bytes)
    }

    pub(super) fn steps(
        &self,
        certificate: impl Into<Chain>,
        key: &PKeyRef<Private>,
    ) -> Result<Vec<Step<'_>>, ReplaceError> {
        let passphrase = self.passphrase()?;
        let certificate = certificate.into().to_pem()?;
        let key = pkcs8::encode(key, passphrase.as_ref())?;
        let private = |bytes| Step { path: &self.key, bytes, mode: PRIVATE_FILE };
        if self.certificate == self.key {
            return Ok(vec![private([certificate, key].concat())]);
        }
        let old: Option<PKey<Private>> = self.read().ok().map(|old| old.key);
        let old = old
            .map(|old| pkcs8::encode(&old, passphrase.as_ref()))
            .transpose()?
            .unwrap_or_default();
        Ok(vec![
            private([&old[..], &key].concat()),
            Step { path: &self.certificate, bytes: certificate, mode: PUBLIC_FILE },
            private(key),
        ])
    }
}

/// Replaces any key file atomically. It keeps its owner.
pub fn replace_key_file(path: &Path, bytes: Vec<u8>) -> Result<(), ReplaceError> {
    Step { path, bytes, mode: PRIVATE_FILE }.take()
}

impl Step<'_> {
    pub(super) fn take(&self) -> Result<(), ReplaceError> {
        // If the path is a symbolic link, its target is replaced, and the link stays.
        let path = fs::canonicalize(self.path).unwrap_or_else(|_| self.path.to_owned());
        let mut new = path.clone().into_os_string();
        new.push(".new");
        let new = PathBuf::from(new);
        let written = self.write(&path, &new).inspect_err(|_| {
            // The file may contain a key. An error here is ignored, because the first one is the
            // cause.
            let _ = fs::remove_file(&new);
        });
        written.map_err(|error| ReplaceError::Io { path, error })
    }

    fn write(&self, path: &Path, new: &Path) -> io::Result<()> {
        // A killed process may have left this file. Nobody else writes it, because this process has
        // the lock.
        match fs::remove_file(new) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
        let mut file = OpenOptions::new().write(true).create_new(true).mode(self.mode).open(new)?;
        // Root may renew the certificate of a node that runs as another user. So the new file keeps
        // the owner and group.
        if let Ok(old) = path.metadata() {
            let is_shared = is_shared_by_root(&old);
            if is_shared || old.uid() != file.metadata()?.uid() {
                match fchown(&file, Some(old.uid()), Some(old.gid())) {
                    // There, any member of the group may replace the file.
                    Err(_) if is_in_group_directory(path, &old) => {}
                    changed => changed?,
                }
            }
            // Whatever the umask is: who could read the certificate before can read this one.
            let is_for_group = is_in_group_directory(path, &old) && is_private(path, &old);
            if is_shared || is_for_group || self.mode == PUBLIC_FILE {
                file.set_permissions(old.permissions())?;
            }
        }
        file.write_all(&self.bytes)?;
        file.sync_all()?;
        fs::rename(new, path)?;
        sync_parent(path)
    }
}

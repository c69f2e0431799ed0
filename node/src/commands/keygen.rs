//! `minidlt keygen`: makes a signing key.

use std::{
    fs::DirBuilder,
    io::{self, ErrorKind, Write},
    os::unix::fs::DirBuilderExt,
    path::{Path, PathBuf},
};

use clap::Args;
use minidlt_networks::layout::{PRIVATE_DIRECTORY, write_private};
use minidlt_protocol::crypto::KeyKind;
use thiserror::Error;

use crate::{failure::Failure, say};

/// Generate a signing key and print its public key
///
/// The key is written as PKCS#8 PEM, readable only by its owner. The directory is created if necessary.
#[derive(Debug, Args)]
pub struct Keygen {
    /// Write the key to this file, which must not exist
    #[arg(long, value_name = "FILE", default_value = "user.key")]
    out: PathBuf,
    /// Key algorithm: secp256k1, ed25519 or p256; the last two require rules version 2 or later
    #[arg(long, value_name = "KIND", default_value_t)]
    kind: KeyKind,
}

/// The key file could not be written.
#[derive(Debug, Error)]
enum KeyFileError {
    #[error("{} exists; choose another file", path.display())]
    Exists { path: PathBuf },
    #[error("{} cannot be written: {error}", path.display())]
    Io { path: PathBuf, error: io::Error },
}

impl Keygen {
    pub fn run(self) -> Result<(), Failure> {
        let key = minidlt_config::generate_key_of(self.kind).map_err(Failure::failed)?;
        let written = make_directory_of(&self.out).and_then(|()| write_private(&self.out, &key.pem));
        let path = self.out;
        // It is a usage error only if another file name would help.
        written.map_err(|error| match error.kind() {
            ErrorKind::AlreadyExists => Failure::usage(KeyFileError::Exists { path }),
            ErrorKind::NotFound | ErrorKind::PermissionDenied => Failure::usage(KeyFileError::Io { path, error }),
            _ => Failure::failed(KeyFileError::Io { path, error }),
        })?;
        writeln!(say::out(), "{}", key.public_key)?;
        Ok(())
    }
}

fn make_directory_of(file: &Path) -> io::Result<()> {
    match file.parent() {
        Some(parent) if !parent.exists() => DirBuilder::new().recursive(true).mode(PRIVATE_DIRECTORY).create(parent),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use std::fs;

    use super::*;

    #[test]
    fn keygen_makes_a_missing_directory_for_the_owner_alone() {
        let parent = tempfile::tempdir().unwrap();
        let made = parent.path().join("users/clerk");
        let keygen = |out: &Path| Keygen { out: out.to_owned(), kind: KeyKind::default() }.run();
        keygen(&made.join("user.key")).unwrap_or_else(|failure| panic!("{failure}"));
        assert_eq!(fs::metadata(&made).unwrap().permissions().mode() & 0o777, PRIVATE_DIRECTORY);
        let said = keygen(&made.join("user.key")).unwrap_err().to_string();
        assert!(said.ends_with("user.key exists; choose another file"), "{said}");
        let said = keygen(&made.join("user.key/none")).unwrap_err().to_string();
        assert!(said.contains("user.key/none cannot be written: "), "{said}");
    }
}

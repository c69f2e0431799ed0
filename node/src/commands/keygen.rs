//! `minidlt keygen`: makes a signing key.

use std::{
    fmt,
    fs::DirBuilder,
    io::{self, Write},
    os::unix::fs::DirBuilderExt,
    path::{Path, PathBuf},
};

use clap::Args;
use minidlt_networks::layout::{PRIVATE_DIRECTORY, write_private};
use minidlt_protocol::crypto::KeyKind;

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
#[derive(Debug)]
struct Unwritable {
    path: PathBuf,
    error: io::Error,
}

impl fmt::Display for Unwritable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.error.kind() {
            io::ErrorKind::AlreadyExists => write!(f, "{} exists; choose another file", self.path.display()),
            _ => write!(f, "{} cannot be written: {}", self.path.display(), self.error),
        }
    }
}

impl std::error::Error for Unwritable {}

impl Unwritable {
    /// Whether another file name would help. Any other error, such as a full disk, is not the user's fault.
    fn is_misuse(&self) -> bool {
        use io::ErrorKind::{AlreadyExists, NotFound, PermissionDenied};
        matches!(self.error.kind(), AlreadyExists | NotFound | PermissionDenied)
    }
}

impl Keygen {
    pub fn run(self) -> Result<(), Failure> {
        let key = minidlt_config::generate_key_of(self.kind).map_err(Failure::failed)?;
        let written = make_directory_of(&self.out).and_then(|()| write_private(&self.out, &key.pem));
        written.map_err(|error| {
            let unwritable = Unwritable { path: self.out.clone(), error };
            if unwritable.is_misuse() { Failure::usage(unwritable) } else { Failure::failed(unwritable) }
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

//! `minidlt keygen`: makes a signing key.

use std::{
    fs::DirBuilder,
    io::{self, ErrorKind, Write},
    os::unix::fs::DirBuilderExt,
    path::{Path, PathBuf},
};

use clap::Args;
use minidlt_client::files::OutputFile;
use minidlt_config::{generate_key_of, pkcs8, token};
use minidlt_networks::layout::PRIVATE_DIRECTORY;
use minidlt_protocol::crypto::{KeyKind, PublicKey};
use openssl::pkey::PKey;
use thiserror::Error;

use crate::{failure::Failure, say};

/// Generate a signing key and print its public key
///
/// The key is written as PKCS#8 PEM, readable only by its owner. The directory is created if
/// necessary.
#[derive(Debug, Args)]
pub struct Keygen {
    /// Write the key to this file, which must not exist
    #[arg(long, value_name = "FILE", default_value = "user.key")]
    out: PathBuf,
    /// Key algorithm: secp256k1, ed25519 or p256 [default: ed25519, or p256 with --token]
    #[arg(long, value_name = "KIND")]
    kind: Option<KeyKind>,
    /// Encrypt the key with a passphrase, from the terminal or the file in MINIDLT_PASSPHRASE_FILE
    #[arg(long)]
    encrypt: bool,
    /// Generate the key in a smart card or HSM, and write only this URI to the file
    ///
    /// For example: pkcs11:token=LABEL;object=LABEL?module-path=FILE&pin-source=FILE. A relative
    /// pin-source starts at the directory of the key file.
    #[arg(long, value_name = "URI", conflicts_with = "encrypt")]
    token: Option<String>,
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
        // A key in a token would stay there.
        if self.out.exists() {
            return Err(Failure::usage(KeyFileError::Exists { path: self.out }));
        }
        let (content, public_key) = self.generate()?;
        let written = make_directory_of(&self.out).and_then(|()| {
            let file = OutputFile::private(&self.out)?;
            file.as_file().write_all(&content)?;
            file.finish()
        });
        let path = self.out;
        // It is a usage error only if another file name would help.
        written.map_err(|error| match error.kind() {
            ErrorKind::AlreadyExists => Failure::usage(KeyFileError::Exists { path }),
            ErrorKind::NotFound | ErrorKind::PermissionDenied => {
                Failure::usage(KeyFileError::Io { path, error })
            }
            _ => Failure::failed(KeyFileError::Io { path, error }),
        })?;
        writeln!(say::out(), "{}", public_key)?;
        Ok(())
    }

    fn generate(&self) -> Result<(Vec<u8>, PublicKey), Failure> {
        if let Some(uri) = &self.token {
            // With Ed25519, a token gets the whole transaction, and many take only short ones.
            let kind = self.kind.unwrap_or(KeyKind::P256);
            let key = token::generate(uri, self.out.parent().unwrap_or(Path::new("")), kind)
                .map_err(Failure::usage)?;
            return Ok((format!("{uri}\n").into(), key));
        }
        let passphrase = self
            .encrypt
            .then(|| pkcs8::new_passphrase(None))
            .transpose()
            .map_err(Failure::usage)?;
        let key = generate_key_of(self.kind.unwrap_or_default()).map_err(Failure::failed)?;
        let pem = PKey::private_key_from_pem(&key.pem)
            .and_then(|key| pkcs8::encode(&key, passphrase.as_ref()));
        Ok((pem.map_err(Failure::failed)?, key.public_key))
    }
}

fn make_directory_of(file: &Path) -> io::Result<()> {
    match file.parent() {
        Some(parent) if !parent.exists() => {
            DirBuilder::new().recursive(true).mode(PRIVATE_DIRECTORY).create(parent)
        }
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
        let keygen = |out: &Path| {
            Keygen { out: out.to_owned(), kind: None, encrypt: false, token: None }.run()
        };
        keygen(&made.join("user.key")).unwrap_or_else(|failure| panic!("{failure}"));
        assert_eq!(fs::metadata(&made).unwrap().permissions().mode() & 0o777, PRIVATE_DIRECTORY);
        let said = keygen(&made.join("user.key")).unwrap_err().to_string();
        assert!(said.ends_with("user.key exists; choose another file"), "{said}");
        let said = keygen(&made.join("user.key/none")).unwrap_err().to_string();
        assert!(said.contains("user.key/none cannot be written: "), "{said}");
    }
}

//! `minidlt encrypt-key`: gives key files a passphrase, or another one.

use std::{
    fs,
    io::Write as _,
    path::{Path, PathBuf},
};

use minidlt_config::{
    Problem,
    pkcs8::{self, PrivateKey},
    read_private,
    tls::replace_key_file,
    uri_in,
};
use minidlt_networks::layout::P12_PASSWORD;
use openssl::pkcs12::Pkcs12;

use crate::{failure::Failure, say};

/// Encrypt key files with a passphrase, or change it
///
/// Works for signing keys, TLS keys and ca.key. Nodes and commands read the passphrase from the
/// file in MINIDLT_PASSPHRASE_FILE, else from the systemd credential `passphrase`, else from the
/// terminal.
#[derive(Debug, clap::Args)]
pub struct EncryptKey {
    /// The key files, such as network/node0/node.key
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,
    /// Read the new passphrase from the first line of this file
    #[arg(long, value_name = "FILE")]
    passphrase_file: Option<PathBuf>,
}

impl EncryptKey {
    pub fn run(self) -> Result<(), Failure> {
        // All are read first, so that a wrong passphrase changes none.
        let keys = self
            .files
            .iter()
            .map(|path| read(path))
            .collect::<Result<Vec<_>, _>>()
            .map_err(Failure::usage)?;
        let passphrase =
            pkcs8::new_passphrase(self.passphrase_file.as_deref()).map_err(Failure::usage)?;
        for (path, found) in self.files.iter().zip(keys) {
            let pem = pkcs8::encode(&found.key, Some(&passphrase)).map_err(Failure::failed)?;
            replace_key_file(path, pem).map_err(Failure::failed)?;
        }
        Ok(self
            .files
            .iter()
            .try_for_each(|path| writeln!(say::out(), "encrypted: {}", path.display()))?)
    }
}

fn read(path: &Path) -> Result<PrivateKey, Problem> {
    let pem = read_private(path)?;
    if uri_in(&pem).is_some() {
        return Err(Problem::Wrong(format!(
            "the list has {}, whose key is in a token and needs no passphrase",
            path.display()
        )));
    }
    if String::from_utf8_lossy(&pem)
        .lines()
        .filter(|line| line.contains("-----BEGIN") && !line.contains("PARAMETERS"))
        .count()
        > 1
    {
        return Err(Problem::Wrong(format!(
            "{} holds more than one key or certificate",
            path.display()
        )));
    }
    let bundle = path.with_extension("p12");
    if has_public_password(&bundle) {
        return Err(Problem::Wrong(format!(
            "{} has the same key with a public password; import it into your browser if you need \
             it, delete it, and run this again",
            bundle.display()
        )));
    }
    pkcs8::decode(&pem, path)?.ok_or_else(|| Problem::NotAKey { path: path.into() })
}

fn has_public_password(bundle: &Path) -> bool {
    let Ok(bytes) = fs::read(bundle) else { return false };
    Pkcs12::from_der(&bytes).and_then(|bundle| bundle.parse2(P12_PASSWORD)).is_ok()
}

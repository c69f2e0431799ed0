//! Signing keys, of any kind, in files that only their owner can read. A file has PKCS#8 PEM, or
//! the URI of a key in a token.

use std::{
    ffi::OsString,
    fmt,
    fs::{self, File},
    io,
    path::{Path, PathBuf},
};

use minidlt_protocol::{
    crypto::{KeyKind, PublicKey, SecretKey},
    types::Identity,
};
use openssl::{
    bn::BigNumContext,
    ec::{EcGroup, EcKey, PointConversionForm},
    error::ErrorStack,
    nid::Nid,
    pkey::{HasPublic, Id, PKey, PKeyRef, Private},
    x509::X509Ref,
};
use zeroize::Zeroizing;

use crate::{
    error::{ConfigError, Problem},
    files::{read_private, sync_parent},
    pkcs8,
    secrets::Secret,
    token,
};

/// The length of a private key of any kind.
const SECRET_BYTES: usize = 32;

/// A newly generated key.
pub struct NewKey {
    /// The private key in PKCS#8 PEM. Keep it secret.
    pub pem: Vec<u8>,
    pub public_key: PublicKey,
}

/// The files of a node's signing key. While the key is replaced, the new one is in a file ending in
/// `.next`. Afterwards, the old one is in a file ending in `.former`.
#[derive(Clone)]
pub struct KeyFiles {
    path: PathBuf,
    /// If the setting is a URI, and no path. It may hold a PIN.
    uri: Option<Secret>,
}

impl fmt::Debug for KeyFiles {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.name().fmt(f)
    }
}

impl KeyFiles {
    /// `key` is the path of the current key.
    pub fn new(key: PathBuf) -> Self {
        Self { path: key, uri: None }
    }

    /// `path` is the setting as a path. If it is a URI, the files of other keys are named after
    /// `usual`.
    pub(crate) fn of_setting(setting: &str, path: PathBuf, usual: PathBuf) -> Self {
        if setting.starts_with(token::SCHEME) {
            Self { path: usual, uri: Some(Secret::new(setting.into())) }
        } else {
            Self::new(path)
        }
    }

    /// Reads the key that the setting names.
    pub fn first(&self) -> Result<SecretKey, Problem> {
        self.uri.as_ref().map_or_else(
            || read_signing_key(&self.path),
            |uri| match in_token(uri, &self.path) {
                // The key was replaced by the one in the file, and destroyed.
                Err(Problem::Token(token::TokenError::Matches { count: 0, .. }))
                    if self.path.exists() =>
                {
                    read_signing_key(&self.path)
                }
                found => found,
            },
        )
    }

    /// What messages call that key.
    pub(crate) fn name(&self) -> &Path {
        if self.uri.is_some() { Path::new("the token") } else { &self.path }
    }

    pub fn current(&self) -> &Path {
        &self.path
    }

    pub fn next(&self) -> PathBuf {
        self.beside(".next")
    }

    pub fn former(&self) -> PathBuf {
        self.beside(".former")
    }

    fn beside(&self, ending: &str) -> PathBuf {
        let mut path = OsString::from(&self.path);
        path.push(ending);
        path.into()
    }

    /// Reads the key in one of the files. `None` if the file does not exist.
    pub fn read(path: &Path) -> Result<Option<SecretKey>, ConfigError> {
        match path.try_exists() {
            Ok(false) => Ok(None),
            _ => read_key(path).map(Some),
        }
    }

    /// Makes the next key the current one, and keeps the old one as the former. If this is
    /// interrupted at any point, the current key is one of the two.
    pub fn take_up_next(&self) -> io::Result<()> {
        let former = self.former();
        // The file may have been written without a sync.
        File::open(self.next())?.sync_all()?;
        match fs::remove_file(&former) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
        // Not every file system has hard links.
        if self.path.exists() {
            fs::hard_link(&self.path, &former).or_else(|_| {
                fs::copy(&self.path, &former).and_then(|_| File::open(&former)?.sync_all())
            })?;
        }
        fs::rename(self.next(), &self.path)?;
        sync_parent(&self.path)
    }
}

/// Generates a signing key of secp256k1, which all versions of the rules allow.
pub fn generate_key() -> Result<NewKey, ErrorStack> {
    generate_key_of(KeyKind::Secp256k1)
}

/// Generates a signing key of this kind.
pub fn generate_key_of(kind: KeyKind) -> Result<NewKey, ErrorStack> {
    loop {
        let key = match curve(kind) {
            Some(curve) => PKey::from_ec_key(EcKey::generate(&*EcGroup::from_curve_name(curve)?)?)?,
            None => PKey::generate_ed25519()?,
        };
        // OpenSSL should never generate a key that is refused here. If it does, another one is
        // generated.
        if let Some(secret) = secret_of(&key)? {
            return Ok(NewKey {
                pem: key.private_key_to_pem_pkcs8()?,
                public_key: secret.public_key(),
            });
        }
    }
}

/// OpenSSL's name for the curve of a kind of ECDSA.
fn curve(kind: KeyKind) -> Option<Nid> {
    match kind {
        KeyKind::Secp256k1 => Some(Nid::SECP256K1),
        KeyKind::Ed25519 => None,
        KeyKind::P256 => Some(Nid::X9_62_PRIME256V1),
    }
}

/// The kind of a key of OpenSSL. `None` if members cannot have such a key.
fn kind_of<T: HasPublic>(key: &PKeyRef<T>) -> Option<KeyKind> {
    let curve_name = key.ec_key().ok().and_then(|key| key.group().curve_name());
    KeyKind::ALL.into_iter().find(|kind| match curve(*kind) {
        Some(curve) => curve_name == Some(curve),
        None => key.id() == Id::ED25519,
    })
}

/// Reads a public key from PEM. If it is a private key, only its public part leaves this function.
/// `None` if members cannot have such a key.
pub fn public_key_in(pem: &[u8]) -> Result<Option<PublicKey>, ErrorStack> {
    match pkcs8::with_passphrase(pem, None) {
        Some(found) => public_key_of(&found.key),
        None => public_key_alone(pem),
    }
}

/// Reads a public key from PEM, and refuses a private key, for callers who must never send one.
/// Returns `None` if members cannot have such a key.
pub fn public_key_alone(pem: &[u8]) -> Result<Option<PublicKey>, ErrorStack> {
    // Without the callback, OpenSSL would ask for the password of an encrypted key.
    public_key_of(&*PKey::public_key_from_pem_callback(pem, |_| Ok(0))?)
}

fn public_key_of<T: HasPublic>(key: &PKeyRef<T>) -> Result<Option<PublicKey>, ErrorStack> {
    let Some(kind) = kind_of(key) else { return Ok(None) };
    let bytes = match curve(kind) {
        Some(_) => {
            let key = key.ec_key()?;
            let mut context = BigNumContext::new()?;
            key.public_key().to_bytes(key.group(), PointConversionForm::COMPRESSED, &mut context)?
        }
        None => key.raw_public_key()?,
    };
    Ok(PublicKey::of_kind(kind, &bytes).ok())
}

/// Reads a signing key from a file.
pub fn read_key(path: &Path) -> Result<SecretKey, ConfigError> {
    read_signing_key(path).map_err(|problem| ConfigError::file(path, problem))
}

pub(crate) fn read_signing_key(path: &Path) -> Result<SecretKey, Problem> {
    let not_a_key = || Problem::NotAKey { path: path.to_owned() };
    let bytes = Zeroizing::new(read_private(path)?);
    if let Some(uri) = uri_in(&bytes) {
        return in_token(uri, path);
    }
    let key = pkcs8::decode(&bytes, path)?.ok_or_else(not_a_key)?.key;
    if kind_of(&key).is_none() {
        return Err(Problem::WrongKind { path: path.to_owned() });
    }
    secret_of(&key)?.ok_or_else(not_a_key)
}

/// Returns a warning if a member's key differs from the one in the genesis. This may be correct:
/// the ledger may have a newer key, which only a node can tell.
pub(crate) fn doubt_key(
    path: &Path,
    identity: &Identity,
    found: PublicKey,
    expected: PublicKey,
) -> Option<String> {
    (found != expected).then(|| {
        format!(
            "{} has the public key {found}, but the genesis gives {identity} the key {expected}; \
             unless the key has since been replaced on the ledger, its signatures will be refused",
            path.display()
        )
    })
}

/// The URI in a key file, if it has one.
pub fn uri_in(file: &[u8]) -> Option<&str> {
    Some(str::from_utf8(file).ok()?.trim_start_matches('\u{feff}').trim())
        .filter(|text| text.starts_with(token::SCHEME))
}

fn in_token(uri: &str, beside: &Path) -> Result<SecretKey, Problem> {
    Ok(token::open(uri, beside.parent().unwrap_or(beside))?)
}

fn secret_of(key: &PKey<Private>) -> Result<Option<SecretKey>, ErrorStack> {
    let Some(kind) = kind_of(key) else { return Ok(None) };
    let bytes = Zeroizing::new(match curve(kind) {
        Some(_) => key.ec_key()?.private_key().to_vec_padded(SECRET_BYTES as i32)?,
        None => key.raw_private_key()?,
    });
    Ok(<&[u8; SECRET_BYTES]>::try_from(&bytes[..])
        .ok()
        .and_then(|bytes| SecretKey::of_kind(kind, bytes).ok()))
}

/// Refuses a signing key that is the key for TLS, too. Whoever may renew certificates should not be
/// able to sign.
pub(crate) fn check_apart(
    path: &Path,
    key: &SecretKey,
    certificate: &X509Ref,
) -> Result<(), Problem> {
    let of_tls = certificate.public_key().and_then(|key| public_key_of(&key)).ok().flatten();
    if of_tls == Some(key.public_key()) {
        Err(Problem::KeyOfTls { path: path.to_owned() })
    } else {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::OpenOptionsExt;

    use super::*;

    fn write(path: &Path) -> PublicKey {
        use std::io::Write;
        let made = generate_key().unwrap();
        let mut file = fs::OpenOptions::new()
            .create(true)
            .truncate(true)
            .write(true)
            .mode(0o600)
            .open(path)
            .unwrap();
        file.write_all(&made.pem).unwrap();
        made.public_key
    }

    fn holds(path: &Path) -> Option<PublicKey> {
        KeyFiles::read(path).unwrap().map(|key| key.public_key())
    }

    #[test]
    fn key_replacement_keeps_the_former_key() {
        let directory = tempfile::tempdir().unwrap();
        let files = KeyFiles::new(directory.path().join("node.key"));
        let mut before = write(files.current());
        assert_eq!([holds(&files.next()), holds(&files.former())], [None, None]);
        assert_eq!(files.take_up_next().unwrap_err().kind(), io::ErrorKind::NotFound);
        assert_eq!(holds(files.current()), Some(before));
        for _ in 0..2 {
            let next = write(&files.next());
            files.take_up_next().unwrap();
            let held = [files.current(), &files.former(), &files.next()].map(holds);
            assert_eq!(held, [Some(next), Some(before), None]);
            before = next;
        }
    }
}

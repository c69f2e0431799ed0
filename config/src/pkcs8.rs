//! Private keys in PEM, with or without a passphrase.

use std::{
    collections::VecDeque,
    path::Path,
    sync::{Mutex, PoisonError},
};

use der::{Encode as _, Tag, asn1::AnyRef};
use openssl::{
    base64::encode_block,
    error::ErrorStack,
    hash::MessageDigest,
    pkcs5::pbkdf2_hmac,
    pkey::{PKey, PKeyRef, Private},
    rand::rand_bytes,
    symm::{self, Cipher},
};
use zeroize::Zeroizing;

use crate::{
    error::Problem,
    secrets::{MAX_SECRET_BYTES, Secret, passphrase_file, prompt, read_secret},
};

/// What OWASP recommends for PBKDF2 with SHA-256. OpenSSL would use 2,048.
const ITERATIONS: u32 = 600_000;
const REMEMBERED_KEYS: usize = 8;

/// Decrypting is slow on purpose, and a node reads its files every few seconds. The last one used
/// comes first.
static DECRYPTED: Mutex<VecDeque<(Vec<u8>, PrivateKey)>> = Mutex::new(VecDeque::new());

/// A private key of any type, and the passphrase of its file.
#[derive(Clone)]
pub struct PrivateKey {
    pub key: PKey<Private>,
    pub passphrase: Option<Secret>,
}

pub fn is_encrypted(pem: &[u8]) -> bool {
    let text = String::from_utf8_lossy(pem);
    text.contains("-----BEGIN ENCRYPTED") || text.contains("Proc-Type: 4,ENCRYPTED")
}

/// `None` if there is no key. `path` is for messages.
pub fn decode(pem: &[u8], path: &Path) -> Result<Option<PrivateKey>, Problem> {
    if !is_encrypted(pem) {
        return Ok(with_passphrase(pem, None));
    }
    let mut decrypted = DECRYPTED.lock().unwrap_or_else(PoisonError::into_inner);
    let known =
        decrypted.iter().position(|(known, _)| known == pem).and_then(|at| decrypted.remove(at));
    // A person types one passphrase once.
    let like_others =
        || decrypted.iter().find_map(|(_, other)| with_passphrase(pem, other.passphrase.clone()));
    let key = match known.map(|(_, key)| key).or_else(like_others) {
        Some(key) => key,
        None => {
            let stored = passphrase_file().map(|file| read_secret(&file)).transpose()?;
            let passphrase =
                stored.or_else(|| prompt(&format!("Passphrase of {}", path.display())));
            let passphrase = passphrase.ok_or_else(|| Problem::NoPassphrase(path.into()))?;
            with_passphrase(pem, Some(passphrase))
                .ok_or_else(|| Problem::WrongPassphrase(path.into()))?
        }
    };
    decrypted.push_front((pem.to_vec(), key.clone()));
    decrypted.truncate(REMEMBERED_KEYS);
    Ok(Some(key))
}

pub(crate) fn with_passphrase(pem: &[u8], passphrase: Option<Secret>) -> Option<PrivateKey> {
    let bytes = passphrase.as_ref().map(|text| text.as_bytes()).unwrap_or_default();
    let key = PKey::private_key_from_pem_callback(pem, |room| {
        Ok(room.iter_mut().zip(bytes).map(|(to, byte)| *to = *byte).count())
    });
    Some(PrivateKey { key: key.ok()?, passphrase })
}

/// With a passphrase, this is PBES2 with PBKDF2, SHA-256 and AES-256-CBC (RFC 8018), which all
/// usual tools read.
pub fn encode(key: &PKeyRef<Private>, passphrase: Option<&Secret>) -> Result<Vec<u8>, ErrorStack> {
    let Some(passphrase) = passphrase else { return key.private_key_to_pem_pkcs8() };
    let mut salt = [0; 16];
    let mut iv = [0; 16];
    let mut secret = Zeroizing::new([0; 32]);
    rand_bytes(&mut salt).and_then(|()| rand_bytes(&mut iv))?;
    pbkdf2_hmac(
        passphrase.as_bytes(),
        &salt,
        ITERATIONS as usize,
        MessageDigest::sha256(),
        &mut *secret,
    )?;
    let encrypted = symm::encrypt(
        Cipher::aes_256_cbc(),
        &*secret,
        Some(&iv),
        &Zeroizing::new(key.private_key_to_pkcs8()?),
    )?;

    let value = |tag, bytes: &[u8]| {
        AnyRef::new(tag, bytes).and_then(|any| any.to_der()).expect("keys are short")
    };
    let sequence = |parts: &[Vec<u8>]| value(Tag::Sequence, &parts.concat());
    let algorithm =
        |id: &[u8], parameters| sequence(&[value(Tag::ObjectIdentifier, id), parameters]);
    let hmac = algorithm(b"\x2a\x86\x48\x86\xf7\x0d\x02\x09", value(Tag::Null, &[]));
    let rounds = ITERATIONS.to_der().expect("a number is short");
    let pbkdf2 = algorithm(
        b"\x2a\x86\x48\x86\xf7\x0d\x01\x05\x0c",
        sequence(&[value(Tag::OctetString, &salt), rounds, hmac]),
    );
    let aes = algorithm(b"\x60\x86\x48\x01\x65\x03\x04\x01\x2a", value(Tag::OctetString, &iv));
    let pbes2 = algorithm(b"\x2a\x86\x48\x86\xf7\x0d\x01\x05\x0d", sequence(&[pbkdf2, aes]));
    let lines = sequence(&[pbes2, value(Tag::OctetString, &encrypted)])
        .chunks(48)
        .map(encode_block)
        .collect::<Vec<_>>()
        .join("\n");
    Ok(format!(
        "-----BEGIN ENCRYPTED PRIVATE KEY-----\n{lines}\n-----END ENCRYPTED PRIVATE KEY-----\n"
    )
    .into())
}

/// A passphrase for new files: from this file, the usual one, or the terminal.
pub fn new_passphrase(file: Option<&Path>) -> Result<Secret, Problem> {
    if let Some(file) = file.map(Path::to_owned).or_else(passphrase_file) {
        return read_secret(&file);
    }
    let first = prompt("New passphrase")
        .filter(|text| text.len() <= MAX_SECRET_BYTES)
        .ok_or(Problem::NoNewPassphrase)?;
    prompt("Repeat it").filter(|second| *second == first).ok_or(Problem::PassphrasesDiffer)
}

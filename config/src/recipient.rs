//! The key pair to which private records are encrypted in archives. Messages are CMS
//! `AuthEnvelopedData` (RFC 5083) with AES-256-GCM, in DER, so that `openssl cms -decrypt` reads
//! them.

use std::path::Path;

use minidlt_protocol::types::Hash;
use openssl::{
    cms::{CMSOptions, CmsContentInfo},
    error::ErrorStack,
    pkey::{HasPublic, PKey, PKeyRef, Private},
    sha::sha256,
    stack::Stack,
    symm::Cipher,
    x509::X509,
};

use crate::{
    error::{ConfigError, Problem},
    files::{MAX_FILE_BYTES, read, read_private},
    pkcs8,
};

/// The public half. Of its certificate only the key counts, not the issuer or the dates.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Recipient {
    certificate: X509,
    pem: String,
    /// The SHA-256 of the public key in DER.
    pub fingerprint: Hash,
}

/// The secret half.
pub struct RecipientKey {
    key: PKey<Private>,
    pub fingerprint: Hash,
}

fn fingerprint(key: &PKeyRef<impl HasPublic>) -> Result<Hash, ErrorStack> {
    Ok(Hash::from_bytes(sha256(&key.public_key_to_der()?)))
}

impl Recipient {
    pub fn load(path: &Path) -> Result<Self, ConfigError> {
        Self::read(path).map_err(|problem| ConfigError::file(path, problem))
    }

    pub(crate) fn read(path: &Path) -> Result<Self, Problem> {
        Self::from_pem(&read(path, MAX_FILE_BYTES)?).ok_or(Problem::Recipient("certificate"))
    }

    /// `None` unless it is a certificate with a key that can encrypt.
    pub fn from_pem(text: &[u8]) -> Option<Self> {
        let certificate = X509::from_pem(text).ok()?;
        let pem = String::from_utf8(certificate.to_pem().ok()?).ok()?;
        let fingerprint = fingerprint(&*certificate.public_key().ok()?).ok()?;
        let recipient = Self { certificate, pem, fingerprint };
        recipient.encrypt(b"trial").ok().map(|_| recipient)
    }

    /// The certificate alone, even if its file also has the private key.
    pub fn pem(&self) -> &str {
        &self.pem
    }

    pub fn encrypt(&self, plain: &[u8]) -> Result<Vec<u8>, ErrorStack> {
        let mut recipients = Stack::new()?;
        recipients.push(self.certificate.clone())?;
        CmsContentInfo::encrypt(&recipients, plain, Cipher::aes_256_gcm(), CMSOptions::BINARY)?
            .to_der()
    }
}

impl RecipientKey {
    pub fn load(path: &Path) -> Result<Self, ConfigError> {
        let key = read_private(path).and_then(|pem| {
            let unusable = || Problem::Recipient("private key");
            let key = pkcs8::decode(&pem, path)?.ok_or_else(unusable)?.key;
            Ok(Self { fingerprint: fingerprint(&key).map_err(|_| unusable())?, key })
        });
        key.map_err(|problem| ConfigError::file(path, problem))
    }

    /// `None` if the message was changed, or is for another key.
    pub fn decrypt(&self, message: &[u8]) -> Option<Vec<u8>> {
        CmsContentInfo::from_der(message)
            .and_then(|message| message.decrypt_without_cert_check(&self.key))
            .ok()
    }
}

//! Verifies a CA's signatures, alike on every machine.
//!
//! | rules | keys | signatures |
//! |---|---|---|
//! | 4 | P-256, P-384, RSA up to 4,096 bits | ECDSA and PKCS #1 v1.5, with SHA-256, SHA-384 or SHA-512 |
//! | 5 | also P-521, Ed25519, RSA up to 8,192 bits | also Ed25519 (ZIP-215), and RSA-PSS with one of these hashes throughout |

use der::{
    Reader, SliceReader, TagMode, TagNumber,
    asn1::{AnyRef, BitStringRef, SequenceRef},
};
use minidlt_core::types::RulesVersion;
use p256::ecdsa::signature::hazmat::PrehashVerifier as _;
use rsa::{
    BigUint, Pkcs1v15Sign, Pss, RsaPublicKey,
    pkcs1::DecodeRsaPublicKey as _,
    sha2::{Digest as _, Sha256, Sha384, Sha512},
};

const LARGEST_RSA_BITS: usize = 8_192;
/// Object identifiers from RFC 5758, RFC 4055 and RFC 8410. The first three lack their last arc.
const ECDSA_WITH_SHA2: &[u8] = &[0x2a, 0x86, 0x48, 0xce, 0x3d, 4, 3];
const PKCS1: &[u8] = &[0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 1, 1];
const SHA2: &[u8] = &[0x60, 0x86, 0x48, 1, 0x65, 3, 4, 2];
const ED25519: &[u8] = &[0x2b, 0x65, 0x70];
/// The last arc of RSA-PSS, below [`PKCS1`].
const PSS: u8 = 10;
const DEFAULT_SALT_BYTES: u16 = 20;

pub enum CaKey {
    Rsa(RsaPublicKey),
    P256(p256::ecdsa::VerifyingKey),
    P384(p384::ecdsa::VerifyingKey),
    P521(p521::ecdsa::VerifyingKey),
    Ed25519(ed25519_zebra::VerificationKey),
}

impl CaKey {
    /// Reads the fields of a `SubjectPublicKeyInfo`.
    pub fn read(info: &[u8], rules: RulesVersion) -> Option<Self> {
        let mut fields = SliceReader::new(info).ok()?;
        let algorithm: &SequenceRef = fields.decode().ok()?;
        let key = fields.decode::<BitStringRef<'_>>().ok()?.raw_bytes();
        if let Ok(key) = RsaPublicKey::from_pkcs1_der(key) {
            return Some(Self::Rsa(key));
        }
        if let Ok(key) = p256::ecdsa::VerifyingKey::from_sec1_bytes(key) {
            return Some(Self::P256(key));
        }
        if let Ok(key) = p384::ecdsa::VerifyingKey::from_sec1_bytes(key) {
            return Some(Self::P384(key));
        }
        if !rules.has_more_ca_keys() {
            return None;
        }
        if let Ok(key) = p521::ecdsa::VerifyingKey::from_sec1_bytes(key) {
            return Some(Self::P521(key));
        }
        if read_algorithm(algorithm)?.0 == ED25519 {
            return key.try_into().ok().map(Self::Ed25519);
        }
        let key = rsa::pkcs1::RsaPublicKey::try_from(key).ok()?;
        let modulus = BigUint::from_bytes_be(key.modulus.as_bytes());
        let exponent = BigUint::from_bytes_be(key.public_exponent.as_bytes());
        RsaPublicKey::new_with_max_size(modulus, exponent, LARGEST_RSA_BITS).ok().map(Self::Rsa)
    }

    /// `None` unless the signature is valid.
    pub fn verify(
        &self,
        algorithm: &SequenceRef,
        signed: &[u8],
        signature: &[u8],
        rules: RulesVersion,
    ) -> Option<()> {
        let (identifier, mut parameters) = read_algorithm(algorithm)?;
        match (self, identifier.split_last()?) {
            (Self::Ed25519(key), _) if identifier == ED25519 => {
                key.verify(&signature.try_into().ok()?, signed).ok()
            }
            (Self::Rsa(key), (&PSS, PKCS1)) if rules.has_more_ca_keys() => {
                let (hash, scheme) = read_pss(parameters.decode().ok()?)?;
                key.verify(scheme, &hash.digest(signed), signature).ok()
            }
            (Self::Rsa(key), (last @ 11..=13, PKCS1)) => {
                let arc = last - 10;
                let digest = Sha2::from_arc(arc)?.digest(signed);
                // `DigestInfo` (RFC 8017, section 9.2).
                let length = u8::try_from(digest.len()).ok()?;
                let prefix =
                    [&[0x30, length + 17, 0x30, 13, 6, 9], SHA2, &[arc, 5, 0, 4, length]].concat();
                let scheme = Pkcs1v15Sign { hash_len: Some(digest.len()), prefix: prefix.into() };
                key.verify(scheme, &digest, signature).ok()
            }
            (_, (last @ 2..=4, ECDSA_WITH_SHA2)) => {
                self.verify_ecdsa(&Sha2::from_arc(last - 1)?.digest(signed), signature)
            }
            _ => None,
        }
    }

    fn verify_ecdsa(&self, digest: &[u8], signature: &[u8]) -> Option<()> {
        match self {
            Self::P256(key) => {
                key.verify_prehash(digest, &p256::ecdsa::Signature::from_der(signature).ok()?).ok()
            }
            Self::P384(key) => {
                key.verify_prehash(digest, &p384::ecdsa::Signature::from_der(signature).ok()?).ok()
            }
            Self::P521(key) => {
                key.verify_prehash(digest, &p521::ecdsa::Signature::from_der(signature).ok()?).ok()
            }
            Self::Rsa(_) | Self::Ed25519(_) => None,
        }
    }
}

#[derive(Clone, Copy)]
enum Sha2 {
    Sha256,
    Sha384,
    Sha512,
}

impl Sha2 {
    /// By the last arc of its identifier.
    fn from_arc(arc: u8) -> Option<Self> {
        match arc {
            1 => Some(Self::Sha256),
            2 => Some(Self::Sha384),
            3 => Some(Self::Sha512),
            _ => None,
        }
    }

    fn digest(self, bytes: &[u8]) -> Vec<u8> {
        match self {
            Self::Sha256 => Sha256::digest(bytes).to_vec(),
            Self::Sha384 => Sha384::digest(bytes).to_vec(),
            Self::Sha512 => Sha512::digest(bytes).to_vec(),
        }
    }
}

/// Splits an `AlgorithmIdentifier` into its object identifier and its parameters.
fn read_algorithm(algorithm: &SequenceRef) -> Option<(&[u8], SliceReader<'_>)> {
    let mut fields = SliceReader::new(algorithm.as_bytes()).ok()?;
    let identifier: AnyRef<'_> = fields.decode().ok()?;
    Some((identifier.value(), fields))
}

/// Reads `RSASSA-PSS-params` (RFC 4055, section 3.1). A signature whose mask has another hash fails
/// to verify.
fn read_pss(parameters: &SequenceRef) -> Option<(Sha2, Pss)> {
    let mut fields = SliceReader::new(parameters.as_bytes()).ok()?;
    let hash: &SequenceRef = fields.context_specific(TagNumber(0), TagMode::Explicit).ok()??;
    let _mask: &SequenceRef = fields.context_specific(TagNumber(1), TagMode::Explicit).ok()??;
    let salt: Option<u16> = fields.context_specific(TagNumber(2), TagMode::Explicit).ok()?;
    let salt = salt.unwrap_or(DEFAULT_SALT_BYTES).into();
    let (arc, SHA2) = read_algorithm(hash)?.0.split_last()? else { return None };
    let hash = Sha2::from_arc(*arc)?;
    let scheme = match hash {
        Sha2::Sha256 => Pss::new_with_salt::<Sha256>(salt),
        Sha2::Sha384 => Pss::new_with_salt::<Sha384>(salt),
        Sha2::Sha512 => Pss::new_with_salt::<Sha512>(salt),
    };
    Some((hash, scheme))
}

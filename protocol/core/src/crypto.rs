//! Hashing and signing, with domain separation.
//!
//! Whatever is signed or hashed starts with a [`Domain`] and the id of the network. So a signature
//! for one purpose or network is not valid for another. Members have keys of one of three kinds;
//! each signature has 64 bytes:
//!
//! | kind | signature |
//! |---|---|
//! | secp256k1 | ECDSA with SHA-256 (SEC 1, section 4.1): R, then S |
//! | Ed25519 | RFC 8032, checked as ZIP-215 says, so that all nodes accept the same signatures |
//! | P-256 | ECDSA with SHA-256 (FIPS 186-5): R, then S |
//!
//! For ECDSA, S must be the lower of the two possible values (BIP 146), so each signature has one
//! encoding.

mod batch;
#[cfg(not(target_arch = "wasm32"))]
mod openssl_p256;
mod public_key;
#[cfg(any(target_arch = "wasm32", test))]
mod pure_secp256k1;
mod secret_key;
mod signature;
#[cfg(test)]
mod unusual;

use std::{borrow::Cow, fmt, str::FromStr};

#[cfg(not(target_arch = "wasm32"))]
use ::secp256k1;
#[cfg(target_arch = "wasm32")]
use pure_secp256k1 as secp256k1;
use serde::{Deserialize, Serialize};
use thiserror::Error;

pub use self::{
    batch::{Claim, verify_each},
    public_key::PublicKey,
    secret_key::{NotSigned, SecretKey, Token},
    signature::Signature,
};
use crate::{
    sha256::Hasher,
    types::{Hash, RulesVersion},
};

/// The purpose of what is hashed or signed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Domain {
    Genesis,
    Transaction,
    Block,
    Vote,
    Proposal,
    Message,
    Naming,
    Alive,
    RecoveryGenesis,
    Note,
    Request,
    Join,
    NewAdmin,
}

impl Domain {
    fn tag(self) -> &'static str {
        match self {
            Self::Genesis => "minidlt/genesis/v1",
            Self::Transaction => "minidlt/transaction/v1",
            Self::Block => "minidlt/block/v1",
            Self::Vote => "minidlt/vote/v1",
            Self::Proposal => "minidlt/proposal/v1",
            Self::Message => "minidlt/message/v1",
            Self::Naming => "minidlt/naming/v1",
            Self::Alive => "minidlt/alive/v1",
            Self::RecoveryGenesis => "minidlt/successor/v1",
            Self::Note => "minidlt/note/v1",
            Self::Request => "minidlt/request/v1",
            Self::Join => "minidlt/join/v1",
            Self::NewAdmin => "minidlt/new-admin/v1",
        }
    }
}

/// SHA-256 over the tag of the domain, a zero byte, the id of the network, and each part after its
/// length (8 bytes, big-endian).
pub fn digest(domain: Domain, network: &Hash, parts: &[&[u8]]) -> Hash {
    let mut hasher = Hasher::default();
    put(domain, network, parts.iter().copied(), |bytes| hasher.update(bytes));
    hasher.finish()
}

fn put<'a>(
    domain: Domain,
    network: &Hash,
    parts: impl Iterator<Item = &'a [u8]>,
    mut to: impl FnMut(&[u8]),
) {
    to(domain.tag().as_bytes());
    to(&[0]);
    to(network.as_bytes());
    for part in parts {
        to(&(part.len() as u64).to_be_bytes());
        to(part);
    }
}

/// What a member signs. Its digest is that of [`digest`], which ECDSA signs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Statement<'a> {
    domain: Domain,
    network: Hash,
    parts: Vec<Cow<'a, [u8]>>,
    digest: Hash,
}

impl<'a> Statement<'a> {
    pub fn new(
        domain: Domain,
        network: &Hash,
        parts: impl IntoIterator<Item: Into<Cow<'a, [u8]>>>,
    ) -> Self {
        let parts: Vec<Cow<'a, [u8]>> = parts.into_iter().map(Into::into).collect();
        let slices: Vec<&[u8]> = parts.iter().map(|part| &**part).collect();
        let digest = digest(domain, network, &slices);
        Self { domain, network: *network, parts, digest }
    }

    /// Creates a statement whose digest is already known.
    pub fn with_digest(
        domain: Domain,
        network: &Hash,
        parts: Vec<Cow<'a, [u8]>>,
        digest: Hash,
    ) -> Self {
        Self { domain, network: *network, parts, digest }
    }

    pub fn digest(&self) -> Hash {
        self.digest
    }

    /// The bytes that Ed25519 signs. Of a message between nodes, which may have megabytes, it signs
    /// the digest: it would hash the message three times more.
    pub fn message(&self) -> Vec<u8> {
        if self.domain == Domain::Message {
            return self.digest.as_bytes().to_vec();
        }
        let mut message = Vec::new();
        put(self.domain, &self.network, self.parts.iter().map(|part| &**part), |bytes| {
            message.extend(bytes)
        });
        message
    }
}

/// The kind of a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum KeyKind {
    Secp256k1,
    /// Users get this kind: it is the fastest, and Java and browsers have it.
    #[default]
    Ed25519,
    P256,
}

impl KeyKind {
    pub const ALL: [Self; 3] = [Self::Secp256k1, Self::Ed25519, Self::P256];

    /// Whether members may have such a key under these rules.
    pub fn is_allowed_by(self, rules: RulesVersion) -> bool {
        self == Self::Secp256k1 || rules.has_all_key_kinds()
    }
}

impl fmt::Display for KeyKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Secp256k1 => "secp256k1",
            Self::Ed25519 => "ed25519",
            Self::P256 => "p256",
        })
    }
}

impl FromStr for KeyKind {
    type Err = UnknownKind;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Self::ALL.into_iter().find(|kind| kind.to_string() == text).ok_or(UnknownKind)
    }
}

/// Text that names no kind of key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
#[error("kinds of keys are secp256k1, ed25519 and p256")]
pub struct UnknownKind;

/// Whether a text looks like a secret key, 32 bytes as hexadecimal digits, or holds one in PEM.
/// Such a text must not be repeated in errors or logs.
pub fn may_be_secret(text: &str) -> bool {
    let is_key = text.len() == 64 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    is_key || text.contains("PRIVATE KEY")
}

/// Why a key or a signature was refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum CryptoError {
    #[error(
        "a public key is 33 bytes: a point of secp256k1, compressed, or a key of Ed25519 or P-256 \
         as minidlt writes it"
    )]
    PublicKey,
    #[error("a secret key is 32 bytes, for ECDSA not zero and below the order of the curve")]
    SecretKey,
    #[error("a signature is 64 bytes; for ECDSA R, then S, both below the order of the curve")]
    SignatureEncoding,
    #[error("the signature's S is above half the order; send the low one (BIP 146)")]
    HighS,
    #[error("the signature is not by this key over these bytes")]
    SignatureMismatch,
    #[error(
        "it signs the digest, hashed once more; sign `message` with a tool that hashes, or \
         `digest` with one that does not"
    )]
    HashedAgain,
    #[error("it signs the digest; with a key of Ed25519, sign `message`")]
    SignedDigest,
}

#[cfg(test)]
mod tests {
    use sha2::{Digest as _, Sha256};

    use super::*;

    /// The orders of the curves (SEC 2, sections 2.4.1 and 2.4.2).
    const SECP256K1: &str = "fffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141";
    const P256: &str = "ffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551";

    fn high_s(signature: &Signature, kind: KeyKind) -> Signature {
        let order = if kind == KeyKind::P256 { P256 } else { SECP256K1 };
        let order: [u8; 32] = hex::decode(order).unwrap().try_into().unwrap();
        let mut bytes = *signature.as_bytes();
        let mut borrow = 0i16;
        for i in (0..32).rev() {
            let difference = i16::from(order[i]) - i16::from(bytes[32 + i]) - borrow;
            borrow = i16::from(difference < 0);
            bytes[32 + i] = difference.rem_euclid(256) as u8;
        }
        Signature::from_bytes(bytes)
    }

    fn keys() -> impl Iterator<Item = SecretKey> {
        KeyKind::ALL.into_iter().map(|kind| SecretKey::of_kind(kind, &[1; 32]).unwrap())
    }

    fn said(domain: Domain, network: &Hash, parts: &[&'static [u8]]) -> Statement<'static> {
        Statement::new(domain, network, parts.iter().copied())
    }

    #[test]
    fn signature_is_bound_to_key_content_domain_and_network() {
        let network = Hash::from_bytes([9; 32]);
        let signed = said(Domain::Vote, &network, &[b"x"]);
        let others = [
            said(Domain::Proposal, &network, &[b"x"]),
            said(Domain::Vote, &Hash::ZERO, &[b"x"]),
            said(Domain::Vote, &network, &[b"y"]),
            said(Domain::Vote, &network, &[b"x", b""]),
        ];
        for key in keys() {
            let signature = key.sign(&signed);
            let public = key.public_key();
            let kind = key.public_key().kind();
            assert_eq!(public.verify(&signed, &signature), Ok(()), "{kind}");
            assert_eq!(key.sign(&signed), signature, "{kind}: deterministic");
            for other in &others {
                assert_eq!(
                    public.verify(other, &signature),
                    Err(CryptoError::SignatureMismatch),
                    "{kind}"
                );
            }
            let stranger = SecretKey::of_kind(kind, &[2; 32]).unwrap().public_key();
            assert_eq!(
                stranger.verify(&signed, &signature),
                Err(CryptoError::SignatureMismatch),
                "{kind}"
            );
        }
    }

    #[test]
    fn digest_of_a_statement_is_that_of_its_message() {
        let signed = said(Domain::Vote, &Hash::from_bytes([9; 32]), &[b"x", b"yz"]);
        assert_eq!(signed.digest().as_bytes()[..], Sha256::digest(signed.message())[..]);
        assert_eq!(
            signed.digest(),
            digest(Domain::Vote, &Hash::from_bytes([9; 32]), &[b"x", b"yz"])
        );
    }

    #[test]
    fn public_key_of_any_kind_has_33_bytes_that_tell_the_kind() {
        let firsts = keys().map(|key| {
            let public = key.public_key();
            assert_eq!(PublicKey::from_bytes(&public.to_bytes()), Ok(public));
            assert_eq!(crate::codec::decode(&crate::codec::encode(&public), 100), Ok(public));
            (public.kind(), public.to_bytes()[0] & 0xfe)
        });
        assert_eq!(
            firsts.collect::<Vec<_>>(),
            [(KeyKind::Secp256k1, 2), (KeyKind::Ed25519, 0xec), (KeyKind::P256, 0x12)]
        );
        for first in [0, 1, 4, 0x10, 0x11, 0x14, 0xec, 0xee] {
            assert_eq!(PublicKey::from_bytes(&[first; 33]), Err(CryptoError::PublicKey), "{first}");
        }
    }

    #[test]
    fn high_s_is_refused_by_verify_and_lowered_by_normalise() {
        let signed = said(Domain::Vote, &Hash::ZERO, &[]);
        for key in keys().filter(|key| key.public_key().kind() != KeyKind::Ed25519) {
            let low = key.sign(&signed);
            let kind = key.public_key().kind();
            let high = high_s(&low, kind);
            assert_eq!(key.public_key().verify(&signed, &high), Err(CryptoError::HighS), "{kind}");
            assert_eq!(Signature::normalise(kind, high.as_bytes()), Ok(low), "{kind}");
            let der = match kind {
                KeyKind::P256 => p256::ecdsa::Signature::from_slice(high.as_bytes())
                    .unwrap()
                    .to_der()
                    .as_bytes()
                    .to_vec(),
                _ => secp256k1::ecdsa::Signature::from_compact(high.as_bytes())
                    .unwrap()
                    .serialize_der()
                    .to_vec(),
            };
            assert_eq!(Signature::normalise(kind, &der), Ok(low), "{kind}");
            assert_eq!(
                Signature::normalise(kind, b"junk"),
                Err(CryptoError::SignatureEncoding),
                "{kind}"
            );
        }
    }

    #[test]
    fn ed25519_key_of_small_order_is_refused() {
        // Canonical and other encodings of points of order 1, 2, 4 and 8 (ZIP-215).
        const EIGHT: &str = "26e8958fc2b227b045c3f489f2ef98f0d5dfac05d3c63339b13802886d53fc05";
        let ones = "ff".repeat(30);
        let small = [
            ["01", &"00".repeat(31)].concat(),
            ["ec", &ones, "7f"].concat(),
            "00".repeat(32),
            EIGHT.into(),
            ["ee", &ones, "7f"].concat(),
        ];
        for key in small {
            let bytes: [u8; 33] = hex::decode(["ed", &key].concat()).unwrap().try_into().unwrap();
            assert_eq!(PublicKey::from_bytes(&bytes), Err(CryptoError::PublicKey), "{key}");
        }
    }

    /// Libraries for RFC 8032 disagree on these. By ZIP-215 all are good, except those with an S
    /// that is not reduced.
    #[test]
    fn ed25519_is_checked_by_zip_215() {
        use unusual::Unusual;

        let statement = said(Domain::Vote, &Hash::ZERO, &[b"any"]);
        let check = |unusual: Unusual| {
            let (key, signature) = unusual.sign(&[1; 32], &statement);
            key.verify(&statement, &signature)
        };
        let usual = Unusual {
            nonce: 7,
            part_of_r: 0,
            part_of_key: 0,
            r_is_below_prime: true,
            zero_has_no_sign: true,
            s_is_reduced: true,
        };
        for part in 0..8 {
            assert_eq!(check(Unusual { part_of_r: part, ..usual }), Ok(()), "{part}");
            assert_eq!(check(Unusual { part_of_key: part, ..usual }), Ok(()), "{part}");
        }
        for part_of_r in 0..8 {
            let small = Unusual { nonce: 0, part_of_r, ..usual };
            assert_eq!(check(Unusual { r_is_below_prime: false, ..small }), Ok(()), "{part_of_r}");
            assert_eq!(check(Unusual { zero_has_no_sign: false, ..small }), Ok(()), "{part_of_r}");
        }
        assert_eq!(
            check(Unusual { s_is_reduced: false, ..usual }),
            Err(CryptoError::SignatureMismatch)
        );
    }

    #[test]
    fn digest_separates_its_parts() {
        let together = digest(Domain::Block, &Hash::ZERO, &[b"ab", b"c"]);
        assert_ne!(together, digest(Domain::Block, &Hash::ZERO, &[b"a", b"bc"]));
    }
}

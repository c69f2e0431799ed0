//! Public keys, of any kind in 33 bytes.

use std::fmt;

use curve25519_dalek::edwards::CompressedEdwardsY;
use ed25519_zebra::{Signature as EdSignature, VerificationKey};
use p256::ecdsa::{VerifyingKey, signature::hazmat::PrehashVerifier as _};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};

use super::{
    CryptoError, KeyKind, Signature, Statement,
    secp256k1::{self, Message},
    signature,
};
use crate::types::fixed_bytes;

/// The first byte of a key of Ed25519. Its 32 bytes follow.
const ED25519: u8 = 0xed;
/// What is added to the first byte of a compressed point of P-256, which is 2 or 3 as for
/// secp256k1.
const P256: u8 = 0x10;
/// The first byte of a point with both coordinates.
const UNCOMPRESSED: u8 = 4;

/// A public key: 33 bytes, hexadecimal in text. The first byte tells the kind.
///
/// | kind | bytes |
/// |---|---|
/// | secp256k1 | the compressed point, which begins with `02` or `03` (SEC 1, 2.3.3) |
/// | Ed25519 | `ed`, then the key (RFC 8032, 5.1.5) |
/// | P-256 | the compressed point, which begins with `12` or `13` instead of `02` or `03` |
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, JsonSchema)]
#[schemars(with = "String", extend("pattern" = "^(0[23]|1[23]|ed)[0-9a-f]{64}$"))]
#[schemars(
    description = "33 bytes. The first tells the kind: 02 or 03 secp256k1, ed Ed25519, 12 or 13 \
                   P-256."
)]
pub struct PublicKey {
    bytes: [u8; 33],
    point: Point,
}

/// The point of a key of ECDSA, ready for use. One of Ed25519 is read from its bytes for each
/// check, which takes a twentieth of it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Point {
    Secp256k1(secp256k1::PublicKey),
    Ed25519,
    /// Its Y.
    P256([u8; 32]),
}

impl PublicKey {
    pub fn from_bytes(bytes: &[u8; 33]) -> Result<Self, CryptoError> {
        let point = match bytes[0] {
            2 | 3 => secp256k1::PublicKey::from_slice(bytes).map(Point::Secp256k1).ok(),
            ED25519 => is_of_large_order(bytes).then_some(Point::Ed25519),
            first if first & !1 == P256 | 2 => y_of_p256(bytes).map(Point::P256),
            _ => None,
        };
        Ok(Self { bytes: *bytes, point: point.ok_or(CryptoError::PublicKey)? })
    }

    /// Reads a key of this kind as other programs write it: a point of ECDSA in SEC 1, compressed
    /// or not, or the 32 bytes of Ed25519.
    pub fn of_kind(kind: KeyKind, bytes: &[u8]) -> Result<Self, CryptoError> {
        let refused = |_| CryptoError::PublicKey;
        match kind {
            KeyKind::Secp256k1 => Ok(secp256k1::PublicKey::from_slice(bytes)
                .map_err(|_| CryptoError::PublicKey)?
                .into()),
            KeyKind::Ed25519 => {
                let key: [u8; 32] = bytes.try_into().map_err(refused)?;
                Self::from_bytes(&with_first(ED25519, &key))
            }
            KeyKind::P256 => {
                let key =
                    VerifyingKey::from_sec1_bytes(bytes).map_err(|_| CryptoError::PublicKey)?;
                let mut point: [u8; 33] =
                    key.to_sec1_point(true).as_bytes().try_into().map_err(refused)?;
                point[0] |= P256;
                Self::from_bytes(&point)
            }
        }
    }

    pub fn to_bytes(&self) -> [u8; 33] {
        self.bytes
    }

    pub fn kind(&self) -> KeyKind {
        match self.point {
            Point::Secp256k1(_) => KeyKind::Secp256k1,
            Point::Ed25519 => KeyKind::Ed25519,
            Point::P256(_) => KeyKind::P256,
        }
    }

    /// Checks a signature over a statement.
    pub fn verify(
        &self,
        statement: &Statement<'_>,
        signature: &Signature,
    ) -> Result<(), CryptoError> {
        let digest = statement.digest();
        let is_by_it = match &self.point {
            Point::Secp256k1(key) => {
                let message = Message::from_digest(*digest.as_bytes());
                secp256k1::ecdsa::verify(&signature::low_secp256k1(signature)?, message, key)
                    .is_ok()
            }
            Point::Ed25519 => {
                let signature = EdSignature::from_bytes(signature.as_bytes());
                ed25519(&self.bytes)
                    .is_some_and(|key| key.verify(&signature, &statement.message()).is_ok())
            }
            Point::P256(y) => {
                let point = [&[UNCOMPRESSED], &self.bytes[1..], y].concat();
                is_of_p256(&point, digest.as_bytes(), &signature::low_p256(signature)?)
            }
        };
        if is_by_it { Ok(()) } else { Err(CryptoError::SignatureMismatch) }
    }
}

fn with_first(first: u8, rest: &[u8; 32]) -> [u8; 33] {
    let mut bytes = [first; 33];
    bytes[1..].copy_from_slice(rest);
    bytes
}

/// Whether this is a key of Ed25519 with which not everybody can sign. For the eight points of
/// small order, some signatures are right for any message.
fn is_of_large_order(bytes: &[u8; 33]) -> bool {
    let point =
        CompressedEdwardsY::from_slice(&bytes[1..]).ok().and_then(|point| point.decompress());
    point.is_some_and(|point| !point.is_small_order())
}

fn ed25519(bytes: &[u8; 33]) -> Option<VerificationKey> {
    VerificationKey::try_from(&bytes[1..]).ok()
}

fn y_of_p256(bytes: &[u8; 33]) -> Option<[u8; 32]> {
    let mut point = *bytes;
    point[0] &= !P256;
    VerifyingKey::from_sec1_bytes(&point)
        .ok()?
        .to_sec1_point(false)
        .as_bytes()
        .last_chunk()
        .copied()
}

fn is_of_p256(point: &[u8], digest: &[u8], signature: &p256::ecdsa::Signature) -> bool {
    #[cfg(not(target_arch = "wasm32"))]
    if let Some(verdict) = super::openssl_p256::verify(point, digest, signature) {
        return verdict;
    }
    VerifyingKey::from_sec1_bytes(point)
        .is_ok_and(|key| key.verify_prehash(digest, signature).is_ok())
}

impl From<secp256k1::PublicKey> for PublicKey {
    fn from(key: secp256k1::PublicKey) -> Self {
        Self { bytes: key.serialize(), point: Point::Secp256k1(key) }
    }
}

impl fmt::Display for PublicKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.bytes))
    }
}

impl fmt::Debug for PublicKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl Serialize for PublicKey {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        fixed_bytes::serialize(&self.bytes, serializer)
    }
}

impl<'de> Deserialize<'de> for PublicKey {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let bytes: [u8; 33] = fixed_bytes::deserialize(deserializer)?;
        Self::from_bytes(&bytes).map_err(D::Error::custom)
    }
}

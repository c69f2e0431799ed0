//! Signatures, of any kind in 64 bytes.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{CryptoError, KeyKind, secp256k1::ecdsa};
use crate::types::fixed_bytes;

/// A signature of 64 bytes that was not checked yet.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, JsonSchema)]
#[schemars(
    with = "String",
    extend("pattern" = "^[0-9a-f]{128}$"),
    description = "64 bytes; for ECDSA R and S."
)]
pub struct Signature([u8; 64]);

impl Signature {
    pub const fn from_bytes(bytes: [u8; 64]) -> Self {
        Self(bytes)
    }

    pub const fn as_bytes(&self) -> &[u8; 64] {
        &self.0
    }

    /// Reads a signature of any kind, 64 bytes or DER, whose S stays as it is. [`Self::normalise`]
    /// lowers it when the kind is known.
    pub fn read(bytes: &[u8]) -> Result<Self, CryptoError> {
        if let Ok(fixed) = bytes.try_into() {
            return Ok(Self(fixed));
        }
        // The order of P-256 is below that of secp256k1.
        let parsed =
            ecdsa::Signature::from_der(bytes).map_err(|_| CryptoError::SignatureEncoding)?;
        Ok(Self(parsed.serialize_compact()))
    }

    /// Reads a signature as tools such as `openssl` write it: 64 bytes, and for ECDSA also DER,
    /// with a low or a high S. The result has a low S. Use it only for input from users. Everywhere
    /// else, a high S is refused.
    pub fn normalise(kind: KeyKind, bytes: &[u8]) -> Result<Self, CryptoError> {
        let fixed = <[u8; 64]>::try_from(bytes).ok();
        let read = match kind {
            KeyKind::Secp256k1 => {
                let parsed = fixed.map_or_else(
                    || ecdsa::Signature::from_der(bytes),
                    |fixed| ecdsa::Signature::from_compact(&fixed),
                );
                parsed.ok().map(|mut parsed| {
                    parsed.normalize_s();
                    parsed.serialize_compact()
                })
            }
            KeyKind::Ed25519 => fixed,
            KeyKind::P256 => {
                let parsed = if fixed.is_some() {
                    p256::ecdsa::Signature::from_slice(bytes)
                } else {
                    p256::ecdsa::Signature::from_der(bytes)
                };
                parsed.ok().map(|parsed| parsed.normalize_s().to_bytes().into())
            }
        };
        read.map(Self).ok_or(CryptoError::SignatureEncoding)
    }
}

/// Reads a signature of secp256k1. Its S must be low.
pub(super) fn low_secp256k1(signature: &Signature) -> Result<ecdsa::Signature, CryptoError> {
    let parsed =
        ecdsa::Signature::from_compact(&signature.0).map_err(|_| CryptoError::SignatureEncoding)?;
    let mut low = parsed;
    low.normalize_s();
    if low == parsed { Ok(parsed) } else { Err(CryptoError::HighS) }
}

/// Reads a signature of P-256. Its S must be low.
pub(super) fn low_p256(signature: &Signature) -> Result<p256::ecdsa::Signature, CryptoError> {
    let parsed = p256::ecdsa::Signature::from_slice(&signature.0)
        .map_err(|_| CryptoError::SignatureEncoding)?;
    if parsed.normalize_s() == parsed { Ok(parsed) } else { Err(CryptoError::HighS) }
}

impl fmt::Debug for Signature {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

impl Serialize for Signature {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        fixed_bytes::serialize(&self.0, serializer)
    }
}

impl<'de> Deserialize<'de> for Signature {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        fixed_bytes::deserialize(deserializer).map(Self)
    }
}

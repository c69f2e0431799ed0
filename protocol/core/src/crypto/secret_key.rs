//! Private keys.

use p256::ecdsa::signature::hazmat::PrehashSigner as _;
use thiserror::Error;
use zeroize::Zeroize as _;

use super::{
    CryptoError, KeyKind, PublicKey, Signature, Statement,
    secp256k1::{self, Message},
};

/// A private key. It must never get into a log, an error or a response. Therefore it implements
/// neither `Debug`, `Display`, `Serialize` nor `Clone`.
pub struct SecretKey {
    secret: Secret,
    /// Stored, because deriving it takes as long as signing.
    public: PublicKey,
}

enum Secret {
    Secp256k1(secp256k1::SecretKey),
    Ed25519(ed25519_zebra::SigningKey),
    P256(p256::ecdsa::SigningKey),
    Token(Box<dyn Token>),
}

/// A key that signs outside this program.
pub trait Token: Send + Sync {
    /// Signs each of these: digests with ECDSA, and messages with Ed25519.
    fn sign(&self, inputs: Vec<Vec<u8>>) -> Result<Vec<Vec<u8>>, NotSigned>;
}

/// Why a token did not sign.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("{0}")]
pub struct NotSigned(pub String);

impl Drop for SecretKey {
    fn drop(&mut self) {
        match &mut self.secret {
            Secret::Secp256k1(secret) => secret.non_secure_erase(),
            Secret::Ed25519(secret) => secret.zeroize(),
            // It does so by itself.
            Secret::P256(_) | Secret::Token(_) => {}
        }
    }
}

impl SecretKey {
    /// A key of secp256k1.
    pub fn from_bytes(bytes: &[u8; 32]) -> Result<Self, CryptoError> {
        Self::of_kind(KeyKind::Secp256k1, bytes)
    }

    /// A key of this kind. For Ed25519, the bytes are the seed (RFC 8032, 5.1.5).
    pub fn of_kind(kind: KeyKind, bytes: &[u8; 32]) -> Result<Self, CryptoError> {
        match kind {
            KeyKind::Secp256k1 => {
                let secret = secp256k1::SecretKey::from_secret_bytes(*bytes)
                    .map_err(|_| CryptoError::SecretKey)?;
                Ok(Self { public: secret.public_key().into(), secret: Secret::Secp256k1(secret) })
            }
            KeyKind::Ed25519 => {
                let secret = ed25519_zebra::SigningKey::from_bytes(bytes);
                let public = PublicKey::of_kind(kind, secret.verification_key().as_ref())?;
                Ok(Self { public, secret: Secret::Ed25519(secret) })
            }
            KeyKind::P256 => {
                let secret = p256::ecdsa::SigningKey::from_slice(bytes)
                    .map_err(|_| CryptoError::SecretKey)?;
                let public = PublicKey::of_kind(
                    kind,
                    secret.verifying_key().to_sec1_point(true).as_bytes(),
                )?;
                Ok(Self { public, secret: Secret::P256(secret) })
            }
        }
    }

    pub fn public_key(&self) -> PublicKey {
        self.public
    }

    pub fn in_token(public: PublicKey, token: Box<dyn Token>) -> Self {
        Self { secret: Secret::Token(token), public }
    }

    /// Signs. Only a token can fail.
    pub fn try_sign(&self, statement: &Statement<'_>) -> Result<Signature, NotSigned> {
        Ok(self.try_sign_all(std::slice::from_ref(statement))?[0])
    }

    /// Signs several statements, which a token may do in parallel. Only a token can fail.
    pub fn try_sign_all(&self, statements: &[Statement<'_>]) -> Result<Vec<Signature>, NotSigned> {
        let Secret::Token(token) = &self.secret else {
            return Ok(statements.iter().map(|one| self.sign(one)).collect());
        };
        let kind = self.public.kind();
        let input = |one: &Statement<'_>| {
            if kind == KeyKind::Ed25519 { one.message() } else { one.digest().as_bytes().to_vec() }
        };
        let mut answers = token.sign(statements.iter().map(input).collect())?.into_iter();
        // The key may have been replaced in the token. A bad signature in the vote log would be
        // repeated for ever.
        let checked = |statement| {
            let signature = Signature::normalise(kind, &answers.next()?).ok()?;
            self.public.verify(statement, &signature).is_ok().then_some(signature)
        };
        let all: Option<_> = statements.iter().map(checked).collect();
        all.ok_or_else(|| {
            NotSigned(format!(
                "the token signs with another key than {}; check its objects",
                self.public
            ))
        })
    }

    /// Signs deterministically (RFC 6979 and RFC 8032), for ECDSA with a low S. If the key may be
    /// in a token, use
    /// [`Self::try_sign`]: here, a failure gives a signature that is valid for no key.
    pub fn sign(&self, statement: &Statement<'_>) -> Signature {
        Signature::from_bytes(match &self.secret {
            Secret::Secp256k1(secret) => {
                let message = Message::from_digest(*statement.digest().as_bytes());
                secp256k1::ecdsa::sign(message, secret).serialize_compact()
            }
            Secret::Token(_) => {
                self.try_sign(statement).map_or([0; 64], |signature| *signature.as_bytes())
            }
            Secret::Ed25519(secret) => secret.sign(&statement.message()).to_bytes(),
            Secret::P256(secret) => {
                let signed: Result<p256::ecdsa::Signature, _> =
                    secret.sign_prehash(statement.digest().as_bytes());
                signed.expect("a digest is long enough").normalize_s().to_bytes().into()
            }
        })
    }
}

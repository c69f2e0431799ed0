//! The signature of a provider's token (RFC 7515).

use jwtk::{SomePublicKey, VerificationKey as _, jwk::Jwk};
use serde::Deserialize;
use serde_json::Value;
use thiserror::Error;

use super::decode;

/// The asymmetric algorithms of JWS. With a symmetric one, whoever can verify a token can make one.
const ALGORITHMS: [&str; 11] = [
    "RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES256K", "ES384", "ES512",
    "EdDSA",
];

/// Completes the sentence "The token …".
#[derive(Debug, PartialEq, Eq, Error)]
pub enum BadSignature {
    #[error("is not a signed JWT")]
    Malformed,
    #[error("is neither an ID token nor an access token, according to its header")]
    OtherKind,
    #[error("has the algorithm {0:.16}, but the node accepts only {all}", all = ALGORITHMS.join(", "))]
    Algorithm(String),
    #[error("is not signed by a key that the provider has")]
    UnknownKey,
    #[error(
        "names a key that the node cannot use: it takes RSA from 2048 bits, P-256, P-384, P-521, \
         secp256k1 and Ed25519"
    )]
    UnusableKey,
    #[error("has a signature that does not match the provider's key")]
    Mismatch,
}

#[derive(Deserialize)]
struct Header {
    alg: String,
    kid: Option<String>,
    typ: Option<String>,
    /// Extensions that a recipient must understand. The node knows none.
    crit: Option<Value>,
}

/// The keys that a provider publishes (RFC 7517).
pub struct Keys(Vec<Key>);

struct Key {
    id: Option<String>,
    /// `None` if the key is not for signatures, or of an unknown kind. The others still count.
    public: Option<SomePublicKey>,
}

#[derive(Deserialize)]
pub struct KeySet {
    keys: Vec<Value>,
}

impl From<KeySet> for Keys {
    fn from(set: KeySet) -> Self {
        let key = |key: &Value| Key {
            id: key["kid"].as_str().map(Into::into),
            public: Jwk::deserialize(key).ok().and_then(|key| key.to_verification_key().ok()),
        };
        Self(set.keys.iter().map(key).collect())
    }
}

impl Keys {
    /// Returns the payload of a token that one of the keys has signed.
    pub fn verify(&self, token: &str) -> Result<Vec<u8>, BadSignature> {
        let (signed, signature) = token.rsplit_once('.').ok_or(BadSignature::Malformed)?;
        let (header, payload) = signed.split_once('.').ok_or(BadSignature::Malformed)?;
        let [Some(header), Some(payload), Some(signature)] =
            [header, payload, signature].map(decode)
        else {
            return Err(BadSignature::Malformed);
        };

        let header: Header =
            serde_json::from_slice(&header).map_err(|_| BadSignature::Malformed)?;
        if header.crit.is_some() || !header.typ.as_deref().is_none_or(is_token_type) {
            return Err(BadSignature::OtherKind);
        }

        // RFC 9864 gives EdDSA with this curve a name of its own.
        let algorithm = if header.alg == "Ed25519" { "EdDSA" } else { header.alg.as_str() };
        if !ALGORITHMS.contains(&algorithm) {
            return Err(BadSignature::Algorithm(algorithm.into()));
        }

        let mut refusal = BadSignature::UnknownKey;
        for key in self.0.iter().filter(|key| header.kid.is_none() || key.id == header.kid) {
            let Some(public) = &key.public else {
                refusal = BadSignature::UnusableKey;
                continue;
            };
            if public.verify(signed.as_bytes(), &signature, algorithm).is_ok() {
                return Ok(payload);
            }
            refusal = BadSignature::Mismatch;
        }

        // A token without a key's id may be signed by a key that is newer than these.
        Err(if header.kid.is_none() { BadSignature::UnknownKey } else { refusal })
    }
}

/// A provider signs other things with the same keys, such as `logout+jwt`.
fn is_token_type(media_type: &str) -> bool {
    let media_type = media_type.to_ascii_lowercase();
    matches!(media_type.strip_prefix("application/").unwrap_or(&media_type), "jwt" | "at+jwt")
}

#[cfg(test)]
mod tests {
    use jwtk::{
        PublicKeyToJwk as _, SigningKey as _, SomePrivateKey,
        ecdsa::{EcdsaAlgorithm, EcdsaPrivateKey},
        eddsa::Ed25519PrivateKey,
        rsa::{RsaAlgorithm, RsaPrivateKey},
    };
    use serde_json::json;

    use super::{super::encode, *};

    fn token(header: &Value, key: &SomePrivateKey) -> String {
        let signed = format!("{}.{}", encode(header.to_string().as_bytes()), encode(b"{}"));
        format!("{signed}.{}", encode(&key.sign(signed.as_bytes()).unwrap()))
    }

    fn published(key: &SomePrivateKey) -> Keys {
        let mut own = json!(key.public_key_to_jwk().unwrap());
        own["kid"] = "own".into();
        KeySet { keys: vec![json!({"kid": "odd", "kty": 7}), own] }.into()
    }

    fn ed25519() -> SomePrivateKey {
        Ed25519PrivateKey::generate().unwrap().into()
    }

    #[test]
    fn token_of_each_asymmetric_algorithm_is_accepted() {
        let rsa = RsaPrivateKey::generate(2048, RsaAlgorithm::RS256).unwrap();
        let pem = rsa.private_key_to_pem_pkcs8().unwrap();

        for algorithm in ALGORITHMS.into_iter().chain(["Ed25519"]) {
            let ecdsa = |curve| SomePrivateKey::from(EcdsaPrivateKey::generate(curve).unwrap());
            let key = match algorithm {
                "ES256" => ecdsa(EcdsaAlgorithm::ES256),
                "ES256K" => ecdsa(EcdsaAlgorithm::ES256K),
                "ES384" => ecdsa(EcdsaAlgorithm::ES384),
                "ES512" => ecdsa(EcdsaAlgorithm::ES512),
                "EdDSA" | "Ed25519" => ed25519(),
                name => {
                    let algorithm = RsaAlgorithm::from_name(name).unwrap();
                    RsaPrivateKey::from_pem(pem.as_bytes(), algorithm).unwrap().into()
                }
            };

            for header in [json!({"alg": algorithm, "kid": "own"}), json!({"alg": algorithm})] {
                let verified = published(&key).verify(&token(&header, &key));
                assert_eq!(verified, Ok(b"{}".to_vec()), "{header}");
            }
        }
    }

    #[test]
    fn refused_token_has_its_true_cause() {
        let key = ed25519();
        let keys = published(&key);
        for (header, cause) in [
            (json!({"alg": "none"}), BadSignature::Algorithm("none".into())),
            (json!({"alg": "HS256", "kid": "own"}), BadSignature::Algorithm("HS256".into())),
            (json!({"alg": "ES256", "kid": "own"}), BadSignature::Mismatch),
            (json!({"alg": "EdDSA", "kid": "new"}), BadSignature::UnknownKey),
            (json!({"alg": "EdDSA", "kid": "odd"}), BadSignature::UnusableKey),
            (json!({"alg": "EdDSA", "typ": "logout+jwt"}), BadSignature::OtherKind),
            (json!({"alg": "EdDSA", "crit": ["b64"]}), BadSignature::OtherKind),
            (json!({}), BadSignature::Malformed),
        ] {
            assert_eq!(keys.verify(&token(&header, &key)), Err(cause), "{header}");
        }

        let forged = token(&json!({"alg": "EdDSA", "kid": "own", "typ": "at+JWT"}), &ed25519());
        assert_eq!(keys.verify(&forged), Err(BadSignature::Mismatch));
        assert_eq!(keys.verify("opaque"), Err(BadSignature::Malformed));
    }
}

//! What this crate uses of the crate `secp256k1`, done by the crate `k256`, for WebAssembly.
//! libsecp256k1 would bring a megabyte of tables into the clients' modules, and their bytes would
//! depend on the compiler for C. Nodes never run this.
//!
//! It refuses two inputs that libsecp256k1 reads: a point in the hybrid form, and DER with a number
//! that is negative, zero or not below the order, which is no signature by any key.

use k256::{
    FieldBytes, Scalar,
    ecdsa::{
        Error, SigningKey, VerifyingKey,
        signature::hazmat::{PrehashSigner as _, PrehashVerifier as _},
    },
    elliptic_curve::{PrimeField as _, scalar::IsHigh as _},
};

pub struct Message([u8; 32]);

impl Message {
    pub fn from_digest(digest: [u8; 32]) -> Self {
        Self(digest)
    }
}

/// A point of the curve, compressed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PublicKey([u8; 33]);

impl PublicKey {
    pub fn from_slice(bytes: &[u8]) -> Result<Self, Error> {
        match bytes.first() {
            Some(2..=4) => VerifyingKey::from_sec1_bytes(bytes).map(|key| Self::of(&key)),
            _ => Err(Error::new()),
        }
    }

    fn of(key: &VerifyingKey) -> Self {
        Self(
            key.to_sec1_point(true).as_bytes().try_into().expect("a compressed point has 33 bytes"),
        )
    }

    pub fn serialize(&self) -> [u8; 33] {
        self.0
    }
}

pub struct SecretKey(SigningKey);

impl SecretKey {
    pub fn from_secret_bytes(bytes: [u8; 32]) -> Result<Self, Error> {
        SigningKey::from_slice(&bytes).map(Self)
    }

    pub fn public_key(&self) -> PublicKey {
        PublicKey::of(self.0.verifying_key())
    }

    /// The key erases itself when it is dropped.
    pub fn non_secure_erase(&mut self) {}
}

pub mod ecdsa {
    use super::*;

    /// R and S, each below the order of the curve. They may be zero.
    #[derive(Clone, Copy, PartialEq, Eq)]
    pub struct Signature(Scalar, Scalar);

    impl Signature {
        pub fn from_compact(bytes: &[u8; 64]) -> Result<Self, Error> {
            let scalar =
                |half: &[u8]| Scalar::from_repr(FieldBytes::try_from(half).ok()?).into_option();
            scalar(&bytes[..32])
                .zip(scalar(&bytes[32..]))
                .map(|(r, s)| Self(r, s))
                .ok_or_else(Error::new)
        }

        pub fn from_der(bytes: &[u8]) -> Result<Self, Error> {
            k256::ecdsa::Signature::from_der(bytes).map(Self::of)
        }

        fn of(signature: k256::ecdsa::Signature) -> Self {
            Self(*signature.r(), *signature.s())
        }

        pub fn normalize_s(&mut self) {
            if self.1.is_high().into() {
                self.1 = -self.1;
            }
        }

        pub fn serialize_compact(&self) -> [u8; 64] {
            let mut bytes = [0; 64];
            bytes[..32].copy_from_slice(&self.0.to_bytes());
            bytes[32..].copy_from_slice(&self.1.to_bytes());
            bytes
        }
    }

    /// Refuses a high S.
    pub fn verify(signature: &Signature, message: Message, key: &PublicKey) -> Result<(), Error> {
        let signature = k256::ecdsa::Signature::from_scalars(signature.0, signature.1)?;
        VerifyingKey::from_sec1_bytes(&key.0)?.verify_prehash(&message.0, &signature)
    }

    pub fn sign(message: Message, key: &SecretKey) -> Signature {
        Signature::of(key.0.sign_prehash(&message.0).expect("a digest is long enough"))
    }
}

/// Both libraries get the same bytes, and must say the same.
#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Any number, or one next to zero, half the order, the order or the prime (SEC 2, section
    /// 2.4.1).
    fn number() -> impl Strategy<Value = [u8; 32]> {
        let edges = prop::sample::select(vec![
            "0000000000000000000000000000000000000000000000000000000000000001",
            "7fffffffffffffffffffffffffffffff5d576e7357a4501ddfe92f46681b20a0",
            "fffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141",
            "fffffffffffffffffffffffffffffffffffffffffffffffffffffffefffffc2f",
        ]);
        let near = (edges, -1..=1i8).prop_map(|(edge, by)| {
            let mut bytes: [u8; 32] = hex::decode(edge).unwrap().try_into().unwrap();
            bytes[31] = bytes[31].wrapping_add_signed(by);
            bytes
        });
        prop_oneof![any::<[u8; 32]>(), near]
    }

    /// What a library says of a signature: whether it holds, the same with a low S, and whether
    /// that holds.
    macro_rules! verdict {
        ($library:ident, $signature:expr, $digest:expr, $key:expr) => {{
            let key = $library::PublicKey::from_slice($key).unwrap();
            let holds = |one: &_| {
                $library::ecdsa::verify(one, $library::Message::from_digest($digest), &key).is_ok()
            };
            $library::ecdsa::Signature::from_compact($signature).ok().map(|read| {
                let mut low = read;
                low.normalize_s();
                (holds(&read), low.serialize_compact(), holds(&low))
            })
        }};
    }

    proptest! {
        #[test]
        fn same_keys_are_read(first in 0..6u8, x in number()) {
            let bytes = [&[first], &x[..]].concat();
            let theirs = secp256k1::PublicKey::from_slice(&bytes).ok();
            let read = |bytes: &[u8]| PublicKey::from_slice(bytes).ok().map(|key| key.serialize());
            prop_assert_eq!(read(&bytes), theirs.map(|key| key.serialize()));
            prop_assert_eq!(theirs.and_then(|key| read(&key.serialize_uncompressed())), read(&bytes));
        }

        #[test]
        #[ignore = "ci"]
        fn same_signatures_are_made_and_hold(secret in number(), digest in number(), r in number(), s in number()) {
            let (ours, theirs) = (SecretKey::from_secret_bytes(secret), secp256k1::SecretKey::from_secret_bytes(secret));
            prop_assert_eq!(ours.is_ok(), theirs.is_ok());
            let (Ok(mut ours), Ok(theirs)) = (ours, theirs) else { return Ok(()) };
            let key = ours.public_key().serialize();
            prop_assert_eq!(key, theirs.public_key().serialize());
            let signed = secp256k1::ecdsa::sign(secp256k1::Message::from_digest(digest), &theirs);
            let low = signed.serialize_compact();
            prop_assert_eq!(ecdsa::sign(Message::from_digest(digest), &ours).serialize_compact(), low);
            prop_assert_eq!(ecdsa::Signature::from_der(&signed.serialize_der()).unwrap().serialize_compact(), low);
            ours.non_secure_erase();

            let negated = secp256k1::SecretKey::from_secret_bytes(low[32..].try_into().unwrap()).unwrap().negate();
            let of = |r: &[u8], s: &[u8]| <[u8; 64]>::try_from([r, s].concat()).unwrap();
            let high = of(&low[..32], &negated.to_secret_bytes());
            use super as pure;
            prop_assert_eq!(verdict!(pure, &low, digest, &key), Some((true, low, true)));
            prop_assert_eq!(verdict!(pure, &high, digest, &key), Some((false, low, true)));
            for signature in [low, high, of(&r, &low[32..]), of(&low[..32], &s), of(&r, &s)] {
                prop_assert_eq!(verdict!(pure, &signature, digest, &key), verdict!(secp256k1, &signature, digest, &key));
            }
        }
    }
}

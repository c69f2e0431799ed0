//! Signatures of Ed25519 that ordinary programs do not make. Libraries disagree on them; ZIP-215
//! does not.

use curve25519_dalek::{
    constants::{ED25519_BASEPOINT_POINT, EIGHT_TORSION},
    edwards::EdwardsPoint,
    scalar::{Scalar, clamp_integer},
    traits::IsIdentity as _,
};
use sha2::{Digest as _, Sha512};

use super::{KeyKind, PublicKey, Signature, Statement};

/// The order of the group, little-endian (RFC 8032, 5.1).
const ORDER: [u8; 32] = [
    0xed, 0xd3, 0xf5, 0x5c, 0x1a, 0x63, 0x12, 0x58, 0xd6, 0x9c, 0xf7, 0xa2, 0xde, 0xf9, 0xde, 0x14,
    0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0x10,
];

/// How a signature differs from ordinary ones.
#[derive(Debug, Clone, Copy)]
pub struct Unusual {
    pub nonce: u64,
    /// Which of the eight points of small order is added to R, and which to the key. The first one
    /// is zero.
    pub part_of_r: usize,
    pub part_of_key: usize,
    /// Otherwise R is written with a coordinate y above the field's prime, if R has such an
    /// encoding: y is below 19.
    pub r_is_below_prime: bool,
    /// Otherwise R is written with a sign although its x is zero, if that is so.
    pub zero_has_no_sign: bool,
    /// Otherwise S is larger by the order of the group.
    pub s_is_reduced: bool,
}

impl Unusual {
    /// Signs with the key of this seed.
    pub fn sign(self, seed: &[u8; 32], statement: &Statement<'_>) -> (PublicKey, Signature) {
        let hash = Sha512::digest(seed);
        let mut lower = [0; 32];
        lower.copy_from_slice(&hash[..32]);
        let secret = Scalar::from_bytes_mod_order(clamp_integer(lower));
        let point =
            |scalar: Scalar, part: usize| ED25519_BASEPOINT_POINT * scalar + EIGHT_TORSION[part];
        let key = point(secret, self.part_of_key).compress().to_bytes();
        let nonce = Scalar::from(self.nonce);
        let r = self.encode(point(nonce, self.part_of_r));
        let hash = Sha512::new()
            .chain_update(r)
            .chain_update(key)
            .chain_update(statement.message())
            .finalize();
        let mut s = (nonce + Scalar::from_bytes_mod_order_wide(&hash.into()) * secret).to_bytes();
        if !self.s_is_reduced {
            let mut carry = 0;
            for (byte, more) in s.iter_mut().zip(ORDER) {
                let sum = u16::from(*byte) + u16::from(more) + carry;
                *byte = sum as u8;
                carry = sum >> 8;
            }
        }
        let mut signature = [0; 64];
        signature[..32].copy_from_slice(&r);
        signature[32..].copy_from_slice(&s);
        (PublicKey::of_kind(KeyKind::Ed25519, &key).unwrap(), Signature::from_bytes(signature))
    }

    /// Of the points that others can choose, those of small order have all six encodings that are
    /// not canonical.
    fn encode(self, r: EdwardsPoint) -> [u8; 32] {
        let mut bytes = r.compress().to_bytes();
        let sign = bytes[31] & 0x80;
        let is_small =
            bytes[0] < 19 && bytes[1..31].iter().all(|byte| *byte == 0) && bytes[31] == sign;
        if !self.r_is_below_prime && is_small {
            // The prime is 2^255 - 19.
            let y = bytes[0];
            bytes = [0xff; 32];
            bytes[0] = 0xed + y;
            bytes[31] = 0x7f | sign;
        }
        // The points with x = 0 are the identity, and that of order 2.
        if !self.zero_has_no_sign && (r + r).is_identity() {
            bytes[31] |= 0x80;
        }
        bytes
    }
}

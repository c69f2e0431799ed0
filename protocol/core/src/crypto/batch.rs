//! Checks many signatures together. For Ed25519 this takes a third of the time of as many checks,
//! or less.

#[cfg(test)]
mod backends;

use std::{collections::VecDeque, convert::Infallible};

use ed25519_zebra::{Signature as EdSignature, VerificationKeyBytes, batch::Item, batch::Verifier};
use rand_core::{TryCryptoRng, TryRng};
use sha2::{Digest as _, Sha256};

use super::{CryptoError, KeyKind, PublicKey, Signature, Statement};

/// In a batch with a bad signature, parts of this size are checked one by one.
const FEW: usize = 8;

/// A signature to be checked.
pub struct Claim<'a> {
    pub key: PublicKey,
    pub statement: &'a Statement<'a>,
    pub signature: Signature,
}

impl Claim<'_> {
    fn verify(&self) -> Result<(), CryptoError> {
        self.key.verify(self.statement, &self.signature)
    }
}

/// Checks each of these signatures, with the same results as [`PublicKey::verify`]. Bad signatures
/// of Ed25519 cost several times as much as good ones, so all should come from one sender.
pub fn verify_each(claims: &[Claim<'_>]) -> Vec<Result<(), CryptoError>> {
    let (together, alone): (Vec<usize>, Vec<usize>) =
        (0..claims.len()).partition(|at| claims[*at].key.kind() == KeyKind::Ed25519);
    let mut results = vec![Ok(()); claims.len()];
    let mut check = |at: usize| results[at] = claims[at].verify();
    alone.into_iter().for_each(&mut check);
    // A few are checked one by one anyway, so that they need no preparation.
    if together.len() <= FEW {
        together.into_iter().for_each(check);
    } else {
        let items: Vec<(usize, Item)> =
            together.into_iter().map(|at| (at, item(&claims[at]))).collect();
        find_bad(&items, &mut Coefficients::of(claims), &mut check);
    }
    results
}

/// Halves a batch until the parts with bad signatures are small, and calls `check` for each
/// signature in them.
fn find_bad(
    items: &[(usize, Item)],
    coefficients: &mut Coefficients,
    check: &mut impl FnMut(usize),
) {
    if items.len() <= FEW {
        return items.iter().for_each(|(at, _)| check(*at));
    }
    let mut batch = Verifier::new();
    items.iter().for_each(|(_, item)| batch.queue(item.clone()));
    if batch.verify(&mut *coefficients).is_err() {
        let (first, second) = items.split_at(items.len() / 2);
        find_bad(first, coefficients, check);
        find_bad(second, coefficients, check);
    }
}

fn item(claim: &Claim<'_>) -> Item {
    let mut key = [0; 32];
    key.copy_from_slice(&claim.key.to_bytes()[1..]);
    let signature = EdSignature::from_bytes(claim.signature.as_bytes());
    Item::from((VerificationKeyBytes::from(key), signature, &claim.statement.message()))
}

/// The factors with which the equations of a batch are added up. They depend on all that is
/// checked. So nobody can choose signatures whose errors cancel each other, and each node comes to
/// the same result.
struct Coefficients {
    seed: Sha256,
    drawn: u64,
    /// What was drawn and not used yet.
    left: VecDeque<u8>,
}

impl Coefficients {
    fn of(claims: &[Claim<'_>]) -> Self {
        let mut seed = Sha256::new();
        for Claim { key, statement, signature } in claims {
            seed.update(key.to_bytes());
            seed.update(statement.digest().as_bytes());
            seed.update(signature.as_bytes());
        }
        Self { seed: Sha256::new_with_prefix(seed.finalize()), drawn: 0, left: VecDeque::new() }
    }
}

impl TryRng for Coefficients {
    type Error = Infallible;

    fn try_next_u32(&mut self) -> Result<u32, Infallible> {
        let mut bytes = [0; 4];
        self.try_fill_bytes(&mut bytes)?;
        Ok(u32::from_le_bytes(bytes))
    }

    fn try_next_u64(&mut self) -> Result<u64, Infallible> {
        let mut bytes = [0; 8];
        self.try_fill_bytes(&mut bytes)?;
        Ok(u64::from_le_bytes(bytes))
    }

    fn try_fill_bytes(&mut self, bytes: &mut [u8]) -> Result<(), Infallible> {
        while self.left.len() < bytes.len() {
            self.drawn += 1;
            self.left.extend(self.seed.clone().chain_update(self.drawn.to_le_bytes()).finalize());
        }
        let drawn = self.left.drain(..bytes.len());
        bytes.iter_mut().zip(drawn).for_each(|(to, byte)| *to = byte);
        Ok(())
    }
}

impl TryCryptoRng for Coefficients {}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::{super::unusual::Unusual, *};
    use crate::{
        crypto::{Domain, SecretKey},
        types::Hash,
    };

    /// What is wrong, or unusual, with a signature.
    #[derive(Debug, Clone, Copy)]
    enum Fault {
        None,
        /// Of Ed25519, whatever the kind of the others.
        Unusual(Unusual),
        Bit(usize),
        OtherKey,
        OtherStatement,
        /// In the place of R, or of S.
        Junk(bool, [u8; 32]),
    }

    fn faults() -> impl Strategy<Value = Fault> {
        prop_oneof![
            12 => Just(Fault::None),
            1 => (0..512_usize).prop_map(Fault::Bit),
            1 => Just(Fault::OtherKey),
            1 => Just(Fault::OtherStatement),
            1 => any::<(bool, [u8; 32])>().prop_map(|(is_r, junk)| Fault::Junk(is_r, junk)),
            4 => unusual().prop_map(Fault::Unusual),
        ]
    }

    fn unusual() -> impl Strategy<Value = Unusual> {
        let nonce = prop_oneof![Just(0_u64), any::<u64>()];
        (nonce, 0..8_usize, 0..8_usize, any::<[bool; 3]>()).prop_map(
            |(
                nonce,
                part_of_r,
                part_of_key,
                [r_is_below_prime, zero_has_no_sign, s_is_reduced],
            )| Unusual {
                nonce,
                part_of_r,
                part_of_key,
                r_is_below_prime,
                zero_has_no_sign,
                s_is_reduced,
            },
        )
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]

        #[test]
        #[ignore = "ci"]
        fn signatures_checked_together_have_the_same_results_as_alone(
            signers in prop::collection::vec((0..3_usize, 1..5_u8, faults()), 0..160),
        ) {
            let statement = |number: usize| Statement::new(Domain::Vote, &Hash::ZERO, [number.to_be_bytes().to_vec()]);
            let statements: Vec<Statement> = (0..=signers.len()).map(statement).collect();
            let claims: Vec<Claim> = signers.iter().enumerate().map(|(at, (kind, seed, fault))| {
                let key = |seed: u8| SecretKey::of_kind(KeyKind::ALL[*kind], &[seed; 32]).unwrap();
                let mut signature = *key(*seed).sign(&statements[at]).as_bytes();
                match fault {
                    Fault::None => {}
                    Fault::Unusual(unusual) => {
                        let (key, signature) = unusual.sign(&[*seed; 32], &statements[at]);
                        return Claim { key, statement: &statements[at], signature };
                    }
                    Fault::Bit(bit) => signature[bit / 8] ^= 1 << (bit % 8),
                    Fault::OtherKey => signature = *key(seed + 1).sign(&statements[at]).as_bytes(),
                    Fault::OtherStatement => signature = *key(*seed).sign(&statements[at + 1]).as_bytes(),
                    Fault::Junk(true, junk) => signature[..32].copy_from_slice(junk),
                    Fault::Junk(false, junk) => signature[32..].copy_from_slice(junk),
                }
                let (key, signature) = (key(*seed).public_key(), Signature::from_bytes(signature));
                Claim { key, statement: &statements[at], signature }
            }).collect();
            let alone: Vec<_> = claims.iter().map(Claim::verify).collect();
            prop_assert_eq!(verify_each(&claims), alone);
        }
    }
}

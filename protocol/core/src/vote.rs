//! Votes, proposals, validators, and commit certificates.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::{
    codec,
    crypto::{self, Claim, CryptoError, Domain, PublicKey, Signature, Statement},
    types::{Hash, Height, Identity, Round},
};

/// The consensus mode of a network. It determines the quorum.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline)]
pub enum ConsensusMode {
    /// More than two thirds of the validators.
    Bft,
    /// All validators.
    FullConsent,
}

impl ConsensusMode {
    /// The quorum: the fewest votes that decide, among `validators` validators.
    pub const fn quorum(self, validators: usize) -> usize {
        match self {
            Self::Bft => validators * 2 / 3 + 1,
            Self::FullConsent => validators,
        }
    }
}

/// How many validators must match before a node takes part after a start. A validator matches if it
/// has proven its last block, and this node has that block, too. This node counts as one of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(inline)]
pub enum Synchronise {
    /// One other validator. None if the network has only one.
    Any,
    /// A quorum.
    #[default]
    Quorum,
    /// All validators.
    All,
}

/// A validator: a node that may vote.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Validator {
    pub identity: Identity,
    pub key: PublicKey,
}

/// The validator set of a height, ordered by identity, and the consensus mode.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ValidatorSet {
    mode: ConsensusMode,
    validators: Vec<Validator>,
}

impl ValidatorSet {
    /// Takes validators in any order. A repeated identity counts once.
    pub fn new(mode: ConsensusMode, mut validators: Vec<Validator>) -> Self {
        validators.sort_by(|a, b| a.identity.cmp(&b.identity));
        validators.dedup_by(|a, b| a.identity == b.identity);
        Self { mode, validators }
    }

    pub fn mode(&self) -> ConsensusMode {
        self.mode
    }

    pub fn quorum(&self) -> usize {
        self.mode.quorum(self.validators.len())
    }

    pub fn as_slice(&self) -> &[Validator] {
        &self.validators
    }

    pub fn get(&self, identity: &Identity) -> Option<&Validator> {
        let at = self.validators.binary_search_by(|voter| voter.identity.cmp(identity)).ok()?;
        self.validators.get(at)
    }

    /// The proposer of a round. Validators take turns: the next height and the next round each move
    /// on by one. `None` only if there are no validators.
    pub fn proposer(&self, height: Height, round: Round) -> Option<&Validator> {
        self.validators.get(self.turn(height, round)?)
    }

    /// The proposer's place in [`Self::as_slice`].
    pub fn turn(&self, height: Height, round: Round) -> Option<usize> {
        let count = u64::try_from(self.validators.len()).ok().filter(|count| *count > 0)?;
        let turn = (height.get() % count + u64::from(round.get()) % count) % count;
        usize::try_from(turn).ok()
    }
}

/// The two voting steps of a round.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "lowercase")]
#[schemars(inline)]
pub enum Phase {
    Prevote,
    Precommit,
}

/// A vote for a block, or for no block (nil), at a height and round.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Vote {
    pub phase: Phase,
    pub height: Height,
    pub round: Round,
    pub block: Option<Hash>,
}

impl Vote {
    /// What the validator signs.
    pub fn statement(&self, network: &Hash) -> Statement<'static> {
        Statement::new(Domain::Vote, network, [codec::encode(self)])
    }
}

/// A proposal of a block. `polka_round` is the round of an earlier polka for this block, if there
/// was one: it lets validators that are locked on another block accept it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Proposal {
    pub height: Height,
    pub round: Round,
    pub polka_round: Option<Round>,
    pub block: Hash,
}

impl Proposal {
    /// What the proposer signs.
    pub fn statement(&self, network: &Hash) -> Statement<'static> {
        Statement::new(Domain::Proposal, network, [codec::encode(self)])
    }
}

/// A vote with its validator and signature, which were not checked yet.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SignedVote {
    pub voter: Identity,
    pub vote: Vote,
    pub signature: Signature,
}

impl SignedVote {
    pub fn verify(
        &self,
        network: &Hash,
        validators: &ValidatorSet,
    ) -> Result<(), CertificateError> {
        verify_one(validators, &self.voter, &self.vote.statement(network), &self.signature)
    }
}

/// A proposal with its proposer and signature, which were not checked yet.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SignedProposal {
    pub proposer: Identity,
    pub proposal: Proposal,
    pub signature: Signature,
}

impl SignedProposal {
    pub fn verify(
        &self,
        network: &Hash,
        validators: &ValidatorSet,
    ) -> Result<(), CertificateError> {
        verify_one(validators, &self.proposer, &self.proposal.statement(network), &self.signature)
    }
}

/// The signature of one validator in a certificate.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CommitSignature {
    pub voter: Identity,
    pub signature: Signature,
}

/// A commit certificate: the precommits of a quorum for a block. It proves the decision to
/// everybody who knows the validators.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Certificate {
    pub height: Height,
    pub round: Round,
    pub block: Hash,
    /// Ordered by the identities of the validators, each once.
    pub signatures: Vec<CommitSignature>,
}

/// Why a vote, proposal or certificate is not valid.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum CertificateError {
    #[error("{0} is not a voter")]
    NotAValidator(Identity),
    #[error("the signature of {voter}: {reason}")]
    Signature { voter: Identity, reason: CryptoError },
    #[error("{voter} stands twice or out of order")]
    OutOfOrder { voter: Identity },
    #[error("{count} precommits where {quorum} decide")]
    NoQuorum { count: usize, quorum: usize },
}

impl Certificate {
    /// Checks the quorum and every signature. A certificate with one bad signature is refused as a
    /// whole, because a correct node never makes one.
    pub fn verify(
        &self,
        network: &Hash,
        validators: &ValidatorSet,
    ) -> Result<(), CertificateError> {
        self.check_quorum(validators)?;
        let digest = self.vote().statement(network);
        self.signatures.iter().try_for_each(|commit| {
            verify_one(validators, &commit.voter, &digest, &commit.signature)
        })
    }

    /// Verifies several certificates, each with its network and validators, with the same results.
    /// The signatures are checked together, which takes less time for those of Ed25519.
    pub fn verify_each(
        certificates: &[(&Self, &Hash, &ValidatorSet)],
    ) -> Vec<Result<(), CertificateError>> {
        let statements: Vec<_> =
            certificates.iter().map(|(one, network, _)| one.vote().statement(network)).collect();
        let mut results: Vec<_> =
            certificates.iter().map(|(one, _, validators)| one.check_quorum(validators)).collect();
        let mut claims = Vec::new();
        let mut owners = Vec::new();
        for (at, (certificate, _, validators)) in
            certificates.iter().enumerate().filter(|(at, _)| results[*at].is_ok())
        {
            for CommitSignature { voter, signature } in &certificate.signatures {
                let Some(Validator { key, .. }) = validators.get(voter) else { continue };
                claims.push(Claim { key: *key, statement: &statements[at], signature: *signature });
                owners.push((at, voter));
            }
        }
        for ((at, voter), verified) in owners.into_iter().zip(crypto::verify_each(&claims)) {
            if let (Err(reason), Ok(())) = (verified, &results[at]) {
                results[at] = Err(CertificateError::Signature { voter: voter.clone(), reason });
            }
        }
        results
    }

    /// Checks that the signers are a quorum of these validators, in order.
    fn check_quorum(&self, validators: &ValidatorSet) -> Result<(), CertificateError> {
        let count = self.signatures.len();
        let quorum = validators.quorum();
        if count < quorum || count == 0 {
            return Err(CertificateError::NoQuorum { count, quorum });
        }
        let mut seen = BTreeSet::new();
        for commit in &self.signatures {
            if validators.get(&commit.voter).is_none() {
                return Err(CertificateError::NotAValidator(commit.voter.clone()));
            }
            if seen.last().is_some_and(|last| *last >= &commit.voter) {
                return Err(CertificateError::OutOfOrder { voter: commit.voter.clone() });
            }
            seen.insert(&commit.voter);
        }
        Ok(())
    }

    /// The vote that every signature in the certificate is for.
    pub fn vote(&self) -> Vote {
        Vote {
            phase: Phase::Precommit,
            height: self.height,
            round: self.round,
            block: Some(self.block),
        }
    }
}

fn verify_one(
    validators: &ValidatorSet,
    voter: &Identity,
    statement: &Statement<'_>,
    signature: &Signature,
) -> Result<(), CertificateError> {
    let known =
        validators.get(voter).ok_or_else(|| CertificateError::NotAValidator(voter.clone()))?;
    known
        .key
        .verify(statement, signature)
        .map_err(|reason| CertificateError::Signature { voter: voter.clone(), reason })
}

/// Equivocation: two signed statements of one validator that exclude each other.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Equivocation {
    Votes { first: SignedVote, second: SignedVote },
    Proposals { first: SignedProposal, second: SignedProposal },
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::crypto::{KeyKind, SecretKey};

    const NETWORK: Hash = Hash::from_bytes([3; 32]);

    fn key(node: u8) -> SecretKey {
        SecretKey::of_kind(
            if node == 0 { KeyKind::Secp256k1 } else { KeyKind::Ed25519 },
            &[node + 1; 32],
        )
        .unwrap()
    }

    fn identity(node: u8) -> Identity {
        format!("node{node}@Org").parse().unwrap()
    }

    fn validators(mode: ConsensusMode) -> ValidatorSet {
        ValidatorSet::new(
            mode,
            (0..4).map(|i| Validator { identity: identity(i), key: key(i).public_key() }).collect(),
        )
    }

    fn certificate(signers: &[u8]) -> Certificate {
        let mut certificate = Certificate {
            height: Height::new(1),
            round: Round::ZERO,
            block: Hash::ZERO,
            signatures: vec![],
        };
        let digest = certificate.vote().statement(&NETWORK);
        certificate.signatures = signers
            .iter()
            .map(|i| CommitSignature { voter: identity(*i), signature: key(*i).sign(&digest) })
            .collect();
        certificate
    }

    #[test]
    fn quorum_for_each_number_of_validators() {
        let bft: Vec<_> = (1..=10).map(|n| ConsensusMode::Bft.quorum(n)).collect();
        assert_eq!(bft, [1, 2, 3, 3, 4, 5, 5, 6, 7, 7]);
        assert_eq!(ConsensusMode::FullConsent.quorum(7), 7);
    }

    #[test]
    fn certificate_needs_a_quorum_of_different_validators() {
        let bft = validators(ConsensusMode::Bft);
        assert_eq!(certificate(&[0, 1, 3]).verify(&NETWORK, &bft), Ok(()));
        let few = certificate(&[0, 1]).verify(&NETWORK, &bft);
        assert_eq!(few, Err(CertificateError::NoQuorum { count: 2, quorum: 3 }));
        let twice = certificate(&[0, 1, 1]).verify(&NETWORK, &bft);
        assert_eq!(twice, Err(CertificateError::OutOfOrder { voter: identity(1) }));
        let stranger = certificate(&[0, 1, 7]).verify(&NETWORK, &bft);
        assert_eq!(stranger, Err(CertificateError::NotAValidator(identity(7))));
        let all = validators(ConsensusMode::FullConsent);
        assert!(certificate(&[0, 1, 3]).verify(&NETWORK, &all).is_err());
        assert_eq!(certificate(&[0, 1, 2, 3]).verify(&NETWORK, &all), Ok(()));
        let mut moved = certificate(&[0, 1, 3]);
        moved.round = Round::new(1);
        assert!(matches!(moved.verify(&NETWORK, &bft), Err(CertificateError::Signature { .. })));
        assert!(
            certificate(&[])
                .verify(&NETWORK, &ValidatorSet::new(ConsensusMode::FullConsent, vec![]))
                .is_err()
        );
    }

    #[test]
    fn certificates_verified_together_have_the_same_results_as_alone() {
        let bft = validators(ConsensusMode::Bft);
        let good = certificate(&[0, 1, 2, 3]);
        let mut all = vec![good.clone(); 8];
        all[1].signatures[3].signature = good.signatures[2].signature;
        all[4].round = Round::new(1);
        all.splice(2..2, [&[1, 2][..], &[1, 2, 2], &[1, 2, 7]].map(certificate));
        let mut asked: Vec<_> = all.iter().map(|one| (one, &NETWORK, &bft)).collect();
        asked.push((&good, &Hash::ZERO, &bft));
        let alone: Vec<_> = asked
            .iter()
            .map(|(one, network, validators)| one.verify(network, validators))
            .collect();
        assert_eq!(alone.iter().filter(|result| result.is_err()).count(), 6);
        assert_eq!(Certificate::verify_each(&asked), alone);
    }

    #[test]
    fn proposer_rotates_and_exists_for_every_height_and_round() {
        let validators = validators(ConsensusMode::Bft);
        let at =
            |h, r| validators.proposer(Height::new(h), Round::new(r)).unwrap().identity.clone();
        assert_eq!(at(1, 0), identity(1));
        assert_eq!(at(1, 1), identity(2));
        assert_eq!(at(4, 0), identity(0));
        let _ = at(u64::MAX, u32::MAX);
    }
}

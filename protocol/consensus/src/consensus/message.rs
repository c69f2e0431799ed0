//! The messages of consensus, and the proof that their signatures were checked.
//!
//! | message | is | consists of | signed by |
//! |---|---|---|---|
//! | `proposal` | the hash of a block for a round; the block is sent separately | | the proposer of the round |
//! | `vote` | a prevote or precommit, for a block or nil | | its validator |
//! | `polka` | the proof that a block has a quorum of prevotes | prevotes | a quorum |
//! | `round` | the reason to enter a round | votes of this round, or precommits of the last | see [`RoundReason`] |
//!
//! Only [`ConsensusMessage::verify`] makes a [`VerifiedMessage`] message, and the core accepts no
//! other. It needs nothing but the id of the network and the validator set of the height, so it can
//! run on other threads. It refuses unknown signers, bad signatures, repeated signers in a
//! certificate, proposals by others than the proposer of the round, and rounds that no network
//! reaches. Checks that depend on the state of the core (its height and round) are made by the
//! core.
//!
//! A certificate with a repeated signer or a bad signature is refused as a whole, because an honest
//! node never makes one. Its size is checked against the number of validators before any signature
//! is.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use thiserror::Error;

use minidlt_core::{
    crypto::{CryptoError, Signature, Statement},
    types::{Hash, Height, Identity, Round},
    vote::{CommitSignature, Phase, SignedProposal, SignedVote, ValidatorSet, Vote},
};

/// Limit: the last round of a height. Without this limit, more than a third of the validators could
/// lie together, and move the others to the largest round number. A million rounds of one second
/// each take eleven days.
pub const LAST_ROUND: Round = Round::new(1_000_000);

/// A consensus message between nodes. In CBOR, it is a map with one entry, from the name of the
/// message to its content.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ConsensusMessage {
    Proposal(SignedProposal),
    Vote(SignedVote),
    Polka(PolkaCertificate),
    Round(RoundCertificate),
}

/// A polka: the prevotes of a quorum for one block.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PolkaCertificate {
    pub height: Height,
    pub round: Round,
    pub block: Hash,
    pub signatures: Vec<CommitSignature>,
}

/// Why a node may enter a round.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum RoundReason {
    /// More than a third of the validators have voted in this round. At least one of them is
    /// honest.
    Skip,
    /// A quorum has precommitted in this round, but not for the same block. So the next round
    /// starts.
    Precommit,
}

/// One vote of a round certificate.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RoundVote {
    pub voter: Identity,
    pub phase: Phase,
    pub block: Option<Hash>,
    pub signature: Signature,
}

/// Votes of one round that prove why a node may enter this round or the next one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RoundCertificate {
    pub height: Height,
    pub round: Round,
    pub reason: RoundReason,
    pub votes: Vec<RoundVote>,
}

/// Why a consensus message is not valid.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum ConsensusMessageError {
    #[error("{0} is not a voter")]
    NotAValidator(Identity),
    #[error("{sender} may not propose at height {height}, round {round}")]
    NotTheProposer { sender: Identity, height: Height, round: Round },
    #[error("the signature of {voter}: {reason}")]
    Signature { voter: Identity, reason: CryptoError },
    #[error("round {0} is beyond {LAST_ROUND}")]
    AbsurdRound(Round),
    #[error(
        "a proposal of round {round} names the polka of round {polka_round}, which is not before it"
    )]
    PolkaNotBefore { round: Round, polka_round: Round },
    #[error("{0} stands twice in a certificate")]
    Twice(Identity),
    #[error("a certificate of {count} votes where {least} to {most} are expected")]
    Count { count: usize, least: usize, most: usize },
    #[error("the prevote of {0} in a certificate of precommits")]
    NotAPrecommit(Identity),
    #[error("a body of {0} transactions, more than a block may hold")]
    BodySize(usize),
    #[error("a body whose transactions do not lead to its header's root")]
    BodyRoot,
}

/// A message whose signatures were checked against the validator set of its height.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VerifiedMessage(ConsensusMessage);

impl VerifiedMessage {
    pub fn get(&self) -> &ConsensusMessage {
        &self.0
    }

    pub fn into_inner(self) -> ConsensusMessage {
        self.0
    }
}

impl ConsensusMessage {
    pub fn height(&self) -> Height {
        match self {
            Self::Proposal(proposal) => proposal.proposal.height,
            Self::Vote(vote) => vote.vote.height,
            Self::Polka(certificate) => certificate.height,
            Self::Round(certificate) => certificate.height,
        }
    }

    pub fn round(&self) -> Round {
        match self {
            Self::Proposal(proposal) => proposal.proposal.round,
            Self::Vote(vote) => vote.vote.round,
            Self::Polka(certificate) => certificate.round,
            Self::Round(certificate) => certificate.round,
        }
    }

    /// Makes all checks that do not need the core. `validators` must be the validator set of the
    /// message's height.
    pub fn verify(
        self,
        network: &Hash,
        validators: &ValidatorSet,
    ) -> Result<VerifiedMessage, ConsensusMessageError> {
        if self.round() > LAST_ROUND {
            return Err(ConsensusMessageError::AbsurdRound(self.round()));
        }
        match &self {
            Self::Proposal(proposal) => verify_proposal(proposal, network, validators)?,
            Self::Vote(vote) => verify_vote(vote, network, validators)?,
            Self::Polka(certificate) => certificate.verify(network, validators)?,
            Self::Round(certificate) => certificate.verify(network, validators)?,
        }
        Ok(VerifiedMessage(self))
    }
}

/// The fewest votes that include one of an honest validator. It is the same with full consent,
/// because skipping rounds is never unsafe.
pub(super) fn honest(validators: usize) -> usize {
    validators / 3 + 1
}

fn verify_proposal(
    signed: &SignedProposal,
    network: &Hash,
    validators: &ValidatorSet,
) -> Result<(), ConsensusMessageError> {
    let height = signed.proposal.height;
    let round = signed.proposal.round;
    if let Some(polka_round) =
        signed.proposal.polka_round.filter(|polka_round| *polka_round >= round)
    {
        return Err(ConsensusMessageError::PolkaNotBefore { round, polka_round });
    }
    match validators.proposer(height, round) {
        Some(proposer) if proposer.identity == signed.proposer => verify_one(
            validators,
            &signed.proposer,
            &signed.proposal.statement(network),
            &signed.signature,
        ),
        _ => Err(ConsensusMessageError::NotTheProposer {
            sender: signed.proposer.clone(),
            height,
            round,
        }),
    }
}

fn verify_vote(
    signed: &SignedVote,
    network: &Hash,
    validators: &ValidatorSet,
) -> Result<(), ConsensusMessageError> {
    verify_one(validators, &signed.voter, &signed.vote.statement(network), &signed.signature)
}

impl PolkaCertificate {
    /// The vote that every signature in the certificate is for.
    pub fn vote(&self) -> Vote {
        Vote {
            phase: Phase::Prevote,
            height: self.height,
            round: self.round,
            block: Some(self.block),
        }
    }

    fn verify(
        &self,
        network: &Hash,
        validators: &ValidatorSet,
    ) -> Result<(), ConsensusMessageError> {
        verify_signers(
            self.signatures.iter().map(|signature| &signature.voter),
            validators,
            validators.quorum(),
        )?;
        let statement = self.vote().statement(network);
        self.signatures
            .iter()
            .try_for_each(|one| verify_one(validators, &one.voter, &statement, &one.signature))
    }
}

impl RoundCertificate {
    /// The votes of this certificate as single signed votes.
    pub fn signed_votes(&self) -> impl Iterator<Item = SignedVote> + '_ {
        self.votes.iter().map(|one| SignedVote {
            voter: one.voter.clone(),
            vote: Vote {
                phase: one.phase,
                height: self.height,
                round: self.round,
                block: one.block,
            },
            signature: one.signature,
        })
    }

    fn verify(
        &self,
        network: &Hash,
        validators: &ValidatorSet,
    ) -> Result<(), ConsensusMessageError> {
        let least = match self.reason {
            RoundReason::Skip => honest(validators.as_slice().len()),
            RoundReason::Precommit => validators.quorum(),
        };
        verify_signers(self.votes.iter().map(|vote| &vote.voter), validators, least)?;
        let prevote = self.votes.iter().find(|vote| vote.phase == Phase::Prevote);
        match (self.reason, prevote) {
            (RoundReason::Precommit, Some(prevote)) => {
                Err(ConsensusMessageError::NotAPrecommit(prevote.voter.clone()))
            }
            _ => self.signed_votes().try_for_each(|vote| verify_vote(&vote, network, validators)),
        }
    }
}

/// Checks that there are at least `least` different signers, all of them validators.
fn verify_signers<'a>(
    signers: impl ExactSizeIterator<Item = &'a Identity>,
    validators: &ValidatorSet,
    least: usize,
) -> Result<(), ConsensusMessageError> {
    let count = signers.len();
    let most = validators.as_slice().len();
    if count < least.max(1) || count > most {
        return Err(ConsensusMessageError::Count { count, least, most });
    }
    let mut seen = BTreeSet::new();
    for signer in signers {
        if validators.get(signer).is_none() {
            return Err(ConsensusMessageError::NotAValidator(signer.clone()));
        }
        if !seen.insert(signer) {
            return Err(ConsensusMessageError::Twice(signer.clone()));
        }
    }
    Ok(())
}

fn verify_one(
    validators: &ValidatorSet,
    voter: &Identity,
    statement: &Statement<'_>,
    signature: &Signature,
) -> Result<(), ConsensusMessageError> {
    let known =
        validators.get(voter).ok_or_else(|| ConsensusMessageError::NotAValidator(voter.clone()))?;
    known
        .key
        .verify(statement, signature)
        .map_err(|reason| ConsensusMessageError::Signature { voter: voter.clone(), reason })
}

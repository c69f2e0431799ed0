//! Evidence of equivocation: two signed statements of one validator that exclude each other.
//!
//! A correct validator signs one proposal in a round, and one vote in each phase of a round, also
//! after a crash. Two different ones prove, to anybody who knows its key, that it is Byzantine,
//! runs twice or lost its vote log. Whether it was the proposer of the round does not matter: it
//! may not sign two proposals in any case.
//!
//! | check | when |
//! |---|---|
//! | [`Evidence::accuse`]: same subject, different, in order | when the transaction is parsed |
//! | [`UnverifiedEvidence::voter_key`]: the accused is a validator | together with the author's standing, also in every block |
//! | [`UnverifiedEvidence::verify`]: both signatures | together with the author's signature, once on each node |
//! | [`UnverifiedEvidence::may_be_recorded`] | on execution. If it fails, the transaction is committed as failed |
//!
//! The last check is not a rule of blocks. Its result changes with every block, so a proposer that
//! learns of other evidence late would propose blocks that nobody accepts.
//!
//! The state lists what was [`EvidenceRecord`] of a validator under a key such as
//! `evidence/node3@Org04`. There is no automatic penalty: the members decide what follows.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::detail::coded;
use crate::registry::Registry;
use minidlt_core::{
    codec::{self, CodecError},
    crypto::{CryptoError, PublicKey, Signature, Statement},
    limits::MAX_EVIDENCE_PER_VALIDATOR,
    types::{Hash, Height, Identity, Round},
    vote::{Equivocation, Phase, SignedProposal, SignedVote},
};

/// Two statements that exclude each other. The lesser one is first, so that each pair has one
/// encoding.
///
/// Votes are compared by block: nil is less than any block, and blocks are ordered by hash.
/// Proposals are compared by polka round first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Evidence {
    Votes { first: SignedVote, second: SignedVote },
    Proposals { first: SignedProposal, second: SignedProposal },
}

/// The kind of statement that was signed twice.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "lowercase")]
#[schemars(inline)]
pub enum Kind {
    Prevote,
    Precommit,
    Proposal,
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Prevote => "prevote",
            Self::Precommit => "precommit",
            Self::Proposal => "proposal",
        })
    }
}

/// What a statement is about. A correct validator signs only one statement about each subject.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Subject {
    pub voter: Identity,
    pub height: Height,
    pub round: Round,
    pub kind: Kind,
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { voter, height, round, kind } = self;
        write!(f, "the {kind} of {voter} at height {height}, round {round}")
    }
}

/// Why two statements are no evidence.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum EvidenceError {
    #[error(
        "{first} and {second} do not exclude each other: evidence is two statements about one thing"
    )]
    Apart { first: Subject, second: Subject },
    #[error("{0} stands there twice: evidence is two statements that differ")]
    Same(Subject),
    #[error(
        "the two statements stand in the wrong order: the lesser goes first, nil before any block"
    )]
    OutOfOrder,
    #[error("{0} is not a voter of that height")]
    NotAValidator(Identity),
    #[error("who voted at height {0} is not remembered any more")]
    TooOld(Height),
    #[error("the signature of the {which} statement does not hold: {reason}")]
    Signature { which: &'static str, reason: CryptoError },
}

/// Well-formed evidence. Its signatures are not verified yet.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnverifiedEvidence {
    pub subject: Subject,
    /// The signed statements with their signatures, in the order of the evidence.
    statements: [(Statement<'static>, Signature); 2],
}

impl Evidence {
    /// Puts the two statements in order.
    pub fn ordered(self) -> Self {
        match self {
            Self::Votes { first, second } if first.vote > second.vote => {
                Self::Votes { first: second, second: first }
            }
            Self::Proposals { first, second } if first.proposal > second.proposal => {
                Self::Proposals { first: second, second: first }
            }
            ordered => ordered,
        }
    }

    /// Makes all checks that need only the network's id.
    pub fn accuse(&self, network: &Hash) -> Result<UnverifiedEvidence, EvidenceError> {
        match self {
            Self::Votes { first, second } => accuse(
                [of_vote(first), of_vote(second)],
                [&first.vote, &second.vote],
                [first, second].map(|signed| (signed.vote.statement(network), signed.signature)),
            ),
            Self::Proposals { first, second } => accuse(
                [of_proposal(first), of_proposal(second)],
                [&first.proposal, &second.proposal],
                [first, second]
                    .map(|signed| (signed.proposal.statement(network), signed.signature)),
            ),
        }
    }
}

impl From<Equivocation> for Evidence {
    fn from(lie: Equivocation) -> Self {
        let evidence = match lie {
            Equivocation::Votes { first, second } => Self::Votes { first, second },
            Equivocation::Proposals { first, second } => Self::Proposals { first, second },
        };
        evidence.ordered()
    }
}

fn of_vote(SignedVote { voter, vote, .. }: &SignedVote) -> Subject {
    let kind = match vote.phase {
        Phase::Prevote => Kind::Prevote,
        Phase::Precommit => Kind::Precommit,
    };
    Subject { voter: voter.clone(), height: vote.height, round: vote.round, kind }
}

fn of_proposal(SignedProposal { proposer, proposal, .. }: &SignedProposal) -> Subject {
    Subject {
        voter: proposer.clone(),
        height: proposal.height,
        round: proposal.round,
        kind: Kind::Proposal,
    }
}

fn accuse<T: Ord>(
    [subject, other]: [Subject; 2],
    [first, second]: [&T; 2],
    statements: [(Statement<'static>, Signature); 2],
) -> Result<UnverifiedEvidence, EvidenceError> {
    if subject != other {
        return Err(EvidenceError::Apart { first: subject, second: other });
    }
    if first == second {
        return Err(EvidenceError::Same(subject));
    }
    if first > second {
        return Err(EvidenceError::OutOfOrder);
    }
    Ok(UnverifiedEvidence { subject, statements })
}

impl UnverifiedEvidence {
    /// The key of the accused. Fails if it was not a validator at the height in question.
    pub fn voter_key(&self, registry: &Registry) -> Result<PublicKey, EvidenceError> {
        let voter = &self.subject.voter;
        let validators = registry.validator_epochs.remembered_at(self.subject.height);
        let validators = validators.ok_or(EvidenceError::TooOld(self.subject.height))?;
        validators
            .get(voter)
            .map(|voter| voter.key)
            .ok_or_else(|| EvidenceError::NotAValidator(voter.clone()))
    }

    /// Verifies both signatures.
    pub fn verify(&self, registry: &Registry) -> Result<(), EvidenceError> {
        let key = self.voter_key(registry)?;
        self.statements.iter().zip(["first", "second"]).try_for_each(
            |((statement, signature), which)| {
                key.verify(statement, signature)
                    .map_err(|reason| EvidenceError::Signature { which, reason })
            },
        )
    }

    /// Checks whether a block of height `block` records it. `known` is what the state has about
    /// this validator.
    pub fn may_be_recorded(
        &self,
        known: &[EvidenceRecord],
        block: Height,
    ) -> Result<(), EvidenceRejected> {
        let Subject { voter, height, round, kind } = &self.subject;
        if *height > block {
            return Err(EvidenceRejected::Ahead { height: *height, block });
        }
        let same =
            |one: &&EvidenceRecord| (one.height, one.round, one.kind) == (*height, *round, *kind);
        if let Some(known) = known.iter().find(same) {
            return Err(EvidenceRejected::Known { by: known.transaction });
        }
        if known.len() >= MAX_EVIDENCE_PER_VALIDATOR {
            return Err(EvidenceRejected::Enough(voter.clone()));
        }
        Ok(())
    }

    /// The entry for the state. `transaction` is the one that contains the evidence.
    pub fn entry(&self, transaction: Hash) -> EvidenceRecord {
        let Subject { height, round, kind, .. } = self.subject;
        EvidenceRecord { height, round, kind, transaction }
    }
}

/// Why valid evidence is not recorded. The messages are part of results, which blocks certify: do
/// not change them.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum EvidenceRejected {
    Ahead { height: Height, block: Height },
    Known { by: Hash },
    Enough(Identity),
}

coded! { EvidenceRejected:
    Ahead { height, block } => "evidence-ahead",
        "it is about height {height}, and this block's is {block}: who votes there is not known \
         yet";
    Known { by } => "evidence-known", "transaction {by} has recorded it";
    Enough(validator) => "evidence-limit",
        "{limit} are recorded of {validator}, and more are not kept", limit = MAX_EVIDENCE_PER_VALIDATOR;
}

/// An entry of the state about one piece of evidence.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EvidenceRecord {
    pub height: Height,
    pub round: Round,
    pub kind: Kind,
    /// The transaction that contains the evidence.
    pub transaction: Hash,
}

/// An upper bound for [`MAX_EVIDENCE_PER_VALIDATOR`] encoded entries.
const MAX_ENTRY_BYTES: usize = 64 << 10;

/// The key under which the state lists the evidence against a validator, the oldest first.
pub fn state_key(voter: &Identity) -> Vec<u8> {
    format!("evidence/{voter}").into_bytes()
}

/// Decodes the value under [`state_key`].
pub fn decode(value: &[u8]) -> Result<Vec<EvidenceRecord>, CodecError> {
    codec::decode_canonical(value, MAX_ENTRY_BYTES)
}

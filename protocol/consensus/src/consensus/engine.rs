//! Adapts the protocol's types to the traits of the consensus library.
//!
//! There are no decisions here. The library is generic over a `Context`. In ours, the address of a
//! validator is its identity, the value is the hash of a block, and each validator has a voting
//! power of 1. There are no vote extensions.

use std::{fmt, sync::Arc};

use arc_malachitebft_core_consensus as library;
use arc_malachitebft_core_types as library_types;

pub(super) use library::{
    Effect, Error as EngineError, Input as EngineInput, LivenessMsg, LocallyProposedValue, Params,
    ProposedValue, Resumable, SignedConsensusMsg, State, process,
};
pub(super) use library_types::{
    CommitCertificate as EngineCommit, NilOrVal, PolkaCertificate as EnginePolka,
    Round as EngineRound, RoundCertificate as EngineRoundCertificate, SignedMessage,
    ThresholdParam, ThresholdParams, Timeout, TimeoutKind, Validity, ValueOrigin, ValuePayload,
    VoteExtensionPolicy,
};
pub(super) use library_types::{PolkaSignature, RoundCertificateType, RoundSignature, VoteType};

use super::api::{PROPOSALS_PER_ROUND, ROUNDS_AHEAD};
use minidlt_core::{
    crypto::{CryptoError, PublicKey, Signature},
    types::{Hash, Height, Identity, Round},
    vote::{ConsensusMode, Validator, ValidatorSet},
};

// Admission and the library must have the same limits. Otherwise, the library silently drops what
// admission accepted.
const _: () = assert!(ROUNDS_AHEAD == library::MAX_FUTURE_ROUND_LOOKAHEAD);
const _: () = assert!(PROPOSALS_PER_ROUND == library::full_proposal::MAX_PROPOSALS_PER_ROUND);

/// Wraps a type of the protocol. The library's traits can only be implemented for types of this
/// crate.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Adapter<T>(pub T);

impl<T: fmt::Display> fmt::Display for Adapter<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The library's `Context`.
#[derive(Debug, Clone)]
pub(super) struct Engine;

/// A vote that includes its validator, as the library needs it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct EngineVote {
    pub kind: VoteType,
    pub height: Adapter<Height>,
    pub round: EngineRound,
    pub value: NilOrVal<Adapter<Hash>>,
    pub voter: Adapter<Identity>,
}

/// A proposal that includes its proposer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct EngineProposal {
    pub height: Adapter<Height>,
    pub round: EngineRound,
    pub polka_round: EngineRound,
    pub block: Adapter<Hash>,
    pub proposer: Adapter<Identity>,
}

/// The validator set of a height. It is never empty.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct EngineValidatorSet {
    validators: Arc<ValidatorSet>,
    /// The members of `validators` in their order, in the form that the library needs.
    known: Arc<[EngineValidator]>,
    first: EngineValidator,
}

/// A validator, as the library needs it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct EngineValidator {
    pub identity: Adapter<Identity>,
    key: PublicKey,
}

impl EngineValidatorSet {
    pub fn new(validators: ValidatorSet) -> Option<Self> {
        let known = |voter: &Validator| EngineValidator {
            identity: Adapter(voter.identity.clone()),
            key: voter.key,
        };
        let known: Arc<[EngineValidator]> = validators.as_slice().iter().map(known).collect();
        Some(Self { validators: Arc::new(validators), first: known.first()?.clone(), known })
    }

    pub fn validators(&self) -> &ValidatorSet {
        &self.validators
    }

    /// Always returns a proposer: unverified input must not be able to reach a round that has none.
    pub fn proposer(&self, height: Height, round: EngineRound) -> &Identity {
        &self.turn(height, round).identity.0
    }

    fn turn(&self, height: Height, round: EngineRound) -> &EngineValidator {
        let round = Round::new(round.as_u32().unwrap_or(0));
        self.validators.turn(height, round).and_then(|at| self.known.get(at)).unwrap_or(&self.first)
    }

    fn find(&self, identity: &Identity) -> Option<&EngineValidator> {
        let at = self.known.binary_search_by(|voter| voter.identity.0.cmp(identity)).ok()?;
        self.known.get(at)
    }
}

/// The thresholds of the library. They must give the same quorum as [`ValidatorSet::quorum`].
///
/// Full consent is "more than 999,999 of 1,000,000". For fewer than a million validators, this
/// means all of them, whatever their number is.
pub(super) fn thresholds(mode: ConsensusMode) -> ThresholdParams {
    let quorum = match mode {
        ConsensusMode::Bft => ThresholdParam::TWO_F_PLUS_ONE,
        ConsensusMode::FullConsent => ThresholdParam::new(999_999, 1_000_000),
    };
    ThresholdParams { quorum, honest: ThresholdParam::F_PLUS_ONE }
}

impl library_types::Context for Engine {
    type Address = Adapter<Identity>;
    type Height = Adapter<Height>;
    type ProposalPart = NoPart;
    type Proposal = EngineProposal;
    type Validator = EngineValidator;
    type ValidatorSet = EngineValidatorSet;
    type Timeouts = library_types::LinearTimeouts;
    type Value = Adapter<Hash>;
    type Vote = EngineVote;
    type Extension = ();
    type SigningScheme = Ecdsa;

    fn select_proposer<'a>(
        &self,
        validators: &'a EngineValidatorSet,
        height: Adapter<Height>,
        round: EngineRound,
    ) -> &'a EngineValidator {
        validators.turn(height.0, round)
    }

    fn new_proposal(
        &self,
        height: Adapter<Height>,
        round: EngineRound,
        block: Adapter<Hash>,
        polka_round: EngineRound,
        proposer: Adapter<Identity>,
    ) -> EngineProposal {
        EngineProposal { height, round, polka_round, block, proposer }
    }

    fn new_prevote(
        &self,
        height: Adapter<Height>,
        round: EngineRound,
        value: NilOrVal<Adapter<Hash>>,
        voter: Adapter<Identity>,
    ) -> EngineVote {
        EngineVote { kind: VoteType::Prevote, height, round, value, voter }
    }

    fn new_precommit(
        &self,
        height: Adapter<Height>,
        round: EngineRound,
        value: NilOrVal<Adapter<Hash>>,
        voter: Adapter<Identity>,
    ) -> EngineVote {
        EngineVote { kind: VoteType::Precommit, height, round, value, voter }
    }
}

impl library_types::Height for Adapter<Height> {
    const ZERO: Self = Self(Height::GENESIS);
    const INITIAL: Self = Self(Height::new(1));

    fn increment_by(&self, n: u64) -> Self {
        Self(Height::new(self.0.get().saturating_add(n)))
    }

    fn decrement_by(&self, n: u64) -> Option<Self> {
        self.0.get().checked_sub(n).map(Height::new).map(Self)
    }

    fn as_u64(&self) -> u64 {
        self.0.get()
    }
}

impl library_types::Address for Adapter<Identity> {}

impl library_types::Value for Adapter<Hash> {
    type Id = Self;

    fn id(&self) -> Self {
        *self
    }
}

impl library_types::Validator<Engine> for EngineValidator {
    fn address(&self) -> &Adapter<Identity> {
        &self.identity
    }

    fn public_key(&self) -> &PublicKey {
        &self.key
    }

    fn voting_power(&self) -> u64 {
        1
    }
}

impl library_types::ValidatorSet<Engine> for EngineValidatorSet {
    fn count(&self) -> usize {
        self.validators.as_slice().len()
    }

    fn total_voting_power(&self) -> u64 {
        self.validators.as_slice().len() as u64
    }

    fn get_by_address(&self, address: &Adapter<Identity>) -> Option<&EngineValidator> {
        self.find(&address.0)
    }

    fn get_by_index(&self, index: usize) -> Option<&EngineValidator> {
        self.known.get(index)
    }
}

impl library_types::Vote<Engine> for EngineVote {
    fn height(&self) -> Adapter<Height> {
        self.height
    }

    fn round(&self) -> EngineRound {
        self.round
    }

    fn value(&self) -> &NilOrVal<Adapter<Hash>> {
        &self.value
    }

    fn take_value(self) -> NilOrVal<Adapter<Hash>> {
        self.value
    }

    fn vote_type(&self) -> VoteType {
        self.kind
    }

    fn validator_address(&self) -> &Adapter<Identity> {
        &self.voter
    }

    fn extension(&self) -> Option<&SignedMessage<Engine, ()>> {
        None
    }

    fn take_extension(&mut self) -> Option<SignedMessage<Engine, ()>> {
        None
    }

    fn extend(self, _: SignedMessage<Engine, ()>) -> Self {
        self
    }
}

impl library_types::Proposal<Engine> for EngineProposal {
    fn height(&self) -> Adapter<Height> {
        self.height
    }

    fn round(&self) -> EngineRound {
        self.round
    }

    fn value(&self) -> &Adapter<Hash> {
        &self.block
    }

    fn take_value(self) -> Adapter<Hash> {
        self.block
    }

    fn pol_round(&self) -> EngineRound {
        self.polka_round
    }

    fn validator_address(&self) -> &Adapter<Identity> {
        &self.proposer
    }
}

/// The library's type for parts of a proposal. It is not used, because block bodies do not pass
/// through the library.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct NoPart;

impl library_types::ProposalPart<Engine> for NoPart {
    fn is_first(&self) -> bool {
        true
    }

    fn is_last(&self) -> bool {
        true
    }
}

/// The signature scheme, as the library needs it. The library only passes signatures on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Ecdsa;

impl library_types::SigningScheme for Ecdsa {
    type DecodingError = CryptoError;
    type Signature = Signature;
    type PublicKey = PublicKey;
    /// The library never gets a private key.
    type PrivateKey = ();

    fn decode_signature(bytes: &[u8]) -> Result<Signature, CryptoError> {
        bytes.try_into().map(Signature::from_bytes).map_err(|_| CryptoError::SignatureEncoding)
    }

    fn encode_signature(signature: &Signature) -> Vec<u8> {
        signature.as_bytes().to_vec()
    }

    fn decode_public_key(bytes: &[u8]) -> Result<PublicKey, CryptoError> {
        bytes.try_into().map_err(|_| CryptoError::PublicKey).and_then(PublicKey::from_bytes)
    }

    fn encode_public_key(key: &PublicKey) -> Vec<u8> {
        key.to_bytes().to_vec()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::consensus::api::MAX_SUPPORTED_VALIDATORS;
    use minidlt_core::crypto::SecretKey;

    #[test]
    fn quorum_of_library_equals_that_of_certificates() {
        for mode in [ConsensusMode::Bft, ConsensusMode::FullConsent] {
            let ThresholdParams { quorum, honest } = thresholds(mode);
            for validators in 1..=MAX_SUPPORTED_VALIDATORS {
                let least = mode.quorum(validators) as u64;
                let total = validators as u64;
                assert!(
                    quorum.is_met(least, total) && !quorum.is_met(least - 1, total),
                    "{mode:?}, {validators}"
                );
                let least = super::super::message::honest(validators) as u64;
                assert!(
                    honest.is_met(least, total) && !honest.is_met(least - 1, total),
                    "{mode:?}, {validators}"
                );
                assert!(
                    least <= mode.quorum(validators) as u64,
                    "{mode:?}, {validators}: a quorum has an honest voter"
                );
            }
        }
    }

    #[test]
    fn proposer_exists_for_every_round_also_nil() {
        for count in [1, 4] {
            let key = |n: u8| SecretKey::from_bytes(&[n + 1; 32]).unwrap().public_key();
            let voter = |n: u8| Validator {
                identity: format!("node{n}@Org").parse().unwrap(),
                key: key(n),
            };
            let validators = ValidatorSet::new(ConsensusMode::Bft, (0..count).map(voter).collect());
            let validator_set = EngineValidatorSet::new(validators).unwrap();
            for height in [0, 1, 4, u64::MAX].map(Height::new) {
                let proposer = |round| validator_set.proposer(height, round).clone();
                assert_eq!(proposer(EngineRound::Nil), proposer(EngineRound::new(0)));
                assert!(
                    validator_set.validators().get(&proposer(EngineRound::new(u32::MAX))).is_some()
                );
            }
        }
    }
}

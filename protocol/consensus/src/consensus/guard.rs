//! Prevents equivocation. A node may sign only one vote for each height, round and phase, and only
//! one proposal for each height and round. The same one may be signed again. A different one is
//! refused, and so is everything below the first height of the guard.
//!
//! The guard protects the key even if the consensus code is wrong, so it does not depend on that
//! code. A node has two guards:
//!
//! - The signer, which holds the key, restores its guard from everything that this node is known to
//!   have signed: the vote log, and the signer's own store of guard entries.
//! - The core has another one. It also learns from own votes that come back from other nodes. So a
//!   node that lost its vote log abstains, and does not contradict itself.
//!
//! Memory: one entry for each vote and each proposal since the first height.

use std::collections::BTreeMap;

use thiserror::Error;

use minidlt_core::{
    types::{Hash, Height, Round},
    vote::{Phase, Proposal, Vote},
};

/// Why a signature is refused.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum GuardError {
    #[error("a different {phase:?} was given at height {height}, round {round}")]
    OtherVote { phase: Phase, height: Height, round: Round },
    #[error("a different proposal was made at height {height}, round {round}")]
    OtherProposal { height: Height, round: Round },
    #[error("height {height} is below {first}, the first this guard remembers")]
    Past { height: Height, first: Height },
}

/// The votes and proposals that a node has signed.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct VoteGuard {
    first: Height,
    votes: BTreeMap<(Height, Round, Phase), Option<Hash>>,
    proposals: BTreeMap<(Height, Round), (Option<Round>, Hash)>,
}

impl VoteGuard {
    /// Creates an empty guard that refuses heights below `first`.
    pub fn new(first: Height) -> Self {
        Self { first, ..Self::default() }
    }

    /// Allows and records this vote, or refuses it.
    pub fn vote(&mut self, vote: &Vote) -> Result<(), GuardError> {
        self.check_height(vote.height)?;
        let said = *self.votes.entry((vote.height, vote.round, vote.phase)).or_insert(vote.block);
        if said == vote.block {
            return Ok(());
        }
        Err(GuardError::OtherVote { phase: vote.phase, height: vote.height, round: vote.round })
    }

    /// Allows and records this proposal, or refuses it.
    pub fn proposal(&mut self, proposal: &Proposal) -> Result<(), GuardError> {
        self.check_height(proposal.height)?;
        let asked = (proposal.polka_round, proposal.block);
        let said = *self.proposals.entry((proposal.height, proposal.round)).or_insert(asked);
        if said == asked {
            return Ok(());
        }
        Err(GuardError::OtherProposal { height: proposal.height, round: proposal.round })
    }

    /// Forgets the entries below `first`, and refuses these heights from now on.
    pub fn advance(&mut self, first: Height) {
        self.first = self.first.max(first);
        self.votes = self.votes.split_off(&(self.first, Round::ZERO, Phase::Prevote));
        self.proposals = self.proposals.split_off(&(self.first, Round::ZERO));
    }

    fn check_height(&self, height: Height) -> Result<(), GuardError> {
        if height < self.first {
            Err(GuardError::Past { height, first: self.first })
        } else {
            Ok(())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn vote(height: u64, round: u32, phase: Phase, block: Option<u8>) -> Vote {
        let block = block.map(|b| Hash::from_bytes([b; 32]));
        Vote { phase, height: Height::new(height), round: Round::new(round), block }
    }

    #[test]
    fn guard_allows_the_same_vote_again_but_no_other() {
        let mut guard = VoteGuard::default();
        for _ in 0..2 {
            assert_eq!(guard.vote(&vote(1, 0, Phase::Prevote, Some(1))), Ok(()));
        }
        for other in [Some(2), None] {
            assert!(guard.vote(&vote(1, 0, Phase::Prevote, other)).is_err());
        }
        assert_eq!(
            guard.vote(&vote(1, 0, Phase::Prevote, Some(1))),
            Ok(()),
            "a refusal changes nothing"
        );
        assert_eq!(guard.vote(&vote(1, 0, Phase::Precommit, None)), Ok(()));
        assert_eq!(guard.vote(&vote(1, 1, Phase::Prevote, None)), Ok(()));
        assert_eq!(guard.vote(&vote(2, 0, Phase::Prevote, None)), Ok(()));
    }

    #[test]
    fn guard_refuses_proposal_with_another_polka_round() {
        let mut guard = VoteGuard::default();
        let first = Proposal {
            height: Height::new(1),
            round: Round::new(2),
            polka_round: None,
            block: Hash::ZERO,
        };
        assert_eq!(guard.proposal(&first), Ok(()));
        assert_eq!(guard.proposal(&first), Ok(()));
        assert!(guard.proposal(&Proposal { polka_round: Some(Round::ZERO), ..first }).is_err());
    }

    #[test]
    fn guard_refuses_heights_that_it_has_forgotten() {
        let mut guard = VoteGuard::default();
        assert_eq!(guard.vote(&vote(4, 0, Phase::Precommit, Some(1))), Ok(()));
        assert_eq!(guard.vote(&vote(5, 0, Phase::Prevote, Some(1))), Ok(()));
        guard.advance(Height::new(5));
        assert!(matches!(
            guard.vote(&vote(4, 0, Phase::Precommit, Some(1))),
            Err(GuardError::Past { .. })
        ));
        assert!(guard.vote(&vote(5, 0, Phase::Prevote, None)).is_err());
        guard.advance(Height::new(1));
        assert!(
            guard.vote(&vote(4, 0, Phase::Precommit, Some(1))).is_err(),
            "a guard never goes back"
        );
    }
}

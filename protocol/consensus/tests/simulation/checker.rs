//! Checks what must hold in every run. It sees only what honest nodes send and commit, and does not
//! use the core.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_consensus::consensus::{ConsensusMessage, Status};
use minidlt_core::{
    crypto::{Signature, Statement},
    types::{Hash, Height, Identity, Round},
    vote::{Certificate, CommitSignature, ConsensusMode, Phase, ValidatorSet, Vote},
};

use super::{
    validators::{Change, Members, members_at, validators},
    world::Block,
};

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Violation {
    Fork {
        height: Height,
        blocks: [Hash; 2],
    },
    InvalidBlock {
        height: Height,
        block: Hash,
    },
    BadCertificate {
        height: Height,
        node: usize,
    },
    WrongPlace {
        height: Height,
        node: usize,
    },
    MissingBody {
        height: Height,
        node: usize,
    },
    /// A node used another validator set for a height than its chain determines.
    OtherVoters {
        height: Height,
        node: usize,
    },
    /// A node sent a vote or proposal for a height in which it is not a validator, or signed it
    /// with a wrong key.
    NotAValidator {
        height: Height,
        node: usize,
    },
    DoubleVote {
        node: usize,
        height: Height,
        round: Round,
        phase: Phase,
    },
    DoubleProposal {
        node: usize,
        height: Height,
        round: Round,
    },
    Unsigned {
        node: usize,
    },
    Stuck {
        heights: Vec<u64>,
    },
    DecidedWithout {
        node: usize,
        at: u64,
    },
    Fault {
        node: usize,
        fault: String,
    },
    Replay {
        node: usize,
        lived: Box<Status>,
        replayed: Box<Status>,
    },
}

pub struct Checker {
    network: Hash,
    mode: ConsensusMode,
    first: Members,
    /// The changes of validators in each decided block.
    changes: Vec<Vec<Change>>,
    validators: BTreeMap<Height, ValidatorSet>,
    decided: BTreeMap<Height, Hash>,
    votes: BTreeMap<(usize, Height, Round, Phase), Option<Hash>>,
    proposals: BTreeMap<(usize, Height, Round), (Option<Round>, Hash)>,
    /// Signatures that were checked already, because most certificates come several times.
    signed: BTreeSet<(Identity, Hash, [u8; 64])>,
    pub violations: Vec<Violation>,
}

impl Checker {
    pub fn new(network: Hash, mode: ConsensusMode, first: Members) -> Self {
        let (decided, votes, proposals, signed, validators, changes) = Default::default();
        let violations = Vec::new();
        Self {
            network,
            mode,
            first,
            changes,
            validators,
            decided,
            votes,
            proposals,
            signed,
            violations,
        }
    }

    /// The validator set of a height, computed from the decided blocks.
    fn validators(&mut self, height: Height) -> Option<&ValidatorSet> {
        if !self.validators.contains_key(&height) {
            let members = members_at(&self.first, &self.changes, height)?;
            self.validators.insert(height, validators(self.mode, &members));
        }
        self.validators.get(&height)
    }

    /// Checks a vote or proposal that an honest node signed for this height.
    fn speaks(
        &mut self,
        node: usize,
        height: Height,
        statement: &Statement<'_>,
        signature: &Signature,
    ) {
        let me = super::world::identity(node);
        let voter = self.validators(height).and_then(|validators| validators.get(&me).cloned());
        if voter.is_none_or(|voter| voter.key.verify(statement, signature).is_err()) {
            self.violations.push(Violation::NotAValidator { height, node });
        }
    }

    /// Checks a message that an honest node sends.
    pub fn sent(&mut self, node: usize, message: &ConsensusMessage) {
        match message {
            // Nodes may also pass on proposals of others.
            ConsensusMessage::Proposal(signed)
                if signed.proposer == super::world::identity(node) =>
            {
                let height = signed.proposal.height;
                let round = signed.proposal.round;
                let said = (signed.proposal.polka_round, signed.proposal.block);
                if !self.proposals.contains_key(&(node, height, round)) {
                    self.speaks(
                        node,
                        height,
                        &signed.proposal.statement(&self.network),
                        &signed.signature,
                    );
                }
                if *self.proposals.entry((node, height, round)).or_insert(said) != said {
                    self.violations.push(Violation::DoubleProposal { node, height, round });
                }
            }
            ConsensusMessage::Vote(signed) if signed.voter == super::world::identity(node) => {
                let vote = &signed.vote;
                let height = vote.height;
                let round = vote.round;
                let phase = vote.phase;
                if !self.votes.contains_key(&(node, height, round, phase)) {
                    self.speaks(node, height, &vote.statement(&self.network), &signed.signature);
                }
                if *self.votes.entry((node, height, round, phase)).or_insert(vote.block)
                    != vote.block
                {
                    self.violations.push(Violation::DoubleVote { node, height, round, phase });
                }
            }
            _ => {}
        }
    }

    /// Checks a certificate. Computes the quorum here again, from the signatures alone.
    fn proves(&mut self, certificate: &Certificate) -> bool {
        let Certificate { height, round, block, signatures } = certificate;
        let Some(validators) = self.validators(*height).cloned() else { return false };
        let all = validators.as_slice();
        let signers: BTreeSet<_> = signatures.iter().map(|one| &one.voter).collect();
        let enough = match validators.mode() {
            ConsensusMode::Bft => 3 * signers.len() > 2 * all.len(),
            ConsensusMode::FullConsent => signers.len() == all.len(),
        };
        let vote =
            Vote { phase: Phase::Precommit, height: *height, round: *round, block: Some(*block) };
        let statement = vote.statement(&self.network);
        let mut signed = |one: &CommitSignature| {
            let known = (one.voter.clone(), statement.digest(), *one.signature.as_bytes());
            if self.signed.contains(&known) {
                return true;
            }
            let voter = all.iter().find(|voter| voter.identity == one.voter);
            let holds =
                voter.is_some_and(|voter| voter.key.verify(&statement, &one.signature).is_ok());
            if holds {
                self.signed.insert(known);
            }
            holds
        };
        enough && signers.len() == signatures.len() && signatures.iter().all(&mut signed)
    }

    /// Checks a block that an honest node adds to its chain. `previous` is the last block of that
    /// chain.
    pub fn committed(
        &mut self,
        node: usize,
        previous: Hash,
        block: &Block,
        certificate: &Certificate,
        by: &ValidatorSet,
    ) {
        let height = certificate.height;
        let hash = certificate.block;
        // Two validator sets can decide the same height only if two nodes use different ones.
        if self.validators(height) != Some(by) {
            self.violations.push(Violation::OtherVoters { height, node });
        }
        if !self.proves(certificate) {
            self.violations.push(Violation::BadCertificate { height, node });
        }
        if block.hash() != hash || block.height != height || block.previous != previous {
            self.violations.push(Violation::WrongPlace { height, node });
        }
        if !block.good {
            self.violations.push(Violation::InvalidBlock { height, block: hash });
        }
        if !self.decided.contains_key(&height) {
            self.changes.push(block.changes.clone());
        }
        let first = *self.decided.entry(height).or_insert(hash);
        if first != hash {
            self.violations.push(Violation::Fork { height, blocks: [first, hash] });
        }
    }

    pub fn heights(&self) -> usize {
        self.decided.len()
    }
}

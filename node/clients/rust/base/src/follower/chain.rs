//! The checks of a follower. No I/O.

use std::collections::VecDeque;

use minidlt_protocol::{
    block::CertifiedBlock,
    genesis::{Genesis, Lineage},
    membership::{MembershipProof, MembershipProofError},
    merkle,
    registry::VALIDATOR_UPDATE_DELAY,
    state::{ExecutionResult, ResultLeaf},
    transaction::{Body, Operation, id_of, open},
    types::{Hash, Height},
    validator_history::ValidatorHistory,
};
use serde::{Deserialize, Serialize};

use super::{Flaw, FollowError, Step};

/// A block of a chain, after which a follower can resume.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Position {
    /// The id of the network when the block was made.
    pub network: Hash,
    pub height: Height,
    pub hash: Hash,
}

impl Position {
    /// Before the first block.
    pub fn start(lineage: &Lineage) -> Self {
        let network = lineage.network_at(Height::GENESIS);
        Self { network, height: Height::GENESIS, hash: network }
    }

    /// Whether this chain can have the block: it is of that network, and no recovery has left it
    /// out.
    pub fn fits(&self, lineage: &Lineage) -> bool {
        lineage.network_at(self.height) == self.network
            && !lineage.is_abandoned(self.height, &self.hash)
    }
}

/// A block that is on the chain, with the results that it had.
#[derive(Debug)]
pub struct CheckedBlock {
    pub position: Position,
    pub certified: CertifiedBlock,
    /// The id and the body of each transaction.
    pub transactions: Vec<(Hash, Body)>,
    /// One for each transaction.
    pub results: Vec<ExecutionResult>,
}

impl CheckedBlock {
    fn results_root(&self) -> Hash {
        let count = self.results.len() as u64;
        let leaf = |(((id, _), outcome), position): ((&(Hash, Body), &ExecutionResult), u64)| {
            ResultLeaf { transaction: *id, position, count, outcome: outcome.clone() }.hash()
        };
        merkle::root(
            &self.transactions.iter().zip(&self.results).zip(0..).map(leaf).collect::<Vec<_>>(),
        )
    }

    fn operations(&self) -> impl Iterator<Item = &Operation> {
        self.transactions.iter().map(|(_, body)| &body.operation)
    }
}

pub struct Chain {
    lineage: Lineage,
    /// The last block that is wholly checked.
    position: Position,
    /// The block after it, whose results are not certified yet.
    held: Option<CheckedBlock>,
    validators: ValidatorHistory,
    /// How many changes of today's network `validators` has.
    changes: usize,
    /// The height of the last header that came with a proof of the validators.
    proven: Height,
    /// The last block that may have changed the validators.
    changed: Height,
}

impl Chain {
    pub fn new(genesis: &Genesis, after: Option<Position>) -> Result<Self, FollowError> {
        let lineage = Lineage::of(genesis);
        let position = after.unwrap_or_else(|| Position::start(&lineage));
        if !position.fits(&lineage) {
            return Err(FollowError::OtherChain(position.height));
        }
        let validators = lineage.validators(&[], Height::new(u64::MAX))?;
        let proven = Height::GENESIS;
        let changed = position.height;
        Ok(Self { lineage, position, held: None, validators, changes: 0, proven, changed })
    }

    pub fn position(&self) -> Position {
        self.position
    }

    /// The block that the next one must follow.
    pub fn tip(&self) -> Position {
        self.held.as_ref().map_or(self.position, |held| held.position)
    }

    pub fn forget_held(&mut self) {
        self.held = None;
    }

    /// The last node may have left out a change.
    pub fn doubt_validators(&mut self) {
        self.proven = Height::GENESIS;
    }

    /// Whether the next block needs a newer proof. The genesis has the validators up to its
    /// recovery.
    pub fn lacks_validators(&self) -> bool {
        let next = self.tip().height.next();
        let in_force = self.changed.get().saturating_add(VALIDATOR_UPDATE_DELAY);
        next > self.proven && in_force > self.proven.get() && next > self.lineage.recovered_at()
    }

    /// Takes the changes of validators from a proof. Those that are known stay, if it lacks them.
    pub fn learn_validators(
        &mut self,
        proof: &MembershipProof,
    ) -> Result<(), MembershipProofError> {
        let MembershipProof { voter_changes, header, .. } = proof;
        let height = proof.header.header.height;
        if voter_changes.len() > self.changes {
            self.validators = self.lineage.validators(voter_changes, height)?;
            self.changes = voter_changes.len();
        }
        header.verify("header", &self.lineage.network(), self.validators.at(height))?;
        self.proven = height;
        Ok(())
    }

    /// Checks the next block, and adds what is proven by now to `ready`.
    pub fn check(
        &mut self,
        next: minidlt_wire::CertifiedBlock,
        ready: &mut VecDeque<Step>,
    ) -> Result<(), Flaw> {
        let next = self.certified(next)?;
        let is_plain =
            next.operations().all(|operation| matches!(operation, Operation::Record { .. }));
        let is_unfit = is_plain && next.results.iter().any(|result| *result != ExecutionResult::Ok);
        if is_unfit || next.results.len() != next.transactions.len() {
            return Err(Flaw::Results);
        }
        if self
            .held
            .as_ref()
            .is_some_and(|held| held.results_root() != next.certified.block.header.results_root)
        {
            return Err(Flaw::EarlierResults);
        }
        if next.operations().any(|operation| matches!(operation, Operation::Change(_))) {
            self.changed = next.position.height;
        }
        let before = self.held.replace(next);
        for block in before.into_iter().chain(self.held.take_if(|_| is_plain)) {
            let recoveries =
                self.lineage.recoveries().iter().filter(|one| one.height == self.position.height);
            ready.extend(recoveries.cloned().map(Step::Recovery));
            self.position = block.position;
            ready.push_back(Step::Block(block.into()));
        }
        Ok(())
    }

    /// Checks all but the results.
    fn certified(&self, next: minidlt_wire::CertifiedBlock) -> Result<CheckedBlock, Flaw> {
        let minidlt_wire::CertifiedBlock { block, certificate, results } = next;
        let tip = self.tip();
        let header = &block.header;
        let height = tip.height.next();
        let network = self.lineage.network_at(tip.height.next());
        let hash = header.hash(&network);
        if (header.height, certificate.height, certificate.block) != (height, height, hash) {
            return Err(Flaw::OtherCertificate);
        }
        certificate.verify(&network, self.validators.at(height))?;
        if header.previous != tip.hash {
            return Err(Flaw::Link);
        }
        if merkle::root(&block.leaves()) != header.transactions_root {
            return Err(Flaw::Transactions);
        }
        let opened = block.transactions.iter().map(|bytes| open(bytes.as_slice()));
        let opened =
            opened.map(|one| one.map(|(signed, body)| (id_of(&network, &signed.body), body)));
        let transactions = opened
            .collect::<Result<_, _>>()
            .map_err(|refusal| Flaw::Transaction(refusal.into()))?;
        let position = Position { network, height, hash };
        let certified = CertifiedBlock { block, certificate };
        Ok(CheckedBlock { position, certified, transactions, results })
    }
}

//! Blocks, and the rules by which a block may follow the head of the chain.
//!
//! `transactions_root` covers the transactions of this block. `results_root` and `state_root` cover
//! the result of the previous block. So a proposer need not execute a block before it proposes it,
//! nor a validator before it votes.

use std::{collections::HashSet, sync::Arc};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::{
    load::{self, BlockUsage},
    record_type::MAX_BLOCK_CHECK_COST,
    registry::{Registry, UnfitRules},
    transaction::{BlockWithdrawals, Refusal, Transaction, TransactionBytes, check_decisions},
    withdrawal,
};
use minidlt_core::{
    calendar::rfc3339,
    codec::{self, CodecError},
    crypto::{Domain, digest},
    limits::{
        BLOCK_OVERHEAD_BYTES, CLOCK_WINDOW_MILLIS, MAX_BLOCK_BYTES, MAX_BLOCK_TRANSACTIONS,
        contracts::{MAX_FUEL_PER_BLOCK, MAX_MODULE_BYTES_PER_BLOCK, MAX_WORK_PER_BLOCK},
    },
    merkle,
    types::{Hash, Height, Identity, Round, RulesVersion, Timestamp},
    verified::Verified,
    vote::{Certificate, CertificateError, ValidatorSet},
};
use minidlt_state::{StateError, StateReader};

/// The header of a block. The block's hash is the digest of its header.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Header {
    pub height: Height,
    /// The round in which the block was first proposed. The certificate has the round in which it
    /// was decided.
    pub round: Round,
    pub created: Timestamp,
    /// The hash of the previous block; in the first block, the id of the network.
    pub previous: Hash,
    pub proposer: Identity,
    pub transactions_root: Hash,
    pub results_root: Hash,
    pub state_root: Hash,
    /// The rules by which the block was made. Left out in the first version.
    #[serde(default, skip_serializing_if = "RulesVersion::is_unnamed")]
    pub rules: RulesVersion,
}

impl Header {
    pub fn hash(&self, network: &Hash) -> Hash {
        digest(Domain::Block, network, &[&codec::encode(self)])
    }
}

/// A block as it is stored, and sent to nodes that catch up.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Block {
    pub header: Header,
    pub transactions: Vec<TransactionBytes>,
}

impl Block {
    /// Decodes a stored or received block. The bytes must be the canonical encoding.
    pub fn decode(bytes: &[u8]) -> Result<Self, CodecError> {
        codec::decode_canonical(bytes, MAX_BLOCK_BYTES + BLOCK_OVERHEAD_BYTES)
    }

    /// The leaf hashes of the transactions' Merkle tree.
    pub fn leaves(&self) -> Vec<Hash> {
        self.transactions.iter().map(|bytes| merkle::leaf_hash(bytes.as_slice())).collect()
    }

    /// Parses every transaction. Does not check signatures.
    pub fn parse(&self, network: &Hash) -> Result<Vec<Transaction>, BlockError> {
        let parse = |(position, bytes): (usize, &TransactionBytes)| {
            Transaction::parse(bytes.clone(), network)
                .map_err(|reason| BlockError::Transaction { position, reason })
        };
        self.transactions.iter().enumerate().map(parse).collect()
    }
}

/// A block and the certificate that decided it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CertifiedBlock {
    pub block: Block,
    pub certificate: Certificate,
}

impl CertifiedBlock {
    /// Approximate size in a message, in bytes.
    pub fn about_bytes(&self) -> usize {
        /// Upper bound for an encoded header, and for one signature with the longest names.
        const PART_BYTES: usize = 512;
        let transactions: usize =
            self.block.transactions.iter().map(|bytes| bytes.as_slice().len() + 5).sum();
        transactions + PART_BYTES * (1 + self.certificate.signatures.len())
    }
}

/// A proposed block without its transactions, which validators should have in their mempools
/// already.
///
/// It lists leaf hashes, not ids. An id does not cover the signatures, so two nodes may hold one
/// transaction with different signatures.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CompactBlock {
    pub header: Header,
    pub leaves: Vec<Hash>,
}

/// The last block of the chain, as far as the next one depends on it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Head {
    pub height: Height,
    pub hash: Hash,
    pub created: Timestamp,
    pub results_root: Hash,
    pub state_root: Hash,
    /// The number of blocks that have changed the state.
    pub state_version: u64,
    /// The version whose root is in the header of the head block: the state before that block was
    /// executed.
    pub certified_version: u64,
    /// The number of transactions in the head block.
    pub transactions: usize,
}

/// Why a block may not follow the head.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum BlockError {
    #[error("its {what} is {found}, expected {expected}")]
    Mismatch { what: &'static str, found: String, expected: String },
    #[error(
        "it was created at {}, before the block it follows ({})",
        rfc3339(*created),
        rfc3339(*previous)
    )]
    GoesBack { created: Timestamp, previous: Timestamp },
    #[error(
        "its time, {}, is too far from that of this node ({}): set the clock that is wrong, by NTP",
        rfc3339(*created),
        rfc3339(*now)
    )]
    ClockWindow { created: Timestamp, now: Timestamp },
    #[error(transparent)]
    Rules(#[from] UnfitRules),
    #[error("{count} transactions, at most {MAX_BLOCK_TRANSACTIONS} are accepted")]
    TooMany { count: usize },
    #[error("{size} bytes of transactions, at most {MAX_BLOCK_BYTES} are accepted")]
    TooLarge { size: usize },
    #[error(
        "checking its records takes {validation_cost} looks, at most {MAX_BLOCK_CHECK_COST} are \
         accepted"
    )]
    TooCostly { validation_cost: u64 },
    #[error("{fuel} of fuel declared, at most {MAX_FUEL_PER_BLOCK} are accepted")]
    TooMuchFuel { fuel: u64 },
    #[error("{size} bytes of modules, at most {MAX_MODULE_BYTES_PER_BLOCK} are accepted")]
    TooManyModules { size: u64 },
    #[error("{work} units of work to compile contracts, at most {MAX_WORK_PER_BLOCK} are accepted")]
    TooMuchToCompile { work: u64 },
    #[error("transaction {position}: {reason}")]
    Transaction { position: usize, reason: Refusal },
    #[error("transaction {position} ({id}) stands twice")]
    Repeated { position: usize, id: Hash },
}

/// The name of the previous hash in [`BlockError::Mismatch`].
const PREVIOUS: &str = "previous hash";
const RESULTS_ROOT: &str = "results root";
const STATE_ROOT: &str = "state root";

fn same<T: PartialEq + std::fmt::Display>(
    what: &'static str,
    found: &T,
    expected: &T,
) -> Result<(), BlockError> {
    if found == expected {
        return Ok(());
    }
    Err(BlockError::Mismatch { what, found: found.to_string(), expected: expected.to_string() })
}

impl Header {
    /// Checks that this header may follow `head`: previous hash, roots, proposer and time.
    pub fn check_follows(&self, head: &Head, validators: &ValidatorSet) -> Result<(), BlockError> {
        same("height", &self.height, &head.height.next())?;
        same(PREVIOUS, &self.previous, &head.hash)?;
        same(RESULTS_ROOT, &self.results_root, &head.results_root)?;
        same(STATE_ROOT, &self.state_root, &head.state_root)?;
        if self.created < head.created {
            return Err(BlockError::GoesBack { created: self.created, previous: head.created });
        }
        match validators.proposer(self.height, self.round) {
            Some(voter) => same("proposer", &self.proposer, &voter.identity),
            None => same("proposer", &self.proposer.to_string(), &"a voter".to_owned()),
        }
    }

    /// Checks that a block that no quorum has prevoted for was made now, for the `round` in which
    /// it is proposed. Only for votes. A block with such a polka may be old: an honest validator
    /// has made this check.
    pub fn check_fresh(&self, round: Round, now: Timestamp) -> Result<(), BlockError> {
        same("round", &self.round, &round)?;
        let behind = self.created.plus_millis(CLOCK_WINDOW_MILLIS) < now;
        if behind { Err(BlockError::ClockWindow { created: self.created, now }) } else { Ok(()) }
    }

    /// Checks that the time of a proposed block is not after `latest`. Only for votes.
    ///
    /// The time of `head` is never too late: if all clocks were set back, blocks repeat that time
    /// until the clocks reach it.
    pub fn check_clock(
        &self,
        head: &Head,
        now: Timestamp,
        latest: Timestamp,
    ) -> Result<(), BlockError> {
        let ahead = self.created > latest.max(head.created);
        if ahead { Err(BlockError::ClockWindow { created: self.created, now }) } else { Ok(()) }
    }

    /// Checks the rules and the transactions of a block with this header. `registry` is the one
    /// after the previous block.
    ///
    /// Does not verify signatures. If they were verified earlier, checks that the signers still
    /// have the same keys.
    pub fn check_transactions<'a>(
        &self,
        transactions: impl Iterator<Item = &'a Transaction> + Clone,
        registry: &Registry,
    ) -> Result<(), BlockError> {
        let leaves: Vec<Hash> = transactions.clone().map(|transaction| transaction.leaf).collect();
        registry.check_rules(self.rules, self.height, leaves.is_empty())?;
        if leaves.len() > MAX_BLOCK_TRANSACTIONS {
            return Err(BlockError::TooMany { count: leaves.len() });
        }
        let size = transactions.clone().map(Transaction::size).sum();
        if size > MAX_BLOCK_BYTES {
            return Err(BlockError::TooLarge { size });
        }
        same("transactions root", &merkle::root(&leaves), &self.transactions_root)?;
        let load = transactions
            .clone()
            .map(|one| BlockUsage::of(one, registry))
            .fold(BlockUsage::default(), BlockUsage::plus);
        check_load(load)?;
        let in_order = check_decisions(&transactions.clone().collect::<Vec<_>>(), registry);
        in_order.map_err(|(position, reason)| BlockError::Transaction { position, reason })?;
        let mut seen = HashSet::with_capacity(leaves.len());
        let mut withdrawals = BlockWithdrawals::default();
        for (position, transaction) in transactions.enumerate() {
            if !seen.insert(transaction.id) {
                return Err(BlockError::Repeated { position, id: transaction.id });
            }
            let allowed = transaction
                .check_time(self.created)
                .and_then(|()| transaction.check_rules_at(registry, self.created));
            let allowed = allowed.and_then(|()| withdrawals.admit(transaction, registry));
            allowed.map_err(|reason| BlockError::Transaction { position, reason })?;
        }
        Ok(())
    }
}

/// Checks that the transactions of a block together stay within the limits of a block.
fn check_load(load: BlockUsage) -> Result<(), BlockError> {
    // Without `..`, the compiler asks here for a check of each new field of `BlockUsage`. The
    // caller has checked `bytes`.
    let BlockUsage { bytes: _, validation_cost, fuel, module_bytes: size, work } = load;
    if validation_cost > load::BLOCK.validation_cost {
        return Err(BlockError::TooCostly { validation_cost });
    }
    if fuel > load::BLOCK.fuel {
        return Err(BlockError::TooMuchFuel { fuel });
    }
    if size > load::BLOCK.module_bytes {
        return Err(BlockError::TooManyModules { size });
    }
    if work > load::BLOCK.work {
        return Err(BlockError::TooMuchToCompile { work });
    }
    Ok(())
}

/// A transaction with verified signatures, shared by the mempool, proposals and answers.
pub type SharedTransaction = Arc<Verified<Transaction>>;

/// Checks that no earlier block has withdrawn a signature of these transactions, or made a decision
/// stale. These rules of blocks read the state, so [`Header::check_transactions`] leaves them out.
/// `reader` must end at the previous block.
pub fn check_against_state(
    transactions: &[SharedTransaction],
    reader: &(impl StateReader + ?Sized),
    registry: &Registry,
) -> Result<Result<(), BlockError>, StateError> {
    let reader = &withdrawal::prefetch(reader, transactions.len())?;
    for (position, transaction) in transactions.iter().enumerate() {
        if let Some(reason) =
            transaction.withdrawn(reader, registry)?.or(transaction.stale(reader)?)
        {
            return Ok(Err(BlockError::Transaction { position, reason }));
        }
    }
    Ok(Ok(()))
}

/// Builds the block that follows `head`, by these rules.
pub fn build(
    head: &Head,
    rules: RulesVersion,
    round: Round,
    proposer: Identity,
    now: Timestamp,
    transactions: &[SharedTransaction],
) -> CompactBlock {
    let leaves: Vec<Hash> = transactions.iter().map(|transaction| transaction.leaf).collect();
    let header = Header {
        height: head.height.next(),
        round,
        created: now.max(head.created),
        previous: head.hash,
        proposer,
        transactions_root: merkle::root(&leaves),
        results_root: head.results_root,
        state_root: head.state_root,
        rules,
    };
    CompactBlock { header, leaves }
}

/// A block that a quorum has decided and that follows the head. A store commits nothing else.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DecidedBlock {
    pub hash: Hash,
    pub header: Header,
    pub certificate: Certificate,
    pub transactions: Vec<SharedTransaction>,
}

/// Why a fetched block or its certificate is refused.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum CertifiedBlockError {
    #[error("block {height}: {reason}")]
    Block { height: Height, reason: BlockError },
    #[error("certificate of block {height}: {reason}")]
    Certificate { height: Height, reason: CertificateError },
}

impl CertifiedBlockError {
    /// Whether this shows a fork: the block is certified and has the next height, but its previous
    /// block is not this node's head.
    pub fn is_of_another_chain(&self) -> bool {
        matches!(self, Self::Block { reason: BlockError::Mismatch { what: PREVIOUS, .. }, .. })
    }

    /// Whether the quorum that certified this block has another result of the block before than
    /// this node.
    pub fn is_of_another_state(&self) -> bool {
        matches!(
            self,
            Self::Block {
                reason: BlockError::Mismatch { what: RESULTS_ROOT | STATE_ROOT, .. },
                ..
            }
        )
    }
}

impl DecidedBlock {
    /// Makes a decided block whose transactions this node has checked and whose certificate it has
    /// collected.
    pub fn decided(
        header: Header,
        hash: Hash,
        certificate: Certificate,
        transactions: Vec<SharedTransaction>,
    ) -> Self {
        Self { hash, header, certificate, transactions }
    }

    /// Checks a fetched block against `head`, the block before it. Does not verify the signatures
    /// of its transactions: the quorum that certified the block did so before it voted.
    pub fn certified(
        certified: CertifiedBlock,
        network: &Hash,
        head: &Head,
        registry: &Registry,
    ) -> Result<Self, CertifiedBlockError> {
        let CertifiedBlock { block, certificate } = certified;
        let height = block.header.height;
        let validators = registry.validators_at(height);
        let block_error = |reason| CertifiedBlockError::Block { height, reason };
        let hash = block.header.hash(network);
        same("certificate's block", &certificate.block, &hash).map_err(block_error)?;
        same("certificate's height", &certificate.height, &height).map_err(block_error)?;
        certificate
            .verify(network, validators)
            .map_err(|reason| CertifiedBlockError::Certificate { height, reason })?;
        block.header.check_follows(head, validators).map_err(block_error)?;
        let parsed = block.parse(network).map_err(block_error)?;
        block.header.check_transactions(parsed.iter(), registry).map_err(block_error)?;
        #[expect(
            clippy::disallowed_methods,
            reason = "the quorum that certified them has checked their signatures"
        )]
        let transactions = parsed
            .into_iter()
            .map(|transaction| Arc::new(Verified::new_unchecked(transaction)))
            .collect();
        Ok(Self { hash, header: block.header, certificate, transactions })
    }

    /// The block in the form in which it is stored and sent.
    pub fn block(&self) -> Block {
        let transactions =
            self.transactions.iter().map(|transaction| transaction.bytes.clone()).collect();
        Block { header: self.header.clone(), transactions }
    }
}

//! Makes receipts and the proofs of changes of validators, wherever a chain is stored.

use base64::{Engine as _, engine::general_purpose::STANDARD};

use crate::{
    genesis::Lineage,
    receipt::{CertifiedHeader, InclusionProof, RECEIPT_VERSION, Receipt},
    registry::{EntryKey, Registry, VALIDATOR_UPDATE_DELAY},
    state::{ExecutionResult, ResultLeaf},
    state_proof::ProvenEntry,
    transaction::Transaction,
    types::{Hash, Height},
    validator_history::ValidatorSetChange,
};

/// A chain with its certificates and earlier states. It is asked only about blocks that exist.
pub trait CertifiedChain {
    type Error;

    fn lineage(&self) -> &Lineage;
    fn header(&self, height: Height) -> Result<CertifiedHeader, Self::Error>;
    /// The version of the state after a block.
    fn version(&self, height: Height) -> Result<u64, Self::Error>;
    fn entry(&self, key: &EntryKey, version: u64) -> Result<ProvenEntry, Self::Error>;
    /// The changes that [lead to](leads_to) the validators of a height.
    fn validator_changes(&self, height: Height) -> Result<Vec<ValidatorSetChange>, Self::Error>;

    /// Proves the validators that begin at this height.
    fn validator_change(&self, from: Height) -> Result<ValidatorSetChange, Self::Error> {
        let header = self.header(from.previous().unwrap_or_default())?;
        let proven =
            self.entry(&EntryKey::ValidatorSet(from), self.version(determined_by(from))?)?;
        Ok(ValidatorSetChange { header, proven })
    }
}

/// The block that determined the validators from height `from` on.
pub fn determined_by(from: Height) -> Height {
    Height::new(from.get().saturating_sub(VALIDATOR_UPDATE_DELAY))
}

/// Whether a proof of `height` needs the validators that begin at `from`. A recovery voids what was
/// determined before it.
pub fn leads_to(from: Height, height: Height, lineage: &Lineage) -> bool {
    let recovered_at =
        lineage.recovery_before(height).map_or(Height::GENESIS, |recovery| recovery.height);
    from <= height && determined_by(from) > recovered_at
}

/// The parts that all receipts of one block share.
pub struct ReceiptParts {
    pub height: Height,
    leaves: Vec<Hash>,
    results: Vec<Hash>,
    transactions: Vec<Transaction>,
    /// The version of the state before the block, which has the entries of the signers.
    version: u64,
    voter_changes: Vec<ValidatorSetChange>,
    certified: CertifiedHeader,
    next: CertifiedHeader,
}

impl ReceiptParts {
    /// The next block must exist.
    pub fn new<C: CertifiedChain>(
        chain: &C,
        height: Height,
        transactions: Vec<Transaction>,
        result_of: impl Fn(&Hash) -> Result<ExecutionResult, C::Error>,
    ) -> Result<Self, C::Error> {
        // After a recovery, the genesis names the validators of the next block.
        let newest =
            if chain.lineage().successor_after(height).is_some() { height } else { height.next() };
        let count = transactions.len() as u64;
        let results = transactions.iter().zip(0..).map(|(Transaction { id, .. }, position)| {
            Ok(ResultLeaf { transaction: *id, position, count, outcome: result_of(id)? }.hash())
        });
        Ok(Self {
            height,
            leaves: transactions.iter().map(|transaction| transaction.leaf).collect(),
            results: results.collect::<Result<_, C::Error>>()?,
            transactions,
            version: chain.version(height.previous().unwrap_or_default())?,
            voter_changes: chain.validator_changes(newest)?,
            certified: chain.header(height)?,
            next: chain.header(height.next())?,
        })
    }

    /// `None` if the block has no such position. Any later registry serves: a user never becomes a
    /// node, or a node a user.
    pub fn receipt<C: CertifiedChain>(
        &self,
        chain: &C,
        registry: &Registry,
        position: usize,
        result: ExecutionResult,
    ) -> Result<Option<Receipt>, C::Error> {
        let Some(transaction) = self.transactions.get(position) else { return Ok(None) };
        let signers = transaction
            .signers_entries(registry)
            .into_iter()
            .map(|key| chain.entry(&key, self.version));
        let signers = signers.collect::<Result<_, _>>()?;
        let inclusions = InclusionProof::of(&self.leaves, position)
            .zip(InclusionProof::of(&self.results, position));
        Ok(inclusions.map(|(inclusion, result_inclusion)| Receipt {
            minidlt_receipt: RECEIPT_VERSION,
            network: chain.lineage().network_at(self.height),
            id: transaction.id,
            height: self.height,
            voter_changes: self.voter_changes.clone(),
            transaction: STANDARD.encode(transaction.bytes.as_slice()),
            signers,
            inclusion,
            block: self.certified.clone(),
            result,
            result_inclusion,
            next: self.next.clone(),
        }))
    }
}

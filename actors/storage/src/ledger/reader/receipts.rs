//! Makes receipts. Callers usually ask for the receipts of one block one after another. So the parts that these share
//! are kept for a few blocks.

use std::{
    collections::VecDeque,
    sync::{Arc, Mutex, PoisonError},
};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_protocol::{
    block::Block,
    receipt::{CertifiedHeader, InclusionProof, RECEIPT_VERSION, Receipt},
    state::ResultLeaf,
    state_proof::ProvenEntry,
    transaction::Transaction,
    types::{Hash, Height},
    validator_history::ValidatorSetChange,
};

use super::{Inclusion, ReadError, Reader};

/// Limit: the number of blocks whose shared parts of receipts are kept. Each needs at most the size of a block, its
/// hashes, and the proofs of all changes of validators. Others are prepared again.
const KEPT_BLOCKS: usize = 4;

/// The parts that all receipts of one block share.
struct ReceiptParts {
    height: Height,
    block: Block,
    leaves: Vec<Hash>,
    results: Vec<Hash>,
    transactions: Vec<Transaction>,
    /// The version of the state before the block, which has the entries of the signers.
    version: u64,
    voter_changes: Vec<ValidatorSetChange>,
    certified: CertifiedHeader,
    next: CertifiedHeader,
}

#[derive(Default)]
pub struct Receipts(Mutex<VecDeque<Arc<ReceiptParts>>>);

impl Receipts {
    pub fn make(&self, reader: &Reader, id: &Hash) -> Result<Option<Receipt>, ReadError> {
        let Some(Inclusion { height, position, outcome }) = reader.locate(id)? else { return Ok(None) };
        let Some(prepared) = self.prepared(reader, height)? else { return Ok(None) };
        let misplaced = || ReadError(format!("block {height} has no transaction {position}"));
        let transaction = prepared.block.transactions.get(position).ok_or_else(misplaced)?;
        Ok(Some(Receipt {
            minidlt_receipt: RECEIPT_VERSION,
            network: reader.lineage().network_at(height),
            id: *id,
            height,
            voter_changes: prepared.voter_changes.clone(),
            transaction: STANDARD.encode(transaction.as_slice()),
            signers: signers(reader, &prepared, position)?,
            inclusion: InclusionProof::of(&prepared.leaves, position).ok_or_else(misplaced)?,
            block: prepared.certified.clone(),
            result: outcome,
            result_inclusion: InclusionProof::of(&prepared.results, position).ok_or_else(misplaced)?,
            next: prepared.next.clone(),
        }))
    }

    /// The lock is held only to look up and to store the parts. If two callers find none at the same time, both prepare
    /// them.
    fn prepared(&self, reader: &Reader, height: Height) -> Result<Option<Arc<ReceiptParts>>, ReadError> {
        let lock = || self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(found) = lock().iter().find(|prepared| prepared.height == height) {
            return Ok(Some(found.clone()));
        }
        let Some(prepared) = prepare(reader, height)?.map(Arc::new) else { return Ok(None) };
        let mut kept = lock();
        kept.truncate(KEPT_BLOCKS - 1);
        kept.push_front(prepared.clone());
        Ok(Some(prepared))
    }
}

fn prepare(reader: &Reader, height: Height) -> Result<Option<ReceiptParts>, ReadError> {
    let Some(next) = reader.certified_block(height.next())? else { return Ok(None) };
    let certified = reader.certified_block(height)?;
    let certified = certified.ok_or_else(|| ReadError(format!("block {height} is missing")))?;
    let network = reader.lineage().network_at(height);
    // After a recovery, the genesis names the validators of the next block.
    let newest = if reader.lineage().successor_after(height).is_some() { height } else { height.next() };
    let block = certified.block;
    let parsed = block.parse(&network).map_err(|error| ReadError(format!("block {height}: {error}")))?;
    let count = parsed.len() as u64;
    let result = |(transaction, position): (Hash, u64)| {
        let located = reader.locate(&transaction)?;
        let located = located.ok_or_else(|| ReadError(format!("transaction {transaction} is not indexed")))?;
        Ok(ResultLeaf { transaction, position, count, outcome: located.outcome }.hash())
    };
    let results = parsed.iter().map(|transaction| transaction.id).zip(0..).map(result);
    Ok(Some(ReceiptParts {
        height,
        leaves: block.leaves(),
        results: results.collect::<Result<_, ReadError>>()?,
        certified: reader.certify(block.header.clone(), certified.certificate)?,
        next: reader.certify(next.block.header, next.certificate)?,
        transactions: parsed,
        version: reader.database.version_at(height.previous().unwrap_or_default())?,
        voter_changes: reader.voter_changes(newest)?,
        block,
    }))
}

/// The entries of a transaction's signers, proven from the state before its block.
fn signers(reader: &Reader, prepared: &ReceiptParts, position: usize) -> Result<Vec<ProvenEntry>, ReadError> {
    let Some(transaction) = prepared.transactions.get(position) else { return Ok(vec![]) };
    // A user never becomes a node, or a node a user. So the current registry gives the right keys.
    let entries = transaction.signers_entries(&reader.registry());
    entries.iter().map(|key| reader.proven(&key.to_string(), prepared.version)).collect()
}

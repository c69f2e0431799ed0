//! What leaves the mempool after a block.

use std::ptr;

use minidlt_protocol::{
    block::{DecidedBlock, SharedTransaction},
    registry::Registry,
    transaction::{Effect, Refusal, Transaction},
    types::Hash,
};

use super::{CheckError, Pool};
use crate::stores::ReadError;

/// The transactions whose authors may ask why they were not committed.
pub struct Removals {
    pub expired: Vec<SharedTransaction>,
    pub dropped: Vec<Eviction>,
}

/// A waiting transaction that no block may contain any more.
pub struct Eviction {
    pub transaction: SharedTransaction,
    pub refusal: Refusal,
    /// If not, the same bytes may be admitted again.
    pub is_rejected: bool,
}

impl Pool<'_> {
    /// Removes what is committed, stale, expired or no longer valid. `before` is the registry before
    /// the block.
    pub fn follow_block(
        &mut self,
        block: &DecidedBlock,
        before: &Registry,
    ) -> Result<Removals, ReadError> {
        for transaction in &block.transactions {
            self.waiting.commit(transaction);
        }

        for keeper in self.waiting.deciding() {
            self.follow_keeper(keeper)?;
        }
        self.waiting.drop_stale_decisions(self.now.max(block.header.created));

        let expired = self.waiting.expire(block.header.created);
        let mut dropped = self.follow_registry(before);
        for transaction in &block.transactions {
            if let Effect::Withdraw(withdrawal) = &transaction.effect {
                dropped.extend(self.follow_withdrawal(&withdrawal.proposal)?);
            }
        }
        Ok(Removals { expired, dropped })
    }

    /// Drops the transactions that could no longer be submitted.
    fn follow_registry(&mut self, before: &Registry) -> Vec<Eviction> {
        if ptr::eq(before, self.registry) {
            return Vec::new();
        }

        let mut dropped = Vec::new();
        for (id, refusal) in self.waiting.refused_by(before, self.registry) {
            let Some(transaction) = self.waiting.remove(&id) else { continue };

            // An author can do nothing about a node's key. The same bytes, sent again, get another
            // endorsement.
            let is_rejected = !has_stale_node_endorsement(&transaction, &refusal, self.registry);
            dropped.push(Eviction { transaction, refusal, is_rejected });
        }
        dropped
    }

    /// Drops a transaction with a withdrawn signature, unless it can go on without that.
    fn follow_withdrawal(&mut self, id: &Hash) -> Result<Option<Eviction>, ReadError> {
        let Some(mut transaction) = self.waiting.get(id).cloned() else { return Ok(None) };
        if transaction.withdrawn(self.state, self.registry)?.is_none() {
            return Ok(None);
        }

        self.waiting.remove(id);
        let refusal = match self.submit(&mut transaction) {
            Ok(admission) => admission.admitted().err(),
            Err(CheckError::Refused(refusal)) => Some(refusal),
            Err(CheckError::Ledger(error)) => return Err(error),
        };
        Ok(refusal.map(|refusal| {
            let is_rejected = matches!(refusal, Refusal::Withdrawal(_));
            Eviction { transaction, refusal, is_rejected }
        }))
    }
}

/// Returns whether a transaction was refused because a node's endorsement is no longer valid.
fn has_stale_node_endorsement(
    transaction: &Transaction,
    refusal: &Refusal,
    registry: &Registry,
) -> bool {
    let signer = match refusal {
        Refusal::KeyReplaced(signer) => signer,
        Refusal::BadEndorsement { endorser, .. } => endorser,
        _ => return false,
    };

    registry.nodes.contains_key(signer)
        && transaction.endorsements.iter().any(|endorsement| endorsement.endorser == *signer)
}

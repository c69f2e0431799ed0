//! How transactions leave the pool. Consensus asks for those of this node's next block, and reports
//! each committed block. The pool then drops what is committed, expired or no longer valid.

use std::sync::Arc;

use actix::{Handler, MessageResult};
use minidlt_protocol::{
    block::SharedTransaction, mempool::BlockBudget, registry::Registry, transaction::Refusal,
};
use minidlt_services::{
    messages::{
        mempool::{Cause, HeightEnded, PinTransactions, SelectTransactions},
        store::CommittedBlock,
    },
    metrics::count,
};

use super::{Mempool, expiries::Height};

impl Handler<SelectTransactions> for Mempool {
    type Result = MessageResult<SelectTransactions>;

    fn handle(&mut self, request: SelectTransactions, _: &mut Self::Context) -> Self::Result {
        let fuel = self.links.members.cpu_shares().fuel_budget.get();
        let budget = BlockBudget { fuel, edits: request.edits };

        // A transaction may have been committed while its module was being compiled. It then
        // entered the pool too late, and leaves it here. A decision that names it must not stay in
        // the block, so the selection is repeated.
        loop {
            let selection = self.pool.pick(budget, request.created, &self.registry);
            if self.remove_committed(&selection) == 0 {
                return MessageResult(selection);
            }
        }
    }
}

impl Handler<PinTransactions> for Mempool {
    type Result = ();

    fn handle(&mut self, PinTransactions(transactions): PinTransactions, _: &mut Self::Context) {
        let by_leaf = transactions.into_iter().map(|transaction| (transaction.leaf, transaction));
        self.pins.extend(by_leaf);
    }
}

impl Handler<HeightEnded> for Mempool {
    type Result = ();

    fn handle(&mut self, message: HeightEnded, ctx: &mut Self::Context) {
        let HeightEnded { committed, stalls, fetched } = message;
        let CommittedBlock { head, block, registry } = committed;

        // Consensus ignores `Work` while it commits a block, and its answer to that may come only
        // after this message.
        self.is_waking_consensus = false;

        for transaction in &block.transactions {
            self.pool.commit(transaction);
        }
        self.pins.clear();
        self.drop_assembly(ctx);

        let now = self.links.members.ledger_clock().now;
        let proposer = block.header.proposer.clone();
        self.follow_decisions(now.max(head.created));
        self.expire(Height { created: head.created, proposer, now, stalls, fetched }, &registry);
        self.follow_registry(registry);
        self.follow_withdrawals(&block, now);

        self.tidy_repeating();
        self.announce_work(ctx);
    }
}

impl Mempool {
    /// Removes those of `transactions` from the pool that are committed, and returns their number.
    fn remove_committed(&mut self, transactions: &[SharedTransaction]) -> usize {
        let committed = self.are_committed(transactions);
        let size_before = self.pool.len();

        for (transaction, is_committed) in transactions.iter().zip(committed) {
            if is_committed {
                self.pool.remove(&transaction.id);
            }
        }
        size_before - self.pool.len()
    }

    /// Removes the transactions that expired with a height, and records what kept them waiting.
    fn expire(&mut self, height: Height, registry: &Registry) {
        let expired = self.pool.expire(height.created);
        self.metrics.transactions_dumped.inc_by(expired.len() as u64);

        let (undecided, ordinary): (Vec<_>, Vec<_>) =
            expired.iter().partition(|transaction| transaction.needs_decision());
        let deadlines = ordinary.iter().map(|transaction| (transaction.id, transaction.expires));
        self.expiries.add(height, deadlines);

        for transaction in undecided {
            if let Some(keeper) = transaction.keeper(registry) {
                let cause = Cause::Keeper(keeper.clone());
                self.expiries.insert(transaction.id, transaction.expires, cause);
            }
        }
    }

    /// Adopts a new registry. Waiting transactions that could no longer be submitted leave the
    /// pool, because no block may contain them.
    fn follow_registry(&mut self, registry: Arc<Registry>) {
        if Arc::ptr_eq(&self.registry, &registry) {
            return;
        }

        let previous = std::mem::replace(&mut self.registry, registry);
        for (id, refusal) in self.pool.refused_by(&previous, &self.registry) {
            count(&self.metrics.submissions_refused, &format!("waiting-{}", refusal.kind()));
            let transaction = self.pool.remove(&id);

            // An author can do nothing about a node's key. The same bytes, sent again, get another
            // endorsement, so they do not count as rejected.
            if let Some(transaction) = transaction
                && has_stale_node_endorsement(&transaction, &refusal, &self.registry)
            {
                continue;
            }
            self.rejections.add(id, refusal);
        }
    }
}

/// Returns whether a transaction was refused because a node's endorsement is no longer valid.
fn has_stale_node_endorsement(
    transaction: &SharedTransaction,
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

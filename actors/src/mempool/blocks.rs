//! How transactions leave the pool. Consensus asks for those of this node's next block, and reports
//! each committed block. The pool then drops what is committed, expired or no longer valid.

use std::mem;

use actix::{Handler, MessageResult};
use minidlt_logic::admission::{Eviction, Removals};
use minidlt_protocol::{block::SharedTransaction, mempool::BlockBudget};
use minidlt_services::{
    messages::{
        mempool::{Cause, HeightEnded, PinTransactions, SelectTransactions},
        store::CommittedBlock,
    },
    metrics::count,
};
use minidlt_storage::fatal;

use super::{Mempool, Source, expiries::Height};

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

        self.pins.clear();
        self.drop_assembly(ctx);

        let now = self.links.members.ledger_clock().now;
        let before = mem::replace(&mut self.registry, registry);
        let state = self.links.reader.state();
        let Removals { expired, dropped } = self
            .with_pool(Source::Peer, now, &*state, |pool| pool.follow_block(&block, &before))
            .unwrap_or_else(|error| fatal::stop(error));

        let mut removed = expired.iter().chain(dropped.iter().map(|one| &one.transaction));
        if self.pool.undecided().next().is_some() || removed.any(|one| one.needs_decision()) {
            self.undecided.send_replace(());
        }

        let proposer = block.header.proposer.clone();
        let height = Height { created: head.created, proposer, now, stalls, fetched };
        self.note_expired(height, &expired);
        for Eviction { transaction, refusal, is_rejected } in dropped {
            count(&self.metrics.submissions_refused, &format!("waiting-{}", refusal.kind()));
            if is_rejected {
                self.rejections.add(transaction.id, refusal);
            }
        }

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

    /// Records what kept the transactions waiting that expired with a height.
    fn note_expired(&mut self, height: Height, expired: &[SharedTransaction]) {
        self.metrics.transactions_dumped.inc_by(expired.len() as u64);

        let (undecided, ordinary): (Vec<_>, Vec<_>) =
            expired.iter().partition(|transaction| transaction.needs_decision());
        let deadlines = ordinary.iter().map(|transaction| (transaction.id, transaction.expires));
        self.expiries.add(height, deadlines);

        for transaction in undecided {
            if let Some(keeper) = transaction.keeper(&self.registry) {
                let cause = Cause::Keeper(keeper.clone());
                self.expiries.insert(transaction.id, transaction.expires, cause);
            }
        }
    }
}

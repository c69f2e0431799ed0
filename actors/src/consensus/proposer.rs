//! Builds this node's own blocks from the transactions in the Mempool, and proposes them.

use std::time::Instant;

use actix::{ActorFutureExt, AsyncContext, Context, SpawnHandle, WrapFuture};
use log::warn;
use minidlt_protocol::{
    block::{self, CompactBlock, SharedTransaction},
    consensus::Input,
    types::{Hash, Height, Round},
};
use minidlt_services::messages::mempool::{PinTransactions, SelectTransactions};
use minidlt_storage::fatal;

use super::{Consensus, bodies::Body, signer_link::LogRecord};

/// A block that waits to be proposed, because nothing needs it.
pub struct EmptyBlock {
    round: Round,
    due: Instant,
    pub timer: SpawnHandle,
}

impl Consensus {
    /// Builds a block, logs it and proposes it. One that nothing needs is proposed when it is
    /// `due`.
    pub(super) fn build(&mut self, round: Round, due: Instant, ctx: &mut Context<Self>) {
        let height = self.height();
        if let Some(left) = self.pause.left(Instant::now()) {
            ctx.run_later(left, move |actor, ctx| {
                if actor.height() == height && actor.core.is_some() {
                    actor.build(round, due, ctx);
                }
            });
            return;
        }
        let created = self.links.members.ledger_clock().now.max(self.head.created);
        self.has_new_work = false;
        let select = SelectTransactions { created, edits: self.block_times.edit_budget() };
        let picked =
            self.links.pick.send(select).into_actor(self).map(move |picked, actor, ctx| {
                let transactions = picked
                    .unwrap_or_else(|error| fatal::stop(format!("the mempool is gone: {error}")));
                if actor.height() != height || actor.core.is_none() {
                    return;
                }
                if transactions.is_empty() && actor.has_new_work && Instant::now() < due {
                    return actor.build(round, due, ctx);
                }
                let rules = actor.choose_rules(round);
                // The first block of a version is empty.
                let transactions =
                    if rules == actor.registry.rules { transactions } else { vec![] };
                let block = block::build(
                    &actor.head,
                    rules,
                    round,
                    actor.me.clone(),
                    created,
                    &transactions,
                );
                if block.leaves.is_empty() && actor.head.transactions == 0 {
                    // There are no transactions, and the last block needs no seal. So only a
                    // message of another node began this height. The delay limits how fast such
                    // messages can make an idle network write.
                    let left = due.saturating_duration_since(Instant::now());
                    let timer = ctx.run_later(left, move |actor, ctx| {
                        actor.propose(height, round, block, transactions, ctx)
                    });
                    actor.empty_block =
                        (rules == actor.registry.rules).then_some(EmptyBlock { round, due, timer });
                } else {
                    actor.propose(height, round, block, transactions, ctx);
                }
            });
        ctx.spawn(picked);
    }

    /// The votes that began the height may have overtaken the transactions.
    pub(super) fn fill_empty_block(&mut self, ctx: &mut Context<Self>) {
        self.has_new_work = true;
        if let Some(EmptyBlock { round, due, timer }) = self.empty_block.take() {
            ctx.cancel_future(timer);
            self.build(round, due, ctx);
        }
    }

    fn propose(
        &mut self,
        height: Height,
        round: Round,
        block: CompactBlock,
        transactions: Vec<SharedTransaction>,
        ctx: &mut Context<Self>,
    ) {
        if self.height() != height || self.core.is_none() {
            return;
        }
        self.empty_block = None;
        let hash = block.header.hash(&self.links.reader.network());
        self.keep_body(hash, block, transactions);
        self.step(Input::Built { round, block: hash }, ctx);
    }

    /// Logs a checked block before the core is told of it. The core may vote for it, and after a
    /// crash a node must still have each block that it voted for. The Mempool keeps the
    /// transactions for nodes that lack them.
    pub(super) fn keep_body(
        &mut self,
        hash: Hash,
        block: CompactBlock,
        transactions: Vec<SharedTransaction>,
    ) {
        self.pause.proposed(Instant::now());
        self.signer.append(self.height(), &LogRecord::block(&block, &transactions));
        self.hold(transactions.clone());
        self.bodies.complete(hash, Body { block, transactions });
    }

    pub(super) fn hold(&self, transactions: Vec<SharedTransaction>) {
        // If the mailbox is full, the loss is small: a node that asks for these transactions gets
        // no answer, and asks again.
        if self.links.hold.try_send(PinTransactions(transactions)).is_err() {
            warn!(
                height = self.height().get();
                "height {}: the mempool is too busy to hold a block's transactions", self.height()
            );
        }
    }
}

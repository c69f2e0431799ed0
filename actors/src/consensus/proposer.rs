//! Builds this node's own blocks from the transactions in the Mempool, and proposes them. The core
//! asks for one when it is this node's turn.

use std::time::Instant;

use actix::{ActorFutureExt, AsyncContext, Context, SpawnHandle, WrapFuture};
use log::warn;
use minidlt_protocol::{
    block::{self, CompactBlock, SharedTransaction},
    consensus::Input,
    types::{Hash, Height, Round, Timestamp},
};
use minidlt_services::messages::mempool::{PinTransactions, SelectTransactions};
use minidlt_storage::fatal;

use super::{Consensus, SEAL_AFTER, bodies::Body, signer_link::LogRecord};

/// The core's request for a block of this node.
#[derive(Clone, Copy)]
struct BlockRequest {
    height: Height,
    round: Round,
    /// Until when a block that nothing needs is held back.
    deadline: Instant,
}

/// A block that is held back until its deadline, because nothing needs it.
pub struct EmptyBlock {
    request: BlockRequest,
    timer: SpawnHandle,
}

impl Consensus {
    /// Begins to build this node's block for a round.
    pub(super) fn on_need_block(&mut self, round: Round, ctx: &mut Context<Self>) {
        let deadline = Instant::now() + SEAL_AFTER;
        self.select_transactions(BlockRequest { height: self.height(), round, deadline }, ctx);
    }

    /// Waits for the end of the pause between blocks, and asks the Mempool for transactions.
    fn select_transactions(&mut self, request: BlockRequest, ctx: &mut Context<Self>) {
        if let Some(delay) = self.pause.left(Instant::now()) {
            ctx.run_later(delay, move |actor, ctx| {
                if actor.is_deciding(request.height) {
                    actor.select_transactions(request, ctx);
                }
            });
            return;
        }

        let created = self.links.members.ledger_clock().now.max(self.head.created);
        let edits = self.block_times.edit_budget();
        self.has_new_work = false;

        let selection = self.links.pick.send(SelectTransactions { created, edits });
        ctx.spawn(selection.into_actor(self).map(move |answer, actor, ctx| {
            let transactions =
                answer.unwrap_or_else(|error| fatal::stop(format!("the mempool is gone: {error}")));
            actor.build_block(request, created, transactions, ctx);
        }));
    }

    /// Builds a block of the selected transactions. Proposes it at once, unless nothing needs it.
    fn build_block(
        &mut self,
        request: BlockRequest,
        created: Timestamp,
        mut transactions: Vec<SharedTransaction>,
        ctx: &mut Context<Self>,
    ) {
        let BlockRequest { height, round, deadline } = request;
        if !self.is_deciding(height) {
            return;
        }
        if transactions.is_empty() && self.has_new_work && Instant::now() < deadline {
            self.select_transactions(request, ctx);
            return;
        }

        // The first block of a version of the rules is empty.
        let rules = self.choose_rules(round);
        let changes_rules = rules != self.registry.rules;
        if changes_rules {
            transactions.clear();
        }

        let block = block::build(&self.head, rules, round, self.me.clone(), created, &transactions);
        let head_needs_seal = self.head.transactions > 0;
        if !block.leaves.is_empty() || head_needs_seal {
            self.propose(request, block, transactions, ctx);
            return;
        }

        // Nothing needs this block, so only a message of another node began the height. The delay
        // limits how fast such messages can make an idle network write.
        let delay = deadline.saturating_duration_since(Instant::now());
        let timer = ctx
            .run_later(delay, move |actor, ctx| actor.propose(request, block, transactions, ctx));
        self.empty_block = if changes_rules { None } else { Some(EmptyBlock { request, timer }) };
    }

    /// Replaces an empty block that is held back, now that the Mempool has work. The votes that
    /// began the height may have overtaken the transactions.
    pub(super) fn rebuild_empty_block(&mut self, ctx: &mut Context<Self>) {
        if let Some(EmptyBlock { request, timer }) = self.empty_block.take() {
            ctx.cancel_future(timer);
            self.select_transactions(request, ctx);
        }
    }

    /// Hands a block to the core, which signs and sends the proposal.
    fn propose(
        &mut self,
        request: BlockRequest,
        block: CompactBlock,
        transactions: Vec<SharedTransaction>,
        ctx: &mut Context<Self>,
    ) {
        if !self.is_deciding(request.height) {
            return;
        }

        self.empty_block = None;
        let hash = block.header.hash(&self.links.reader.network());
        self.keep_body(hash, block, transactions);
        self.step(Input::Built { round: request.round, block: hash }, ctx);
    }

    fn is_deciding(&self, height: Height) -> bool {
        self.height() == height && self.core.is_some()
    }

    /// Logs a valid block before the core is told of it. The core may vote for it, and after a
    /// crash a node must still have each block that it voted for.
    pub(super) fn keep_body(
        &mut self,
        hash: Hash,
        block: CompactBlock,
        transactions: Vec<SharedTransaction>,
    ) {
        self.pause.proposed(Instant::now());
        self.signer.append(self.height(), &LogRecord::block(&block, &transactions));
        self.pin(transactions.clone());
        self.bodies.complete(hash, Body { block, transactions });
    }

    /// Has the Mempool keep the transactions of a proposed block, for nodes that lack them.
    pub(super) fn pin(&self, transactions: Vec<SharedTransaction>) {
        // If the mailbox is full, the loss is small: a node that asks for these transactions gets
        // no answer, and asks again.
        if self.links.hold.try_send(PinTransactions(transactions)).is_err() {
            let height = self.height();
            warn!(
                height = height.get();
                "height {height}: the mempool is too busy to hold a block's transactions"
            );
        }
    }

    /// Makes sure that another block follows the head, even if no transaction arrives.
    pub(super) fn schedule_seal(&mut self, ctx: &mut Context<Self>) {
        self.seal_timer = Some(ctx.run_later(SEAL_AFTER, Self::start_height));
    }

    /// Cancels the timers that would lead to an empty block.
    pub(super) fn cancel_seal(&mut self, ctx: &mut Context<Self>) {
        if let Some(timer) = self.seal_timer.take() {
            ctx.cancel_future(timer);
        }
        if let Some(empty_block) = self.empty_block.take() {
            ctx.cancel_future(empty_block.timer);
        }
    }
}

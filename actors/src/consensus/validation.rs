//! Decides whether a block that another validator proposed is valid, when the core asks.
//!
//! The header is checked first. Then the Mempool assembles the transactions, and they are checked.
//! A block that may become acceptable later gets no verdict: it waits until the core asks again, or
//! until it has a *polka*, the prevotes of a quorum.

use actix::{ActorFutureExt, AsyncContext, Context, WrapFuture};
use log::warn;
use minidlt_protocol::{
    block::{CompactBlock, SharedTransaction, check_against_state},
    consensus::Input,
    types::{Hash, Identity, Round},
};
use minidlt_services::{
    ledger_clock::LedgerClock, messages::mempool::ReassembleBlock, metrics::count,
};
use minidlt_storage::fatal;

use super::Consensus;

/// Counted in `messages_refused`: a proposed block breaks the rules. Its proposer runs another
/// version, or lies: ask its operator.
const INVALID_BLOCK: &str = "invalid-block";

impl Consensus {
    /// Notes that the core wants a verdict on a proposed block, and begins to validate it.
    pub(super) fn on_need_body(
        &mut self,
        hash: Hash,
        round: Round,
        proposer: Identity,
        ctx: &mut Context<Self>,
    ) {
        if !self.would_displace_proposer(&hash, round) {
            self.bodies.want(hash, round, proposer);
        }
        self.validate_block(hash, ctx);
    }

    /// Returns whether `round` is still to come, while the same block is proposed in the current
    /// round. The later proposer must not take the block from the current one.
    fn would_displace_proposer(&self, hash: &Hash, round: Round) -> bool {
        let Some(core) = &self.core else { return false };
        let Some(proposal) = self.bodies.wanted(hash) else { return false };
        proposal.round == core.round() && round > core.round()
    }

    /// Validates a block that the core wants, as far as that is possible now. This is called
    /// whenever the core asks again, because the time and the node to fetch from may have changed.
    pub(super) fn validate_block(&mut self, hash: Hash, ctx: &mut Context<Self>) {
        let Some(proposal) = self.bodies.wanted(&hash) else { return };
        if self.bodies.get(&hash).is_some() {
            self.accept(hash, ctx);
            return;
        }

        let Some((_, block)) = self.bodies.offered(&hash) else { return };
        if let Err(reason) = block.header.check_follows(&self.head, self.validators()) {
            self.reject(hash, reason.to_string(), ctx);
            return;
        }

        let height = self.height();
        let round = proposal.round;
        let LedgerClock { now, latest } = self.links.members.ledger_clock();
        if let Err(reason) = block.header.check_fresh(round, now)
            && !self.has_polka(&hash)
        {
            warn!(
                height = height.get(), round = round.get(), block:% = hash, error:% = reason;
                "height {height}: block {} must wait for a quorum's prevotes: {reason}",
                hash.short()
            );
            self.bodies.await_polka(hash);
            return;
        }

        // This is no verdict on the block: it may be valid in a later round, or a moment later.
        if let Err(reason) = block.header.check_clock(&self.head, now, latest) {
            warn!(
                height = height.get(), round = round.get(), block:% = hash, error:% = reason;
                "height {height}: block {} must wait: {reason}", hash.short()
            );
            return;
        }

        if let Some(validator) = self.unready_for(&hash, &block.header) {
            let rules = block.header.rules;
            warn!(
                height = height.get(), block:% = hash, peer:% = validator;
                "block {}: {validator} is not connected, or does not know version {rules} of the \
                 rules",
                hash.short()
            );
            return;
        }

        // The Mempool assembles one block at a time, and the current round's has priority.
        if let Some(core) = &self.core
            && round != core.round()
            && !self.bodies.offered_in(core.round()).is_empty()
        {
            return;
        }

        self.assemble_and_check(hash, block.clone(), proposal.proposer.clone(), ctx);
    }

    /// Gets a block's transactions from the Mempool, checks them, and gives the core the verdict.
    fn assemble_and_check(
        &self,
        hash: Hash,
        block: CompactBlock,
        proposer: Identity,
        ctx: &mut Context<Self>,
    ) {
        let height = self.height();
        let request = ReassembleBlock { hash, block: block.clone(), from: proposer };
        let assembly = self.links.assemble.send(request).into_actor(self);

        ctx.spawn(assembly.map(move |answer, actor, ctx| {
            let answer =
                answer.unwrap_or_else(|error| fatal::stop(format!("the mempool is gone: {error}")));
            let Some(transactions) = answer else {
                // The Mempool was asked for another block meanwhile. If the core still wants this
                // one, it asks again.
                return;
            };

            let is_decided = actor.height() != height || actor.is_committing;
            if is_decided || actor.bodies.get(&hash).is_some() {
                return;
            }

            match actor.check_transactions(&block, &transactions) {
                Ok(()) => {
                    actor.keep_body(hash, block, transactions);
                    actor.accept(hash, ctx);
                }
                Err(reason) => actor.reject(hash, reason, ctx),
            }
        }));
    }

    /// Checks a block's transactions against its header, the registry, the state and the ledger.
    fn check_transactions(
        &self,
        block: &CompactBlock,
        transactions: &[SharedTransaction],
    ) -> Result<(), String> {
        let plain = transactions.iter().map(|shared| &***shared);
        if let Err(reason) = block.header.check_transactions(plain, &self.registry) {
            return Err(reason.to_string());
        }

        let reader = &self.links.reader;
        let verdict = check_against_state(transactions, &*reader.state(), &self.registry)
            .unwrap_or_else(|error| fatal::stop(error));
        if let Err(reason) = verdict {
            return Err(reason.to_string());
        }

        let ids: Vec<Hash> = transactions.iter().map(|transaction| transaction.id).collect();
        let committed = reader.contain(&ids).unwrap_or_else(|error| fatal::stop(error));
        for (id, is_committed) in ids.iter().zip(committed) {
            if is_committed {
                return Err(format!("transaction {id} is committed already"));
            }
        }
        Ok(())
    }

    fn accept(&mut self, hash: Hash, ctx: &mut Context<Self>) {
        self.bodies.answered(&hash);
        self.step(Input::Body { block: hash, valid: true }, ctx);
    }

    fn reject(&mut self, hash: Hash, reason: String, ctx: &mut Context<Self>) {
        let height = self.height();
        warn!(
            height = height.get(), block:% = hash, error:% = reason;
            "height {height}: block {} is not valid: {reason}", hash.short()
        );
        count(&self.metrics.messages_refused, INVALID_BLOCK);

        self.bodies.answered(&hash);
        self.step(Input::Body { block: hash, valid: false }, ctx);
    }

    /// Continues with the blocks whose polka has arrived after the proposal that relies on it.
    pub(super) fn resume_after_polka(&mut self, ctx: &mut Context<Self>) {
        let Some(core) = &self.core else { return };
        for hash in self.bodies.take_with_polka(|hash| core.has_polka(hash)) {
            self.validate_block(hash, ctx);
        }
    }

    pub(super) fn has_polka(&self, block: &Hash) -> bool {
        self.core.as_ref().is_some_and(|core| core.has_polka(block))
    }
}

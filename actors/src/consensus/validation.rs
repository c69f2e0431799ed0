//! Finds the transactions of a block that another validator proposed, and checks it before the core
//! is told.

use actix::{ActorFutureExt, AsyncContext, Context, WrapFuture};
use log::warn;
use minidlt_protocol::{
    block::{CompactBlock, SharedTransaction, check_against_state},
    consensus::{Core, Input},
    types::Hash,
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
    /// Takes the next step for a wanted block: offered, assembled, checked. This is called again
    /// whenever the core asks again, because the time and the node to fetch from may have changed.
    pub(super) fn find_body(&mut self, hash: Hash, ctx: &mut Context<Self>) {
        let Some(wanted) = self.bodies.wanted(&hash) else { return };
        if self.bodies.get(&hash).is_some() {
            self.bodies.answered(&hash);
            return self.step(Input::Body { block: hash, valid: true }, ctx);
        }
        let Some((_, block)) = self.bodies.offered(&hash) else { return };
        if let Err(reason) = block.header.check_follows(&self.head, self.validators()) {
            return self.reject(hash, reason.to_string(), ctx);
        }
        let LedgerClock { now, latest } = self.links.members.ledger_clock();
        if let Err(reason) = block.header.check_fresh(wanted.round, now)
            && !self.has_polka(&hash)
        {
            warn!(
                height = self.height().get(),
                round = wanted.round.get(),
                block:% = hash,
                error:% = reason;
                "height {}: block {} must wait for a quorum's prevotes: {reason}",
                self.height(),
                hash.short()
            );
            return self.bodies.await_polka(hash);
        }
        if let Err(reason) = block.header.check_clock(&self.head, now, latest) {
            // This is no verdict on the block: it may be valid in a later round, or a moment later.
            return warn!(
                height = self.height().get(),
                round = wanted.round.get(),
                block:% = hash,
                error:% = reason;
                "height {}: block {} must wait: {reason}", self.height(), hash.short()
            );
        }
        if let Some(validator) = self.unready_for(&hash, &block.header) {
            let rules = block.header.rules;
            return warn!(
                height = self.height().get(), block:% = hash, peer:% = validator;
                "block {}: {validator} is not connected, or does not know version {rules} of the \
                 rules",
                hash.short()
            );
        }
        // The Mempool gathers one block at a time. One of another round must not take the place of
        // this round's.
        let round = self.core.as_ref().map(Core::round);
        if round
            .is_some_and(|round| wanted.round != round && !self.bodies.offered_in(round).is_empty())
        {
            return;
        }
        let height = self.height();
        let block = block.clone();
        let assemble =
            ReassembleBlock { hash, block: block.clone(), from: wanted.proposer.clone() };
        let assembled =
            self.links.assemble.send(assemble).into_actor(self).map(move |answer, actor, ctx| {
                let answer = answer
                    .unwrap_or_else(|error| fatal::stop(format!("the mempool is gone: {error}")));
                // The Mempool was asked for another block meanwhile. If the core still wants this
                // one, it asks again.
                let Some(transactions) = answer else { return };
                if actor.height() != height || actor.committing || actor.bodies.get(&hash).is_some()
                {
                    return;
                }
                match actor.check(&block, &transactions) {
                    Ok(()) => {
                        actor.keep_body(hash, block, transactions);
                        actor.bodies.answered(&hash);
                        actor.step(Input::Body { block: hash, valid: true }, ctx);
                    }
                    Err(reason) => actor.reject(hash, reason, ctx),
                }
            });
        ctx.spawn(assembled);
    }

    /// A polka may arrive after the proposal that relies on it.
    pub(super) fn resume_after_polka(&mut self, ctx: &mut Context<Self>) {
        let Some(core) = &self.core else { return };
        for hash in self.bodies.take_with_polka(|hash| core.has_polka(hash)) {
            self.find_body(hash, ctx);
        }
    }

    pub(super) fn has_polka(&self, block: &Hash) -> bool {
        self.core.as_ref().is_some_and(|core| core.has_polka(block))
    }

    fn check(
        &self,
        block: &CompactBlock,
        transactions: &[SharedTransaction],
    ) -> Result<(), String> {
        let parsed = transactions.iter().map(|transaction| &***transaction);
        block
            .header
            .check_transactions(parsed, &self.registry)
            .map_err(|reason| reason.to_string())?;
        let allowed =
            check_against_state(transactions, &*self.links.reader.state(), &self.registry);
        allowed.unwrap_or_else(|error| fatal::stop(error)).map_err(|reason| reason.to_string())?;
        let ids: Vec<Hash> = transactions.iter().map(|transaction| transaction.id).collect();
        let committed = self.links.reader.contain(&ids).unwrap_or_else(|error| fatal::stop(error));
        match ids.iter().zip(committed).find(|(_, is_committed)| *is_committed) {
            Some((id, _)) => Err(format!("transaction {id} is committed already")),
            None => Ok(()),
        }
    }

    fn reject(&mut self, hash: Hash, reason: String, ctx: &mut Context<Self>) {
        warn!(
            height = self.height().get(), block:% = hash, error:% = reason;
            "height {}: block {} is not valid: {reason}", self.height(), hash.short()
        );
        count(&self.metrics.messages_refused, INVALID_BLOCK);
        self.bodies.answered(&hash);
        self.step(Input::Body { block: hash, valid: false }, ctx);
    }
}

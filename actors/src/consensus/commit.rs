//! The end of a height: commits the block that this node or others decided, and goes on to the next
//! height.

use std::{sync::Arc, time::Instant};

use actix::{ActorFutureExt, AsyncContext, Context, WrapFuture};
use log::{debug, error, info};
use minidlt_protocol::{
    block::{CertifiedBlock, DecidedBlock},
    vote::Certificate,
};
use minidlt_services::{
    clock,
    messages::{
        consensus::NotTaken,
        mempool::HeightEnded,
        store::{Commit, CommittedBlock},
    },
};
use minidlt_storage::fatal;

use super::{
    Consensus, FetchedReply, SEAL_AFTER,
    block_times::BlockTime,
    bodies::{Bodies, Body},
    own_evidence,
};

/// The age up to which a block's evidence against this node is logged.
const RECENT_MILLIS: u64 = 3_600_000;

impl Consensus {
    pub(super) fn on_decided(&mut self, certificate: Certificate, ctx: &mut Context<Self>) {
        let Some(Body { block, transactions }) = self.bodies.take(&certificate.block) else {
            fatal::stop(format!("height {} was decided on a block that is not here", self.height()))
        };
        let hash = certificate.block;
        self.commit(DecidedBlock::decided(block.header, hash, certificate, transactions), ctx);
    }

    fn commit(&mut self, block: DecidedBlock, ctx: &mut Context<Self>) {
        self.core = None;
        self.committing = true;
        self.end_watch(ctx);
        self.cancel_timers(ctx);
        self.cancel_seal(ctx);
        let agreement = self.end_turn();
        let began = Instant::now();
        let edits = block.transactions.iter().map(|transaction| transaction.edit_count()).sum();
        let committed = self.links.store.send(Commit(Arc::new(block))).into_actor(self).map(
            move |answer, actor, ctx| {
                let committed = answer
                    .unwrap_or_else(|error| fatal::stop(format!("the store is gone: {error}")));
                if let Some(agreement) = agreement {
                    actor.block_times.add(BlockTime { agreement, commit: began.elapsed(), edits });
                }
                actor.on_committed(committed, ctx);
            },
        );
        ctx.spawn(committed);
    }

    fn on_committed(&mut self, committed: CommittedBlock, ctx: &mut Context<Self>) {
        let head = committed.head.clone();
        debug!(
            height = head.height.get(), block:% = head.hash, transactions = head.transactions;
            "height {}: block {} with {} transactions",
            head.height,
            head.hash.short(),
            head.transactions
        );
        self.show_height(head.height);
        // A node that catches up need not hear of troubles that are long over.
        if clock::now().millis().saturating_sub(head.created.millis()) < RECENT_MILLIS
            && let Some(warning) = own_evidence::warning(&self.me, &committed.block)
        {
            error!(height = head.height.get(); "{warning}");
        }
        self.metrics.transactions_committed.inc_by(head.transactions as u64);
        self.committing = false;
        self.pause.committed(Instant::now(), head.transactions);
        self.bodies = Bodies::default();
        self.log.clear();
        self.head = head;
        let rules = committed.registry.rules;
        if rules != self.registry.rules {
            info!(
                height = self.head.height.get();
                "height {}: version {rules} of the rules is in force",
                self.head.height
            );
        }
        self.registry = committed.registry.clone();
        self.show_voting();
        // The Mempool answers with `Work` if it has more transactions. It must be told of every
        // block, so this waits if its mailbox is full.
        let ended = HeightEnded {
            committed,
            stalls: std::mem::take(&mut self.stalls),
            fetched: self.fetched.is_some(),
        };
        let notified = self.links.mempool.send(ended).into_actor(self).map(|answer, _, _| {
            if let Err(error) = answer {
                fatal::stop(format!("the mempool is gone: {error}"));
            }
        });
        ctx.spawn(notified);
        if let Some(reply) = self.fetched.take() {
            let _given_up = reply.send(Ok(()));
        }
        if let Some((block, reply)) = self.waiting.take() {
            self.take_fetched(block, reply, ctx);
        }
        self.early.forget_up_to(self.head.height);
        // If there is still something to agree on, the next height is asked for again below, or by
        // the Mempool.
        self.wanted = false;
        self.read_log();
        if self.early.begins(self.height()) || !self.log.is_empty() {
            self.start(ctx);
        } else if (self.head.transactions > 0 || self.coming_rules().is_some()) && !self.committing
        {
            self.seal = Some(ctx.run_later(SEAL_AFTER, |actor, ctx| actor.start(ctx)));
        }
    }

    /// Commits a block that others decided, if it is valid. The answer comes when it is on disk.
    pub(super) fn take_fetched(
        &mut self,
        block: CertifiedBlock,
        reply: FetchedReply,
        ctx: &mut Context<Self>,
    ) {
        let known = block.block.header.height <= self.head.height;
        let height = self.height();
        let lineage = self.links.reader.lineage();
        // Sync may no longer wait for the answer.
        let _given_up = match DecidedBlock::certified(
            block,
            &lineage.network_at(height),
            &self.head,
            &self.registry,
        ) {
            _ if known => reply.send(Ok(())),
            Err(refused) => {
                if refused.is_of_another_state() {
                    error!(
                        height = self.height().get(), error:% = refused;
                        "a quorum has certified a block that does not fit this node's state, so \
                         this node's ledger is probably wrong: stop the node, and run 'minidlt \
                         verify' ({refused})"
                    );
                }
                if refused.is_of_another_chain() && height <= lineage.recovered_at() {
                    error!(
                        height = height.get();
                        "block {height} of a peer does not follow this node's ledger. If all \
                         peers' are so, this ledger is of the branch that the recovery abandoned: \
                         stop the node, move its ledger away, and start it again"
                    );
                }
                reply.send(Err(NotTaken {
                    reason: refused.to_string(),
                    forked: refused.is_of_another_chain(),
                }))
            }
            Ok(block) if lineage.is_abandoned(height, &block.hash) => {
                let reason = format!("the network was recovered from another block {height}");
                reply.send(Err(NotTaken { reason, forked: false }))
            }
            Ok(block) => {
                debug!(
                    height = self.height().get(), block:% = block.hash;
                    "height {}: got block {} from a peer", self.height(), block.hash.short()
                );
                self.fetched = Some(reply);
                return self.commit(block, ctx);
            }
        };
    }
}

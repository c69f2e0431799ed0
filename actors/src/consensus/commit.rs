//! The end of a height: has the Store commit the block that the core decided or that Sync fetched,
//! tells the Mempool, and continues with the next height.

use std::{sync::Arc, time::Instant};

use actix::{ActorFutureExt, AsyncContext, Context, Handler, ResponseActFuture, WrapFuture};
use log::{debug, error, info};
use minidlt_protocol::{
    block::{CertifiedBlock, CertifiedBlockError, DecidedBlock},
    vote::Certificate,
};
use minidlt_services::{
    clock,
    messages::{
        consensus::{FetchedBlock, NotTaken},
        mempool::HeightEnded,
        store::{Commit, CommittedBlock},
    },
};
use minidlt_storage::fatal;
use tokio::sync::oneshot;

use super::{
    Consensus,
    block_times::BlockTime,
    bodies::{Bodies, Body},
    own_evidence,
};

/// The age up to which a block's evidence against this node is logged.
const RECENT_MILLIS: u64 = 3_600_000;

/// Carries the answer to a [`FetchedBlock`]. Sending may fail, as Sync may no longer wait for it.
pub type FetchReply = oneshot::Sender<Result<(), NotTaken>>;

/// A fetched block that came while another block was being committed.
pub struct QueuedBlock {
    block: CertifiedBlock,
    reply: FetchReply,
}

impl Consensus {
    /// Commits the block that the core has decided.
    pub(super) fn on_decided(&mut self, certificate: Certificate, ctx: &mut Context<Self>) {
        let hash = certificate.block;
        let Some(Body { block, transactions }) = self.bodies.take(&hash) else {
            fatal::stop(format!("height {} was decided on a block that is not here", self.height()))
        };

        self.commit(DecidedBlock::decided(block.header, hash, certificate, transactions), ctx);
    }

    /// Ends the height, and has the Store execute and write its block.
    fn commit(&mut self, block: DecidedBlock, ctx: &mut Context<Self>) {
        self.is_committing = true;
        self.publish_commit();
        self.stop_core(ctx);

        let agreement_time = self.end_turn();
        let start = Instant::now();
        let edits = block.transactions.iter().map(|transaction| transaction.edit_count()).sum();

        let request = self.links.store.send(Commit(Arc::new(block))).into_actor(self);
        ctx.spawn(request.map(move |answer, actor, ctx| {
            let committed =
                answer.unwrap_or_else(|error| fatal::stop(format!("the store is gone: {error}")));
            if let Some(agreement) = agreement_time {
                actor.block_times.add(BlockTime { agreement, commit: start.elapsed(), edits });
            }
            actor.on_committed(committed, ctx);
        }));
    }

    /// Ends this node's part in the height, and cancels all its timers.
    pub(super) fn stop_core(&mut self, ctx: &mut Context<Self>) {
        self.core = None;
        self.end_watch(ctx);
        self.cancel_timers(ctx);
        self.cancel_seal(ctx);
    }

    /// Continues once a block is on disk.
    fn on_committed(&mut self, committed: CommittedBlock, ctx: &mut Context<Self>) {
        self.log_commit(&committed);
        self.advance_head(&committed);
        self.notify_mempool(committed, ctx);

        if let Some(reply) = self.fetch_reply.take() {
            let _ = reply.send(Ok(()));
        }
        if let Some(QueuedBlock { block, reply }) = self.queued_block.take() {
            self.commit_fetched(block, reply, ctx);
        }

        self.prepare_next_height(ctx);
    }

    /// Records a committed block in the node's log and in its metrics.
    fn log_commit(&self, committed: &CommittedBlock) {
        let CommittedBlock { head, block, .. } = committed;
        let height = head.height;
        debug!(
            height = height.get(), block:% = head.hash, transactions = head.transactions;
            "height {height}: block {} with {} transactions", head.hash.short(), head.transactions
        );
        self.update_height_metric(height);

        // A node that catches up need not hear of troubles that are long over.
        let age_millis = clock::now().millis().saturating_sub(head.created.millis());
        if age_millis < RECENT_MILLIS
            && let Some(warning) = own_evidence::warning(&self.me, block)
        {
            error!(height = height.get(); "{warning}");
        }

        self.metrics.transactions_committed.inc_by(head.transactions as u64);
    }

    /// Forgets the height that has ended, and adopts the head and the registry after its block.
    fn advance_head(&mut self, committed: &CommittedBlock) {
        let CommittedBlock { head, registry, .. } = committed;
        self.is_committing = false;
        self.pause.committed(Instant::now(), head.transactions);
        self.bodies = Bodies::default();
        self.log.clear();

        if registry.rules != self.registry.rules {
            info!(
                height = head.height.get();
                "height {}: version {} of the rules is in force", head.height, registry.rules
            );
        }

        self.head = head.clone();
        self.registry = registry.clone();
        self.update_voting_metric();
    }

    /// Tells the Mempool of a committed block. It answers with `Work` if it has more transactions.
    fn notify_mempool(&mut self, committed: CommittedBlock, ctx: &mut Context<Self>) {
        let message = HeightEnded {
            committed,
            stalls: std::mem::take(&mut self.stalls),
            fetched: self.fetch_reply.is_some(),
        };

        // The Mempool must learn of every block, so the message waits if its mailbox is full.
        let request = self.links.mempool.send(message).into_actor(self);
        ctx.spawn(request.map(|answer, _, _| {
            if let Err(error) = answer {
                fatal::stop(format!("the mempool is gone: {error}"));
            }
        }));
    }

    /// Begins the next height if other validators, or this node before a crash, have begun it.
    /// Otherwise schedules an empty block, if one is needed.
    fn prepare_next_height(&mut self, ctx: &mut Context<Self>) {
        self.early_messages.forget_up_to(self.head.height);
        // If there is still something to agree on, the start is requested again below, or by the
        // Mempool.
        self.is_start_postponed = false;
        self.restore_log();

        if self.early_messages.begins(self.height()) || !self.log.is_empty() {
            self.start_height(ctx);
            return;
        }

        let needs_block = self.head.transactions > 0 || self.coming_rules().is_some();
        if needs_block && !self.is_committing {
            self.schedule_seal(ctx);
        }
    }
}

impl Handler<FetchedBlock> for Consensus {
    type Result = ResponseActFuture<Self, Result<(), NotTaken>>;

    fn handle(
        &mut self,
        FetchedBlock(block): FetchedBlock,
        ctx: &mut Self::Context,
    ) -> Self::Result {
        let (reply, receiver) = oneshot::channel();
        if self.is_committing {
            self.queued_block = Some(QueuedBlock { block, reply });
        } else {
            self.commit_fetched(block, reply, ctx);
        }

        let answer = async move {
            receiver.await.unwrap_or_else(|_| {
                Err(NotTaken { reason: "another block was fetched instead".into(), forked: false })
            })
        };
        Box::pin(answer.into_actor(self))
    }
}

impl Consensus {
    /// Commits a block that others decided, if it is valid. The reply is sent when it is on disk.
    fn commit_fetched(
        &mut self,
        block: CertifiedBlock,
        reply: FetchReply,
        ctx: &mut Context<Self>,
    ) {
        if block.block.header.height <= self.head.height {
            let _ = reply.send(Ok(()));
            return;
        }

        let block = match self.check_fetched(block) {
            Ok(block) => block,
            Err(refusal) => {
                let _ = reply.send(Err(refusal));
                return;
            }
        };

        let height = self.height();
        debug!(
            height = height.get(), block:% = block.hash;
            "height {height}: got block {} from a peer", block.hash.short()
        );
        self.fetch_reply = Some(reply);
        self.commit(block, ctx);
    }

    /// Checks that a fetched block is certified, follows the head, and was not abandoned by a
    /// recovery.
    fn check_fetched(&self, block: CertifiedBlock) -> Result<DecidedBlock, NotTaken> {
        let height = self.height();
        let lineage = self.links.reader.lineage();
        let network = lineage.network_at(height);

        match DecidedBlock::certified(block, &network, &self.head, &self.registry) {
            Err(error) => {
                self.log_divergence(&error);
                Err(NotTaken { reason: error.to_string(), forked: error.is_of_another_chain() })
            }
            Ok(block) if lineage.is_abandoned(height, &block.hash) => {
                let reason = format!("the network was recovered from another block {height}");
                Err(NotTaken { reason, forked: false })
            }
            Ok(block) => Ok(block),
        }
    }

    /// Tells the operator what to do, if a refused block suggests that this node's ledger is wrong.
    fn log_divergence(&self, error: &CertifiedBlockError) {
        let height = self.height();

        if error.is_of_another_state() {
            error!(
                height = height.get(), error:%;
                "a quorum has certified a block that does not fit this node's state, so this \
                 node's ledger is probably wrong: stop the node, and run 'minidlt verify' ({error})"
            );
        }

        if error.is_of_another_chain() && height <= self.links.reader.lineage().recovered_at() {
            error!(
                height = height.get();
                "block {height} of a peer does not follow this node's ledger. If all peers' are \
                 so, this ledger is of the branch that the recovery abandoned: stop the node, move \
                 its ledger away, and start it again"
            );
        }
    }
}

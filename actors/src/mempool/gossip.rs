//! Brings submitted transactions to all other nodes, and takes theirs.

use actix::{ActorFutureExt, AsyncContext, Context, ResponseActFuture, WrapFuture, fut};
use minidlt_protocol::{
    merkle,
    message::{Content, PoolContent, Recipient as To},
    transaction::TransactionBytes,
    types::{Hash, Identity},
};
use minidlt_services::{
    messages::{network::Class, signer::SignMessage},
    metrics::count,
};
use minidlt_storage::{contracts::ModuleOrigin, fatal};

use super::Mempool;
use crate::check_queue::Owner;

/// Limit: bytes of transactions after which a gossip message is full.
pub(super) const GOSSIP_BYTES: usize = 512 << 10;
/// Limit: most bytes that wait to be gossiped. Beyond this, transactions are gossiped later, if
/// they still wait for a block.
const MAX_OUTBOX_BYTES: usize = 64 << 20;

/// Counted in `frames_dropped`: this node is at its limit. Use a faster machine, or submit less.
const GOSSIP_OUTBOX_FULL: &str = "gossip-outbox-full";

impl Mempool {
    /// Queues a transaction for gossip, unless the outbox is full.
    pub(super) fn gossip(&mut self, author: &Identity, transaction: TransactionBytes) {
        let size = transaction.as_slice().len();
        if self.outbox_bytes + size > MAX_OUTBOX_BYTES {
            count(&self.metrics.frames_dropped, GOSSIP_OUTBOX_FULL);
            return;
        }

        self.outbox_bytes += size;
        self.outbox.push(author, size, transaction);
    }

    /// Sends the outbox to the signer, one batch at a time, addressed to all nodes.
    pub(super) fn flush_gossip(&mut self, ctx: &mut Context<Self>) {
        if self.is_signing_gossip || self.outbox.is_empty() {
            return;
        }

        let mut batch = Vec::new();
        let mut bytes = 0;
        while let Some(transaction) = self.outbox.pop() {
            bytes += transaction.as_slice().len();
            batch.push(transaction);
            if bytes >= GOSSIP_BYTES {
                break;
            }
        }
        self.outbox_bytes -= bytes;

        self.is_signing_gossip = true;
        let sign_message = SignMessage {
            recipient: To::All,
            class: Class::Transactions,
            content: Content::Pool(PoolContent::Gossip(batch)),
        };
        let signing =
            self.links.signer.send(sign_message).into_actor(self).map(|answer, actor, ctx| {
                if let Err(error) = answer {
                    fatal::stop(format!("the signer is gone: {error}"));
                }
                actor.is_signing_gossip = false;
                actor.flush_gossip(ctx);
            });
        ctx.spawn(signing);
    }

    /// Handles gossip from a peer: checks the transactions that are new to this node, and passes
    /// them on for admission to the pool.
    ///
    /// The returned future is ready at once, unless too many of the peer's transactions are being
    /// checked. Then it waits for this check, which slows the peer's session down.
    pub(super) fn take_gossip(
        &mut self,
        peer: Identity,
        transactions: Vec<TransactionBytes>,
        ctx: &mut Context<Self>,
    ) -> ResponseActFuture<Self, ()> {
        let hashed =
            transactions.into_iter().map(|bytes| (merkle::leaf_hash(bytes.as_slice()), bytes));
        let is_fetched =
            |leaf: &Hash| self.assembly.as_ref().is_some_and(|block| block.has_fetched(leaf));
        let (leaves, new): (Vec<_>, Vec<_>) = hashed
            .filter(|(leaf, _)| self.pool.by_leaf(leaf).is_none() && !is_fetched(leaf))
            .unzip();

        // Mark them as being checked, so that the assembly of a block can defer fetching them.
        self.unchecked_gossip.extend(&leaves);
        let check_and_admit =
            self.check(Owner::Peer(peer.clone()), &new).map(move |checked, actor, ctx| {
                leaves.iter().for_each(|leaf| _ = actor.unchecked_gossip.remove(leaf));
                actor.admit_from_peer(checked, ModuleOrigin::Submitted, ctx);
            });

        if self.check_queue.must_wait(&peer) {
            return Box::pin(check_and_admit);
        }
        ctx.spawn(check_and_admit);
        Box::pin(fut::ready(()))
    }
}

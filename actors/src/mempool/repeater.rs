//! Gossips again what was submitted to this node and still waits for a block. Gossip can get lost:
//! no validator is connected, a queue is full, or a validator's pool is. If this node does not
//! propose blocks, nobody else would then ever commit the transaction.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::{Duration, Instant},
};

use actix::{Context, Handler};
use minidlt_protocol::types::{Hash, Identity};
use minidlt_services::messages::network::PeerChanged;

use super::{Mempool, gossip::GOSSIP_BYTES};

/// Limit: how long a transaction waits for a block until it is gossiped again. The time doubles
/// with each repetition, up to [`REPEAT_LATEST`]: if blocks are slow, gossip must not slow them
/// down more. It begins anew when the first validator connects.
const REPEAT_AFTER: Duration = Duration::from_secs(3);
const REPEAT_LATEST: Duration = Duration::from_secs(60);
/// Limit: the time between two messages with repeated transactions.
pub(super) const REPEAT_EVERY: Duration = Duration::from_millis(500);
/// Transactions that have left the pool and are still remembered, beside as many as wait there.
const MAX_GONE: usize = 16_384;

/// What to gossip again, and the nodes that are there to hear it.
#[derive(Default)]
pub(super) struct Repeater {
    /// When each transaction is due, and how long it has waited for that.
    due: BTreeMap<(Instant, Hash), Duration>,
    connected: BTreeSet<Identity>,
}

impl Repeater {
    pub fn add(&mut self, id: Hash) {
        self.wait(id, REPEAT_AFTER);
    }

    fn wait(&mut self, id: Hash, time: Duration) {
        self.due.insert((Instant::now() + time, id), time);
    }

    fn next(&mut self, now: Instant) -> Option<(Hash, Duration)> {
        let next = self.due.first_entry().filter(|next| next.key().0 <= now)?;
        let ((_, id), waited) = next.remove_entry();
        Some((id, waited))
    }
}

impl Mempool {
    /// Gossips one message of transactions that have waited for long. What waits to be gossiped for
    /// the first time goes before them.
    pub(super) fn repeat_gossip(&mut self, ctx: &mut Context<Self>) {
        if self.is_signing_gossip {
            return;
        }
        let now = Instant::now();
        let mut bytes = 0;
        while bytes < GOSSIP_BYTES
            && let Some((id, waited)) = self.repeater.next(now)
        {
            if let Some(transaction) = self.pool.get(&id).cloned() {
                bytes += transaction.size();
                self.gossip(&transaction.author, transaction.bytes.clone());
                self.repeater.wait(id, (2 * waited).min(REPEAT_LATEST));
            }
        }
        self.flush_gossip(ctx);
    }

    /// Forgets what has left the pool, if that is much.
    pub(super) fn tidy_repeating(&mut self) {
        if self.repeater.due.len() > 2 * self.pool.len() + MAX_GONE {
            self.repeater.due.retain(|(_, id), _| self.pool.get(id).is_some());
        }
    }
}

impl Handler<PeerChanged> for Mempool {
    type Result = ();

    /// If no validator was connected, everything is due when the first one connects.
    fn handle(&mut self, PeerChanged { peer, connected }: PeerChanged, ctx: &mut Self::Context) {
        if !connected {
            self.repeater.connected.remove(&peer);
            return;
        }
        let validators = self.links.members.validators();
        let is_first = !self.repeater.connected.iter().any(|other| validators.get(other).is_some());
        self.repeater.connected.insert(peer.clone());
        if is_first && validators.get(&peer).is_some() {
            let now = Instant::now();
            let waiting = std::mem::take(&mut self.repeater.due);
            self.repeater.due =
                waiting.into_keys().map(|(_, id)| ((now, id), REPEAT_AFTER)).collect();
            self.repeat_gossip(ctx);
        }
    }
}

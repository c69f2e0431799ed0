//! Keeps the logins the same at all nodes of one organisation. No other node gets them, or is
//! believed.

use std::{mem, sync::Arc, time::Duration};

use actix::{Actor, ActorFutureExt, AsyncContext, Context, Handler, Recipient, WrapFuture};
use minidlt_logic::gossip::{Gossip, Hashes};
use minidlt_protocol::{
    merkle,
    message::{Content, LoginMessage},
    types::Identity,
};
pub use minidlt_services::logins::{LoginError, LoginStore, Logins};
use minidlt_services::{
    blocking,
    members::Members,
    messages::{
        network::{FromPeer, PeerChanged},
        signer::SignMessage,
    },
};
use tokio::sync::watch;

use crate::gossip::{Messages, Round, run_rounds};

/// A message may be lost.
const REPEAT_EVERY: Duration = Duration::from_secs(30);

pub struct LoginExchange {
    me: Identity,
    store: Arc<LoginStore>,
    changes: watch::Receiver<Arc<Logins>>,
    members: Members,
    signer: Recipient<SignMessage>,
    /// The keys are the numbers of the buckets.
    gossip: Gossip<usize>,
    received: Vec<Vec<u8>>,
}

impl LoginExchange {
    pub fn new(
        me: Identity,
        store: Arc<LoginStore>,
        members: Members,
        signer: Recipient<SignMessage>,
    ) -> Self {
        Self {
            me,
            changes: store.changes(),
            store,
            members,
            signer,
            gossip: Gossip::default(),
            received: Vec::new(),
        }
    }

    fn round(&mut self) -> Round<Self> {
        self.gossip.is_due |= self.changes.borrow_and_update().has_changed();
        if self.gossip.peers.is_empty() || !self.gossip.begin_round() {
            return None;
        }

        let store = self.store.clone();
        let received = mem::take(&mut self.received);
        let merged = blocking::or_stop(move || {
            // The store logs the error, and the other node sends its buckets again.
            let _unwritten = store.merge(&received);
            let buckets = store.now().buckets();
            let own = buckets.iter().map(|bucket| merkle::leaf_hash(bucket)).enumerate().collect();
            (own, buckets)
        });
        let round = merged.into_actor(self).map(|(own, all), actor, _| actor.messages(&own, &all));
        Some(Box::pin(round))
    }

    fn messages(&mut self, own: &Hashes<usize>, buckets: &[Vec<u8>]) -> Messages {
        let mut messages = Vec::new();
        for (node, peer) in &mut self.gossip.peers {
            let mut send = |message| messages.push((node.clone(), Content::Logins(message)));
            for number in peer.push(own) {
                send(LoginMessage::Bucket(buckets[number].clone().into()));
            }
            if let Some(hashes) = peer.announce(own) {
                send(LoginMessage::Have(hashes.into_values().collect()));
            }
        }
        messages
    }
}

impl Actor for LoginExchange {
    type Context = Context<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        run_rounds(self.signer.clone(), Self::round, ctx);
        ctx.run_interval(REPEAT_EVERY, |actor, _| actor.gossip.announce_again());
    }
}

impl Handler<PeerChanged> for LoginExchange {
    type Result = ();

    fn handle(&mut self, PeerChanged { peer, connected }: PeerChanged, _: &mut Self::Context) {
        if peer.organisation == self.me.organisation {
            self.gossip.set_connected(peer, connected);
        }
    }
}

impl Handler<FromPeer<LoginMessage>> for LoginExchange {
    type Result = ();

    fn handle(
        &mut self,
        FromPeer { peer, content }: FromPeer<LoginMessage>,
        _: &mut Self::Context,
    ) {
        // A message may outlast its connection.
        let is_connected = self.members.programs().known_by(&peer).is_some();
        if peer.organisation != self.me.organisation || !is_connected {
            return;
        }

        let sender = self.gossip.sender(peer);
        match content {
            LoginMessage::Have(has) if has.len() == Logins::BUCKETS => {
                sender.on_have(has.into_iter().enumerate().collect())
            }
            LoginMessage::Bucket(bucket) if self.received.len() < Logins::BUCKETS => {
                self.received.push(bucket.into_vec())
            }
            _ => {}
        }
    }
}

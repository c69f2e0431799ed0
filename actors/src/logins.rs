//! Keeps the logins the same at all nodes of one organisation. No other node gets them, or is
//! believed.
//!
//! Each node tells the hashes of its buckets when they change, and sends the buckets that differ
//! from the other's.

use std::{collections::BTreeMap, mem, sync::Arc, time::Duration};

use actix::{Actor, ActorFutureExt, AsyncContext, Context, Handler, Recipient, WrapFuture};
use minidlt_protocol::{
    merkle,
    message::{Content, LoginMessage},
    types::{Hash, Identity},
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
    siblings: BTreeMap<Identity, Sibling>,
    received: Vec<Vec<u8>>,
}

/// The hashes that another node was told last, and those that it told last.
#[derive(Default)]
struct Sibling {
    told: Vec<Hash>,
    has: Vec<Hash>,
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
            siblings: BTreeMap::new(),
            received: Vec::new(),
        }
    }

    fn round(&mut self) -> Round<Self> {
        if self.siblings.is_empty() || !self.changes.borrow_and_update().has_changed() {
            return None;
        }

        let store = self.store.clone();
        let received = mem::take(&mut self.received);
        let merged = blocking::or_stop(move || {
            // The store logs the error, and the other node sends its buckets again.
            let _unwritten = store.merge(&received);
            store
                .now()
                .buckets()
                .into_iter()
                .map(|bucket| (merkle::leaf_hash(&bucket), bucket))
                .collect::<Vec<_>>()
        });
        Some(Box::pin(merged.into_actor(self).map(|buckets, actor, _| actor.messages(&buckets))))
    }

    fn messages(&mut self, buckets: &[(Hash, Vec<u8>)]) -> Messages {
        let own: Vec<_> = buckets.iter().map(|(hash, _)| *hash).collect();
        let mut messages = Vec::new();
        for (peer, Sibling { told, has }) in &mut self.siblings {
            let have =
                (mem::replace(told, own.clone()) != own).then(|| LoginMessage::Have(own.clone()));
            // Until the other node tells again, it is taken to have what it was sent.
            let differing = buckets.iter().zip(has).filter_map(|((hash, bucket), theirs)| {
                (mem::replace(theirs, *hash) != *hash)
                    .then(|| LoginMessage::Bucket(bucket.clone().into()))
            });
            messages.extend(differing.chain(have).map(|one| (peer.clone(), Content::Logins(one))));
        }
        messages
    }

    /// `None` for another organisation's node, and for one whose message has outlasted its
    /// connection.
    fn sibling(&mut self, peer: Identity) -> Option<&mut Sibling> {
        let is_connected = self.members.programs().known_by(&peer).is_some();
        (peer.organisation == self.me.organisation && is_connected).then(|| {
            self.changes.mark_changed();
            self.siblings.entry(peer).or_default()
        })
    }
}

impl Actor for LoginExchange {
    type Context = Context<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        run_rounds(self.signer.clone(), Self::round, ctx);
        ctx.run_interval(REPEAT_EVERY, |actor, _| {
            actor.siblings.values_mut().for_each(|sibling| sibling.told.clear());
            actor.changes.mark_changed();
        });
    }
}

impl Handler<PeerChanged> for LoginExchange {
    type Result = ();

    fn handle(&mut self, PeerChanged { peer, connected }: PeerChanged, _: &mut Self::Context) {
        if !connected {
            self.siblings.remove(&peer);
        } else if let Some(sibling) = self.sibling(peer) {
            sibling.told.clear();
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
        let has_room = self.received.len() < Logins::BUCKETS;
        match (self.sibling(peer), content) {
            (Some(sibling), LoginMessage::Have(has)) if has.len() == Logins::BUCKETS => {
                sibling.has = has
            }
            (Some(_), LoginMessage::Bucket(bucket)) if has_room => {
                self.received.push(bucket.into_vec())
            }
            _ => {}
        }
    }
}

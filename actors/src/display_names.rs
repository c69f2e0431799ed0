//! Display names ([`minidlt_protocol::display_names`]). This actor has those of its own
//! organisation signed, and exchanges all with the other nodes.
//!
//! ```text
//! a change here ── Have ──▶ other nodes ── Get, where their hash differs ──▶ here ── Got ──▶ a change there
//! ```

use std::{collections::BTreeMap, io, mem, sync::Arc, time::Duration};

use actix::{
    Actor, ActorFutureExt, AsyncContext, Context, Handler, Recipient, ResponseActFuture, WrapFuture,
};
use minidlt_logic::gossip::Gossip;
use minidlt_protocol::{
    display_names::{NameMessage, Naming, SignedNaming},
    limits::MAX_MEMBERS,
    message::Content,
    types::{Hash, Identity, Name},
};
use minidlt_services::{
    blocking, clock,
    members::Members,
    messages::{
        display_names::SetDisplayName,
        network::{FromPeer, PeerChanged},
        signer::{SignMessage, SignNaming},
        sync::Progress,
    },
    metrics::{Metrics, count},
};
use minidlt_storage::display_names::NameStore;
use tokio::sync::{Mutex, watch};

use crate::gossip::{Messages, Round, run_rounds};

/// How often other nodes are told what this one has, even without a change.
const TELL_EVERY: Duration = Duration::from_secs(60);
/// Limit: display names after which an answer takes no further organisation. The rest follows in
/// the next round.
const ANSWER_NAMINGS: usize = 1_024;

/// Counted in `messages_refused`: a message about display names was longer than the members can
/// make it.
const TOO_MANY_NAMES: &str = "too-many-names";

#[derive(Clone)]
pub struct Links {
    pub me: Identity,
    /// The id of the network at block 0.
    pub origin: Hash,
    pub store: Arc<NameStore>,
    pub members: Members,
    pub progress: watch::Receiver<Progress>,
    pub sign: Recipient<SignNaming>,
    pub signer: Recipient<SignMessage>,
    pub metrics: Arc<Metrics>,
}

pub struct DisplayNames {
    links: Links,
    gossip: Gossip<Name>,
    /// Not verified yet.
    offered: BTreeMap<Identity, Vec<SignedNaming>>,
    /// Held while a user's change is made, so that others wait without a thread.
    setting: Arc<Mutex<()>>,
}

impl Links {
    /// Keeps what can be believed of each list.
    async fn keep(&self, lists: Vec<Vec<SignedNaming>>) -> io::Result<()> {
        let store = self.store.clone();
        let origin = self.origin;
        let registry = self.members.registry();
        let kept = blocking::or_stop(move || {
            store.change(|namings| {
                for list in lists {
                    let news = namings.verify_news(list, &origin, &registry, clock::now());
                    news.into_iter().for_each(|one| namings.put(one));
                }
                namings.forget_removed(&registry);
            })
        });
        kept.await
    }

    /// One at a time, so that no vote waits for many.
    async fn signed(&self, namings: Vec<Naming>) -> Vec<SignedNaming> {
        let mut signed = Vec::new();
        for naming in namings {
            // The Signer ends only when the node does.
            signed.extend(
                self.sign
                    .send(SignNaming { origin: self.origin, naming })
                    .await
                    .into_iter()
                    .flatten(),
            );
        }
        signed
    }

    /// A ledger that is behind may have keys that were replaced since, and lack users.
    fn is_caught_up(&self) -> bool {
        *self.progress.borrow() == Progress::CaughtUp
    }

    async fn take_and_renew(self, mut offered: Vec<Vec<SignedNaming>>) {
        if self.is_caught_up() {
            let stale = self.store.now().to_renew(&self.me.organisation, &self.members.registry());
            offered.push(self.signed(stale).await);
            if let Err(error) = self.keep(offered).await {
                log::warn!(error:%; "changes of display names cannot be written, and are fetched \
                                     again: {error}");
            }
        }
    }
}

impl DisplayNames {
    pub fn new(links: Links) -> Self {
        Self { links, gossip: Gossip::default(), offered: BTreeMap::new(), setting: Arc::default() }
    }

    fn round(&mut self) -> Round<Self> {
        if !self.gossip.begin_round() {
            return None;
        }

        let offered = mem::take(&mut self.offered).into_values().collect();
        let taken = self.links.clone().take_and_renew(offered).into_actor(self);
        Some(Box::pin(taken.map(|(), actor, _| actor.messages())))
    }

    fn messages(&mut self) -> Messages {
        let namings = self.links.store.now();
        let own = namings.digests();
        let mut messages = Vec::new();
        for (node, peer) in &mut self.gossip.peers {
            let have = peer.announce(&own).map(NameMessage::Have);
            let get = if self.links.is_caught_up() { peer.ask(&own) } else { None };
            let got = peer.answer(ANSWER_NAMINGS, |name| namings.of(name).cloned().collect());

            let all = [have, get.map(NameMessage::Get), got.map(NameMessage::Got)];
            for message in all.into_iter().flatten() {
                messages.push((node.clone(), Content::DisplayNames(message)));
            }
        }
        messages
    }

    /// When the ledger changes, more of what others have can be believed, and own signatures may be
    /// outdated.
    fn follow(
        &self,
        mut members: Members,
        mut progress: watch::Receiver<Progress>,
        ctx: &mut Context<Self>,
    ) {
        let was_caught_up = self.links.is_caught_up();
        let news = async move {
            let is_other = |now: &Progress| (*now == Progress::CaughtUp) != was_caught_up;
            let goes_on = tokio::select! {
                changed = members.changed(false) => changed.is_some(),
                changed = progress.wait_for(is_other) => changed.is_ok(),
            };
            (goes_on, members, progress)
        };
        ctx.spawn(news.into_actor(self).map(|(goes_on, members, progress), actor, ctx| {
            actor.gossip.ask_again();
            if goes_on {
                actor.follow(members, progress, ctx);
            }
        }));
    }
}

impl Actor for DisplayNames {
    type Context = Context<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        self.follow(self.links.members.clone(), self.links.progress.clone(), ctx);
        run_rounds(self.links.signer.clone(), Self::round, ctx);
        ctx.run_interval(TELL_EVERY, |actor, _| actor.gossip.announce_again());
    }
}

impl Handler<SetDisplayName> for DisplayNames {
    type Result = ResponseActFuture<Self, io::Result<()>>;

    fn handle(
        &mut self,
        SetDisplayName { user, name }: SetDisplayName,
        _: &mut Self::Context,
    ) -> Self::Result {
        let links = self.links.clone();
        let setting = self.setting.clone();
        let set = async move {
            let _alone = setting.lock().await;
            let naming = links.store.now().next(user, name, clock::now());
            links.keep(vec![links.signed(vec![naming.clone()]).await]).await?;
            match links.store.now().get(&naming.user) {
                Some(last) if last.naming.changed >= naming.changed => Ok(()),
                _ => Err(io::Error::other(
                    "this node is not active on the ledger, or cannot sign with the key that it \
                     has there",
                )),
            }
        };
        Box::pin(set.into_actor(self).map(|set, actor, _| {
            actor.gossip.is_due = true;
            set
        }))
    }
}

impl Handler<PeerChanged> for DisplayNames {
    type Result = ();

    fn handle(&mut self, PeerChanged { peer, connected }: PeerChanged, _: &mut Self::Context) {
        self.gossip.set_connected(peer, connected);
    }
}

impl Handler<FromPeer<NameMessage>> for DisplayNames {
    type Result = ();

    fn handle(&mut self, FromPeer { peer, content }: FromPeer<NameMessage>, _: &mut Self::Context) {
        // A message may outlast its connection.
        if self.links.members.programs().known_by(&peer).is_none() {
            return;
        }

        let offered = self.offered.entry(peer.clone()).or_default();
        let sender = self.gossip.sender(peer);
        match content {
            NameMessage::Have(has) if has.len() <= MAX_MEMBERS => sender.on_have(has),
            NameMessage::Get(wants) if wants.len() <= MAX_MEMBERS => sender.on_get(wants),
            NameMessage::Got(got) if offered.len() + got.len() <= MAX_MEMBERS + ANSWER_NAMINGS => {
                offered.extend(got)
            }
            _ => count(&self.links.metrics.messages_refused, TOO_MANY_NAMES),
        }
    }
}

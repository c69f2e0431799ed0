//! Display names ([`minidlt_protocol::display_names`]). This actor has those of its own
//! organisation signed, and exchanges all with the other nodes.
//!
//! ```text
//! a change here ── Have ──▶ other nodes ── Get, where their hash differs ──▶ here ── Got ──▶ a change there
//! ```
//!
//! A node also tells what it has when another connects, and once a minute: a message may be lost.

use std::{
    collections::{BTreeMap, BTreeSet},
    io, mem,
    sync::Arc,
    time::Duration,
};

use actix::{
    Actor, ActorFutureExt, AsyncContext, Context, Handler, Recipient, ResponseActFuture, WrapFuture,
};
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
    connected: BTreeMap<Identity, Exchange>,
    /// Held while a user's change is made, so that others wait without a thread.
    setting: Arc<Mutex<()>>,
    /// There is something for the next round.
    is_due: bool,
}

/// What is exchanged with another node.
#[derive(Default)]
struct Exchange {
    /// What it was told last.
    told: BTreeMap<Name, Hash>,
    /// What it told last, and whether it was asked for that.
    has: BTreeMap<Name, Hash>,
    is_asked: bool,
    wants: BTreeSet<Name>,
    /// Not verified yet.
    offered: Vec<SignedNaming>,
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
        Self { links, connected: BTreeMap::new(), setting: Arc::default(), is_due: false }
    }

    fn round(&mut self) -> Round<Self> {
        if !mem::take(&mut self.is_due) {
            return None;
        }

        let offered =
            self.connected.values_mut().map(|exchange| mem::take(&mut exchange.offered)).collect();
        let taken = self.links.clone().take_and_renew(offered).into_actor(self);
        Some(Box::pin(taken.map(|(), actor, _| actor.messages())))
    }

    /// What each node is told, asked and answered in this round.
    fn messages(&mut self) -> Messages {
        let namings = self.links.store.now();
        let mut messages = Vec::new();
        let own = namings.digests();
        for (peer, exchange) in &mut self.connected {
            let mut send = |message| messages.push((peer.clone(), Content::DisplayNames(message)));
            if exchange.told != own {
                exchange.told.clone_from(&own);
                send(NameMessage::Have(own.clone()));
            }
            if self.links.is_caught_up() && !mem::replace(&mut exchange.is_asked, true) {
                let others =
                    exchange.has.iter().filter(|(name, hash)| own.get(*name) != Some(*hash));
                let others: Vec<Name> = others.map(|(name, _)| name.clone()).collect();
                if !others.is_empty() {
                    send(NameMessage::Get(others));
                }
            }
            let mut answer = Vec::new();
            while answer.len() < ANSWER_NAMINGS
                && let Some(organisation) = exchange.wants.pop_first()
            {
                answer.extend(namings.of(&organisation).cloned());
            }
            if !answer.is_empty() {
                send(NameMessage::Got(answer));
            }
            self.is_due |= !exchange.wants.is_empty();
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
            actor.connected.values_mut().for_each(|exchange| exchange.is_asked = false);
            actor.is_due = true;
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
        ctx.run_interval(TELL_EVERY, |actor, _| {
            actor.connected.values_mut().for_each(|exchange| exchange.told.clear());
            actor.is_due = true;
        });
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
            actor.is_due = true;
            set
        }))
    }
}

impl Handler<PeerChanged> for DisplayNames {
    type Result = ();

    fn handle(&mut self, PeerChanged { peer, connected }: PeerChanged, _: &mut Self::Context) {
        if connected {
            self.connected.insert(peer, Exchange::default());
            self.is_due = true;
        } else {
            self.connected.remove(&peer);
        }
    }
}

impl Handler<FromPeer<NameMessage>> for DisplayNames {
    type Result = ();

    fn handle(&mut self, FromPeer { peer, content }: FromPeer<NameMessage>, _: &mut Self::Context) {
        let Some(exchange) = self.connected.get_mut(&peer) else { return };
        match content {
            NameMessage::Have(has) if has.len() <= MAX_MEMBERS => {
                (exchange.has, exchange.is_asked) = (has, false)
            }
            NameMessage::Get(wants) if wants.len() <= MAX_MEMBERS => {
                exchange.wants = wants.into_iter().collect()
            }
            NameMessage::Got(got)
                if exchange.offered.len() + got.len() <= MAX_MEMBERS + ANSWER_NAMINGS =>
            {
                exchange.offered.extend(got);
            }
            _ => return count(&self.links.metrics.messages_refused, TOO_MANY_NAMES),
        }
        self.is_due = true;
    }
}

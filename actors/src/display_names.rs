//! Display names ([`minidlt_protocol::display_names`]). This actor has those of its own
//! organisation signed, and exchanges all with the other nodes.
//!
//! ```text
//! a change here ── Have ──▶ other nodes ── Get, where their hash differs ──▶ here ── Got ──▶ a change there
//! ```
//!
//! A node also tells what it has when another connects, and once a minute: a message may be lost.
//! Messages only note what is to be done. That is done in rounds, one at a time, so no node can
//! make this one work more by sending more.

use std::{
    collections::{BTreeMap, BTreeSet},
    io, mem,
    sync::Arc,
    time::Duration,
};

use actix::{
    Actor, ActorFutureExt, AsyncContext, Context, Handler, Recipient, ResponseActFuture, WrapFuture,
};
use actix_rt::task::spawn_blocking;
use minidlt_protocol::{
    display_names::{NameMessage, Naming, SignedNaming},
    limits::MAX_MEMBERS,
    message::{Content, Recipient as To},
    types::{Hash, Identity, Name},
};
use minidlt_services::{
    clock,
    members::Members,
    messages::{
        display_names::SetDisplayName,
        network::{Class, FromPeer, PeerChanged},
        signer::{SignMessage, SignNaming},
        sync::Progress,
    },
    metrics::{Metrics, count},
};
use minidlt_storage::{display_names::NameStore, fatal};
use tokio::sync::{Mutex, watch};

/// How often other nodes are told what this one has, even without a change.
const TELL_EVERY: Duration = Duration::from_secs(60);
/// Limit: least time between two rounds about display names. In each, another node gets at most one
/// answer.
const ROUND_PAUSE: Duration = Duration::from_millis(200);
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
    is_in_round: bool,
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
        let kept = spawn_blocking(move || {
            store.change(|namings| {
                for list in lists {
                    let news = namings.verify_news(list, &origin, &registry, clock::now());
                    news.into_iter().for_each(|one| namings.put(one));
                }
                namings.forget_removed(&registry);
            })
        });
        kept.await.unwrap_or_else(|error| fatal::stop(error))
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
        Self {
            links,
            connected: BTreeMap::new(),
            setting: Arc::default(),
            is_in_round: false,
            is_due: false,
        }
    }

    fn soon(&mut self, ctx: &mut Context<Self>) {
        self.is_due = true;
        if !mem::replace(&mut self.is_in_round, true) {
            ctx.run_later(ROUND_PAUSE, Self::round);
        }
    }

    fn round(&mut self, ctx: &mut Context<Self>) {
        self.is_due = false;
        let offered =
            self.connected.values_mut().map(|exchange| mem::take(&mut exchange.offered)).collect();
        let taken = self.links.clone().take_and_renew(offered).into_actor(self);
        let sent = taken.then(|(), actor, _| {
            let messages = actor.messages();
            let signer = actor.links.signer.clone();
            let sent = async move {
                for (peer, message) in messages {
                    let recipient = To::One(peer);
                    let content = Content::DisplayNames(message);
                    let _ended =
                        signer.send(SignMessage { recipient, class: Class::Sync, content }).await;
                }
            };
            sent.into_actor(actor)
        });
        ctx.spawn(sent.map(|(), actor, ctx| {
            actor.is_in_round = false;
            if actor.is_due {
                actor.soon(ctx);
            }
        }));
    }

    /// What each node is told, asked and answered in this round.
    fn messages(&mut self) -> Vec<(Identity, NameMessage)> {
        let namings = self.links.store.now();
        let mut messages = Vec::new();
        let own = namings.digests();
        for (peer, exchange) in &mut self.connected {
            let mut send = |message| messages.push((peer.clone(), message));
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
            actor.soon(ctx);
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
        ctx.run_interval(TELL_EVERY, |actor, ctx| {
            actor.connected.values_mut().for_each(|exchange| exchange.told.clear());
            actor.soon(ctx);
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
        Box::pin(set.into_actor(self).map(|set, actor, ctx| {
            actor.soon(ctx);
            set
        }))
    }
}

impl Handler<PeerChanged> for DisplayNames {
    type Result = ();

    fn handle(&mut self, PeerChanged { peer, connected }: PeerChanged, ctx: &mut Self::Context) {
        if connected {
            self.connected.insert(peer, Exchange::default());
            self.soon(ctx);
        } else {
            self.connected.remove(&peer);
        }
    }
}

impl Handler<FromPeer<NameMessage>> for DisplayNames {
    type Result = ();

    fn handle(
        &mut self,
        FromPeer { peer, content }: FromPeer<NameMessage>,
        ctx: &mut Self::Context,
    ) {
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
        self.soon(ctx);
    }
}

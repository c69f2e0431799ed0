//! Custody: gets the contents of private records that this node's organisation holds and this node lacks, and gives
//! contents to other nodes that may have them.
//!
//! ```text
//! new block ─▶ what it says of private records ─▶ vault ── lacks a content ──▶ ask a node of a holder
//!                                                   └──── purged, or its term is over ──▶ destroyed
//! ```
//!
//! A node that endorses a private record has its content before the record is on the ledger (`endorsement`). The other
//! nodes of its organisation get it here, and so do readers and a node that has lost its disk. Each content is checked against the
//! root on the ledger. Attachments come piece by piece ([`fetch`]). Documents go the same way, with all organisations as
//! their holders.

mod fetch;
mod refill;
mod search;
mod undecided;
mod vault;
mod worker;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use actix::{Actor, ActorFutureExt, AsyncContext, Context, Handler, Recipient, WrapFuture};
use minidlt_protocol::{
    block::Head,
    limits::MAX_PROPOSED,
    message::{Content, PrivateMessage, Recipient as To},
    private::{ContentId, PrivateContent},
    types::{Hash, Height, Identity, Timestamp},
};
use minidlt_services::{
    blocking,
    log_limit::LogLimit,
    members::Members,
    messages::{
        mempool::ListUndecided,
        network::{Class, FromPeer, PeerChanged},
        signer::SignMessage,
    },
    metrics::{ASKED_TOO_SOON, Metrics, TOO_MANY_TRANSACTIONS, count},
    throttle::Throttle,
};
use minidlt_storage::{fatal, ledger::reader::Reader, vault::Vault};
use tokio::sync::watch;

pub(crate) use self::fetch::fetch_attachments;
use self::{
    fetch::Fetches,
    search::SearchProgress,
    worker::{Asks, ContentCounts, Worker},
};
pub use self::{refill::Refill, vault::open_vault, worker::DiskError};

/// Limit: the time until another node is asked for a private record.
const ASK_AGAIN: Duration = Duration::from_secs(3);
/// How often terms are looked at while there are no blocks, and whether a content was lost.
const LOOK_EVERY: Duration = Duration::from_secs(60);

/// Counted in `messages_refused`: a node sent a private record or an attachment that is not the one on the ledger. Ask
/// its operator.
const PRIVATE_CONTENT: &str = "private-content";

pub struct Links {
    pub reader: Reader,
    pub vault: Arc<Vault>,
    pub members: Members,
    pub signer: Recipient<SignMessage>,
    pub undecided: Recipient<ListUndecided>,
}

pub struct Custody {
    me: Identity,
    links: Links,
    metrics: Arc<Metrics>,
    connected: BTreeSet<Identity>,
    /// The last of the contents that were asked for. The next ones come after it.
    asked: Option<ContentId>,
    /// The records of the latest requests. The first answer to those leads to the next, so no node sets the pace.
    awaited: BTreeSet<Hash>,
    /// Whether it is being found out what to ask for, and whether to do that again afterwards.
    is_asking: bool,
    ask_again: bool,
    /// Whether all that is lacking was asked for since the timer was set.
    all_asked: bool,
    /// How often all that is lacking was asked for without success. It selects the next node.
    rounds: usize,
    /// The same for the contents of undecided transactions.
    undecided_rounds: usize,
    /// Whether the timer for asking again runs.
    is_timed: bool,
    /// The nodes with a message of each kind that is being worked on. Another one is ignored: its sender asks again.
    under_way: BTreeSet<(Identity, MessageKind)>,
    fetching: Fetches,
    /// The next question for pieces of each node, while the one before is being answered.
    pieces_asked: BTreeMap<Identity, (ContentId, u64)>,
    refusals: LogLimit,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum MessageKind {
    Get,
    Got,
    GetPieces,
    GetUndecided,
    GotUndecided,
}

impl Custody {
    pub fn new(me: Identity, links: Links, metrics: Arc<Metrics>) -> Self {
        Self {
            me,
            links,
            metrics,
            connected: BTreeSet::new(),
            asked: None,
            awaited: BTreeSet::new(),
            is_asking: false,
            ask_again: false,
            all_asked: false,
            rounds: 0,
            undecided_rounds: 0,
            is_timed: false,
            under_way: BTreeSet::new(),
            fetching: Fetches::default(),
            pieces_asked: BTreeMap::new(),
            refusals: LogLimit::default(),
        }
    }

    fn worker(&self) -> Worker {
        let Links { reader, vault, members, .. } = &self.links;
        let (reader, vault, members) = (reader.clone(), vault.clone(), members.clone());
        Worker { reader, vault, members, organisation: self.me.organisation.clone() }
    }

    /// Runs work that reads much on a blocking thread.
    fn blocking<T, W>(&self, work: W) -> impl Future<Output = T> + use<T, W>
    where
        T: Send + 'static,
        W: FnOnce(&Worker) -> Result<T, DiskError> + Send + 'static,
    {
        let worker = self.worker();
        blocking::or_stop(move || work(&worker).unwrap_or_else(|error| fatal::stop(error)))
    }

    /// Searches the ledger from a height on, up to the head, and then each new block.
    fn search(&mut self, from: Height, written: Height, mut heads: watch::Receiver<Head>, ctx: &mut Context<Self>) {
        let head = heads.borrow_and_update().clone();
        let searched = self.blocking(move |worker| worker.search(from, written, &head)).into_actor(self);
        let next = searched.then(move |SearchProgress { reached, written, is_at_head, found }, actor, ctx| {
            if found {
                actor.ask(ctx);
            }
            let next = async move {
                // Without the Store, there are no more blocks.
                if is_at_head && heads.changed().await.is_err() { None } else { Some(heads) }
            };
            next.into_actor(actor).map(move |heads, _, _| heads.map(|heads| (reached, written, heads)))
        });
        ctx.spawn(next.map(|next, actor, ctx| {
            if let Some((reached, written, heads)) = next {
                actor.search(reached, written, heads, ctx);
            }
        }));
    }

    /// Asks other nodes for the contents that are lacking, and sets the timer for asking again.
    fn ask(&mut self, ctx: &mut Context<Self>) {
        if std::mem::replace(&mut self.is_asking, true) {
            self.ask_again = true;
            return;
        }
        let (connected, rounds, after, me) = (self.connected.clone(), self.rounds, self.asked, self.me.clone());
        let asked = self.blocking(move |worker| worker.whom_to_ask(&me, &connected, after, rounds)).into_actor(self);
        ctx.spawn(asked.map(|Asks { lacking, last, is_all, contents, attachments }, actor, ctx| {
            actor.is_asking = false;
            actor.metrics.private_lacking.set(lacking as i64);
            actor.awaited = contents.values().flatten().copied().collect();
            for (peer, ids) in contents {
                actor.send(peer, PrivateMessage::Get(ids), ctx);
            }
            // Others come first in each round, so that what cannot be had holds up nothing.
            let mut attachments = attachments;
            let first = actor.rounds.checked_rem(attachments.len()).unwrap_or_default();
            attachments.rotate_left(first);
            for (peer, wanted) in attachments {
                actor.fetch(peer, wanted, None, ctx);
            }
            actor.asked = last;
            actor.all_asked |= is_all;
            if lacking == 0 {
                actor.rounds = 0;
            } else if !actor.is_timed {
                actor.is_timed = true;
                ctx.run_later(ASK_AGAIN, |actor, ctx| {
                    actor.is_timed = false;
                    actor.rounds += usize::from(std::mem::take(&mut actor.all_asked));
                    actor.ask(ctx);
                });
            }
            if std::mem::take(&mut actor.ask_again) {
                actor.ask(ctx);
            }
        }));
    }

    fn send(&self, peer: Identity, message: PrivateMessage, ctx: &mut Context<Self>) {
        let content = Content::Private(message);
        let sent = self.links.signer.send(SignMessage { recipient: To::One(peer), class: Class::Sync, content });
        // The Signer ends only when the node does.
        ctx.spawn(sent.into_actor(self).map(|_ended, _, _| ()));
    }

    /// Gives a node the contents that it may have.
    fn give(&self, peer: Identity, ids: Vec<Hash>, ctx: &mut Context<Self>) {
        let organisation = peer.organisation.clone();
        let found = self.blocking(move |worker| worker.find_for(&organisation, &ids)).into_actor(self);
        ctx.spawn(found.map(move |found, actor, ctx| {
            actor.under_way.remove(&(peer.clone(), MessageKind::Get));
            if !found.is_empty() {
                actor.send(peer, PrivateMessage::Got(found), ctx);
            }
        }));
    }

    /// Gives a node pieces of an attachment that it may have.
    fn give_pieces(&self, peer: Identity, id: ContentId, from: u64, ctx: &mut Context<Self>) {
        let organisation = peer.organisation.clone();
        let found = self.blocking(move |worker| worker.pieces_for(&organisation, &id, from));
        let (signer, receiver) = (self.links.signer.clone(), peer.clone());
        let sent = async move {
            let mut throttle = Throttle::default();
            for (number, bytes) in found.await {
                let size = bytes.len();
                let bytes = bytes.into();
                let piece = PrivateMessage::Piece { record: id.record, attachment: id.root, number, bytes };
                let (recipient, content) = (To::One(receiver.clone()), Content::Private(piece));
                // The Signer ends only when the node does.
                let _ended = signer.send(SignMessage { recipient, class: Class::Sync, content }).await;
                throttle.after(size).await;
            }
        };
        ctx.spawn(sent.into_actor(self).map(move |(), actor, ctx| match actor.pieces_asked.remove(&peer) {
            Some((id, from)) => actor.give_pieces(peer, id, from, ctx),
            None => drop(actor.under_way.remove(&(peer, MessageKind::GetPieces))),
        }));
    }

    /// Keeps contents that a node sent.
    fn take(&self, peer: Identity, got: Vec<(Hash, PrivateContent)>, ctx: &mut Context<Self>) {
        let first = got.first().map(|(id, _)| *id);
        let kept = self.blocking(move |worker| worker.keep(got)).into_actor(self);
        ctx.spawn(kept.map(move |ContentCounts { good, bad }, actor, ctx| {
            if bad > 0 {
                count(&actor.metrics.messages_refused, PRIVATE_CONTENT);
                if let Some(more) = actor.refusals.allow() {
                    log::warn!(
                        peer:%, held_back = more; "{peer} sent contents that do not fit their private records{more}"
                    );
                }
            }
            actor.under_way.remove(&(peer, MessageKind::Got));
            if good > 0 && (actor.asked.is_none() || first.is_some_and(|id| actor.awaited.contains(&id))) {
                actor.awaited.clear();
                actor.ask(ctx);
            }
        }));
    }
}

impl Actor for Custody {
    type Context = Context<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        let reached = self.worker().begin().unwrap_or_else(|error| fatal::stop(error));
        self.search(reached, reached, self.links.reader.heads(), ctx);
        self.ask(ctx);
        ctx.run_interval(LOOK_EVERY, |actor, ctx| {
            // Whether a transaction that waits has expired is known after the next block.
            let forgotten = actor.blocking(|worker| worker.forget(Timestamp::default())).into_actor(actor);
            ctx.spawn(forgotten.map(|(), actor, ctx| {
                if !actor.is_timed {
                    actor.ask(ctx);
                }
            }));
        });
    }
}

impl Handler<PeerChanged> for Custody {
    type Result = ();

    fn handle(&mut self, PeerChanged { peer, connected }: PeerChanged, ctx: &mut Self::Context) {
        if !connected {
            self.connected.remove(&peer);
            self.pieces_asked.remove(&peer);
        } else if self.connected.insert(peer) && self.is_timed {
            self.ask(ctx);
        }
    }
}

impl Handler<FromPeer<PrivateMessage>> for Custody {
    type Result = ();

    fn handle(&mut self, FromPeer { peer, content }: FromPeer<PrivateMessage>, ctx: &mut Self::Context) {
        let (kind, count_of) = match &content {
            PrivateMessage::Get(ids) => (MessageKind::Get, ids.len()),
            PrivateMessage::Got(got) => (MessageKind::Got, got.len()),
            PrivateMessage::GetUndecided(ids) => (MessageKind::GetUndecided, ids.len()),
            PrivateMessage::GotUndecided(got) => (MessageKind::GotUndecided, got.len()),
            PrivateMessage::GetPieces { .. } => (MessageKind::GetPieces, 1),
            PrivateMessage::Piece { .. } => {
                let PrivateMessage::Piece { record, attachment, number, bytes } = content else { return };
                let id = ContentId { record, root: attachment };
                return self.arrived(&peer, id, (number, bytes.into_vec()), ctx);
            }
        };
        if count_of > MAX_PROPOSED {
            count(&self.metrics.messages_refused, TOO_MANY_TRANSACTIONS);
        } else if self.under_way.insert((peer.clone(), kind)) {
            match content {
                PrivateMessage::Get(ids) => self.give(peer, ids, ctx),
                PrivateMessage::Got(got) => self.take(peer, got, ctx),
                PrivateMessage::GetUndecided(ids) => self.give_undecided(peer, ids, ctx),
                PrivateMessage::GotUndecided(got) => self.take_undecided(peer, got, ctx),
                PrivateMessage::GetPieces { record, attachment, from } => {
                    self.give_pieces(peer, ContentId { record, root: attachment }, from, ctx);
                }
                PrivateMessage::Piece { .. } => {}
            }
        } else if let PrivateMessage::GetPieces { record, attachment, from } = content {
            self.pieces_asked.insert(peer, (ContentId { record, root: attachment }, from));
        } else {
            count(&self.metrics.messages_refused, ASKED_TOO_SOON);
        }
    }
}

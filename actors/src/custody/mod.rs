//! Custody: gets the contents of private records that this node's organisation holds and this node
//! lacks, and gives contents to other nodes that may have them.
//!
//! It does the I/O for [`minidlt_logic::custody`], which has the decisions. After a start, the node
//! is ready once its [`recovery`] has passed blocks, search, contents and index.
//!
//! A node that endorses a private record has its content before the record is on the ledger
//! (`endorsement`). The other nodes of its organisation get it here, and so do readers and a node
//! that has lost its disk. Each content is checked against the root on the ledger. Attachments come
//! piece by piece ([`fetch`]). Documents, the attachments of public transactions, go the same way,
//! with all organisations as their holders.
//!
//! The *vault* is the node's store of private contents. A record's *term* is the time for which its
//! content is kept. An *undecided* transaction waits for the keeper of a private book.

mod fetch;
mod messages;
mod recovery;
mod refill;
mod replicator;
mod scrub;
mod undecided;
mod vault;
mod worker;

use std::{
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
    sync::Arc,
    time::Duration,
};

use actix::{
    Actor, ActorFutureExt, AsyncContext, Context, Handler, Recipient, ResponseActFuture,
    ResponseFuture, WrapFuture,
};
pub use minidlt_logic::custody::Tally;
use minidlt_logic::{
    custody::{Contents, Search, find_for, keep_fetched},
    stores::VaultStore as _,
};
use minidlt_protocol::{
    limits::MAX_PROPOSED,
    message::{Content, PrivateMessage, Recipient as To},
    private::ContentId,
    types::{Hash, Identity, Timestamp},
};
use minidlt_services::{
    log_limit::LogLimit,
    members::Members,
    messages::{
        mempool::ListUndecided,
        network::{Class, FromPeer, PeerChanged},
        signer::SignMessage,
        sync::Progress,
    },
    metrics::{ASKED_TOO_SOON, Metrics, TOO_MANY_TRANSACTIONS, count},
    recovery::RecoveryStage,
    throttle::Throttle,
};
use minidlt_storage::{ledger::reader::Reader, vault::Vault};
use tokio::{
    sync::{oneshot, watch},
    time::timeout,
};

pub(crate) use self::fetch::fetch_attachments;
use self::{
    fetch::Fetches,
    messages::{AskForContents, KeepContents, Transport},
    recovery::Recovery,
    replicator::Replicator,
    worker::Worker,
};
pub use self::{refill::Refill, vault::VaultSettings};

/// How often terms are looked at while there are no blocks.
const LOOK_EVERY: Duration = Duration::from_secs(60);

/// Counted in `messages_refused`: a node sent a private record or an attachment that is not the one
/// on the ledger. Ask its operator.
const PRIVATE_CONTENT: &str = "private-content";

pub struct Links {
    pub reader: Reader,
    pub vault: Arc<Vault>,
    pub members: Members,
    pub signer: Recipient<SignMessage>,
    pub undecided: Recipient<ListUndecided>,
    pub progress: watch::Receiver<Progress>,
}

pub struct Custody {
    me: Identity,
    links: Links,
    metrics: Arc<Metrics>,
    worker: Worker,
    connected: watch::Sender<BTreeSet<Identity>>,
    /// The request for contents that each node has yet to answer.
    awaited: BTreeMap<Identity, OpenRequest>,
    /// How often the contents of undecided transactions were asked for. It selects the next node.
    undecided_rounds: usize,
    /// The sender and kind of each message that is being processed. A second message with the same
    /// sender and kind is ignored: its sender asks again.
    under_way: BTreeSet<(Identity, MessageKind)>,
    fetching: Fetches,
    /// Each node's next request for pieces, held while its previous request is being answered.
    pieces_asked: BTreeMap<Identity, (ContentId, u64)>,
    refusals: LogLimit,
}

struct OpenRequest {
    ids: Vec<Hash>,
    answer: oneshot::Sender<Contents>,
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
        let Links { reader, vault, members, .. } = &links;
        members.set_recovery(RecoveryStage::Blocks);
        let organisation = me.organisation.clone();
        Self {
            worker: Worker {
                reader: reader.clone(),
                vault: vault.clone(),
                members: members.clone(),
                organisation,
            },
            me,
            links,
            metrics,
            connected: watch::Sender::default(),
            awaited: BTreeMap::new(),
            undecided_rounds: 0,
            under_way: BTreeSet::new(),
            fetching: Fetches::default(),
            pieces_asked: BTreeMap::new(),
            refusals: LogLimit::default(),
        }
    }

    fn send(&self, peer: Identity, message: PrivateMessage, ctx: &mut Context<Self>) {
        let content = Content::Private(message);
        let sent = self.links.signer.send(SignMessage {
            recipient: To::One(peer),
            class: Class::Sync,
            content,
        });
        // The Signer ends only when the node does.
        ctx.spawn(sent.into_actor(self).map(|_ended, _, _| ()));
    }

    /// Gives a node the contents that it may have. An empty answer spares it the wait.
    fn give(&mut self, peer: Identity, ids: Vec<Hash>, ctx: &mut Context<Self>) {
        if !self.begin(&peer, MessageKind::Get) {
            return;
        }

        let organisation = peer.organisation.clone();
        let found = self
            .worker
            .blocking(move |worker| find_for(&worker.node(), &organisation, &ids))
            .into_actor(self);
        ctx.spawn(found.map(move |found, actor, ctx| {
            actor.under_way.remove(&(peer.clone(), MessageKind::Get));
            actor.send(peer, PrivateMessage::Got(found), ctx);
        }));
    }

    /// Gives a node pieces of an attachment that it may have.
    fn give_pieces(&self, peer: Identity, id: ContentId, from: u64, ctx: &mut Context<Self>) {
        let organisation = peer.organisation.clone();
        let found = self.worker.blocking(move |worker| {
            let mut pieces = worker.pieces_for(&organisation, &id, from)?;
            if pieces.is_empty() && worker.admits_lack(&organisation, &id)? {
                pieces.push((PrivateMessage::NO_PIECE, Vec::new()));
            }
            Ok(pieces)
        });

        let signer = self.links.signer.clone();
        let receiver = peer.clone();
        let sent = async move {
            let mut throttle = Throttle::default();
            for (number, bytes) in found.await {
                let size = bytes.len();
                let bytes = bytes.into();
                let piece =
                    PrivateMessage::Piece { record: id.record, attachment: id.root, number, bytes };
                let recipient = To::One(receiver.clone());
                let content = Content::Private(piece);
                // The Signer ends only when the node does.
                let _ended =
                    signer.send(SignMessage { recipient, class: Class::Sync, content }).await;
                throttle.after(size).await;
            }
        };

        ctx.spawn(sent.into_actor(self).map(move |(), actor, ctx| {
            match actor.pieces_asked.remove(&peer) {
                Some((id, from)) => actor.give_pieces(peer, id, from, ctx),
                None => drop(actor.under_way.remove(&(peer, MessageKind::GetPieces))),
            }
        }));
    }

    /// Hands received contents to the request that waits for them. If none waits any more, they are
    /// still checked and stored.
    fn take(&mut self, peer: Identity, mut contents: Contents, ctx: &mut Context<Self>) {
        let is_answer =
            |open: &OpenRequest| contents.first().is_none_or(|(id, _)| open.ids.contains(id));
        if self.awaited.get(&peer).is_some_and(is_answer)
            && let Some(open) = self.awaited.remove(&peer)
        {
            let Err(late) = open.answer.send(contents) else { return };
            contents = late;
        }

        if self.begin(&peer, MessageKind::Got) {
            let kept = self.handle(KeepContents { peer: peer.clone(), contents }, ctx);
            ctx.spawn(
                kept.map(move |_, actor, _| _ = actor.under_way.remove(&(peer, MessageKind::Got))),
            );
        }
    }

    /// Returns `false` if an earlier message of this kind is still being worked on.
    fn begin(&mut self, peer: &Identity, kind: MessageKind) -> bool {
        let is_free = self.under_way.insert((peer.clone(), kind));
        if !is_free {
            count(&self.metrics.messages_refused, ASKED_TOO_SOON);
        }
        is_free
    }
}

/// Searches the ledger up to its head, and then each new block.
async fn follow(replicator: Rc<Replicator>, metrics: Arc<Metrics>) {
    let worker = &replicator.worker;
    let mut heads = worker.reader.heads();
    let mut holds_private = worker.blocking(Worker::holds_private).await;
    let mut search = worker.blocking(|worker| Search::resume(&worker.node())).await;

    loop {
        let head = heads.borrow_and_update().clone();
        let target = head.clone();
        let found;
        (found, search) =
            worker.blocking(move |worker| Ok((worker.search(&mut search, &target)?, search))).await;

        if !found.is_empty() {
            let ids = found.clone();
            holds_private =
                holds_private || worker.blocking(move |worker| worker.is_any_private(&ids)).await;
            replicator.request(found).await;
        }

        if holds_private {
            metrics
                .private_copies
                .set(worker.reader.registry().active_nodes_of(&worker.organisation) as i64);
        }

        // Without the Store, there are no more blocks.
        if search.is_at(&head) && heads.changed().await.is_err() {
            return;
        }
    }
}

impl Actor for Custody {
    type Context = Context<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        let transport = Transport {
            contents: ctx.address().recipient(),
            attachment: ctx.address().recipient(),
            keep: ctx.address().recipient(),
        };
        let replicator =
            Replicator::new(self.worker.clone(), self.connected.subscribe(), transport);

        actix_rt::spawn(follow(replicator.clone(), self.metrics.clone()));
        actix_rt::spawn(replicator.clone().retry());
        actix_rt::spawn(scrub::run(self.worker.clone(), self.metrics.clone()));
        actix_rt::spawn(replicator.clone().count(self.metrics.clone()));
        actix_rt::spawn(
            Recovery { me: self.me.clone(), replicator, progress: self.links.progress.clone() }
                .run(),
        );

        ctx.run_interval(LOOK_EVERY, |actor, ctx| {
            let metrics = actor.metrics.clone();
            let measure = move |worker: &Worker| {
                metrics.private_quota_percent.set(worker.vault.quota_percent().cast_signed());
                Ok(())
            };
            ctx.spawn(actor.worker.blocking(measure).into_actor(actor));

            // The zero time expires no waiting transaction: only the next block shows whether one
            // has expired.
            let forget = |worker: &Worker| {
                let ledger = Timestamp::default();
                worker.vault.forget_expired(ledger, worker.time_for_terms(ledger))?;
                Ok(())
            };
            ctx.spawn(actor.worker.blocking(forget).into_actor(actor));
        });
    }
}

impl Handler<AskForContents> for Custody {
    type Result = ResponseFuture<Option<Contents>>;

    fn handle(&mut self, ask: AskForContents, ctx: &mut Self::Context) -> Self::Result {
        let (answer, answered) = oneshot::channel();
        if self.connected.borrow().contains(&ask.peer) {
            self.send(ask.peer.clone(), PrivateMessage::Get(ask.ids.clone()), ctx);
            self.awaited.insert(ask.peer, OpenRequest { ids: ask.ids, answer });
        }
        Box::pin(async move { timeout(ask.timeout, answered).await.ok()?.ok() })
    }
}

impl Handler<KeepContents> for Custody {
    type Result = ResponseActFuture<Self, bool>;

    fn handle(
        &mut self,
        KeepContents { peer, contents }: KeepContents,
        _: &mut Self::Context,
    ) -> Self::Result {
        let kept = self
            .worker
            .blocking(move |worker| keep_fetched(&worker.node(), contents))
            .into_actor(self);
        Box::pin(kept.map(move |Tally { forged, .. }, actor, _| {
            if forged > 0 {
                count(&actor.metrics.messages_refused, PRIVATE_CONTENT);
                if let Some(more) = actor.refusals.allow() {
                    log::warn!(
                        peer:%,
                        held_back = more;
                        "{peer} sent contents that do not fit their private records{more}"
                    );
                }
            }
            forged == 0
        }))
    }
}

impl Handler<PeerChanged> for Custody {
    type Result = ();

    fn handle(&mut self, PeerChanged { peer, connected }: PeerChanged, _: &mut Self::Context) {
        if connected {
            self.connected.send_if_modified(|all| all.insert(peer));
        } else {
            self.connected.send_if_modified(|all| all.remove(&peer));
            self.pieces_asked.remove(&peer);
            self.awaited.remove(&peer);
        }
    }
}

impl Handler<FromPeer<PrivateMessage>> for Custody {
    type Result = ();

    fn handle(
        &mut self,
        FromPeer { peer, content }: FromPeer<PrivateMessage>,
        ctx: &mut Self::Context,
    ) {
        let length = match &content {
            PrivateMessage::Get(ids) | PrivateMessage::GetUndecided(ids) => ids.len(),
            PrivateMessage::Got(got) => got.len(),
            PrivateMessage::GotUndecided(got) => got.len(),
            PrivateMessage::GetPieces { .. } | PrivateMessage::Piece { .. } => 1,
        };

        match content {
            _ if length > MAX_PROPOSED => {
                count(&self.metrics.messages_refused, TOO_MANY_TRANSACTIONS)
            }
            PrivateMessage::Get(ids) => self.give(peer, ids, ctx),
            PrivateMessage::Got(got) => self.take(peer, got, ctx),
            PrivateMessage::GetUndecided(ids) => self.give_undecided(peer, ids, ctx),
            PrivateMessage::GotUndecided(got) => self.take_undecided(peer, got, ctx),
            PrivateMessage::GetPieces { record, attachment, from } => {
                let id = ContentId { record, root: attachment };
                if self.under_way.insert((peer.clone(), MessageKind::GetPieces)) {
                    self.give_pieces(peer, id, from, ctx);
                } else {
                    self.pieces_asked.insert(peer, (id, from));
                }
            }
            PrivateMessage::Piece {
                record, attachment, number: PrivateMessage::NO_PIECE, ..
            } => {
                self.not_there(&peer, &ContentId { record, root: attachment }, ctx);
            }
            PrivateMessage::Piece { record, attachment, number, bytes } => {
                self.arrived(
                    &peer,
                    ContentId { record, root: attachment },
                    (number, bytes.into_vec()),
                    ctx,
                );
            }
        }
    }
}

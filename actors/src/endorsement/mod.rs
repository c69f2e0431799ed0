//! Endorsement. As a gateway, this node collects the endorsements that transactions need from the
//! peers of organisations. As a peer, it endorses transactions for other gateways.
//!
//! ```text
//! API ──── Collect ──▶ collecting ── Propose ──▶ peers     (this file and collector.rs: the gateway)
//!   ▲                     │  ▲───── Answers ─────  ▲ │
//!   └──── id, or refusals ┤                        │ ▼
//!                         ▼             checked, own rules, signed      (endorser.rs: the peer)
//!                         │             with private contents on disk    (holder.rs)
//!                      Mempool
//! ```
//!
//! The rules for collecting are in `minidlt_protocol::endorsement`, and those for endorsing in
//! `minidlt_logic`. Messages to a node go in batches: while one is being signed, the next one
//! gathers. So a single transaction leaves at once, and many leave in few messages.

mod collector;
mod endorser;
mod grace;
mod holder;
mod outbox;
mod share_signature;
mod taken_back;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use actix::{
    Actor, ActorFutureExt, AsyncContext, Context, Handler, Recipient, ResponseActFuture,
    WrapFuture, fut,
};
use minidlt_config::Endorse;
use minidlt_logic::stores::VaultStore as _;
use minidlt_protocol::{
    endorsement::EndorsementContent,
    message::{Content, Recipient as To},
    private::{ContentId, WithContent},
    types::{Hash, Identity},
};
use minidlt_services::{
    log_limit::LogLimit,
    members::Members,
    messages::{
        mempool::SubmitEndorsed,
        network::{Class, FromPeer, PeerChanged},
        signer::{SignEndorsements, SignMessage},
        verifier::{Rules, VerifyTransactions},
    },
    metrics::Metrics,
};
use minidlt_storage::fatal;
use tokio::sync::Semaphore;

use crate::{check_queue::CheckQueue, mailbox::answer_of};
use collector::Collections;
pub use holder::ContentStore;
use outbox::Outbox;
use taken_back::TakenBack;

/// The other actors that Endorsement uses, and who is enrolled.
pub struct Links {
    /// On one thread for each core.
    pub verifiers: Recipient<VerifyTransactions>,
    /// On the actor's own thread.
    pub near: Recipient<VerifyTransactions>,
    pub sign_message: Recipient<SignMessage>,
    pub sign: Recipient<SignEndorsements>,
    pub mempool: Recipient<SubmitEndorsed>,
    pub members: Members,
    pub contents: ContentStore,
}

/// Time limits. Tests set shorter ones if they would have to wait.
#[derive(Debug, Clone, Copy)]
pub struct Limits {
    /// The time for a node to answer, before another node of its organisation is asked.
    pub answer: Duration,
    /// The longest time for all endorsements of a transaction, or the request's `timeout` if that
    /// is less. Then it is refused, with what each node said.
    pub collect: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        Self { answer: Duration::from_secs(1), collect: Duration::from_secs(5) }
    }
}

pub struct Settings {
    pub me: Identity,
    /// The hash of the genesis.
    pub network: Hash,
    pub endorse: Endorse,
    pub limits: Limits,
}

pub struct Endorsement {
    me: Identity,
    network: Hash,
    links: Links,
    limits: Limits,
    /// What the operator lets this node endorse.
    endorse: Endorse,
    metrics: Arc<Metrics>,
    checking: CheckQueue,
    connected: BTreeSet<Identity>,
    outboxes: BTreeMap<Identity, Outbox>,
    collecting: Collections,
    taken_back: TakenBack,
    /// Lets only one batch at a time go to the Signer, so that a vote waits behind one small batch
    /// at most.
    signing: Arc<Semaphore>,
    refusals: LogLimit,
}

impl Endorsement {
    pub fn new(settings: Settings, links: Links, metrics: Arc<Metrics>) -> Self {
        let Settings { me, network, endorse, limits } = settings;
        Self {
            me,
            network,
            endorse,
            checking: CheckQueue::new(
                links.verifiers.clone(),
                links.near.clone(),
                Rules::Endorsing,
            ),
            links,
            limits,
            metrics,
            connected: BTreeSet::new(),
            outboxes: BTreeMap::new(),
            collecting: Collections::default(),
            taken_back: TakenBack::default(),
            signing: Arc::new(Semaphore::new(1)),
            refusals: LogLimit::default(),
        }
    }

    /// What waits to be sent to a node. `None` if the node is not connected.
    fn outbox(&mut self, peer: &Identity) -> Option<&mut Outbox> {
        self.connected.contains(peer).then(|| self.outboxes.entry(peer.clone()).or_default())
    }

    /// Sends a node the next batch of what waits for it. The batch after that follows when this one
    /// is signed.
    fn flush(&mut self, peer: &Identity, ctx: &mut Context<Self>) {
        let collecting = &self.collecting;
        let Some(outbox) = self.outboxes.get_mut(peer) else { return };
        let vault = &self.links.contents.vault;
        let read =
            |ids: &[ContentId]| vault.get_all(ids).unwrap_or_else(|error| fatal::stop(error));
        let Some(content) = outbox.next(|id| collecting.expects(id, peer), read) else { return };
        if !matches!(content, EndorsementContent::Answers(_)) {
            self.await_answers(peer, ctx);
        }
        let content = Content::Endorsement(content);
        let sign_message =
            SignMessage { recipient: To::One(peer.clone()), class: Class::Transactions, content };
        let peer = peer.clone();
        let stamped = self.links.sign_message.send(sign_message).into_actor(self).map(
            move |answer, actor, ctx| {
                answer_of(answer, "signer");
                if let Some(outbox) = actor.outboxes.get_mut(&peer) {
                    outbox.stamped();
                }
                actor.flush(&peer, ctx);
            },
        );
        ctx.spawn(stamped);
    }

    fn flush_all(&mut self, ctx: &mut Context<Self>) {
        let peers: Vec<Identity> = self.outboxes.keys().cloned().collect();
        peers.iter().for_each(|peer| self.flush(peer, ctx));
    }

    /// Sets the time limit for the answers to the batch that was just handed to the Signer.
    fn await_answers(&mut self, peer: &Identity, ctx: &mut Context<Self>) {
        let Some(outbox) = self.outboxes.get(peer) else { return };
        let asked: Vec<Hash> = outbox.last_proposed().to_vec();
        let peer = peer.clone();
        ctx.run_later(self.limits.answer, move |actor, ctx| {
            actor.answers_are_due(&peer, &asked, ctx)
        });
    }
}

impl Actor for Endorsement {
    type Context = Context<Self>;
}

impl Handler<FromPeer<EndorsementContent>> for Endorsement {
    type Result = ResponseActFuture<Self, ()>;

    fn handle(
        &mut self,
        from: FromPeer<EndorsementContent>,
        ctx: &mut Self::Context,
    ) -> Self::Result {
        let FromPeer { peer, content } = from;
        match content {
            EndorsementContent::Propose(transactions) => {
                self.proposed(peer, transactions, vec![], ctx)
            }
            EndorsementContent::ProposePrivate(private) => {
                let (transactions, contents) = private
                    .into_iter()
                    .map(|WithContent { transaction, content }| (transaction, content))
                    .unzip();
                self.proposed(peer, transactions, contents, ctx)
            }
            EndorsementContent::Answers(answers) => {
                self.answered(&peer, answers, ctx);
                Box::pin(fut::ready(()))
            }
        }
    }
}

impl Handler<PeerChanged> for Endorsement {
    type Result = ();

    fn handle(&mut self, PeerChanged { peer, connected }: PeerChanged, ctx: &mut Self::Context) {
        if connected {
            self.connected.insert(peer);
        } else {
            self.connected.remove(&peer);
            // A batch may still be with the Signer. What waits behind it can no longer be sent.
            if let Some(outbox) = self.outboxes.get_mut(&peer) {
                outbox.clear();
            }
            self.lost(&peer, ctx);
        }
    }
}

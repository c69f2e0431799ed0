//! Proposals: transactions that wait for the endorsements of people ([`minidlt_protocol::proposals`]). This actor takes them
//! from this node's API and from other nodes, passes them on, and submits them when everybody has signed who was asked.
//!
//! ```text
//! API ──── Propose ──▶ checked ──▶ kept, on disk ──▶ told to all other nodes
//! peers ── Got ──────▶    │                    └───▶ complete ──▶ Mempool, or Endorsement if only peers are missing
//! ```
//!
//! Each node tells the others what it has when they connect, and once a minute: a message may be lost. It asks each for what
//! it lacks, one message at a time.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use actix::{Actor, ActorFutureExt, AsyncContext, Context, Handler, Recipient, ResponseActFuture, WrapFuture, fut};
use actix_rt::task::spawn_blocking;
use minidlt_protocol::{
    block::{Head, SharedTransaction},
    endorsement::lacks_only_peers,
    limits::{MAX_PROPOSED, MAX_PROPOSED_BYTES},
    message::{Content, Recipient as To},
    proposals::{MAX_PROPOSALS, NotKept, ProposalDigest, ProposalMessage, divide},
    transaction::{Refusal, TransactionBytes, id_of, open},
    types::{Hash, Identity, RulesVersion, Timestamp},
};
use minidlt_services::{
    members::Members,
    messages::{
        endorsement::Collect,
        mempool::{Admission, Submit},
        network::{Class, FromPeer, PeerChanged},
        proposals::{Propose, Withdraw},
        signer::SignMessage,
        verifier::{Rules, VerifyTransactions},
    },
    metrics::{ASKED_TOO_SOON, Metrics, TOO_MANY_TRANSACTIONS, count},
};
pub use minidlt_storage::proposals::ProposalStore;
use minidlt_storage::{fatal, ledger::reader::Reader};
use tokio::sync::watch;

use crate::{
    check_queue::{Amount, CheckQueue, Owner},
    mailbox::answer_of,
    verifier::refuse_on_panic,
};

/// How often other nodes are told everything, and what is over is forgotten.
const LOOK_EVERY: Duration = Duration::from_secs(60);

/// Counted in `messages_refused`: a proposal came that this node did not ask for, or not any more.
const UNASKED_PROPOSAL: &str = "unasked-proposal";

pub struct Links {
    pub store: Arc<ProposalStore>,
    pub reader: Reader,
    pub members: Members,
    /// On one thread for each core.
    pub verifiers: Recipient<VerifyTransactions>,
    /// On the actor's own thread.
    pub near: Recipient<VerifyTransactions>,
    pub signer: Recipient<SignMessage>,
    pub mempool: Recipient<Submit>,
    pub endorsement: Recipient<Collect>,
}

pub struct Proposals {
    network: Hash,
    links: Links,
    metrics: Arc<Metrics>,
    checking: CheckQueue,
    connected: BTreeMap<Identity, Exchange>,
    /// The last change that the other nodes were told of.
    told: u64,
    /// Those that need no more signatures of people, and are not on the ledger yet.
    complete: BTreeSet<Hash>,
}

/// What is exchanged with another node.
#[derive(Default)]
struct Exchange {
    /// What it has and this node lacks.
    wanted: BTreeSet<Hash>,
    /// What it was asked for and has not sent.
    asked: BTreeSet<Hash>,
    /// What it has sent is being checked.
    is_taking: bool,
    /// An answer for it is being signed.
    is_giving: bool,
}

type Admissions = Vec<Result<SharedTransaction, NotKept>>;

impl Proposals {
    pub fn new(network: Hash, links: Links, metrics: Arc<Metrics>) -> Self {
        let checking = CheckQueue::new(links.verifiers.clone(), links.near.clone(), Rules::Submitted);
        let (connected, complete) = (BTreeMap::new(), BTreeSet::new());
        Self { network, links, metrics, checking, connected, told: 0, complete }
    }

    /// Checks proposals, and keeps them.
    fn take(&mut self, owner: Owner, proposals: &[TransactionBytes]) -> ResponseActFuture<Self, Admissions> {
        let divided: Vec<_> = proposals.iter().map(|proposal| refuse_on_panic(|| divide(proposal))).collect();
        let transactions: Vec<TransactionBytes> = divided.iter().flatten().map(|(bytes, _)| bytes.clone()).collect();
        let (checked, amount) = (self.checking.check(&owner, &transactions, None), Amount::of(&transactions));
        let (store, registry) = (self.links.store.clone(), self.links.members.registry());
        let is_of_user = matches!(owner, Owner::User(_));
        let taken = async move {
            let mut checked = checked.await.into_iter();
            let keep = move || {
                let each = divided.into_iter().map(|divided| {
                    let (_, endorsements) = divided?;
                    let transaction = checked.next().unwrap_or(Err(Refusal::AlreadyPending))?;
                    refuse_on_panic(|| {
                        if is_of_user {
                            store.check_new(&transaction, &endorsements, &registry)?;
                        }
                        store.take(&transaction, endorsements, &registry)
                    })
                });
                each.collect()
            };
            spawn_blocking(keep).await.unwrap_or_else(|error| fatal::stop(error))
        };
        Box::pin(taken.into_actor(self).map(move |taken, actor, _| {
            actor.checking.ended(&owner, amount);
            taken
        }))
    }

    /// Does what is to be done after each change of the proposals and after each block.
    fn follow(&self, (mut changes, mut heads): (watch::Receiver<u64>, watch::Receiver<Head>), ctx: &mut Context<Self>) {
        let news = async move {
            let changed = tokio::select! {
                changed = changes.changed() => changed,
                changed = heads.changed() => changed,
            };
            (changed.is_ok(), (changes, heads))
        };
        ctx.spawn(news.into_actor(self).map(|(goes_on, news), actor, ctx| {
            actor.tell_news(ctx);
            actor.forget_committed();
            // Without the Store, there are no more blocks.
            if goes_on {
                actor.follow(news, ctx);
            }
        }));
    }

    fn tell_news(&mut self, ctx: &mut Context<Self>) {
        let (news, changed) = {
            let proposals = self.links.store.now();
            if proposals.changes() == self.told {
                return;
            }
            let changed: Vec<SharedTransaction> = proposals.since(self.told).cloned().collect();
            let news = proposals.known_since(self.told);
            self.told = proposals.changes();
            self.complete.retain(|id| proposals.get(id).is_some());
            (news, changed)
        };
        self.tell_all(&news, ctx);
        let registry = self.links.members.registry();
        for proposal in changed.into_iter().filter(|proposal| lacks_only_peers(proposal, &registry)) {
            self.submit(proposal, ctx);
        }
    }

    fn tell_all(&self, known: &[ProposalDigest], ctx: &mut Context<Self>) {
        if !known.is_empty() {
            self.connected.keys().for_each(|peer| self.send(peer, ProposalMessage::Have(known.to_vec()), ctx));
        }
    }

    fn send(&self, peer: &Identity, message: ProposalMessage, ctx: &mut Context<Self>) {
        // The Signer ends only when the node does.
        ctx.spawn(self.sent(peer, message).into_actor(self).map(|_ended, _, _| ()));
    }

    fn sent(&self, peer: &Identity, message: ProposalMessage) -> impl Future<Output = ()> + use<> {
        // The first release would close the connection.
        let understands = self.links.members.programs().known_by(peer) >= Some(RulesVersion::SECOND);
        let (recipient, content) = (To::One(peer.clone()), Content::Proposals(message));
        let signer = self.links.signer.clone();
        async move {
            if understands {
                let _ended = signer.send(SignMessage { recipient, class: Class::Sync, content }).await;
            }
        }
    }

    /// Submits a complete proposal. All nodes may try: only the author's gateways succeed.
    fn submit(&mut self, proposal: SharedTransaction, ctx: &mut Context<Self>) {
        self.complete.insert(proposal.id);
        let (id, caller) = (proposal.id, proposal.author.clone());
        let (mempool, endorsement) = (self.links.mempool.clone(), self.links.endorsement.clone());
        let submitted = async move {
            let submit = Submit { caller: caller.clone(), transactions: vec![proposal.bytes.clone()] };
            let refusal = match answer_of(mempool.send(submit).await, "mempool").pop() {
                Some(Ok(Admission::Admitted(_))) | None => return,
                Some(Err(refusal)) => refusal,
                Some(Ok(Admission::LacksEndorsements { transaction, .. })) => {
                    let collect = Collect { caller, transactions: vec![transaction], within: Duration::MAX };
                    match answer_of(endorsement.send(collect).await, "endorsement").pop() {
                        Some(Err(not_taken)) => not_taken.refusal,
                        _ => return,
                    }
                }
            };
            if !matches!(refusal, Refusal::AlreadyPending | Refusal::AlreadyCommitted) {
                log::debug!(
                    transaction:% = id, error:% = refusal; "proposal {id} is not submitted by this node: {refusal}"
                );
            }
        };
        ctx.spawn(submitted.into_actor(self));
    }

    fn forget_committed(&mut self) {
        let is_committed = |id: &Hash| self.links.reader.contains(id).unwrap_or_else(|error| fatal::stop(error));
        let committed: Vec<Hash> = self.complete.iter().filter(|id| is_committed(id)).copied().collect();
        if !committed.is_empty() {
            self.complete.retain(|id| !committed.contains(id));
            let (store, now) = (self.links.store.clone(), self.time());
            drop(spawn_blocking(move || store.forget(&committed, now)));
        }
    }

    /// The time by which proposals expire. This node's clock alone may be wrong.
    fn time(&self) -> Timestamp {
        self.links.members.agreed_time().unwrap_or_else(|| self.links.reader.head().created)
    }

    /// Repairs what a lost message or a changed policy has left.
    fn look_at_all(&mut self, ctx: &mut Context<Self>) {
        for (peer, exchange) in &mut self.connected {
            if !exchange.asked.is_empty() {
                log::debug!(peer:%; "{peer} has not sent the proposals that it was asked for");
                exchange.asked.clear();
            }
        }
        let (store, reader, now) = (self.links.store.clone(), self.links.reader.clone(), self.time());
        let registry = self.links.members.registry();
        let looked = spawn_blocking(move || {
            let all: Vec<SharedTransaction> = store.now().since(0).cloned().collect();
            let is_committed =
                |one: &SharedTransaction| reader.contains(&one.id).unwrap_or_else(|error| fatal::stop(error));
            let (committed, waiting): (Vec<_>, Vec<_>) = all.into_iter().partition(is_committed);
            store.forget(&committed.iter().map(|one| one.id).collect::<Vec<_>>(), now);
            let complete = waiting.into_iter().filter(|one| lacks_only_peers(one, &registry)).collect::<Vec<_>>();
            (complete, store.now().known_since(0))
        });
        ctx.spawn(looked.into_actor(self).map(|looked, actor, ctx| {
            let (complete, known) = looked.unwrap_or_else(|error| fatal::stop(error));
            actor.tell_all(&known, ctx);
            complete.into_iter().for_each(|proposal| actor.submit(proposal, ctx));
        }));
    }

    fn heard(&mut self, peer: &Identity, theirs: Vec<ProposalDigest>, ctx: &mut Context<Self>) {
        let lacking = self.links.store.now().lacking(&theirs);
        if let Some(exchange) = self.connected.get_mut(peer) {
            // What does not fit is in its next message again.
            let room = MAX_PROPOSALS.saturating_sub(exchange.wanted.len());
            exchange.wanted.extend(lacking.into_iter().take(room));
        }
        self.ask(peer, ctx);
        if theirs.iter().any(|one| one.endorsers.is_none()) {
            let (store, peer) = (self.links.store.clone(), peer.clone());
            drop(spawn_blocking(move || {
                store.heed(&peer, &theirs).unwrap_or_else(|error| {
                    log::warn!(
                        peer:%, error:%; "proposals withdrawn by {peer}: {error}"
                    )
                });
            }));
        }
    }

    /// Asks a node for what it has and this one lacks, unless it owes an answer.
    fn ask(&mut self, peer: &Identity, ctx: &mut Context<Self>) {
        let Some(exchange) = self.connected.get_mut(peer) else { return };
        if exchange.is_taking || !exchange.asked.is_empty() || exchange.wanted.is_empty() {
            return;
        }
        exchange.asked = exchange.wanted.iter().take(MAX_PROPOSED).copied().collect();
        exchange.wanted.retain(|id| !exchange.asked.contains(id));
        let ids = exchange.asked.iter().copied().collect();
        self.send(peer, ProposalMessage::Get(ids), ctx);
    }

    fn give(&mut self, peer: Identity, ids: &BTreeSet<Hash>, ctx: &mut Context<Self>) {
        let Some(exchange) = self.connected.get_mut(&peer).filter(|exchange| !exchange.is_giving) else {
            return self.refuse(ASKED_TOO_SOON);
        };
        let mut bytes = 0;
        let found: Vec<TransactionBytes> = {
            let proposals = self.links.store.now();
            let found = ids.iter().filter_map(|id| proposals.get(id)).map(|proposal| proposal.bytes.clone());
            let fits = |one: &TransactionBytes| {
                bytes += one.as_slice().len();
                bytes <= MAX_PROPOSED_BYTES
            };
            found.take_while(fits).collect()
        };
        exchange.is_giving = true;
        // Also if nothing is left of what was asked for: the other node waits.
        let sent = self.sent(&peer, ProposalMessage::Got(found)).into_actor(self);
        ctx.spawn(sent.map(move |(), actor, _| {
            if let Some(exchange) = actor.connected.get_mut(&peer) {
                exchange.is_giving = false;
            }
        }));
    }

    /// Keeps what a node sent, and asks for the rest of what it has.
    fn got(&mut self, peer: Identity, mut proposals: Vec<TransactionBytes>, ctx: &mut Context<Self>) {
        let Some(exchange) = self.connected.get_mut(&peer).filter(|exchange| !exchange.asked.is_empty()) else {
            return self.refuse(UNASKED_PROPOSAL);
        };
        let mut asked = std::mem::take(&mut exchange.asked);
        let network = self.network;
        let id = |one: &TransactionBytes| open(one.as_slice()).ok().map(|(signed, _)| id_of(&network, &signed.body));
        proposals.retain(|one| id(one).is_some_and(|id| asked.remove(&id)));
        if proposals.is_empty() {
            // It has them no more, or lies. What is new in its next message is asked for again.
            return self.ask(&peer, ctx);
        }
        exchange.wanted.extend(asked);
        exchange.is_taking = true;
        let taken = self.take(Owner::Peer(peer.clone()), &proposals);
        ctx.spawn(taken.map(move |_taken, actor, ctx| {
            if let Some(exchange) = actor.connected.get_mut(&peer) {
                exchange.is_taking = false;
            }
            actor.ask(&peer, ctx);
        }));
    }

    fn refuse(&self, why: &str) {
        count(&self.metrics.messages_refused, why);
    }
}

impl Actor for Proposals {
    type Context = Context<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        self.follow((self.links.store.changes(), self.links.reader.heads()), ctx);
        self.tell_news(ctx);
        ctx.run_interval(LOOK_EVERY, Self::look_at_all);
    }
}

impl Handler<Propose> for Proposals {
    type Result = ResponseActFuture<Self, Result<SharedTransaction, NotKept>>;

    fn handle(&mut self, Propose { caller, transaction }: Propose, _: &mut Self::Context) -> Self::Result {
        let place = match self.checking.room_for(&caller, 1) {
            Ok(place) => place,
            Err(full) => return Box::pin(fut::ready(Err(full.into()))),
        };
        let taken = self.take(Owner::User(caller), &[transaction]);
        Box::pin(taken.map(|mut taken, _, _| {
            drop(place);
            taken.pop().unwrap_or_else(|| fatal::stop("there is no answer about a proposal"))
        }))
    }
}

impl Handler<Withdraw> for Proposals {
    type Result = ResponseActFuture<Self, Result<(), NotKept>>;

    fn handle(&mut self, Withdraw(id): Withdraw, _: &mut Self::Context) -> Self::Result {
        let store = self.links.store.clone();
        let withdrawn = spawn_blocking(move || store.withdraw(&id));
        Box::pin(async { withdrawn.await.unwrap_or_else(|error| fatal::stop(error)) }.into_actor(self))
    }
}

impl Handler<PeerChanged> for Proposals {
    type Result = ();

    fn handle(&mut self, PeerChanged { peer, connected }: PeerChanged, ctx: &mut Self::Context) {
        if connected {
            let known = self.links.store.now().known_since(0);
            if !known.is_empty() {
                self.send(&peer, ProposalMessage::Have(known), ctx);
            }
            self.connected.insert(peer, Exchange::default());
        } else {
            self.connected.remove(&peer);
        }
    }
}

impl Handler<FromPeer<ProposalMessage>> for Proposals {
    type Result = ();

    fn handle(&mut self, FromPeer { peer, content }: FromPeer<ProposalMessage>, ctx: &mut Self::Context) {
        match content {
            ProposalMessage::Have(known) if known.len() <= MAX_PROPOSALS => self.heard(&peer, known, ctx),
            ProposalMessage::Get(ids) if ids.len() <= MAX_PROPOSED => self.give(peer, &ids.into_iter().collect(), ctx),
            ProposalMessage::Got(proposals) if Amount::of(&proposals).bytes <= MAX_PROPOSED_BYTES => {
                self.got(peer, proposals, ctx);
            }
            _ => self.refuse(TOO_MANY_TRANSACTIONS),
        }
    }
}

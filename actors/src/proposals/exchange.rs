//! The exchange of proposals with other nodes.
//!
//! A node announces all its proposals to a peer when they connect, and then each change. Because a
//! message may be lost, it also repeats a further part of the list each minute. It requests the
//! proposals that it lacks, with one open request for each peer. A proposal with attachments is
//! requested twice: first for the content that names them, and again when they are here.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    sync::Arc,
    time::Duration,
};

use actix::{ActorFutureExt, AsyncContext, Context, Handler, WrapFuture};
use minidlt_logic::intake::check_attached;
use minidlt_protocol::{
    limits::MAX_PROPOSED,
    message::Content,
    private::{ContentId, PrivateRefused},
    proposals::{
        MAX_COPIES_BYTES, MAX_DIGESTS, MAX_NOTES, MAX_PROPOSALS, NotKept, Proposal, ProposalCopy,
        ProposalDigest, ProposalMessage, divide,
    },
    transaction::{Endorsement, Refusal, TransactionBytes, id_of, open},
    types::{Hash, Identity, Name},
};
use minidlt_services::{
    messages::{
        network::{FromPeer, PeerChanged},
        sync::Progress,
    },
    metrics::{ASKED_TOO_SOON, TOO_MANY_TRANSACTIONS, count},
    proposals::Inbox,
};
use minidlt_storage::fatal;
use tokio::sync::watch;

use super::{Proposals, blocking, warn_of};
use crate::{
    check_queue::{CheckResults, Owner},
    custody::fetch_attachments,
    gossip,
    verifier::refuse_on_panic,
};

/// Limit: of so many proposals, other nodes are reminded each minute.
const REMINDED: usize = 4 * MAX_DIGESTS;
/// Limit: so often in a minute, a node is asked again for proposals that were refused: after 1 s,
/// then 2 s, and so on. This node may have lacked a block, or a private record.
const RETRIES: u32 = 5;

/// Counted in `messages_refused`: a proposal came that this node did not ask for, or not any more.
const UNASKED_PROPOSAL: &str = "unasked-proposal";

/// The state of the exchange with one peer.
#[derive(Default)]
pub struct Exchange {
    /// Proposals that the peer has, and that this node lacks wholly or in part.
    wanted: BTreeSet<Hash>,
    /// Proposals that were requested from the peer and have not arrived.
    asked: BTreeSet<Hash>,
    /// Proposals that this node has refused, and will request again after a pause.
    refused: BTreeSet<Hash>,
    retries: u32,
    /// Proposals that the peer sent and this node will never take: they are committed or expired.
    over: BTreeSet<Hash>,
    /// The contents whose attachments are to be fetched from the peer, by proposal.
    incomplete: BTreeMap<Hash, Vec<ContentId>>,
    /// Whether copies from the peer are being checked.
    is_taking: bool,
    /// Whether an answer to the peer is being prepared.
    is_giving: bool,
    is_fetching: bool,
}

/// A received copy of a proposal, with its transaction separated from the endorsements.
struct Arrival {
    id: Hash,
    /// Its transaction without endorsements, if that is not here yet.
    bare: Option<TransactionBytes>,
    endorsements: Vec<Endorsement>,
    copy: ProposalCopy,
}

/// The received proposals that could not be merged in full, by reason.
#[derive(Default)]
struct Remainder {
    refused: Vec<Hash>,
    over: Vec<Hash>,
    incomplete: Vec<(Hash, Vec<ContentId>)>,
}

impl Proposals {
    pub(super) fn tell_all(&self, proposals: &[Arc<Proposal>], ctx: &mut Context<Self>) {
        self.connected.keys().for_each(|peer| self.tell(peer, proposals, Vec::new(), ctx));
    }

    fn tell(
        &self,
        peer: &Identity,
        proposals: &[Arc<Proposal>],
        mut digests: Vec<ProposalDigest>,
        ctx: &mut Context<Self>,
    ) {
        let registry = self.links.inbox.members.registry();
        let tenants = registry.tenants(&peer.organisation);
        let told = proposals.iter().filter(|one| one.is_told_to(tenants));
        digests.extend(told.map(|one| one.digest_for(tenants)));
        for some in digests.chunks(MAX_DIGESTS) {
            self.send(peer, ProposalMessage::Have(some.to_vec()), ctx);
        }
    }

    fn send(&self, peer: &Identity, message: ProposalMessage, ctx: &mut Context<Self>) {
        ctx.spawn(self.sent(peer, message).into_actor(self));
    }

    fn sent(&self, peer: &Identity, message: ProposalMessage) -> impl Future<Output = ()> + use<> {
        gossip::send(self.links.signer.clone(), vec![(peer.clone(), Content::Proposals(message))])
    }

    /// Makes up for lost messages: repeats unanswered requests, and announces the next part of this
    /// node's proposals again.
    pub(super) fn remind(&mut self, ctx: &mut Context<Self>) {
        for (peer, exchange) in &mut self.connected {
            if !exchange.asked.is_empty() {
                log::debug!(peer:%; "{peer} has not sent the proposals that it was asked for");
            }
            exchange.wanted.append(&mut exchange.asked);
            exchange.retries = 0;
        }

        let some: Vec<_> =
            self.links.inbox.store.now().after(self.reminded).take(REMINDED).cloned().collect();
        self.reminded = some.last().filter(|_| some.len() == REMINDED).map(|last| last.id());
        self.tell_all(&some, ctx);
        self.ask_all(ctx);
    }

    /// Resumes the requests each time this node has caught up. While it is behind, it requests no
    /// proposals, because it would refuse them.
    pub(super) fn follow_progress(
        &self,
        mut progress: watch::Receiver<Progress>,
        ctx: &mut Context<Self>,
    ) {
        let changed = async move {
            progress.wait_for(is_behind).await.map(drop).ok()?;
            progress.wait_for(|now| !is_behind(now)).await.map(drop).ok()?;
            Some(progress)
        };
        ctx.spawn(changed.into_actor(self).map(|progress, actor, ctx| {
            if let Some(progress) = progress {
                actor.ask_all(ctx);
                actor.follow_progress(progress, ctx);
            }
        }));
    }

    fn heard(&mut self, peer: &Identity, theirs: Vec<ProposalDigest>, ctx: &mut Context<Self>) {
        let (lacking, withdrawn) = {
            let proposals = self.links.inbox.store.now();
            let registry = self.links.inbox.members.registry();
            let tenants = registry.tenants(&peer.organisation);
            (proposals.lacking(tenants, &theirs), proposals.withdrawn_by(tenants, &theirs))
        };
        self.want(peer, lacking, ctx);

        if !withdrawn.is_empty() {
            let heed = move |inbox: &Inbox| {
                warn_of(withdrawn.iter().try_for_each(|id| inbox.withdraw(id)))
            };
            ctx.spawn(blocking(&self.links.inbox, heed).into_actor(self));
        }
    }

    fn want(
        &mut self,
        peer: &Identity,
        ids: impl IntoIterator<Item = Hash>,
        ctx: &mut Context<Self>,
    ) {
        if let Some(exchange) = self.connected.get_mut(peer) {
            // Ids beyond the limit are dropped. The peer will announce them again.
            let room = MAX_PROPOSALS.saturating_sub(exchange.wanted.len());
            exchange
                .wanted
                .extend(ids.into_iter().filter(|id| !exchange.over.contains(id)).take(room));
        }
        self.ask(peer, ctx);
    }

    fn ask_all(&mut self, ctx: &mut Context<Self>) {
        let peers: Vec<Identity> = self.connected.keys().cloned().collect();
        peers.iter().for_each(|peer| self.ask(peer, ctx));
    }

    /// Requests wanted proposals from a peer, unless the previous request is unfinished or this
    /// node is behind.
    fn ask(&mut self, peer: &Identity, ctx: &mut Context<Self>) {
        let Some(exchange) =
            self.connected.get_mut(peer).filter(|_| !is_behind(&self.links.progress.borrow()))
        else {
            return;
        };
        if exchange.is_taking || !exchange.asked.is_empty() || exchange.wanted.is_empty() {
            return;
        }

        exchange.asked =
            std::iter::from_fn(|| exchange.wanted.pop_first()).take(MAX_PROPOSED).collect();
        let ids = exchange.asked.iter().copied().collect();
        self.send(peer, ProposalMessage::Get(ids), ctx);
    }

    /// Sends a peer the requested proposals that it may have, as many as fit into one message.
    fn give(&mut self, peer: Identity, ids: BTreeSet<Hash>, ctx: &mut Context<Self>) {
        let Some(exchange) = self.connected.get_mut(&peer).filter(|exchange| !exchange.is_giving)
        else {
            return self.refuse(ASKED_TOO_SOON);
        };
        exchange.is_giving = true;

        let organisation = peer.organisation.clone();
        let found = blocking(&self.links.inbox, move |inbox| {
            let copies = inbox.local().copies_for(&Vec::from_iter(ids), &organisation);
            copies.unwrap_or_else(|error| fatal::stop(error))
        });

        // Answer even if no proposal was found, because the peer is waiting.
        let sent = found.into_actor(self).then(move |copies, actor, _| {
            let message = ProposalMessage::Copies(copies);
            actor.sent(&peer, message).into_actor(actor).map(move |(), actor, _| {
                actor.connected.entry(peer).and_modify(|exchange| exchange.is_giving = false);
            })
        });
        ctx.spawn(sent);
    }

    /// Verifies and merges the copies that a peer sent, then requests the remaining proposals.
    fn got(&mut self, peer: Identity, copies: Vec<ProposalCopy>, ctx: &mut Context<Self>) {
        let is_too_much = copies.iter().map(ProposalCopy::size).sum::<usize>() > MAX_COPIES_BYTES;
        if is_too_much
            || copies.len() > MAX_PROPOSED
            || copies.iter().any(|copy| copy.notes.len() > MAX_NOTES)
        {
            return self.refuse(TOO_MANY_TRANSACTIONS);
        }

        let Some(exchange) =
            self.connected.get_mut(&peer).filter(|exchange| !exchange.asked.is_empty())
        else {
            return self.refuse(UNASKED_PROPOSAL);
        };

        let inbox = &self.links.inbox;
        let mut asked = mem::take(&mut exchange.asked);
        let arrivals =
            copies.into_iter().filter_map(|copy| refuse_on_panic(|| Arrival::of(copy, inbox)).ok());
        let arrivals: Vec<Arrival> = arrivals.filter(|arrival| asked.remove(&arrival.id)).collect();
        if arrivals.is_empty() {
            // The peer no longer has these proposals, or lies. They are requested again only if it
            // announces them again.
            return self.ask(&peer, ctx);
        }

        exchange.wanted.extend(asked);
        exchange.is_taking = true;

        let new: Vec<TransactionBytes> =
            arrivals.iter().filter_map(|arrival| arrival.bare.clone()).collect();
        let from = peer.organisation.clone();
        let taken = self.verify(Owner::Peer(peer.clone()), &new, move |inbox, verified| {
            merge(inbox, &from, arrivals, verified)
        });

        ctx.spawn(taken.map(move |Remainder { refused, over, incomplete }, actor, ctx| {
            let Some(exchange) = actor.connected.get_mut(&peer) else { return };
            exchange.is_taking = false;
            exchange.incomplete.extend(incomplete);
            exchange
                .over
                .extend(over.into_iter().take(MAX_PROPOSALS.saturating_sub(exchange.over.len())));

            actor.retry(&peer, refused, ctx);
            actor.fetch(&peer, ctx);
            actor.ask(&peer, ctx);
        }));
    }

    /// Schedules another request for refused proposals, with a pause that doubles each time.
    fn retry(&mut self, peer: &Identity, refused: Vec<Hash>, ctx: &mut Context<Self>) {
        let Some(exchange) = self.connected.get_mut(peer).filter(|_| !refused.is_empty()) else {
            return;
        };

        if exchange.refused.is_empty() {
            if exchange.retries == RETRIES {
                return;
            }
            let peer = peer.clone();
            ctx.run_later(Duration::from_secs(1 << exchange.retries), move |actor, ctx| {
                let again =
                    actor.connected.get_mut(&peer).map(|exchange| mem::take(&mut exchange.refused));
                actor.want(&peer, again.unwrap_or_default(), ctx);
            });
            exchange.retries += 1;
        }

        let room = MAX_PROPOSALS.saturating_sub(exchange.refused.len());
        exchange.refused.extend(refused.into_iter().take(room));
    }

    /// Fetches attachments from a peer, for one proposal at a time. Other proposals continue to
    /// arrive meanwhile.
    fn fetch(&mut self, peer: &Identity, ctx: &mut Context<Self>) {
        let Some(exchange) = self.connected.get_mut(peer).filter(|exchange| !exchange.is_fetching)
        else {
            return;
        };
        let Some((id, contents)) = exchange.incomplete.pop_first() else { return };
        exchange.is_fetching = true;

        let inbox = self.links.inbox.clone();
        let peer = peer.clone();
        let fetched = fetch_attachments(
            self.links.custody.clone(),
            inbox.vault.clone(),
            contents.clone(),
            peer.clone(),
        );
        let is_whole = async move {
            fetched.await;
            let attached =
                blocking(&inbox, move |inbox| check_attached(&*inbox.vault, &contents)).await;
            attached.unwrap_or_else(|error| fatal::stop(error)).is_ok()
        };

        ctx.spawn(is_whole.into_actor(self).map(move |is_whole, actor, ctx| {
            actor.connected.entry(peer.clone()).and_modify(|exchange| exchange.is_fetching = false);
            if is_whole {
                actor.want(&peer, [id], ctx);
            } else {
                actor.retry(&peer, vec![id], ctx);
            }
            actor.fetch(&peer, ctx);
        }));
    }

    fn refuse(&self, why: &str) {
        count(&self.metrics.messages_refused, why);
    }
}

fn is_behind(progress: &Progress) -> bool {
    matches!(progress, Progress::Behind { .. })
}

impl Arrival {
    fn of(copy: ProposalCopy, inbox: &Inbox) -> Result<Self, Refusal> {
        let (bare, endorsements) = divide(&copy.transaction)?;
        let id = id_of(&inbox.network, &open(bare.as_slice())?.0.body);
        Ok(Self { id, bare: inbox.store.get(&id).is_none().then_some(bare), endorsements, copy })
    }
}

/// Merges received copies into the inbox. `verified` has one result for each arrival whose
/// transaction is new, in order.
fn merge(inbox: &Inbox, from: &Name, arrivals: Vec<Arrival>, verified: CheckResults) -> Remainder {
    let mut verified = verified.into_iter();
    let mut remainder = Remainder::default();
    for Arrival { id, bare, endorsements, copy } in arrivals {
        let bare = bare.and_then(|_| verified.next()).transpose();
        let content = bare.iter().flatten().next().map(|bare| (id, inbox.contents_of(bare)));
        match refuse_on_panic(|| inbox.merge((&id, from), (bare?, &endorsements), copy)) {
            Ok(()) => {}
            Err(NotKept::Refused(Refusal::AlreadyCommitted | Refusal::Expired { .. })) => {
                remainder.over.push(id)
            }
            Err(NotKept::Refused(Refusal::Private(PrivateRefused::Attachments(_)))) => {
                remainder.incomplete.extend(content);
            }
            Err(_) => remainder.refused.push(id),
        }
    }
    remainder
}

impl Handler<PeerChanged> for Proposals {
    type Result = ();

    fn handle(&mut self, PeerChanged { peer, connected }: PeerChanged, ctx: &mut Self::Context) {
        if connected {
            let (all, withdrawals) = {
                let proposals = self.links.inbox.store.now();
                (proposals.all(), proposals.withdrawals().collect())
            };
            self.tell(&peer, &all, withdrawals, ctx);
            self.connected.insert(peer, Exchange::default());
            self.submit_again(ctx);
        } else {
            self.connected.remove(&peer);
        }
    }
}

impl Handler<FromPeer<ProposalMessage>> for Proposals {
    type Result = ();

    fn handle(
        &mut self,
        FromPeer { peer, content }: FromPeer<ProposalMessage>,
        ctx: &mut Self::Context,
    ) {
        match content {
            ProposalMessage::Have(known) if known.len() <= MAX_DIGESTS => {
                self.heard(&peer, known, ctx)
            }
            ProposalMessage::Get(ids) if ids.len() <= MAX_PROPOSED => {
                self.give(peer, ids.into_iter().collect(), ctx)
            }
            ProposalMessage::Copies(copies) => self.got(peer, copies, ctx),
            _ => self.refuse(TOO_MANY_TRANSACTIONS),
        }
    }
}

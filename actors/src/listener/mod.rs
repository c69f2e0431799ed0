//! The Listener: keeps connections with all other enrolled nodes, accepted or dialled.
//!
//! It has at most one [`Session`] with each node. It passes outgoing frames to the sessions, and
//! tells other actors when a node connects or disconnects. It runs on the network arbiter, as do
//! the sessions.
//!
//! ```text
//!             Begin                    handshake done              replaced, or the end
//! not begun ─────────→ disconnected ──────────────────→ connected ───────────────────────→ …
//!                        ↑   dials again after a wait,    │ its session ended
//!                        └── a longer one if it is the ───┘
//!                            other's part to dial
//! ```

mod accept;
mod addresses;
mod backoff;
mod certificates;
mod dial;
mod limits;
mod peer;
mod refusals;

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
    time::Duration,
};

use actix::{
    Actor, ActorFutureExt, AsyncContext, Context, Handler, Message, MessageResult, WrapFuture,
};
use bytes::Bytes;
use futures_util::future::try_join_all;
use minidlt_protocol::{
    message::Recipient,
    registry::{MemberStatus, Node},
    types::{Hash, Identity, Name, RulesVersion},
};
use minidlt_services::{
    log_limit::OneLine,
    members::Members,
    messages::network::{Begin, CloseAll, GetPeers, OutgoingFrame, PeerChanged, PeerRoute, Routes},
    metrics::{Metrics, count},
    quota::{Budget, Full},
    tls::Live,
};
use minidlt_storage::{fatal, ledger::reader::Reader, panics};
use tokio::{net::TcpListener, sync::watch, task::JoinHandle};

use crate::{
    farewell,
    session::{
        Rank, Session, SessionContext, SessionEnded,
        disconnect::DisconnectReason,
        handshake::{Connection, Handshaker},
        queue::Part,
    },
};
use accept::{AcceptResult, Places};
use addresses::AddressBook;
pub use backoff::Backoff;
pub use limits::Limits;
use peer::PeerEntry;
use refusals::Refusals;

/// Limit: frames up to this size take no part of what may wait for all peers together.
const SMALL_FRAME_BYTES: usize = 64 << 10;
/// Limit: most messages that wait for the Listener. Beyond this, the Signer waits.
const MAILBOX_MESSAGES: usize = 1_024;

/// Counted in `frames_dropped`: the other node had left.
const NOT_CONNECTED: &str = "not-connected";

pub struct Settings {
    pub me: Identity,
    /// The hash of the genesis.
    pub network: Hash,
    pub members: Members,
    /// Has the last blocks for the nodes of a removed organisation. Without it, they get none.
    pub ledger: Option<Reader>,
    pub tls: Arc<Live>,
    pub metrics: Arc<Metrics>,
    pub limits: Limits,
}

enum Phase {
    /// Before [`Begin`].
    Waiting(std::net::TcpListener),
    Running {
        handshaker: Arc<Handshaker>,
        learnt: Arc<watch::Sender<AddressBook>>,
        accepting: JoinHandle<()>,
        looking_up: JoinHandle<()>,
        /// The nodes whose addresses are host names, with these names.
        names: Vec<(Identity, String)>,
    },
    Closed,
}

pub struct Listener {
    settings: Settings,
    phase: Phase,
    others: BTreeMap<Identity, PeerEntry>,
    sessions_started: u64,
    /// The bytes of large frames that wait for single peers, with a share for each organisation.
    waiting: Budget<Name>,
    /// Changes that the other actors were not told yet. For each peer only the latest one counts.
    unannounced: VecDeque<PeerChanged>,
    announcing: bool,
    /// Whether a suspended or revoked node is still connected because it remains a validator. Any
    /// block can end that, so the Listener then also follows each new head.
    outgoing: bool,
    /// Why others do not connect with this node, as it was logged.
    exclusion: Option<String>,
    refusals: Refusals,
}

impl Listener {
    /// `socket` is already bound, so that a port that is in use is noticed before anything starts.
    /// Connections are accepted from [`Begin`] on.
    pub fn new(settings: Settings, socket: std::net::TcpListener) -> Self {
        Self {
            others: BTreeMap::new(),
            refusals: Refusals::new(settings.metrics.clone()),
            waiting: Budget::new(settings.limits.waiting_bytes),
            settings,
            phase: Phase::Waiting(socket),
            sessions_started: 0,
            unannounced: VecDeque::new(),
            announcing: false,
            outgoing: false,
            exclusion: None,
        }
    }

    fn handshaker(&self) -> Option<&Arc<Handshaker>> {
        match &self.phase {
            Phase::Running { handshaker, .. } => Some(handshaker),
            Phase::Waiting(_) | Phase::Closed => None,
        }
    }

    /// Starts accepting connections and dialling peers. Only the first call has an effect.
    fn begin(&mut self, routes: Routes, ctx: &mut Context<Self>) {
        let socket = match std::mem::replace(&mut self.phase, Phase::Closed) {
            Phase::Waiting(socket) => socket,
            other => {
                self.phase = other;
                return;
            }
        };

        let listening = socket.set_nonblocking(true).and_then(|()| TcpListener::from_std(socket));
        let listening = listening.unwrap_or_else(|error| {
            fatal::stop(format_args!("the peers' port cannot be listened on: {error}"));
        });

        let Settings { me, network, members, tls, limits, metrics, .. } = &self.settings;
        let handshaker = Arc::new(Handshaker {
            me: me.clone(),
            network: *network,
            asking: Arc::default(),
            members: members.clone(),
            tls: tls.clone(),
            routes,
            limit: limits.handshake,
            idle: limits.idle,
            beside: limits.beside,
            stall: limits.stall,
        });

        let learnt = Arc::new(watch::Sender::new(AddressBook::default()));
        let registry = members.peers();
        // Revoked nodes stay on the ledger for ever.
        let others = registry
            .nodes
            .iter()
            .filter(|(peer, node)| *peer != me && node.standing.is_active())
            .count();
        let places =
            Places::new(limits.handshakes(others), limits.half_open_enrolled, learnt.subscribe());

        let refusals = Refusals::new(metrics.clone());
        let to = ctx.address().recipient();
        let accept = accept::accept(listening, handshaker.clone(), places, refusals, to);
        let accepting = actix_rt::spawn(accept);
        let looking_up = actix_rt::spawn(addresses::look_up(vec![], learnt.clone()));
        self.phase = Phase::Running { handshaker, learnt, accepting, looking_up, names: vec![] };

        self.follow(ctx);
        self.await_changes(ctx);
        self.watch_certificates(ctx);
    }

    /// Follows each change of who is enrolled. With `outgoing`, it follows each new head, too.
    fn await_changes(&mut self, ctx: &mut Context<Self>) {
        let mut members = self.settings.members.clone();
        let outgoing = self.outgoing;
        let changed = async move { members.changed(outgoing).await.map(|()| members) };
        let followed = changed.into_actor(self).map(|changed, listener, ctx| {
            // `None` means that the node is stopping.
            let Some(members) = changed else { return };
            listener.settings.members = members;
            listener.follow(ctx);
            listener.await_changes(ctx);
        });
        ctx.spawn(followed);
    }

    /// Trusts the CAs of the members as they are now, and keeps connections with exactly the nodes
    /// that are enrolled now. If this node was revoked, it keeps none.
    fn follow(&mut self, ctx: &mut Context<Self>) {
        let Phase::Running { learnt, looking_up, names, .. } = &mut self.phase else { return };
        let Settings { me, members, tls, .. } = &self.settings;
        let registry = members.peers();
        let height = members.head().height.next();
        let heard = |node: &Identity| registry.accepted_node(node, height).is_some();

        // By its own ledger, this node may be suspended or not enrolled yet. The ledgers of the
        // others may be newer and say otherwise. Only a revocation is final.
        let counts = heard(me)
            || registry.nodes.get(me).is_none_or(|node| node.standing != MemberStatus::Revoked);

        let exclusion = members.exclusion(me);
        if let Some(why) = exclusion.as_ref().filter(|_| exclusion != self.exclusion) {
            log::error!(error:% = why; "{me} is no longer an active node: {why}");
        }
        self.exclusion = exclusion;

        let nodes: BTreeMap<&Identity, &Node> = registry
            .nodes
            .iter()
            .filter(|(peer, _)| counts && *peer != me && heard(peer))
            .collect();

        let organisations = registry.organisations.values().filter(|one| {
            one.standing.is_active()
                || one.name == me.organisation
                || nodes.values().any(|node| node.organisation == one.name)
        });
        if let Err(error) = tls.set_authority(organisations) {
            log::error!(error:%; "the organisations' CAs are not all believed yet: {error}");
        }

        self.outgoing = heard(me) && registry.active_node(me).is_none()
            || nodes.values().any(|node| !node.standing.is_active());

        let reachable = nodes.iter().filter(|(_, node)| !node.address.is_empty());
        let now =
            addresses::follow(learnt, reachable.map(|(peer, node)| (*peer, node.address.as_str())));
        // Restart the lookups only if the host names have changed. If every change restarted them,
        // they might never finish.
        if now != *names {
            looking_up.abort();
            *looking_up = actix_rt::spawn(addresses::look_up(now.clone(), learnt.clone()));
            *names = now;
        }

        let gone: Vec<Identity> =
            self.others.keys().filter(|peer| !nodes.contains_key(peer)).cloned().collect();
        gone.iter().for_each(|peer| self.forget(peer, ctx));
        for (peer, node) in nodes {
            match self.others.get_mut(peer) {
                Some(other) => other.node = node.clone(),
                None => drop(self.others.insert(peer.clone(), PeerEntry::new(node.clone()))),
            }
            self.dial(peer, Duration::ZERO, ctx);
        }
        self.settings.metrics.peers.set(self.others.len() as i64);

        self.part_from_old_programs(registry.rules, ctx);
        self.close_revoked(ctx);
    }

    /// Ends the connection with a node that is not in good standing any more.
    fn forget(&mut self, peer: &Identity, ctx: &mut Context<Self>) {
        let Some(session) = self.others.remove(peer).and_then(|mut other| other.take()) else {
            return;
        };
        self.note_closed(peer, &DisconnectReason::NotEnrolled, ctx);

        let Settings { me, members, ledger, .. } = &self.settings;
        if !members.peers().is_active(&peer.organisation)
            && members.validators().get(me).is_some()
            && let Some(ledger) = ledger
            && let Some(handshaker) = self.handshaker()
        {
            let signer = handshaker.routes.sign_message.clone();
            session.ignore_peer();
            actix_rt::spawn(farewell::send(session, peer.clone(), ledger.clone(), signer));
        } else {
            session.close(DisconnectReason::NotEnrolled);
        }
    }

    /// Ends the connections with peers whose programs cannot read blocks by the rules that are in
    /// force now. They may come back with a newer program.
    fn part_from_old_programs(&mut self, in_force: RulesVersion, ctx: &mut Context<Self>) {
        let programs = self.settings.members.programs().clone();
        let connected = self
            .others
            .iter()
            .filter(|(_, other)| other.session().is_some())
            .map(|(peer, _)| peer.clone());
        let known =
            connected.filter_map(|peer| programs.known_by(&peer).map(|knows| (peer, knows)));
        let old: Vec<(Identity, RulesVersion)> =
            known.filter(|(_, knows)| *knows < in_force).collect();

        for (peer, knows) in old {
            if let Some(session) = self.others.get_mut(&peer).and_then(PeerEntry::take) {
                self.close(&peer, session, DisconnectReason::OldProgram { knows, in_force }, ctx);
                self.dial_again(&peer, ctx);
            }
        }
    }

    fn close(
        &mut self,
        peer: &Identity,
        session: Session,
        why: DisconnectReason,
        ctx: &mut Context<Self>,
    ) {
        self.note_closed(peer, &why, ctx);
        session.close(why);
    }

    fn note_closed(&mut self, peer: &Identity, why: &DisconnectReason, ctx: &mut Context<Self>) {
        log::info!(peer:%, reason = why.kind(); "the connection with {peer} is closed: {why}");
        self.settings.members.programs().forget(peer);
        self.settings.metrics.peers_connected.dec();
        self.measure();
        self.tell(PeerChanged { peer: peer.clone(), connected: false }, ctx);
    }

    fn only_dials_out(&self, node: &Identity) -> bool {
        self.settings.members.peers().nodes.get(node).is_some_and(|node| node.address.is_empty())
    }

    /// Whether this node, rather than the peer, is expected to dial.
    fn dials(&self, peer: &Identity) -> bool {
        let me = &self.settings.me;
        !self.only_dials_out(peer) && (me < peer || self.only_dials_out(me))
    }

    /// Dials a peer after `wait`, unless an attempt is under way or scheduled. If it is the peer's
    /// part to dial, the peer has time to do so first.
    fn dial(&mut self, peer: &Identity, wait: Duration, ctx: &mut Context<Self>) {
        let wait =
            if self.dials(peer) { wait } else { wait.max(self.settings.limits.found_within) };
        let Some(other) =
            self.others.get_mut(peer).filter(|other| !other.dialling && other.needs_dialling())
        else {
            return;
        };

        other.dialling = true;
        let peer = peer.clone();
        ctx.run_later(wait, |listener, ctx| listener.dial_now(peer, ctx));
    }

    fn dial_now(&mut self, peer: Identity, ctx: &mut Context<Self>) {
        let Phase::Running { handshaker, learnt, .. } = &self.phase else { return };
        let Some(other) = self.others.get_mut(&peer) else { return };
        if !other.needs_dialling() {
            other.dialling = false;
            return;
        }

        let known = learnt.subscribe();
        let handshaker = handshaker.clone();
        let listener = ctx.address();
        let node = other.node.clone();
        let failed = other.attempts_failed;
        actix_rt::spawn(async move {
            let dialled =
                panics::contain_future(dial::dial(&handshaker, &node, known, failed)).await;
            let result = dialled.unwrap_or(Err(DisconnectReason::Panic));
            if listener.send(DialResult { peer, result }).await.is_err() {
                log::debug!("a dialled connection came after the listener's end");
            }
        });
    }

    fn dial_again(&mut self, peer: &Identity, ctx: &mut Context<Self>) {
        let Some(other) = self.others.get_mut(peer) else { return };
        let wait = other.next_wait(self.settings.limits.backoff);
        self.dial(peer, wait, ctx);
    }

    /// Starts a session on a connection whose handshake is done, unless the existing session with
    /// that peer outranks it.
    fn established(&mut self, established: Connection, route: PeerRoute, ctx: &mut Context<Self>) {
        let peer = established.peer.clone();
        let address = established.address;
        let is_ours = route != PeerRoute::Inbound;
        let is_regular = is_ours == self.dials(&peer);
        let rank = Rank { is_regular, began: established.began };

        let Some(routes) = self.handshaker().map(|handshaker| handshaker.routes.clone()) else {
            return self.refusals.tell(Some(address), &DisconnectReason::ShuttingDown);
        };
        let Some(other) = self.others.get_mut(&peer) else {
            // The peer ceased to be an accepted node during the handshake.
            return self.refusals.tell(Some(address), &DisconnectReason::NotEnrolled);
        };

        if other.session().is_some_and(|standing| standing.outranks(rank)) {
            return match (is_regular, is_ours) {
                (true, _) => self.refusals.tell(Some(address), &DisconnectReason::Replaced),
                (false, false) => {
                    self.refusals.tell(Some(address), &DisconnectReason::WrongSide(peer))
                }
                // The peer has connected meanwhile.
                (false, true) => {}
            };
        }

        let Settings { limits, metrics, .. } = &self.settings;
        let surroundings = SessionContext {
            routes,
            metrics: metrics.clone(),
            ended: ctx.address().recipient(),
            bounds: limits.queues,
            most_refused: limits.most_refused,
        };

        // The handshake recorded the peer's program, but the end of another connection may have
        // erased that entry since.
        self.settings.members.programs().heard(peer.clone(), established.program.clone());
        self.settings.tls.set_turned_away(false);

        self.sessions_started += 1;
        let session = Session::start(self.sessions_started, rank, established, surroundings);
        // The older connection may be dead without anybody having noticed. The new one has just
        // worked.
        match other.connected(session, route) {
            Some(older) => older.close(DisconnectReason::Replaced),
            None => {
                metrics.peers_connected.inc();
            }
        }

        if other.may_log_connected() {
            log::info!(peer:%, address:%; "connected with {peer} at {address}");
            if is_ours && !is_regular {
                // Wait before warning: the peer's own attempt may be under way, for example if this
                // node has just started.
                let id = self.sessions_started;
                let peer = peer.clone();
                let wait = limits.handshake + limits.found_within;
                ctx.run_later(wait, move |listener, _| listener.tell_to_move(&peer, id));
            }
        }

        self.tell(PeerChanged { peer, connected: true }, ctx);
        // A block that revokes the peer's certificate may have come during the handshake.
        self.close_revoked(ctx);
    }

    /// Reserves a frame's bytes in the budget that all peers' queues share. Small frames are
    /// exempt, so that requests and endorsements always get through. Frames for validators are
    /// exempt, because the members agreed on these nodes, and blocks wait for them.
    fn part_for(&self, peer: &Identity, frame: &Bytes) -> Result<Part, Full> {
        if frame.len() <= SMALL_FRAME_BYTES
            || self.settings.members.validators().get(peer).is_some()
        {
            return Ok(None);
        }
        self.waiting.take(&peer.organisation, frame.len()).map(Some)
    }

    /// Asks the operator to correct this node's address on the ledger, unless the peer has found
    /// this node meanwhile. Only the operator knows the new address.
    fn tell_to_move(&self, peer: &Identity, id: u64) {
        if self.others.get(peer).and_then(PeerEntry::session).is_none_or(|session| session.id != id)
        {
            return;
        }

        let Settings { me, members, .. } = &self.settings;
        let peers = members.peers();
        let Some(Node { address, .. }) =
            peers.nodes.get(me).filter(|node| !node.address.is_empty())
        else {
            return;
        };

        log::warn!(
            peer:%, address:%;
            "{peer} did not find this node at {address}, its address on the ledger; if it has \
             another by now, an admin of {} runs: minidlt node change {me} --address HOST:PORT \
             (with the port of peers_listen)",
            me.organisation
        );
    }

    fn tell(&mut self, change: PeerChanged, ctx: &mut Context<Self>) {
        self.unannounced.retain(|unannounced| unannounced.peer != change.peer);
        self.unannounced.push_back(change);
        self.announce_next(ctx);
    }

    /// Announces one change at a time to the other actors, so that the changes arrive in order.
    fn announce_next(&mut self, ctx: &mut Context<Self>) {
        let Some(changed) = self.handshaker().map(|handshaker| handshaker.routes.changed.clone())
        else {
            return;
        };
        if self.announcing {
            return;
        }
        let Some(change) = self.unannounced.pop_front() else { return };

        self.announcing = true;
        let announced = try_join_all(changed.iter().map(|whom| whom.send(change.clone())));
        let announcing = announced.into_actor(self).map(|announced, listener, ctx| {
            listener.announcing = false;
            match announced {
                Ok(_) => listener.announce_next(ctx),
                Err(_) => log::debug!("a peer changed after the end of those it concerns"),
            }
        });
        ctx.spawn(announcing);
    }
}

impl Actor for Listener {
    type Context = Context<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        ctx.set_mailbox_capacity(MAILBOX_MESSAGES);
    }
}

impl Handler<Begin> for Listener {
    type Result = ();

    fn handle(&mut self, Begin(routes): Begin, ctx: &mut Self::Context) {
        self.begin(routes, ctx);
    }
}

/// An attempt to dial has ended.
#[derive(Message)]
#[rtype(result = "()")]
struct DialResult {
    peer: Identity,
    result: dial::Outcome,
}

impl Handler<DialResult> for Listener {
    type Result = ();

    fn handle(&mut self, DialResult { peer, result }: DialResult, ctx: &mut Self::Context) {
        let is_alone = self.others.values().all(|other| other.session().is_none());
        let Some(other) = self.others.get_mut(&peer) else { return };
        other.dialling = false;

        match result {
            Ok((established, route)) => self.established(established, route, ctx),
            // The peer has connected meanwhile.
            Err(_) if other.session().is_some() => {}
            Err(why) => {
                other.failed(&why);
                if is_alone && why.is_silent() {
                    self.settings.tls.set_turned_away(true);
                }

                let (reason, hint) = if why.is_silent() {
                    (
                        "turned-away",
                        "; its log says why, for example that this node is suspended, removed or \
                         not yet admitted",
                    )
                } else {
                    (why.kind(), "")
                };
                if let Some(lasting) = other.may_log_trouble(reason) {
                    log::warn!(
                        peer:%, reason = why.kind(), error:% = why;
                        "no connection with {peer}: {}{hint}{lasting}", OneLine(&why)
                    );
                }

                // Only the node whose part it is to dial counts the failure.
                if self.dials(&peer) {
                    count(&self.settings.metrics.connections_refused, why.kind());
                }

                // The attempt has already taken all its time. A pause would only delay the next
                // one.
                if why.is_unanswered() {
                    self.dial(&peer, Duration::ZERO, ctx)
                } else {
                    self.dial_again(&peer, ctx)
                }
            }
        }
    }
}

impl Handler<AcceptResult> for Listener {
    type Result = ();

    fn handle(&mut self, AcceptResult { result, place }: AcceptResult, ctx: &mut Self::Context) {
        match result {
            Ok(established) => self.established(established, PeerRoute::Inbound, ctx),
            Err((address, why)) => self.refusals.tell(Some(address), &why),
        }
        drop(place);
    }
}

impl Handler<SessionEnded> for Listener {
    type Result = ();

    fn handle(&mut self, SessionEnded { peer, id, why }: SessionEnded, ctx: &mut Self::Context) {
        let Settings { limits, metrics, .. } = &self.settings;
        count(&metrics.sessions_ended, why.kind());
        let Some(other) = self.others.get_mut(&peer) else { return };
        if !other.ended(id, &why, limits.backoff.most) {
            return;
        }

        if let Some(lasting) = other.may_log_trouble(why.kind()) {
            log::warn!(
                peer:%, reason = why.kind(), error:% = why;
                "the connection with {peer} ended: {}{lasting}", OneLine(&why)
            );
        }

        metrics.peers_connected.dec();
        self.settings.members.programs().forget(&peer);
        self.measure();
        self.tell(PeerChanged { peer: peer.clone(), connected: false }, ctx);
        self.dial_again(&peer, ctx);
    }
}

impl Handler<OutgoingFrame> for Listener {
    type Result = ();

    fn handle(
        &mut self,
        OutgoingFrame { recipient, class, frame }: OutgoingFrame,
        _: &mut Self::Context,
    ) {
        let dropped = &self.settings.metrics.frames_dropped;
        match recipient {
            Recipient::All => {
                let sessions = self.others.values().filter_map(PeerEntry::session);
                let full = sessions.filter(|session| !session.push(class, frame.clone(), None));
                full.for_each(|_| count(dropped, class.name()));
            }
            Recipient::One(peer) => match self.others.get(&peer).and_then(PeerEntry::session) {
                Some(session) => {
                    if !self
                        .part_for(&peer, &frame)
                        .is_ok_and(|part| session.push(class, frame, part))
                    {
                        count(dropped, class.name());
                    }
                }
                None => count(dropped, NOT_CONNECTED),
            },
        }
    }
}

impl Handler<GetPeers> for Listener {
    type Result = MessageResult<GetPeers>;

    fn handle(&mut self, _: GetPeers, _: &mut Self::Context) -> Self::Result {
        let is_reachable = !self.only_dials_out(&self.settings.me);
        let peers = self.others.iter().map(|(identity, other)| other.view(identity, is_reachable));
        MessageResult(peers.collect())
    }
}

impl Handler<CloseAll> for Listener {
    type Result = ();

    fn handle(&mut self, _: CloseAll, _: &mut Self::Context) {
        if let Phase::Running { accepting, looking_up, .. } =
            std::mem::replace(&mut self.phase, Phase::Closed)
        {
            accepting.abort();
            looking_up.abort();
        }

        for other in self.others.values_mut() {
            if let Some(session) = other.take() {
                session.close(DisconnectReason::ShuttingDown);
                self.settings.metrics.peers_connected.dec();
            }
        }
    }
}

//! Consensus: agrees with the other validators on the next block. It drives a
//! `protocol::consensus::Core`, a new one for each height. It gives the core the time, the disk and
//! the network, and carries out its outputs.
//!
//! ```text
//!            Work, a peer's message, a block to seal
//!                            │
//!  idle ─────────────────────▼──────────── deciding ── Decided ──► committing ──► idle, next height
//!    ▲                                         │                       ▲
//!    └── Fetched: certified by others ─────────┴───────────────────────┘
//! ```
//!
//! A height begins when Sync has allowed this node to take part in it, and there is something to
//! agree on. So an idle network writes nothing. Only the next header certifies the results of a
//! block. So a block with transactions is followed by an empty one after [`SEAL_AFTER`], if no
//! other block follows.

mod block_times;
mod bodies;
mod commit;
mod delays;
mod next_height;
mod outputs;
pub mod own_evidence;
mod pause;
mod proposer;
mod rules;
mod signer_link;
mod turns;
mod validation;
mod watch;

use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

use actix::{
    Actor, ActorFutureExt, AsyncContext, Context, Handler, MessageResult, Recipient,
    ResponseActFuture, SpawnHandle, WrapFuture,
};
use log::{debug, info};
use minidlt_protocol::{
    block::{CertifiedBlock, Head},
    consensus::{Absences, Attendance, Core, Input, Settings, Timeouts, Timer},
    message::CheckedConsensus,
    registry::Registry,
    types::{Height, Identity},
    vote::ValidatorSet,
};
use minidlt_services::{
    clock,
    members::Members,
    messages::{
        consensus::{
            Behind, ConsensusStatus, FetchedBlock, GetConsensusStatus, Halt, NotTaken, Rebroadcast,
            StartVoting, Work,
        },
        evidence::Report,
        mempool::{HeightEnded, PinTransactions, ReassembleBlock, SelectTransactions, Stall},
        network::FromPeer,
        signer::HeldKeys,
        store::Commit,
    },
    metrics::{Metrics, count},
};
use minidlt_storage::{fatal, ledger::reader::Reader};
use tokio::sync::{oneshot, watch::Receiver};

pub use self::signer_link::SignerLinks;
use self::{
    block_times::BlockTimes,
    bodies::Bodies,
    delays::Delays,
    next_height::EarlyMessages,
    pause::Pause,
    proposer::EmptyBlock,
    rules::Attempts,
    signer_link::{Log, SignerClient},
    turns::Turn,
    watch::Watch,
};

/// Limit: how long a block with transactions waits for another block, before an empty one is
/// proposed.
const SEAL_AFTER: Duration = Duration::from_millis(500);

/// Counted in `messages_refused`: a proposed block came that this node had not asked for.
const UNASKED_BODY: &str = "unasked-body";

/// The other actors that Consensus uses, and the ledger.
pub struct Links {
    pub pick: Recipient<SelectTransactions>,
    pub assemble: Recipient<ReassembleBlock>,
    pub hold: Recipient<PinTransactions>,
    pub mempool: Recipient<HeightEnded>,
    pub store: Recipient<Commit>,
    pub reporter: Recipient<Report>,
    pub reader: Reader,
    /// For the clocks of the other validators.
    pub members: Members,
    /// The validators that are away, as Sync sees them.
    pub absences: Receiver<Absences>,
}

/// Takes the answer to `FetchedBlock`.
type FetchedReply = oneshot::Sender<Result<(), NotTaken>>;

pub struct Consensus {
    me: Identity,
    /// The signing keys that this node has. If the ledger names another one for it, it cannot vote.
    keys: HeldKeys,
    /// As of the head.
    registry: Arc<Registry>,
    timeouts: Timeouts,
    links: Links,
    signer: SignerClient,
    /// `None` until [`Follow`] comes.
    sync: Option<Recipient<Behind>>,
    metrics: Arc<Metrics>,
    head: Head,
    core: Option<Core>,
    /// From this height on, this node may take part. `None` until Sync allows it, and after a fork.
    takes_part: Option<Height>,
    /// A height should have begun when this node was not allowed to take part, or had no key to
    /// vote with.
    wanted: bool,
    /// A decided block is being written to disk.
    committing: bool,
    seal: Option<SpawnHandle>,
    empty_block: Option<EmptyBlock>,
    /// `Work` has come since the Mempool was last asked for transactions.
    has_new_work: bool,
    pause: Pause,
    attendance: Attendance,
    turn: Option<Turn>,
    block_times: BlockTimes,
    delays: Delays,
    skips_slow: bool,
    /// When a slow validator was last logged.
    slow_warning: Option<Instant>,
    attempts: Attempts,
    timers: BTreeMap<Timer, SpawnHandle>,
    /// The record of the validators for which the height waits, and the timer for its next check.
    watch: Option<Watch>,
    look: Option<SpawnHandle>,
    /// For whom the height waited that is being committed.
    stalls: Vec<Stall>,
    bodies: Bodies,
    early: EarlyMessages,
    /// The vote log of the height that a crash interrupted. If the ledger is behind that height, it
    /// is kept until this node gets there. Without it, the node would not know on which block it is
    /// locked.
    interrupted: Option<(Height, Vec<Vec<u8>>)>,
    /// The core's entries of that log, when the interrupted height is the next one.
    log: Log,
    /// Takes the answer when the fetched block that is being committed is on disk.
    fetched: Option<FetchedReply>,
    /// A fetched block that came while another one was being committed.
    waiting: Option<(CertifiedBlock, FetchedReply)>,
}

/// Gives Consensus the address of Sync, which starts later.
#[derive(actix::Message)]
#[rtype(result = "()")]
pub struct Follow(pub Recipient<Behind>);

impl Consensus {
    pub fn new(
        (me, keys): (Identity, HeldKeys),
        timeouts: Timeouts,
        links: Links,
        signer: SignerLinks,
        log: (Height, Vec<Vec<u8>>),
        metrics: Arc<Metrics>,
    ) -> Self {
        let head = links.reader.head();
        let registry = links.reader.registry();
        Self {
            me,
            keys,
            registry,
            timeouts,
            links,
            signer: SignerClient::new(signer),
            sync: None,
            metrics,
            head,
            core: None,
            takes_part: None,
            wanted: false,
            committing: false,
            seal: None,
            empty_block: None,
            has_new_work: false,
            pause: Pause::new(timeouts.propose),
            attendance: Attendance::default(),
            turn: None,
            block_times: BlockTimes::default(),
            delays: Delays::default(),
            skips_slow: true,
            slow_warning: None,
            attempts: Attempts::default(),
            timers: BTreeMap::new(),
            watch: None,
            look: None,
            stalls: Vec::new(),
            bodies: Bodies::default(),
            early: EarlyMessages::default(),
            interrupted: Some(log),
            log: Log::new(),
            fetched: None,
            waiting: None,
        }
    }

    fn height(&self) -> Height {
        self.head.height.next()
    }

    /// Reads the interrupted log, if it belongs to the next height.
    fn read_log(&mut self) {
        let coming = self.height();
        let Some((height, records)) = self.interrupted.take_if(|(height, _)| *height <= coming)
        else {
            return;
        };
        if height == coming {
            let network = self.links.reader.network();
            self.log = signer_link::restore(records, &network, &self.registry, &mut self.bodies);
            self.hold(self.bodies.transactions());
        }
    }

    /// The validators of the next height.
    fn validators(&self) -> &ValidatorSet {
        self.registry.validators_at(self.height())
    }

    /// Whether this node votes in the next height, with a key that it has.
    fn is_validator(&self) -> bool {
        self.validators().get(&self.me).is_some_and(|voter| self.keys.borrow().contains(&voter.key))
    }

    /// Begins the next height, if it is not under way. Nodes that are not validators follow only
    /// through Sync.
    fn start(&mut self, ctx: &mut Context<Self>) {
        if self.core.is_some() || self.committing {
            return;
        }
        if !self.is_validator() || self.takes_part.is_none_or(|from| self.height() < from) {
            self.wanted = true;
            return;
        }
        self.wanted = false;
        self.show_voting();
        self.cancel_seal(ctx);
        let settings = Settings {
            me: self.me.clone(),
            validators: self.validators().clone(),
            height: self.height(),
            timeouts: self.timeouts,
        };
        let log = std::mem::take(&mut self.log);
        match Core::start(settings, log, &mut self.signer) {
            Ok((core, outputs)) => {
                self.watch = Some(Watch::start(core.round(), clock::now()));
                self.look_later(ctx);
                self.turn = Some(Turn::begin(&core));
                self.core = Some(core);
                self.carry_out(outputs, ctx);
            }
            Err(error) => fatal::stop(format!("height {} cannot start: {error}", self.height())),
        }
        for (sender, checked) in self.early.take(self.height()) {
            self.take_in(sender, checked, ctx);
        }
        self.tell_absent(ctx);
    }

    fn follow_absences(&mut self, ctx: &mut Context<Self>) {
        self.attendance.follow(self.links.absences.borrow_and_update().clone());
        self.tell_absent(ctx);
        let mut absences = self.links.absences.clone();
        let changed = async move { absences.changed().await };
        // Without Sync, the node is stopping.
        ctx.spawn(
            changed.into_actor(self).map(|changed, actor, ctx| {
                changed.iter().for_each(|()| actor.follow_absences(ctx))
            }),
        );
    }

    /// Votes from the moment on at which the Signer has found a key that was missing.
    fn follow_keys(&self, ctx: &mut Context<Self>) {
        let mut keys = self.keys.clone();
        let changed = async move { keys.changed().await.map(|()| keys) };
        let followed = changed.into_actor(self).map(|changed, actor, ctx| {
            // Without the Signer, the node is stopping.
            let Ok(keys) = changed else { return };
            actor.keys = keys;
            actor.show_voting();
            if actor.wanted {
                actor.start(ctx);
            }
            actor.follow_keys(ctx);
        });
        ctx.spawn(followed);
    }

    fn step(&mut self, input: Input, ctx: &mut Context<Self>) {
        let Some(core) = &mut self.core else { return };
        let outputs = core.step(input, &mut self.signer);
        self.carry_out(outputs, ctx);
        self.resume_after_polka(ctx);
    }

    /// Shows in the metrics whether this node votes in the next height.
    fn show_voting(&self) {
        let votes =
            self.is_validator() && self.takes_part.is_some_and(|from| self.height() >= from);
        self.metrics.voting.set(i64::from(votes));
    }

    fn show_height(&self, height: Height) {
        self.metrics.height.set(i64::try_from(height.get()).unwrap_or(i64::MAX));
    }

    fn cancel_seal(&mut self, ctx: &mut Context<Self>) {
        self.seal.take().map(|seal| ctx.cancel_future(seal));
        self.empty_block.take().map(|empty| ctx.cancel_future(empty.timer));
    }

    fn take_in(&mut self, peer: Identity, checked: CheckedConsensus, ctx: &mut Context<Self>) {
        match checked {
            CheckedConsensus::Message(message) => self.step(Input::Message(message), ctx),
            CheckedConsensus::Body(block) => {
                let hash = block.header.hash(&self.links.reader.network());
                if self.bodies.offer(hash, &peer, block) {
                    self.find_body(hash, ctx);
                } else {
                    count(&self.metrics.messages_refused, UNASKED_BODY);
                }
            }
        }
    }
}

impl Actor for Consensus {
    type Context = Context<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        self.show_height(self.head.height);
        self.follow_keys(ctx);
        self.follow_absences(ctx);
        self.read_log();
        if !self.log.is_empty() {
            info!(
                height = self.height().get();
                "height {}: to be taken up where it was interrupted", self.height()
            );
            self.start(ctx);
        } else if self.head.transactions > 0 {
            self.seal = Some(ctx.run_later(SEAL_AFTER, |actor, ctx| actor.start(ctx)));
        }
    }
}

impl Handler<StartVoting> for Consensus {
    type Result = ();

    fn handle(&mut self, StartVoting(from): StartVoting, ctx: &mut Self::Context) {
        self.takes_part = Some(from);
        self.show_voting();
        // A first block shows that a recovery has worked, and certifies the results of the last
        // one.
        if self.wanted || !self.registry.unwritten.is_empty() {
            self.start(ctx);
        }
    }
}

impl Handler<Rebroadcast> for Consensus {
    type Result = ();

    fn handle(&mut self, Rebroadcast { quorum_restored }: Rebroadcast, ctx: &mut Self::Context) {
        self.step(Input::Rebroadcast { quorum_restored }, ctx);
        // The last validator for whom other rules waited may have connected, and an idle network
        // makes no blocks.
        if self.core.is_none() && self.coming_rules().is_some() {
            self.start(ctx);
        }
    }
}

impl Handler<Halt> for Consensus {
    type Result = ();

    fn handle(&mut self, _: Halt, ctx: &mut Self::Context) {
        self.takes_part = None;
        self.core = None;
        self.end_watch(ctx);
        self.cancel_timers(ctx);
        self.cancel_seal(ctx);
        self.show_voting();
    }
}

impl Handler<Follow> for Consensus {
    type Result = ();

    fn handle(&mut self, Follow(sync): Follow, _: &mut Self::Context) {
        self.sync = Some(sync);
    }
}

impl Handler<Work> for Consensus {
    type Result = ();

    fn handle(&mut self, _: Work, ctx: &mut Self::Context) {
        self.fill_empty_block(ctx);
        self.start(ctx);
    }
}

impl Handler<FromPeer<CheckedConsensus>> for Consensus {
    type Result = ();

    fn handle(
        &mut self,
        FromPeer { peer, content }: FromPeer<CheckedConsensus>,
        ctx: &mut Self::Context,
    ) {
        let height = next_height::height_of(&content);
        let signed = matches!(content, CheckedConsensus::Message(_));
        if let CheckedConsensus::Message(message) = &content {
            self.attendance.heard(&peer, message.get());
        }
        if height <= self.head.height {
            return debug!(
                peer:%, height = height.get();
                "{peer} speaks of height {height}, which is decided"
            );
        }
        if height == self.height() && !self.committing {
            // A block alone does not begin a height, because no validator has signed a proposal for
            // it.
            if signed {
                self.start(ctx);
            }
            return self.take_in(peer, content, ctx);
        }
        // Messages of the following height are kept until this node gets there.
        self.early.keep(self.height(), &peer, content);
        if let (true, Some(sync), Some(decided)) =
            (signed && !self.committing, &self.sync, height.previous())
        {
            // If the mailbox is full, Sync has been told already.
            let _told_already = sync.try_send(Behind { peer, height: decided });
        }
    }
}

impl Handler<FetchedBlock> for Consensus {
    type Result = ResponseActFuture<Self, Result<(), NotTaken>>;

    fn handle(
        &mut self,
        FetchedBlock(block): FetchedBlock,
        ctx: &mut Self::Context,
    ) -> Self::Result {
        let (reply, answer) = oneshot::channel();
        if self.committing {
            self.waiting = Some((block, reply));
        } else {
            self.take_fetched(block, reply, ctx);
        }
        let given_up =
            || NotTaken { reason: "another block was fetched instead".into(), forked: false };
        let answered = async move { answer.await.unwrap_or_else(|_| Err(given_up())) };
        Box::pin(answered.into_actor(self))
    }
}

impl Handler<GetConsensusStatus> for Consensus {
    type Result = MessageResult<GetConsensusStatus>;

    fn handle(&mut self, _: GetConsensusStatus, _: &mut Self::Context) -> Self::Result {
        let status = self.core.as_ref().map(Core::status);
        let block = self.bodies.proposed();
        let accepted = |voter: &Identity| {
            status
                .as_ref()
                .is_some_and(|status| status.prevotes.get(voter).is_some_and(Option::is_some))
        };
        // If no height is under way, nobody is waited for.
        let validators = self.validators().as_slice().iter().filter(|_| status.is_some());
        let (accepted_by, missing) =
            validators.map(|voter| voter.identity.clone()).partition(accepted);
        let waits_for =
            self.core.as_ref().map(|core| core.missing(core.round())).unwrap_or_default();
        MessageResult(ConsensusStatus {
            active: status.is_some(),
            height: self.height(),
            began: self.watch.as_ref().map(Watch::began),
            round: status.as_ref().map(|status| status.round).unwrap_or_default(),
            block,
            accepted_by,
            missing,
            waits_for,
        })
    }
}

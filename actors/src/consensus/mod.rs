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
//!
//! This file has the actor's state, begins a height, and passes peers' messages to the core.
//! `outputs` carries out what the core asks for, and names the module for each further step.

mod block_times;
mod bodies;
mod commit;
mod currency;
mod delays;
mod next_height;
mod outputs;
pub mod own_evidence;
mod pause;
mod proposer;
mod rules;
mod signer_link;
mod status;
mod turns;
mod validation;
mod watch;

use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
};

use actix::{
    Actor, ActorFutureExt, AsyncContext, Context, Handler, Recipient, SpawnHandle, WrapFuture,
};
use log::{debug, info};
use minidlt_protocol::{
    block::Head,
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
        consensus::{Behind, Halt, Rebroadcast, StartVoting, Work},
        evidence::Report,
        mempool::{HeightEnded, PinTransactions, ReassembleBlock, SelectTransactions, Stall},
        network::FromPeer,
        signer::HeldKeys,
        store::Commit,
        sync::Currency,
    },
    metrics::{Metrics, count},
};
use minidlt_storage::{fatal, ledger::reader::Reader};
use tokio::sync::watch::{Receiver, Sender};

pub use self::signer_link::SignerLinks;
use self::{
    block_times::BlockTimes,
    bodies::Bodies,
    commit::{FetchReply, QueuedBlock},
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
    /// Knows the clocks of the other validators.
    pub members: Members,
    /// The validators that are away, as Sync sees them.
    pub absences: Receiver<Absences>,
    /// Where this actor publishes which block is about to be committed.
    pub currency: Sender<Currency>,
}

/// The vote log that was on disk when the node started.
struct SavedLog {
    height: Height,
    records: Vec<Vec<u8>>,
}

pub struct Consensus {
    me: Identity,
    /// The signing keys that this node has. If the ledger names another one for it, it cannot vote.
    keys: HeldKeys,
    timeouts: Timeouts,
    links: Links,
    signer: SignerClient,
    /// The address of Sync, once [`Follow`] has brought it.
    sync: Option<Recipient<Behind>>,
    metrics: Arc<Metrics>,

    head: Head,
    /// The registry as of the head.
    registry: Arc<Registry>,
    /// From this height on, this node may take part. `None` until Sync allows it, and after a fork.
    votes_from: Option<Height>,
    /// A height should have begun when this node was not allowed to take part, or had no key to
    /// vote with.
    is_start_postponed: bool,
    /// The vote log of the height that a crash interrupted. If the ledger is behind that height, it
    /// is kept until this node gets there. Without it, the node would not know on which block it is
    /// locked.
    saved_log: Option<SavedLog>,
    /// The core's entries of the saved log, when the interrupted height is the next one.
    log: Log,

    /// The state machine of the height that is being decided, if there is one.
    core: Option<Core>,
    timers: BTreeMap<Timer, SpawnHandle>,
    bodies: Bodies,
    early_messages: EarlyMessages,
    /// The last height at which each validator has precommitted a block.
    precommits: BTreeMap<Identity, Height>,

    /// Begins a height after [`SEAL_AFTER`], unless something else does so first.
    seal_timer: Option<SpawnHandle>,
    empty_block: Option<EmptyBlock>,
    /// `Work` has come since the Mempool was last asked for transactions.
    has_new_work: bool,
    pause: Pause,
    block_times: BlockTimes,
    attempts: Attempts,

    attendance: Attendance,
    turn: Option<Turn>,
    delays: Delays,
    skips_slow: bool,
    /// When a slow validator was last logged.
    slow_warning: Option<Instant>,
    /// The record of the validators for which the height waits.
    watch: Option<Watch>,
    watch_timer: Option<SpawnHandle>,

    /// A decided block is being written to disk.
    is_committing: bool,
    /// For whom the height that is being committed had to wait.
    stalls: Vec<Stall>,
    /// The reply to Sync, if Sync fetched the block that is being committed.
    fetch_reply: Option<FetchReply>,
    queued_block: Option<QueuedBlock>,
}

/// Gives Consensus the address of Sync, which starts later.
#[derive(actix::Message)]
#[rtype(result = "()")]
pub struct Follow(pub Recipient<Behind>);

impl Consensus {
    /// Creates the actor. `vote_log` is the height and the records of the vote log on disk.
    pub fn new(
        me: Identity,
        keys: HeldKeys,
        timeouts: Timeouts,
        links: Links,
        signer: SignerLinks,
        vote_log: (Height, Vec<Vec<u8>>),
        metrics: Arc<Metrics>,
    ) -> Self {
        let head = links.reader.head();
        let registry = links.reader.registry();
        let (height, records) = vote_log;

        Self {
            me,
            keys,
            timeouts,
            links,
            signer: SignerClient::new(signer),
            sync: None,
            metrics,

            head,
            registry,
            votes_from: None,
            is_start_postponed: false,
            saved_log: Some(SavedLog { height, records }),
            log: Log::new(),

            core: None,
            timers: BTreeMap::new(),
            bodies: Bodies::default(),
            early_messages: EarlyMessages::default(),
            precommits: BTreeMap::new(),

            seal_timer: None,
            empty_block: None,
            has_new_work: false,
            pause: Pause::new(timeouts.propose),
            block_times: BlockTimes::default(),
            attempts: Attempts::default(),

            attendance: Attendance::default(),
            turn: None,
            delays: Delays::default(),
            skips_slow: true,
            slow_warning: None,
            watch: None,
            watch_timer: None,

            is_committing: false,
            stalls: Vec::new(),
            fetch_reply: None,
            queued_block: None,
        }
    }

    /// Returns the next height: the one after the head.
    fn height(&self) -> Height {
        self.head.height.next()
    }

    /// Returns the validators of the next height.
    fn validators(&self) -> &ValidatorSet {
        self.registry.validators_at(self.height())
    }

    /// Returns whether this node is a validator of the next height, has its key, and may take part.
    fn can_vote(&self) -> bool {
        let Some(validator) = self.validators().get(&self.me) else { return false };
        let has_key = self.keys.borrow().contains(&validator.key);
        has_key && self.votes_from.is_some_and(|first| self.height() >= first)
    }

    /// Begins the next height, if it is not under way. Nodes that are not validators follow only
    /// through Sync.
    fn start_height(&mut self, ctx: &mut Context<Self>) {
        if self.core.is_some() || self.is_committing {
            return;
        }
        if !self.can_vote() {
            self.is_start_postponed = true;
            return;
        }

        self.is_start_postponed = false;
        self.update_voting_metric();
        self.cancel_seal(ctx);

        let height = self.height();
        let settings = Settings {
            me: self.me.clone(),
            validators: self.validators().clone(),
            height,
            timeouts: self.timeouts,
        };
        let log = std::mem::take(&mut self.log);
        let (core, outputs) = Core::start(settings, log, &mut self.signer)
            .unwrap_or_else(|error| fatal::stop(format!("height {height} cannot start: {error}")));

        self.watch = Some(Watch::start(core.round(), clock::now()));
        self.look_later(ctx);
        self.turn = Some(Turn::begin(&core));
        self.core = Some(core);
        self.carry_out(outputs, ctx);

        for (peer, content) in self.early_messages.take(height) {
            self.receive(peer, content, ctx);
        }
        self.tell_absent(ctx);
    }

    /// Handles a peer's message about the next height.
    fn receive(&mut self, peer: Identity, content: CheckedConsensus, ctx: &mut Context<Self>) {
        match content {
            CheckedConsensus::Message(message) => self.step(Input::Message(message), ctx),
            CheckedConsensus::Body(block) => {
                let hash = block.header.hash(&self.links.reader.network());

                if self.bodies.offer(hash, &peer, block) {
                    self.validate_block(hash, ctx);
                } else {
                    count(&self.metrics.messages_refused, UNASKED_BODY);
                }
            }
        }
    }

    /// Gives the core an input and carries out its outputs, if a height is being decided.
    fn step(&mut self, input: Input, ctx: &mut Context<Self>) {
        let Some(core) = &mut self.core else { return };
        let outputs = core.step(input, &mut self.signer);
        self.carry_out(outputs, ctx);
        self.resume_after_polka(ctx);
    }

    /// Restores the saved vote log if it belongs to the next height, and drops it if it is older.
    fn restore_log(&mut self) {
        let height = self.height();
        let Some(saved) = self.saved_log.take_if(|saved| saved.height <= height) else { return };
        if saved.height < height {
            return;
        }

        let network = self.links.reader.network();
        self.log = signer_link::restore(saved.records, &network, &self.registry, &mut self.bodies);
        self.pin(self.bodies.transactions());
    }

    /// Tells the core which validators are absent, now and whenever that changes.
    fn follow_absences(&mut self, ctx: &mut Context<Self>) {
        self.attendance.follow(self.links.absences.borrow_and_update().clone());
        self.tell_absent(ctx);

        let mut absences = self.links.absences.clone();
        let change = async move { absences.changed().await };
        ctx.spawn(change.into_actor(self).map(|result, actor, ctx| {
            // Without Sync, the node is stopping.
            if result.is_ok() {
                actor.follow_absences(ctx);
            }
        }));
    }

    /// Starts to vote as soon as the Signer has found a key that was missing.
    fn follow_keys(&self, ctx: &mut Context<Self>) {
        let mut keys = self.keys.clone();
        let change = async move { keys.changed().await.map(|()| keys) };

        ctx.spawn(change.into_actor(self).map(|result, actor, ctx| {
            // Without the Signer, the node is stopping.
            let Ok(keys) = result else { return };

            actor.keys = keys;
            actor.update_voting_metric();
            if actor.is_start_postponed {
                actor.start_height(ctx);
            }
            actor.follow_keys(ctx);
        }));
    }
}

impl Actor for Consensus {
    type Context = Context<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        self.update_height_metric(self.head.height);
        self.follow_keys(ctx);
        self.follow_absences(ctx);

        self.restore_log();
        if !self.log.is_empty() {
            let height = self.height();
            info!(
                height = height.get();
                "height {height}: to be taken up where it was interrupted"
            );
            self.start_height(ctx);
        } else if self.head.transactions > 0 {
            self.schedule_seal(ctx);
        }
    }
}

impl Handler<Work> for Consensus {
    type Result = ();

    fn handle(&mut self, _: Work, ctx: &mut Self::Context) {
        self.has_new_work = true;
        self.rebuild_empty_block(ctx);
        self.start_height(ctx);
    }
}

impl Consensus {
    /// Tells Sync that a peer votes on a height that this node has not reached.
    fn tell_sync(&self, peer: Identity, voted_on: Height) {
        let (Some(sync), Some(height)) = (&self.sync, voted_on.previous()) else { return };
        // If the mailbox is full, Sync has been told already.
        let _ = sync.try_send(Behind { peer, height });
    }
}

impl Handler<FromPeer<CheckedConsensus>> for Consensus {
    type Result = ();

    fn handle(&mut self, message: FromPeer<CheckedConsensus>, ctx: &mut Self::Context) {
        let FromPeer { peer, content } = message;
        let height = next_height::height_of(&content);
        let is_signed = matches!(content, CheckedConsensus::Message(_));
        if let CheckedConsensus::Message(message) = &content {
            self.attendance.heard(&peer, message.get());
            self.publish_precommit(message.get());
        }

        if height <= self.head.height {
            debug!(
                peer:%, height = height.get();
                "{peer} speaks of height {height}, which is decided"
            );
            return;
        }

        if height == self.height() && !self.is_committing {
            // A block alone does not begin a height: no validator has signed a proposal for it.
            if is_signed {
                self.start_height(ctx);
            }
            self.receive(peer, content, ctx);
            return;
        }

        // Messages of the following height are kept until this node gets there.
        self.early_messages.keep(self.height(), &peer, content);
        if is_signed && !self.is_committing {
            self.tell_sync(peer, height);
        }
    }
}

impl Handler<Follow> for Consensus {
    type Result = ();

    fn handle(&mut self, Follow(sync): Follow, _: &mut Self::Context) {
        self.sync = Some(sync);
    }
}

impl Handler<StartVoting> for Consensus {
    type Result = ();

    fn handle(&mut self, StartVoting(height): StartVoting, ctx: &mut Self::Context) {
        self.votes_from = Some(height);
        self.update_voting_metric();

        // A first block shows that a recovery has worked, and certifies the last block's results.
        let follows_recovery = !self.registry.unwritten.is_empty();
        if self.is_start_postponed || follows_recovery {
            self.start_height(ctx);
        }
    }
}

impl Handler<Rebroadcast> for Consensus {
    type Result = ();

    fn handle(&mut self, Rebroadcast { quorum_restored }: Rebroadcast, ctx: &mut Self::Context) {
        self.step(Input::Rebroadcast { quorum_restored }, ctx);

        // The last validator for which a new version of the rules waited may have connected, and an
        // idle network makes no blocks.
        if self.core.is_none() && self.coming_rules().is_some() {
            self.start_height(ctx);
        }
    }
}

impl Handler<Halt> for Consensus {
    type Result = ();

    fn handle(&mut self, _: Halt, ctx: &mut Self::Context) {
        self.votes_from = None;
        self.stop_core(ctx);
        self.update_voting_metric();
    }
}

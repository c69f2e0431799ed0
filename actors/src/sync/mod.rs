//! Sync: knows which peers are connected and which are ahead, fetches missing blocks, and finds out
//! from when on this node may take part in consensus. It drives a `protocol::sync::Synchroniser`.
//! The actor passes it the time, the peers' messages and the commits, and carries out its outputs.
//!
//! A peer's *standing* is its position on the chain, which it proves with a certified header.
//!
//! ```text
//! PeerChanged, Alive, Standing, Blocks, Behind, a tick ──▶ Synchroniser ──▶ Alive, Synchronise, GetBlocks
//!                                                              │  ▲
//!        StartVoting, Rebroadcast, Halt, VoteFrom ◀────────────┤  │ on disk, or refused
//!              Fetched, one block after another   ◀────────────┘──┘
//! Synchronise, GetBlocks of a peer ──▶ Serving ──▶ Standing, Blocks
//! ```
//!
//! This actor checks what a peer shows before it tells the `Synchroniser`: that blocks come in
//! order, and the certificate of a header, unless its block is on this node's own chain. Consensus
//! checks and commits each fetched block before the next.
//!
//! It also publishes what this node needs in order to be [current](currency).
//!
//! **`--vote-from`.** The operator of a node without its vote log may say from which height on it
//! never voted. Nobody can check all of this. But if there is a block at this height or above, and
//! this node was a validator there, it may have voted there, and in the height after it. So such a
//! claim does not count, and the node finds out by itself from when on it may vote. The Signer
//! begins its log only when this is clear.

mod currency;
mod poll;
mod server;
mod voting;

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    mem::replace,
    path::PathBuf,
    sync::Arc,
};

use actix::{
    Actor, ActorFutureExt, AsyncContext, Context, Handler, Message, MessageResult, Recipient,
    ResponseActFuture, WrapFuture, fut,
};
use log::{debug, error, info, warn};
use minidlt_protocol::{
    block::CertifiedBlock,
    consensus::Absences,
    message::{Alive, Content, Recipient as To, SyncContent},
    receipt::CertifiedHeader,
    registry::MemberStatus,
    sync::{
        BlockId, Chain, Input, Output, Participation, Settings, Synchroniser, TICK_EVERY,
        VoteRecord,
    },
    types::{Hash, Height, Identity, RulesVersion},
    vote::ValidatorSet,
};
use minidlt_services::{
    clock,
    members::Members,
    messages::{
        consensus::{Behind, FetchedBlock, Halt, Rebroadcast, StartVoting},
        network::{Class, FromPeer, PeerChanged},
        signer::{HeldKeys, SignMessage, SignPrepared, VoteFrom},
        sync::{Currency, GetSyncStatus, Progress, SyncStatus},
    },
    metrics::{Metrics, SIGNER_FULL, count},
};
use minidlt_storage::{
    fatal,
    fork::{self, Fork},
    ledger::reader::Reader,
};
use tokio::{sync::watch, time::Instant};

use self::{
    currency::Knowledge,
    poll::Polls,
    server::{PeerRequest, Server},
};
use crate::farewell;

/// Limit: a node that lacks more blocks than this is not ready, until it lacks no more than
/// [`NEARLY_THERE`].
///
/// Light load makes the most blocks, 60 a second and more: these are the blocks of some three
/// seconds. A node may lack some of them for a moment, above all if it is no validator and fetches
/// every block.
const FAR_BEHIND: u64 = 200;
/// A node that was behind has caught up when it lacks no more blocks than this.
const NEARLY_THERE: u64 = 2;

/// Counted in `messages_refused`: blocks came that this node had not asked for.
const UNASKED_BLOCKS: &str = "unasked-blocks";
/// Counted in `messages_refused`: a node told where it stands without being asked.
const UNASKED_STANDING: &str = "unasked-standing";
/// Counted in `messages_refused`: a membership proof came that this node had not asked for.
const UNASKED_INTRODUCTION: &str = "unasked-introduction";
/// Counted in `messages_refused`: a node claims a height, and its certificate for that does not
/// hold. Ask its operator.
const BAD_STANDING: &str = "bad-standing";
/// Counted in `messages_refused`: a second block of an old height came, signed by a quorum of
/// former validators. Their keys were not kept safe: tell all members.
const FORMER_VOTERS: &str = "former-voters";

/// The other actors that Sync uses, and the ledger.
pub struct Links {
    pub fetched: Recipient<FetchedBlock>,
    pub take_part: Recipient<StartVoting>,
    pub rebroadcast: Recipient<Rebroadcast>,
    pub halt: Recipient<Halt>,
    pub signer: Recipient<SignMessage>,
    pub sign_draft: Recipient<SignPrepared>,
    pub vote_from: Recipient<VoteFrom>,
    pub reader: Reader,
    /// The signing keys that this node has.
    pub keys: HeldKeys,
    /// Where this actor publishes how far the node is.
    pub progress: watch::Sender<Progress>,
    /// Where this actor publishes what the node needs in order to be current.
    pub currency: watch::Sender<Currency>,
    /// Where this actor publishes which validators are away.
    pub absences: watch::Sender<Absences>,
}

/// The chain in this node's ledger.
struct OwnChain<'a>(&'a Reader);

impl Chain for OwnChain<'_> {
    /// If the ledger cannot be read, the node stops. Otherwise it would take the peer's block for a
    /// fork.
    fn holds(&self, place: &BlockId) -> bool {
        match place.height {
            Height::GENESIS => place.block == self.0.lineage().network_at(Height::GENESIS),
            height => {
                self.0.height_of(&place.block).unwrap_or_else(|error| fatal::stop(error))
                    == Some(height)
            }
        }
    }
}

pub struct Sync {
    me: Identity,
    /// The validators of the next height, and of the height after that.
    validators: Arc<ValidatorSet>,
    coming: Arc<ValidatorSet>,
    links: Links,
    /// The members according to this node's ledger alone.
    members: Members,
    data_dir: PathBuf,
    metrics: Arc<Metrics>,
    rules: Synchroniser,
    /// A second `Synchroniser` that ignores the operator's claim (`--vote-from`), and replaces
    /// `rules` if the claim is refuted. `None` without a claim, and once the claim is judged.
    unclaimed: Option<Synchroniser>,
    /// A refuted `--vote-from`: the claimed height, and the height of the block that contradicts
    /// it.
    refuted: Option<(Height, Height)>,
    started: Instant,
    /// The head that the `Synchroniser` knows.
    head: Height,
    /// The peers that were asked where they stand, and have not answered yet.
    asked: BTreeSet<Identity>,
    polls: Polls,
    /// The connected peers, each with the highest block that it has claimed in this session.
    claims: BTreeMap<Identity, Option<Height>>,
    /// The header that is being processed. It is verified, and has only the signatures of a quorum.
    showing: Option<CertifiedHeader>,
    /// Each peer's highest header that this node has not reached yet. All are verified, and have
    /// only the signatures of a quorum.
    shown: BTreeMap<Identity, CertifiedHeader>,
    /// The heights that peers have claimed, but that are too far ahead to be verified. These peers
    /// are asked for a lower header.
    below: BTreeMap<Identity, Height>,
    /// The peer that the log named last as the source of blocks.
    responder: Option<Identity>,
    /// Accepted blocks that are not committed yet, with the peers that sent them.
    fetched: VecDeque<(Identity, CertifiedBlock)>,
    committing: bool,
    /// The blocks of a [`farewell`] are being committed.
    is_leaving: bool,
    serving: Server,
    fork: Option<Fork>,
}

/// Returns the validators of the next two heights that are to be decided.
pub fn validators(members: &Members) -> (Arc<ValidatorSet>, Arc<ValidatorSet>) {
    let (head, registry) = members.newest();
    let next = head.next();
    (registry.validators_at(next).clone(), registry.validators_at(next.next()).clone())
}

impl Sync {
    /// `fork` is what an earlier run of this node saw. With a fork, the node only serves its chain.
    /// `vote_from` is the operator's claim about a lost vote log.
    pub fn new(
        mut settings: Settings,
        vote_from: Option<Height>,
        links: Links,
        data_dir: PathBuf,
        fork: Option<Fork>,
        metrics: Arc<Metrics>,
    ) -> Self {
        metrics.forks.set(i64::from(fork.is_some()));
        let unclaimed = vote_from.map(|from| {
            let unclaimed = Synchroniser::new(settings.clone());
            settings.record = VoteRecord::Kept(from);
            unclaimed
        });

        Self {
            me: settings.me.clone(),
            validators: Arc::new(settings.validators.clone()),
            coming: Arc::new(settings.coming.clone()),
            head: settings.head.height,
            serving: Server::new(
                settings.me.clone(),
                links.reader.clone(),
                links.sign_draft.clone(),
            ),
            rules: Synchroniser::new(settings),
            unclaimed,
            refuted: None,
            members: Members::of(&links.reader),
            links,
            data_dir,
            metrics,
            started: Instant::now(),
            asked: BTreeSet::new(),
            polls: Polls::default(),
            claims: BTreeMap::new(),
            showing: None,
            shown: BTreeMap::new(),
            below: BTreeMap::new(),
            responder: None,
            fetched: VecDeque::new(),
            committing: false,
            is_leaving: false,
            fork,
        }
    }

    fn step(&mut self, input: Input, ctx: &mut Context<Self>) {
        self.look_at_head(ctx);
        self.feed(input, ctx);
    }

    /// Tells the `Synchroniser` what was committed meanwhile, in whatever way.
    fn look_at_head(&mut self, ctx: &mut Context<Self>) {
        let head = self.links.reader.head();
        if head.height > self.head {
            self.head = head.height;
            let (next, coming) = validators(&self.members);
            if *next != *self.validators || *coming != *self.coming {
                self.validators = next.clone();
                self.coming = coming.clone();
                self.feed(
                    Input::ValidatorSet {
                        next: ValidatorSet::clone(&next),
                        coming: ValidatorSet::clone(&coming),
                    },
                    ctx,
                );
            }

            self.feed(Input::Committed(BlockId { height: head.height, block: head.hash }), ctx);
            self.shown.retain(|_, shown| shown.header.height > head.height);
        }
    }

    fn feed(&mut self, input: Input, ctx: &mut Context<Self>) {
        let outputs = self.ask_rules(input);
        outputs.into_iter().for_each(|output| self.carry_out(output, ctx));
        self.compare_heights();
        self.publish_currency();

        let absences = self.rules.absences();
        if *self.links.absences.borrow() != absences {
            self.links.absences.send_replace(absences);
        }
    }

    /// Determines whether this node is behind, and publishes the result.
    fn compare_heights(&mut self) {
        let height = self.head;
        let others = self.rules.height_of_others().max(self.head);
        let lacking = others.get() - height.get();
        self.metrics.blocks_behind.set(i64::try_from(lacking).unwrap_or(i64::MAX));
        self.metrics.validator.set(i64::from(self.validators.get(&self.me).is_some()));

        let was_there = *self.links.progress.borrow() == Progress::CaughtUp;
        let progress = if lacking > if was_there { FAR_BEHIND } else { NEARLY_THERE } {
            Progress::Behind { height, others }
        } else if was_there || (self.rules.has_met_quorum() && !self.may_have_lost_blocks()) {
            Progress::CaughtUp
        } else {
            Progress::Unknown
        };
        self.links.progress.send_replace(progress);

        if progress == Progress::CaughtUp && self.responder.take().is_some() {
            info!(height = height.get(); "height {height}: reached with blocks of other nodes");
        }
    }

    fn publish_currency(&self) {
        let requirement = currency::requirement(self.knowledge());
        self.links.currency.send_if_modified(|currency| {
            replace(&mut currency.requirement, requirement) != requirement
        });
    }

    fn knowledge(&self) -> Knowledge {
        let claims = self.connected_validators().filter_map(|peer| self.claims[peer]);
        Knowledge {
            validators: self.validators.as_slice().len(),
            quorum: self.validators.quorum(),
            head: self.head,
            is_witness: self.is_witness(),
            claims: claims.collect(),
            proven: self.proven(),
            has_left: self.has_left(),
        }
    }

    /// Whether this node's organisation was removed.
    fn has_left(&self) -> bool {
        let registry = self.members.registry();
        let organisation = registry.organisations.get(&self.me.organisation);
        organisation.is_some_and(|organisation| organisation.standing == MemberStatus::Revoked)
    }

    fn connected_validators(&self) -> impl Iterator<Item = &Identity> {
        self.claims.keys().filter(|peer| **peer != self.me && self.validators.get(peer).is_some())
    }

    /// The highest block whose certificate this node has checked.
    fn proven(&self) -> Height {
        self.shown.values().map(|shown| shown.header.height).fold(self.head, Height::max)
    }

    fn note_claim(&mut self, peer: &Identity, height: Height) {
        if let Some(claim) = self.claims.get_mut(peer) {
            *claim = Some(height).max(*claim);
        }
    }

    /// Passes an input to the `Synchroniser` and returns its outputs. `unclaimed` gets every input,
    /// too, so the two differ only in when this node votes.
    fn ask_rules(&mut self, input: Input) -> Vec<Output> {
        let now = self.started.elapsed();
        let chain = OwnChain(&self.links.reader);
        if let Some(unclaimed) = &mut self.unclaimed {
            unclaimed.step(now, input.clone(), &chain);
        }
        self.rules.step(now, input, &chain)
    }

    /// Carries out an output, except `Accept`, which [`Self::on_blocks`] handles.
    fn carry_out(&mut self, output: Output, ctx: &mut Context<Self>) {
        match output {
            Output::BroadcastAlive => {
                let head = self.links.reader.head();
                let network = self.links.reader.network();
                let height = head.height;
                let rules = RulesVersion::default();
                let alive =
                    Alive { network, height, head: head.hash, binding: None, rules, program: None };
                self.tell(To::All, SyncContent::Alive(alive));
            }
            Output::Synchronise { peer, at } => {
                self.asked.insert(peer.clone());
                self.tell(To::One(peer), SyncContent::Synchronise { at });
            }
            Output::GetBlocks { peer, from, bytes } => {
                debug!(
                    peer:%, height = from.get();
                    "asking {peer} for blocks from height {from} on"
                );
                // A node that is no validator fetches every block.
                if self.responder.as_ref() != Some(&peer)
                    && *self.links.progress.borrow() != Progress::CaughtUp
                {
                    info!(
                        peer:%, height = self.head.get();
                        "height {}: {peer} is asked for blocks", self.head
                    );
                    self.responder = Some(peer.clone());
                }
                self.tell(To::One(peer), SyncContent::GetBlocks { from, bytes: bytes as u64 });
            }
            Output::Accept => {}
            Output::Unsolicited => count(&self.metrics.messages_refused, UNASKED_BLOCKS),
            Output::DropAccepted => self.fetched.clear(),
            Output::Blame { peer, fault } => {
                warn!(peer:%, reason = fault.kind(); "catching up: {peer}: {}", fault.kind());
                count(&self.metrics.messages_refused, fault.kind());
            }
            Output::VoteFrom(height) => {
                warn!(
                    height = height.get();
                    "the record of this node's votes was lost: it signs nothing below height \
                     {height}"
                );
                self.hand_over(self.links.vote_from.clone(), VoteFrom(height), ctx);
            }
            Output::StartVoting(from) if self.fork.is_none() => {
                if let Some(unclaimed) = self.unclaimed.take() {
                    if let Some(block) = self.block_against(from) {
                        return self.refute(from, block, unclaimed, ctx);
                    }
                    self.hand_over(self.links.vote_from.clone(), VoteFrom(from), ctx);
                }

                info!(
                    height = from.max(self.head.next()).get();
                    "this node takes part, from height {} on", from.max(self.head.next())
                );
                self.hand_over(self.links.take_part.clone(), StartVoting(from), ctx);
            }
            Output::StartVoting(_) => {}
            Output::Rebroadcast { quorum_restored } => {
                self.hand_over(self.links.rebroadcast.clone(), Rebroadcast { quorum_restored }, ctx)
            }
            Output::Fork { peer, place } => self.on_fork(peer, place, ctx),
        }
    }

    /// The highest block at this height or above for which this node may have voted. `None` if
    /// nobody has shown one.
    fn block_against(&self, from: Height) -> Option<Height> {
        let registry = self.links.reader.registry();
        let shown = self.shown.values().map(|shown| shown.header.height);
        // Votes before a recovery were for another network.
        let from = from.max(self.links.reader.lineage().recovered_at().next());
        let blocks = shown.chain([self.head]).filter(|height| *height >= from);
        blocks.filter(|height| registry.validators_at(*height).get(&self.me).is_some()).max()
    }

    /// Rejects `--vote-from`, and continues as if the operator had claimed nothing.
    fn refute(
        &mut self,
        from: Height,
        block: Height,
        unclaimed: Synchroniser,
        ctx: &mut Context<Self>,
    ) {
        warn!(
            height = block.get();
            "--vote-from {from} does not count: block {block} exists already, so this node may \
             have voted there before its votes were lost. It abstains until it knows by itself \
             from which height on it may vote"
        );

        self.refuted = Some((from, block));
        self.rules = unclaimed;
        match self.rules.participation() {
            Participation::TakesPart { from } => {
                self.carry_out(Output::VoteFrom(from), ctx);
                self.carry_out(Output::StartVoting(from), ctx);
            }
            Participation::Waits { from, .. } => self.carry_out(Output::VoteFrom(from), ctx),
            Participation::Abstains { .. } | Participation::Halted => {}
        }
    }

    /// Sends a message, and waits if the mailbox is full. If the other actor is gone, the node is
    /// stopping.
    fn hand_over<M>(&self, to: Recipient<M>, message: M, ctx: &mut Context<Self>)
    where
        M: Message<Result = ()> + Send + 'static,
    {
        ctx.spawn(to.send(message).into_actor(self).map(|_ended_at_shutdown, _, _| ()));
    }

    fn tell(&self, recipient: To, content: SyncContent) {
        let sign_message =
            SignMessage { recipient, class: Class::Sync, content: Content::Sync(content) };
        if self.links.signer.try_send(sign_message).is_err() {
            count(&self.metrics.frames_dropped, SIGNER_FULL);
        }
    }

    /// Stops voting before anything else. Then it stores both headers as the proof of the fork.
    fn on_fork(&mut self, peer: Identity, place: BlockId, ctx: &mut Context<Self>) {
        self.hand_over(self.links.halt.clone(), Halt, ctx);
        self.metrics.forks.set(1);
        if self.fork.is_some() {
            return;
        }

        let shown = self.showing.iter().chain(self.shown.get(&peer));
        let theirs = shown.into_iter().find(|shown| shown.hash == place.block).cloned();
        let ours = self
            .links
            .reader
            .certified_header(place.height)
            .unwrap_or_else(|error| fatal::stop(error));
        let (Some(theirs), Some(ours)) = (theirs, ours) else {
            // The peer has shown another header since. Ask again for the conflicting header, which
            // is needed as proof.
            error!(
                peer:%, height = place.height.get();
                "{peer} has another block at height {}: this node does not vote any \
                 more", place.height
            );
            self.asked.insert(peer.clone());
            return self.tell(To::One(peer), SyncContent::Synchronise { at: Some(place.height) });
        };

        let fork = Fork { ours, theirs, shown_by: peer, seen: clock::now() };
        error!(
            peer:% = fork.shown_by, height = place.height.get(), block:% = fork.theirs.hash;
            "FORK at height {}: blocks {} (here) and {} (shown by {}) are both certified; these \
             signed both: {}. This node does not vote any more. Both are in {}; show them to all \
             members",
            place.height,
            fork.ours.hash,
            fork.theirs.hash,
            fork.shown_by,
            fork.equivocators().iter().map(Identity::to_string).collect::<Vec<_>>().join(", "),
            self.data_dir.join(fork::FORK_FILE).display(),
        );

        fork::store(&self.data_dir, &fork).unwrap_or_else(|error| {
            fatal::stop(format_args!("the proof of a fork cannot be kept: {error}"))
        });
        self.fork = Some(fork);
    }

    /// Takes a peer's standing as the answer to the `Synchroniser`, or else to a poll.
    fn on_standing(
        &mut self,
        peer: Identity,
        shown: Option<CertifiedHeader>,
        ctx: &mut Context<Self>,
    ) {
        if self.asked.remove(&peer) {
            self.check_standing(peer, shown, ctx);
        } else if self.polls.is_owed_by(&peer) {
            self.check_standing(peer.clone(), shown, ctx);
            self.on_poll_answer(&peer, ctx);
        } else {
            count(&self.metrics.messages_refused, UNASKED_STANDING);
        }
        self.publish_currency();
    }

    /// Verifies the header with which a peer proves its standing, and passes the result to the
    /// `Synchroniser`. No header means the genesis.
    fn check_standing(
        &mut self,
        peer: Identity,
        shown: Option<CertifiedHeader>,
        ctx: &mut Context<Self>,
    ) {
        let height = shown.as_ref().map_or(Height::GENESIS, |shown| shown.header.height);
        self.note_claim(&peer, height);

        let network = self.links.reader.lineage().network_at(height);
        let place = BlockId { height, block: shown.as_ref().map_or(network, |shown| shown.hash) };
        self.look_at_head(ctx);

        // A block on this node's own chain was checked before it was committed.
        if let Some(shown) = shown
            .filter(|_| place.height > self.head || !OwnChain(&self.links.reader).holds(&place))
        {
            // If the height is too far ahead to know its validators, the last known ones are tried.
            // Usually they still are the validators.
            let (validators, is_known) = self.members.last_validators_up_to(height);
            if let Err(reason) = shown.verify("standing", &network, &validators) {
                if !is_known {
                    return self.ask_below(peer, place);
                }
                warn!(peer:%, error:% = reason; "{peer} reported an invalid position: {reason}");
                return count(&self.metrics.messages_refused, BAD_STANDING);
            }

            if place.height <= self.head && *validators != *self.validators {
                // Old keys can sign any block of the heights in which they voted, so this proves no
                // fork.
                error!(
                    peer:%, height = place.height.get(), block:% = place.block;
                    "{peer} shows another block {} of height {}, signed by a quorum that does not \
                     vote any more",
                    place.block, place.height
                );
                return count(&self.metrics.messages_refused, FORMER_VOTERS);
            }

            self.showing = Some(shown);
        }

        // `whole` is false if the peer stands higher than this, at a header that could not be
        // verified.
        let whole = self.below.remove(&peer).is_none_or(|said| said <= place.height);
        self.feed(Input::HeadProof { peer: peer.clone(), place, whole }, ctx);

        let ahead = self.showing.take().filter(|shown| shown.header.height > self.head);
        if let Some(shown) = ahead
            && self
                .shown
                .get(&peer)
                .is_none_or(|before| before.header.height <= shown.header.height)
        {
            self.shown.insert(peer, shown);
        }
    }

    /// Asks a peer for the highest header that this node can verify. The one that it showed is so
    /// far ahead that this node does not know the validators. The blocks of that peer will tell
    /// more.
    fn ask_below(&mut self, peer: Identity, place: BlockId) {
        let at = self.members.validators_known_after(self.head);
        self.below.insert(peer.clone(), place.height);
        // Only one answer may follow. A second lower header would pass for the peer's last one.
        self.polls.forget(&peer);
        self.asked.insert(peer.clone());
        self.tell(To::One(peer), SyncContent::Synchronise { at: Some(at) });
    }

    /// Queues a peer's blocks for commit, as far as they are consecutive, if the `Synchroniser`
    /// accepts the answer.
    fn on_blocks(
        &mut self,
        peer: Identity,
        from: Height,
        mut blocks: Vec<CertifiedBlock>,
        ctx: &mut Context<Self>,
    ) {
        let in_order = |(at, block): &(u64, &CertifiedBlock)| {
            from.get().checked_add(*at) == Some(block.block.header.height.get())
        };
        let count = (0..).zip(&blocks).take_while(in_order).count();
        blocks.truncate(count);

        self.look_at_head(ctx);
        let bytes = blocks.iter().map(CertifiedBlock::about_bytes).sum();
        let input = Input::Answer { peer: peer.clone(), from, count: count as u64, bytes };
        let outputs = self.ask_rules(input);

        if outputs.contains(&Output::Accept) {
            self.fetched.extend(blocks.into_iter().map(|block| (peer.clone(), block)));
        } else if self.is_farewell(&peer, &blocks) {
            self.commit_farewell(blocks, ctx);
        }
        outputs.into_iter().for_each(|output| self.carry_out(output, ctx));
        self.commit_next(ctx);
    }

    fn is_farewell(&self, peer: &Identity, blocks: &[CertifiedBlock]) -> bool {
        if self.is_leaving || self.validators.get(peer).is_none() {
            return false;
        }
        let network = self.links.reader.network();
        blocks.last().is_some_and(|last| farewell::removes(last, &self.me.organisation, &network))
    }

    /// Commits the blocks up to this node's removal. They bypass the accepted blocks, so that forged
    /// ones cannot disturb catching up.
    fn commit_farewell(&mut self, blocks: Vec<CertifiedBlock>, ctx: &mut Context<Self>) {
        self.is_leaving = true;

        let consensus = self.links.fetched.clone();
        let commit = async move {
            for block in blocks {
                let Ok(Ok(())) = consensus.send(FetchedBlock(block)).await else { return };
            }
        };
        ctx.spawn(commit.into_actor(self).map(|(), actor, ctx| {
            actor.is_leaving = false;
            actor.look_at_head(ctx);
        }));
    }

    /// Commits the accepted blocks, one at a time.
    fn commit_next(&mut self, ctx: &mut Context<Self>) {
        if self.committing {
            return;
        }
        let Some((peer, block)) = self.fetched.pop_front() else { return };
        self.committing = true;

        let committed = self.links.fetched.send(FetchedBlock(block)).into_actor(self).map(
            move |answer, actor, ctx| {
                actor.committing = false;
                match answer {
                    Ok(Ok(())) => {
                        actor.metrics.blocks_fetched.inc();
                        actor.look_at_head(ctx);
                    }
                    Ok(Err(refused)) => {
                        warn!(
                            peer:%, error = refused.reason;
                            "a block that {peer} sent does not hold: {}", refused.reason
                        );
                        actor.step(Input::Refused { peer, forked: refused.forked }, ctx);
                    }
                    Err(_) => return,
                }
                actor.commit_next(ctx);
            },
        );
        ctx.spawn(committed);
    }
}

impl Actor for Sync {
    type Context = Context<Self>;

    fn started(&mut self, ctx: &mut Self::Context) {
        if self.fork.is_some() {
            error!(
                "this node has seen a fork: it serves its chain and does not vote; see {}",
                fork::FORK_FILE
            );
        }
        ctx.run_interval(TICK_EVERY, |actor, ctx| actor.step(Input::Tick, ctx));
        self.step(Input::Tick, ctx);
    }
}

impl Handler<PeerChanged> for Sync {
    type Result = ();

    fn handle(&mut self, PeerChanged { peer, connected }: PeerChanged, ctx: &mut Self::Context) {
        self.asked.remove(&peer);
        self.polls.forget(&peer);
        if connected {
            self.claims.insert(peer.clone(), None);
        } else {
            self.claims.remove(&peer);
        }

        self.step(if connected { Input::Connected(peer) } else { Input::Gone(peer) }, ctx);
        self.review_poll(ctx);
    }
}

impl Handler<FromPeer<SyncContent>> for Sync {
    type Result = ResponseActFuture<Self, ()>;

    /// Returns before the peer's question is answered, so that the session reads on.
    fn handle(
        &mut self,
        FromPeer { peer, content }: FromPeer<SyncContent>,
        ctx: &mut Self::Context,
    ) -> Self::Result {
        match content {
            SyncContent::Alive(alive) => {
                let place = BlockId { height: alive.height, block: alive.head };
                self.note_claim(&peer, alive.height);
                self.step(Input::Claim { peer, place }, ctx);
            }
            SyncContent::HeadProof(shown) => self.on_standing(peer, shown, ctx),
            SyncContent::Blocks { from, blocks } => self.on_blocks(peer, from, blocks, ctx),
            SyncContent::Synchronise { at } => {
                server::answer(self, peer, PeerRequest::HeadProof { at }, ctx)
            }
            SyncContent::GetBlocks { from, bytes } => {
                server::answer(self, peer, PeerRequest::Blocks { from, bytes }, ctx);
            }
            SyncContent::GetMembershipProof { from } => {
                server::answer(self, peer, PeerRequest::MembershipProof { from }, ctx)
            }
            // Membership proofs are asked for only in handshakes.
            SyncContent::MembershipProof(_) => {
                count(&self.metrics.messages_refused, UNASKED_INTRODUCTION)
            }
        }
        Box::pin(fut::ready(()))
    }
}

impl Handler<Behind> for Sync {
    type Result = ();

    fn handle(&mut self, Behind { peer, height }: Behind, ctx: &mut Self::Context) {
        self.look_at_head(ctx);
        self.note_claim(&peer, height);
        if height > self.head {
            // The peer's votes show that it has reached this height, but not which block it has
            // there.
            self.feed(Input::Claim { peer, place: BlockId { height, block: Hash::ZERO } }, ctx);
        }
    }
}

impl Handler<GetSyncStatus> for Sync {
    type Result = MessageResult<GetSyncStatus>;

    fn handle(&mut self, _: GetSyncStatus, ctx: &mut Self::Context) -> Self::Result {
        self.look_at_head(ctx);
        MessageResult(SyncStatus {
            voting: self.voting(),
            progress: *self.links.progress.borrow(),
            fork: self.fork.clone(),
        })
    }
}

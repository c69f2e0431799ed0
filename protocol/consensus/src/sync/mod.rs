//! Synchronising: which nodes are there and ahead, from which peer to fetch blocks, and when this
//! node may take part in consensus. These are the rules of the messages `Alive`, `Synchronise` and
//! `Blocks`. There is no clock and no I/O. Blocks and certificates do not pass through this module;
//! the driver checks them and reports the result.
//!
//! ```text
//!  sessions ── Connected, Gone ──┐                          ┌─▶ SayAlive, Synchronise, GetBlocks
//!  messages ── Claim, Standing ──┤    fetching: whom to ask │
//!              Answer            ├──▶ standing: who matches ├─▶ Accept, DropAccepted, Blame
//!  commits  ── Committed,Refused ┤                          │
//!  clock    ── Tick ─────────────┘                          └─▶ VoteFrom, StartVoting, Rebroadcast, Fork
//! ```
//!
//! # Messages
//!
//! | message | means |
//! |---|---|
//! | `Alive` | the sender is running, and claims that its last block is this one. Sent to all every [`ALIVE_EVERY`] |
//! | `Synchronise` | what is your last block? Sent to each peer at the start, then every [`SYNCHRONISE_EVERY`] |
//! | `HeadProof` | the answer: the header of the last block and its certificate, which prove it |
//! | `GetBlocks` | a request to one peer: send the blocks from this height on |
//! | `Blocks` | the answer |
//!
//! A claim proves nothing. It only leads to a question. This node acts on proofs alone, with one
//! exception: after changes of validators, a node that is far behind cannot check the last header
//! of a peer. The peer then proves a lower one, and is asked for blocks up to its claim. Every
//! block is checked before it is committed.
//!
//! # Taking part
//!
//! After a start, a node neither proposes nor votes until enough other validators *match*. A
//! validator matches if it has proven its last block, and this node has that block, too. The policy
//! [`Synchronise`] in the genesis says how many are enough. So a node does not vote on heights that
//! the others decided long ago.
//!
//! # After a lost vote log
//!
//! A node without its vote log does not know what it signed. It must not vote in a height in which
//! it may have voted before. It can vote again when the following is true:
//!
//! 1. Let h be the last block of this node. Its chain determines the validators up to height h + 2.
//! 2. A quorum of these validators, without this node, has proven where it stood. What counts is
//!    the first proof of each since this node started. None of them was higher than h.
//! 3. Then nobody had decided h + 2 at that time. Otherwise, a quorum would have precommitted
//!    h + 2. At least one validator that neither lies nor lost blocks would be in both quorums, and
//!    it would have had block h + 1.
//! 4. To vote at h + 3, this node would have needed block h + 2. So it voted at h + 2 at most, and
//!    can safely vote after [`UNSAFE_HEIGHTS`] more heights.
//!
//! This holds as long as the validators that lie or lost blocks are no more than the network
//! tolerates. Proofs of former validators do not count, because the others may have continued
//! without them.
//!
//! The others must decide two blocks without this node. If they cannot, it never becomes safe by
//! itself: with full consent, with three validators or fewer, or if too many lost their logs at
//! once. So wipe or restore one node at a time, and wait until it votes before the next.
//!
//! # Forks
//!
//! Two certified blocks at one height are impossible while fewer than a third of the validators
//! lie. If a peer proves a block that contradicts this node's chain, [`Output::Fork`] reports it,
//! and this node never takes part again. The driver keeps both certificates and stops voting.

mod fetcher;
mod participation;
#[cfg(test)]
mod tests;

use std::{
    collections::{BTreeMap, VecDeque},
    time::Duration,
};

use self::fetcher::Fetcher;
pub use self::{
    fetcher::{ANSWER_BLOCKS, MOST_BYTES},
    participation::Participation,
};
pub use minidlt_core::vote::Synchronise;
use minidlt_core::{
    types::{Hash, Height, Identity},
    vote::ValidatorSet,
};

/// Interval of `Alive` messages.
pub const ALIVE_EVERY: Duration = Duration::from_millis(500);
/// Every node verifies every `Alive`. So an unchanged head is repeated once in this time for each
/// peer, if that is less often.
const REPEAT_PER_PEER: Duration = Duration::from_millis(60);
/// Interval in which the driver sends [`Input::Tick`].
pub const TICK_EVERY: Duration = Duration::from_millis(250);
/// Interval in which each peer is asked where it stands, if there is no other reason to ask.
pub const SYNCHRONISE_EVERY: Duration = Duration::from_secs(5);
/// Time after which a peer that did not answer is asked again. The question or the answer may be
/// lost.
pub const UNANSWERED: Duration = Duration::from_secs(1);
/// Shortest time between two rebroadcasts because the same peer connected. This is a rate limit: a
/// peer can reconnect as often as it likes.
pub const REBROADCAST_INTERVAL: Duration = Duration::from_millis(500);
/// Shortest time between two questions to a peer where it stands, whatever it claims.
pub const ASK_AGAIN: Duration = Duration::from_millis(500);
/// A validator is behind if it has not claimed the block that this node had so many ticks ago. One
/// that is nearer is waited for at its turn, and so gets in step.
pub const BEHIND_TICKS: usize = 4;
/// Limit: a node without its vote log may have voted in this many heights after the highest proven
/// one. It abstains in them.
pub const UNSAFE_HEIGHTS: u64 = 2;

/// The height and hash of a block.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct BlockId {
    pub height: Height,
    /// The hash of the block. For genesis, the id of the network.
    pub block: Hash,
}

/// What this node knows about its own votes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum VoteRecord {
    /// The vote log is complete. This node may sign from this height on, and knows what it signed
    /// there.
    Kept(Height),
    /// The vote log is lost. This node may have signed votes that it does not know.
    Lost,
}

/// The chain on this node's disk.
pub trait Chain {
    fn holds(&self, place: &BlockId) -> bool;
}

/// The settings of a [`Synchroniser`].
#[derive(Debug, Clone)]
pub struct Settings {
    pub me: Identity,
    /// The validator set of the next height.
    pub validators: ValidatorSet,
    /// The validator set of the height after it. The chain determines no later one yet.
    pub coming: ValidatorSet,
    pub policy: Synchronise,
    pub record: VoteRecord,
    pub head: BlockId,
    /// The last block before a recovery of the network, or 0. Until this node has it, the
    /// validators above are those of the block after it.
    pub recovered_at: Height,
}

/// An input of the [`Synchroniser`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Input {
    /// The validator sets of the two heights after the next head. Must come before
    /// [`Input::Committed`] for this head.
    ValidatorSet {
        next: ValidatorSet,
        coming: ValidatorSet,
    },
    /// There is a session with this node. It may replace an earlier one.
    Connected(Identity),
    Gone(Identity),
    /// This peer claims that this is its last block.
    Claim {
        peer: Identity,
        place: BlockId,
    },
    /// This peer has proven this block with a valid certificate. Genesis needs none. `whole` is
    /// true if it is the peer's last block. A peer shows an earlier one if the asker does not know
    /// the later validators.
    HeadProof {
        peer: Identity,
        place: BlockId,
        whole: bool,
    },
    /// This peer sent `count` blocks in order, starting at height `from`. They were not checked
    /// yet.
    Answer {
        peer: Identity,
        from: Height,
        count: u64,
        bytes: usize,
    },
    /// All blocks up to this one are on disk, whatever their source.
    Committed(BlockId),
    /// The next accepted block, which this peer had sent, is invalid. `forked` is true if its
    /// certificate is valid, but it does not follow this node's head.
    Refused {
        peer: Identity,
        forked: bool,
    },
    Tick,
}

/// An output of the [`Synchroniser`]. The driver must carry out all of them, in this order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Output {
    /// Send `Alive` with this node's last block to all.
    BroadcastAlive,
    /// Ask this peer for its last block or, with `at`, for its block at this height.
    Synchronise { peer: Identity, at: Option<Height> },
    /// Request blocks from this height on, of about this many bytes, from this peer only.
    GetBlocks { peer: Identity, from: Height, bytes: usize },
    /// Accept the blocks of the last [`Input::Answer`]. Commit them one after another, after those
    /// accepted before.
    Accept,
    /// The last [`Input::Answer`] was not requested. Count it.
    Unsolicited,
    /// Drop all blocks that were accepted and are not committed yet.
    DropAccepted,
    /// Count this fault of a peer. For some time, it is asked after the others, or not at all.
    Blame { peer: Identity, fault: Fault },
    /// Start a new vote log. This node must never sign anything below this height.
    VoteFrom(Height),
    /// This node may propose and vote from this height on.
    StartVoting(Height),
    /// A validator has connected, and may have missed messages of the current round.
    /// `quorum_restored` is true if only now a quorum is connected.
    Rebroadcast { quorum_restored: bool },
    /// This peer has proven a block that contradicts this node's certified block at the same
    /// height.
    Fork { peer: Identity, place: BlockId },
}

/// What a node did wrong that was asked for blocks. Counted in `messages_refused`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fault {
    /// A node that was asked for blocks sent none in time, and another is asked. If it repeats,
    /// look at that node and at the network between.
    Stalled,
    /// It answered late, or with much less than it has. Do the same.
    Slow,
    /// It has proven that it has blocks, but sent none. Do the same.
    Empty,
    /// It sent an invalid block. Ask its operator.
    InvalidBlock,
}

impl Fault {
    /// A stable name for counters.
    pub fn kind(self) -> &'static str {
        match self {
            Self::Stalled => "catch-up-stalled",
            Self::Slow => "catch-up-slow",
            Self::Empty => "catch-up-empty",
            Self::InvalidBlock => "catch-up-lied",
        }
    }
}

/// What is known about another node. It is kept while the node is not connected, so that
/// reconnecting does not erase its faults.
#[derive(Debug, Clone, Default)]
struct Peer {
    connected: bool,
    claim: Option<BlockId>,
    standing: Option<BlockId>,
    /// It has blocks after `standing`, but this node does not know yet who may certify them.
    has_more: bool,
    /// The first height that it has proven as its last one.
    stood: Option<Height>,
    /// It has proven a last block that is in this node's chain.
    matches: bool,
    /// Its standing was compared with this node's chain.
    compared: bool,
    asked: Option<Duration>,
    answered: bool,
    /// The last question was about a given height, not about its last block.
    asked_at: bool,
    /// `heard_again` is the time of the last rebroadcast because this peer connected.
    /// `to_hear_again` is set if another one is due; it is true if a quorum was connected by it.
    heard_again: Option<Duration>,
    to_hear_again: Option<bool>,
    /// It did not deliver. Until this time, others are asked first.
    passed_over_until: Duration,
    /// Number of invalid answers since its last valid one, and the time until which it is not
    /// asked.
    invalid_blocks: u32,
    alone_until: Duration,
}

/// The state of synchronising, from the start of the process to its end.
pub struct Synchroniser {
    settings: Settings,
    peers: BTreeMap<Identity, Peer>,
    head: BlockId,
    /// The head at the last tick, and at the [`BEHIND_TICKS`] before it. The oldest comes first.
    heads_at_ticks: VecDeque<Height>,
    alive_said: Option<(Duration, Height)>,
    fetching: Fetcher,
    /// The lowest height in which this node may vote. `None` while it is not known.
    vote_from: Option<Height>,
    taking_part: bool,
    forked: bool,
    outputs: Vec<Output>,
}

impl Synchroniser {
    pub fn new(settings: Settings) -> Self {
        let vote_from = match settings.record {
            VoteRecord::Kept(from) => Some(from),
            VoteRecord::Lost => None,
        };
        Self {
            head: settings.head,
            heads_at_ticks: [settings.head.height; BEHIND_TICKS + 1].into(),
            settings,
            peers: BTreeMap::new(),
            alive_said: None,
            fetching: Fetcher::default(),
            vote_from,
            taking_part: false,
            forked: false,
            outputs: Vec::new(),
        }
    }

    /// Processes one input. `now` is the time since any fixed moment, and never decreases.
    pub fn step(&mut self, now: Duration, input: Input, chain: &impl Chain) -> Vec<Output> {
        match input {
            Input::ValidatorSet { next, coming } => {
                (self.settings.validators, self.settings.coming) = (next, coming)
            }
            Input::Connected(peer) => self.on_connected(now, peer),
            Input::Gone(peer) => self.on_gone(now, &peer),
            Input::Claim { peer, place } => self.on_claim(now, peer, place, chain),
            Input::HeadProof { peer, place, whole } => {
                self.on_standing(now, peer, (place, whole), chain)
            }
            Input::Answer { peer, from, count, bytes } => {
                self.on_answer(now, &peer, from, (count, bytes))
            }
            Input::Committed(place) => self.on_committed(now, place, chain),
            Input::Refused { peer, forked } => self.on_refused(now, &peer, forked),
            Input::Tick => self.on_tick(now),
        }
        self.decide();
        std::mem::take(&mut self.outputs)
    }

    fn on_connected(&mut self, now: Duration, peer: Identity) {
        if peer == self.settings.me {
            return;
        }
        // A request on the previous connection will not be answered on the new one.
        self.fetching.forget(&peer);
        let before = self.connected_voters();
        let known = self.peers.entry(peer.clone()).or_default();
        known.connected = true;
        known.passed_over_until = Duration::ZERO;
        if self.settings.validators.get(&peer).is_some() {
            let quorum = self.settings.validators.quorum();
            let quorum_restored = before < quorum && self.connected_voters() >= quorum;
            if let Some(known) = self.peers.get_mut(&peer) {
                known.to_hear_again = Some(quorum_restored || known.to_hear_again == Some(true));
            }
            self.rebroadcast(now);
        }
        self.ask(now, &peer, None);
        self.look(now);
    }

    /// Rebroadcasts for peers that connected, if their rate limit allows it. One broadcast serves
    /// all of them.
    fn rebroadcast(&mut self, now: Duration) {
        let due =
            |peer: &Peer| peer.heard_again.is_none_or(|heard| now >= heard + REBROADCAST_INTERVAL);
        let mut quorum_restored = None;
        for peer in self.peers.values_mut().filter(|peer| due(peer)) {
            if let Some(by_it) = peer.to_hear_again.take() {
                peer.heard_again = Some(now);
                quorum_restored = Some(quorum_restored == Some(true) || by_it);
            }
        }
        self.outputs
            .extend(quorum_restored.map(|quorum_restored| Output::Rebroadcast { quorum_restored }));
    }

    /// The number of connected validators, this node included.
    fn connected_voters(&self) -> usize {
        let connected = |name: &Identity| self.peers.get(name).is_some_and(|peer| peer.connected);
        let validators = self.settings.validators.as_slice().iter().map(|voter| &voter.identity);
        validators.filter(|name| **name == self.settings.me || connected(name)).count()
    }

    fn on_gone(&mut self, now: Duration, peer: &Identity) {
        if let Some(known) = self.peers.get_mut(peer) {
            known.connected = false;
            known.claim = None;
        }
        self.fetching.forget(peer);
        self.look(now);
    }

    fn on_claim(&mut self, now: Duration, peer: Identity, place: BlockId, chain: &impl Chain) {
        let other = place.height <= self.head.height && !chain.holds(&place);
        let Some(known) = self.peers.get_mut(&peer) else { return };
        known.claim = Some(place);
        let may_ask = known.may_be_asked(now);
        if other && may_ask {
            // It claims a block that is not in this node's chain: ask for proof.
            self.ask(now, &peer, Some(place.height));
        } else if place.height > self.head.height.next() {
            self.look(now);
        }
    }

    fn on_tick(&mut self, now: Duration) {
        let repeat =
            ALIVE_EVERY.max(REPEAT_PER_PEER * u32::try_from(self.peers.len()).unwrap_or(u32::MAX));
        let interval = |height| if height == self.head.height { repeat } else { ALIVE_EVERY };
        if self.alive_said.is_none_or(|(said, height)| now >= said + interval(height)) {
            self.alive_said = Some((now, self.head.height));
            self.outputs.push(Output::BroadcastAlive);
        }
        self.rebroadcast(now);
        if let Some(peer) = self.fetching.overdue(now) {
            self.blame(now, &peer, Fault::Stalled);
        }
        let due: Vec<_> = self
            .peers
            .iter()
            .filter(|(_, peer)| peer.is_due(now))
            .map(|(name, _)| name.clone())
            .collect();
        due.iter().for_each(|peer| self.ask(now, peer, None));
        // Being one block behind for a moment is no reason to ask.
        if self.heads_at_ticks.back() == Some(&self.head.height) {
            self.look(now);
            self.ask_those_just_ahead(now);
        }
        self.heads_at_ticks.pop_front();
        self.heads_at_ticks.push_back(self.head.height);
    }

    /// Asks a peer where it stands. Its answer will contain the proof.
    fn ask(&mut self, now: Duration, peer: &Identity, at: Option<Height>) {
        if let Some(known) = self.peers.get_mut(peer) {
            known.asked = Some(now);
            known.answered = false;
            known.asked_at = at.is_some();
            self.outputs.push(Output::Synchronise { peer: peer.clone(), at });
        }
    }

    fn blame(&mut self, now: Duration, peer: &Identity, fault: Fault) {
        if let Some(known) = self.peers.get_mut(peer) {
            match fault {
                // These can also be caused by a slow network.
                Fault::Stalled | Fault::Slow | Fault::Empty => {
                    known.passed_over_until = now + fetcher::PASS_OVER
                }
                Fault::InvalidBlock => {
                    known.alone_until = now + fetcher::leave_alone(known.invalid_blocks);
                    known.invalid_blocks = known.invalid_blocks.saturating_add(1);
                }
            }
        }
        self.fetching.forget(peer);
        self.outputs.push(Output::Blame { peer: peer.clone(), fault });
        self.look(now);
    }
}

impl Peer {
    /// The last block for which it can be asked. Its claim counts only if it has more than it can
    /// prove to this node.
    fn reach(&self) -> Option<Height> {
        self.standing.max(self.claim.filter(|_| self.has_more)).map(|place| place.height)
    }

    fn is_due(&self, now: Duration) -> bool {
        let wait = if self.answered { SYNCHRONISE_EVERY } else { UNANSWERED };
        self.connected && self.asked.is_none_or(|asked| now >= asked + wait)
    }

    fn may_be_asked(&self, now: Duration) -> bool {
        self.connected && self.asked.is_none_or(|asked| now >= asked + ASK_AGAIN)
    }
}

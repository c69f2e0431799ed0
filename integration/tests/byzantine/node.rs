//! The Byzantine node. It has a session with each honest node, receives their messages, and can
//! sign as a validator.

use std::{
    sync::{
        Arc,
        mpsc::{Receiver, Sender, channel},
    },
    time::{Duration, Instant},
};

use minidlt_integration::{Cluster, Delivery, Line, PATIENCE, Route, now, until};
use minidlt_protocol::{
    block::{CertifiedBlock, Header},
    consensus::ConsensusMessage,
    merkle,
    message::{Alive, ConsensusContent, Content, SyncContent},
    receipt::CertifiedHeader,
    state::{ExecutionResult, ResultLeaf},
    transaction::Effect,
    types::{Hash, Height, Identity, Round, RulesVersion},
    vote::{Phase, ValidatorSet, Vote},
};

use super::{BYZANTINE, HONEST};

pub struct ByzantineNode {
    pub network: Hash,
    pub validators: ValidatorSet,
    pub me: Identity,
    names: Vec<Identity>,
    routes: Vec<Arc<Route>>,
    /// None if the node could not be reached.
    lines: Vec<Option<Line>>,
    hand_on: Sender<Delivery>,
    heard: Receiver<Delivery>,
}

/// A height at which the Byzantine node is the proposer.
pub struct Turn {
    /// The block that its proposal must follow.
    pub head: CertifiedBlock,
    /// The valid header of an empty block.
    pub header: Header,
}

/// Index of an honest node in `routes` and `lines`.
fn place(node: usize) -> usize {
    HONEST.iter().position(|honest| *honest == node).expect("an honest node")
}

impl ByzantineNode {
    /// Opens a session with each honest node.
    pub fn among(cluster: &Cluster) -> Self {
        let (hand_on, heard) = channel();
        let genesis = cluster.genesis();
        let routes: Vec<_> = HONEST.map(|to| Route::of(cluster, BYZANTINE, to)).into();
        let lines = routes
            .iter()
            .map(|route| Some(Line::open(route, &hand_on).expect("a session")))
            .collect();
        let names: Vec<_> = genesis.nodes.iter().map(|node| node.identity()).collect();
        let network = genesis.id();
        let validators = genesis.registry().orderers();
        let me = names[BYZANTINE].clone();
        Self { network, validators, me, names, routes, lines, hand_on, heard }
    }

    /// Opens a new session with each node that has none.
    pub fn reopen(&mut self) {
        for (line, route) in self.lines.iter_mut().zip(&self.routes) {
            if line.as_ref().is_none_or(Line::is_over) {
                *line = Line::open(route, &self.hand_on).ok();
            }
        }
    }

    /// Replaces all sessions with new ones.
    pub fn open_anew(&mut self) {
        self.lines.iter_mut().for_each(|line| *line = None);
        self.reopen();
    }

    /// Waits until the nodes have ended all sessions.
    pub fn wait_ended(&self) {
        until("the sessions are ended", || self.lines.iter().flatten().all(Line::is_over));
    }

    /// Returns the identity of any node.
    pub fn name(&self, node: usize) -> Identity {
        self.names[node].clone()
    }

    pub fn route(&self, to: usize) -> &Arc<Route> {
        &self.routes[place(to)]
    }

    pub fn line(&self, to: usize) -> Option<&Line> {
        self.lines[place(to)].as_ref()
    }

    /// Sends a content to a node, if there is a session.
    pub fn say(&self, to: usize, content: &Content) {
        self.line(to).into_iter().for_each(|line| line.say(content));
    }

    pub fn send(&self, to: usize, message: &[u8]) {
        self.line(to).into_iter().for_each(|line| line.send(message));
    }

    pub fn say_to_all(&self, content: &Content) {
        HONEST.into_iter().for_each(|to| self.say(to, content));
    }

    pub fn wire_to_all(&self, wire: &ConsensusMessage) {
        self.say_to_all(&Content::Consensus(ConsensusContent::ConsensusMessage(wire.clone())));
    }

    pub fn sync_to_all(&self, content: &SyncContent) {
        self.say_to_all(&Content::Sync(content.clone()));
    }

    /// Returns the next message, if one arrives within this time.
    pub fn next(&self, within: Duration) -> Option<Delivery> {
        self.heard.recv_timeout(within).ok()
    }

    /// Discards all messages that have arrived.
    pub fn forget(&self) {
        while self.heard.try_recv().is_ok() {}
    }

    /// Waits for a message that meets a condition. Returns what `wanted` found in it.
    pub fn listen<T>(&self, what: &str, mut wanted: impl FnMut(&Self, Delivery) -> Option<T>) -> T {
        let deadline = Instant::now() + PATIENCE;
        loop {
            let left = deadline.saturating_duration_since(Instant::now());
            let heard = self
                .next(left)
                .unwrap_or_else(|| panic!("not heard of within {PATIENCE:?}: {what}"));
            if let Some(found) = wanted(self, heard) {
                return found;
            }
        }
    }

    /// Asks a node for its head, or for the certified header at a height. None if it has no such
    /// block.
    pub fn standing(&self, of: usize, at: Option<Height>) -> Option<CertifiedHeader> {
        self.say(of, &Content::Sync(SyncContent::Synchronise { at }));
        self.listen("a standing", |_, heard| match heard.content {
            Content::Sync(SyncContent::HeadProof(standing)) if heard.from == of => Some(standing),
            _ => None,
        })
    }

    /// Fetches a block from a node.
    pub fn block(&self, of: usize, height: Height) -> CertifiedBlock {
        self.say(of, &Content::Sync(SyncContent::GetBlocks { from: height, bytes: 1 }));
        self.listen("a block", |_, heard| match heard.content {
            Content::Sync(SyncContent::Blocks { from, mut blocks })
                if heard.from == of && from == height =>
            {
                Some(blocks.swap_remove(0))
            }
            _ => None,
        })
    }

    pub fn is_my_turn(&self, height: Height) -> bool {
        self.validators
            .proposer(height, Round::ZERO)
            .is_some_and(|proposer| proposer.identity == self.me)
    }

    /// Waits until the Byzantine node is the first proposer of the next height, and can compute the
    /// results root that its block needs.
    pub fn turn(&self) -> Turn {
        self.forget();
        let mut awaited = None;
        loop {
            let standing = self.standing(HONEST[0], None);
            let head = standing.as_ref().map_or(Height::GENESIS, |standing| standing.header.height);
            if awaited.is_none_or(|turn| turn <= head) {
                awaited = self.attend(head);
            }
            if let Some(at) = standing.filter(|_| awaited == Some(head.next())) {
                let head = self.block(HONEST[0], at.header.height);
                if let Some(header) = self.follow(&head) {
                    return Turn { head, header };
                }
            }
            self.listen("anything new", |_, heard| match heard.content {
                Content::Consensus(_) | Content::Sync(SyncContent::Alive(_)) => Some(()),
                _ => None,
            });
        }
    }

    /// Nobody waits for a proposer that is behind, or silent. So this claims to be far ahead, and
    /// votes in a round that is never reached. Returns its next turn, unless that may have begun
    /// before all nodes heard this.
    fn attend(&self, head: Height) -> Option<Height> {
        let network = self.network;
        let height = Height::new(head.get() + 1_000);
        let rules = RulesVersion::default();
        self.sync_to_all(&SyncContent::Alive(Alive {
            network,
            height,
            head: network,
            binding: None,
            rules,
            program: None,
        }));
        let vote = Vote {
            phase: Phase::Precommit,
            height: head.max(Height::new(1)),
            round: Round::new(9),
            block: None,
        };
        self.wire_to_all(&ConsensusMessage::Vote(self.route(HONEST[0]).vote(vote)));
        let heads = HONEST.map(|node| {
            self.standing(node, None).map_or(0, |standing| standing.header.height.get())
        });
        let highest = heads.into_iter().max().unwrap_or_default();
        let turn = (highest + 1..).map(Height::new).find(|height| self.is_my_turn(*height));
        turn.filter(|turn| turn.get() > highest + 1)
    }

    /// Returns the header of an empty block after `head`. Returns none if `head` holds other
    /// transactions than records, since their results are not computed here.
    fn follow(&self, head: &CertifiedBlock) -> Option<Header> {
        let transactions = head.block.parse(&self.network).expect("a committed block");
        let count = transactions.len() as u64;
        let results = transactions.iter().zip(0..).map(|(transaction, position)| {
            let is_record = matches!(transaction.effect, Effect::Records { .. })
                || !transaction.private_records().is_empty();
            let leaf = ResultLeaf {
                transaction: transaction.id,
                position,
                count,
                outcome: ExecutionResult::Ok,
            };
            is_record.then(|| leaf.hash())
        });
        let results: Vec<Hash> = results.collect::<Option<_>>()?;
        let before = &head.block.header;
        Some(Header {
            height: before.height.next(),
            round: Round::ZERO,
            created: now().max(before.created),
            previous: before.hash(&self.network),
            proposer: self.me.clone(),
            transactions_root: merkle::root(&[]),
            results_root: merkle::root(&results),
            state_root: before.state_root,
            rules: before.rules,
        })
    }
}

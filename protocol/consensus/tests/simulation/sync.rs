//! The driver of a node's [`Synchroniser`]: sessions, messages, fetched blocks, lost disks, and
//! lies about all of this.

use std::time::Duration;

use minidlt_consensus::{
    consensus,
    sync::{BlockId, Input, Output, Settings, Synchroniser, TICK_EVERY, VoteRecord},
};
use minidlt_core::{
    types::{Hash, Height, Identity},
    vote::{Certificate, ValidatorSet},
};

use super::{
    checker::Violation,
    node::Disk,
    plan::Shell,
    world::{Block, Event, NETWORK, World, identity},
};

/// A block and its certificate.
type CertifiedBlock = (Block, Certificate);

/// The messages for synchronising.
#[derive(Clone)]
pub enum SyncMessage {
    Alive(BlockId),
    /// `known` is the last height whose validators the asker knows.
    Synchronise {
        at: Option<Height>,
        known: Height,
    },
    /// The peer's block (`None` for genesis), and whether it is its last one.
    HeadProof(Option<CertifiedBlock>, bool),
    GetBlocks {
        from: Height,
        count: usize,
    },
    Blocks {
        from: Height,
        blocks: Vec<CertifiedBlock>,
    },
}

/// The assumed size of a block.
const BLOCK_BYTES: usize = 64 << 10;

/// The last height that a node can prove to a peer that knows the validators up to `known`: as long
/// as the validators stay the same.
fn provable(disk: &Disk, known: Height) -> Height {
    let head = disk.place().height;
    let theirs = disk.electorates.at(known);
    let same = |at: &u64| disk.electorates.at(Height::new(*at)) == theirs;
    (known.get()..=head.get()).rev().find(same).map_or(head, Height::new)
}

impl World {
    /// Starts the process of a node. It knows its disk, but no other node.
    pub(super) fn boot(&mut self, node: usize) {
        let this = &self.nodes[node];
        let settings = Settings {
            me: identity(node),
            validators: (**self.validators(node)).clone(),
            coming: self.coming(node),
            policy: self.plan.policy,
            record: this.disk.record,
            head: this.disk.place(),
            recovered_at: Height::GENESIS,
        };
        let this = &mut self.nodes[node];
        this.sync = Some(Synchroniser::new(settings));
        let boot = this.boot;
        self.after(0, Event::Tick { node, boot });
        self.sessions_change(node);
    }

    /// The last validator set that the node's chain determines.
    fn coming(&self, node: usize) -> ValidatorSet {
        let known = &self.nodes[node].disk.electorates;
        known
            .at(known.last())
            .map(|validators| (**validators).clone())
            .expect("genesis tells two heights")
    }

    /// Other nodes notice after a while that they can reach this node, or not any more.
    pub(super) fn sessions_change(&mut self, node: usize) {
        for peer in (0..self.plan.nodes).filter(|peer| *peer != node) {
            for (node, peer) in [(node, peer), (peer, node)] {
                let wait = self.rng.between(1, 50);
                self.after(wait, Event::Session { node, peer });
            }
        }
    }

    pub(super) fn on_session(&mut self, node: usize, peer: usize) {
        let stands =
            self.nodes[peer].up && (self.sides[node] == self.sides[peer] || !self.faulty());
        let input =
            if stands { Input::Connected(identity(peer)) } else { Input::Gone(identity(peer)) };
        self.synchronise(node, input);
    }

    pub(super) fn on_tick(&mut self, node: usize, boot: u64) {
        if self.nodes[node].boot != boot {
            return;
        }
        self.after(TICK_EVERY.as_millis() as u64, Event::Tick { node, boot });
        self.synchronise(node, Input::Tick);
    }

    /// Tells the synchroniser that a block is on disk.
    pub(super) fn committed(&mut self, node: usize) {
        let place = self.nodes[node].disk.place();
        let next = (**self.validators(node)).clone();
        let coming = self.coming(node);
        self.synchronise(node, Input::ValidatorSet { next, coming });
        self.synchronise(node, Input::Committed(place));
    }

    pub(super) fn synchronise(&mut self, node: usize, input: Input) {
        let now = Duration::from_millis(self.now);
        let this = &mut self.nodes[node];
        let Some(sync) = this.sync.as_mut().filter(|_| this.up) else { return };
        let outputs = sync.step(now, input, &this.disk);
        let boot = this.boot;
        for output in outputs {
            if self.nodes[node].boot != boot {
                return;
            }
            self.carry_out(node, output);
        }
        let this = &mut self.nodes[node];
        if let Some(absences) =
            this.sync.as_ref().map(Synchroniser::absences).filter(|now| *now != this.absences)
        {
            this.attendance.follow(absences.clone());
            this.absences = absences;
            self.tell_absent(node);
        }
    }

    fn carry_out(&mut self, node: usize, output: Output) {
        match output {
            Output::BroadcastAlive => {
                let place = self.nodes[node].disk.place();
                (0..self.plan.nodes)
                    .filter(|to| *to != node)
                    .for_each(|to| self.say(node, to, SyncMessage::Alive(place)));
            }
            Output::Synchronise { peer, at } => {
                let known = self.nodes[node].disk.electorates.last();
                self.say_to(node, &peer, SyncMessage::Synchronise { at, known });
            }
            Output::GetBlocks { peer, from, bytes } => {
                self.say_to(
                    node,
                    &peer,
                    SyncMessage::GetBlocks { from, count: bytes / BLOCK_BYTES },
                );
            }
            // The caller adds the accepted blocks.
            Output::Accept | Output::Unsolicited => {}
            Output::DropAccepted => self.nodes[node].fetched.clear(),
            Output::Blame { .. } => self.report.blamed += 1,
            Output::VoteFrom(from) => {
                // Written to disk before anything is signed.
                self.nodes[node].disk.record = VoteRecord::Kept(from);
                self.nodes[node].restore_guard(&identity(node));
            }
            Output::StartVoting(from) => {
                self.nodes[node].votes_from = Some(from);
                if self.nodes[node].core.is_none() {
                    self.begin(node);
                }
            }
            Output::Rebroadcast { quorum_restored } => {
                self.step(node, consensus::Input::Rebroadcast { quorum_restored });
            }
            Output::Fork { .. } if self.nodes[node].byzantine => {}
            Output::Fork { place, .. } => {
                self.checker
                    .violations
                    .push(Violation::Fork { height: place.height, blocks: [place.block; 2] });
            }
        }
        self.recovered(node);
    }

    fn say_to(&mut self, from: usize, peer: &Identity, said: SyncMessage) {
        if let Some(to) = (0..self.plan.nodes).find(|to| identity(*to) == *peer) {
            self.say(from, to, said);
        }
    }

    fn say(&mut self, from: usize, to: usize, said: SyncMessage) {
        let said = if self.nodes[from].byzantine { self.twist(from, said) } else { Some(said) };
        if let Some(said) = said {
            self.carry(from, to, |to| Event::Sync { from, to, said: said.clone() });
        }
    }

    pub(super) fn on_said(&mut self, from: usize, to: usize, said: SyncMessage) {
        let peer = identity(from);
        if !self.nodes[to].up {
            return;
        }
        match said {
            SyncMessage::Alive(place) => self.synchronise(to, Input::Claim { peer, place }),
            SyncMessage::Synchronise { at, known } => {
                let disk = &self.nodes[to].disk;
                let height = at.unwrap_or_else(|| provable(disk, known));
                let shown =
                    height.previous().and_then(|at| disk.chain.get(at.get() as usize)).cloned();
                let whole = height == disk.place().height;
                self.say(to, from, SyncMessage::HeadProof(shown, whole));
            }
            SyncMessage::HeadProof(None, whole) => {
                let place = BlockId { height: Height::GENESIS, block: Hash::ZERO };
                self.synchronise(to, Input::HeadProof { peer, place, whole });
            }
            SyncMessage::HeadProof(Some((block, certificate)), whole) => {
                let place = BlockId { height: block.height, block: block.hash() };
                let named = (certificate.height, certificate.block) == (place.height, place.block);
                if named && self.certifies(to, &certificate) {
                    self.synchronise(to, Input::HeadProof { peer, place, whole });
                }
            }
            SyncMessage::GetBlocks { from: height, count } => {
                let chain = &self.nodes[to].disk.chain;
                let skipped = height.previous().map_or(0, |at| at.get() as usize);
                let blocks = chain.iter().skip(skipped).take(count.max(1)).cloned().collect();
                self.say(to, from, SyncMessage::Blocks { from: height, blocks });
            }
            SyncMessage::Blocks { from: height, blocks } => {
                self.on_blocks(from, to, height, blocks)
            }
        }
    }

    fn on_blocks(&mut self, from: usize, to: usize, height: Height, blocks: Vec<CertifiedBlock>) {
        let now = Duration::from_millis(self.now);
        let peer = identity(from);
        let in_order =
            |(at, (block, _)): &(u64, CertifiedBlock)| block.height.get() == height.get() + at;
        let blocks: Vec<_> =
            (0..).zip(blocks).take_while(in_order).map(|(_, block)| block).collect();
        let count = blocks.len() as u64;
        let bytes = blocks.len() * BLOCK_BYTES;
        let this = &mut self.nodes[to];
        let Some(sync) = this.sync.as_mut() else { return };
        let outputs = sync.step(
            now,
            Input::Answer { peer: peer.clone(), from: height, count, bytes },
            &this.disk,
        );
        let idle = this.fetched.is_empty();
        if outputs.contains(&Output::Accept) {
            this.fetched.extend(blocks.into_iter().map(|block| (from, block)));
        }
        outputs.into_iter().for_each(|output| self.carry_out(to, output));
        if idle {
            self.commit_fetched(to);
        }
    }

    /// Commits the accepted blocks one by one. The node may crash in between.
    fn commit_fetched(&mut self, node: usize) {
        let boot = self.nodes[node].boot;
        while self.nodes[node].boot == boot
            && let Some((from, (block, certificate))) = self.nodes[node].fetched.front().cloned()
        {
            let place = self.nodes[node].disk.place();
            if block.height <= place.height {
                self.nodes[node].fetched.pop_front();
                continue;
            }
            let named = (certificate.height, certificate.block) == (block.height, block.hash());
            let certified = named && self.certifies(node, &certificate);
            if certified && block.height == place.height.next() && block.previous == place.block {
                self.nodes[node].fetched.pop_front();
                self.report.caught_up += 1;
                self.commit(node, block, certificate);
            } else {
                let forked = certified && block.height == place.height.next();
                return self.synchronise(node, Input::Refused { peer: identity(from), forked });
            }
        }
    }

    // Byzantine nodes and lost disks.

    /// What a Byzantine node sends instead of this message. `None` if it sends nothing.
    fn twist(&mut self, node: usize, said: SyncMessage) -> Option<SyncMessage> {
        let junk = Block {
            height: Height::new(9),
            proposer: node,
            previous: NETWORK,
            nonce: self.rng.next(),
            good: false,
            changes: Vec::new(),
        };
        let far = BlockId { height: Height::new(self.rng.below(1_000)), block: junk.hash() };
        match (said, self.rng.below(4)) {
            (said, 0) => Some(said),
            (_, 1) => None,
            (SyncMessage::Alive(_), _) => Some(SyncMessage::Alive(far)),
            (SyncMessage::HeadProof(Some((mut block, certificate)), whole), 2) => {
                block.nonce ^= 1;
                Some(SyncMessage::HeadProof(Some((block, certificate)), whole))
            }
            (SyncMessage::HeadProof(..), _) => {
                let chain = &self.nodes[node].disk.chain;
                let old = (!chain.is_empty()).then(|| self.rng.pick(chain).clone());
                Some(SyncMessage::HeadProof(old, true))
            }
            (SyncMessage::Blocks { from, mut blocks }, 2) => {
                if let Some((block, _)) = blocks.last_mut() {
                    block.nonce ^= 1;
                }
                Some(SyncMessage::Blocks { from, blocks })
            }
            (SyncMessage::Blocks { from, .. }, _) => {
                // Blocks of other heights than it says.
                let blocks = self.nodes[node].disk.chain.iter().take(3).cloned().collect();
                Some(SyncMessage::Blocks { from, blocks })
            }
            (said, _) => Some(said),
        }
    }

    /// One honest node loses its chain, or its whole disk with its vote log.
    pub(super) fn wipe(&mut self) {
        if !self.faulty() || self.wipes >= self.plan.wipes {
            return;
        }
        let wait = self.rng.between(300, 1_500);
        self.after(wait, Event::Wipe);
        let node = self.plan.byzantine
            + self.rng.below((self.plan.nodes - self.plan.byzantine) as u64) as usize;
        if self.recovering.is_some() || !self.nodes[node].up {
            return;
        }
        self.wipes += 1;
        self.recovering = Some(node);
        self.crash(node);
        if self.plan.keeps_log {
            self.report.lost_chains += 1;
            return self.nodes[node].lose_chain();
        }
        let trusts = self.plan.shell == Shell::TrustsEmptyDisk;
        let record = if trusts { VoteRecord::Kept(Height::new(1)) } else { VoteRecord::Lost };
        self.nodes[node].disk = self.nodes[node].disk.emptied(record);
        self.nodes[node].bodies.clear();
    }

    fn recovered(&mut self, node: usize) {
        if self.recovering == Some(node) && self.nodes[node].votes() {
            self.recovering = None;
            self.report.wiped += 1;
        }
    }
}

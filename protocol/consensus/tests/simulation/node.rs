//! A simulated node: the state of its driver, its disk, and the ways in which it loses data.

use std::collections::{BTreeMap, VecDeque};

use minidlt_consensus::{
    consensus::{Absences, Attendance, Core, LogEntry, Signer, VerifiedMessage, VoteGuard},
    sync::{BlockId, Chain, Synchroniser, VoteRecord},
};
use minidlt_core::{
    crypto::{SecretKey, Signature},
    types::{Hash, Height, Identity},
    vote::{Certificate, Proposal, Vote},
};

use super::{
    validators::Electorates,
    world::{Block, NETWORK},
};

/// A write in order. A crash keeps only the first of the writes that were not synced.
pub enum Journal {
    Entry(LogEntry),
    Body(Block),
}

pub struct Disk {
    pub chain: Vec<(Block, Certificate)>,
    /// The validator sets that the chain determines.
    pub electorates: Electorates,
    /// What the node knows about its own votes.
    pub record: VoteRecord,
    /// The vote log of the height after the chain.
    pub log: Vec<LogEntry>,
    pub bodies: BTreeMap<Hash, Block>,
    /// The vote log of a later height, if the chain before it was lost.
    pub kept: Option<VoteLog>,
}

/// The vote log of a height, and the bodies that it names.
pub struct VoteLog {
    pub height: Height,
    pub log: Vec<LogEntry>,
    pub bodies: BTreeMap<Hash, Block>,
}

impl Chain for Disk {
    fn holds(&self, place: &BlockId) -> bool {
        let Some(at) = place.height.previous() else { return place.block == Hash::ZERO };
        self.chain.get(at.get() as usize).is_some_and(|(block, _)| block.hash() == place.block)
    }
}

impl Disk {
    pub fn new(record: VoteRecord, electorates: Electorates) -> Self {
        Self {
            chain: Vec::new(),
            electorates,
            record,
            log: Vec::new(),
            bodies: BTreeMap::new(),
            kept: None,
        }
    }

    /// An empty disk for the same network.
    pub fn emptied(&self, record: VoteRecord) -> Self {
        Self::new(record, self.electorates.beginning())
    }

    /// Loses the chain but keeps the vote log.
    pub fn lose_chain(&mut self) {
        let height = self.height();
        let mut lost = self.emptied(VoteRecord::Kept(height));
        std::mem::swap(self, &mut lost);
        // The chain may have been lost before, and not be complete again yet.
        self.kept =
            lost.kept.take().or(Some(VoteLog { height, log: lost.log, bodies: lost.bodies }));
        if let Some(kept) = &self.kept {
            self.record = VoteRecord::Kept(kept.height);
        }
        self.take_up();
    }

    /// Uses the vote log that was kept, once the chain has reached its height.
    pub fn take_up(&mut self) {
        let coming = self.height();
        if let Some(kept) = self.kept.take_if(|kept| kept.height <= coming)
            && kept.height == coming
        {
            self.log = kept.log;
            self.bodies = kept.bodies;
        }
    }

    pub fn place(&self) -> BlockId {
        BlockId { height: Height::new(self.chain.len() as u64), block: self.head() }
    }

    pub fn head(&self) -> Hash {
        self.chain.last().map_or(Hash::ZERO, |(block, _)| block.hash())
    }

    pub fn height(&self) -> Height {
        Height::new(self.chain.len() as u64 + 1)
    }

    fn write(&mut self, record: Journal) {
        match record {
            Journal::Entry(entry) => self.log.push(entry),
            Journal::Body(block) => {
                self.bodies.insert(block.hash(), block);
            }
        }
    }
}

/// The holder of the private key. That of a Byzantine node has no guard.
pub struct KeyHolder {
    pub key: SecretKey,
    pub guard: Option<VoteGuard>,
    pub refuses: bool,
    pub refused: u64,
}

impl KeyHolder {
    fn allow<E>(&mut self, check: impl FnOnce(&mut VoteGuard) -> Result<(), E>) -> Option<()> {
        let allowed = !self.refuses && self.guard.as_mut().is_none_or(|guard| check(guard).is_ok());
        self.refused += u64::from(!allowed);
        allowed.then_some(())
    }
}

impl Signer for KeyHolder {
    fn sign_vote(&mut self, vote: &Vote) -> Option<Signature> {
        self.allow(|guard| guard.vote(vote))?;
        Some(self.key.sign(&vote.statement(&NETWORK)))
    }

    fn sign_proposal(&mut self, proposal: &Proposal) -> Option<Signature> {
        self.allow(|guard| guard.proposal(proposal))?;
        Some(self.key.sign(&proposal.statement(&NETWORK)))
    }
}

pub struct Node {
    pub byzantine: bool,
    pub up: bool,
    /// Grows with every crash and every height, so that events from before are recognised.
    pub life: u64,
    pub core: Option<Core>,
    pub signer: KeyHolder,
    pub disk: Disk,
    pub unsynced: Vec<Journal>,
    /// Block bodies in memory: those on disk, and those that were not synced yet.
    pub bodies: BTreeMap<Hash, Block>,
    /// Bodies that the core asked for, with their last proposer.
    pub wanted: BTreeMap<Hash, Identity>,
    /// Messages of the next height.
    pub early: Vec<VerifiedMessage>,
    /// Bodies of the next height, with their senders.
    pub early_bodies: Vec<(usize, Block)>,
    /// Grows with every crash. Sessions and requests from before are not valid any more.
    pub boot: u64,
    pub sync: Option<Synchroniser>,
    /// What the synchroniser told last.
    pub absences: Absences,
    pub attendance: Attendance,
    /// Fetched blocks that wait to be checked and committed, with their senders.
    pub fetched: VecDeque<(usize, (Block, Certificate))>,
    /// The node may take part from this height on. `None` while it may not.
    pub votes_from: Option<Height>,
}

impl Node {
    pub fn new(key: SecretKey, byzantine: bool, electorates: Electorates) -> Self {
        let guard = (!byzantine).then(VoteGuard::default);
        Self {
            byzantine,
            up: true,
            life: 0,
            core: None,
            signer: KeyHolder { key, guard, refuses: false, refused: 0 },
            disk: Disk::new(VoteRecord::Kept(Height::new(1)), electorates),
            unsynced: Vec::new(),
            bodies: BTreeMap::new(),
            wanted: BTreeMap::new(),
            early: Vec::new(),
            early_bodies: Vec::new(),
            boot: 0,
            sync: None,
            absences: Absences::new(),
            attendance: Attendance::default(),
            fetched: VecDeque::new(),
            votes_from: None,
        }
    }

    /// Whether the node takes part in the next height.
    pub fn votes(&self) -> bool {
        self.votes_from.is_some_and(|from| self.disk.height() >= from)
    }

    pub fn store_body(&mut self, block: Block) {
        if self.bodies.insert(block.hash(), block.clone()).is_none() {
            self.unsynced.push(Journal::Body(block));
        }
    }

    pub fn lose_chain(&mut self) {
        self.disk.lose_chain();
        self.bodies = self.disk.bodies.clone();
    }

    /// The vote log of the height, also what was not synced yet.
    pub fn whole_log(&self) -> Vec<LogEntry> {
        let unsynced = self.unsynced.iter().filter_map(|record| match record {
            Journal::Entry(entry) => Some(entry),
            Journal::Body(_) => None,
        });
        self.disk.log.iter().chain(unsynced).cloned().collect()
    }

    pub fn sync(&mut self) {
        std::mem::take(&mut self.unsynced).into_iter().for_each(|record| self.disk.write(record));
    }

    /// Loses everything in memory. Of the writes that were not synced, the first `kept` survive.
    pub fn crash(&mut self, kept: usize) {
        self.unsynced.truncate(kept);
        self.sync();
        self.bodies = self.disk.bodies.clone();
        self.wanted.clear();
        self.core = None;
        self.up = false;
        self.life += 1;
        self.boot += 1;
        self.early.clear();
        self.early_bodies.clear();
        self.sync = None;
        (self.absences, self.attendance) = Default::default();
        self.fetched.clear();
        self.votes_from = None;
    }

    /// Restores the guard of the signer from the vote log.
    pub fn restore_guard(&mut self, me: &Identity) {
        if self.byzantine {
            return;
        }
        let first = match self.disk.record {
            VoteRecord::Kept(from) => self.disk.height().max(from),
            // The guard refuses everything.
            VoteRecord::Lost => Height::new(u64::MAX),
        };
        let mut guard = VoteGuard::new(first);
        let kept = self.disk.kept.iter().flat_map(|kept| &kept.log);
        for entry in self.disk.log.iter().chain(kept) {
            let known = match entry {
                LogEntry::Vote(signed) if signed.voter == *me => guard.vote(&signed.vote),
                LogEntry::Proposal(signed) if signed.proposer == *me => {
                    guard.proposal(&signed.proposal)
                }
                _ => Ok(()),
            };
            // If the log contradicts itself, the checker reports it.
            drop(known);
        }
        self.signer.guard = Some(guard);
    }

    /// One durable write: it stores the block with its certificate, and ends the vote log of the
    /// height.
    pub fn commit(&mut self, block: Block, certificate: Certificate) {
        self.disk.electorates.commit(&block.changes);
        self.disk.chain.push((block, certificate));
        self.disk.log.clear();
        self.disk.bodies.clear();
        self.bodies.clear();
        self.wanted.clear();
        self.unsynced.clear();
        self.core = None;
        self.life += 1;
        self.disk.take_up();
        self.bodies = self.disk.bodies.clone();
        let height = self.disk.height();
        self.early.retain(|message| message.get().height() >= height);
        self.early_bodies.retain(|(_, body)| body.height >= height);
        if let Some(guard) = self.signer.guard.as_mut() {
            guard.advance(height);
        }
    }
}

//! The latest blocks in memory, as they were committed. Whoever follows the head finds them here,
//! and need not read and decode again what this process has just written.

use std::{
    collections::{HashSet, VecDeque},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use minidlt_protocol::{
    block::DecidedBlock,
    types::{Hash, Height},
};

/// Most blocks that are kept.
const MAX_BLOCKS: usize = 8;
/// Most bytes of transactions that are kept, besides those of the last block.
const MAX_BYTES: usize = 4 << 20;

struct RecentBlock {
    block: Arc<DecidedBlock>,
    ids: HashSet<Hash>,
    bytes: usize,
}

/// The latest blocks, the last one at the end.
#[derive(Default)]
pub struct Recent(Mutex<VecDeque<RecentBlock>>);

impl Recent {
    /// Adds the block that was just committed. Must be called before the new head is published, so
    /// that whoever sees the head finds its block.
    pub fn add(&self, block: DecidedBlock) {
        let ids = block.transactions.iter().map(|transaction| transaction.id).collect();
        let bytes = block.transactions.iter().map(|transaction| transaction.size()).sum();
        let mut kept = self.lock();
        kept.push_back(RecentBlock { block: block.into(), ids, bytes });
        let mut all: usize = kept.iter().map(|one| one.bytes).sum();
        while kept.len() > MAX_BLOCKS || (kept.len() > 1 && all - bytes > MAX_BYTES) {
            all -= kept.pop_front().map_or(0, |oldest| oldest.bytes);
        }
    }

    pub fn get(&self, height: Height) -> Option<Arc<DecidedBlock>> {
        self.lock()
            .iter()
            .find(|one| one.block.header.height == height)
            .map(|one| one.block.clone())
    }

    /// Which of these transactions are in a block after `height`. `None` if not all of these blocks
    /// are kept.
    pub fn contain_after(&self, height: Height, ids: &[Hash]) -> Option<Vec<bool>> {
        let kept = self.lock();
        let reaches_back =
            kept.front().is_some_and(|oldest| oldest.block.header.height <= height.next());
        let later = || kept.iter().filter(|one| one.block.header.height > height);
        reaches_back.then(|| ids.iter().map(|id| later().any(|one| one.ids.contains(id))).collect())
    }

    fn lock(&self) -> MutexGuard<'_, VecDeque<RecentBlock>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

//! Drops the pages that only old versions of the state have, and writes [what is
//! left](super::pruned) of these.
//!
//! It goes through the blocks, and needs nothing but what they wrote. So a ledger of an earlier
//! release is pruned from its first block on. Each batch is one synced write with the new position.
//!
//! Its thread has the usual priority: commits wait while it writes, and it must keep up with them.

use std::{
    collections::BTreeSet,
    io,
    sync::{
        Arc,
        mpsc::{self, RecvTimeoutError},
    },
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use minidlt_protocol::{
    block::Block,
    state::{self, StateError, Table},
    transaction::open,
    types::{Height, Identity},
};
use rocksdb::{BottommostLevelCompaction, CompactOptions, WriteOptions, properties};
use thiserror::Error;

use super::{
    database::{Database, ReadError, handle, unreadable},
    pruned::{Position, kept_entries, leaves, paths::Paths},
    reader::Reader,
    schema::{Family, meta, seal},
    writer::synced,
};
use crate::{fatal, observer::Observer};

/// Limit: a batch ends with the block with which it has read or written so many blocks,
/// transactions and rows.
const BATCH_WORK: usize = 4_096;
const PAGES: Family = Family::State(Table::Pages);
/// Pages are compacted once so many deletions wait, and at least one for every
/// [`PAGES_FOR_DELETION`] rows.
const LEAST_DELETIONS: u64 = 2_048;
const PAGES_FOR_DELETION: u64 = 16;
/// After compacting, it pauses for so many times as long.
const COMPACTION_PAUSE: u32 = 20;

/// Why pruning cannot go on.
#[derive(Debug, Error)]
pub enum PruneError {
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error(transparent)]
    State(#[from] StateError),
    #[error("the ledger cannot be written: {0}")]
    Write(rocksdb::Error),
}

/// There must be at most one for a ledger. After an error it must not be used again.
pub struct Pruner {
    reader: Reader,
    paths: Paths,
}

/// A running [`Pruner`]. It ends soon after this is dropped.
pub struct PrunerHandle {
    stop: mpsc::Sender<()>,
    thread: JoinHandle<()>,
}

impl PrunerHandle {
    /// Ends the thread after the current batch, and waits for that.
    pub fn end(self) {
        drop(self.stop);
        // It cannot have panicked: that would have ended the process.
        let _ended = self.thread.join();
    }
}

impl Pruner {
    pub fn new(reader: Reader) -> Self {
        Self { reader, paths: Paths::default() }
    }

    /// Starts the thread. It leaves readers at least the time `after` for what a head certifies.
    pub fn start(
        mut self,
        after: Duration,
        observer: Arc<dyn Observer>,
    ) -> io::Result<PrunerHandle> {
        let (stop, stopped) = mpsc::channel();
        let goes_on = move |pause| stopped.recv_timeout(pause) == Err(RecvTimeoutError::Timeout);
        let run = move || match self.run(after, &*observer, goes_on) {
            Ok(()) => {}
            // Nobody knows how the log ends.
            Err(error @ PruneError::Write(_)) => fatal::stop(format_args!("pruning: {error}")),
            Err(error) => {
                log::error!(error:%; "pruning has stopped, so the ledger grows faster: {error}. \
                                      Run 'minidlt verify'");
            }
        };
        Ok(PrunerHandle { stop, thread: thread::Builder::new().name("pruner".into()).spawn(run)? })
    }

    fn run(
        &mut self,
        after: Duration,
        observer: &dyn Observer,
        goes_on: impl Fn(Duration) -> bool,
    ) -> Result<(), PruneError> {
        let mut compaction: Option<JoinHandle<()>> = None;
        let mut done = self.reader.database.pruned()?.height;
        let note = |reader: &Reader| (reader.head().height, Instant::now());
        let mut due = done;
        let mut next = note(&self.reader);
        loop {
            observer.pruned(done);
            let pause =
                if done < due { Duration::ZERO } else { after.saturating_sub(next.1.elapsed()) };
            if !goes_on(pause) {
                return Ok(());
            }
            if next.1.elapsed() >= after {
                due = next.0;
                next = note(&self.reader);
            }
            if !self.reader.registry().rules.allows_pruning() {
                due = done;
            } else if done < due {
                done = self.step(due)?;
            }
            if compaction.take_if(|thread| thread.is_finished()).is_some() {
                self.remove_replaced_files()?;
            }
            if compaction.is_none() && self.is_worth_compacting()? {
                compaction = self.compact_in_background();
            }
        }
    }

    /// Writes one batch on the way to the block at `to`. Returns the height up to which nothing is
    /// left to do.
    pub fn step(&mut self, to: Height) -> Result<Height, PruneError> {
        self.step_with(to, &synced())
    }

    pub(super) fn step_with(
        &mut self,
        to: Height,
        options: &WriteOptions,
    ) -> Result<Height, PruneError> {
        let database = &*self.reader.database;
        let certified = |height: Height| database.version_at(height.previous().unwrap_or_default());
        let mut position = database.pruned()?;
        // Blocks of plain records are not even read until a later one replaces their version.
        if !self.reader.registry().rules.allows_pruning() || certified(to)? <= position.version {
            return Ok(to);
        }
        let pages = handle(&database.db, PAGES);
        let history = handle(&database.db, Family::History);
        let mut batch = database.batch(0);
        let mut read = 0;
        while position.height < to && read + batch.len() < BATCH_WORK {
            let height = position.height.next();
            let version = certified(height)?;
            for version in position.version + 1..=version {
                let mut stale =
                    state::stale_with(database, version, database.replaced_pages.take(version))?;
                // In order, they are added to the sorted table in memory in less time.
                stale.pages.sort_unstable();
                stale.pages.iter().for_each(|page| batch.delete_cf(pages, page));
                for (key, value) in stale.leaves.iter().map(|leaf| leaves::row(version, leaf)) {
                    batch.put_cf(history, key, value);
                }
            }
            let block = self
                .reader
                .block(height)?
                .ok_or_else(|| ReadError(format!("block {height} is missing")))?;
            for entry in kept_entries(height, signers(&block)?) {
                if let Some((key, value)) = self.paths.row(database, database, version, entry)? {
                    batch.put_cf(history, key, value);
                }
            }
            read += 1 + block.transactions.len();
            position = Position { height, version };
        }
        batch.put_cf(handle(&database.db, Family::Meta), meta::PRUNED, seal(&position));
        database.write(batch, options).map_err(PruneError::Write)?;
        Ok(position.height)
    }

    /// RocksDB frees the space of deleted pages only as new ones push the deletions down to them.
    /// That does not happen in a quiet network, and a deletion is far smaller than its page.
    fn is_worth_compacting(&self) -> Result<bool, ReadError> {
        let db = &self.reader.database.db;
        let in_memory = db
            .property_int_value_cf(handle(db, PAGES), properties::NUM_DELETES_ACTIVE_MEM_TABLE)
            .map_err(unreadable)?;
        let mut deletions = in_memory.unwrap_or(0);
        let mut rows = 0;
        for file in db
            .live_files()
            .map_err(unreadable)?
            .iter()
            .filter(|file| file.column_family_name == PAGES.name())
        {
            deletions += file.num_deletions;
            rows += file.num_entries;
        }
        Ok(deletions >= LEAST_DELETIONS.max(rows / PAGES_FOR_DELETION))
    }

    /// A file that was being read when its compaction ended would stay until the next flush, which
    /// a quiet network never makes. RocksDB looks for such files when deletions are enabled again.
    fn remove_replaced_files(&self) -> Result<(), ReadError> {
        let db = &self.reader.database.db;
        db.disable_file_deletions().map_err(unreadable)?;
        db.enable_file_deletions().map_err(unreadable)
    }

    /// On a thread of its own, because it cannot be interrupted, and a node that stops must not
    /// wait for it.
    fn compact_in_background(&self) -> Option<JoinHandle<()>> {
        let database = self.reader.database.clone();
        let work = move || {
            let began = Instant::now();
            compact(&database);
            drop(database);
            thread::sleep(began.elapsed() * COMPACTION_PAUSE);
        };
        // If there is no thread now, it is tried again later.
        thread::Builder::new().name("compactor".into()).spawn(work).ok()
    }
}

fn signers(block: &Block) -> Result<BTreeSet<Identity>, ReadError> {
    let height = block.header.height;
    let mut signers = BTreeSet::new();
    for bytes in &block.transactions {
        let (signed, body) = open(bytes.as_slice())
            .map_err(|error| ReadError(format!("block {height}: {error}")))?;
        signers.insert(body.author);
        signers.extend(signed.endorsements.into_iter().map(|endorsement| endorsement.endorser));
    }
    Ok(signers)
}

/// Frees the space of all deleted pages.
fn compact(database: &Database) {
    let mut options = CompactOptions::default();
    options.set_exclusive_manual_compaction(false);
    options.set_bottommost_level_compaction(BottommostLevelCompaction::ForceOptimized);
    database.db.compact_range_cf_opt(
        handle(&database.db, PAGES),
        None::<&[u8]>,
        None::<&[u8]>,
        &options,
    );
}

//! Keeps the index up to date. A thread of its own reads committed blocks, and writes the entries by which their
//! transactions are found.
//!
//! ```text
//! Store ──watch: the new head──▶ Follower ──blocks──▶ entries ──one write for each batch──▶ Table
//! ```
//!
//! Indexes that have reached the same height continue together. The index of a new field is made behind them, one batch
//! at a time, in turns with theirs, until it has caught up. So meanwhile the other indexes still follow the head.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Display,
    io,
    sync::Arc,
    thread::{self, JoinHandle},
    time::Duration,
};

use minidlt_protocol::{
    block::DecidedBlock,
    transaction::{Content, Kind, open},
    types::{Height, Identity},
};
use thiserror::Error;
use tokio::{
    runtime,
    sync::{
        Notify,
        watch::{self, error::RecvError},
    },
    time::timeout,
};

use super::{
    Chain, FieldProgress, Pieces, Progress,
    query::{contents, traits, value_of},
    table::{
        Batch, BlockFacts, IndexError, IndexProgress, PART_PLACES, PLACE_BYTES, Table, TransactionPosition, in_part,
        part_key, places_key, trait_key,
    },
};
use crate::{
    ledger::{Outline, reader::ReadError},
    observer::Observer,
};

/// The name for everything that is always indexed. No field has an empty name.
const ALWAYS: &str = "";
/// Limit: a write to the index ends when the blocks that were read, or the entries to write, have this many bytes.
pub const BATCH_BYTES: usize = 1 << 20;
/// Limit: most blocks in one write: blocks may be empty.
const BATCH_BLOCKS: usize = 256;
/// After so many batches, the rows to which the last one has added are written as a whole. Otherwise a row to which
/// each block adds, such as that of an author, would consist of thousands of additions, which each reader would have to
/// merge. The number is odd because every other block may be empty. (RocksDB has an option for this,
/// `max_successive_merges`. But it does nothing if it would have to read a file, and tries again with each addition.)
const PUT_TOGETHER_EVERY: u32 = 257;
/// This is not done for a batch that adds to more rows: with so many additions, each row is soon full.
const PUT_TOGETHER_ROWS: usize = 1_000;
/// The pause after a new block, as long as no query waits. A batch of many blocks costs hardly more than one of a
/// single block.
const REST: Duration = Duration::from_millis(100);
/// The pause after a failure, such as a full disk.
const RETRY_AFTER: Duration = Duration::from_secs(5);

/// Writes the index. There is one follower for each index.
pub struct Indexer {
    table: Arc<Table>,
    chain: Arc<dyn Chain>,
    progress: watch::Sender<Progress>,
    /// Notified when a query waits for blocks that are not indexed yet.
    asked: Arc<Notify>,
    observer: Arc<dyn Observer>,
    indexes: Vec<Index>,
    /// The number of batches since the start.
    batches: u32,
    /// Whether there may be private records among what is indexed.
    has_private: bool,
}

/// A field, or [`ALWAYS`], and the progress of its index.
type Index = (String, IndexProgress);

/// A running [`Indexer`]. It ends soon after this is dropped.
pub struct IndexerHandle {
    stop: watch::Sender<bool>,
    thread: JoinHandle<()>,
}

impl IndexerHandle {
    /// Ends the thread after the current batch, and waits for that.
    pub fn end(self) {
        self.stop.send_replace(true);
        // It cannot have panicked: that would have ended the process.
        let _ended = self.thread.join();
    }
}

/// Why no batch was written.
#[derive(Debug, Error)]
pub enum FollowError {
    #[error(transparent)]
    Index(#[from] IndexError),
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error("block {0} does not read: {1}; nothing after it is indexed")]
    Block(Height, String),
}

impl Indexer {
    /// Continues the indexes of these fields, and removes all others. If they belong to another chain, they are made
    /// again from the beginning.
    pub(super) fn new(
        table: Arc<Table>,
        chain: Arc<dyn Chain>,
        fields: &[String],
        observer: Arc<dyn Observer>,
    ) -> Result<Self, IndexError> {
        let mut kept = table.standings()?;
        let is_of_this_chain = |standing: &IndexProgress| match standing.next.previous() {
            Some(Height::GENESIS) => standing.after == chain.network(),
            // If the ledger cannot be read now, indexing will find the error again.
            Some(last) => chain.height_of(&standing.after).map_or(true, |found| found == Some(last)),
            None => false,
        };
        if !kept.iter().all(|(_, standing)| is_of_this_chain(standing)) {
            match kept.iter().filter_map(|(_, standing)| standing.next.previous()).max() {
                Some(last) if last > chain.head() => log::info!(
                    height = chain.head().get();
                    "the index goes up to block {last}, and the ledger only up to block {}: the index is made anew",
                    chain.head()
                ),
                _ => log::warn!("the index is of another chain, and is made anew"),
            }
            table.empty()?;
            kept.clear();
        }
        let mut batch = Batch::new();
        let wanted = |field: &str| field == ALWAYS || fields.iter().any(|wanted| wanted == field);
        kept.retain(|(field, standing)| {
            let wanted = wanted(field);
            if !wanted {
                log::info!("the index of {field:?} is not wanted any more, and removed");
                batch.remove(field, standing.number);
            }
            wanted
        });
        for field in [ALWAYS].into_iter().chain(fields.iter().map(String::as_str)) {
            if kept.iter().all(|(known, _)| known != field) {
                let number = (0..=u16::MAX).find(|number| kept.iter().all(|(_, other)| other.number != *number));
                let first = Height::GENESIS.next();
                let standing = IndexProgress {
                    number: number.unwrap_or_default(),
                    next: first,
                    after: chain.network(),
                    part: first,
                    places: 0,
                };
                // Removes the entries of a former field with this number, in case their removal was lost in a crash.
                batch.remove(field, standing.number);
                batch.put_standing(field, &standing);
                kept.push((field.to_owned(), standing));
            }
        }
        table.write(batch)?;
        let progress = watch::Sender::new(Progress { is_being_made: true, ..Progress::default() });
        let (has_private, asked) = (table.had_private, Arc::default());
        let follower = Self { table, chain, progress, asked, observer, indexes: kept, batches: 0, has_private };
        follower.tell(None);
        Ok(follower)
    }

    /// The progress, and the means to tell the follower that a query waits.
    pub(super) fn handles(&self) -> (watch::Receiver<Progress>, Arc<Notify>) {
        (self.progress.subscribe(), self.asked.clone())
    }

    /// Starts the thread.
    pub fn start(mut self) -> io::Result<IndexerHandle> {
        let (stop, stopped) = watch::channel(false);
        let runtime = runtime::Builder::new_current_thread().enable_time().build()?;
        let thread = thread::Builder::new().name("indexer".into());
        let thread = thread.spawn(move || runtime.block_on(self.run(stopped)))?;
        Ok(IndexerHandle { stop, thread })
    }

    async fn run(&mut self, mut stop: watch::Receiver<bool>) {
        let mut heads = self.chain.heads();
        while !*stop.borrow() {
            let head = heads.borrow_and_update().height;
            match self.step(head) {
                Ok(true) => {}
                Ok(false) => {
                    let asked = self.asked.notified();
                    let news = async {
                        heads.changed().await?;
                        let _asked_or_rested = timeout(REST, asked).await;
                        Ok::<_, RecvError>(())
                    };
                    tokio::select! {
                        there_are = news => if there_are.is_err() { break },
                        ended = stop.changed() => if ended.is_err() { break },
                    }
                }
                Err(error) => {
                    log::error!(error:%; "{error}; tried again in {} s", RETRY_AFTER.as_secs());
                    self.tell(Some(error.to_string()));
                    tokio::select! {
                        () = tokio::time::sleep(RETRY_AFTER) => {}
                        ended = stop.changed() => if ended.is_err() { break },
                    }
                }
            }
        }
    }

    /// Indexes one batch for the index that is furthest behind, and one for that which is furthest ahead. Returns
    /// whether there is more to do.
    pub fn step(&mut self, head: Height) -> Result<bool, FollowError> {
        let nexts: BTreeSet<Height> = self.indexes.iter().map(|(_, standing)| standing.next).collect();
        let mut nexts = nexts.into_iter();
        let (last, second) = (nexts.next().unwrap_or_default(), nexts.next());
        let furthest = nexts.next_back().or(second).unwrap_or(last);
        // Up to the height of the next index. From there on both continue together. Otherwise the slower one would
        // always be behind by the blocks that the other one indexes meanwhile.
        if let Some(to) = second.and_then(Height::previous) {
            self.batch(last, to)?;
        }
        if furthest <= head {
            self.batch(furthest, head)?;
        }
        Ok(self.indexes.iter().any(|(_, standing)| standing.next <= head))
    }

    /// Indexes blocks for all indexes that have got as far as `from`: as many as fit into a batch, and at most up to
    /// `to`.
    fn batch(&mut self, from: Height, to: Height) -> Result<(), FollowError> {
        let mut batch = Batch::new();
        let at = |(_, standing): &&Index| standing.next == from;
        let mut these: Vec<Index> = self.indexes.iter().filter(at).cloned().collect();
        let always = these.iter().any(|(field, _)| field == ALWAYS);
        let with_fields = these.iter().any(|(field, _)| field != ALWAYS);
        let (mut height, mut read, mut last) = (from, 0, None);
        let before = from.previous().filter(|_| always);
        let mut total = self.table.transactions_up_to(before.unwrap_or_default())?;
        let (mut known, mut piece_at) = (PendingRows::default(), self.chain.pieces());
        for _ in 0..BATCH_BLOCKS {
            if height > to || read > BATCH_BYTES || batch.bytes() > BATCH_BYTES {
                break;
            }
            for (_, standing) in these.iter_mut().filter(|(_, standing)| standing.places >= PART_PLACES) {
                (standing.part, standing.places) = (height, 0);
            }
            let mut take = |place, author: &Identity, kind: Kind<'_>, contents: &[Content]| {
                self.has_private |= matches!(kind, Kind::Private(_));
                known.add_transaction(&mut these, place, (author, kind, contents));
                if known.bytes > BATCH_BYTES {
                    known.put(&mut batch);
                }
                if batch.bytes() > BATCH_BYTES {
                    // The entries of one block may be much larger than the block. If the rest of the batch fails, these
                    // entries are written again. Nobody reads them before the `IndexProgress` includes this block.
                    self.table.write(std::mem::replace(&mut batch, Batch::new()))?;
                }
                Ok(())
            };
            let (header, count) = match self.chain.recent(height) {
                Some(block) => {
                    read += take_recent(&block, with_fields, &mut take)?;
                    (block.header.clone(), block.transactions.len() as u32)
                }
                None => {
                    let outline = self.chain.outline(height)?;
                    let Outline { header, transactions } = outline.ok_or_else(|| broken(height, &"it is missing"))?;
                    read += take_stored(&mut piece_at, height, transactions, &mut take)?;
                    (header, transactions)
                }
            };
            if always {
                total += u64::from(count);
                batch.put_block(height, BlockFacts { created: header.created, transactions: total });
            }
            last = Some(header.hash(&self.chain.network()));
            height = height.next();
        }
        let Some(after) = last else { return Ok(()) };
        self.batches = self.batches.wrapping_add(1);
        let is_due = self.batches.is_multiple_of(PUT_TOGETHER_EVERY) && known.places.len() <= PUT_TOGETHER_ROWS;
        let added_to: Option<Vec<Vec<u8>>> = is_due.then(|| known.places.keys().cloned().collect());
        known.put(&mut batch);
        for (field, standing) in &mut these {
            (standing.next, standing.after) = (height, after);
            batch.put_standing(field, standing);
        }
        self.table.write(batch)?;
        self.indexes.retain(|(_, standing)| standing.next != from);
        self.indexes.append(&mut these);
        self.tell(None);
        if let Some(Err(error)) = added_to.map(|rows| self.table.put_together(&rows)) {
            // The rows say the same without this.
            log::warn!(error:%; "rows that are often added to are not written whole: {error}");
        }
        Ok(())
    }

    fn tell(&self, failed: Option<String>) {
        let up_to = |standing: &IndexProgress| standing.next.previous().unwrap_or_default();
        let mut progress = Progress { failed, has_private: self.has_private, ..Progress::default() };
        for (field, standing) in &self.indexes {
            let height = up_to(standing);
            if field == ALWAYS {
                progress.height = height;
            } else {
                let field = field.clone();
                progress.fields.push(FieldProgress { field, height, number: standing.number });
            }
        }
        // An index counts as complete once it has come near the head.
        progress.is_being_made = self.progress.borrow().is_being_made
            && progress.height.get() + (BATCH_BLOCKS as u64) < self.chain.head().get();
        progress.fields.sort_by(|a, b| a.field.cmp(&b.field));
        self.observer.indexed(progress.height);
        progress.fields.iter().for_each(|field| self.observer.field_indexed(&field.field, field.height));
        self.progress.send_replace(progress);
    }
}

fn broken(height: Height, reason: &dyn Display) -> FollowError {
    FollowError::Block(height, reason.to_string())
}

/// Passes on the transactions of a block that is in memory. Their records are decoded only if they are needed. Returns
/// their size.
fn take_recent(
    block: &DecidedBlock,
    with_contents: bool,
    take: &mut impl FnMut(TransactionPosition, &Identity, Kind<'_>, &[Content]) -> Result<(), FollowError>,
) -> Result<usize, FollowError> {
    let (mut place, mut bytes) = (TransactionPosition::first_of(block.header.height), 0);
    for transaction in &block.transactions {
        let body = with_contents.then(|| transaction.body()).transpose();
        let body = body.map_err(|error| broken(block.header.height, &error))?;
        let contents = body.as_ref().map(contents).unwrap_or_default();
        take(place, &transaction.author, transaction.effect.kind(), contents)?;
        bytes += transaction.size();
        place.position += 1;
    }
    Ok(bytes)
}

/// Passes on the transactions of a block from the ledger. Returns how many bytes were read.
fn take_stored(
    piece_at: &mut Pieces<'_>,
    height: Height,
    count: u32,
    take: &mut impl FnMut(TransactionPosition, &Identity, Kind<'_>, &[Content]) -> Result<(), FollowError>,
) -> Result<usize, FollowError> {
    let (mut place, mut read) = (TransactionPosition::first_of(height), 0);
    while place.position < count {
        let missing = || broken(height, &format_args!("transaction {} is missing", place.position));
        let piece = piece_at(place)?.ok_or_else(missing)?;
        read += piece.encoded.len();
        let (first, transactions) = piece.open().map_err(|error| broken(height, &error))?;
        if first != place.position {
            return Err(missing());
        }
        for transaction in transactions {
            let (_, body) = open(transaction).map_err(|error| broken(height, &error))?;
            take(place, &body.author, body.operation.kind(), contents(&body))?;
            place.position += 1;
        }
    }
    Ok(read)
}

/// Rows of the index, each with the places to add to it.
#[derive(Default)]
struct PendingRows {
    places: BTreeMap<Vec<u8>, Vec<[u8; PLACE_BYTES]>>,
    /// The memory that they need, about.
    bytes: usize,
}

/// The memory for an entry besides its key.
const KNOWN_BYTES: usize = 128;

impl PendingRows {
    /// Adds a transaction by its author and kind, and by the fields of its records.
    fn add_transaction(
        &mut self,
        indexes: &mut [Index],
        place: TransactionPosition,
        (author, kind, contents): (&Identity, Kind<'_>, &[Content]),
    ) {
        if let Some((_, standing)) = indexes.iter_mut().find(|(field, _)| field == ALWAYS) {
            for (attribute, name) in traits(author, kind) {
                self.add(in_part(trait_key(attribute, &name), standing.part), place);
            }
            standing.places = standing.places.saturating_add(1);
        }
        put_fields(self, indexes, contents, place);
    }

    fn add(&mut self, key: Vec<u8>, place: TransactionPosition) {
        self.bytes += key.len() + KNOWN_BYTES;
        self.places.entry(key).or_default().push(place.to_bytes());
    }

    /// Moves the places to a batch.
    fn put(&mut self, batch: &mut Batch) {
        self.bytes = 0;
        for (key, places) in std::mem::take(&mut self.places) {
            batch.add_places(&key, &places);
        }
    }
}

/// Adds the values in the records of a transaction. A value that several records have is added once.
fn put_fields(known: &mut PendingRows, indexes: &mut [Index], contents: &[Content], place: TransactionPosition) {
    if indexes.iter().all(|(field, _)| field == ALWAYS) {
        return;
    }
    let mut put = BTreeSet::new();
    for content in contents {
        // A record that cannot be decoded cannot be found by its content.
        let Ok(content) = content.in_place() else { continue };
        for (field, standing) in indexes.iter_mut().filter(|(field, _)| field != ALWAYS) {
            let Some(scalar) = value_of(content, field) else { continue };
            let key = scalar.key();
            if contents.len() == 1 || put.insert((standing.number, key.clone())) {
                let IndexProgress { number, part, .. } = *standing;
                known.add(part_key(number, part, &key), place);
                known.add(in_part(places_key(number, &key), part), place);
                standing.places = standing.places.saturating_add(1);
            }
        }
    }
}

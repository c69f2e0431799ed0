//! Keeps the index up to date. A thread of its own reads committed blocks, and writes the entries
//! by which their transactions are found.
//!
//! ```text
//! Store ──watch: the new head──▶ Indexer ──blocks──▶ entries ──one write for each batch──▶ Table
//! ```
//!
//! Indexes that have reached the same height continue together. The index of a new field is made
//! behind them, one batch at a time, in turns with theirs, until it has caught up. So meanwhile the
//! other indexes still follow the head. The indexes of a record type come and go as the registry
//! says, and pass over the blocks that have none of its records.

use std::{
    collections::BTreeSet,
    fmt::Display,
    io,
    sync::Arc,
    thread::{self, JoinHandle},
    time::Duration,
};

use minidlt_protocol::{
    block::DecidedBlock,
    registry::Registry,
    transaction::{Kind, open},
    types::Height,
};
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
    entries::{BATCH_BYTES, Entries, FollowError, Indexes},
    lists::Rows,
    query::Attribute,
    subject::{ALWAYS, Subject},
    table::{
        Batch, BlockFacts, IndexError, IndexProgress, PART_PLACES, Table, TransactionPosition,
        trait_key,
    },
};
use crate::{ledger::Outline, observer::Observer};

/// Limit: most blocks in one write: blocks may be empty.
const BATCH_BLOCKS: usize = 256;
/// After so many batches, the rows to which the last one has added are written as a whole.
/// Otherwise a row to which each block adds, such as that of an author, would consist of thousands
/// of additions, which each reader would have to merge. The number is odd because every other block
/// may be empty. (RocksDB has an option for this, `max_successive_merges`. But it does nothing if
/// it would have to read a file, and tries again with each addition.)
const PUT_TOGETHER_EVERY: u32 = 257;
/// This is not done for a batch that adds to more rows: with so many additions, each row is soon
/// full.
const PUT_TOGETHER_ROWS: usize = 1_000;
/// The pause after a new block, as long as no query waits. A batch of many blocks costs hardly more
/// than one of a single block.
const REST: Duration = Duration::from_millis(100);
/// The pause after a failure, such as a full disk.
const RETRY_AFTER: Duration = Duration::from_secs(5);

/// Writes the index, as its only writer.
pub struct Indexer {
    table: Arc<Table>,
    chain: Arc<dyn Chain>,
    progress: watch::Sender<Progress>,
    /// Notified when a query waits for blocks that are not indexed yet.
    asked: Arc<Notify>,
    observer: Arc<dyn Observer>,
    /// The fields that the operator chose to index.
    fields: Vec<String>,
    /// The registry for whose record types the current indexes were chosen.
    registry: Arc<Registry>,
    indexes: Indexes,
    /// How often indexes were removed since the start.
    removals: u64,
    /// The number of batches since the start.
    batches: u32,
    /// Whether there may be private records among what is indexed.
    has_private: bool,
}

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

impl Indexer {
    /// Continues the indexes of these fields and of the types, and removes all others. If they
    /// belong to another chain, they are made again from the beginning.
    pub(super) fn new(
        table: Arc<Table>,
        chain: Arc<dyn Chain>,
        fields: &[String],
        observer: Arc<dyn Observer>,
    ) -> Result<Self, FollowError> {
        let mut kept = table.standings()?;
        let is_of_this_chain = |standing: &IndexProgress| match standing.next.previous() {
            Some(Height::GENESIS) => standing.after == chain.network_at(Height::GENESIS),
            // If the ledger cannot be read now, indexing will find the error again.
            Some(last) => {
                chain.height_of(&standing.after).map_or(true, |found| found == Some(last))
            }
            None => false,
        };
        if !kept.iter().all(|(_, standing)| is_of_this_chain(standing)) {
            match kept.iter().filter_map(|(_, standing)| standing.next.previous()).max() {
                Some(last) if last > chain.head() => log::info!(
                    height = chain.head().get();
                    "the index goes up to block {last}, and the ledger only up to block {}: the \
                     index is rebuilt",
                    chain.head()
                ),
                _ => log::warn!("the index belongs to another chain, and is rebuilt"),
            }
            table.empty()?;
            kept.clear();
        }

        kept.sort_by(|(one, _), (other, _)| one.cmp(other));
        let progress = watch::Sender::new(Progress { is_being_made: true, ..Progress::default() });
        let has_private = table.had_private;
        let registry = chain.registry();
        let mut follower = Self {
            table,
            chain,
            progress,
            asked: Arc::default(),
            observer,
            fields: fields.to_vec(),
            registry: registry.clone(),
            indexes: kept,
            removals: 0,
            batches: 0,
            has_private,
        };

        follower.adopt(registry)?;
        Ok(follower)
    }

    /// Removes the indexes that are not wanted with this registry, and begins those that are
    /// missing.
    fn adopt(&mut self, registry: Arc<Registry>) -> Result<(), FollowError> {
        let mut wanted = Subject::wanted(&self.fields, &registry);
        let unwanted: Indexes =
            self.indexes.extract_if(.., |(subject, _)| !wanted.remove(subject)).collect();
        if !unwanted.is_empty() {
            // Queries must learn of the removal before the entries are gone.
            self.removals += 1;
            self.tell(None);
            let mut batch = Batch::new();
            for (subject, standing) in &unwanted {
                log::info!("the index of {subject} is not wanted any more, and removed");
                batch.remove(subject, standing.number);
            }
            self.table.write(batch).inspect_err(|_| self.keep(unwanted))?;
        }

        let taken: BTreeSet<u16> =
            self.indexes.iter().map(|(_, standing)| standing.number).collect();
        let first = Height::GENESIS.next();
        let after = self.chain.network_at(Height::GENESIS);
        let begin = |number| IndexProgress { number, next: first, after, part: first, places: 0 };
        let new: Indexes = wanted
            .into_iter()
            .zip((0..).filter(|number| !taken.contains(number)).map(begin))
            .collect();
        if !new.is_empty() {
            let mut entries = Entries::new(&self.table, new, &registry, self.chain.state());
            for (subject, standing) in &entries.indexes {
                // Removes the entries of a former index with this number, in case their removal was
                // lost in a crash.
                entries.pending.batch.remove(subject, standing.number);
            }
            let new = finish(entries)?;
            self.keep(new);
        }

        self.registry = registry;
        self.tell(None);
        Ok(())
    }

    fn keep(&mut self, mut indexes: Indexes) {
        self.indexes.append(&mut indexes);
        self.indexes.sort_by(|(one, _), (other, _)| one.cmp(other));
    }

    /// Returns a receiver of the progress, and the signal by which a waiting query wakes the
    /// indexer.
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

    /// Indexes new blocks until it is stopped. After a failure, it pauses and tries again.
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

    /// Indexes one batch for the index that is furthest behind, and one for that which is furthest
    /// ahead. Returns whether there is more to do.
    pub fn step(&mut self, head: Height) -> Result<bool, FollowError> {
        let registry = self.chain.registry();
        if !Arc::ptr_eq(&registry, &self.registry) {
            self.adopt(registry)?;
        }

        let nexts: BTreeSet<Height> =
            self.indexes.iter().map(|(_, standing)| standing.next).collect();
        let mut nexts = nexts.into_iter();
        let last = nexts.next().unwrap_or_default();
        let second = nexts.next();
        let furthest = nexts.next_back().or(second).unwrap_or(last);

        // The index furthest behind stops at the height of the next index, so that both continue
        // together. Otherwise it would always lag by the blocks that the other one indexes
        // meanwhile.
        if let Some(to) = second.and_then(Height::previous) {
            self.batch(last, to)?;
        }
        if furthest <= head {
            self.batch(furthest, head)?;
        }

        Ok(self.indexes.iter().any(|(_, standing)| standing.next <= head))
    }

    /// Indexes blocks for all indexes that have got as far as `from`: as many as fit into a batch,
    /// and at most up to `to`.
    fn batch(&mut self, from: Height, to: Height) -> Result<(), FollowError> {
        let these =
            self.indexes.iter().filter(|(_, standing)| standing.next == from).cloned().collect();
        let mut entries = Entries::new(&self.table, these, &self.registry, self.chain.state());
        let always = entries.has_always();
        let mut height = from;
        let mut read = 0;
        let mut last = None;
        let before = from.previous().filter(|_| always);
        let mut total = self.table.transactions_up_to(before.unwrap_or_default())?;
        let mut piece_at = self.chain.pieces();
        let mut of_types = transactions_of_types(&self.table, &entries.indexes);

        for _ in 0..BATCH_BLOCKS {
            if height > to || read > BATCH_BYTES || entries.pending.batch.bytes() > BATCH_BYTES {
                break;
            }

            // Indexes of record types skip the blocks that have none of their records.
            if let Some(lists) = &mut of_types {
                let earlier = |first: Height, rows: &mut Rows<'_>| {
                    Ok::<_, IndexError>(
                        rows.first_block(height)?.map_or(first, |found| found.min(first)),
                    )
                };
                height = lists.iter_mut().try_fold(to, earlier)?;
            }

            for (_, standing) in
                entries.indexes.iter_mut().filter(|(_, standing)| standing.places >= PART_PLACES)
            {
                standing.part = height;
                standing.places = 0;
            }

            let (header, count) = match self.chain.recent(height) {
                Some(block) => {
                    read += add_recent(&block, &mut entries, &mut self.has_private)?;
                    (block.header.clone(), block.transactions.len() as u32)
                }
                None => {
                    let outline = self.chain.outline(height)?;
                    let Outline { header, transactions } =
                        outline.ok_or_else(|| broken(height, &"it is missing"))?;
                    read += add_stored(
                        &mut piece_at,
                        height,
                        transactions,
                        &mut entries,
                        &mut self.has_private,
                    )?;
                    (header, transactions)
                }
            };

            if always {
                total += u64::from(count);
                entries
                    .pending
                    .batch
                    .put_block(height, BlockFacts { created: header.created, transactions: total });
            }

            last = Some(header.hash(&self.chain.network_at(height)));
            height = height.next();
        }

        drop((piece_at, of_types));
        let Some(after) = last else { return Ok(()) };

        self.batches = self.batches.wrapping_add(1);
        let places = &entries.pending.places;
        let is_due =
            self.batches.is_multiple_of(PUT_TOGETHER_EVERY) && places.len() <= PUT_TOGETHER_ROWS;
        let added_to: Option<Vec<Vec<u8>>> = is_due.then(|| places.keys().cloned().collect());

        for (_, standing) in &mut entries.indexes {
            standing.next = height;
            standing.after = after;
        }
        let these = finish(entries)?;
        self.indexes.retain(|(_, standing)| standing.next != from);
        self.keep(these);
        self.tell(None);

        if let Some(Err(error)) = added_to.map(|rows| self.table.put_together(&rows)) {
            // A warning is enough: rewriting the rows only makes them faster to read.
            log::warn!(error:%; "rows that are often added to are not written whole: {error}");
        }
        Ok(())
    }

    /// Publishes the progress of all indexes, and the failure if there is one.
    fn tell(&self, failed: Option<String>) {
        let up_to = |standing: &IndexProgress| standing.next.previous().unwrap_or_default();
        let Self { has_private, removals, .. } = *self;
        let mut progress = Progress { failed, has_private, removals, ..Progress::default() };
        for (subject, standing) in &self.indexes {
            let index = FieldProgress {
                field: subject.field.clone(),
                height: up_to(standing),
                number: standing.number,
            };
            match &subject.record_type {
                None if *subject == ALWAYS => progress.height = index.height,
                None => progress.fields.push(index),
                Some(name) => progress.of_types.entry(name.clone()).or_default().push(index),
            }
        }

        // An index counts as complete once it has come near the head.
        progress.is_being_made = self.progress.borrow().is_being_made
            && progress.height.get() + (BATCH_BLOCKS as u64) < self.chain.head().get();

        self.observer.indexed(progress.height);
        progress
            .fields
            .iter()
            .for_each(|field| self.observer.field_indexed(&field.field, field.height));
        self.progress.send_replace(progress);
    }
}

fn broken(height: Height, reason: &dyn Display) -> FollowError {
    FollowError::Block(height, reason.to_string())
}

/// Writes the rest of the entries, with the progress of their indexes.
fn finish(Entries { indexes, mut pending, .. }: Entries<'_>) -> Result<Indexes, IndexError> {
    indexes.iter().for_each(|(subject, standing)| pending.batch.put_standing(subject, standing));
    pending.write()?;
    Ok(indexes)
}

/// Returns the lists of transactions of these indexes' record types, or `None` if an index is not
/// limited to a type. The lists come from the [`ALWAYS`] index, which is then ahead of these
/// indexes.
fn transactions_of_types<'a>(table: &'a Table, indexes: &Indexes) -> Option<Vec<Rows<'a>>> {
    let types: Option<BTreeSet<_>> =
        indexes.iter().map(|(subject, _)| subject.record_type.as_ref()).collect();
    Some(
        types?
            .into_iter()
            .map(|name| Rows::new(table, trait_key(Attribute::RecordType, name.as_str())))
            .collect(),
    )
}

/// Adds the transactions of a block that is in memory, and returns their size in bytes. Their
/// records are decoded only if an index needs them.
fn add_recent(
    block: &DecidedBlock,
    entries: &mut Entries<'_>,
    has_private: &mut bool,
) -> Result<usize, FollowError> {
    let mut place = TransactionPosition::first_of(block.header.height);
    let mut bytes = 0;
    for transaction in &block.transactions {
        let kind = transaction.effect.kind();
        *has_private |= matches!(kind, Kind::Private(_) | Kind::Batch { .. });
        if entries.wants_records(&kind) {
            entries.add_verified(place, transaction)?;
        }
        entries.add_private_signers(place, transaction.private_records(), transaction.signed_by());
        entries.add_traits(place, &transaction.author, kind, transaction.private_records())?;
        bytes += transaction.size();
        place.position += 1;
    }
    Ok(bytes)
}

/// Adds the transactions of a block from the ledger. Returns how many bytes were read.
fn add_stored(
    piece_at: &mut Pieces<'_>,
    height: Height,
    count: u32,
    entries: &mut Entries<'_>,
    has_private: &mut bool,
) -> Result<usize, FollowError> {
    let mut place = TransactionPosition::first_of(height);
    let mut read = 0;
    while place.position < count {
        let missing = || broken(height, &format_args!("transaction {} is missing", place.position));
        let piece = piece_at(place)?.ok_or_else(missing)?;
        read += piece.encoded.len();
        let (first, transactions) = piece.open().map_err(|error| broken(height, &error))?;
        if first != place.position {
            return Err(missing());
        }

        for transaction in transactions {
            let (signed, body) = open(transaction).map_err(|error| broken(height, &error))?;
            let kind = body.operation.kind();
            *has_private |= matches!(kind, Kind::Private(_) | Kind::Batch { .. });
            if entries.wants_records(&kind) {
                entries.add_records(place, &body)?;
            }
            let endorsers = signed.endorsements.iter().map(|endorsement| &endorsement.endorser);
            let signers = endorsers.chain([&body.author]);
            entries.add_private_signers(place, body.operation.private_records(), signers);
            entries.add_traits(place, &body.author, kind, body.operation.private_records())?;
            place.position += 1;
        }
    }
    Ok(read)
}

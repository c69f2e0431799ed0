//! Commits decided blocks. Each block is one synced write, so it is stored completely or not at
//! all.

use std::{sync::Arc, time::Duration};

use minidlt_protocol::{
    block::{BlockError, DecidedBlock, Head, check_against_state},
    codec,
    contract::Engine,
    genesis::{RecoveryGenesisError, carry_on},
    merkle,
    registry::Registry,
    state::{self, Execution, StateError, StateUpdate},
    types::{Hash, Height},
};
use nix::time::{ClockId, clock_gettime};
use rocksdb::{DB, FlushOptions, WriteBatch, WriteOptions};
use thiserror::Error;
use tokio::sync::watch;

use super::{
    blocks::{self, Outline, piece_key},
    database::{Database, handle},
    history,
    schema::{Family, Place, decode_place, height_key, meta, schema_of, seal},
    state_cache::StateCache,
};
use crate::{contracts::Compiler, observer::Observer};

/// The only way to add blocks to a ledger. There is one writer for each.
pub struct Writer {
    database: Arc<Database>,
    state: Arc<StateCache<Database>>,
    /// How much the last block wrote. The next one will write about as much.
    last_batch_bytes: usize,
    engine: Arc<Engine>,
    compiler: Compiler,
    heads: watch::Sender<Head>,
    registries: watch::Sender<Arc<Registry>>,
    observer: Arc<dyn Observer>,
}

/// Why a decided block was not committed. Consensus and Sync check everything but `Write` before.
/// So each of these errors stops the node.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum CommitError {
    #[error(transparent)]
    DoesNotFollow(#[from] BlockError),
    #[error("its hash is {computed}, it came as {claimed}")]
    Hash { computed: Hash, claimed: Hash },
    #[error("its certificate is for block {block} at height {height}")]
    Certificate { block: Hash, height: Height },
    #[error("its transactions' root is {computed}, its header has {claimed}")]
    TransactionsRoot { computed: Hash, claimed: Hash },
    #[error("its transaction {id} is in block {height} already")]
    AlreadyCommitted { id: Hash, height: Height },
    #[error(transparent)]
    State(#[from] StateError),
    #[error("the genesis file does not fit the chain: {0}")]
    Recovery(Box<RecoveryGenesisError>),
    #[error("the ledger cannot be read or written: {0}")]
    Write(String),
}

impl Writer {
    pub(super) fn new(
        database: Arc<Database>,
        (engine, compiler): (Arc<Engine>, Compiler),
        heads: watch::Sender<Head>,
        registries: watch::Sender<Arc<Registry>>,
        observer: Arc<dyn Observer>,
    ) -> Self {
        let state = Arc::new(StateCache::new(database.clone()));
        Self { database, state, last_batch_bytes: 0, engine, compiler, heads, registries, observer }
    }

    /// The registry as of the head.
    pub fn registry(&self) -> Arc<Registry> {
        self.registries.borrow().clone()
    }

    /// Executes and writes a block. When this returns, the block is on disk and readers see all of
    /// it. Before that, and after an error, they see nothing of it.
    pub fn commit(&mut self, block: &DecidedBlock) -> Result<Head, CommitError> {
        self.commit_with(block, &synced())
    }

    /// Executes and writes a block. The options decide whether it is on disk when this returns.
    pub(super) fn commit_with(
        &mut self,
        block: &DecidedBlock,
        options: &WriteOptions,
    ) -> Result<Head, CommitError> {
        self.check_follows(block)?;
        self.check_new(block)?;

        let old_head = self.heads.borrow().clone();
        let old_registry = self.registry();
        let mut stopwatch = Stopwatch::start(&*self.observer);

        check_against_state(&block.transactions, &self.database, &old_registry)??;
        let transactions = block.transactions.iter().map(|transaction| &***transaction);
        let execution = state::execute(
            &self.state,
            &old_registry,
            &old_head,
            &block.header,
            transactions,
            &self.engine,
        )?;
        stopwatch.lap("execute");

        let failures = execution.outcomes.iter().filter(|outcome| !outcome.is_ok()).count();
        let mut batch = self.database.batch(self.last_batch_bytes + self.last_batch_bytes / 4);
        let new_state = self.put_execution(&mut batch, &old_head, &execution)?;
        stopwatch.lap("state");

        let head = Head {
            height: block.header.height,
            hash: block.hash,
            created: block.header.created,
            results_root: execution.results_root,
            state_root: new_state.update.root,
            state_version: new_state.version,
            certified_version: old_head.state_version,
            transactions: block.transactions.len(),
        };
        // A recovery genesis changes the members after the block at which it continues the chain.
        let registry = carry_on(self.database.lineage.genesis(), &head, execution.registry.clone())
            .map_err(|reason| CommitError::Recovery(reason.into()))?;

        self.put_block(&mut batch, block, execution);
        let meta_family = handle(&self.database.db, Family::Meta);
        if registry.rules != old_registry.rules {
            batch.put_cf(meta_family, meta::SCHEMA, seal(&schema_of(registry.rules)));
        }
        batch.put_cf(meta_family, meta::HEAD, seal(&head));

        self.last_batch_bytes = batch.size_in_bytes();
        self.database.write(batch, options).map_err(write_error)?;
        self.update_caches(&new_state);
        stopwatch.lap("write");

        self.observer.failed(failures);
        self.announce(block, &head, &registry);
        Ok(head)
    }

    fn update_caches(&self, new_state: &NewState) {
        let entries = &new_state.update.entries;
        self.state.written(entries);
        for (table, key, value) in entries {
            self.database.tags.keep(*table, key, value);
        }
        self.database.replaced_pages.add(new_state.version, &new_state.replaced_pages);
    }

    /// Shows a written block to readers, and has its new contracts compiled.
    fn announce(&mut self, block: &DecidedBlock, head: &Head, registry: &Arc<Registry>) {
        // The registry changes before the head, so whoever sees the new head also sees its
        // registry.
        let old_registry = self.registry();
        let is_changed = !Arc::ptr_eq(registry, &old_registry);
        if is_changed {
            self.registries.send_replace(registry.clone());
        }

        self.database.recent.add(block.clone());
        self.heads.send_replace(head.clone());

        if is_changed && registry.contracts != old_registry.contracts {
            self.compiler.prepare(&*self.database, registry, head.state_version);
        }
    }

    /// Writes the data that is only in the log to tables, so that the next start need not read the
    /// log.
    pub fn flush(&self) -> Result<(), rocksdb::Error> {
        let families = Family::ALL.map(|family| handle(&self.database.db, family));
        self.database.db.flush_cfs_opt(&families, &FlushOptions::default())
    }

    /// Makes the ledger that of the network which continues its chain. It must be opened again, with
    /// that genesis.
    pub(crate) fn hand_over(self, network: &Hash) -> Result<(), rocksdb::Error> {
        let mut batch = self.database.batch(0);
        batch.put_cf(handle(&self.database.db, Family::Meta), meta::NETWORK, seal(network));
        self.database.write(batch, &synced())
    }

    /// Refuses a block whose parts do not belong together, or that does not follow the head.
    fn check_follows(&self, block: &DecidedBlock) -> Result<(), CommitError> {
        let computed = block.header.hash(&self.database.lineage.network_at(block.header.height));
        if computed != block.hash {
            return Err(CommitError::Hash { computed, claimed: block.hash });
        }

        let certificate = &block.certificate;
        if (certificate.block, certificate.height) != (block.hash, block.header.height) {
            return Err(CommitError::Certificate {
                block: certificate.block,
                height: certificate.height,
            });
        }

        let leaves: Vec<Hash> =
            block.transactions.iter().map(|transaction| transaction.leaf).collect();
        let computed = merkle::root(&leaves);
        let claimed = block.header.transactions_root;
        if computed != claimed {
            return Err(CommitError::TransactionsRoot { computed, claimed });
        }

        let validators = self.registry().validators_at(block.header.height).clone();
        Ok(block.header.check_follows(&self.heads.borrow(), &validators)?)
    }

    /// Refuses a block with a transaction that is already committed, or that is in the block twice.
    fn check_new(&self, block: &DecidedBlock) -> Result<(), CommitError> {
        let family = handle(&self.database.db, Family::Transactions);
        let mut ids: Vec<&Hash> =
            block.transactions.iter().map(|transaction| &transaction.id).collect();
        ids.sort_unstable();
        if let Some(twice) = ids.windows(2).find(|pair| pair[0] == pair[1]) {
            return Err(CommitError::AlreadyCommitted {
                id: *twice[0],
                height: block.header.height,
            });
        }

        let found =
            self.database.db.batched_multi_get_cf(family, ids.iter().map(|id| id.as_bytes()), true);
        for (id, found) in ids.into_iter().zip(found) {
            if let Some(place) = found.map_err(write_error)? {
                let (height, ..) =
                    decode_place(&place).map_err(|error| CommitError::Write(error.to_string()))?;
                return Err(CommitError::AlreadyCommitted { id: *id, height });
            }
        }
        Ok(())
    }

    /// Writes the changes of the state. A block that changes nothing makes no new version of the
    /// state.
    fn put_execution(
        &self,
        batch: &mut WriteBatch,
        head: &Head,
        execution: &Execution,
    ) -> Result<NewState, CommitError> {
        let version = (!execution.writes.is_empty()).then_some(head.state_version + 1);
        let mut rows = history::entries(head.height.next(), execution, version);
        // In order, they are added to the sorted table in memory in less time.
        rows.sort_unstable();
        for (family, key, value) in rows {
            batch.put_cf(handle(&self.database.db, family), key, value);
        }

        let Some(version) = version else {
            let update = StateUpdate { root: head.state_root, entries: vec![] };
            return Ok(NewState { version: head.state_version, update, replaced_pages: vec![] });
        };
        let (update, replaced_pages) =
            state::update_replacing(&*self.state, version, &execution.writes)?;
        put_state(&self.database.db, batch, &update);
        Ok(NewState { version, update, replaced_pages })
    }

    /// Adds the block, its certificate, and the place and result of each transaction.
    fn put_block(&self, batch: &mut WriteBatch, block: &DecidedBlock, execution: Execution) {
        let db = &self.database.db;
        let height = block.header.height;
        let key = height_key(height);

        let header = block.header.clone();
        let count = block.transactions.len() as u32;
        batch.put_cf(
            handle(db, Family::Blocks),
            key,
            codec::encode(&Outline { header, transactions: count }),
        );
        for piece in blocks::cut(block.transactions.iter().map(|transaction| &transaction.bytes)) {
            batch.put_cf(handle(db, Family::Bodies), piece_key(height, piece.last), piece.encoded);
        }
        batch.put_cf(handle(db, Family::Certificates), key, codec::encode(&block.certificate));
        batch.put_cf(handle(db, Family::Hashes), block.hash.as_bytes(), key);

        let places = execution
            .outcomes
            .into_iter()
            .zip(0..)
            .map(|(outcome, position)| (height, position, outcome));
        let ids = block.transactions.iter().map(|transaction| transaction.id);
        let mut places: Vec<(Hash, Place)> = ids.zip(places).collect();
        // In order, they are added to the sorted table in memory in less time.
        places.sort_unstable_by_key(|(id, _)| *id);
        for (id, place) in places {
            batch.put_cf(handle(db, Family::Transactions), id.as_bytes(), codec::encode(&place));
        }
    }
}

/// The state after a block.
struct NewState {
    version: u64,
    update: StateUpdate,
    replaced_pages: Vec<Vec<u8>>,
}

/// Measures the CPU time of this thread for each part of a commit.
struct Stopwatch<'a> {
    observer: &'a dyn Observer,
    last: Duration,
}

impl<'a> Stopwatch<'a> {
    fn start(observer: &'a dyn Observer) -> Self {
        Self { observer, last: thread_time() }
    }

    fn lap(&mut self, part: &'static str) {
        let now = thread_time();
        let took = now.saturating_sub(std::mem::replace(&mut self.last, now));
        self.observer.commit_took(part, took);
    }
}

/// The processor time of this thread. Zero if the system does not provide it.
pub fn thread_time() -> Duration {
    clock_gettime(ClockId::CLOCK_THREAD_CPUTIME_ID).map(Duration::from).unwrap_or_default()
}

pub(super) fn put_state(db: &DB, batch: &mut WriteBatch, update: &StateUpdate) {
    // In order, they are added to the sorted table in memory in less time.
    let mut rows: Vec<_> = update.entries.iter().collect();
    rows.sort_by_key(|(table, key, _)| (table, key));
    for rows in rows.chunk_by(|one, next| one.0 == next.0) {
        let family = handle(db, Family::State(rows[0].0));
        for (_, key, value) in rows {
            batch.put_cf(family, key, value);
        }
    }
}

/// Every write is synced, so everything that the node confirms survives a power failure.
pub(super) fn synced() -> WriteOptions {
    let mut options = WriteOptions::default();
    options.set_sync(true);
    options
}

fn write_error(error: rocksdb::Error) -> CommitError {
    CommitError::Write(error.to_string())
}

//! Opens a ledger, or creates one at genesis. It reads only a few entries, so a long chain opens as
//! fast as a short one. `verify` reads everything.
//!
//! A *torn* write is one that a crash left incomplete at the end of RocksDB's log. The *write mark*
//! consists of random bytes that show where each write in that log begins.

use std::{
    fs::{self, File, TryLockError},
    io,
    path::{Path, PathBuf},
    sync::Arc,
};

use minidlt_config::Lock;
use minidlt_protocol::{
    block::Head,
    contract::Engine,
    genesis::{Genesis, Lineage, RecoveryGenesisError, carry_on},
    registry::Registry,
    state::{self, StateError, genesis_head},
    types::{Hash, Height, Identity},
};
use rocksdb::{DB, DBRecoveryMode, ErrorKind, Options};
use thiserror::Error;
use tokio::sync::watch;

use super::{
    database::{Database, handle},
    mark::{self, Mark},
    reader::Reader,
    schema::{self, Family, SCHEMAS, height_key, meta, seal, unseal},
    wal,
    writer::{Writer, put_state, synced},
};
use crate::{
    contracts::{CompiledModules, Compiler},
    observer::Observer,
    rocks::{self, CURRENT_FILE, StoreError},
};

/// The location of a ledger, and the network and node that it belongs to.
#[derive(Debug, Clone)]
pub struct Settings {
    /// Created if it does not exist.
    pub directory: PathBuf,
    /// Already checked. Its id is the id of the network.
    pub genesis: Arc<Genesis>,
    pub node: Identity,
    /// The directory for compiled contracts, so that they are not compiled again. Created if it
    /// does not exist.
    pub contracts: Option<PathBuf>,
    pub observer: Arc<dyn Observer>,
}

impl Settings {
    /// Settings without a directory for compiled contracts, and without an observer.
    pub fn new(directory: PathBuf, genesis: Arc<Genesis>, node: Identity) -> Self {
        Self { directory, genesis, node, contracts: None, observer: Arc::new(()) }
    }
}

/// Why a ledger was not opened. Each message is one line.
#[derive(Debug, Error)]
pub enum OpenError {
    #[error("{}: not a directory", .0.display())]
    NotADirectory(PathBuf),
    #[error("{}: there is no ledger here; a node has its own in data/ledger", .0.display())]
    Missing(PathBuf),
    #[error("{}: another process is using this ledger", .0.display())]
    Locked(PathBuf),
    #[error(
        "{}: the ledger of network {found}; the genesis file's is {expected}. If the genesis file \
         is the right one, move this ledger away, and also signer-0.log and signer-1.log beside \
         it, and start again. If this node has never run in the network of the genesis file, start \
         it with --vote-from 1",
        path.display()
    )]
    OtherNetwork { path: PathBuf, found: Hash, expected: Hash },
    #[error(
        "{}: the ledger of network {found}, which the genesis file's carries on. 'minidlt restore \
         DIR --from {}' takes it over. If this directory comes from a backup or a snapshot, first \
         remove signer-0.log and signer-1.log beside it",
        path.display(), minidlt_config::typed(path)
    )]
    NetworkBefore { path: PathBuf, found: Hash },
    #[error(
        "{}: the ledger of node {found}; this is {expected}. 'minidlt restore' makes a copy of it \
         this node's",
        path.display()
    )]
    OtherNode { path: PathBuf, found: Identity, expected: Identity },
    #[error(
        "{}: written by a newer version of this program ({found}; this one knows schema {}): it \
         takes {takes} or later",
        path.display(), SCHEMAS.end()
    )]
    NewerSchema { path: PathBuf, found: String, takes: String },
    #[error(
        "{}: written by an older version of this program (schema {found}; this one knows schema \
         {}): read it with that version, or begin with an empty directory",
        path.display(), SCHEMAS.start()
    )]
    OlderSchema { path: PathBuf, found: u32 },
    #[error("{}: cannot be read: {reason}", path.display())]
    Unreadable { path: PathBuf, reason: String },
    #[error(
        "{}: damaged: {reason}. Put back an intact copy. Or, where other nodes or an archive hold \
         its chain, move this directory away, but not the signer's log beside it, and start again \
         or restore the archive",
        path.display()
    )]
    Damaged { path: PathBuf, reason: String },
    #[error("{}: cannot be made: {reason}", path.display())]
    CannotMake { path: PathBuf, reason: String },
    #[error(
        "contracts cannot run here, and so no node: {0}. It needs 130 GiB of address space, none \
         of it memory (no 'ulimit -v', no LimitAS= of its service), and to make memory executable \
         (no MemoryDenyWriteExecute=)"
    )]
    Contracts(String),
    #[error("{}: the genesis file does not fit this ledger: {reason}", path.display())]
    Recovery { path: PathBuf, reason: Box<RecoveryGenesisError> },
    #[error("the genesis state cannot be computed: {0}")]
    Genesis(StateError),
}

/// The file that is locked while a process uses the ledger.
pub(super) const LOCK_FILE: &str = "in-use.lock";

/// Opens the ledger. Creates it at genesis if there is none. Only one process at a time can open
/// it.
pub fn open(settings: Settings) -> Result<(Writer, Reader), OpenError> {
    open_with(settings, &schema::database_options())
}

/// Opens or creates the ledger with these RocksDB options.
pub(super) fn open_with(
    settings: Settings,
    options: &Options,
) -> Result<(Writer, Reader), OpenError> {
    let Settings { directory, genesis, node, contracts, observer } = settings;
    let lock = prepare(&directory)?;
    check_families(&directory)?;
    let mark = cut_torn_write(&directory)?;
    check_has_log(&directory, mark.as_ref())?;

    let lineage = Lineage::shared(genesis);
    let mut options = options.clone();
    options.set_track_and_verify_wals_in_manifest(schema::tracks_logs(lineage.founding().rules));

    let mut stored = None;
    let accept = |db: &DB| {
        if stored_schema(&directory, db)?.is_some() {
            stored = Some(stored_head(&directory, db, &lineage, &node)?);
        }
        Ok(())
    };
    let failed = |error| unfit_store(&directory, error);
    let db = rocks::open(&directory, &options, schema::families, failed, accept)?;
    let mark = mark.map_or_else(|| make_mark(&directory), Ok)?;

    let cannot = |path: &Path, error: io::Error| OpenError::CannotMake {
        path: path.to_owned(),
        reason: error.to_string(),
    };
    let compiled_modules = contracts
        .map(|path| CompiledModules::at(path.clone()).map_err(|error| cannot(&path, error)))
        .transpose()?;

    let database = Database::new(db, Some(mark), lineage, node, Some(lock));
    let head = match stored {
        Some(head) => head,
        None => make_genesis(&directory, &database)?,
    };
    let registry = registry_at(&directory, &database, &head)?;

    let engine = Arc::new(
        compiled_modules
            .clone()
            .map_or_else(Engine::default, |stored| Engine::default().with(stored)),
    );
    engine.check_node().map_err(|StateError(reason)| OpenError::Contracts(reason))?;
    let database = Arc::new(database);
    let compiler = Compiler::new(engine.clone()).with(compiled_modules);
    compiler.prepare(&*database, &registry, head.state_version);

    let (tips, tip) = watch::channel(registry);
    let (heads, head) = watch::channel(head);
    let writer =
        Writer::new(database.clone(), (engine.clone(), compiler.clone()), heads, tips, observer);
    Ok((writer, Reader::new(database, (engine, compiler), head, tip)))
}

fn registry_at(
    directory: &Path,
    database: &Database,
    head: &Head,
) -> Result<Arc<Registry>, OpenError> {
    let genesis = database.lineage.genesis();
    let path = || directory.to_owned();
    let registry = state::registry(database, head.state_version, genesis.consensus);
    let registry =
        registry.map_err(|error| OpenError::Damaged { path: path(), reason: error.to_string() })?;
    carry_on(genesis, head, registry.into())
        .map_err(|reason| OpenError::Recovery { path: path(), reason: reason.into() })
}

/// Opens a backup, or the ledger of any node of this network that is not running, only for reading.
/// No byte of it is changed.
pub fn open_copy(directory: &Path, genesis: Arc<Genesis>) -> Result<Reader, OpenError> {
    reader_of(directory, open_read_only(directory)?, genesis)
}

/// Opens a ledger for reading while its node may be running. Any read can fail then, so use the
/// result only for advice.
pub fn peek(directory: &Path, genesis: Arc<Genesis>) -> Result<Reader, OpenError> {
    reader_of(directory, (read_up_to_tear(directory)?, None), genesis)
}

fn reader_of(
    directory: &Path,
    (db, lock): (DB, Option<Lock>),
    genesis: Arc<Genesis>,
) -> Result<Reader, OpenError> {
    let node =
        read_meta(directory, &db, meta::NODE)?.ok_or_else(|| missing(directory, meta::NODE))?;
    let lineage = Lineage::shared(genesis);
    let head = stored_head(directory, &db, &lineage, &node)?;
    let database = Database::new(db, None, lineage, node, lock);

    let (_, tip) = watch::channel(registry_at(directory, &database, &head)?);
    let (_, head) = watch::channel(head);
    let engine: Arc<Engine> = Arc::default();
    let compiler = Compiler::new(engine.clone());
    Ok(Reader::new(database.into(), (engine, compiler), head, tip))
}

/// The id of the network in a backup, or in a ledger that no node is using.
pub fn network_of(directory: &Path) -> Result<Hash, OpenError> {
    let _lock = lock_to_read(directory)?;
    // A torn last write says nothing about the network. Whoever copies or verifies the ledger
    // checks its log.
    read_meta(directory, &read_up_to_tear(directory)?, meta::NETWORK)?
        .ok_or_else(|| missing(directory, meta::NETWORK))
}

fn read_up_to_tear(directory: &Path) -> Result<DB, OpenError> {
    check_begins(directory)?;
    check_families(directory)?;
    let mut options = schema::database_options();
    options.set_wal_recovery_mode(DBRecoveryMode::PointInTime);
    read_only(directory, options)
}

fn missing(directory: &Path, key: &[u8]) -> OpenError {
    let reason = format!("its entry '{}' is missing", String::from_utf8_lossy(key));
    OpenError::Damaged { path: directory.to_owned(), reason }
}

/// Opens a ledger that no node is using, only for reading. No byte of it is changed.
pub(super) fn open_read_only(directory: &Path) -> Result<(DB, Option<Lock>), OpenError> {
    let lock = lock_to_read(directory)?;
    check_begins(directory)?;
    check_families(directory)?;
    check_log(directory, read_mark(directory)?.as_ref())?;
    Ok((read_only(directory, schema::database_options())?, lock))
}

fn read_only(directory: &Path, mut options: Options) -> Result<DB, OpenError> {
    options.create_if_missing(false);
    options.create_missing_column_families(false);
    let options = rocks::to_read(&options);
    let db = DB::open_cf_descriptors_read_only(&options, directory, schema::families(), false)
        .map_err(|error| refused(directory, &error))?;
    stored_schema(directory, &db)?.ok_or_else(|| OpenError::Missing(directory.to_owned()))?;
    Ok(db)
}

/// Locks an existing ledger, so that no node can start on it. A backup has no lock file, and needs
/// none.
pub(super) fn lock_to_read(directory: &Path) -> Result<Option<Lock>, OpenError> {
    if !directory.exists() {
        return Err(OpenError::Missing(directory.to_owned()));
    }
    if !directory.is_dir() {
        return Err(OpenError::NotADirectory(directory.to_owned()));
    }
    match File::open(directory.join(LOCK_FILE)).ok().map(Lock::to_read) {
        Some(Err(TryLockError::WouldBlock)) => Err(OpenError::Locked(directory.to_owned())),
        lock => Ok(lock.and_then(Result::ok)),
    }
}

/// Whether a node uses the ledger in this directory.
pub fn is_in_use(directory: &Path) -> bool {
    matches!(lock_to_read(directory), Err(OpenError::Locked(_)))
}

/// Checks that there is a ledger, and that RocksDB will find its manifest.
pub(super) fn check_begins(directory: &Path) -> Result<(), OpenError> {
    check_current(directory)?;
    if directory.join(CURRENT_FILE).exists() {
        Ok(())
    } else {
        Err(OpenError::Missing(directory.to_owned()))
    }
}

/// Opens an existing ledger for writing, whichever node it belongs to. [`cut_torn_write`] must have
/// checked its log before.
pub(super) fn open_to_write(directory: &Path) -> Result<DB, OpenError> {
    check_families(directory)?;
    let mut options = schema::database_options();
    options.create_if_missing(false);
    options.create_missing_column_families(false);

    let accept = |db: &DB| {
        stored_schema(directory, db)?.ok_or_else(|| OpenError::Missing(directory.to_owned()))
    };
    let failed = |error| unfit_store(directory, error);
    rocks::open(directory, &options, schema::families, failed, accept)
}

fn unfit_store(directory: &Path, error: StoreError) -> OpenError {
    let path = directory.to_owned();
    match error {
        StoreError::Io(reason) => OpenError::Unreadable { path, reason },
        StoreError::Damaged(reason) => OpenError::Damaged { path, reason },
    }
}

/// Refuses a ledger whose log is gone: its column families end at different blocks. A backup needs
/// no log, and gets a mark only after its first one.
fn check_has_log(directory: &Path, mark: Option<&Mark>) -> Result<(), OpenError> {
    let was_written = mark.is_some() && directory.join(CURRENT_FILE).exists();
    if was_written && !rocks::has_log(directory).map_err(|error| unfit_store(directory, error))? {
        let reason = "its files *.log are missing, which have its latest blocks".into();
        return Err(OpenError::Damaged { path: directory.to_owned(), reason });
    }
    Ok(())
}

/// Converts a RocksDB error. Corruption means that the files are damaged; any other cause may be
/// temporary.
pub(super) fn refused(directory: &Path, error: &rocksdb::Error) -> OpenError {
    let path = directory.to_owned();
    let reason = error.to_string();
    match error.kind() {
        ErrorKind::Corruption => OpenError::Damaged { path, reason },
        _ => OpenError::Unreadable { path, reason },
    }
}

/// Cuts off a torn last write, which is safe because it was never acknowledged. Returns the write
/// mark of the ledger.
pub(super) fn cut_torn_write(directory: &Path) -> Result<Option<Mark>, OpenError> {
    let unfit = |trouble| unfit_log(directory, trouble);
    let mark = read_mark(directory)?;
    if let Some((path, at)) = wal::torn_end(directory, mark.as_ref()).map_err(unfit)? {
        log::warn!(
            path:% = path.display();
            "{}: the last write, at byte {at}, was torn; it had not been acknowledged",
            path.display()
        );
        wal::cut(&path, at).map_err(unfit)?;
    }
    Ok(mark)
}

/// Cuts off a torn last write of a ledger that no node is using, so that it can be verified where
/// it is.
pub fn mend(directory: &Path) -> Result<(), OpenError> {
    let _lock = prepare(directory)?;
    cut_torn_write(directory).map(drop)
}

/// Checks the log of a ledger that must not be changed. A torn last write is an error, because it
/// cannot be cut off.
fn check_log(directory: &Path, mark: Option<&Mark>) -> Result<(), OpenError> {
    check_has_log(directory, mark)?;
    match wal::torn_end(directory, mark).map_err(|trouble| unfit_log(directory, trouble))? {
        None => Ok(()),
        Some((file, at)) => Err(OpenError::Unreadable {
            path: directory.to_owned(),
            reason: format!(
                "the last write to {}, at byte {at}, was torn; its node cuts it off when started",
                name(&file)
            ),
        }),
    }
}

fn unfit_log(directory: &Path, trouble: wal::WalError) -> OpenError {
    let path = directory.to_owned();
    match trouble {
        wal::WalError::Io(file, error) => {
            OpenError::Unreadable { path, reason: format!("{}: {error}", name(&file)) }
        }
        wal::WalError::Damaged(file, at) => OpenError::Damaged {
            path,
            reason: format!("its log {}, at byte {at}, in what had been synced", name(&file)),
        },
    }
}

fn name(file: &Path) -> std::path::Display<'_> {
    file.file_name().map_or(file, Path::new).display()
}

fn read_mark(directory: &Path) -> Result<Option<Mark>, OpenError> {
    let path = || directory.to_owned();
    Mark::read(directory).map_err(|trouble| match trouble {
        mark::MarkError::Io(reason) => OpenError::Unreadable { path: path(), reason },
        mark::MarkError::Damaged(reason) => OpenError::Damaged { path: path(), reason },
    })
}

fn make_mark(directory: &Path) -> Result<Mark, OpenError> {
    let cannot = |error: io::Error| OpenError::CannotMake {
        path: directory.to_owned(),
        reason: error.to_string(),
    };
    Mark::make(directory).map_err(cannot)
}

/// Creates the directory if necessary, checks its manifest, and locks it for this process alone.
fn prepare(directory: &Path) -> Result<Lock, OpenError> {
    if directory.exists() && !directory.is_dir() {
        return Err(OpenError::NotADirectory(directory.to_owned()));
    }

    let cannot = |error: io::Error| OpenError::CannotMake {
        path: directory.to_owned(),
        reason: error.to_string(),
    };
    fs::create_dir_all(directory).map_err(cannot)?;
    check_current(directory)?;

    let path = directory.join(LOCK_FILE);
    let lock =
        File::options().create(true).truncate(false).write(true).open(path).map_err(cannot)?;
    match Lock::alone(lock) {
        Ok(lock) => Ok(lock),
        Err(TryLockError::WouldBlock) => Err(OpenError::Locked(directory.to_owned())),
        Err(TryLockError::Error(error)) => Err(cannot(error)),
    }
}

fn check_current(directory: &Path) -> Result<(), OpenError> {
    rocks::check_manifest(directory).map_err(|error| unfit_store(directory, error))
}

/// Checks the column families, since RocksDB can only open all of them together. An unknown one was
/// made by a newer version of this program. If one is missing, the ledger was made by an older
/// version.
fn check_families(directory: &Path) -> Result<(), OpenError> {
    if !directory.join(CURRENT_FILE).exists() {
        return Ok(());
    }

    let names = DB::list_cf(&schema::database_options(), directory)
        .map_err(|error| refused(directory, &error))?;
    if Family::ALL.iter().any(|family| !names.iter().any(|name| name == family.name())) {
        // Either an older version made it, which its schema shows, or a process was killed while it
        // created the ledger.
        let options = rocks::to_read(&schema::database_options());
        let db = DB::open_cf_for_read_only(&options, directory, &names, false);
        stored_schema(directory, &db.map_err(|error| refused(directory, &error))?)?;
    }

    match names.into_iter().find(|name| Family::ALL.iter().all(|family| family.name() != name)) {
        Some(name) => {
            let found = format!("family {name}");
            let takes = "a release".into();
            Err(OpenError::NewerSchema { path: directory.to_owned(), found, takes })
        }
        None => Ok(()),
    }
}

/// Checks that this program knows the stored schema. Returns `None` if no ledger was created here,
/// or a process was killed while creating one.
fn stored_schema(directory: &Path, db: &DB) -> Result<Option<()>, OpenError> {
    match read_meta::<u32>(directory, db, meta::SCHEMA)? {
        Some(found) if SCHEMAS.contains(&found) => Ok(Some(())),
        Some(found) if found < *SCHEMAS.start() => {
            Err(OpenError::OlderSchema { path: directory.to_owned(), found })
        }
        Some(found) => {
            let takes = format!("minidlt {}", schema::rules_of(found).release());
            Err(OpenError::NewerSchema {
                path: directory.to_owned(),
                found: format!("schema {found}"),
                takes,
            })
        }
        // The genesis state is a single write. So if there is no schema, there must be nothing else
        // either.
        None if read_meta::<Head>(directory, db, meta::HEAD)?.is_none() => Ok(None),
        None => Err(OpenError::Damaged {
            path: directory.to_owned(),
            reason: "its entry 'schema' is missing".to_owned(),
        }),
    }
}

fn read_meta<T>(directory: &Path, db: &DB, key: &[u8]) -> Result<Option<T>, OpenError>
where
    T: serde::de::DeserializeOwned + serde::Serialize,
{
    let found = db
        .get_pinned_cf(handle(db, Family::Meta), key)
        .map_err(|error| refused(directory, &error))?;
    let named = |reason| OpenError::Damaged {
        path: directory.to_owned(),
        reason: format!("its entry '{}': {reason}", String::from_utf8_lossy(key)),
    };
    found.map(|bytes| unseal(&bytes).map_err(named)).transpose()
}

/// Reads the head, after checking that the ledger belongs to this network and this node.
fn stored_head(
    directory: &Path,
    db: &DB,
    lineage: &Lineage,
    node: &Identity,
) -> Result<Head, OpenError> {
    let path = directory.to_owned();
    if let Some(family) = Family::ALL.iter().find(|family| db.cf_handle(family.name()).is_none()) {
        let reason = format!("its manifest lacks the family {}", family.name());
        return Err(OpenError::Damaged { path, reason });
    }

    let missing = |key: &[u8]| missing(directory, key);
    let found = read_meta(directory, db, meta::NETWORK)?.ok_or_else(|| missing(meta::NETWORK))?;
    let expected = lineage.network();
    if found != expected {
        return Err(match lineage.genesis().of_network(&found) {
            Some(_) => OpenError::NetworkBefore { path, found },
            None => OpenError::OtherNetwork { path, found, expected },
        });
    }

    let found = read_meta(directory, db, meta::NODE)?.ok_or_else(|| missing(meta::NODE))?;
    if found != *node {
        return Err(OpenError::OtherNode { path, found, expected: node.clone() });
    }

    let head: Head = read_meta(directory, db, meta::HEAD)?.ok_or_else(|| missing(meta::HEAD))?;
    let indexed = db.get_pinned_cf(handle(db, Family::Hashes), head.hash.as_bytes());
    let indexed = indexed.map_err(|error| refused(directory, &error))?;
    if head.height != Height::GENESIS && indexed.as_deref() != Some(&height_key(head.height)[..]) {
        let reason = format!("its head {} is not indexed", head.height);
        return Err(OpenError::Damaged { path, reason });
    }

    Ok(head)
}

/// Stores the genesis state and the ledger's metadata in one synced write.
fn make_genesis(directory: &Path, database: &Database) -> Result<Head, OpenError> {
    let (head, update) = genesis_head(database.lineage.founding()).map_err(OpenError::Genesis)?;

    let mut batch = database.batch(0);
    let meta_family = handle(&database.db, Family::Meta);
    let rules = database.lineage.founding().rules;
    batch.put_cf(meta_family, meta::SCHEMA, seal(&schema::schema_of(rules)));
    batch.put_cf(meta_family, meta::NETWORK, seal(&database.lineage.network()));
    batch.put_cf(meta_family, meta::NODE, seal(&database.node));
    batch.put_cf(meta_family, meta::HEAD, seal(&head));
    put_state(&database.db, &mut batch, &update);

    let made = database.db.write_opt(batch, &synced());
    made.map_err(|error| OpenError::CannotMake {
        path: directory.to_owned(),
        reason: error.to_string(),
    })?;
    Ok(head)
}

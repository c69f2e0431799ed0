//! Makes a node's ledger from a backup, from a copy of another node's ledger, or from blocks. For a node, or a whole
//! network, that has lost its data.
//!
//! ```text
//! a copy ──files──▶ data/.ledger.unfinished ──adopted──▶ verified ──old vote log removed──▶ data/ledger
//! ```
//!
//! **Trust.** The copy may come from anybody. After copying, everything that will become the ledger is verified from
//! the genesis file, as `minidlt verify` does. The copy can only be too short: only the members can know whether there
//! are later blocks.
//!
//! **Crashes.** Each step is on disk before the next one begins, and the complete ledger gets its name last. If a run
//! ends before that, the next one goes on with what is [left](unfinished).
//!
//! **The vote log.** No copy contains one, so the node does not know what it signed. A vote log that is still in the
//! data directory is outdated, or says that the node is new. So it is removed before the ledger gets its name. As long
//! as other nodes have the chain, the node finds out by itself from which height on it may vote (`protocol::sync`).
//!
//! If no other node has the chain, nobody can tell. Then the operator must promise that the node has not voted at some
//! height or above (`--vote-from`). This may be the height after the copy's last block if no later block was decided,
//! or if nobody has any messages or blocks from there any more. If somebody does have a later block, there will be two
//! certified blocks at one height. This proves that validators equivocated, and every receipt contains such a
//! certificate. So the longest of all copies must be restored on every node. If receipts of later blocks are known to
//! exist, the members should use a recovery genesis instead: its votes belong to another network.
//!
//! **After a recovery**, [`crate::succession`] takes a ledger over. A restart, as earlier releases made it, has the same
//! steps, but the ledger moves to `predecessors/`, and the node begins a new one.

mod unfinished;

use std::{
    fs::{self, DirBuilder, File, TryLockError},
    io,
    os::unix::fs::DirBuilderExt,
    path::{Path, PathBuf, absolute},
};

use minidlt_config::Lock;
use minidlt_protocol::{
    genesis::{Genesis, Predecessor, RecoveryGenesisError},
    receipt::CertifiedHeader,
    types::{Height, Identity},
};
use thiserror::Error;

pub(crate) use self::unfinished::PartialLedger;
use crate::{
    fork::{self, FORK_FILE, ForkError},
    ledger::{
        CopyError, OpenError, is_in_use, mend, network_of,
        verify::{Blocks, Options, Summary, VerifyError, verify_directory_with},
    },
    vote_log::{VoteLog, VoteLogError},
};

/// The name of the ledger in a node's data directory.
pub const LEDGER: &str = "ledger";
/// The directory for the chains of former networks. Each is named after the beginning of its network's id.
pub const PREDECESSORS: &str = "predecessors";
const ID_LETTERS: usize = 16;
/// Locked while a ledger is restored. It stays, and is empty.
const LOCK_FILE: &str = ".restore.lock";
const DIRECTORY_MODE: u32 = 0o700;

/// Why a ledger was not restored.
#[derive(Debug, Error)]
pub enum RestoreError {
    #[error(
        "{}: there is a ledger already. Where it is sound, keep it if it has as many blocks as the copy (minidlt verify says \
         of both); else move it away, and restore again",
        .0.display()
    )]
    Exists(PathBuf),
    #[error("{}: another restore writes there", .0.display())]
    Busy(PathBuf),
    #[error("{}: the node is running; stop it first", .0.display())]
    Running(PathBuf),
    #[error("the copy cannot be taken: {0}")]
    Copy(#[from] CopyError),
    #[error("the copy is not to be had: {0}. Take another")]
    Bad(VerifyError),
    #[error("{error}. The same command goes on with what is in {}", path.display())]
    Unfinished { error: VerifyError, path: PathBuf },
    #[error("the copy cannot be taken: {0}")]
    Open(#[from] OpenError),
    #[error(
        "the copy ends with block {found}, and the successor goes on from block {} ({}): take one that ends there",
        .last.header.height, .last.hash
    )]
    OtherEnd { found: Height, last: Box<CertifiedHeader> },
    #[error("the genesis file does not fit the ledger: {0}")]
    Recovery(Box<RecoveryGenesisError>),
    #[error("the record of votes: {0}")]
    Votes(#[from] VoteLogError),
    #[error(transparent)]
    Fork(#[from] ForkError),
    #[error("{}: {error}", path.display())]
    Io { path: PathBuf, error: io::Error },
}

/// The result of restoring a ledger.
#[derive(Debug)]
pub struct Restoration {
    pub summary: Summary,
    /// Whether an old vote log was removed.
    pub forgot_votes: bool,
    /// Set if the copy is the chain of the former network. The node's own ledger then begins with the recovery genesis.
    pub kept: Option<FormerChain>,
}

/// The chain of the former network, as a node of the new network keeps it.
#[derive(Debug, PartialEq, Eq)]
pub struct FormerChain {
    pub chain: PathBuf,
    /// Where the proof that this chain forked was moved to, if the data directory contained one.
    pub fork: Option<PathBuf>,
    /// Whether there is a vote log for the new network. Without one, the node does not vote at first.
    pub votes: bool,
}

pub(crate) fn failed(path: &Path) -> impl Fn(io::Error) -> RestoreError {
    move |error| RestoreError::Io { path: path.to_owned(), error }
}

/// Makes sure that no node and no other run uses the data directory, which need not exist.
pub(crate) fn lock(data_dir: &Path) -> Result<Lock, RestoreError> {
    DirBuilder::new().recursive(true).mode(DIRECTORY_MODE).create(data_dir).map_err(failed(data_dir))?;
    let lock = data_dir.join(LOCK_FILE);
    // Some network file systems refuse an exclusive lock on a directory, or on a file that is open only for reading.
    let lock = File::options().create(true).truncate(false).write(true).open(&lock).map_err(failed(&lock))?;
    let lock = match Lock::alone(lock) {
        Ok(lock) => lock,
        Err(TryLockError::WouldBlock) => return Err(RestoreError::Busy(data_dir.to_owned())),
        Err(TryLockError::Error(error)) => return Err(failed(data_dir)(error)),
    };
    // A running node goes on with a ledger that was moved away. Its vote log is still there.
    if is_in_use(&data_dir.join(LEDGER)) || VoteLog::is_in_use(data_dir) {
        return Err(RestoreError::Running(data_dir.to_owned()));
    }
    Ok(lock)
}

/// [`restore_with`] the default options.
pub fn restore(data_dir: &Path, genesis: &Genesis, node: &Identity, from: &Path) -> Result<Restoration, RestoreError> {
    restore_with(data_dir, genesis, node, from, &Options::default())
}

/// Makes the ledger of `node` in `data_dir` from the ledger or backup in `from`. If that is the chain before a restart, it
/// is kept, and the node creates its own ledger when it starts.
pub fn restore_with(
    data_dir: &Path,
    genesis: &Genesis,
    node: &Identity,
    from: &Path,
    options: &Options<'_>,
) -> Result<Restoration, RestoreError> {
    let _lock = lock(data_dir)?;
    if let Some(predecessor) = genesis.restarted()
        && is_of(from, predecessor, data_dir)?
    {
        return keep_predecessor(data_dir, predecessor, node, from, options);
    }
    make_ledger(data_dir, || PartialLedger::copy(data_dir, genesis, node, from, options))
}

/// Makes the ledger of `node` in `data_dir` from blocks. They are checked as by [`crate::ledger::verify::verify_blocks`].
pub fn restore_blocks(
    data_dir: &Path,
    genesis: &Genesis,
    node: &Identity,
    blocks: &impl Blocks,
    options: &Options<'_>,
) -> Result<Restoration, RestoreError> {
    let _lock = lock(data_dir)?;
    make_ledger(data_dir, || PartialLedger::of_blocks(data_dir, genesis, node, blocks, options))
}

fn make_ledger(
    data_dir: &Path,
    make: impl FnOnce() -> Result<(PartialLedger, Summary), RestoreError>,
) -> Result<Restoration, RestoreError> {
    let ledger = none_yet(data_dir)?;
    let (unfinished, summary) = make()?;
    let forgot_votes = VoteLog::forget(data_dir)?;
    unfinished.put(&ledger)?;
    Ok(Restoration { summary, forgot_votes, kept: None })
}

/// Whether `from` is the chain of the former network, or the path from which an earlier run has moved it.
fn is_of(from: &Path, predecessor: &Predecessor, data_dir: &Path) -> Result<bool, RestoreError> {
    let moved = || none_yet(data_dir).is_ok() && kept_at(data_dir, predecessor).exists();
    if its_own(from, data_dir) && moved() {
        return Ok(true);
    }
    Ok(network_of(from)? == predecessor.genesis.id())
}

/// Whether `from` is the path of the node's own ledger, even if there is none any more.
pub(crate) fn its_own(from: &Path, data_dir: &Path) -> bool {
    let (Ok(from), ledger) = (absolute(from), data_dir.join(LEDGER)) else { return false };
    let same = |a: &Path, b: &Path| matches!((a.canonicalize(), b.canonicalize()), (Ok(a), Ok(b)) if a == b);
    let was = from.file_name() == ledger.file_name() && from.parent().is_some_and(|parent| same(parent, data_dir));
    same(&from, &ledger) || was
}

pub(crate) fn kept_at(data_dir: &Path, predecessor: &Predecessor) -> PathBuf {
    data_dir.join(PREDECESSORS).join(&predecessor.genesis.id().to_string()[..ID_LETTERS])
}

pub(crate) fn predecessors(data_dir: &Path) -> Result<(), RestoreError> {
    let all = data_dir.join(PREDECESSORS);
    DirBuilder::new().recursive(true).mode(DIRECTORY_MODE).create(&all).map_err(failed(&all))
}

/// Keeps the chain before a restart.
fn keep_predecessor(
    data_dir: &Path,
    predecessor: &Predecessor,
    node: &Identity,
    from: &Path,
    options: &Options<'_>,
) -> Result<Restoration, RestoreError> {
    predecessors(data_dir)?;
    let (ledger, chain) = (data_dir.join(LEDGER), kept_at(data_dir, predecessor));
    // A damaged file would keep the node from starting. So this error must come before anything is moved.
    let forked = fork::load(data_dir)?.is_some_and(|fork| fork.is_of(&predecessor.genesis.id()));
    let verify = |at: &Path| {
        let summary = verify_directory_with(at, &predecessor.genesis, options).map_err(RestoreError::Bad)?;
        check_end(summary, predecessor)
    };
    let moves = its_own(from, data_dir) && !chain.exists();
    let (summary, forgot_votes) = if moves {
        mend(&ledger)?;
        let summary = verify(&ledger)?;
        let forgot_votes = VoteLog::forget(data_dir)?;
        put(&ledger, &chain)?;
        (summary, forgot_votes)
    } else {
        none_yet(data_dir)?;
        if chain.exists() {
            // An earlier run got this far, and the node may have run since.
            (verify(&chain)?, false)
        } else {
            let (unfinished, summary) = PartialLedger::copy(data_dir, &predecessor.genesis, node, from, options)?;
            let summary = check_end(summary, predecessor)?;
            let forgot_votes = VoteLog::forget(data_dir)?;
            unfinished.put(&chain)?;
            (summary, forgot_votes)
        }
    };
    let fork = if forked { Some(keep_fork(data_dir, &chain)?) } else { None };
    if moves && forgot_votes {
        drop(VoteLog::begin_at(data_dir, Height::GENESIS)?);
    }
    let votes = VoteLog::open(data_dir)?.is_some();
    Ok(Restoration { summary, forgot_votes, kept: Some(FormerChain { chain, fork, votes }) })
}

/// Moves the proof that the former chain forked, and puts it beside that chain. Otherwise it would keep the node from
/// voting in the new network.
pub(crate) fn keep_fork(data_dir: &Path, chain: &Path) -> Result<PathBuf, RestoreError> {
    let beside = chain.with_extension(FORK_FILE);
    put(&data_dir.join(FORK_FILE), &beside)?;
    Ok(beside)
}

fn check_end(summary: Summary, predecessor: &Predecessor) -> Result<Summary, RestoreError> {
    let (last, head) = (&predecessor.last, &summary.head);
    if (head.height, head.hash) != (last.header.height, last.hash) {
        return Err(RestoreError::OtherEnd { found: head.height, last: last.clone().into() });
    }
    Ok(summary)
}

/// The path for the ledger. An error if there already is one.
pub(crate) fn none_yet(data_dir: &Path) -> Result<PathBuf, RestoreError> {
    let ledger = data_dir.join(LEDGER);
    if ledger.symlink_metadata().is_ok() { Err(RestoreError::Exists(ledger)) } else { Ok(ledger) }
}

/// Renames a file or directory, and syncs the change.
pub(crate) fn put(from: &Path, to: &Path) -> Result<(), RestoreError> {
    let synced = |path: &Path| File::open(path.parent().unwrap_or(Path::new(".")))?.sync_all();
    fs::rename(from, to).and_then(|()| synced(to)).and_then(|()| synced(from)).map_err(failed(to))
}

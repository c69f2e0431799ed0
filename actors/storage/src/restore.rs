//! Makes a node's ledger from a backup, from a copy of another node's ledger, or from blocks. For a
//! node, or a whole network, that has lost its data.
//!
//! ```text
//! a copy ──files──▶ data/.ledger.unfinished ──adopted──▶ verified ──old vote log removed──▶ data/ledger
//! ```
//!
//! **Trust.** The copy may come from anybody. After copying, everything that will become the ledger
//! is verified from the genesis file, as `minidlt verify` does. The copy can only be too short:
//! only the members can know whether there are later blocks.
//!
//! **Crashes.** Each step is on disk before the next one begins, and the complete ledger gets its
//! name last. If a run ends before that, the next one goes on with what is [left](unfinished).
//!
//! **The vote log.** No copy contains one, so the node does not know what it signed. A vote log
//! that is still in the data directory is outdated, or says that the node is new. So it is removed
//! before the ledger gets its name. As long as other nodes have the chain, the node finds out by
//! itself from which height on it may vote (`protocol::sync`).
//!
//! If no other node has the chain, nobody can tell. Then the operator must promise that the node
//! has not voted at some height or above (`--vote-from`). This may be the height after the copy's
//! last block if no later block was decided, or if nobody has any messages or blocks from there any
//! more. If somebody does have a later block, there will be two certified blocks at one height.
//! This proves that validators equivocated, and every receipt contains such a certificate. So the
//! longest of all copies must be restored on every node. If receipts of later blocks are known to
//! exist, the members should use a recovery genesis instead: its votes belong to another network.

mod unfinished;

use std::{
    fs::{self, DirBuilder, File, TryLockError},
    io,
    os::unix::fs::DirBuilderExt,
    path::{Path, PathBuf, absolute},
};

use minidlt_config::Lock;
use minidlt_protocol::{
    genesis::{Genesis, RecoveryGenesisError},
    receipt::CertifiedHeader,
    types::{Height, Identity},
};
use thiserror::Error;

pub(crate) use self::unfinished::PartialLedger;
use crate::{
    fork::ForkError,
    ledger::{
        CopyError, OpenError, is_in_use,
        verify::{Blocks, Options, Summary, VerifyError},
    },
    vote_log::{VoteLog, VoteLogError},
};

/// The name of the ledger in a node's data directory.
pub const LEDGER: &str = "ledger";
/// Locked while a ledger is restored. It stays, and is empty.
const LOCK_FILE: &str = ".restore.lock";
pub(crate) const DIRECTORY_MODE: u32 = 0o700;

/// Why a ledger was not restored.
#[derive(Debug, Error)]
pub enum RestoreError {
    #[error(
        "{}: there is a ledger already. Where it is sound, keep it if it has as many blocks as the \
         copy (minidlt verify says of both); else move it away, and restore again",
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
    #[error("{error}. Run the same command to resume from {}", path.display())]
    Unfinished { error: VerifyError, path: PathBuf },
    #[error("the copy cannot be taken: {0}")]
    Open(#[from] OpenError),
    #[error(
        "the copy ends with block {found}, and the recovery genesis follows block {} ({}): use one \
         that ends there",
        .last.header.height, .last.hash
    )]
    OtherEnd { found: Height, last: Box<CertifiedHeader> },
    #[error("the genesis file does not fit the ledger: {0}")]
    Recovery(Box<RecoveryGenesisError>),
    #[error("the vote log: {0}")]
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
}

pub(crate) fn failed(path: &Path) -> impl Fn(io::Error) -> RestoreError {
    move |error| RestoreError::Io { path: path.to_owned(), error }
}

/// Makes sure that no node and no other run uses the data directory, which need not exist.
pub(crate) fn lock(data_dir: &Path) -> Result<Lock, RestoreError> {
    DirBuilder::new()
        .recursive(true)
        .mode(DIRECTORY_MODE)
        .create(data_dir)
        .map_err(failed(data_dir))?;
    let lock = data_dir.join(LOCK_FILE);
    // Some network file systems refuse an exclusive lock on a directory, or on a file that is open
    // only for reading.
    let lock = File::options()
        .create(true)
        .truncate(false)
        .write(true)
        .open(&lock)
        .map_err(failed(&lock))?;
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
pub fn restore(
    data_dir: &Path,
    genesis: &Genesis,
    node: &Identity,
    from: &Path,
) -> Result<Restoration, RestoreError> {
    restore_with(data_dir, genesis, node, from, &Options::default())
}

/// Makes the ledger of `node` in `data_dir` from the ledger or backup in `from`. One from before a
/// recovery is for [`crate::succession`].
pub fn restore_with(
    data_dir: &Path,
    genesis: &Genesis,
    node: &Identity,
    from: &Path,
    options: &Options<'_>,
) -> Result<Restoration, RestoreError> {
    let _lock = lock(data_dir)?;
    make_ledger(data_dir, || PartialLedger::copy(data_dir, genesis, node, from, options))
}

/// Makes the ledger of `node` in `data_dir` from blocks. They are checked as by
/// [`crate::ledger::verify::verify_blocks`].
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
    Ok(Restoration { summary, forgot_votes })
}

/// Whether `from` is the path of the node's own ledger, even if there is none any more.
pub(crate) fn its_own(from: &Path, data_dir: &Path) -> bool {
    let (Ok(from), ledger) = (absolute(from), data_dir.join(LEDGER)) else { return false };
    let same = |a: &Path, b: &Path| {
        matches!(
            (a.canonicalize(), b.canonicalize()),
            (Ok(a), Ok(b)) if a == b
        )
    };
    let was = from.file_name() == ledger.file_name()
        && from.parent().is_some_and(|parent| same(parent, data_dir));
    same(&from, &ledger) || was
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

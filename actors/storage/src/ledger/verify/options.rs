//! What a check may use, and what it tells of its progress.

use std::{
    env, fs::DirBuilder, num::NonZeroUsize, ops::ControlFlow, os::unix::fs::DirBuilderExt,
    path::PathBuf, thread,
};

use minidlt_protocol::types::Height;
use tempfile::TempDir;

use super::VerifyError;

/// Limit: memory in which `verify` and `restore` recompute the state. A larger state goes to their
/// scratch space.
const MEMORY_BYTES: usize = 128 << 20;
const DIRECTORY_MODE: u32 = 0o700;

pub struct Options<'a> {
    /// About so many cores are busy.
    pub threads: NonZeroUsize,
    pub scratch: ScratchSpace,
    pub memory_bytes: usize,
    /// Called often, on the caller's thread. `Break` ends the check with
    /// [`VerifyError::Interrupted`].
    pub progress: &'a dyn Fn(Progress) -> ControlFlow<()>,
}

impl Default for Options<'_> {
    /// All cores, and the system's directory for temporary files.
    fn default() -> Self {
        Self {
            threads: thread::available_parallelism().unwrap_or(NonZeroUsize::MIN),
            scratch: ScratchSpace::Temporary(env::temp_dir()),
            memory_bytes: MEMORY_BYTES,
            progress: &|_| ControlFlow::Continue(()),
        }
    }
}

impl Options<'_> {
    pub(crate) fn tell(&self, progress: Progress) -> Result<(), VerifyError> {
        if (self.progress)(progress).is_break() { Err(VerifyError::Interrupted) } else { Ok(()) }
    }
}

/// A directory for what a check recomputes. It is created when it is needed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ScratchSpace {
    /// Nothing stays in it.
    Temporary(PathBuf),
    /// The check goes on from where an earlier one with this directory ended, and trusts what that
    /// one checked.
    Checkpoint(PathBuf),
}

impl ScratchSpace {
    /// Makes a directory inside, which only its owner may read. A temporary one goes with its
    /// guard.
    pub(super) fn directory(&self, name: &str) -> Result<(PathBuf, Option<TempDir>), VerifyError> {
        let (Self::Temporary(within) | Self::Checkpoint(within)) = self;
        let failed = |error| VerifyError::scratch(within, error);
        let create =
            |path: &PathBuf| DirBuilder::new().recursive(true).mode(DIRECTORY_MODE).create(path);
        create(within).map_err(failed)?;
        let is_temporary = matches!(self, Self::Temporary(_));
        let guard = is_temporary
            .then(|| TempDir::with_prefix_in("minidlt-", within))
            .transpose()
            .map_err(failed)?;
        let path = guard.as_ref().map_or(&**within, TempDir::path).join(name);
        create(&path).map_err(failed)?;
        Ok((path, guard))
    }
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Progress {
    /// An earlier run has checked the blocks up to this one.
    Resumed(Height),
    /// `share` is the part of the stage's work that is done, from 0 to 1. Blocks differ in size, so
    /// it tells the time that is left better than `done` and `total` do.
    At { stage: Stage, done: u64, total: u64, share: f64 },
}

impl Progress {
    /// For things that all take the same time.
    pub(crate) fn of(stage: Stage, done: u64, total: u64) -> Self {
        let total = total.max(done);
        Self::At { stage, done, total, share: done as f64 / total.max(1) as f64 }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    /// The files of a ledger are copied, in bytes.
    Copy,
    Blocks,
    /// The rows of this table are compared.
    Table(&'static str),
    /// A table has a wrong row. The blocks are checked once more, to find it.
    Search,
}

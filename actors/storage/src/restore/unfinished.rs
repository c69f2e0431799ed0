//! The ledger while it is made, and what a later run needs to go on with it.
//!
//! | in `.ledger.unfinished/` | holds |
//! |---|---|
//! | `ledger/` | a copy that is being verified, or the blocks that were verified so far |
//! | `verified-state/` | for a copy, the checkpoint of its check |
//! | `source` | what `ledger/` is made from. A run with another source begins anew, as does one that finds no such file |

use std::{
    fs::{self, DirBuilder, File},
    io,
    os::unix::fs::DirBuilderExt,
    path::{Path, PathBuf},
};

use minidlt_protocol::{genesis::Genesis, types::Identity};

use super::{DIRECTORY_MODE, LEDGER, RestoreError, failed, put};
use crate::{
    atomic_file,
    ledger::{
        copy_as, describe_copy, renew_filters,
        verify::{
            Blocks, Options, ScratchSpace, Summary, VerifyError, rebuild, verify_directory_with,
        },
    },
};

const DIRECTORY: &str = ".ledger.unfinished";
const SOURCE: &str = "source";
const FILE_MODE: u32 = 0o600;

/// It is removed when this is dropped, unless it is worth going on with.
pub struct PartialLedger {
    directory: PathBuf,
    stays: bool,
}

impl PartialLedger {
    /// A verified copy of the ledger in `from`.
    pub fn copy(
        data_dir: &Path,
        genesis: &Genesis,
        node: &Identity,
        from: &Path,
        options: &Options<'_>,
    ) -> Result<(Self, Summary), RestoreError> {
        let source = format!("a copy for {node} of\n{}", describe_copy(from)?);
        let options =
            Options { scratch: ScratchSpace::Checkpoint(data_dir.join(DIRECTORY)), ..*options };
        let copy = |ledger: &Path| Ok(copy_as(from, ledger, node, &options)?);
        let (this, summary) = Self::make(data_dir, &source, copy, |ledger| {
            verify_directory_with(ledger, genesis, &options)
        })?;
        renew_filters(&this.directory.join(LEDGER))?;
        Ok((this, summary))
    }

    /// A ledger of these blocks, which are verified.
    pub fn of_blocks(
        data_dir: &Path,
        genesis: &Genesis,
        node: &Identity,
        blocks: &impl Blocks,
        options: &Options<'_>,
    ) -> Result<(Self, Summary), RestoreError> {
        Self::make(data_dir, "blocks", create, |ledger| {
            rebuild(ledger, node, blocks, genesis, options)
        })
    }

    fn make(
        data_dir: &Path,
        source: &str,
        begin: impl FnOnce(&Path) -> Result<(), RestoreError>,
        verify: impl Fn(&Path) -> Result<Summary, VerifyError>,
    ) -> Result<(Self, Summary), RestoreError> {
        let mut this = Self { directory: data_dir.join(DIRECTORY), stays: false };
        let directory = &this.directory;
        let ledger = this.directory.join(LEDGER);
        let is_begun = ledger.is_dir()
            && fs::read(directory.join(SOURCE)).is_ok_and(|it| it == source.as_bytes());
        let verified = match is_begun.then(|| verify(&ledger)) {
            None | Some(Err(VerifyError::Checkpoint { .. })) => {
                this.remove().map_err(failed(directory))?;
                create(directory)?;
                begin(&ledger)?;
                atomic_file::write(directory, SOURCE, FILE_MODE, source.as_bytes())
                    .map_err(failed(directory))?;
                verify(&ledger)
            }
            Some(verified) => verified,
        };
        match verified {
            Ok(summary) => Ok((this, summary)),
            Err(error @ (VerifyError::Open(_) | VerifyError::Bad(_))) => {
                Err(RestoreError::Bad(error))
            }
            Err(error) => {
                this.stays = true;
                Err(RestoreError::Unfinished { error, path: this.directory.clone() })
            }
        }
    }

    /// Gives the ledger its name.
    pub fn put(self, to: &Path) -> Result<(), RestoreError> {
        put(&self.directory.join(LEDGER), to)
    }

    /// The path of the ledger, for a change after which no later run can go on with it.
    pub fn for_change(&self) -> Result<PathBuf, RestoreError> {
        self.forget_source().map_err(failed(&self.directory))?;
        Ok(self.directory.join(LEDGER))
    }

    fn forget_source(&self) -> io::Result<()> {
        let source = self.directory.join(SOURCE);
        if source.exists() {
            fs::remove_file(source).and_then(|()| File::open(&self.directory)?.sync_all())
        } else {
            Ok(())
        }
    }

    /// The source goes first, so that nobody goes on with a part of the rest.
    fn remove(&self) -> io::Result<()> {
        self.forget_source()?;
        if self.directory.exists() { fs::remove_dir_all(&self.directory) } else { Ok(()) }
    }
}

impl Drop for PartialLedger {
    fn drop(&mut self) {
        if !self.stays {
            // If this fails, the next run removes it.
            let _ = self.remove();
        }
    }
}

fn create(directory: &Path) -> Result<(), RestoreError> {
    DirBuilder::new().mode(DIRECTORY_MODE).create(directory).map_err(failed(directory))
}

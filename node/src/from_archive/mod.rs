//! An archive as the source of `verify` and `restore`.

pub mod documents;
pub mod private;

use std::path::{Path, PathBuf};

use minidlt_actors::{
    restore::{Restoration, RestoreError, restore_blocks},
    store::verify::{
        Blocks, FirstBad, Options, ScratchSpace, SourceError, Summary, VerifyError, verify_blocks,
    },
};
use minidlt_client::archive::Archive;
use minidlt_config::Settings;
use minidlt_protocol::{
    block::CertifiedBlock, genesis::Genesis, state::ExecutionResult, types::Height,
};
use thiserror::Error;

use crate::{check, failure::Failure};

pub struct Source(pub Archive);

#[derive(Debug, Error)]
#[error("{}: {bad}; restore an intact copy of this file", file.display())]
struct BadFile {
    file: PathBuf,
    bad: FirstBad,
}

impl Blocks for Source {
    fn last(&self) -> Height {
        self.0.height()
    }

    fn from(
        &self,
        height: Height,
    ) -> impl Iterator<Item = Result<(CertifiedBlock, Vec<ExecutionResult>), SourceError>> {
        self.0.blocks(height).map(|entry| Ok(entry?))
    }
}

impl Source {
    pub fn open(directory: &Path) -> Result<Self, Failure> {
        Ok(Self(Archive::open(directory)?))
    }

    /// `failure` sorts the errors that are about no file of the archive.
    pub fn verify(
        &self,
        genesis: &Genesis,
        scratch: ScratchSpace,
        failure: fn(VerifyError) -> Failure,
    ) -> Result<Summary, Failure> {
        self.0.check_network(genesis)?;
        check::run(
            scratch,
            |options| verify_blocks(self, genesis, options),
            |error| match error {
                VerifyError::Bad(bad) => self.blame(bad),
                error => failure(error),
            },
        )
    }

    pub fn restore(
        &self,
        settings: &Settings,
        failure: fn(RestoreError) -> Failure,
    ) -> Result<Restoration, Failure> {
        let Settings { data_dir, genesis, identity, .. } = settings;
        self.0.check_network(genesis)?;
        let restore =
            |options: &Options<'_>| restore_blocks(data_dir, genesis, identity, self, options);
        check::run(Options::default().scratch, restore, |error| match error {
            RestoreError::Bad(VerifyError::Bad(bad)) => self.blame(bad),
            error => failure(error),
        })
    }

    fn blame(&self, bad: FirstBad) -> Failure {
        Failure::failed(BadFile { file: self.0.file_of(bad.height), bad })
    }
}

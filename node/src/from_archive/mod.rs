//! An archive as the source of `verify` and `restore`.

pub mod documents;
pub mod private;

use std::path::{Path, PathBuf};

use minidlt_actors::{
    custody::{Refill, VaultSettings},
    restore::{Restoration, RestoreError, restore_blocks},
    store::{
        reader::Reader,
        verify::{
            Blocks, FirstBad, Options, ScratchSpace, SourceError, Summary, VerifyError,
            verify_blocks,
        },
    },
};
use minidlt_client::{Progress as _, archive::Archive, counted};
use minidlt_config::Settings;
use minidlt_protocol::{
    block::CertifiedBlock,
    crypto::PublicKey,
    genesis::Genesis,
    state::ExecutionResult,
    types::{Height, Identity},
};
use thiserror::Error;

use crate::{check, failure::Failure, progress::Meter, say};

pub struct Source(pub Archive);

/// Where an archive is restored to: a node, or a temporary directory.
pub struct Destination {
    pub node: Identity,
    pub genesis: Genesis,
    pub vault: VaultSettings,
    /// The node's signing key, which the restored ledger may not know yet.
    pub node_key: Option<PublicKey>,
}

impl Destination {
    pub fn of(node: &Settings) -> Self {
        Self {
            node: node.identity.clone(),
            genesis: node.genesis.clone(),
            vault: VaultSettings::of(node),
            node_key: Some(node.key.public_key()),
        }
    }

    /// Opens its private store, and finds out what that lacks.
    pub fn open_store(&self, ledger: &Reader) -> Result<Refill, Failure> {
        let head = ledger.head().height;
        let mut meter = Meter::new("blocks");
        let refill = Refill::open(&self.vault, ledger.clone(), |height| {
            meter.update(height.get(), head.get(), "searched for private records and documents");
        });
        let refill = refill.map_err(Failure::failed)?;
        meter.finish();

        scrub(&refill)?;
        Ok(refill)
    }
}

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
        destination: &Destination,
        failure: fn(RestoreError) -> Failure,
    ) -> Result<Restoration, Failure> {
        let Destination { node, genesis, vault, .. } = destination;
        self.0.check_network(genesis)?;
        let restore =
            |options: &Options<'_>| restore_blocks(&vault.data_dir, genesis, node, self, options);
        check::run(Options::default().scratch, restore, |error| match error {
            RestoreError::Bad(VerifyError::Bad(bad)) => self.blame(bad),
            error => failure(error),
        })
    }

    fn blame(&self, bad: FirstBad) -> Failure {
        Failure::failed(BadFile { file: self.0.file_of(bad.height), bad })
    }
}

/// What a node's store has in a damaged form can then be restored.
fn scrub(refill: &Refill) -> Result<(), Failure> {
    let mut meter = Meter::new("percent of the private store");
    let damaged = refill.scrub(|percent| meter.update(percent, 100, "read back"));
    meter.finish();
    match damaged.map_err(Failure::failed)? {
        0 => {}
        damaged => say::note(format_args!("the node had {}", counted(damaged, "damaged item"))),
    }
    Ok(())
}

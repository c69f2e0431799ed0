//! Why an archive cannot be read or kept up.

use std::{
    io,
    path::{Path, PathBuf},
};

use minidlt_client_base::{ClientError, follower::FollowError};
use minidlt_config::ConfigError;
use minidlt_protocol::types::{Hash, Height};
use thiserror::Error;

#[derive(Debug, Error)]
pub enum ArchiveError {
    #[error("{}: {reason}", path.display())]
    Io { path: PathBuf, reason: io::Error },
    #[error("{}: {what}; restore an intact copy of this file", path.display())]
    Damaged { path: PathBuf, what: String },
    #[error(
        "{}: the file with blocks {first} to {last} is missing; restore a copy of it",
        directory.display()
    )]
    Missing { directory: PathBuf, first: Height, last: Height },
    #[error("{} and {} overlap, so one belongs to another chain; remove the one that other \
             archives lack", .0.display(), .1.display())]
    Overlap(PathBuf, PathBuf),
    #[error(
        "{}: block {height} is not certified in the archive's network. If the network was \
         recovered before that block, restore {}; otherwise restore an intact copy of this file",
        path.display(), genesis.display()
    )]
    OtherId { path: PathBuf, height: Height, genesis: PathBuf },
    #[error(
        "{}: it is missing; restore a copy, or run minidlt archive to fetch it again",
        .0.display()
    )]
    MissingPrivate(PathBuf),
    #[error(
        "{}: this document is missing; restore a copy, or run minidlt archive to fetch it again",
        .0.display()
    )]
    MissingDocument(PathBuf),
    #[error(
        "the nodes lack document {name:?} of transaction {transaction}; try others with --node or, \
         if it is permanently lost, run this once with --skip-missing"
    )]
    NoDocument { name: String, transaction: Hash },
    #[error(
        "the blocks are saved, but not your private records, which begin in block {height}; \
         {remedy}, or leave them out with --public-only"
    )]
    PrivateLeftOut { height: Height, remedy: &'static str },
    #[error(
        "the rest is saved, but the nodes refuse {0}; archive as a user who may read private \
         records, to the certificate in the nodes' private.archive_to, or leave all private \
         records out with --public-only"
    )]
    PrivateRefused(String),
    #[error("{}: it certifies blocks that are not on the chain, perhaps discarded by a recovery; \
             remove it", .0.display())]
    OtherCertificates(PathBuf),
    #[error(
        "{}: it has version {version} of the format; use a later release of minidlt",
        path.display()
    )]
    Version { path: PathBuf, version: u32 },
    #[error("{} is not an archive, and not empty; use another directory", .0.display())]
    Occupied(PathBuf),
    #[error(
        "{} belongs to network {network}, which this genesis does not continue; use the archive's \
         newest genesis file, or another directory",
        directory.display()
    )]
    OtherNetwork { directory: PathBuf, network: Hash },
    #[error(transparent)]
    Genesis(#[from] ConfigError),
    #[error(transparent)]
    Follow(#[from] FollowError),
}

impl ArchiveError {
    pub(super) fn io(path: &Path) -> impl Fn(io::Error) -> Self {
        move |reason| Self::Io { path: path.into(), reason }
    }

    pub(super) fn damaged(path: &Path, what: impl ToString) -> Self {
        Self::Damaged { path: path.into(), what: what.to_string() }
    }

    /// Whether later blocks can still be saved.
    pub fn may_pass(&self) -> bool {
        matches!(self, Self::Follow(error) if error.may_pass())
            || matches!(
                self,
                Self::NoDocument { .. } | Self::PrivateLeftOut { .. } | Self::PrivateRefused(_)
            )
    }
}

impl From<ClientError> for ArchiveError {
    fn from(error: ClientError) -> Self {
        Self::Follow(error.into())
    }
}

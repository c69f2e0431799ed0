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
    #[error("{}: {what}; put back a sound copy of this file", path.display())]
    Damaged { path: PathBuf, what: String },
    #[error("{}: the file with blocks {first} to {last} is missing; put back a copy of it", directory.display())]
    Missing { directory: PathBuf, first: Height, last: Height },
    #[error("{} and {} overlap, so one is of another chain; remove the one that other archives lack", .0.display(), .1.display())]
    Overlap(PathBuf, PathBuf),
    #[error(
        "{}: block {height} is not certified in the archive's network. If that was recovered before it, put back {}; \
         otherwise a sound copy of this file",
        path.display(), genesis.display()
    )]
    OtherId { path: PathBuf, height: Height, genesis: PathBuf },
    #[error("{}: it is missing; put back a copy, or have minidlt archive --private fetch it again", .0.display())]
    MissingPrivate(PathBuf),
    #[error("{}: this document is missing; put back a copy, or have minidlt archive fetch it again", .0.display())]
    MissingDocument(PathBuf),
    #[error(
        "the nodes lack document {name:?} of transaction {transaction}; name others with --node or, if it is lost for good, \
         run this once with --skip-missing"
    )]
    NoDocument { name: String, transaction: Hash },
    #[error("{}: it certifies other blocks than the chain has, perhaps some that a recovery left out; remove it", .0.display())]
    OtherCertificates(PathBuf),
    #[error("{}: it has version {version} of the format; use a later release of minidlt", path.display())]
    Version { path: PathBuf, version: u32 },
    #[error("{} is no archive, and not empty; give another directory", .0.display())]
    Occupied(PathBuf),
    #[error(
        "{} is of network {network}, which this genesis does not carry on; use the archive's newest genesis file, or \
         another directory",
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

    /// Whether it is a matter of the nodes, which may be over soon.
    pub fn may_pass(&self) -> bool {
        matches!(self, Self::Follow(error) if error.may_pass()) || matches!(self, Self::NoDocument { .. })
    }
}

impl From<ClientError> for ArchiveError {
    fn from(error: ClientError) -> Self {
        Self::Follow(error.into())
    }
}

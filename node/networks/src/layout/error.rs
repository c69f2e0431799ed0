//! Why a network was not laid out.

use std::{io, path::PathBuf};

use minidlt_config::{ConfigError, authority::BadCa};
use minidlt_protocol::{
    crypto::NotSigned,
    genesis::GenesisError,
    limits::CLOCK_WINDOW_MILLIS,
    types::{Identity, InvalidName, Name, RulesVersion},
};
use thiserror::Error;

use crate::interrupt::Signal;

#[derive(Debug, Error)]
pub enum LayoutError {
    #[error(transparent)]
    NotSigned(#[from] NotSigned),
    #[error(
        "{} already exists and is not empty; choose another directory or remove it",
        .0.display()
    )]
    Exists(PathBuf),
    #[error(
        "{} does not end in a directory name; use a subdirectory, such as {}",
        .0.display(), .0.join("network").display()
    )]
    NoName(PathBuf),
    #[error(
        "{} is a link or a mount point, which cannot be replaced; use a subdirectory, such as {}",
        .0.display(), .0.join("network").display()
    )]
    NotReplaceable(PathBuf),
    #[error(
        "{} is left from an init that was killed, and holds private keys; remove it",
        .0.display()
    )]
    Leftover(PathBuf),
    #[error("interrupted by {0}: nothing was created, and partial files were removed")]
    Stopped(Signal),
    #[error("{} cannot be written: {error}", path.display())]
    Io { path: PathBuf, error: io::Error },
    #[error("OpenSSL failed: {0}")]
    Openssl(#[from] openssl::error::ErrorStack),
    #[error("cannot be written as YAML: {0}")]
    Yaml(#[from] yaml_serde::Error),
    #[error("invalid network: {0}")]
    Genesis(#[from] GenesisError),
    #[error("invalid network: {0}")]
    Ca(#[from] BadCa),
    #[error("{} already exists and was created from other files; if no node has started with it, \
             remove genesis.yaml and ca.crt, and run this again", .0.display())]
    OtherBeginning(PathBuf),
    #[error(
        "the network file has `rules: {0}`, but a ledger before version 6 of the rules takes no \
         records; remove that line to begin with the newest"
    )]
    OldRules(RulesVersion),
    #[error(
        "the file of {0} and the network file disagree on whether it is hosted; create its files \
         again from this network file"
    )]
    OtherHosting(Name),
    #[error("{0} is not an organisation in the network file")]
    NoOrganisation(Name),
    #[error("one file per organisation is needed, and that of {0} is missing or given twice")]
    Founder(Name),
    #[error(
        "{0} is in the network file, but its key is not in its organisation's file; was that \
         created from the same network file?"
    )]
    NoKey(Identity),
    #[error(
        "the timestamp in the file of {0} differs from this clock by more than {seconds} s; \
         correct whichever clock is wrong",
        seconds = CLOCK_WINDOW_MILLIS / 1000
    )]
    Ahead(Name),
    #[error(transparent)]
    Name(#[from] InvalidName),
    #[error(transparent)]
    Config(#[from] ConfigError),
}

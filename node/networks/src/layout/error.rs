//! Why a network was not laid out.

use std::{io, path::PathBuf};

use minidlt_config::{ConfigError, authority::BadCa};
use minidlt_protocol::{
    crypto::KeyKind,
    genesis::GenesisError,
    limits::CLOCK_WINDOW_MILLIS,
    types::{Identity, InvalidName, Name, RulesVersion},
};
use thiserror::Error;

use crate::interrupt::Signal;

#[derive(Debug, Error)]
pub enum LayoutError {
    #[error("{} is there already and not empty; choose another directory or remove it", .0.display())]
    Exists(PathBuf),
    #[error(
        "{} names no directory of its own; give a name below it, such as {}",
        .0.display(), .0.join("network").display()
    )]
    NoName(PathBuf),
    #[error(
        "{} is a link or a mount point, which cannot be replaced; give a name below it, such as {}",
        .0.display(), .0.join("network").display()
    )]
    NotReplaceable(PathBuf),
    #[error("{} is left from an init that was killed, and holds private keys; remove it", .0.display())]
    Leftover(PathBuf),
    #[error("interrupted by {0}: nothing was laid out, and what was written is removed")]
    Stopped(Signal),
    #[error("{} cannot be written: {error}", path.display())]
    Io { path: PathBuf, error: io::Error },
    #[error("OpenSSL failed: {0}")]
    Openssl(#[from] openssl::error::ErrorStack),
    #[error("cannot be written as YAML: {0}")]
    Yaml(#[from] yaml_serde::Error),
    #[error("this network cannot be: {0}")]
    Genesis(#[from] GenesisError),
    #[error("this network cannot be: {0}")]
    Ca(#[from] BadCa),
    #[error("{} is there already and came of other files; where no node has begun by it, remove genesis.yaml and ca.crt, and run this again", .0.display())]
    OtherBeginning(PathBuf),
    #[error(
        "version {rules} of the rules does not know keys of {kind}; give --rules {} or later, or make keys of another kind",
        kind.since()
    )]
    OldRules { rules: RulesVersion, kind: KeyKind },
    #[error("{0} is no organisation of the network file")]
    NoOrganisation(Name),
    #[error("one file an organisation is needed, and that of {0} is missing or given twice")]
    Founder(Name),
    #[error("{0} is in the network file, and its key is not in its organisation's; was it made from the same file?")]
    NoKey(Identity),
    #[error(
        "the file of {0} was made more than {seconds} s from now; set the clock that is wrong, there or here",
        seconds = CLOCK_WINDOW_MILLIS / 1000
    )]
    Ahead(Name),
    #[error(transparent)]
    Name(#[from] InvalidName),
    #[error(transparent)]
    Config(#[from] ConfigError),
}

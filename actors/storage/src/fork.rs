//! The proof of a fork: both certified headers, in a file beside the ledger. Because of this file,
//! the node does not vote after a restart either. Anybody can check with it which validators signed
//! both headers.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use minidlt_protocol::{
    receipt::CertifiedHeader,
    types::{Hash, Identity, Timestamp},
};
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::atomic_file;

/// The name of the file in the node's data directory.
pub const FORK_FILE: &str = "fork.json";
/// Limit: the largest `fork.json`: two headers, with the signatures of a quorum of the largest
/// possible validator set. With a larger one, the node does not start.
const MAX_BYTES: u64 = 1 << 20;
/// The file contains nothing secret.
const MODE: u32 = 0o666;

/// Two blocks of the same height, each certified by a quorum. So more than a third of the
/// validators signed both.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Fork {
    /// The header on this node's chain.
    pub ours: CertifiedHeader,
    pub theirs: CertifiedHeader,
    /// The node that sent the other header.
    pub shown_by: Identity,
    pub seen: Timestamp,
}

impl Fork {
    /// Whether the fork is of this network. The hash of a header depends on the network.
    pub fn is_of(&self, network: &Hash) -> bool {
        self.ours.header.hash(network) == self.ours.hash
    }

    /// The validators that signed both headers.
    pub fn equivocators(&self) -> Vec<Identity> {
        let signed = |header: &CertifiedHeader, voter: &Identity| {
            header.certificate.signatures.iter().any(|signature| signature.voter == *voter)
        };
        let ours = self.ours.certificate.signatures.iter().map(|signature| &signature.voter);
        ours.filter(|voter| signed(&self.theirs, voter)).cloned().collect()
    }
}

/// The file cannot be read. A node that does not know whether it saw a fork must not start.
#[derive(Debug, Error)]
#[error(
    "{path}: {reason}: the node keeps here the proof of a fork, and does not start without being \
     able to read it"
)]
pub struct ForkError {
    path: PathBuf,
    reason: String,
}

/// Reads the fork of this network that an earlier run of this node stored, if any. That of a former
/// network does not matter any more.
pub fn load_of(data_dir: &Path, network: &Hash) -> Result<Option<Fork>, ForkError> {
    let found = load(data_dir)?;
    if found.as_ref().is_some_and(|fork| !fork.is_of(network)) {
        log::warn!(
            path:% = data_dir.join(FORK_FILE).display();
            "{}: a fork of another network, which is ignored", data_dir.join(FORK_FILE).display()
        );
    }
    Ok(found.filter(|fork| fork.is_of(network)))
}

/// Reads the fork that an earlier run of this node stored, if any.
pub fn load(data_dir: &Path) -> Result<Option<Fork>, ForkError> {
    let path = data_dir.join(FORK_FILE);
    let failed = |reason: String| ForkError { path: path.clone(), reason };
    match fs::metadata(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(failed(error.to_string())),
        Ok(found) if found.len() > MAX_BYTES => {
            return Err(failed(format!("more than {MAX_BYTES} bytes")));
        }
        Ok(_) => {}
    }
    let bytes = fs::read(&path).map_err(|error| failed(error.to_string()))?;
    serde_json::from_slice(&bytes).map(Some).map_err(|error| failed(error.to_string()))
}

/// Stores the proof atomically. It is on disk when this returns.
pub fn store(data_dir: &Path, fork: &Fork) -> io::Result<()> {
    let mut text = serde_json::to_vec_pretty(fork)?;
    text.push(b'\n');
    atomic_file::write(data_dir, FORK_FILE, MODE, &text)
}

//! Why a store fails. A refusal is none of these: it is an answer.

use std::path::PathBuf;

use minidlt_protocol::state::StateError;
use thiserror::Error;

/// The ledger could not be read, or contains something that was never written.
#[derive(Debug, Clone, Error)]
#[error("the ledger cannot be read: {0}")]
pub struct ReadError(pub String);

/// The contents of private records cannot be read or written.
#[derive(Debug, Error)]
#[error("{}: {reason}", path.display())]
pub struct VaultError {
    pub path: PathBuf,
    pub reason: String,
}

#[derive(Debug, Error)]
pub enum StoreError {
    #[error(transparent)]
    Ledger(#[from] ReadError),
    #[error("the contents of private records: {0}")]
    Vault(#[from] VaultError),
}

impl From<StateError> for ReadError {
    fn from(error: StateError) -> Self {
        Self(error.to_string())
    }
}

impl From<StateError> for StoreError {
    fn from(error: StateError) -> Self {
        Self::Ledger(error.into())
    }
}

/// The rules know only one kind of failure.
impl From<VaultError> for StateError {
    fn from(error: VaultError) -> Self {
        Self(error.to_string())
    }
}

//! Why a node cannot keep its books, and must stop.

use std::io;

use minidlt_protocol::state::StateError;
use thiserror::Error;

use crate::stores::{ReadError, VaultError};

#[derive(Debug, Error)]
pub enum BookError {
    #[error(transparent)]
    State(#[from] StateError),
    #[error(transparent)]
    Ledger(#[from] ReadError),
    #[error(transparent)]
    Vault(#[from] VaultError),
    #[error("private books cannot be written: {0}")]
    Write(#[from] io::Error),
}

//! Why a service could not do its work. A refusal is none of these: it is an answer.

use actix::MailboxError;
use minidlt_logic::stores::{ReadError, StoreError, VaultError};
use thiserror::Error;

#[derive(Debug, Error)]
pub enum ServiceError {
    #[error(transparent)]
    Ledger(#[from] ReadError),
    #[error(transparent)]
    Vault(#[from] VaultError),
    #[error("the mempool does not answer: {0}")]
    Mempool(MailboxError),
    #[error("the mempool answered for fewer transactions than it was given")]
    TooFewAnswers,
    #[error("endorsements are not collected: {0}")]
    Endorsement(MailboxError),
    #[error("the node is stopping")]
    Stopping,
    #[error(
        "the node had an internal error, and could not finish this request; tell the node's \
         operator"
    )]
    Panic,
}

impl From<StoreError> for ServiceError {
    fn from(error: StoreError) -> Self {
        match error {
            StoreError::Ledger(error) => error.into(),
            StoreError::Vault(error) => error.into(),
        }
    }
}

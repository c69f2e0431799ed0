//! How a transaction gets into the mempool, and what a block does to those that wait there.
//!
//! ```text
//! Checks ─▶ Pool ─┬─ admitted, or refused
//!                 └─ lacks endorsements ─▶ intake ─▶ peers: Checks ─▶ countersign ─▶ recheck ─▶ Pool
//! ```

mod blocks;
mod checks;
mod endorsements;
mod pool;

use minidlt_protocol::{state::StateError, transaction::Refusal};

pub use self::{
    blocks::{Eviction, Removals},
    checks::{Budget, Checks, Source},
    endorsements::{countersign, recheck, refusal_answer},
    pool::{Admission, Charge, Pool, recognise_resubmission},
};
use crate::stores::ReadError;

/// Why a transaction does not pass.
#[derive(Debug)]
pub enum CheckError {
    Refused(Refusal),
    Ledger(ReadError),
}

impl From<Refusal> for CheckError {
    fn from(refusal: Refusal) -> Self {
        Self::Refused(refusal)
    }
}

impl From<StateError> for CheckError {
    fn from(error: StateError) -> Self {
        Self::Ledger(error.into())
    }
}

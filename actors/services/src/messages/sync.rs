//! Messages to Sync, which knows whether this node takes part in consensus.

use actix::Message;
use minidlt_protocol::types::Height;
use minidlt_storage::fork::Fork;
pub use minidlt_wire::{VotingState, VotingStatus};

/// How far this node's ledger is, compared with those of the others.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Progress {
    /// Too few validators have shown since its start that it has their last blocks.
    Unknown,
    /// It lacks more than the few blocks that a node may lack for a moment.
    Behind {
        height: Height,
        others: Height,
    },
    CaughtUp,
}

#[derive(Debug, Clone)]
pub struct SyncStatus {
    pub voting: VotingStatus,
    pub progress: Progress,
    pub fork: Option<Fork>,
}

#[derive(Debug, Clone, Copy, Message)]
#[rtype(result = "SyncStatus")]
pub struct GetSyncStatus;

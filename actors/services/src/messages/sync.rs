//! Messages to Sync, which knows whether this node takes part in consensus.

use actix::Message;
use minidlt_protocol::types::Height;
use minidlt_storage::fork::Fork;
use serde::{Serialize, Serializer};

/// Whether this node proposes and votes, and if not, why.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct VotingStatus {
    pub state: VotingState,
    /// The height from which on it votes, if that is known.
    pub from: Option<Height>,
    /// The reason in words. `None` while it votes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum VotingState {
    Voting,
    /// It is not a validator.
    Following,
    /// Too few other validators have shown a block of this node's chain yet.
    Waiting,
    /// Its vote log was lost.
    Abstaining,
    /// It has seen a fork.
    Halted,
}

impl VotingState {
    pub fn name(self) -> &'static str {
        match self {
            Self::Voting => "voting",
            Self::Following => "following",
            Self::Waiting => "waiting",
            Self::Abstaining => "abstaining",
            Self::Halted => "halted",
        }
    }
}

/// As the API shows it.
impl Serialize for VotingState {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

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

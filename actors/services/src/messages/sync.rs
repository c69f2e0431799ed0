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

/// What a node needs in order to be current.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Requirement {
    /// It is current as soon as it has this block.
    Block(Height),
    /// The validators that it does not hear could decide blocks among themselves.
    Witnesses { heard: usize, needed: usize },
}

/// What Sync knows about the end of the chain.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Currency {
    pub requirement: Requirement,
    /// The last height on which validators have voted without this node. If it is above the head,
    /// they may have committed a block that they have not announced yet.
    pub voted_on: Height,
}

impl Currency {
    /// That of a node that has just started.
    pub const UNKNOWN: Self = Self {
        requirement: Requirement::Witnesses { heard: 0, needed: 1 },
        voted_on: Height::GENESIS,
    };
}

/// Asks the validators for their last blocks now. The answer is the highest proven block.
#[derive(Debug, Clone, Copy, Message)]
#[rtype(result = "Height")]
pub struct PollValidators;

#[derive(Debug, Clone)]
pub struct SyncStatus {
    pub voting: VotingStatus,
    pub progress: Progress,
    pub fork: Option<Fork>,
}

#[derive(Debug, Clone, Copy, Message)]
#[rtype(result = "SyncStatus")]
pub struct GetSyncStatus;

//! Messages to Sync, which knows whether this node takes part in consensus.

use std::time::{Duration, Instant};

use actix::Message;
use minidlt_protocol::types::Height;
use minidlt_storage::fork::Fork;
pub use minidlt_wire::{VotingState, VotingStatus};

/// Limit: how long after a validator's precommit reads ask whether its block was committed. A round
/// that takes longer has stalled.
const PRECOMMIT_TIME: Duration = Duration::from_secs(10);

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

/// A validator's last vote for a block. The block may be committed at any moment after it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Precommit {
    pub height: Height,
    pub seen: Instant,
}

/// What a node knows about the end of the chain. Sync publishes the requirement, and Consensus the
/// rest.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Currency {
    pub requirement: Requirement,
    /// The last block that this node has begun to commit, and that others may have finished.
    pub committing: Height,
    pub own_precommit: Option<Precommit>,
    pub others_precommit: Option<Precommit>,
}

impl Currency {
    /// That of a node that has just started.
    pub const UNKNOWN: Self = Self {
        requirement: Requirement::Witnesses { heard: 0, needed: 1 },
        committing: Height::GENESIS,
        own_precommit: None,
        others_precommit: None,
    };

    /// The block that the others may have committed without this node, and not announced yet.
    pub fn unannounced(&self) -> Option<Height> {
        let Precommit { height, seen } = self.others_precommit?;
        let own = self.own_precommit.map_or(Height::GENESIS, |own| own.height);
        (height > own.max(self.committing) && seen.elapsed() < PRECOMMIT_TIME).then_some(height)
    }
}

/// Asks the validators for their last blocks now. The answer is the highest proven block, unless too
/// few of them reply.
#[derive(Debug, Clone, Copy, Message)]
#[rtype(result = "Requirement")]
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

//! Messages to and from Consensus.

use actix::Message;
use minidlt_protocol::{
    block::CertifiedBlock,
    types::{Hash, Height, Identity, Round, Timestamp},
};

/// From the Mempool: there are transactions to commit.
#[derive(Debug, Clone, Copy, Message)]
#[rtype(result = "()")]
pub struct Work;

/// From Sync: a certified block that was fetched from a peer. The answer comes when the block is on
/// disk, or says why it was refused.
#[derive(Debug, Clone, Message)]
#[rtype(result = "Result<(), NotTaken>")]
pub struct FetchedBlock(pub CertifiedBlock);

/// Why a fetched block was not committed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NotTaken {
    pub reason: String,
    /// The block is certified, but follows another block than this node's head.
    pub forked: bool,
}

/// From Sync: this node may propose and vote from this height on.
#[derive(Debug, Clone, Copy, Message)]
#[rtype(result = "()")]
pub struct StartVoting(pub Height);

/// From Sync: a validator is connected again. `quorum_restored` is set if this makes a quorum
/// complete.
#[derive(Debug, Clone, Copy, Message)]
#[rtype(result = "()")]
pub struct Rebroadcast {
    pub quorum_restored: bool,
}

/// From Sync: two blocks are certified at one height, so this node must not vote any more.
#[derive(Debug, Clone, Copy, Message)]
#[rtype(result = "()")]
pub struct Halt;

/// From Consensus to Sync: a peer has committed this height, which this node may lack.
#[derive(Debug, Clone, Message)]
#[rtype(result = "()")]
pub struct Behind {
    pub peer: Identity,
    pub height: Height,
}

/// The state of the agreement on the next block.
#[derive(Debug, Clone)]
pub struct ConsensusStatus {
    /// Whether a height is under way. If not, nobody is waited for, and `accepted_by` and `missing`
    /// are empty.
    pub active: bool,
    /// The height under way, or the next one.
    pub height: Height,
    /// When the height under way began.
    pub began: Option<Timestamp>,
    pub round: Round,
    /// The block that was proposed last, if any.
    pub block: Option<Hash>,
    /// The validators that have accepted it (prevoted it), as far as this node knows.
    pub accepted_by: Vec<Identity>,
    /// The validators that have not accepted it.
    pub missing: Vec<Identity>,
    /// The validators that the round waits for, as far as this node knows: the proposer, until it
    /// proposes a block, and then those that do not vote.
    pub waits_for: Vec<Identity>,
}

#[derive(Debug, Clone, Copy, Message)]
#[rtype(result = "ConsensusStatus")]
pub struct GetConsensusStatus;

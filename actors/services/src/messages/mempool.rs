//! Messages to and from the Mempool.

use std::sync::Arc;

use actix::Message;
pub use minidlt_logic::admission::Admission;
use minidlt_protocol::{
    block::{CompactBlock, SharedTransaction},
    transaction::{Refusal, TransactionBytes},
    types::{Hash, Identity, Name, Timestamp},
};
pub use minidlt_wire::MempoolStatus;

use super::store::CommittedBlock;

/// Transactions that users submitted to this node's API. The API turns
/// `AlreadyPending` and `AlreadyCommitted` into the id again, so submitting twice is harmless.
#[derive(Debug, Clone, Message)]
#[rtype(result = "Vec<Result<Admission, Refusal>>")]
pub struct Submit {
    /// The member that the caller's certificate names, who is not always the author.
    pub caller: Identity,
    pub transactions: Vec<TransactionBytes>,
}

/// Submitted transactions for which endorsements were collected. The answer for each is its id, or
/// why it was refused.
#[derive(Debug, Clone, Message)]
#[rtype(result = "Vec<Result<Hash, Refusal>>")]
pub struct SubmitEndorsed(pub Vec<SharedTransaction>);

/// Asks for the transactions of a block that is created now. Each author gets a fair part of the
/// block.
#[derive(Debug, Clone, Copy, Message)]
#[rtype(result = "Vec<SharedTransaction>")]
pub struct SelectTransactions {
    /// The budget for public edits. Each author's first transaction may exceed it.
    pub edits: usize,
    pub created: Timestamp,
}

/// Asks for the transactions of a proposed block, in order. Missing ones are fetched from `from`,
/// and if that does not answer, from all nodes. If the same block is asked for again meanwhile,
/// only `from` changes. The answer is `None` if another block is asked for, or the height ends,
/// before all transactions are here.
#[derive(Debug, Clone, Message)]
#[rtype(result = "Option<Vec<SharedTransaction>>")]
pub struct ReassembleBlock {
    pub hash: Hash,
    pub block: CompactBlock,
    pub from: Identity,
}

/// The transactions of a proposed block. Until the height ends, other nodes can get them from the
/// Mempool, even if they leave the pool.
#[derive(Debug, Clone, Message)]
#[rtype(result = "()")]
pub struct PinTransactions(pub Vec<SharedTransaction>);

/// Asks for the transactions that wait for a keeper's decision, the oldest first, up to
/// [`MAX_LISTED_UNDECIDED`].
#[derive(Debug, Clone, Message)]
#[rtype(result = "Vec<SharedTransaction>")]
pub struct ListUndecided {
    /// Only those that this organisation holds.
    pub holder: Name,
}

pub const MAX_LISTED_UNDECIDED: usize = 4_096;

/// Asks whether a transaction is waiting, or was found lately to be impossible to commit.
#[derive(Debug, Clone, Copy, Message)]
#[rtype(result = "PoolStatus")]
pub struct FindPending(pub Hash);

#[derive(Debug, Clone)]
pub enum PoolStatus {
    Unknown,
    Pending(SharedTransaction),
    /// It was waiting until one of its signers lost the right to submit it, or got another key.
    Rejected(Refusal),
    /// It expired: a block that was created after `expires` was committed without it.
    Expired {
        expires: Timestamp,
        cause: Cause,
    },
}

/// What kept an expired transaction waiting, as this node saw it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Cause {
    /// Consensus waited for these validators at that time, and so did all transactions that were in
    /// no block yet.
    Missing(Arc<[Identity]>),
    /// By this node's clock it had not expired yet, but the time of the ledger is ahead of this
    /// clock. A block of this proposer moved the ledger's time there, if this node saw it.
    Clock { ahead_millis: u64, proposer: Option<Identity> },
    /// This keeper did not decide it.
    Keeper(Name),
    /// Consensus waited for nobody.
    NobodyMissing,
    /// Other nodes decided without this node, so it does not know what they waited for.
    NotSeen,
}

/// A time in which consensus waited for the same validators.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Stall {
    pub since: Timestamp,
    pub until: Timestamp,
    pub missing: Arc<[Identity]>,
}

/// From Consensus: a height has ended. Contains its block, and what this node saw of the agreement
/// on it.
#[derive(Debug, Clone, Message)]
#[rtype(result = "()")]
pub struct HeightEnded {
    pub committed: CommittedBlock,
    /// For whom the height waited, in order of time.
    pub stalls: Vec<Stall>,
    /// Whether other nodes decided the block, and this node fetched it.
    pub fetched: bool,
}

#[derive(Debug, Clone, Copy, Message)]
#[rtype(result = "MempoolStatus")]
pub struct GetMempoolStatus;

//! Messages to the Verifiers, the threads that check signatures. Their mailbox has no bound, so
//! each sender limits how much it sends at a time.

use actix::Message;
use bytes::Bytes;
use minidlt_config::tls::Validity;
use minidlt_protocol::{
    block::SharedTransaction,
    display_names::NameMessage,
    endorsement::EndorsementContent,
    message::{
        CheckedConsensus, LoginMessage, MessageError, PoolContent, PrivateMessage, SyncContent,
    },
    proposals::ProposalMessage,
    transaction::{Refusal, TransactionBytes},
    types::{Identity, Timestamp},
};

use crate::cpu_shares::Payer;

/// The content of a frame whose signature is valid. If it has none, the content is signed itself.
/// For consensus, that is verified, too; gossip is verified later.
#[derive(Debug, Clone)]
pub enum CheckedContent {
    /// The height is so far ahead that this node does not know its validators. It will fetch the
    /// blocks up to there.
    Ahead,
    /// Opening it has panicked.
    Panic,
    Pool(PoolContent),
    Endorsement(EndorsementContent),
    Consensus(CheckedConsensus),
    Sync(SyncContent),
    Private(PrivateMessage),
    Proposals(ProposalMessage),
    Text(String),
    Renewed(Validity),
    DisplayNames(NameMessage),
    Logins(LoginMessage),
}

/// Verifies a frame from the node at the other end of a connection.
#[derive(Debug, Clone, Message)]
#[rtype(result = "Result<CheckedContent, MessageError>")]
pub struct Open {
    pub frame: Bytes,
    pub connected: Identity,
}

/// Checks transactions completely: form, time, the author's rights, that they are not committed
/// yet, and signatures.
#[derive(Debug, Clone, Message)]
#[rtype(result = "Vec<Result<SharedTransaction, Refusal>>")]
pub struct VerifyTransactions {
    pub transactions: Vec<TransactionBytes>,
    /// The gateway through which the authors submitted them. `None` if this need not be checked, as
    /// for gossip and blocks.
    pub gateway: Option<Identity>,
    pub rules: Rules,
    /// `None` for a proposed block.
    pub payer: Option<Payer>,
    /// Whether to check them on a thread that nobody else waits for. Otherwise heavy ones with a
    /// payer get [`DEFERRED`].
    pub is_aside: bool,
}

/// The answer for a transaction that must be sent again, to be checked aside.
pub const DEFERRED: Refusal = Refusal::MempoolFull("a costly transaction has not been checked");

/// What is required of a transaction beyond its form and signatures.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rules {
    /// Its effect must be possible now, if everybody whose consent it needs had given it.
    Submitted,
    /// A proposal is judged by the rule of [`Self::Submitted`].
    Proposed,
    /// The rule of [`Self::Submitted`] applies. If another node asks, the transaction must also
    /// lack the endorsement of this node's organisation.
    Endorsing,
    /// Only the rules for blocks, at the time of a proposed block. All nodes must judge a block
    /// alike.
    InBlock(Timestamp),
}

//! Messages to the Endorsement actor, from this node's API.

use std::time::Duration;

use actix::Message;
use minidlt_protocol::{
    block::SharedTransaction,
    endorsement::PeerRefusal,
    transaction::Refusal,
    types::{Hash, Identity},
};

/// Collects the endorsements that each transaction needs from peers, and then submits it. The
/// answer for each is its id when the Mempool has taken it, or why it was not taken.
#[derive(Debug, Clone, Message)]
#[rtype(result = "Vec<Result<Hash, NotTaken>>")]
pub struct Collect {
    /// The member that the caller's certificate names, who is not always the author.
    pub caller: Identity,
    /// The Mempool has found that they lack nothing else.
    pub transactions: Vec<SharedTransaction>,
    /// The time limit for this, without the Mempool's part.
    pub within: Duration,
}

/// Why a transaction was not taken.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NotTaken {
    pub refusal: Refusal,
    /// The reasons of the nodes that were asked and did not endorse it. Empty if none were asked.
    pub said: Vec<PeerRefusal>,
}

impl From<Refusal> for NotTaken {
    fn from(refusal: Refusal) -> Self {
        Self { refusal, said: vec![] }
    }
}

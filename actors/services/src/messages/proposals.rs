//! Messages to the Proposals actor, from this node's API.

use actix::Message;
use minidlt_protocol::{
    block::SharedTransaction,
    proposals::NotKept,
    transaction::TransactionBytes,
    types::{Hash, Identity},
};

/// Has a transaction wait for endorsements, or adds endorsements to one that does. The answer is the transaction with all
/// that it has now. It is on disk then.
#[derive(Debug, Clone, Message)]
#[rtype(result = "Result<SharedTransaction, NotKept>")]
pub struct Propose {
    /// The member that the caller's certificate names, who is not always the author.
    pub caller: Identity,
    pub transaction: TransactionBytes,
}

/// Withdraws a proposal. The caller has the right to.
#[derive(Debug, Clone, Copy, Message)]
#[rtype(result = "Result<(), NotKept>")]
pub struct Withdraw(pub Hash);

//! Messages to the Signer, the only actor that has the node's private signing keys.

use std::collections::BTreeSet;

use actix::Message;
use bytes::Bytes;
use minidlt_protocol::{
    block::SharedTransaction,
    crypto::{NotSigned, PublicKey, Signature},
    display_names::{Naming, SignedNaming},
    evidence::Evidence,
    message::{Content, Recipient, UnsignedMessage},
    transaction::{Operation, SignedTransaction},
    types::{Hash, Height, Timestamp},
    vote::{Proposal, Vote},
};
use tokio::sync::watch;

use super::class::Class;

/// The public keys of all signing keys that the node has, for those who must know whether it can
/// sign.
pub type HeldKeys = watch::Receiver<BTreeSet<PublicKey>>;

/// Entries for the vote log. The Signer appends them before it does what the message asks for. They
/// travel with the next request of Consensus, and not alone, because each message may wake a
/// thread.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Entries {
    pub height: Height,
    /// In order. The Signer does not read them: they are encoded by Consensus.
    pub entries: Vec<Vec<u8>>,
}

/// Signs a vote. If another vote was signed for the same height, round and phase, the answer is
/// `None`, for ever. With the answer, the vote is in the log. It is on disk before any later
/// `Publish` is sent.
#[derive(Debug, Clone, Message)]
#[rtype(result = "Option<Signature>")]
pub struct SignVote {
    pub before: Entries,
    pub vote: Vote,
}

/// Signs a proposal, under the same rule.
#[derive(Debug, Clone, Message)]
#[rtype(result = "Option<Signature>")]
pub struct SignProposal {
    pub before: Entries,
    pub proposal: Proposal,
}

/// Signs a transaction of this node with this evidence. The Signer makes the body itself, so its
/// key signs no body that others have chosen.
#[derive(Debug, Clone, Message)]
#[rtype(result = "Result<SignedTransaction, NotSigned>")]
pub struct SignEvidence {
    pub evidence: Evidence,
    pub created: Timestamp,
    pub expires: Timestamp,
}

/// Signs a transaction of this node with a keeper's decision, or with the node's own promotion. The
/// Signer makes the body itself.
#[derive(Debug, Clone, Message)]
#[rtype(result = "Result<SignedTransaction, NotSigned>")]
pub struct SignOperation {
    pub operation: Operation,
    pub created: Timestamp,
    pub expires: Timestamp,
}

/// Endorses these transactions as this node: signs their ids, in the order given. The type ensures
/// that they were verified. The sender must check before that this node may endorse them. The
/// answer is empty if the token fails, or refuses one of them.
#[derive(Debug, Clone, Message)]
#[rtype(result = "Vec<Signature>")]
pub struct SignEndorsements(pub Vec<SharedTransaction>);

/// Signs a display name, for the network that had this id at block 0.
#[derive(Debug, Clone, Message)]
#[rtype(result = "Result<SignedNaming, NotSigned>")]
pub struct SignNaming {
    pub origin: Hash,
    pub naming: Naming,
}

/// Appends the entries to the vote log, then signs the messages and sends them. If the entries
/// belong to a finished height, nothing is sent.
#[derive(Debug, Clone, Message)]
#[rtype(result = "()")]
pub struct Publish {
    pub before: Entries,
    pub to_sign: Vec<SignMessage>,
}

/// Signs a message and sends it. A message of consensus is sent only when everything that was
/// appended or signed before is on disk. Other messages do not wait for that.
#[derive(Debug, Clone, Message)]
#[rtype(result = "()")]
pub struct SignMessage {
    pub recipient: Recipient,
    pub class: Class,
    pub content: Content,
}

/// Signs a message that is already encoded and hashed, and sends it. This is for large messages:
/// votes need not wait while they are encoded and hashed. Never use it for votes or proposals,
/// because it does not sync the log.
#[derive(Debug, Clone, Message)]
#[rtype(result = "()")]
pub struct SignPrepared {
    pub class: Class,
    pub draft: UnsignedMessage,
}

/// Signs a message and returns the frame, for the first messages on a new connection. Never use it
/// for votes or proposals, because it does not sync the log.
#[derive(Debug, Clone, Message)]
#[rtype(result = "Result<Bytes, NotSigned>")]
pub struct SignFrame {
    pub recipient: Recipient,
    pub content: Content,
}

/// Asks for the vote log as it was found at the start: its height and its entries.
#[derive(Debug, Clone, Copy, Message)]
#[rtype(result = "(Height, Vec<Vec<u8>>)")]
pub struct ReadLog;

/// Begins a new vote log for a node that has lost it. The node may sign from this height on. The
/// answer comes when this is on disk. If there is a log, this does nothing.
#[derive(Debug, Clone, Copy, Message)]
#[rtype(result = "()")]
pub struct VoteFrom(pub Height);

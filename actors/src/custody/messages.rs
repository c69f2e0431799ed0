//! What the replicator asks of the Custody actor, which has the connections.

use std::time::Duration;

use actix::{Message, Recipient};
use minidlt_logic::custody::Contents;
use minidlt_protocol::types::{Hash, Identity};
use minidlt_storage::vault::MissingAttachment;

pub struct Transport {
    pub contents: Recipient<AskForContents>,
    pub attachment: Recipient<AskForAttachment>,
    pub keep: Recipient<KeepContents>,
}

/// Answers with what the peer sends, unverified. `None` if it does not answer in time.
#[derive(Message)]
#[rtype(result = "Option<Contents>")]
pub struct AskForContents {
    pub peer: Identity,
    pub ids: Vec<Hash>,
    pub timeout: Duration,
}

/// Stores those that match the ledger. Answers whether all do.
#[derive(Message)]
#[rtype(result = "bool")]
pub struct KeepContents {
    pub peer: Identity,
    pub contents: Contents,
}

/// Fetches, verifies and stores an attachment of a committed record.
#[derive(Message)]
#[rtype(result = "FetchOutcome")]
pub struct AskForAttachment {
    pub peer: Identity,
    pub attachment: MissingAttachment,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FetchOutcome {
    Done,
    /// The peer says that it lacks the attachment, too.
    NotThere,
    /// This node has no room for it.
    NoRoom,
    /// The peer was too slow, or sent false bytes.
    Failed,
}

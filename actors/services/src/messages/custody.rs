//! Messages to the Custody actor, from other parts of this node.

use actix::Message;
use minidlt_protocol::{block::SharedTransaction, private::ContentId, types::Identity};

/// Fetches the attachments that are not here of a content that is. Answers when all have come, or
/// cannot be had now: whether this node has room for them.
#[derive(Debug, Clone, Message)]
#[rtype(result = "bool")]
pub struct FetchAttachments {
    pub id: ContentId,
    /// The node that has them.
    pub from: Identity,
}

/// Asks other holders for the contents of transactions that this node is to decide.
#[derive(Debug, Clone, Message)]
#[rtype(result = "()")]
pub struct FetchUndecided(pub Vec<SharedTransaction>);

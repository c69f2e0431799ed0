//! Messages to the Reporter.

use actix::Message;
use minidlt_protocol::evidence::Evidence;

/// From Consensus: the core found evidence that a validator equivocated.
#[derive(Debug, Clone, Message)]
#[rtype(result = "()")]
pub struct Report(pub Evidence);

//! Messages to the Proposals actor, from this node's API.

use std::sync::Arc;

use actix::Message;
use minidlt_protocol::proposals::{NotKept, Proposal};

use crate::{proposals::Proposer, submission::Submission};

/// Has a transaction wait for endorsements, or adds endorsements to one that does. The answer is
/// the proposal with all that it has now. It is on disk then.
#[derive(Message)]
#[rtype(result = "Result<Arc<Proposal>, NotKept>")]
pub struct Propose {
    pub by: Proposer,
    pub submission: Submission,
}

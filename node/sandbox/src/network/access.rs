//! Which node serves a user, and so what the user can read.

use minidlt_protocol::types::Name;

use super::Network;
use crate::{
    error::{Error, Result},
    node::Node,
};

/// The node that answers a request.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Gateway {
    /// The node of the user's organisation, or of its host.
    Own,
    /// The node of this other member. It shows the user nothing private.
    Foreign(Name),
}

impl Gateway {
    /// Refuses a request for something private, unless the node serves the user's organisation.
    pub fn require_own(&self) -> Result<()> {
        match self {
            Self::Own => Ok(()),
            Self::Foreign(name) => {
                let detail = format!("the node of {name} shows no private records to others");
                Err(Error::refusal("forbidden", detail))
            }
        }
    }
}

impl Network {
    /// Returns the running node behind a gateway of the organisation `member`.
    pub(crate) fn node_at(&self, gateway: &Gateway, member: &Name) -> Result<&Node> {
        match gateway {
            Gateway::Own => self.node_of(member),
            Gateway::Foreign(name) => self.node_of(name),
        }
    }
}

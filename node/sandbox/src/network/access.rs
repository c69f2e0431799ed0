//! Which node serves a user, and so what the user can read.

use minidlt_config::Readers;
use minidlt_logic::{
    access,
    reads::{self, Reader},
};
use minidlt_protocol::types::{Identity, Name};

use super::Network;
use crate::{error::Result, node::Node};

/// The node that answers a request.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Gateway {
    /// The node of the user's organisation, or of its host.
    Own,
    /// The node that serves this member.
    Of(Name),
}

impl Network {
    /// Returns the running node behind a gateway of the organisation `member`.
    pub(crate) fn node_at(&self, gateway: &Gateway, member: &Name) -> Result<&Node> {
        match gateway {
            Gateway::Own => self.node_of(member),
            Gateway::Of(name) => self.node_of(name),
        }
    }

    /// Reads the node behind a gateway as a user.
    pub(crate) fn read<T>(
        &self,
        gateway: &Gateway,
        caller: &Identity,
        read: impl FnOnce(&Reader<'_>) -> reads::Result<T>,
    ) -> Result<T> {
        let node = self.node_at(gateway, &caller.organisation)?;
        Ok(read(&Reader {
            node: &node.local(&self.chain, self.now),
            index: &node.indexes(&self.chain, &caller.organisation),
            caller,
            readers: &node.readers,
            log: &|_| {},
        })?)
    }

    /// Somebody whom a member's own node shows its private records.
    pub fn reader_of(&self, member: &Name) -> Option<&Identity> {
        let registry = &self.chain.registry;
        let host = registry.host_of(member);
        registry.users.keys().chain(registry.nodes.keys()).find(|who| {
            who.organisation == *member
                && access::check(who, host, &Readers::Everybody, registry).is_ok()
        })
    }
}

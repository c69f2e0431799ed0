//! What each read starts from.

use minidlt_config::Readers;
use minidlt_protocol::types::{Hash, Identity, Name};

use super::index::IndexStore;
use crate::{
    LocalNode,
    access::{self, AccessRefusal},
};

/// A node as one caller reads it. Make a new one for each attempt at an answer.
pub struct Reader<'a> {
    pub node: &'a LocalNode<'a>,
    pub index: &'a dyn IndexStore,
    pub caller: &'a Identity,
    /// Whom the node's operator lets see private records.
    pub readers: &'a Readers,
    /// Is told the id of each private record that the caller reads.
    pub log: &'a dyn Fn(&Hash),
}

impl Reader<'_> {
    /// The caller's organisation.
    pub fn organisation(&self) -> &Name {
        &self.caller.organisation
    }

    /// Checks that the caller may see the private records of its organisation.
    pub fn check_access(&self) -> Result<(), AccessRefusal> {
        access::check(self.caller, self.node.own(), self.readers, &self.node.registry)
    }

    /// Whether other nodes than this one show private records to the caller's organisation.
    pub(super) fn is_served_elsewhere(&self) -> bool {
        let registry = &self.node.registry;
        matches!(self.check_access(), Err(AccessRefusal::OtherOrganisation(_)))
            && registry.active_nodes_of(registry.host_of(self.organisation())) > 0
    }
}

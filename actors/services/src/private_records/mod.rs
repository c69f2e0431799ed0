//! Private records between users and the vault: taken from their authors (`intake`), and shown to
//! members of this node's organisation (`access`). Between nodes, the actors Endorsement and
//! Custody carry them.

mod access;
mod intake;

use std::sync::Arc;

use minidlt_config::PrivateReading;
use minidlt_logic::LocalNode;
use minidlt_protocol::{
    registry::{NodeRole, Registry},
    types::{Identity, Name},
};
use minidlt_storage::vault::Vault;
use minidlt_wire::PeerState;

pub use self::{
    access::{Absence, Access},
    intake::Upload,
};
use crate::{ledger::Ledger, members::Members, messages::network::Peer};

pub struct PrivateRecords {
    pub me: Identity,
    pub members: Members,
    pub vault: Arc<Vault>,
    pub ledger: Arc<dyn Ledger>,
    /// Who may see private records here.
    pub reading: PrivateReading,
}

impl PrivateRecords {
    pub fn node(&self) -> LocalNode<'_> {
        self.members.node(&*self.ledger, &*self.vault)
    }
}

/// Whether this node, or one that is connected to it, can decide for a keeper.
pub fn keeper_is_connected(
    keeper: &Name,
    me: &Identity,
    peers: &[Peer],
    registry: &Registry,
) -> bool {
    let connected =
        peers.iter().filter(|peer| peer.state == PeerState::Connected).map(|peer| &peer.identity);
    let mut nodes = connected.chain([me]).filter(|node| node.organisation == *keeper);
    nodes.any(|node| {
        registry.active_node(node).is_some_and(|node| node.roles.contains(&NodeRole::Peer))
    })
}

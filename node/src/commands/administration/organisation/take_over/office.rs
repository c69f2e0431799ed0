//! The new operator's directory: a CA, an admin and a node, as a joining organisation has them.

use std::{fs, path::PathBuf};

use minidlt_client::{ClientError, files::read_text};
use minidlt_config::{
    Flags,
    network::{Network, Newcomer},
    user::{self, UserSettings},
};
use minidlt_networks::layout::{Stop, lay_out_joining};
use minidlt_protocol::{
    genesis::Genesis,
    limits::MAX_TRANSACTION_BYTES,
    registry::{MemberStatus, Node, NodeRole},
    types::Name,
};

use super::plan::{Entries, Successor};
use crate::failure::Failure;

const NODE: &str = "node";
/// It has the address that other nodes are given.
const ADDRESS_FILE: &str = "address";

pub struct Office {
    pub directory: PathBuf,
    pub organisation: Name,
    pub admin: Name,
}

impl Office {
    pub fn node(&self) -> PathBuf {
        self.directory.join(NODE)
    }

    pub fn admin(&self) -> PathBuf {
        self.directory.join("users").join(self.admin.as_str())
    }

    pub fn ca(&self) -> PathBuf {
        self.directory.join("organisations").join(self.organisation.as_str())
    }

    /// The transaction that waits for the members' signatures.
    pub fn draft(&self) -> PathBuf {
        self.directory.join("change.json")
    }

    pub fn exists(&self) -> bool {
        self.directory.join(ADDRESS_FILE).exists()
    }

    pub fn create(
        &self,
        newcomer: Newcomer,
        genesis: &Genesis,
        entries: &Entries,
    ) -> Result<(), Failure> {
        let mut network = Network::joining(newcomer)?;
        network.users[0].name = self.admin.clone();
        let node = &mut network.nodes[0];
        node.name = seat(&entries.nodes).unwrap_or(&self.admin).clone();
        let name = node.name.clone();
        let address = node.at(node.peers_port());

        lay_out_joining(&network, genesis, &self.directory, &Stop::default())
            .map_err(Failure::usage)?;
        fs::rename(self.directory.join(name.as_str()), self.node())?;
        // The vote log of a new node says that it has never voted, and its predecessor may have.
        fs::remove_dir_all(self.node().join("data"))?;
        Ok(fs::write(self.directory.join(ADDRESS_FILE), address)?)
    }

    pub fn user(&self) -> Result<UserSettings, ClientError> {
        Ok(user::load(&self.admin())?)
    }

    pub fn successor(&self) -> Result<Successor, Failure> {
        let admin = self.user()?;
        let node = minidlt_config::load(&self.node(), Flags::default())?;
        Ok(Successor {
            admin_key: admin.signing_key()?.0.public_key(),
            admin: admin.identity,
            node_key: node.key.public_key(),
            node: node.identity,
            address: read_text(&self.directory.join(ADDRESS_FILE), MAX_TRANSACTION_BYTES)?,
            ca: read_text(&self.ca().join("ca.crt"), MAX_TRANSACTION_BYTES)?,
        })
    }
}

/// The name that the new node takes: that of a validator, if there is one.
fn seat(nodes: &[Node]) -> Option<&Name> {
    let usable = nodes.iter().filter(|node| node.standing != MemberStatus::Revoked);
    let best = usable.min_by_key(|node| !node.roles.contains(&NodeRole::Orderer));
    best.map(|node| &node.name)
}

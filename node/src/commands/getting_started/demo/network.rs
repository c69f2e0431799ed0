//! Reads the network in a directory: its nodes, where they listen, and whether this is what was
//! asked for.

use std::{
    net::{Ipv4Addr, SocketAddr},
    path::PathBuf,
};

use minidlt_actors::listen::listen;
use minidlt_config::{Flags, load_genesis, network};
use minidlt_networks::nodes::name_of;
use minidlt_protocol::{crypto::KeyKind, registry::Role, vote::ConsensusMode};

use super::{error::DemoError, site::Site};
use crate::say::note;

/// The file that exists once the network is complete.
pub const GENESIS_FILE: &str = "genesis.yaml";

/// What the user asked for. `None` accepts any network.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct RequestedNetwork {
    pub nodes: Option<usize>,
    pub consensus: Option<ConsensusMode>,
    pub keys: Option<KeyKind>,
    pub base_port: Option<u16>,
}

/// A node whose directory is on this machine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Place {
    pub directory: PathBuf,
    pub api: SocketAddr,
    pub health: SocketAddr,
    peers: SocketAddr,
    /// If its settings have one.
    sign_in: Option<SocketAddr>,
}

/// Reads the network of a site. Refuses one that was not asked for.
pub fn read(site: &Site, wish: &RequestedNetwork) -> Result<Vec<Place>, DemoError> {
    let genesis = load_genesis(&site.directory.join(GENESIS_FILE))?;
    let directories = genesis.nodes.iter().map(|node| site.directory.join(node.name.as_str()));
    // The other nodes are on other machines, or were lost.
    let directories: Vec<PathBuf> = directories.filter(|directory| directory.is_dir()).collect();
    let there = directories.len();
    if let Some(asked) = wish.nodes.filter(|asked| *asked != there) {
        return Err(DemoError::OtherSize { site: site.clone(), there, asked });
    }
    // The others may be at work elsewhere. Then what is submitted here would stay on their ledger.
    let all = genesis.nodes.len();
    if wish.nodes.is_none() && there < all {
        return Err(DemoError::Partial { site: site.clone(), there, all });
    }
    if wish.consensus.is_some_and(|asked| asked != genesis.consensus) {
        return Err(DemoError::OtherConsensus(site.clone()));
    }
    if let Some(asked) = wish.keys
        && genesis.users.iter().any(|user| user.public_key.kind() != asked)
    {
        return Err(DemoError::OtherKeys(site.clone()));
    }

    let places: Vec<Place> = directories.into_iter().map(Place::read).collect::<Result<_, _>>()?;
    if let (Some(asked), Some(first)) = (wish.base_port, places.first())
        && asked != first.api.port()
    {
        let own = first.api.port();
        note(format_args!(
            "the network in {site} keeps its own ports, starting at {own}; --base-port applies \
             only to a new network"
        ));
    }
    Ok(places)
}

/// The directories of the users as whom the demo acts, and whom its hints name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Users {
    pub admin: Option<PathBuf>,
    pub submitter: Option<PathBuf>,
}

impl Users {
    /// Those that `init` makes by default, or else the first in the genesis who have the role and
    /// are on this machine.
    pub fn of(site: &Site) -> Result<Self, DemoError> {
        let genesis = load_genesis(&site.directory.join(GENESIS_FILE))?;
        let find = |usual: &str, role: Role| {
            let mut names: Vec<&str> = genesis
                .users
                .iter()
                .filter(|user| user.roles.contains(&role))
                .map(|user| user.name.as_str())
                .collect();
            names.sort_by_key(|name| *name != usual);
            let mut directories =
                names.into_iter().map(|name| site.directory.join("users").join(name));
            directories.find(|directory| directory.is_dir())
        };
        Ok(Self { admin: find("admin", Role::Admin), submitter: find("trader", Role::Submitter) })
    }
}

impl Place {
    fn read(directory: PathBuf) -> Result<Self, DemoError> {
        let settings = minidlt_config::load(&directory, Flags::default())?;
        let api = settings.api_listen;
        let peers = settings.peers_listen;
        let health = settings.health_listen;
        Ok(Self {
            directory,
            api,
            health,
            peers,
            sign_in: settings.sign_in.map(|sign_in| sign_in.address),
        })
    }

    /// The URL of its API, with an address that this machine can reach and that its certificate
    /// has.
    pub fn url(&self) -> String {
        let ip =
            if self.api.ip().is_unspecified() { Ipv4Addr::LOCALHOST.into() } else { self.api.ip() };
        format!("https://{}", SocketAddr::new(ip, self.api.port()))
    }

    /// Fails if others listen on its ports: nodes of another network would answer in place of this
    /// one's.
    pub fn check_free(&self) -> Result<(), DemoError> {
        let node = name_of(&self.directory);
        self.addresses().try_for_each(|address| check_free(&node, address))
    }

    /// A free port after its others, unless it has an address for signing in: by default 3404, or
    /// 3407 if an archive's service has that. It is not written to the node's file, because it
    /// may be taken at the next start.
    pub fn free_for_sign_in(&self, all: &[Self]) -> Option<SocketAddr> {
        let ports = [1, 4].into_iter().filter_map(|after| self.health.port().checked_add(after));
        let ports = ports
            .filter(|port| all.iter().flat_map(Self::addresses).all(|one| one.port() != *port));
        let mut addresses = ports.map(|port| SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
        addresses.find(|address| self.sign_in.is_none() && listen(*address).is_ok())
    }

    fn addresses(&self) -> impl Iterator<Item = SocketAddr> {
        [self.api, self.peers, self.health].into_iter().chain(self.sign_in)
    }
}

/// The same check as [`Place::check_free`], before a network with these ports is made.
pub fn check_free_for(network: &network::Network) -> Result<(), DemoError> {
    network.nodes.iter().try_for_each(|node| {
        let mut ports = [node.port, node.peers_port(), node.health_port()].into_iter();
        ports
            .try_for_each(|port| check_free(node.name.as_str(), (Ipv4Addr::LOCALHOST, port).into()))
    })
}

fn check_free(node: &str, address: SocketAddr) -> Result<(), DemoError> {
    listen(address).map(drop).map_err(|reason| DemoError::Port {
        node: node.into(),
        address,
        reason,
    })
}

#[cfg(test)]
mod tests {
    use std::{fs, path::Path};

    use minidlt_config::network::{Local, Network};
    use minidlt_networks::layout::{Stop, lay_out};

    use super::*;

    /// A network of three nodes in the mode `bft`.
    fn made(directory: &Path) -> Site {
        let local = Local { nodes: 3, consensus: ConsensusMode::Bft, base_port: 3401 };
        lay_out(&Network::local(local).unwrap(), directory, &Stop::default()).unwrap();
        Site::new(directory, "minidlt demo").unwrap()
    }

    #[test]
    fn existing_network_is_used_unless_another_was_asked_for() {
        let parent = tempfile::tempdir().unwrap();
        let site = made(&parent.path().join("network"));
        let places =
            read(&site, &RequestedNetwork { base_port: Some(4401), ..RequestedNetwork::default() })
                .unwrap();
        let ports: Vec<u16> = places.iter().map(|place| place.api.port()).collect();
        assert_eq!(ports, [3401, 3411, 3421], "it keeps its own");

        let wish = RequestedNetwork {
            consensus: Some(ConsensusMode::FullConsent),
            ..RequestedNetwork::default()
        };
        assert!(
            read(&site, &wish)
                .unwrap_err()
                .to_string()
                .contains(" with another consensus; use another --dir ")
        );
        let with = |keys| RequestedNetwork { keys: Some(keys), ..RequestedNetwork::default() };
        assert_eq!(read(&site, &with(KeyKind::Ed25519)).unwrap().len(), 3);
        let said = read(&site, &with(KeyKind::P256)).unwrap_err().to_string();
        assert!(said.contains(" with other keys; use another --dir "), "{said}");

        fs::remove_dir_all(site.directory.join("node1")).unwrap();
        let said = read(&site, &RequestedNetwork::default()).unwrap_err().to_string();
        assert!(
            said.starts_with(&format!("{site} has 2 of the 3 nodes of its network; ")),
            "{said}"
        );
        let asked = |nodes| {
            read(&site, &RequestedNetwork { nodes: Some(nodes), ..RequestedNetwork::default() })
        };
        assert_eq!(asked(2).unwrap().len(), 2);
        let said = asked(3).unwrap_err().to_string();
        assert!(said.starts_with(&format!("{site} holds a network of 2 nodes, not 3; ")), "{said}");
    }
}

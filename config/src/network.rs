//! The network file, which describes the network that `minidlt init` creates. For a network on one
//! machine, no file is needed: [`Network::local`] makes N organisations with one node each.

mod hosted;

use std::{
    collections::{BTreeMap, BTreeSet},
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
    path::{Path, PathBuf},
};

use minidlt_protocol::{
    crypto::KeyKind,
    limits::{MAX_GATEWAYS, MAX_MEMBERS, MAX_VALIDATORS},
    registry::{Book, NodeRole, Policy, Role},
    sync::Synchronise,
    types::{Identity, Name, RulesVersion},
    vote::ConsensusMode,
};
use serde::Deserialize;

pub use self::hosted::HostedMember;
use crate::{
    error::{ConfigError, Origin, Problem},
    files::{parse_yaml, read_file},
    type_file::{TypeFile, load_book},
};

/// The default API port of node 0. Its ports for peers and health are the next two.
pub const DEFAULT_BASE_PORT: u16 = 3401;
/// The distance between the ports of one node and the next.
pub const PORT_STRIDE: u16 = 10;

const DEFAULT_NAME: &str = "minidlt";
const ADMIN: &str = "admin";
const TRADER: &str = "trader";
const ADMIN_ROLES: [Role; 6] = [
    Role::Admin,
    Role::UserInvoker,
    Role::NodeInvoker,
    Role::PolicyInvoker,
    Role::ContractInvoker,
    Role::Submitter,
];

/// The network that `minidlt init --network FILE` creates.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NetworkFile {
    /// The network's name.
    network: Option<Name>,
    /// `bft` or `full-consent`. The flag of `init` overrides it.
    consensus: Option<ConsensusMode>,
    /// How many validators must confirm a node's last block before it votes after a start: `any`,
    /// `quorum` or `all`. With `all`, it waits until all validators are connected.
    #[serde(default)]
    synchronise: Synchronise,
    /// The version of the rules with which the network begins: 6 or later, and by default the
    /// newest. The flag of `init` overrides it.
    pub rules: Option<RulesVersion>,
    /// The names of the organisations, including the hosted ones.
    pub organisations: Vec<Name>,
    /// A list of the organisations that have no node and no CA, and use those of another.
    #[serde(default)]
    hosted: Vec<RawHosted>,
    /// A list. Default names and ports count up in its order, also for nodes on different hosts.
    nodes: Vec<RawNode>,
    /// A list. Each organisation needs a user with the role `admin`. By default each gets one with
    /// all roles but `auditor`, and the first also a `trader` who may only submit.
    #[serde(default)]
    users: Vec<RawUser>,
    /// The record types with which the network begins: each name with the path of its type file,
    /// relative to this file.
    #[serde(default)]
    pub record_types: BTreeMap<Name, PathBuf>,
    /// The books with which the network begins: each name with the path of its book file, relative
    /// to this file.
    #[serde(default)]
    pub books: BTreeMap<Name, PathBuf>,
    /// The policies with which the network begins, by name. By default `orderers`, `organisations`
    /// and `policies` need admins of a majority.
    #[serde(default)]
    pub policies: BTreeMap<Name, Policy>,
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
struct RawHosted {
    /// The hosted organisation.
    organisation: Name,
    /// The organisation whose nodes it uses. That one needs a `peer`.
    host: Name,
    /// With `true`, a `majority` counts it.
    #[serde(default)]
    votes: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
struct RawNode {
    /// The node's name, and that of its directory.
    name: Option<Name>,
    /// Its organisation.
    organisation: Name,
    /// A name or an IP address, IPv6 with or without brackets. A node with a loopback address or
    /// `localhost` listens only there. Any other listens on all interfaces: for IPv4 only if this
    /// is an IPv4 address, otherwise for IPv6 and IPv4.
    #[serde(default = "local_host")]
    host: String,
    /// A `peer` endorses, an `orderer` is a validator.
    roles: Option<BTreeSet<NodeRole>>,
    /// The port of the API. The next two are for other nodes and for health. By default
    /// [`PORT_STRIDE`] more for each node.
    port: Option<u16>,
}

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
struct RawUser {
    /// The user's name, and that of its directory.
    name: Name,
    /// Its organisation.
    organisation: Name,
    /// Its roles. `admin` alone does not allow enrolling nodes (`nodeinvoker`), or setting policies
    /// and record types (`policyinvoker`). An admin can add these roles later, with
    /// `minidlt user change`.
    roles: BTreeSet<Role>,
    /// The nodes through which it submits. By default those of its organisation, or of its host.
    gateways: Option<Vec<Name>>,
}

/// A validated network to create.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Network {
    pub name: Name,
    pub consensus: ConsensusMode,
    pub synchronise: Synchronise,
    /// The kind of all signing keys, if one was chosen.
    pub keys: Option<KeyKind>,
    /// The version of the rules with which it begins.
    pub rules: RulesVersion,
    pub organisations: Vec<Name>,
    /// Those of `organisations` that use the nodes of another.
    pub hosted: BTreeMap<Name, HostedMember>,
    pub nodes: Vec<NetworkNode>,
    pub users: Vec<NetworkUser>,
    pub record_types: BTreeMap<Name, TypeFile>,
    pub books: BTreeMap<Name, Book>,
    pub policies: BTreeMap<Name, Policy>,
}

/// A node to create. Its directory has the same name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NetworkNode {
    pub name: Name,
    pub organisation: Name,
    /// The host for connections from others: a name, or an IP address in its shortest form.
    pub host: String,
    pub roles: BTreeSet<NodeRole>,
    /// The API port. The next two ports are for peers and for health.
    pub port: u16,
}

/// A user to create. Its directory has the same name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NetworkUser {
    pub name: Name,
    pub organisation: Name,
    pub roles: BTreeSet<Role>,
    /// The nodes through which the user may submit, as indexes of `Network::nodes`.
    pub gateways: Vec<usize>,
}

impl NetworkNode {
    pub fn peers_port(&self) -> u16 {
        self.port + 1
    }

    pub fn health_port(&self) -> u16 {
        self.port + 2
    }

    /// The address `host:port`. An IPv6 address is in brackets.
    pub fn at(&self, port: u16) -> String {
        match self.host.parse::<IpAddr>() {
            Ok(IpAddr::V6(address)) => format!("[{address}]:{port}"),
            _ => format!("{}:{port}", self.host),
        }
    }

    /// Whether the node can only be reached from this machine.
    pub fn is_local(&self) -> bool {
        self.listens_at().is_loopback()
    }

    /// The address to listen at: all interfaces, unless the host is a loopback address. The host
    /// itself may be an address outside this machine, such as that of a router. A name may stand
    /// for IPv4 and IPv6 addresses; `::` accepts both.
    pub fn listens_at(&self) -> IpAddr {
        match self.host.parse::<IpAddr>() {
            Ok(address) if address.is_loopback() => address,
            Ok(IpAddr::V4(_)) => Ipv4Addr::UNSPECIFIED.into(),
            Err(_) if self.host == "localhost" => Ipv4Addr::LOCALHOST.into(),
            Ok(IpAddr::V6(_)) | Err(_) => Ipv6Addr::UNSPECIFIED.into(),
        }
    }
}

/// A network on this machine, as the flags of `init` describe it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Local {
    pub nodes: usize,
    pub consensus: ConsensusMode,
    pub base_port: u16,
}

/// An organisation that joins a network, as the flags of `minidlt join` describe it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Newcomer {
    /// The name of the network.
    pub network: Name,
    /// The number of nodes in the network's genesis.
    pub nodes: usize,
    pub organisation: Name,
    /// The host of its node, for connections from others.
    pub host: String,
    pub base_port: u16,
}

impl Network {
    /// The kind of the users' keys, and of recovery keys.
    pub fn user_keys(&self) -> KeyKind {
        self.keys.unwrap_or_default()
    }

    pub fn node_keys(&self) -> KeyKind {
        self.keys.unwrap_or(KeyKind::Secp256k1)
    }

    /// Describes a joining organisation, with one node and one admin.
    pub fn joining(joining: Newcomer) -> Result<Self, ConfigError> {
        let flag = |name: &str, problem| {
            ConfigError::key(name, Origin::Flag(format!("--{name}")), problem)
        };
        let name = |text: String| {
            text.parse::<Name>().map_err(|error| flag("organisation", Problem::Name(error)))
        };

        let Newcomer { network, nodes, organisation, host, base_port } = joining;
        let node = RawNode {
            name: Some(name(format!("node{nodes}"))?),
            organisation: organisation.clone(),
            host,
            roles: None,
            port: None,
        };
        let admin = RawUser {
            name: name(format!("{ADMIN}-{organisation}"))?,
            organisation: organisation.clone(),
            roles: ADMIN_ROLES.into(),
            gateways: None,
        };

        let file = NetworkFile {
            network: Some(network),
            consensus: None,
            synchronise: Synchronise::default(),
            rules: None,
            organisations: vec![organisation],
            hosted: Vec::new(),
            nodes: vec![node],
            users: vec![admin],
            record_types: BTreeMap::new(),
            books: BTreeMap::new(),
            policies: BTreeMap::new(),
        };
        file.check(base_port, |key, problem| match key {
            "nodes.0.host" => flag("host", problem),
            _ if key.starts_with("nodes") => flag("base-port", problem),
            _ => flag("organisation", problem),
        })
    }

    /// Describes a network on this machine: `Org01` with `node0`, `Org02` with `node1`, and so on.
    pub fn local(local: Local) -> Result<Self, ConfigError> {
        let flag = |name: &str, problem| {
            ConfigError::key(name, Origin::Flag(format!("--{name}")), problem)
        };

        if !(1..=MAX_VALIDATORS).contains(&local.nodes) {
            let problem =
                Problem::Bound { value: local.nodes as u64, least: 1, most: MAX_VALIDATORS as u64 };
            return Err(flag("nodes", problem));
        }

        let names = (1..=local.nodes).map(|number| format!("Org{number:02}").parse());
        let organisations: Vec<Name> =
            names.collect::<Result<_, _>>().map_err(|error| flag("nodes", Problem::Name(error)))?;
        let node = |organisation: &Name| RawNode {
            name: None,
            organisation: organisation.clone(),
            host: local_host(),
            roles: None,
            port: None,
        };
        let nodes = organisations.iter().map(node).collect();

        let file = NetworkFile {
            network: None,
            consensus: Some(local.consensus),
            synchronise: Synchronise::default(),
            rules: None,
            organisations,
            hosted: Vec::new(),
            nodes,
            users: Vec::new(),
            record_types: BTreeMap::new(),
            books: BTreeMap::new(),
            policies: BTreeMap::new(),
        };
        file.check(local.base_port, |key, problem| {
            if key.starts_with("nodes") { flag("base-port", problem) } else { flag(key, problem) }
        })
    }

    /// Reads a network file. `consensus` overrides the file. `base_port` applies to nodes without a
    /// `port`.
    pub fn load(
        path: &Path,
        consensus: Option<ConsensusMode>,
        base_port: u16,
    ) -> Result<Self, ConfigError> {
        let file = NetworkFile::parse(path, &read_file(path)?)?;
        let file = NetworkFile { consensus: consensus.or(file.consensus), ..file };

        let load = |(name, file): (&Name, &PathBuf)| {
            Ok((name.clone(), TypeFile::load(&path.with_file_name(file))?))
        };
        let record_types =
            file.record_types.iter().map(load).collect::<Result<_, ConfigError>>()?;

        let load = |(name, file): (&Name, &PathBuf)| {
            Ok((name.clone(), load_book(&path.with_file_name(file))?))
        };
        let books = file.books.iter().map(load).collect::<Result<_, ConfigError>>()?;

        Ok(Self { record_types, books, ..file.members(path, base_port)? })
    }
}

impl NetworkFile {
    pub fn parse(path: &Path, text: &str) -> Result<Self, ConfigError> {
        parse_yaml(path, text)
    }

    /// Returns the host that the file names for an organisation.
    pub fn host_of(&self, organisation: &Name) -> Option<&Name> {
        let entry = self.hosted.iter().find(|entry| entry.organisation == *organisation)?;
        Some(&entry.host)
    }

    /// Returns the users that the file lists, with their roles.
    pub fn user_roles(&self) -> BTreeMap<Identity, &BTreeSet<Role>> {
        let mut roles = BTreeMap::new();
        for user in &self.users {
            roles.insert(Identity::new(user.name.clone(), user.organisation.clone()), &user.roles);
        }
        roles
    }

    /// The network without its books and types.
    pub fn members(self, path: &Path, base_port: u16) -> Result<Network, ConfigError> {
        self.check(base_port, |key, problem| {
            ConfigError::key(key, Origin::File(path.to_owned()), problem)
        })
    }

    /// Validates the file and fills in its defaults. `wrong` makes the error for a key of the file.
    fn check(
        self,
        base_port: u16,
        wrong: impl Fn(&str, Problem) -> ConfigError,
    ) -> Result<Network, ConfigError> {
        for (list, count) in
            [("organisations", self.organisations.len()), ("nodes", self.nodes.len())]
        {
            if !(1..=MAX_MEMBERS).contains(&count) {
                let problem =
                    Problem::Bound { value: count as u64, least: 1, most: MAX_MEMBERS as u64 };
                return Err(wrong(list, problem));
            }
        }

        let name = match self.network {
            Some(name) => name,
            None => DEFAULT_NAME.parse().map_err(|error| wrong("network", Problem::Name(error)))?,
        };
        repeated("organisations", self.organisations.iter())
            .map_err(|key| wrong(&key, Problem::Twice))?;

        // An exported file may name any version. Only a new genesis needs a recent one.
        let rules = self.rules.unwrap_or(RulesVersion::LATEST);
        if !rules.is_known() {
            let most = RulesVersion::LATEST.get().into();
            let problem = Problem::Bound { value: rules.get().into(), least: 1, most };
            return Err(wrong("rules", problem));
        }

        let check = Check { organisations: &self.organisations, wrong };
        let nodes = check.nodes(self.nodes, base_port)?;
        let hosted = check.hosted(self.hosted, &nodes)?;
        let users = match self.users {
            users if users.is_empty() => check.default_users(&nodes, &hosted)?,
            users => check.users(users, &nodes)?,
        };

        Ok(Network {
            name,
            consensus: self.consensus.unwrap_or(ConsensusMode::Bft),
            synchronise: self.synchronise,
            keys: None,
            rules,
            organisations: self.organisations,
            hosted,
            nodes,
            users,
            record_types: BTreeMap::new(),
            books: BTreeMap::new(),
            policies: self.policies,
        })
    }
}

struct Check<'a, W> {
    organisations: &'a [Name],
    wrong: W,
}

impl<W: Fn(&str, Problem) -> ConfigError> Check<'_, W> {
    /// Validates the nodes, and fills in their default names, ports and roles.
    fn nodes(&self, raw: Vec<RawNode>, base_port: u16) -> Result<Vec<NetworkNode>, ConfigError> {
        let mut nodes = Vec::with_capacity(raw.len());
        for (at, node) in raw.into_iter().enumerate() {
            let key = |part: &str| format!("nodes.{at}.{part}");
            self.listed(&key("organisation"), &node.organisation)?;
            let Some(host) = host(&node.host) else {
                let problem = Problem::Wrong(format!(
                    "{:?} is neither a host name nor an IP address",
                    node.host
                ));
                return Err((self.wrong)(&key("host"), problem));
            };

            let port = node.port.map_or_else(|| nth_port(base_port, at), Some);
            let Some(port) = port.filter(|port| *port > 0 && port.checked_add(2).is_some()) else {
                let value = node.port.map_or(u64::from(base_port) + 10 * at as u64, u64::from);
                let problem = Problem::Bound { value, least: 1, most: u64::from(u16::MAX) - 2 };
                return Err((self.wrong)(&key("port"), problem));
            };

            let name = match node.name {
                Some(name) => name,
                None => format!("node{at}")
                    .parse()
                    .map_err(|error| (self.wrong)(&key("name"), Problem::Name(error)))?,
            };
            let roles =
                node.roles.unwrap_or_else(|| BTreeSet::from([NodeRole::Peer, NodeRole::Orderer]));
            nodes.push(NetworkNode { name, organisation: node.organisation, host, roles, port });
        }

        repeated("nodes", nodes.iter().map(|node| &node.name))
            .map_err(|key| (self.wrong)(&key, Problem::Twice))?;
        self.ports_apart(&nodes)?;
        Ok(nodes)
    }

    /// Checks that nodes on the same host do not share any of their three ports.
    fn ports_apart(&self, nodes: &[NetworkNode]) -> Result<(), ConfigError> {
        let mut taken = BTreeSet::new();
        for (at, node) in nodes.iter().enumerate() {
            let host = if node.is_local() { "localhost" } else { node.host.as_str() };
            for port in [node.port, node.peers_port(), node.health_port()] {
                if !taken.insert((host, port)) {
                    return Err((self.wrong)(
                        &format!("nodes.{at}.port"),
                        Problem::SamePort { port, other: "another node of this host" },
                    ));
                }
            }
        }
        Ok(())
    }

    fn users(
        &self,
        raw: Vec<RawUser>,
        nodes: &[NetworkNode],
    ) -> Result<Vec<NetworkUser>, ConfigError> {
        repeated("users", raw.iter().map(|user| &user.name))
            .map_err(|key| (self.wrong)(&key, Problem::Twice))?;

        let mut users = Vec::with_capacity(raw.len());
        for (at, user) in raw.into_iter().enumerate() {
            self.listed(&format!("users.{at}.organisation"), &user.organisation)?;
            let gateways = match user.gateways {
                None => nodes_of(&user.organisation, nodes),
                Some(names) => names
                    .iter()
                    .map(|name| self.gateway(at, name, nodes))
                    .collect::<Result<_, _>>()?,
            };
            users.push(NetworkUser {
                name: user.name,
                organisation: user.organisation,
                roles: user.roles,
                gateways,
            });
        }

        self.governed(&users)?;
        Ok(users)
    }

    /// Checks that each organisation has an admin. The default policy needs admins of most
    /// organisations.
    fn governed(&self, users: &[NetworkUser]) -> Result<(), ConfigError> {
        let has_admin = |organisation: &Name| {
            users
                .iter()
                .any(|user| user.organisation == *organisation && user.roles.contains(&Role::Admin))
        };
        match self.organisations.iter().find(|organisation| !has_admin(organisation)) {
            Some(organisation) => {
                Err((self.wrong)("users", Problem::NoAdmin(organisation.clone())))
            }
            None => Ok(()),
        }
    }

    /// One admin for each organisation, and one user that may only submit, through any node.
    fn default_users(
        &self,
        nodes: &[NetworkNode],
        hosted: &BTreeMap<Name, HostedMember>,
    ) -> Result<Vec<NetworkUser>, ConfigError> {
        let mut users = Vec::with_capacity(self.organisations.len() + 1);
        for (at, organisation) in self.organisations.iter().enumerate() {
            let name = if at == 0 { ADMIN.to_owned() } else { format!("{ADMIN}-{organisation}") };
            let gateways = nodes_of(organisation, nodes);
            users.push(self.default_user(
                name,
                organisation,
                BTreeSet::from(ADMIN_ROLES),
                gateways,
            )?);
        }

        let submitter = BTreeSet::from([Role::Submitter]);
        if let Some(first) = self.organisations.first() {
            let home = hosted.get(first).map_or(first, |member| &member.host);
            let mut gateways: Vec<usize> = (0..nodes.len()).collect();
            // The sort is stable: first the nodes of the user's own organisation or its host, then
            // the others, each in order.
            gateways.sort_by_key(|at| nodes[*at].organisation != *home);
            gateways.truncate(MAX_GATEWAYS);
            users.push(self.default_user(TRADER.to_owned(), first, submitter, gateways)?);
        }
        Ok(users)
    }

    fn default_user(
        &self,
        name: String,
        organisation: &Name,
        roles: BTreeSet<Role>,
        gateways: Vec<usize>,
    ) -> Result<NetworkUser, ConfigError> {
        let name = name.parse().map_err(|error| (self.wrong)("users", Problem::Name(error)))?;
        Ok(NetworkUser { name, organisation: organisation.clone(), roles, gateways })
    }

    fn gateway(&self, at: usize, name: &Name, nodes: &[NetworkNode]) -> Result<usize, ConfigError> {
        nodes.iter().position(|node| node.name == *name).ok_or_else(|| {
            let problem = Problem::Unlisted { what: "the node", name: name.to_string() };
            (self.wrong)(&format!("users.{at}.gateways"), problem)
        })
    }

    fn listed(&self, key: &str, organisation: &Name) -> Result<(), ConfigError> {
        if self.organisations.contains(organisation) {
            return Ok(());
        }
        let problem =
            Problem::Unlisted { what: "the organisation", name: organisation.to_string() };
        Err((self.wrong)(key, problem))
    }
}

fn local_host() -> String {
    "127.0.0.1".to_owned()
}

fn nth_port(base_port: u16, at: usize) -> Option<u16> {
    PORT_STRIDE.checked_mul(u16::try_from(at).ok()?)?.checked_add(base_port)
}

/// The gateways of a user for whom the file names none. A hosted user gets none, because the ledger
/// always lets it use the nodes of its host.
fn nodes_of(organisation: &Name, nodes: &[NetworkNode]) -> Vec<usize> {
    (0..nodes.len())
        .filter(|at| nodes[*at].organisation == *organisation)
        .take(MAX_GATEWAYS)
        .collect()
}

/// Finds a repeated name. The error is its key.
fn repeated<'a>(list: &str, names: impl Iterator<Item = &'a Name>) -> Result<(), String> {
    let mut seen = BTreeSet::new();
    match names.into_iter().find(|name| !seen.insert(*name)) {
        Some(name) => Err(format!("{list}: {name}")),
        None => Ok(()),
    }
}

/// Checks a host: an IP address, with or without brackets if it is IPv6, or a DNS name (RFC 1123,
/// 2.1).
fn host(text: &str) -> Option<String> {
    let label = |label: &str| {
        let edges = label.starts_with(|c: char| c.is_ascii_alphanumeric())
            && label.ends_with(|c: char| c.is_ascii_alphanumeric());
        edges && label.len() <= 63 && label.chars().all(|c| c.is_ascii_alphanumeric() || c == '-')
    };

    if let Some(inner) = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
        return inner.parse().ok().map(|address: Ipv6Addr| address.to_string());
    }
    match text.parse::<IpAddr>() {
        Ok(address) => Some(address.to_string()),
        Err(_) => {
            // No DNS name ends in a number: this is a mistyped address.
            let ends_in_number = text
                .rsplit('.')
                .next()
                .is_some_and(|last| last.bytes().all(|byte| byte.is_ascii_digit()));
            (!ends_in_number && text.len() <= 253 && text.split('.').all(label))
                .then(|| text.to_owned())
        }
    }
}

#[cfg(test)]
mod tests;

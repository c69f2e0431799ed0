//! The directories of nodes and users.

use std::{net::SocketAddr, path::Path};

use minidlt_actors::vote_log;
use minidlt_config::{
    certificates::{Authority, LEAF_DAYS, Purpose},
    generate_key_of,
    network::{Network, NetworkNode, NetworkUser},
    raw::{RawEndorse, RawReaders},
    user::{USER_FILE, UserFile},
};
use minidlt_protocol::{
    crypto::{KeyKind, PublicKey},
    genesis::GenesisError,
    types::{Identity, Name},
};
use minidlt_wire::Restrictions;
use serde::Serialize;

use super::{
    directory::StagingDirectory,
    error::LayoutError,
    files::{P12_PASSWORD, ca_of},
};

/// Writes the directories of nodes and users, with certificates from the CAs that are here.
pub struct Members<'a> {
    pub network: &'a Network,
    pub authorities: &'a [Authority],
    /// Whether the organisation joins a network, whose genesis then does not have its CA.
    pub joins: bool,
    pub staging: &'a StagingDirectory,
}

/// The settings that `init` writes to a node's file. All others have their defaults.
#[derive(Serialize)]
struct NodeConfig {
    identity: Identity,
    genesis: &'static str,
    key: &'static str,
    data_dir: &'static str,
    api_listen: String,
    peers_listen: String,
    health_listen: String,
    tls: TlsConfig,
    log_level: &'static str,
    /// The default of 0.6.0, to which a node can roll back, is `all`.
    administrators: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    endorse: Option<RawEndorse>,
    #[serde(skip_serializing_if = "Option::is_none")]
    private: Option<PrivateConfig>,
}

#[derive(Serialize)]
struct PrivateConfig {
    readers: RawReaders,
    log_reads: bool,
}

#[derive(Serialize)]
struct TlsConfig {
    certificate: &'static str,
    key: &'static str,
}

impl NodeConfig {
    fn new(node: &NetworkNode, genesis: &'static str, restrictions: Option<&Restrictions>) -> Self {
        let at = |port| SocketAddr::new(node.listens_at(), port).to_string();
        Self {
            identity: Identity::new(node.name.clone(), node.organisation.clone()),
            genesis,
            key: "node.key",
            data_dir: "data",
            api_listen: at(node.port),
            peers_listen: at(node.peers_port()),
            health_listen: format!("127.0.0.1:{}", node.health_port()),
            tls: TlsConfig { certificate: "tls.crt", key: "tls.key" },
            log_level: "info",
            administrators: "own",
            endorse: restrictions.map(endorse_setting),
            private: restrictions.map(private_settings),
        }
    }
}

fn endorse_setting(restrictions: &Restrictions) -> RawEndorse {
    match &restrictions.endorse {
        None => RawEndorse::Word("everything".into()),
        Some(listed) if listed.is_empty() => RawEndorse::Word("nothing".into()),
        Some(listed) => RawEndorse::List(listed.clone()),
    }
}

fn private_settings(restrictions: &Restrictions) -> PrivateConfig {
    let readers = match &restrictions.readers {
        None => RawReaders::Text("everybody".into()),
        Some(roles) => RawReaders::Roles(roles.iter().map(ToString::to_string).collect()),
    };
    PrivateConfig { readers, log_reads: restrictions.log_reads }
}

/// A user's file, as text.
pub fn user_file(file: &UserFile) -> Result<Vec<u8>, yaml_serde::Error> {
    let head = "# Paths are relative to this file. The password of tls.p12 is: minidlt\n";
    Ok([head, &yaml_serde::to_string(file)?].concat().into_bytes())
}

impl Members<'_> {
    /// Returns the nodes' public keys, in the network's order.
    pub fn write_nodes(&self) -> Result<Vec<PublicKey>, LayoutError> {
        let own =
            self.network.nodes.iter().filter(|node| self.authority(&node.organisation).is_some());
        own.map(|node| {
            self.staging.private_directory(node.name.as_str())?;
            self.write_node(node, node.name.as_str(), "../genesis.yaml", None)
        })
        .collect()
    }

    /// Writes the users of these organisations. Returns their public keys, in the network's order.
    pub fn write_users(&self, organisations: &[Name]) -> Result<Vec<PublicKey>, LayoutError> {
        let own =
            self.network.users.iter().filter(|user| organisations.contains(&user.organisation));
        own.map(|user| self.write_user(user)).collect()
    }

    pub fn write_node(
        &self,
        node: &NetworkNode,
        at: &str,
        genesis: &'static str,
        restrictions: Option<&Restrictions>,
    ) -> Result<PublicKey, LayoutError> {
        let config = NodeConfig::new(node, genesis, restrictions);
        self.staging.private_directory(&format!("{at}/{}", config.data_dir))?;
        // Without a vote log, a node does not vote, because it cannot know whether it did so
        // before.
        for (file, nothing_signed) in vote_log::of_a_new_node()? {
            self.staging.private(&format!("{at}/{}/{file}", config.data_dir), &nothing_signed)?;
        }
        let head = "# Paths are relative to this file. All keys, defaults and bounds: \
                    node/docs/reference/settings.md.\n";
        let text = [head, &yaml_serde::to_string(&config)?].concat();
        self.staging.public(&format!("{at}/{}", minidlt_config::NODE_FILE), text.as_bytes())?;
        self.write_certificate(at, &config.identity, &Purpose::Node { host: &node.host })?;
        self.write_key(at, config.key, self.network.node_keys())
    }

    fn write_user(&self, user: &NetworkUser) -> Result<PublicKey, LayoutError> {
        let at = format!("users/{}", user.name);
        let identity = Identity::new(user.name.clone(), user.organisation.clone());
        let ca = self.joins.then(|| Path::new("../..").join(ca_of(&user.organisation)));
        let host = self.network.hosted.get(&user.organisation).map(|member| member.host.clone());
        let file = UserFile { ca, host, ..UserFile::new(identity.clone(), self.urls(user)) };
        self.staging.private_directory(&at)?;
        self.staging.public(&format!("{at}/{USER_FILE}"), &user_file(&file)?)?;

        // A hosted founder that makes its own keys gets its certificates from its host later.
        if self.authority(&user.organisation).is_some() {
            self.write_certificate(&at, &identity, &Purpose::User)?;
        }
        self.write_key(&at, "user.key", self.network.user_keys())
    }

    /// A user without gateways can still read, through any node. A hosted user gets the nodes of
    /// its host.
    fn urls(&self, user: &NetworkUser) -> Vec<String> {
        let nodes = &self.network.nodes;
        let url = |node: &NetworkNode| format!("https://{}", node.at(node.port));
        let own: Vec<String> =
            user.gateways.iter().filter_map(|at| nodes.get(*at)).map(url).collect();
        if !own.is_empty() {
            return own;
        }

        if let Some(member) = self.network.hosted.get(&user.organisation) {
            return nodes.iter().filter(|node| node.organisation == member.host).map(url).collect();
        }
        nodes.iter().map(url).collect()
    }

    fn write_key(&self, at: &str, file: &str, kind: KeyKind) -> Result<PublicKey, LayoutError> {
        let key = generate_key_of(kind)?;
        self.staging.private(&format!("{at}/{file}"), &key.pem)?;
        Ok(key.public_key)
    }

    fn write_certificate(
        &self,
        at: &str,
        identity: &Identity,
        purpose: &Purpose<'_>,
    ) -> Result<(), LayoutError> {
        let missing = || GenesisError::Missing {
            list: "network",
            name: identity.to_string(),
            what: "organisation",
            missing: identity.organisation.to_string(),
        };
        // A month apart, so that a forgotten renewal stops one node, and not the network.
        let place = self.network.nodes.iter().position(|node| {
            node.name == identity.name && node.organisation == identity.organisation
        });
        let days = LEAF_DAYS - 30 * (place.unwrap_or(0) % 12) as u16;
        let issued = self
            .authority(&identity.organisation)
            .ok_or_else(missing)?
            .issue_for(identity, purpose, days)?;
        self.staging.public(&format!("{at}/tls.crt"), &issued.certificate_pem()?)?;
        self.staging.private(&format!("{at}/tls.key"), &issued.key_pem()?)?;
        if let Purpose::User = purpose {
            let bundle = issued.pkcs12(&identity.to_string(), P12_PASSWORD)?;
            self.staging.private(&format!("{at}/tls.p12"), &bundle)?;
        }
        Ok(())
    }

    /// Returns the CA that issues the certificates of an organisation, if it is here.
    fn authority(&self, organisation: &Name) -> Option<&Authority> {
        let host = self.network.host_of(organisation);
        self.authorities.iter().find(|authority| authority.organisation() == host)
    }
}

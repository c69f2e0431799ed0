//! The hosted members of a network file.

use std::collections::BTreeMap;

use minidlt_protocol::{registry::NodeRole, types::Name};

use super::{Check, Network, NetworkNode, RawHosted};
use crate::error::{ConfigError, Problem};

/// An organisation without nodes and without a CA.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostedMember {
    pub host: Name,
    /// Whether a majority counts it.
    pub votes: bool,
}

impl Network {
    /// Returns the organisation whose nodes and CA serve this one: its host, or itself.
    pub fn host_of<'a>(&'a self, organisation: &'a Name) -> &'a Name {
        self.hosted.get(organisation).map_or(organisation, |member| &member.host)
    }
}

impl<W: Fn(&str, Problem) -> ConfigError> Check<'_, W> {
    /// Checks that each hosted member has no node, and that its host has a peer.
    pub(super) fn hosted(
        &self,
        raw: Vec<RawHosted>,
        nodes: &[NetworkNode],
    ) -> Result<BTreeMap<Name, HostedMember>, ConfigError> {
        let mut hosted = BTreeMap::new();
        for (at, RawHosted { organisation, host, votes }) in raw.into_iter().enumerate() {
            let organisation_key = format!("hosted.{at}.organisation");
            let host_key = format!("hosted.{at}.host");
            self.listed(&organisation_key, &organisation)?;
            self.listed(&host_key, &host)?;

            if hosted.contains_key(&organisation) {
                return Err((self.wrong)(&organisation_key, Problem::Twice));
            }
            if nodes.iter().any(|node| node.organisation == organisation) {
                let what = format!(
                    "{organisation} has a node, so it cannot be hosted; remove it from `nodes` or \
                     from `hosted`"
                );
                return Err((self.wrong)(&organisation_key, Problem::Wrong(what)));
            }

            let mut nodes_of_host = nodes.iter().filter(|node| node.organisation == host);
            if !nodes_of_host.any(|node| node.roles.contains(&NodeRole::Peer)) {
                let what = format!(
                    "{host} has no node with the role peer, so it cannot host {organisation}; name \
                     another host"
                );
                return Err((self.wrong)(&host_key, Problem::Wrong(what)));
            }

            hosted.insert(organisation, HostedMember { host, votes });
        }
        Ok(hosted)
    }
}

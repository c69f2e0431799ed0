//! Who must sign a purge.
//!
//! A majority sets the policy `private.purge`, and must not destroy records that way. So from
//! version 5 of the rules on, the policy replaces the admin only of a holder that has accepted it.
//! An organisation accepts one revision of the policy by giving a user the role for it, which only
//! its own admins can do.

use super::{Purge, each};
use crate::registry::{NodeRole, Policy, PolicyEntry, Registry, Role, SignerRole, policies};
use minidlt_core::types::Name;

const ACCEPTING: &str = "accepts-purge-";

impl Purge {
    /// The role that accepts this revision of `private.purge`. `None` if the policy counts nodes:
    /// they sign unasked.
    pub fn accepting_role(entry: &PolicyEntry) -> Option<Role> {
        format!("{ACCEPTING}{}", entry.revision)
            .parse()
            .ok()
            .filter(|_| !counts_nodes(&entry.policy))
    }

    /// Whether a role accepts any revision of that policy.
    pub fn is_accepting(role: &Role) -> bool {
        role.to_string().starts_with(ACCEPTING)
    }

    pub(super) fn policies(&self, registry: &Registry) -> Vec<(String, Policy)> {
        let of_holders = |role: SignerRole, is_asked: &dyn Fn(&Name) -> bool| {
            let asked =
                self.holders.iter().filter(|holder| registry.is_active(holder) && is_asked(holder));
            Policy::All { all: each(&asked.cloned().collect::<Vec<_>>(), role) }
        };
        let peer = NodeRole::Peer.into();
        let peers = of_holders(peer, &|holder| registry.holders(holder, peer) > 0);
        let entry =
            policies::PURGE.parse::<Name>().ok().and_then(|name| registry.policies.get(&name));
        let accepting = entry.and_then(Self::accepting_role);
        let has_accepted =
            |holder: &Name| accepting.is_some_and(|role| registry.holders(holder, role.into()) > 0);
        let admins = of_holders(Role::Admin.into(), &|holder| !has_accepted(holder));

        let name = format!("policy '{}'", policies::PURGE);
        let Some(entry) = entry else { return vec![("holders".into(), peers), (name, admins)] };
        let mut all = vec![("holders".into(), peers), (name, entry.policy.clone())];
        if registry.rules.purge_binds_only_signers() && !admins.parts().is_empty() {
            all.push((format!("holders that have not accepted '{}'", policies::PURGE), admins));
        }
        all
    }
}

fn counts_nodes(policy: &Policy) -> bool {
    matches!(policy.role(), Some(SignerRole::Node(_))) || policy.parts().iter().any(counts_nodes)
}

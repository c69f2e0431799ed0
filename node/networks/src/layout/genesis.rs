//! Block 0 of a new network.

use std::collections::BTreeMap;

use minidlt_config::{
    certificates::Authority,
    network::{HostedMember, Network},
};
use minidlt_protocol::{
    crypto::PublicKey,
    genesis::{Genesis, Timeouts},
    registry::{Hosting, Node, Organisation, Policy, User, default_policy, policies},
    types::{Identity, InvalidName, Name, Timestamp},
};
use openssl::error::ErrorStack;

use super::error::LayoutError;

/// Builds the genesis. The keys are in the order of the network's nodes and users.
pub fn assemble(
    network: &Network,
    organisations: Vec<Organisation>,
    node_keys: &[PublicKey],
    user_keys: &[PublicKey],
    created: Timestamp,
) -> Result<Genesis, LayoutError> {
    let rules = network.rules;
    if rules.is_retired() {
        return Err(LayoutError::OldRules(rules));
    }

    let nodes: Vec<Node> = network
        .nodes
        .iter()
        .zip(node_keys)
        .map(|(node, key)| {
            let identity = Identity::new(node.name.clone(), node.organisation.clone());
            Node::new(identity, *key, node.roles.clone(), node.at(node.peers_port()))
        })
        .collect();
    let users = network
        .users
        .iter()
        .zip(user_keys)
        .map(|(user, key)| {
            let identity = Identity::new(user.name.clone(), user.organisation.clone());
            let gateways = user.gateways.iter().filter_map(|at| nodes.get(*at)).map(Node::identity);
            User::new(identity, *key, user.roles.clone(), gateways.collect())
        })
        .collect();
    Ok(Genesis {
        network: network.name.clone(),
        created,
        rules,
        consensus: network.consensus,
        timeouts: Timeouts::default(),
        synchronise: network.synchronise,
        organisations,
        nodes,
        users,
        policies: policies()?.into_iter().chain(network.policies.clone()).collect(),
        predecessor: None,
        record_types: network
            .record_types
            .iter()
            .map(|(name, file)| (name.clone(), file.under(rules)))
            .collect(),
        books: network.books.clone(),
    })
}

pub fn organisation(authority: &Authority) -> Result<Organisation, ErrorStack> {
    let ca = String::from_utf8_lossy(&authority.certificate_pem()?).into_owned();
    Ok(Organisation::new(authority.organisation().clone(), ca))
}

/// Returns the entry of a hosted member, as if it had asked to join at the time `created`.
pub fn hosted_organisation(
    name: &Name,
    member: &HostedMember,
    recovery_key: PublicKey,
    created: Timestamp,
) -> Organisation {
    let hosting = Hosting {
        host: Some(member.host.clone()),
        former_host: None,
        recovery_key,
        requested: created,
    };
    Organisation {
        non_voting: !member.votes,
        hosting: Some(hosting),
        ..Organisation::new(name.clone(), String::new())
    }
}

/// The policies that every network has. They are written to the genesis so that members see them.
fn policies() -> Result<BTreeMap<Name, Policy>, InvalidName> {
    policies::ALL.iter().map(|name| Ok((name.parse()?, default_policy()))).collect()
}

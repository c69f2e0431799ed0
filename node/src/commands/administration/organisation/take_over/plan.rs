//! Which change brings an organisation one step closer to its new operator. It follows from the
//! ledger alone, so a handover can be interrupted anywhere.

use std::collections::BTreeSet;

use minidlt_config::authority::sole_certificate;
use minidlt_protocol::{
    crypto::PublicKey,
    governance::{Change, ChangeNode, ChangeOrganisation, ChangeUser, EnrolNode},
    registry::{MemberStatus, Node, NodeRole, Organisation, User},
    types::Identity,
};

use crate::change::member::MemberChange as _;

/// The entries of one organisation.
pub struct Entries {
    pub organisation: Organisation,
    pub users: Vec<User>,
    pub nodes: Vec<Node>,
}

/// What the new operator has created.
pub struct Successor {
    pub admin: Identity,
    pub admin_key: PublicKey,
    pub node: Identity,
    pub node_key: PublicKey,
    pub address: String,
    /// In PEM.
    pub ca: String,
}

pub enum Step {
    /// The former CA approves the new admin, and another member submits that.
    Appoint,
    /// The new admin signs this.
    Change(Box<Change>),
    Done,
}

/// The former operator first loses its users, then its nodes, and last its CA.
pub fn next_step(entries: &Entries, successor: &Successor) -> Step {
    let is_successor = |user: &&User| {
        user.identity() == successor.admin
            && user.public_key == successor.admin_key
            && user.standing.is_active()
    };
    let Some(admin) = entries.users.iter().find(is_successor) else { return Step::Appoint };

    // Peers are suspended before anything that could be refused. Validators must wait for the new one.
    let others = entries.nodes.iter().filter(|node| node.identity() != successor.node);
    let peers = others.clone().filter(|node| !node.roles.contains(&NodeRole::Orderer));
    let change = change_of_users(&entries.users, admin)
        .or_else(|| suspension(peers))
        .or_else(|| change_of_own_node(&entries.nodes, successor))
        .or_else(|| suspension(others))
        .or_else(|| change_of_ca(&entries.organisation, &successor.ca));
    change.map(Box::new).map_or(Step::Done, Step::Change)
}

/// Users are suspended, because one whom a policy needs cannot be revoked.
fn change_of_users(users: &[User], admin: &User) -> Option<Change> {
    let mut others = users.iter().filter(|user| user.name != admin.name);
    let user = others.find(|user| user.standing.is_active())?;
    let change = ChangeUser::nothing(user.identity(), user.revision);
    Some(change.with_status(MemberStatus::Suspended).into_change())
}

/// A node keeps its name, and so its seat as a validator.
fn change_of_own_node(nodes: &[Node], successor: &Successor) -> Option<Change> {
    let Some(node) = nodes.iter().find(|node| node.identity() == successor.node) else {
        return Some(Change::EnrolNode(EnrolNode {
            node: successor.node.clone(),
            public_key: successor.node_key,
            roles: [NodeRole::Peer].into(),
            address: successor.address.clone(),
        }));
    };

    let change = ChangeNode::nothing(node.identity(), node.revision);
    if node.public_key != successor.node_key {
        let address = Some(successor.address.clone());
        let public_key = Some(successor.node_key);
        return Some(ChangeNode { public_key, address, ..change }.into_change());
    }
    if !node.standing.is_active() {
        return Some(change.with_status(MemberStatus::Active).into_change());
    }
    if !node.roles.contains(&NodeRole::Peer) {
        let roles: BTreeSet<_> = node.roles.iter().copied().chain([NodeRole::Peer]).collect();
        return Some(ChangeNode { roles: Some(roles), ..change }.into_change());
    }
    None
}

fn suspension<'a>(mut nodes: impl Iterator<Item = &'a Node>) -> Option<Change> {
    let node = nodes.find(|node| node.standing.is_active())?;
    let change = ChangeNode::nothing(node.identity(), node.revision);
    Some(change.with_status(MemberStatus::Suspended).into_change())
}

fn change_of_ca(organisation: &Organisation, new_ca: &str) -> Option<Change> {
    let certificate = |pem: &str| sole_certificate(pem.as_bytes()).ok();
    let is_current = certificate(&organisation.ca) == certificate(new_ca);
    if is_current && organisation.former_ca.is_none() {
        return None;
    }

    // Without a CA, the change drops the former one.
    Some(Change::ChangeOrganisation(ChangeOrganisation {
        organisation: organisation.name.clone(),
        revision: organisation.revision,
        ca: (!is_current).then(|| new_ca.into()),
    }))
}

//! The entries that a request to join or to move makes.

use std::collections::BTreeSet;

use super::{
    ChangeRefused, FirstNode, Join, JoinRefusal, JoinRequest,
    acceptance::accept_on_joining,
    checks::{check_address, check_ca, check_key_is_free},
};
use crate::registry::{
    Entry, EntryKey, Hosting, MemberStatus, Node, NodeRole, Organisation, Registry, Role, User,
};
use minidlt_core::{
    crypto::PublicKey,
    types::{Identity, Name, Timestamp},
};

/// An admin could give them to itself anyway.
const ADMIN_ROLES: [Role; 6] = [
    Role::Admin,
    Role::UserInvoker,
    Role::NodeInvoker,
    Role::PolicyInvoker,
    Role::ContractInvoker,
    Role::Submitter,
];

pub fn entries(
    join: &Join,
    registry: &Registry,
    now: Timestamp,
) -> Result<Vec<Entry>, ChangeRefused> {
    join.check(now)?;
    let request = &join.request;
    if request.replaces_recovery_key(registry.rules) {
        return Ok(vec![Entry::Organisation(with_recovery_key(request, registry)?)]);
    }
    let mut organisation =
        if request.moves { moved(request, registry)? } else { admitted(request, registry)? };
    if let Some(host) = &request.host
        && (registry.host_of(host) != host || registry.holders(host, NodeRole::Peer.into()) == 0)
    {
        return Err(JoinRefusal::UnfitHost(host.clone()).into());
    }
    let node = request
        .first_node
        .as_ref()
        .map(|first| node(first, &request.organisation, registry))
        .transpose()?;
    organisation.ca = request.first_node.iter().map(|first| first.ca.as_str()).collect();
    let users = users(request, &node.iter().map(Node::identity).collect(), registry)?;
    // The new admin may get its certificate before the request is approved. A member with its own
    // node has it even earlier, and from then on no host's certificate counts for it.
    let revoke = |user| {
        if request.host.is_some() {
            end_access(user, request.created.min(now), registry)
        } else {
            user
        }
    };
    let users = users.into_iter().map(revoke).map(Entry::User);
    let new_host = request
        .host
        .as_ref()
        .filter(|host| request.moves && *host != registry.host_of(&request.organisation));
    let new_host = new_host
        .and_then(|host| registry.organisations.get(host))
        .map(|host| Organisation { arrivals: host.arrivals + 1, ..host.clone() });
    Ok([organisation]
        .into_iter()
        .chain(new_host)
        .map(Entry::Organisation)
        .chain(node.map(Entry::Node))
        .chain(users)
        .chain(accept_on_joining(request, registry))
        .collect())
}

/// Refuses a name that is taken, or that people could mistake for one that is.
pub fn check_new_name(name: &Name, registry: &Registry) -> Result<(), ChangeRefused> {
    if registry.organisations.contains_key(name) {
        return Err(ChangeRefused::Exists(EntryKey::Organisation(name.clone())));
    }
    let own = skeleton(name);
    match registry.organisations.keys().find(|other| skeleton(other) == own) {
        Some(other) => {
            Err(JoinRefusal::Lookalike { name: name.clone(), organisation: other.clone() }.into())
        }
        None => Ok(()),
    }
}

/// What names that look alike have in common. Names are ASCII.
fn skeleton(name: &Name) -> String {
    let letters = name.as_str().chars().filter(char::is_ascii_alphanumeric).map(|one| {
        match one.to_ascii_lowercase() {
            '0' => 'o',
            '1' | 'i' => 'l',
            other => other,
        }
    });
    letters.into_iter().collect::<String>().replace("rn", "m").replace("vv", "w")
}

fn admitted(request: &JoinRequest, registry: &Registry) -> Result<Organisation, ChangeRefused> {
    check_new_name(&request.organisation, registry)?;
    let host = request.host.clone();
    let requested = request.created;
    let hosting = request.recovery_key.map(|recovery_key| Hosting {
        host,
        former_host: None,
        recovery_key,
        requested,
    });
    let new = Organisation::new(request.organisation.clone(), String::new());
    Ok(Organisation { non_voting: !request.votes, hosting, ..new })
}

/// A move names a time instead of a revision, because the member may have no node left to ask for
/// that. Nor does it change an organisation's revision, or it could outdate each proposal to remove
/// that.
fn hosted<'a>(
    request: &JoinRequest,
    registry: &'a Registry,
) -> Result<(&'a Organisation, Hosting), ChangeRefused> {
    let name = || request.organisation.clone();
    let before =
        registry.organisations.get(&request.organisation).filter(|one| one.standing.is_active());
    let before = before.ok_or_else(|| ChangeRefused::Organisation(name()))?;
    let old = before
        .hosting
        .clone()
        .filter(|old| old.host.is_some())
        .ok_or_else(|| JoinRefusal::NotHosted(name()))?;

    if request.created <= old.requested {
        return Err(JoinRefusal::Superseded(name()).into());
    }
    Ok((before, old))
}

fn with_recovery_key(
    request: &JoinRequest,
    registry: &Registry,
) -> Result<Organisation, ChangeRefused> {
    let (before, old) = hosted(request, registry)?;
    if request.host != old.host || registry.key_of(&request.admin()) != Some(request.admin_key) {
        return Err(JoinRefusal::Superseded(before.name.clone()).into());
    }
    check_key_is_free(&request.signer(), registry)?;
    let hosting = Hosting { recovery_key: request.signer(), requested: request.created, ..old };
    Ok(Organisation { hosting: Some(hosting), ..before.clone() })
}

fn moved(request: &JoinRequest, registry: &Registry) -> Result<Organisation, ChangeRefused> {
    let (before, old) = hosted(request, registry)?;
    if request.signer() != old.recovery_key {
        return Err(JoinRefusal::RecoveryKey(before.name.clone()).into());
    }
    let former_host = if request.host == old.host { old.former_host } else { old.host };
    let hosting = Hosting {
        host: request.host.clone(),
        former_host,
        requested: request.created,
        recovery_key: request.next_recovery_key.unwrap_or(old.recovery_key),
    };
    Ok(Organisation { hosting: Some(hosting), ..before.clone() })
}

fn node(
    first: &FirstNode,
    organisation: &Name,
    registry: &Registry,
) -> Result<Node, ChangeRefused> {
    let identity = Identity::new(first.name.clone(), organisation.clone());
    if registry.users.contains_key(&identity) {
        return Err(ChangeRefused::Exists(EntryKey::User(identity)));
    }
    check_ca(organisation, &first.ca, registry)?;
    check_key_is_free(&first.public_key, registry)?;
    check_address(&first.address, registry)?;
    let node =
        Node::new(identity, first.public_key, [NodeRole::Peer].into(), first.address.clone());
    Ok(Node { candidate: first.validator, ..node })
}

/// The admin, and the other users of a member that moves.
fn users(
    request: &JoinRequest,
    gateways: &BTreeSet<Identity>,
    registry: &Registry,
) -> Result<Vec<User>, ChangeRefused> {
    let admin = admin(request.admin(), request.admin_key, gateways.clone(), registry)?;
    let others = registry.users.values().filter(|user| {
        user.organisation == request.organisation
            && user.name != request.admin
            && user.standing != MemberStatus::Revoked
    });
    let standing = MemberStatus::Suspended;
    let suspended = |user: &User| User {
        standing,
        revision: user.revision + 1,
        gateways: gateways.clone(),
        ..user.clone()
    };
    Ok(others.map(suspended).chain([admin]).collect())
}

/// Revokes the earlier certificates of an admin who is replaced, or whose name the new one takes.
/// They name no signing key, so they would go on reading.
pub fn end_access(mut user: User, issued_before: Timestamp, registry: &Registry) -> User {
    let is_replaced =
        user.roles.contains(&Role::Admin) && registry.users.contains_key(&user.identity());
    if is_replaced && registry.rules.revokes_replaced_admins() {
        let revoked = &mut user.revoked_certificates;
        revoked.issued_before = revoked.issued_before.max(Some(issued_before));
    }
    user
}

/// An admin whom no other admin enrols. It may have been revoked with a stolen key, so its name can
/// be used again.
pub fn admin(
    identity: Identity,
    key: PublicKey,
    gateways: BTreeSet<Identity>,
    registry: &Registry,
) -> Result<User, ChangeRefused> {
    check_key_is_free(&key, registry)?;
    let before = registry.users.get(&identity);
    let mut admin = User::new(identity, key, ADMIN_ROLES.into(), gateways);
    if let Some(before) = before {
        admin.roles.extend(&before.roles);
        admin.revision = before.revision + 1;
        admin.revoked_certificates = before.revoked_certificates.clone();
    }
    Ok(admin)
}

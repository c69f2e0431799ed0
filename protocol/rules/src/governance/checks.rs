//! What a member's name, key, CA, gateways and address must be, and which types must stay open.

use std::collections::BTreeSet;

use super::{ChangeRefused, JoinRefusal, ca};
use crate::registry::{CheckError, EntryKey, MemberStatus, RecordType, Registry, Role};
use minidlt_core::{
    crypto::PublicKey,
    limits::MAX_GATEWAYS,
    types::{Identity, Name},
};

pub fn check_changeable(
    key: impl Fn() -> EntryKey,
    standing: MemberStatus,
    (named, found): (u64, u64),
) -> Result<(), ChangeRefused> {
    if standing == MemberStatus::Revoked {
        return Err(ChangeRefused::Revoked(key()));
    }
    if named != found {
        return Err(ChangeRefused::Stale { key: key(), named, found });
    }
    Ok(())
}

pub fn check_not_hosted(organisation: &Name, registry: &Registry) -> Result<(), JoinRefusal> {
    if registry.host_of(organisation) == organisation {
        Ok(())
    } else {
        Err(JoinRefusal::Hosted(organisation.clone()))
    }
}

/// Checks a new CA. The first version of the rules takes any text.
pub fn check_ca(organisation: &Name, ca: &str, registry: &Registry) -> Result<(), ChangeRefused> {
    if !registry.rules.checks_cas() {
        return Ok(());
    }
    ca::check_by(ca, registry.rules)
        .map_err(|reason| ChangeRefused::BadCa { organisation: organisation.clone(), reason })
}

/// Checks that a new member has a free identity and key. Nodes and users must not share an
/// identity, because endorsers are looked up by identity alone.
pub fn check_new_member(
    identity: &Identity,
    public_key: &PublicKey,
    registry: &Registry,
) -> Result<(), ChangeRefused> {
    if !registry.is_active(&identity.organisation) {
        return Err(ChangeRefused::Organisation(identity.organisation.clone()));
    }
    if registry.users.contains_key(identity) {
        return Err(ChangeRefused::Exists(EntryKey::User(identity.clone())));
    }
    if registry.nodes.contains_key(identity) {
        return Err(ChangeRefused::Exists(EntryKey::Node(identity.clone())));
    }
    check_key_is_free(public_key, registry)
}

pub fn check_key_is_free(public_key: &PublicKey, registry: &Registry) -> Result<(), ChangeRefused> {
    registry
        .owner_of_key(public_key)
        .map_or(Ok(()), |owner| Err(ChangeRefused::KeyTaken(owner.clone())))
}

pub fn check_user(
    roles: &BTreeSet<Role>,
    gateways: &BTreeSet<Identity>,
    registry: &Registry,
) -> Result<(), ChangeRefused> {
    if roles.is_empty() {
        return Err(ChangeRefused::NoRole);
    }
    check_gateways(gateways, registry)
}

pub fn check_gateways(
    gateways: &BTreeSet<Identity>,
    registry: &Registry,
) -> Result<(), ChangeRefused> {
    let what = "gateways of a user";
    let count = gateways.len();
    let limit = MAX_GATEWAYS;
    if count > limit {
        return Err(ChangeRefused::TooMany { what, count, limit });
    }
    let unknown = gateways.iter().find(|gateway| registry.active_node(gateway).is_none());
    unknown.map_or(Ok(()), |gateway| Err(ChangeRefused::Gateway(gateway.clone())))
}

pub fn check_address(address: &str, registry: &Registry) -> Result<(), ChangeRefused> {
    // The node only dials out.
    if address.is_empty() && registry.rules.has_nodes_without_address() {
        return Ok(());
    }
    let port = |(host, port): (&str, &str)| {
        !host.is_empty() && port.parse::<u16>().is_ok_and(|port| port > 0)
    };
    if address.len() > MAX_ADDRESS_BYTES || !address.rsplit_once(':').is_some_and(port) {
        return Err(ChangeRefused::Address(minidlt_core::codec::clip(address)));
    }
    match registry.node_at(address) {
        Some(owner) => {
            Err(ChangeRefused::AddressTaken { address: address.to_owned(), owner: owner.clone() })
        }
        None => Ok(()),
    }
}

/// Standing and privacy apply to all versions of a type. So changing them could stop an agreed step
/// whose target does not exist yet.
pub fn check_stays_open(
    name: &Name,
    after: &RecordType,
    registry: &Registry,
) -> Result<(), ChangeRefused> {
    let Some(before) = registry.record_types.get(name) else { return Ok(()) };
    let advice = if after.standing != before.standing && !after.standing.is_active() {
        "active; to stop its other new records, give it the check `false`"
    } else if after.privacy().is_some() && before.privacy().is_none() {
        "public; make a private type with another name"
    } else {
        return Ok(());
    };
    let Some(reader) = registry.awaiting_type(name) else { return Ok(()) };
    Err(ChangeRefused::BadCheck(CheckError {
        name: format!("of type '{reader}'"),
        reason: format!(
            "an agreed step may still need a new record of type '{name}', which must stay {advice}"
        ),
    }))
}

/// The longest host name (RFC 1035, 2.3.4), a colon and a port.
const MAX_ADDRESS_BYTES: usize = 255 + 6;

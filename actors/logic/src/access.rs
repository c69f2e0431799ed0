//! Who may see private records at a node.

use minidlt_config::Readers;
use minidlt_protocol::{
    registry::Registry,
    types::{Identity, Name},
};
use thiserror::Error;

#[derive(Debug, Error)]
pub enum AccessRefusal {
    #[error("this node shows private records to members of {0}; ask a node of your organisation")]
    OtherOrganisation(Name),
    #[error(
        "{0} has none of the roles that {own} lets read private records at this node",
        own = .0.organisation
    )]
    Role(Identity),
}

/// Checks that a node of `own`, whose operator admits `readers`, shows `who` the private records of
/// their organisation.
pub fn check(
    who: &Identity,
    own: &Name,
    readers: &Readers,
    registry: &Registry,
) -> Result<(), AccessRefusal> {
    if !registry.tenants(own).contains(&who.organisation) {
        return Err(AccessRefusal::OtherOrganisation(own.clone()));
    }

    let user = registry.reader_at(who, own);
    let may_read = match readers {
        Readers::Everybody => user.is_some() || registry.active_node(who).is_some(),
        // The setting names the host's roles, which mean nothing at the members that it hosts.
        Readers::With(_) if who.organisation != *own => user.is_some(),
        Readers::With(roles) => user.is_some_and(|user| !user.roles.is_disjoint(roles)),
    };
    if may_read { Ok(()) } else { Err(AccessRefusal::Role(who.clone())) }
}

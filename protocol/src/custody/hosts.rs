//! Whose nodes have had the private contents of a member.

use crate::{
    registry::{Organisation, Registry},
    types::Name,
};

/// The organisations whose nodes serve a member, or ever did. The current one comes first.
pub fn hosts_of<E>(
    member: &Name,
    registry: &Registry,
    earlier_entries: impl FnOnce() -> Result<Vec<Organisation>, E>,
) -> Result<Vec<Name>, E> {
    let mut hosts = vec![registry.host_of(member).clone()];
    let Some(latest) = registry.organisations.get(member).and_then(former_host) else {
        return Ok(hosts);
    };
    // The entry names only one former host, and its earlier versions name the others.
    let entries = earlier_entries()?;
    let earlier =
        entries.iter().flat_map(|entry| entry.host().into_iter().chain(former_host(entry)));
    for host in [latest].into_iter().chain(earlier) {
        if !hosts.contains(host) {
            hosts.push(host.clone());
        }
    }
    Ok(hosts)
}

pub(super) fn former_host(member: &Organisation) -> Option<&Name> {
    member.hosting.as_ref()?.former_host.as_ref()
}

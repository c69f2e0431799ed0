//! Whose nodes serve an organisation: its own, or those of its host.

use super::{Organisation, Registry, SignerRole, User, role::NodeRole};
use minidlt_core::types::{Identity, Name};

/// The organisations that a node serves: its own, and those that this hosts. One made from a name
/// has only that one.
#[derive(Debug, Clone, Copy)]
pub struct Tenants<'a> {
    pub host: &'a Name,
    registry: Option<&'a Registry>,
}

impl<'a> From<&'a Name> for Tenants<'a> {
    fn from(host: &'a Name) -> Self {
        Self { host, registry: None }
    }
}

impl<'a> Tenants<'a> {
    pub fn contains(self, organisation: &Name) -> bool {
        organisation == self.host
            || self.registry.is_some_and(|all| all.host_of(organisation) == self.host)
    }

    pub fn contains_any<'n>(self, organisations: impl IntoIterator<Item = &'n Name>) -> bool {
        organisations.into_iter().any(|one| self.contains(one))
    }

    /// All but the host.
    pub fn hosted(self) -> impl Iterator<Item = &'a Organisation> {
        let all = self.registry.into_iter().flat_map(|registry| registry.organisations.values());
        all.filter(move |one| one.host() == Some(self.host))
    }

    /// [`Organisation::arrivals`] of the host.
    pub fn arrivals(self) -> u64 {
        self.registry
            .and_then(|all| all.organisations.get(self.host))
            .map_or(0, |host| host.arrivals)
    }
}

impl Registry {
    /// The organisation whose nodes serve this one: its host, or itself.
    pub fn host_of<'a>(&'a self, organisation: &'a Name) -> &'a Name {
        self.organisations.get(organisation).and_then(Organisation::host).unwrap_or(organisation)
    }

    /// How many nodes in good standing an organisation has. Each stores all private records of its
    /// tenants.
    pub fn active_nodes_of(&self, organisation: &Name) -> usize {
        self.nodes
            .iter()
            .filter(|(name, node)| name.organisation == *organisation && node.standing.is_active())
            .count()
    }

    pub fn tenants<'a>(&'a self, host: &'a Name) -> Tenants<'a> {
        Tenants { host, registry: Some(self) }
    }

    /// The organisation whose members sign for this one in a role. A host does so only as a peer,
    /// never as a person.
    pub(crate) fn signs_for<'a>(&'a self, organisation: &'a Name, role: SignerRole) -> &'a Name {
        if role == NodeRole::Peer.into() && self.is_active(organisation) {
            self.host_of(organisation)
        } else {
            organisation
        }
    }

    /// Those that a majority of this role counts. A host's peer counts once.
    pub(crate) fn voters_as(&self, role: SignerRole) -> impl Iterator<Item = &Name> {
        self.voters().filter(move |name| self.signs_for(name, role) == *name)
    }

    /// A user who may read at the nodes of `host`: an active one, or one who was until its
    /// organisation was removed.
    pub fn reader_at(&self, identity: &Identity, host: &Name) -> Option<&User> {
        let was_active =
            |own: &Organisation| own.name == *host && own.last_users.contains(&identity.name);
        let own = || self.organisations.get(&identity.organisation);
        self.users
            .get(identity)
            .filter(|user| user.standing.is_active() || own().is_some_and(was_active))
    }
}

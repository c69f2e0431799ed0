//! What must hold after every change: each organisation has an active admin, there is a validator,
//! every policy can be met, and no limit is exceeded.
//!
//! Only entries that the change touched are checked, so its cost hardly grows with the network. The
//! policies of contracts are not checked, so they cannot prevent anybody from leaving. A contract
//! whose policy cannot be met any more is disabled at the end of the block.

use super::{Change, ChangeRefused};
use crate::registry::{
    Entry, EntryKey, MAX_BOOKS, MAX_TYPE_VERSIONS, MemberStatus, Node, Organisation, Registry,
    Role, User, policies,
};
use minidlt_core::{
    limits::{
        MAX_MEMBERS, MAX_NODES_PER_ORGANISATION, MAX_OWN_ROLES, MAX_POLICIES, MAX_RECORD_TYPES,
        MAX_USERS_PER_ORGANISATION, MAX_VALIDATORS,
    },
    types::{Identity, Name, RulesVersion},
};

/// Limit: organisations, nodes and users without a vote, each. A host may admit them alone, and
/// must leave room for others.
const MAX_NON_VOTING: usize = MAX_MEMBERS / 4 * 3;

/// Limit: how many times its limit of nodes or users an organisation may have with revoked ones.
/// Beyond the limit itself, each needs the policy `organisations`.
const REVOKED_FACTOR: usize = 4;

/// The nodes, or the users, of one organisation.
///
/// Revoked ones stay in the registry. From version 6 of the rules on, they cannot use up its limit:
/// otherwise an operator could prevent its own replacement.
pub(super) struct MemberCount {
    all: usize,
    revoked: usize,
    limit: usize,
}

impl MemberCount {
    pub fn of_nodes(organisation: &Name, registry: &Registry) -> Self {
        let nodes = registry.nodes.values().filter(|node| node.organisation == *organisation);
        Self::of(nodes.map(|node| node.standing), MAX_NODES_PER_ORGANISATION)
    }

    pub fn of_users(organisation: &Name, registry: &Registry) -> Self {
        let users = registry.users.values().filter(|user| user.organisation == *organisation);
        Self::of(users.map(|user| user.standing), MAX_USERS_PER_ORGANISATION)
    }

    fn of(members: impl Iterator<Item = MemberStatus>, limit: usize) -> Self {
        let mut count = Self { all: 0, revoked: 0, limit };
        for standing in members {
            count.all += 1;
            count.revoked += usize::from(standing == MemberStatus::Revoked);
        }
        count
    }

    /// Returns whether there is room for one more only if revoked ones are left out. The other
    /// members must then agree, so that no organisation can grow the registry alone.
    pub fn needs_approval(&self, rules: RulesVersion) -> bool {
        rules.frees_own_limits_on_revocation()
            && self.all >= self.limit
            && self.all - self.revoked < self.limit
    }

    fn check(&self, what: &'static str, rules: RulesVersion) -> Result<(), ChangeRefused> {
        if !rules.frees_own_limits_on_revocation() {
            return at_most(what, self.all, self.limit);
        }
        at_most(what, self.all - self.revoked, self.limit)?;
        at_most(what, self.all, REVOKED_FACTOR * self.limit)
    }
}

/// The record types whose policies need not be meetable after a change. A move changes the nodes
/// that they may need, and no policy may prevent it. Afterwards, such a type must not prevent other
/// changes either.
pub fn excused_types(change: &Change, registry: &Registry) -> Vec<Name> {
    let moves = matches!(change, Change::Join(join) if join.request.moves);
    let has_hosted = registry.organisations.values().any(|one| one.hosting.is_some());
    registry
        .record_types
        .keys()
        .filter(|name| moves || (has_hosted && record_type(registry, name).is_err()))
        .cloned()
        .collect()
}

/// Checks a registry after the entries of `keys` were replaced. `before` has the replaced ones.
pub fn check(
    registry: &Registry,
    keys: &[EntryKey],
    before: &[Option<Entry>],
    excused: &[Name],
) -> Result<(), ChangeRefused> {
    bounds(registry)?;
    if registry.users.len().max(registry.nodes.len()) > MAX_NON_VOTING {
        non_voting_bounds(registry)?;
    }
    for (key, replaced) in keys.iter().zip(before) {
        // A genesis may have more members of one organisation. They can still be changed, except by
        // the first version of the rules.
        let is_counted = replaced.is_none() || !registry.rules.limits_only_new_members();
        match key {
            EntryKey::User(user) => {
                admin_left(registry, &user.organisation)?;
                let own_roles = registry.users.get(user).map_or(0, User::own_roles);
                at_most("roles of the network's own for one user", own_roles, MAX_OWN_ROLES)?;
                if is_counted {
                    let count = MemberCount::of_users(&user.organisation, registry);
                    count.check("users of this organisation", registry.rules)?;
                }
            }
            EntryKey::Organisation(name) => admin_left(registry, name)?,
            EntryKey::Policy(name) => policy(registry, name.as_str())?,
            EntryKey::RecordType(name) => record_type(registry, name)?,
            EntryKey::Node(node) if is_counted => {
                let count = MemberCount::of_nodes(&node.organisation, registry);
                count.check("nodes of this organisation", registry.rules)?;
            }
            EntryKey::Node(_)
            | EntryKey::Contract(_)
            | EntryKey::Book(_)
            | EntryKey::ValidatorSet(_)
            | EntryKey::Rules => {}
        }
    }
    let orderers =
        before.iter().flatten().any(|entry| matches!(entry, Entry::Node(node) if node.votes()));
    if orderers && registry.orderers().as_slice().is_empty() {
        return Err(ChangeRefused::NoOrderer);
    }
    if keys.iter().zip(before).any(|(key, before)| may_lack(key, before.as_ref())) {
        // Members may have stored policies that nothing uses. Only the first version of the rules
        // lets these prevent others from leaving.
        let holds =
            |name: &&str| !registry.rules.ignores_unused_policies() || policies::is_used(name);
        let all = registry.policies.keys().map(Name::as_str).filter(holds).chain(policies::ALL);
        all.into_iter().try_for_each(|name| policy(registry, name))?;
        registry
            .record_types
            .keys()
            .filter(|name| !excused.contains(name))
            .try_for_each(|name| record_type(registry, name))?;
    }
    Ok(())
}

/// Whether this change may make a policy impossible to meet: it can take a signer away, or change
/// what a majority is.
fn may_lack(key: &EntryKey, before: Option<&Entry>) -> bool {
    match key {
        EntryKey::Organisation(_) => true,
        EntryKey::User(_) | EntryKey::Node(_) => before.is_some(),
        EntryKey::Policy(_)
        | EntryKey::RecordType(_)
        | EntryKey::Contract(_)
        | EntryKey::Book(_) => false,
        EntryKey::ValidatorSet(_) | EntryKey::Rules => false,
    }
}

/// Revoked members count only in the first version of the rules. There, a few organisations can use
/// up all members that a network may have, for ever. Those of one organisation always count, so the
/// registry stays limited.
fn bounds(registry: &Registry) -> Result<(), ChangeRefused> {
    let counts = |standing| {
        !registry.rules.frees_network_limits_on_revocation() || standing != MemberStatus::Revoked
    };
    let organisations = registry.organisations.values().filter(|one| counts(one.standing)).count();
    let nodes = registry.nodes.values().filter(|one| counts(one.standing)).count();
    let users = registry.users.values().filter(|one| counts(one.standing)).count();
    let counts = [
        ("organisations", organisations, MAX_MEMBERS),
        ("nodes", nodes, MAX_MEMBERS),
        ("users", users, MAX_MEMBERS),
        ("policies", registry.policies.len(), MAX_POLICIES),
        ("record types", registry.record_types.len(), MAX_RECORD_TYPES),
        ("earlier versions of record types", registry.earlier_versions.count(), MAX_TYPE_VERSIONS),
        ("books", registry.books.len(), MAX_BOOKS),
        (
            "orderers",
            registry.nodes.values().filter(|node| Node::votes(node)).count(),
            MAX_VALIDATORS,
        ),
    ];
    counts.into_iter().try_for_each(|(what, count, limit)| at_most(what, count, limit))
}

fn non_voting_bounds(registry: &Registry) -> Result<(), ChangeRefused> {
    let lacks_vote = |one: &Organisation| one.non_voting && one.standing.is_active();
    let counts = |member: &&Identity| {
        registry.organisations.get(&member.organisation).is_some_and(lacks_vote)
    };
    // Each organisation has a user.
    at_most("users", registry.users.keys().filter(counts).count(), MAX_NON_VOTING)?;
    at_most("nodes", registry.nodes.keys().filter(counts).count(), MAX_NON_VOTING)
}

pub fn at_most(what: &'static str, count: usize, limit: usize) -> Result<(), ChangeRefused> {
    if count > limit { Err(ChangeRefused::TooMany { what, count, limit }) } else { Ok(()) }
}

fn admin_left(registry: &Registry, organisation: &Name) -> Result<(), ChangeRefused> {
    if registry.is_active(organisation) && registry.holders(organisation, Role::Admin.into()) == 0 {
        return Err(ChangeRefused::NoAdmin(organisation.clone()));
    }
    Ok(())
}

fn policy(registry: &Registry, name: &str) -> Result<(), ChangeRefused> {
    let Some((name, policy)) = name.parse::<Name>().ok().zip(registry.policy(name)) else {
        return Ok(());
    };
    let checked = policy.check(false).and_then(|()| policy.check_meetable(registry));
    checked.map_err(|reason| ChangeRefused::BadPolicy { name, reason })
}

fn record_type(registry: &Registry, name: &Name) -> Result<(), ChangeRefused> {
    let checked =
        registry.record_types.get(name).map_or(Ok(()), |found| found.check_policies(registry));
    checked.map_err(|reason| ChangeRefused::BadTypePolicy { name: name.clone(), reason })
}

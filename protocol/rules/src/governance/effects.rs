//! The effect of each change: which entries it replaces. A change that would break an invariant
//! ([`super::invariants`]) has no effect.

use super::{
    AddOrganisation, Change, ChangeNode, ChangeOrganisation, ChangeRefused, ChangeUser, EnrolNode,
    EnrolUser, RemoveOrganisation, ReplaceAdmin, RevokeCertificates, SetVote,
    acceptance::{accept_record_type, accept_with_change},
    checks::{
        check_address, check_ca, check_changeable, check_gateways, check_key_is_free,
        check_new_member, check_not_hosted, check_user,
    },
    definitions::{set_book, set_policy, set_record_type},
    invariants, joining,
};
use crate::registry::{
    Entry, EntryKey, FormerKey, MemberStatus, Node, Organisation, Registry, Revocations, Role, User,
};
use minidlt_core::{
    limits::CLOCK_WINDOW_MILLIS,
    types::{Identity, Timestamp},
};

/// Limit: certificates of one member that are revoked by serial number. Revoke further ones by
/// their time of issue.
const MAX_REVOKED_SERIALS: usize = 32;

/// [Applies](apply_signed) a change whose signers are not known yet, and so accept nothing.
pub fn apply(
    change: &Change,
    registry: &mut Registry,
    created: Timestamp,
) -> Result<Vec<EntryKey>, ChangeRefused> {
    apply_signed(change, &[], registry, created)
}

/// Applies a change in a block created at `created`, and returns the keys of the changed entries.
/// On an error, the registry stays as it was.
pub fn apply_signed(
    change: &Change,
    signers: &[Identity],
    registry: &mut Registry,
    created: Timestamp,
) -> Result<Vec<EntryKey>, ChangeRefused> {
    let entries = signed_entries(change, signers, registry, created)?;
    let keys: Vec<EntryKey> = entries.iter().map(Entry::key).collect();
    let excused = invariants::excused_types(change, registry);

    let earlier_versions = registry.earlier_versions.clone();
    registry.keep_versions(&entries);
    let before: Vec<Option<Entry>> = entries.into_iter().map(|entry| registry.put(entry)).collect();

    if let Err(broken) = invariants::check(registry, &keys, &before, &excused) {
        for (key, entry) in keys.iter().zip(before) {
            registry.take(key);
            entry.map(|entry| registry.put(entry));
        }
        registry.earlier_versions = earlier_versions;
        return Err(broken);
    }
    Ok(keys)
}

/// Returns the entries as a change with these signers leaves them. It checks no invariants, so use
/// it alone only for a change that is known to have succeeded.
pub fn signed_entries(
    change: &Change,
    signers: &[Identity],
    registry: &Registry,
    created: Timestamp,
) -> Result<Vec<Entry>, ChangeRefused> {
    let mut entries = entries(change, registry, created)?;
    if let Some(set) = change.definitions() {
        accept_with_change(set, signers, &mut entries, registry)?;
    }
    Ok(entries)
}

/// Returns the [entries of a change](signed_entries), without what its signers accept.
pub fn entries(
    change: &Change,
    registry: &Registry,
    created: Timestamp,
) -> Result<Vec<Entry>, ChangeRefused> {
    Ok(match change {
        Change::EnrolUser(enrol) => vec![Entry::User(enrol_user(enrol, registry)?)],
        Change::ChangeUser(change) => vec![Entry::User(change_user(change, registry)?)],
        Change::EnrolNode(enrol) => vec![Entry::Node(enrol_node(enrol, registry)?)],
        Change::ChangeNode(change) => vec![Entry::Node(change_node(change, registry, created)?)],
        Change::AddOrganisation(add) => add_organisation(add, registry)?,
        Change::ChangeOrganisation(change) => {
            vec![Entry::Organisation(change_organisation(change, registry)?)]
        }
        Change::RemoveOrganisation(remove) => remove_organisation(remove, registry)?,
        Change::SetPolicy(set) => vec![set_policy(set, registry)?],
        Change::SetRecordType(set) => set_record_type(set, registry, created)?,
        Change::AcceptRecordType(accept) => vec![accept_record_type(accept, registry)?],
        Change::SetBook(set) => vec![set_book(set, registry)?],
        Change::CloseBook(close) => vec![super::books::close(close, registry, created)?],
        Change::SetDefinitions(set) => {
            set.entries(registry, created).map_err(|mut refusals| refusals.remove(0).reason)?
        }
        Change::Join(join) => joining::entries(join, registry, created)?,
        Change::SetVote(set) => vec![Entry::Organisation(set_vote(set, registry)?)],
        Change::RevokeCertificates(revoke) => vec![revoke_certificates(revoke, registry, created)?],
        Change::ReplaceAdmin(replace) => replace_admin(replace, registry, created)?,
    })
}

fn enrol_user(enrol: &EnrolUser, registry: &Registry) -> Result<User, ChangeRefused> {
    check_new_member(&enrol.user, &enrol.public_key, registry)?;
    check_user(&enrol.roles, &enrol.gateways, registry)?;
    Ok(User::new(enrol.user.clone(), enrol.public_key, enrol.roles.clone(), enrol.gateways.clone()))
}

/// Returns the user's entry after a change of key, roles, gateways or standing.
fn change_user(change: &ChangeUser, registry: &Registry) -> Result<User, ChangeRefused> {
    let key = || EntryKey::User(change.user.clone());
    let before = registry.users.get(&change.user).ok_or_else(|| ChangeRefused::Missing(key()))?;

    // From version 4 of the rules on, a suspension may name an old revision. Otherwise a thief
    // could make each suspension stale by replacing the user's key again.
    let suspends = matches!(
        change,
        ChangeUser {
            public_key: None,
            roles: None,
            gateways: None,
            standing: Some(MemberStatus::Suspended),
            ..
        }
    );
    let named = if suspends && registry.rules.suspends_despite_later_revisions() {
        change.revision.max(before.revision)
    } else {
        change.revision
    };
    check_changeable(key, before.standing, (named, before.revision))?;

    let mut user = before.clone();
    if let Some(public_key) = change.public_key {
        check_key_is_free(&public_key, registry)?;
        user.public_key = public_key;
    }
    if let Some(roles) = &change.roles {
        user.roles.clone_from(roles);
    }
    if let Some(gateways) = &change.gateways {
        user.gateways.clone_from(gateways);
        check_gateways(gateways, registry)?;
    }
    user.standing = change.standing.unwrap_or(user.standing);

    if user.roles.is_empty() {
        return Err(ChangeRefused::NoRole);
    }
    if user == *before {
        return Err(ChangeRefused::Nothing(key()));
    }

    user.revision += 1;
    Ok(user)
}

fn enrol_node(enrol: &EnrolNode, registry: &Registry) -> Result<Node, ChangeRefused> {
    check_new_member(&enrol.node, &enrol.public_key, registry)?;
    check_not_hosted(&enrol.node.organisation, registry)?;
    check_address(&enrol.address, registry)?;
    if enrol.roles.is_empty() {
        return Err(ChangeRefused::NoRole);
    }
    Ok(Node::new(enrol.node.clone(), enrol.public_key, enrol.roles.clone(), enrol.address.clone()))
}

/// Returns the node's entry after a change of key, address, roles or standing.
fn change_node(
    change: &ChangeNode,
    registry: &Registry,
    created: Timestamp,
) -> Result<Node, ChangeRefused> {
    let key = || EntryKey::Node(change.node.clone());
    let before = registry.nodes.get(&change.node).ok_or_else(|| ChangeRefused::Missing(key()))?;
    check_changeable(key, before.standing, (change.revision, before.revision))?;

    let mut node = before.clone();
    match (change.public_key, change.former_key) {
        (Some(public_key), former) => {
            check_key_is_free(&public_key, registry)?;
            if former.is_some_and(|former| former.until <= created) {
                return Err(ChangeRefused::FormerKey);
            }
            node.public_key = public_key;
            node.former_key = former
                .map(|former| FormerKey { public_key: before.public_key, until: former.until });
        }
        (None, Some(_)) => return Err(ChangeRefused::FormerKey),
        (None, None) => {}
    }

    if let Some(address) = change.address.as_ref().filter(|address| **address != before.address) {
        check_address(address, registry)?;
        node.address.clone_from(address);
    }
    if let Some(roles) = &change.roles {
        node.roles.clone_from(roles);
        node.candidate = false;
    }
    node.standing = change.standing.unwrap_or(node.standing);

    if node.roles.is_empty() {
        return Err(ChangeRefused::NoRole);
    }
    if node == *before {
        return Err(ChangeRefused::Nothing(key()));
    }

    node.revision += 1;
    Ok(node)
}

/// Adds revoked certificates to the entry of a node or user. The change names no revision, so that
/// no other change can make it stale.
fn revoke_certificates(
    revoke: &RevokeCertificates,
    registry: &Registry,
    now: Timestamp,
) -> Result<Entry, ChangeRefused> {
    let RevokeCertificates { member, issued_before, serials } = revoke;
    if *issued_before > Some(now.plus_millis(CLOCK_WINDOW_MILLIS)) {
        return Err(ChangeRefused::FutureRevocation);
    }

    let add = |key: EntryKey, standing, before: &Revocations| {
        check_changeable(|| key.clone(), standing, (0, 0))?;
        let after = Revocations {
            issued_before: before.issued_before.max(*issued_before),
            serials: &before.serials | serials,
        };
        invariants::at_most(
            "serial numbers (revoke by time of issue instead)",
            after.serials.len(),
            MAX_REVOKED_SERIALS,
        )?;
        if after == *before { Err(ChangeRefused::Nothing(key)) } else { Ok(after) }
    };

    if let Some(node) = registry.nodes.get(member) {
        let revoked_certificates =
            add(EntryKey::Node(member.clone()), node.standing, &node.revoked_certificates)?;
        return Ok(Entry::Node(Node {
            revoked_certificates,
            revision: node.revision + 1,
            ..node.clone()
        }));
    }

    let key = EntryKey::User(member.clone());
    let user = registry.users.get(member).ok_or_else(|| ChangeRefused::Missing(key.clone()))?;
    let revoked_certificates = add(key, user.standing, &user.revoked_certificates)?;
    Ok(Entry::User(User { revoked_certificates, revision: user.revision + 1, ..user.clone() }))
}

/// Installs the requested admin. The organisation's other admins are suspended, because a thief may
/// have enrolled them.
fn replace_admin(
    replace: &ReplaceAdmin,
    registry: &Registry,
    now: Timestamp,
) -> Result<Vec<Entry>, ChangeRefused> {
    let request = &replace.request;
    let own = &replace.request.admin.organisation;
    let key = || EntryKey::Organisation(own.clone());
    let before = registry.organisations.get(own).ok_or_else(|| ChangeRefused::Missing(key()))?;
    check_changeable(key, before.standing, (request.revision, before.revision))?;
    check_not_hosted(own, registry)?;
    replace.check_by(&before.ca, now, registry.rules)?;
    if registry.nodes.contains_key(&request.admin) {
        return Err(ChangeRefused::Exists(EntryKey::Node(request.admin.clone())));
    }

    let nodes = registry
        .nodes
        .values()
        .filter(|node| node.organisation == *own && node.standing.is_active());
    let gateways = registry
        .users
        .get(&request.admin)
        .map_or_else(|| nodes.take(1).map(Node::identity).collect(), |user| user.gateways.clone());
    let admin = joining::admin(request.admin.clone(), request.public_key, gateways, registry)?;

    let others = replace.former_admins(registry).filter(|user| user.name != request.admin.name);
    let others = others.map(|user| User {
        standing: MemberStatus::Suspended,
        revision: user.revision + 1,
        ..user.clone()
    });

    // The new revision ensures that the approval is used only once, and shows in the organisation's
    // history.
    let organisation =
        Entry::Organisation(Organisation { revision: before.revision + 1, ..before.clone() });
    let users =
        others.chain([admin]).map(|user| Entry::User(joining::end_access(user, now, registry)));
    Ok([organisation].into_iter().chain(users).collect())
}

fn add_organisation(
    add: &AddOrganisation,
    registry: &Registry,
) -> Result<Vec<Entry>, ChangeRefused> {
    let organisation = Organisation::new(add.organisation.clone(), add.ca.clone());
    if registry.organisations.contains_key(&add.organisation) {
        return Err(ChangeRefused::Exists(EntryKey::Organisation(add.organisation.clone())));
    }
    check_ca(&add.organisation, &add.ca, registry)?;

    let admin = Identity::new(add.admin.name.clone(), add.organisation.clone());
    check_key_is_free(&add.admin.public_key, registry)?;
    check_gateways(&add.admin.gateways, registry)?;
    let roles = add.admin.roles.iter().copied().chain([Role::Admin]).collect();
    let admin = User::new(admin, add.admin.public_key, roles, add.admin.gateways.clone());
    Ok(vec![Entry::Organisation(organisation), Entry::User(admin)])
}

fn change_organisation(
    change: &ChangeOrganisation,
    registry: &Registry,
) -> Result<Organisation, ChangeRefused> {
    let key = || EntryKey::Organisation(change.organisation.clone());
    let before = registry
        .organisations
        .get(&change.organisation)
        .ok_or_else(|| ChangeRefused::Missing(key()))?;
    check_changeable(key, before.standing, (change.revision, before.revision))?;
    check_not_hosted(&change.organisation, registry)?;

    let mut organisation = before.clone();
    organisation.former_ca = None;
    if let Some(ca) = change.ca.as_ref().filter(|ca| **ca != before.ca) {
        check_ca(&change.organisation, ca, registry)?;
        organisation.former_ca = Some(std::mem::replace(&mut organisation.ca, ca.clone()));
    }

    if organisation == *before {
        return Err(ChangeRefused::Nothing(key()));
    }
    organisation.revision += 1;
    Ok(organisation)
}

fn set_vote(set: &SetVote, registry: &Registry) -> Result<Organisation, ChangeRefused> {
    let key = || EntryKey::Organisation(set.organisation.clone());
    let before = registry
        .organisations
        .get(&set.organisation)
        .ok_or_else(|| ChangeRefused::Missing(key()))?;
    check_changeable(key, before.standing, (set.revision, before.revision))?;
    if set.votes != before.non_voting {
        return Err(ChangeRefused::Nothing(key()));
    }
    Ok(Organisation { non_voting: !set.votes, revision: before.revision + 1, ..before.clone() })
}

/// Revokes an organisation with all its nodes and users.
fn remove_organisation(
    remove: &RemoveOrganisation,
    registry: &Registry,
) -> Result<Vec<Entry>, ChangeRefused> {
    let key = || EntryKey::Organisation(remove.organisation.clone());
    let before = registry
        .organisations
        .get(&remove.organisation)
        .ok_or_else(|| ChangeRefused::Missing(key()))?;
    check_changeable(key, before.standing, (remove.revision, before.revision))?;

    let revoked = MemberStatus::Revoked;
    let nodes = registry.nodes.values().filter(|node| node.organisation == remove.organisation);
    let nodes = nodes.filter(|node| node.standing != revoked);
    let nodes =
        nodes.map(|node| Node { standing: revoked, revision: node.revision + 1, ..node.clone() });

    let users = registry.users.values().filter(|user| user.organisation == remove.organisation);
    let active = users
        .clone()
        .filter(|user| user.standing.is_active() && registry.rules.remembers_last_users());
    let last_users = active.map(|user| user.name.clone()).collect();
    let organisation = Organisation {
        standing: revoked,
        revision: before.revision + 1,
        last_users,
        ..before.clone()
    };

    let users = users.filter(|user| user.standing != revoked);
    let users =
        users.map(|user| User { standing: revoked, revision: user.revision + 1, ..user.clone() });
    let members = nodes.map(Entry::Node).chain(users.map(Entry::User));
    Ok([Entry::Organisation(organisation)].into_iter().chain(members).collect())
}

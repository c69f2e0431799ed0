//! Changes of members, organisations and policies. Tests each change and each refusal.

mod any_changes;
pub mod blocks;
mod cas;
mod causes;
mod joining;
mod revocation;
mod rules_6;
mod rules_version;
mod validators;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::LazyLock,
};

use minidlt_protocol::{
    crypto::PublicKey,
    genesis::Genesis,
    governance::{
        AddOrganisation, Change, ChangeNode, ChangeOrganisation, ChangeRefused, ChangeUser,
        EnrolNode, EnrolUser, FirstAdmin, FormerKeyFor, RemoveOrganisation, SetPolicy, apply,
        permit,
    },
    limits::{MAX_ENDORSEMENTS, MAX_GATEWAYS, MAX_MEMBERS, MAX_USERS_PER_ORGANISATION},
    registry::{
        Entry, EntryKey, MemberStatus, NodeRole, Organisation, Policy, Registry, Role, SignerRole,
        User, VALIDATOR_UPDATE_DELAY, ValidatorEpoch, default_policy,
    },
    types::{Height, Identity, RulesVersion, Timestamp},
};

use crate::common::{
    ADMIN, ADMINS, AUDITOR, BROKER, NOW, Network, TRADER, identity, key, name, node, node_key,
};

static NETWORK: LazyLock<Network> = LazyLock::new(Network::bft);

fn public(seed: u8) -> PublicKey {
    key(seed).public_key()
}

fn admins(count: usize) -> Vec<Identity> {
    ADMINS[..count].iter().map(|(who, _)| identity(who)).collect()
}

fn enrol(who: &str, seed: u8, roles: &[Role]) -> Change {
    let user = identity(who);
    let gateways = BTreeSet::from([node(0)]);
    Change::EnrolUser(EnrolUser {
        user,
        public_key: public(seed),
        roles: roles.iter().copied().collect(),
        gateways,
    })
}

pub fn change_user(who: &str, revision: u64) -> ChangeUser {
    let user = identity(who);
    ChangeUser { user, revision, public_key: None, roles: None, gateways: None, standing: None }
}

fn change_node(who: Identity, revision: u64) -> ChangeNode {
    let node = who;
    ChangeNode {
        node,
        revision,
        public_key: None,
        former_key: None,
        roles: None,
        address: None,
        standing: None,
    }
}

fn enrol_node(who: &str, seed: u8, roles: &[NodeRole]) -> Change {
    let node = identity(who);
    let address = format!("127.0.0.1:{}", 5_000 + u16::from(seed));
    Change::EnrolNode(EnrolNode {
        node,
        public_key: public(seed),
        roles: roles.iter().copied().collect(),
        address,
    })
}

fn add_organisation(organisation: &str, seed: u8) -> Change {
    let admin = FirstAdmin {
        name: name("admin"),
        public_key: public(seed),
        roles: [Role::NodeInvoker, Role::UserInvoker].into(),
        gateways: [node(0)].into(),
    };
    Change::AddOrganisation(AddOrganisation {
        organisation: name(organisation),
        ca: cas::certificate(cas::GOOD).into(),
        admin,
    })
}

/// A genesis in which the admin of each organisation has all roles for changes.
fn governed_genesis() -> Genesis {
    let mut genesis = NETWORK.genesis.clone();
    for user in &mut genesis.users {
        if user.roles.contains(&Role::Admin) {
            user.roles.extend([Role::NodeInvoker, Role::PolicyInvoker, Role::UserInvoker]);
        }
    }
    genesis.policies = BTreeMap::new();
    genesis
}

pub fn registry() -> Registry {
    governed_genesis().registry()
}

fn registry_under(rules: RulesVersion) -> Registry {
    Genesis { rules, ..governed_genesis() }.registry()
}

/// Makes a change by these signers, if they may. The first one is the author.
fn attempt(
    registry: &mut Registry,
    change: &Change,
    signers: &[Identity],
) -> Result<Vec<EntryKey>, ChangeRefused> {
    permit(change, signers, registry)?;
    apply(change, registry, NOW)
}

pub fn refused(change: &Change, signers: &[Identity]) -> ChangeRefused {
    let before = registry();
    let mut after = registry();
    let refused = attempt(&mut after, change, signers).expect_err("it is refused");
    assert_eq!(before, after, "what is refused changes nothing");
    refused
}

#[test]
fn users_are_enrolled_changed_suspended_and_revoked() {
    let mut registry = registry();
    let by = admins(1);
    let who = identity("new@Org01");
    attempt(&mut registry, &enrol("new@Org01", 50, &[Role::Submitter]), &by).unwrap();
    assert_eq!(registry.key_of(&who), Some(public(50)));
    let change = ChangeUser {
        public_key: Some(public(51)),
        roles: Some([Role::Auditor].into()),
        standing: Some(MemberStatus::Suspended),
        ..change_user("new@Org01", 0)
    };
    attempt(&mut registry, &Change::ChangeUser(change), &by).unwrap();
    assert_eq!(registry.active_user(&who), None, "suspended");
    assert_eq!((registry.users[&who].revision, registry.owner_of_key(&public(50))), (1, None));
    let resume = ChangeUser { standing: Some(MemberStatus::Active), ..change_user("new@Org01", 1) };
    attempt(&mut registry, &Change::ChangeUser(resume), &by).unwrap();
    assert_eq!(registry.active_user(&who).map(|user| user.public_key), Some(public(51)));
    let revoke =
        ChangeUser { standing: Some(MemberStatus::Revoked), ..change_user("new@Org01", 2) };
    attempt(&mut registry, &Change::ChangeUser(revoke), &by).unwrap();
    let again = ChangeUser { standing: Some(MemberStatus::Active), ..change_user("new@Org01", 3) };
    let key = || EntryKey::User(who.clone());
    assert_eq!(
        attempt(&mut registry, &Change::ChangeUser(again), &by),
        Err(ChangeRefused::Revoked(key()))
    );
    let anew = enrol("new@Org01", 52, &[Role::Submitter]);
    assert_eq!(attempt(&mut registry, &anew, &by), Err(ChangeRefused::Exists(key())));
}

#[test]
fn roles_are_needed_to_change_a_user() {
    let new = |roles: &[Role]| enrol("new@Org01", 50, roles);
    let role = |author: &str, roles| ChangeRefused::Role { author: identity(author), roles };
    let users: &[Role] = &[Role::UserInvoker, Role::Admin];
    assert_eq!(refused(&new(&[Role::Submitter]), &[identity(TRADER.0)]), role(TRADER.0, users));
    let other = ChangeRefused::OtherOrganisation {
        author: identity("admin@Org02"),
        organisation: name("Org01"),
    };
    assert_eq!(refused(&new(&[Role::Submitter]), &[identity("admin@Org02")]), other);
    let nobody = identity("nobody@Org01");
    assert_eq!(
        refused(&new(&[Role::Submitter]), std::slice::from_ref(&nobody)),
        ChangeRefused::Author(nobody.clone())
    );
    let endorsed = [identity(TRADER.0), identity(ADMIN.0)];
    assert_eq!(
        refused(&new(&[Role::Submitter]), &endorsed),
        role(TRADER.0, users),
        "an endorser is no author"
    );

    // Only admins may give the role of an admin, or change the key of one.
    let mut registry = registry();
    attempt(&mut registry, &enrol("clerk@Org01", 60, &[Role::UserInvoker]), &admins(1)).unwrap();
    let clerk = [identity("clerk@Org01")];
    assert_eq!(
        attempt(&mut registry, &new(&[Role::Submitter]), &clerk).map(|keys| keys.len()),
        Ok(1)
    );
    let alone = Err(role("clerk@Org01", &[Role::Admin]));
    assert_eq!(attempt(&mut registry, &enrol("x@Org01", 61, &[Role::Admin]), &clerk), alone);
    let promote = ChangeUser { roles: Some([Role::Admin].into()), ..change_user("clerk@Org01", 0) };
    assert_eq!(attempt(&mut registry, &Change::ChangeUser(promote), &clerk), alone);
    let usurp = ChangeUser { public_key: Some(public(62)), ..change_user("admin@Org01", 0) };
    assert_eq!(attempt(&mut registry, &Change::ChangeUser(usurp), &clerk), alone);
}

#[test]
fn changes_of_users_have_named_refusals() {
    let by = admins(1);
    let taken = enrol("trader@Org01", 50, &[Role::Submitter]);
    assert_eq!(refused(&taken, &by), ChangeRefused::Exists(EntryKey::User(identity(TRADER.0))));
    let named_as_node = enrol("node0@Org01", 50, &[Role::Submitter]);
    assert_eq!(refused(&named_as_node, &by), ChangeRefused::Exists(EntryKey::Node(node(0))));
    let same_key = enrol("new@Org01", TRADER.1, &[Role::Submitter]);
    assert_eq!(refused(&same_key, &by), ChangeRefused::KeyTaken(identity(TRADER.0)));
    assert_eq!(refused(&enrol("new@Org01", 50, &[]), &by), ChangeRefused::NoRole);
    let stale = ChangeUser { standing: Some(MemberStatus::Suspended), ..change_user(TRADER.0, 1) };
    let key = || EntryKey::User(identity(TRADER.0));
    assert_eq!(
        refused(&Change::ChangeUser(stale), &by),
        ChangeRefused::Stale { key: key(), named: 1, found: 0 }
    );
    assert_eq!(
        refused(&Change::ChangeUser(change_user(TRADER.0, 0)), &by),
        ChangeRefused::Nothing(key())
    );
    let missing = Change::ChangeUser(change_user("who@Org01", 0));
    assert_eq!(
        refused(&missing, &by),
        ChangeRefused::Missing(EntryKey::User(identity("who@Org01")))
    );
    let gateway =
        ChangeUser { gateways: Some([identity("node9@Org01")].into()), ..change_user(TRADER.0, 0) };
    assert_eq!(
        refused(&Change::ChangeUser(gateway), &by),
        ChangeRefused::Gateway(identity("node9@Org01"))
    );
    let what = "gateways of a user";
    let count = MAX_GATEWAYS + 1;
    let limit = MAX_GATEWAYS;
    let gateways = Some((0..count).map(|n| identity(&format!("node{n}@Org01"))).collect());
    let many =
        refused(&Change::ChangeUser(ChangeUser { gateways, ..change_user(TRADER.0, 0) }), &by);
    assert_eq!(
        (many.kind(), many.clone()),
        ("too-many", ChangeRefused::TooMany { what, count, limit })
    );
    for last in [
        ChangeUser { standing: Some(MemberStatus::Suspended), ..change_user(ADMIN.0, 0) },
        ChangeUser { roles: Some([Role::Submitter].into()), ..change_user(ADMIN.0, 0) },
    ] {
        assert_eq!(refused(&Change::ChangeUser(last), &by), ChangeRefused::NoAdmin(name("Org01")));
    }
    let text = serde_json::json!({"enrol_user": {"user": {"name": "x", "organisation": "Org01"},
        "public_key": public(50), "roles": ["King"], "gateways": []}});
    assert!(
        serde_json::from_value::<Change>(text).unwrap_err().to_string().contains("King"),
        "no role has capitals"
    );
}

#[test]
fn changes_of_nodes_need_endorsements_only_for_validators() {
    let mut registry = registry();
    let alone = admins(1);
    let majority = admins(3);
    attempt(&mut registry, &enrol_node("node4@Org01", 70, &[NodeRole::Peer]), &alone).unwrap();
    let to_orderer = ChangeNode {
        roles: Some([NodeRole::Peer, NodeRole::Orderer].into()),
        ..change_node(identity("node4@Org01"), 0)
    };
    let to_orderer = Change::ChangeNode(to_orderer);
    let Err(ChangeRefused::Policy { name: "orderers", missing }) =
        attempt(&mut registry, &to_orderer, &alone)
    else {
        panic!("it needs endorsements");
    };
    assert_eq!(missing, "admin of 3 of the 4 organisations (1 signed)");
    let none = ChangeUser { standing: None, ..change_user(BROKER.0, 0) };
    assert!(attempt(&mut registry, &Change::ChangeUser(none), &alone).is_err());
    attempt(&mut registry, &to_orderer, &majority).unwrap();
    let keys = registry.update_validators(Height::new(5));
    assert_eq!(keys, [EntryKey::ValidatorSet(Height::new(5 + VALIDATOR_UPDATE_DELAY))]);
    let quorum = |height| registry.validators_at(Height::new(height)).quorum();
    assert_eq!((quorum(6), quorum(7)), (3, 4), "in force two heights later");

    let moved =
        ChangeNode { address: Some("host:1".into()), ..change_node(identity("node4@Org01"), 1) };
    attempt(&mut registry, &Change::ChangeNode(moved), &alone)
        .expect("its address is its own affair");
    let suspended = ChangeNode {
        standing: Some(MemberStatus::Suspended),
        ..change_node(identity("node4@Org01"), 2)
    };
    let suspended = Change::ChangeNode(suspended);
    let refused = attempt(&mut registry, &suspended, &alone);
    assert!(
        matches!(refused, Err(ChangeRefused::Policy { .. })),
        "it takes a vote away: {refused:?}"
    );
    attempt(&mut registry, &suspended, &majority).unwrap();
    assert_eq!(registry.node_at("host:1"), Some(&identity("node4@Org01")));
}

#[test]
fn changes_of_nodes_have_named_refusals() {
    let by = admins(1);
    let bad_address = |address: &str| {
        let change = ChangeNode { address: Some(address.into()), ..change_node(node(0), 0) };
        refused(&Change::ChangeNode(change), &by)
    };
    for address in ["host", ":1", "host:", "host:0", "host:70000"] {
        assert_eq!(bad_address(address), ChangeRefused::Address(address.into()));
    }
    let taken = ChangeRefused::AddressTaken { address: "127.0.0.1:3412".into(), owner: node(1) };
    assert_eq!(bad_address("127.0.0.1:3412"), taken);
    let until = |millis| Some(FormerKeyFor { until: Timestamp::from_millis(millis) });
    let past = ChangeNode {
        public_key: Some(public(71)),
        former_key: until(NOW.millis()),
        ..change_node(node(0), 0)
    };
    assert_eq!(refused(&Change::ChangeNode(past), &by), ChangeRefused::FormerKey);
    let no_new = ChangeNode { former_key: until(u64::MAX), ..change_node(node(0), 0) };
    assert_eq!(refused(&Change::ChangeNode(no_new), &by), ChangeRefused::FormerKey);

    let mut registry = registry();
    let revoke = |at: u8| {
        Change::ChangeNode(ChangeNode {
            standing: Some(MemberStatus::Revoked),
            ..change_node(node(at), 0)
        })
    };
    for at in [3, 2, 1] {
        let mut by = admins(4);
        by.swap(0, usize::from(at));
        attempt(&mut registry, &revoke(at), &by).unwrap();
    }
    assert_eq!(attempt(&mut registry, &revoke(0), &admins(4)), Err(ChangeRefused::NoOrderer));
}

#[test]
fn node_may_have_no_address_from_the_fourth_version_on() {
    let change = ChangeNode { address: Some(String::new()), ..change_node(node(0), 0) };
    let change = Change::ChangeNode(change);
    let result = |rules| attempt(&mut registry_under(rules), &change, &admins(1)).map(drop);

    assert_eq!(result(RulesVersion::THIRD), Err(ChangeRefused::Address(String::new())));
    for rules in [RulesVersion::FOURTH, RulesVersion::LATEST] {
        assert_eq!(result(rules), Ok(()));
    }
}

#[test]
fn former_key_of_a_node_signs_messages_for_a_while_but_no_votes() {
    let mut registry = registry();
    let until = NOW.plus_millis(1_000);
    let rotate = ChangeNode {
        public_key: Some(public(71)),
        former_key: Some(FormerKeyFor { until }),
        ..change_node(node(0), 0)
    };
    attempt(&mut registry, &Change::ChangeNode(rotate), &admins(1)).unwrap();
    let node = &registry.nodes[&node(0)];
    let keys = |now| node.message_keys(now).copied().collect::<Vec<_>>();
    assert_eq!(keys(until), [public(71), node_key(0).public_key()]);
    assert_eq!(keys(until.plus_millis(1)), [public(71)]);
    assert_eq!(registry.orderers().get(&node.identity()).map(|voter| voter.key), Some(public(71)));
}

#[test]
fn organisations_are_added_changed_and_removed() {
    let mut registry = registry();
    let add = add_organisation("Org05", 80);
    let missing = attempt(&mut registry, &add, &admins(2)).unwrap_err();
    assert!(matches!(missing, ChangeRefused::Policy { name: "organisations", .. }), "{missing}");
    attempt(&mut registry, &add, &admins(3)).unwrap();
    assert!(registry.has_role(&identity("admin@Org05"), Role::Admin.into()));
    // There are five organisations now, and three are still a majority.
    let change = |revision, ca: Option<&str>| {
        Change::ChangeOrganisation(ChangeOrganisation {
            organisation: name("Org01"),
            revision,
            ca: ca.map(str::to_owned),
        })
    };
    let another = cas::certificate("A CA with an RSA key");
    attempt(&mut registry, &change(0, Some(another)), &admins(3)).unwrap();
    let organisation = registry.organisations[&name("Org01")].clone();
    assert_eq!(
        (organisation.ca.as_str(), organisation.former_ca.as_deref()),
        (another, Some("certificate of Org01\n"))
    );
    attempt(&mut registry, &change(1, None), &admins(3)).unwrap();
    assert_eq!(registry.organisations[&name("Org01")].former_ca, None);
    let nothing = attempt(&mut registry, &change(2, None), &admins(3));
    assert_eq!(nothing, Err(ChangeRefused::Nothing(EntryKey::Organisation(name("Org01")))));

    let remove = |of: &str| {
        Change::RemoveOrganisation(RemoveOrganisation { organisation: name(of), revision: 0 })
    };
    assert!(matches!(
        attempt(&mut registry, &remove("Org02"), &admins(2)),
        Err(ChangeRefused::Policy { .. })
    ));
    attempt(&mut registry, &remove("Org02"), &admins(3)).unwrap();
    assert_eq!(
        (registry.active_node(&node(1)), registry.active_user(&identity(BROKER.0))),
        (None, None)
    );
    assert_eq!(registry.orderers().as_slice().len(), 3);
    let enrol = Change::EnrolUser(EnrolUser {
        user: identity("x@Org02"),
        public_key: public(81),
        roles: [Role::Submitter].into(),
        gateways: BTreeSet::new(),
    });
    assert!(attempt(&mut registry, &enrol, &[identity("admin@Org02")]).is_err());
    assert!(matches!(
        attempt(&mut registry, &add_organisation("Org02", 82), &admins(1)),
        Err(ChangeRefused::Policy { .. })
    ));
}

#[test]
fn policy_that_nobody_can_meet_is_refused() {
    let leaf = |organisation: &str, role: SignerRole| Policy::Leaf {
        organisation: name(organisation),
        role,
    };
    let set = |policy| Change::SetPolicy(SetPolicy { name: name("p"), revision: None, policy });
    for bad in [
        leaf("Org09", Role::Admin.into()),
        leaf("Org01", Role::ContractInvoker.into()),
        Policy::AtLeast { at_least: 2, of: vec![leaf("Org01", Role::Admin.into())] },
        Policy::Majority { majority: Role::Auditor.into() },
        Policy::Named { organisation_in: "/seller".into(), role: NodeRole::Peer.into() },
    ] {
        let refused = refused(&set(bad), &admins(3));
        assert!(matches!(refused, ChangeRefused::BadPolicy { .. }), "{refused}");
    }
    let mut registry = registry_under(RulesVersion::FIRST);
    let needed = set(leaf("Org03", Role::Auditor.into()));
    let unendorsed = attempt(&mut registry, &needed, &admins(1));
    assert!(matches!(unendorsed, Err(ChangeRefused::Policy { name: "policies", .. })));
    attempt(&mut registry, &needed, &admins(3)).unwrap();
    let by = [identity("admin@Org03")];
    let gone = ChangeUser { standing: Some(MemberStatus::Revoked), ..change_user(AUDITOR.0, 0) };
    let refused = attempt(&mut registry, &Change::ChangeUser(gone.clone()), &by).unwrap_err();
    let expected = "policy 'p': it could never be met: nobody of Org03 is auditor";
    assert_eq!(refused.to_string(), expected);
    // Nothing uses this policy, so in newer versions it holds nobody.
    for rules in [RulesVersion::SECOND, RulesVersion::LATEST] {
        let mut newer = registry.clone();
        newer.rules = rules;
        attempt(&mut newer, &Change::ChangeUser(gone.clone()), &by).unwrap();
    }
    let removed =
        Change::RemoveOrganisation(RemoveOrganisation { organisation: name("Org03"), revision: 0 });
    let refused = attempt(&mut registry, &removed, &admins(4)).unwrap_err();
    assert!(refused.to_string().contains("Org03 is no organisation"), "{refused}");
    let again = Change::SetPolicy(SetPolicy {
        name: name("p"),
        revision: Some(0),
        policy: leaf("Org01", Role::Admin.into()),
    });
    attempt(&mut registry, &again, &admins(3)).unwrap();
    attempt(&mut registry, &removed, &admins(4)).expect("nothing needs it any more");
}

/// A registry with this many organisations, each with an admin.
fn with_organisations(count: usize, rules: RulesVersion) -> Registry {
    let mut registry = registry_under(rules);
    let organisation = registry.organisations[&name("Org01")].clone();
    let admin = registry.users[&identity(ADMIN.0)].clone();
    for at in registry.organisations.len()..count {
        let named = name(&format!("More{at}"));
        registry
            .put(Entry::Organisation(Organisation { name: named.clone(), ..organisation.clone() }));
        registry.put(Entry::User(User { organisation: named, ..admin.clone() }));
    }
    registry
}

#[test]
fn network_stops_growing_before_no_majority_fits_a_transaction() {
    let most = 2 * MAX_ENDORSEMENTS - 1;
    let refusal = |count, rules| default_policy().check_meetable(&with_organisations(count, rules));
    assert_eq!(
        refusal(most + 1, RulesVersion::FIRST),
        Ok(()),
        "blocks by the first rules stay valid"
    );
    for rules in [RulesVersion::SECOND, RulesVersion::LATEST] {
        assert_eq!(refusal(most, rules), Ok(()));
        let refused = refusal(most + 1, rules).unwrap_err().to_string();
        assert!(
            refused.ends_with(
                "a majority of 512 organisations is 257, and a transaction can have 256 \
                 endorsements"
            ),
            "{refused}"
        );
    }
}

#[test]
fn members_of_an_organisation_with_too_many_can_still_be_revoked() {
    let mut registry = registry_under(RulesVersion::FIRST);
    let first = registry.users[&identity(BROKER.0)].clone();
    for at in 0..=MAX_USERS_PER_ORGANISATION {
        registry.put(Entry::User(User { name: name(&format!("user{at}")), ..first.clone() }));
    }
    let revoke =
        ChangeUser { standing: Some(MemberStatus::Revoked), ..change_user("user7@Org02", 0) };
    let by = identity(ADMINS[1].0);
    let revoke = |registry: &mut Registry| {
        attempt(registry, &Change::ChangeUser(revoke.clone()), std::slice::from_ref(&by))
    };
    assert!(
        matches!(revoke(&mut registry), Err(ChangeRefused::TooMany { .. })),
        "blocks by the first rules stay valid"
    );
    for rules in [RulesVersion::SECOND, RulesVersion::LATEST] {
        let mut registry = registry.clone();
        registry.rules = rules;
        assert!(revoke(&mut registry).is_ok());
        let one_more = attempt(
            &mut registry,
            &enrol("new@Org02", 50, &[Role::Submitter]),
            &[identity(ADMINS[1].0)],
        );
        assert!(matches!(one_more, Err(ChangeRefused::TooMany { .. })), "{one_more:?}");
    }
}

/// Each change makes all later proofs longer.
#[test]
fn keys_of_validators_cannot_be_replaced_without_end_by_one_organisation() {
    let replacing = |rules| {
        let mut registry = registry_under(rules);
        let mut replace = |revision: u64, signers| {
            let public_key = Some(public(if revision.is_multiple_of(2) { 71 } else { 72 }));
            let change = ChangeNode { public_key, ..change_node(node(0), revision) };
            attempt(&mut registry, &Change::ChangeNode(change), &admins(signers))?;
            let from = Height::new(10 * revision + 10);
            let validators = registry.orderers().into();
            registry.validator_epochs.push(ValidatorEpoch { from, validators });
            Ok::<_, ChangeRefused>(())
        };
        let alone = (0..40).take_while(|revision| replace(*revision, 1).is_ok()).count();
        (alone, replace(alone as u64, 3))
    };
    for rules in [RulesVersion::SECOND, RulesVersion::LATEST] {
        assert_eq!(replacing(rules), (32, Ok(())), "three organisations agree");
    }
    assert_eq!(replacing(RulesVersion::FIRST).0, 40, "blocks by the first rules stay valid");
}

#[test]
fn members_who_left_leave_room_for_others() {
    let mut registry = registry_under(RulesVersion::FIRST);
    let former =
        User { standing: MemberStatus::Revoked, ..registry.users[&identity(BROKER.0)].clone() };
    for at in registry.users.len()..MAX_MEMBERS {
        registry.put(Entry::User(User { name: name(&format!("former{at}")), ..former.clone() }));
    }
    let new = enrol("new@Org01", 50, &[Role::Submitter]);
    let what = "users";
    let count = MAX_MEMBERS + 1;
    let limit = MAX_MEMBERS;
    assert_eq!(
        attempt(&mut registry, &new, &admins(1)),
        Err(ChangeRefused::TooMany { what, count, limit })
    );
    for rules in [RulesVersion::SECOND, RulesVersion::LATEST] {
        let mut newer = registry.clone();
        newer.rules = rules;
        assert!(attempt(&mut newer, &new, &admins(1)).is_ok());
    }
}

//! Invariants that hold after any sequence of changes.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use minidlt_protocol::{
    consensus,
    governance::{
        Change, ChangeNode, ChangeUser, RemoveOrganisation, SetPolicy, SetRecordType, apply, permit,
    },
    registry::{MemberStatus, NodeRole, Policy, Registry, Role, policies},
    state,
    transaction::Content,
    types::{Height, Identity, Name, RulesVersion},
};
use proptest::prelude::*;

use super::{NETWORK, add_organisation, change_node, change_user, enrol, enrol_node};
use crate::common::{NOW, name};

/// A policy that nothing asks for. Only the first version of the rules keeps it possible to meet.
const UNUSED_POLICY: &str = "p";

#[derive(Debug, Clone)]
struct Step {
    kind: u8,
    organisation: u8,
    member: u8,
    seed: u8,
    choice: u8,
    endorsers: u8,
    stale: bool,
}

fn steps() -> impl Strategy<Value = Vec<Vec<Step>>> {
    let step = (0u8..10, 0u8..6, 0u8..5, 40u8..70, 0u8..8, 0u8..16, prop::bool::weighted(0.1));
    let step = step.prop_map(|(kind, organisation, member, seed, choice, endorsers, stale)| Step {
        kind,
        organisation,
        member,
        seed,
        choice,
        endorsers,
        stale,
    });
    prop::collection::vec(prop::collection::vec(step, 0..5), 1..12)
}

impl Step {
    fn organisation(&self) -> Name {
        name(&format!("Org0{}", self.organisation + 1))
    }

    fn user(&self) -> Identity {
        let who = ["admin", "trader", "broker", "auditor", "new"][usize::from(self.member)];
        Identity::new(name(who), self.organisation())
    }

    fn node(&self) -> Identity {
        Identity::new(name(&format!("node{}", self.member)), self.organisation())
    }

    fn standing(&self) -> MemberStatus {
        [MemberStatus::Active, MemberStatus::Suspended, MemberStatus::Revoked]
            [usize::from(self.choice % 3)]
    }

    fn roles(&self) -> BTreeSet<Role> {
        let all = [
            Role::Admin,
            Role::UserInvoker,
            Role::NodeInvoker,
            Role::PolicyInvoker,
            Role::Submitter,
        ];
        all.into_iter()
            .enumerate()
            .filter(|(at, _)| self.choice >> (at % 3) & 1 == 1)
            .map(|(_, role)| role)
            .collect()
    }

    fn change(&self, registry: &Registry) -> Change {
        let user = self.user();
        let node = self.node();
        let stale = u64::from(self.stale);
        let revision = registry.users.get(&user).map_or(0, |user| user.revision) + stale;
        let of_node = registry.nodes.get(&node).map_or(0, |node| node.revision) + stale;
        let of_organisation =
            registry.organisations.get(&self.organisation()).map_or(0, |one| one.revision) + stale;
        let change = ChangeUser { user: user.clone(), ..change_user("x@Org01", revision) };
        let changed_node = change_node(node.clone(), of_node);
        let roles: BTreeSet<NodeRole> = match self.choice % 3 {
            0 => [NodeRole::Peer].into(),
            _ => [NodeRole::Peer, NodeRole::Orderer].into(),
        };
        match self.kind {
            0 => enrol(&user.to_string(), self.seed, &self.roles().into_iter().collect::<Vec<_>>()),
            1 => Change::ChangeUser(ChangeUser { standing: Some(self.standing()), ..change }),
            2 => Change::ChangeUser(ChangeUser { roles: Some(self.roles()), ..change }),
            3 => enrol_node(&node.to_string(), self.seed, &roles.into_iter().collect::<Vec<_>>()),
            4 => Change::ChangeNode(ChangeNode { standing: Some(self.standing()), ..changed_node }),
            5 => Change::ChangeNode(ChangeNode { roles: Some(roles), ..changed_node }),
            6 => add_organisation(self.organisation().as_str(), self.seed),
            7 => Change::RemoveOrganisation(RemoveOrganisation {
                organisation: self.organisation(),
                revision: of_organisation,
            }),
            9 => Change::SetRecordType(SetRecordType {
                name: name("t"),
                revision: registry.record_types.get(&name("t")).map(|entry| entry.revision + stale),
                schema: Content::from_json(&serde_json::json!({"maxLength": self.seed})),
                policy: (self.choice > 3).then(|| Policy::Leaf {
                    organisation: self.organisation(),
                    role: Role::Admin.into(),
                }),
                standing: Some(self.standing()),
                keyed: None,
                indexes: vec![],
                checks: vec![],
                tally: false,
            }),
            _ => {
                let name = name([UNUSED_POLICY, policies::PURGE][usize::from(self.choice % 2)]);
                Change::SetPolicy(SetPolicy {
                    revision: registry.policies.get(&name).map(|entry| entry.revision),
                    name,
                    policy: Policy::Leaf {
                        organisation: self.organisation(),
                        role: Role::Admin.into(),
                    },
                })
            }
        }
    }

    /// Any admin as the author, and some others as endorsers. Many of them are not permitted to
    /// make the change.
    fn signers(&self, registry: &Registry) -> Vec<Identity> {
        let author = Identity::new(name("admin"), self.organisation());
        let endorsers = registry.users.values().filter(|user| user.name == name("admin"));
        let endorsers = endorsers.enumerate().filter(|(at, _)| self.endorsers >> (at % 4) & 1 == 1);
        let endorsers = endorsers.map(|(_, user)| user.identity()).filter(|one| *one != author);
        [author.clone()].into_iter().chain(endorsers).collect()
    }
}

fn check_invariants(registry: &Registry) {
    for organisation in registry.active_organisations() {
        let admin = |user: &minidlt_protocol::registry::User| {
            user.organisation == *organisation
                && user.standing.is_active()
                && user.roles.contains(&Role::Admin)
        };
        assert!(registry.users.values().any(admin), "{organisation} has an admin who can act");
    }
    assert!(
        registry.orderers().quorum() >= 1 && !registry.orderers().as_slice().is_empty(),
        "somebody votes"
    );
    let keys = registry.users.values().map(|user| user.public_key);
    let keys: Vec<_> = keys.chain(registry.nodes.values().map(|node| node.public_key)).collect();
    assert_eq!(
        keys.iter().collect::<BTreeSet<_>>().len(),
        keys.len(),
        "each member has a key of its own"
    );
    let everybody: Vec<_> = registry.users.keys().chain(registry.nodes.keys()).cloned().collect();
    let unused = (registry.rules == RulesVersion::FIRST).then_some(UNUSED_POLICY);
    let named = policies::ALL.into_iter().chain([policies::PURGE]).chain(unused);
    let named = named.filter_map(|name| registry.policy(name));
    let types = registry.record_types.values().filter(|one| one.standing.is_active());
    for policy in named.chain(types.filter_map(|one| one.policy.clone())) {
        let contents = [];
        let case = minidlt_protocol::registry::PolicyContext {
            registry,
            signers: &everybody,
            contents: &contents,
        };
        assert!(
            policy.explain(&case).met,
            "if all sign, every policy that must be possible to meet is met"
        );
    }
    for user in registry.users.values().filter(|user| !registry.is_active(&user.organisation)) {
        assert!(!user.standing.is_active(), "nobody of a removed organisation acts");
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(256))]

    /// Random changes by random users, in blocks. The invariants hold after each change. No user
    /// makes a change without a role that permits it. The registry can be read back from the state.
    #[test]
    #[ignore = "ci"]
    fn invariants_hold_after_random_changes(blocks in steps(), rules in 1..=RulesVersion::LATEST.get()) {
        let mut genesis = NETWORK.genesis.clone();
        genesis.rules = RulesVersion::new(rules);
        for user in genesis.users.iter_mut().filter(|user| user.roles.contains(&Role::Admin)) {
            user.roles.extend([Role::NodeInvoker, Role::PolicyInvoker, Role::UserInvoker]);
        }
        genesis.policies = BTreeMap::new();
        let (mut head, made) = state::genesis_head(&genesis).unwrap();
        let mut memory = crate::common::MemoryState::default();
        memory.apply(made);
        let mut registry = Arc::new(genesis.registry());
        let mut height = Height::GENESIS;
        for block in blocks {
            height = height.next();
            let before = registry.clone();
            let mut writes = state::Writes::new();
            let mut keys = Vec::new();
            for step in &block {
                let (change, signers) = (step.change(&registry), step.signers(&registry));
                let now = registry.clone();
                let permitted = permit(&change, &signers, &registry);
                let author = registry.active_user(&signers[0]).cloned();
                let done = permitted.and_then(|()| apply(&change, Arc::make_mut(&mut registry), NOW));
                match done {
                    Err(_) => prop_assert_eq!(&*now, &*registry, "what is refused changes nothing"),
                    Ok(changed) => {
                        let author = author.expect("its author was active");
                        let roles = change.roles(&signers[0], &now);
                        prop_assert!(roles.is_empty() || roles.iter().any(|role| author.roles.contains(role)));
                        keys.extend(changed);
                    }
                }
                check_invariants(&registry);
            }
            if !keys.is_empty() {
                keys.extend(Arc::make_mut(&mut registry).update_validators(height));
                writes.extend(keys.iter().map(|key| (key.to_bytes(), registry.encoded(key))));
                let update = state::update(&memory, head.state_version + 1, &writes).unwrap();
                head.state_version += 1;
                head.state_root = memory.apply(update);
            } else {
                prop_assert!(Arc::ptr_eq(&before, &registry) || *before == *registry);
            }
            let read = state::registry(&memory, head.state_version, genesis.consensus).unwrap();
            prop_assert_eq!(&read, &*registry, "the state says all of it");
            let validators = registry.validators_at(height.next());
            prop_assert_eq!(validators, before.validators_at(height.next()), "who votes next was known before");
            prop_assert!(validators.as_slice().len() <= consensus::MAX_SUPPORTED_VALIDATORS);
        }
    }
}

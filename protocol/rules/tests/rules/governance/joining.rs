//! Requests to join and to move, and what a host, or a majority, can do to a hosted member.

use minidlt_protocol::{
    governance::{Change, ChangeNode, ChangeUser, FirstNode, Join, JoinRequest},
    registry::{MemberStatus, NodeRole, Policy, PolicyContext, Registry, Role},
    types::{Identity, RulesVersion},
};
use serde_json::{Value, json};

use super::{
    NETWORK, admins, attempt, cas::certificate, change_node, change_user, enrol, enrol_node, public,
};

use crate::common::{NOW, identity, key, name, node};

const RECOVERY: u8 = 99;

pub(super) fn hosted(organisation: &str, seed: u8) -> JoinRequest {
    let request = json!({
        "network": NETWORK.id,
        "created": NOW,
        "organisation": organisation,
        "admin": "admin",
        "admin_key": public(seed),
        "host": "Org01", "recovery_key": public(RECOVERY),
    });
    serde_json::from_value(request).unwrap()
}

pub(super) fn signed(request: JoinRequest, seed: u8) -> Change {
    Change::Join(Join { signature: key(seed).sign(&request.statement()), request }.into())
}

fn change(value: Value) -> Change {
    serde_json::from_value(value).unwrap()
}

fn with_farm() -> Registry {
    let mut registry = super::registry();
    attempt(&mut registry, &signed(hosted("Farm", 80), 80), &admins(3)).unwrap();
    registry
}

#[track_caller]
fn refuses(registry: &Registry, change: &Change, signers: &[Identity], cause: &str) {
    let mut after = registry.clone();
    let said = attempt(&mut after, change, signers).unwrap_err().to_string();
    assert!(said.contains(cause) && after == *registry, "{said}");
}

#[test]
fn bad_request_is_refused_whole() {
    let registry = with_farm();
    let new = || hosted("Dairy", 81);
    let cases = [
        (new(), 82, "was altered"),
        (
            JoinRequest { created: NOW.minus_millis(31 * 86_400_000), ..new() },
            81,
            "older than 30 days",
        ),
        (JoinRequest { created: NOW.plus_millis(86_400_000), ..new() }, 81, "in the future"),
        (JoinRequest { recovery_key: None, ..new() }, 81, "either a host and a recovery key"),
        (JoinRequest { host: Some(name("Org04")), ..new() }, 81, "only members of Org04"),
        (hosted("Farm", 81), 81, "is there already"),
        (hosted("farrn", 81), 81, "mistaken for the member Farm"),
        (hosted("0rg-Ol", 81), 81, "mistaken for the member Org01"),
        (hosted("Dairy", 80), 80, "is admin@Farm's"),
    ];
    for (request, seed, cause) in cases {
        refuses(&registry, &signed(request, seed), &admins(3), cause);
    }
    let by_farm = [vec![identity("admin@Farm")], admins(3)].concat();
    refuses(
        &registry,
        &signed(JoinRequest { host: Some(name("Farm")), ..new() }, 81),
        &by_farm,
        "cannot be a host",
    );
    refuses(&registry, &enrol_node("node@Farm", 90, &[NodeRole::Peer]), &by_farm, "Farm is hosted");
}

#[test]
fn host_admits_by_its_own_policy_and_gains_no_vote() {
    let mut registry = with_farm();
    refuses(&registry, &signed(hosted("Dairy", 81), 81), &admins(1), "'organisations' is not met");
    let policy = json!({
        "set_policy": {
            "name": "hosted-members",
            "policy": {"organisation": "Org01", "role": "admin"},
        },
    });
    attempt(&mut registry, &change(policy), &admins(3)).unwrap();
    let mut puppets = admins(1);
    for seed in 81..90 {
        attempt(&mut registry, &signed(hosted(&format!("Farm{seed}"), seed), seed), &admins(1))
            .unwrap();
        puppets.push(identity(&format!("admin@Farm{seed}")));
    }
    refuses(
        &registry,
        &signed(JoinRequest { votes: true, ..hosted("Dairy", 90) }, 90),
        &puppets,
        "3 of the 4",
    );
    let vote = change(json!({"set_vote": {"organisation": "Farm", "revision": 0, "votes": true}}));
    refuses(&registry, &vote, &puppets, "3 of the 4");
    attempt(&mut registry, &vote, &admins(3)).unwrap();
    assert_eq!(registry.voters().count(), 5);
}

#[test]
fn host_signs_for_a_member_only_as_its_peer() {
    let registry = with_farm();
    let signers = [node(0), identity("admin@Org01")];
    let is_met = |role| {
        Policy::Leaf { organisation: name("Farm"), role }
            .is_met(&PolicyContext::without_content(&signers, &registry))
    };
    assert_eq!(
        [NodeRole::Peer.into(), NodeRole::Orderer.into(), Role::Admin.into()].map(is_met),
        [true, false, false]
    );
    refuses(&registry, &enrol("spy@Farm", 90, &[Role::Admin]), &admins(4), "only members of Farm");
    let forged = JoinRequest {
        moves: true,
        created: NOW.plus_millis(1),
        recovery_key: Some(public(91)),
        ..hosted("Farm", 90)
    };
    refuses(&registry, &signed(forged, 91), &admins(4), "not the recovery key");
}

#[test]
fn member_leaves_a_host_that_has_stolen_its_keys() {
    let mut registry = with_farm();
    let stolen = [identity("admin@Farm")];
    attempt(&mut registry, &enrol("spy@Farm", 81, &[Role::Admin]), &stolen).unwrap();
    let policy = json!({"organisation": "Farm", "role": "admin", "count": 2});
    let mut bound = registry.clone();
    attempt(
        &mut bound,
        &change(json!({"set_record_type": {"name": "t", "schema": {}, "policy": policy}})),
        &admins(3),
    )
    .unwrap();
    let revoke =
        ChangeUser { standing: Some(MemberStatus::Revoked), ..change_user("admin@Farm", 0) };
    attempt(&mut registry, &Change::ChangeUser(revoke), &stolen).unwrap();
    let to = |host, seed| {
        signed(
            JoinRequest {
                moves: true,
                host: Some(name(host)),
                created: NOW.plus_millis(u64::from(seed)),
                ..hosted("Farm", seed)
            },
            RECOVERY,
        )
    };
    attempt(&mut registry, &to("Org02", 82), &admins(2)[1..]).unwrap();
    assert_eq!(
        ["admin@Farm", "spy@Farm"].map(|user| registry.key_of(&identity(user))),
        [Some(public(82)), None]
    );
    attempt(&mut registry, &to("Org03", 83), &admins(3)[2..]).unwrap();
    refuses(&registry, &to("Org02", 82), &admins(2)[1..], "or a later one, was approved");
    assert_eq!(registry.host_of(&name("Farm")), &name("Org03"));
    // A type that needs its users prevents neither the move nor later changes.
    attempt(&mut bound, &to("Org02", 82), &admins(2)[1..]).unwrap();
    attempt(&mut bound, &signed(hosted("Dairy", 84), 84), &admins(3)).unwrap();
}

#[test]
fn only_an_approved_node_makes_itself_a_validator_and_only_once() {
    let new = [identity("node@Mill")];
    let roles = Some([NodeRole::Peer, NodeRole::Orderer].into());
    let promotion =
        |revision| ChangeNode { roles: roles.clone(), ..change_node(new[0].clone(), revision) };
    for validator in [false, true] {
        let mut registry = with_farm();
        let ca = certificate("A CA with a P-256 key").into();
        let first_node = Some(FirstNode {
            name: name("node"),
            public_key: public(90),
            ca,
            address: String::new(),
            validator,
        });
        let join = signed(
            JoinRequest { host: None, recovery_key: None, first_node, ..hosted("Mill", 81) },
            81,
        );
        assert_eq!(join.policies(&registry).contains(&"orderers"), validator);
        attempt(&mut registry, &join, &admins(3)).unwrap();
        refuses(
            &registry,
            &Change::ChangeNode(ChangeNode { public_key: Some(public(91)), ..promotion(0) }),
            &new,
            "not a user",
        );
        assert_eq!(
            attempt(&mut registry, &Change::ChangeNode(promotion(0)), &new).is_ok(),
            validator
        );
        assert_eq!(registry.orderers().as_slice().len(), 4 + usize::from(validator));
        refuses(&registry, &Change::ChangeNode(promotion(1)), &new, "not a user");
    }
}

#[test]
fn removed_member_reads_only_at_its_own_nodes_and_only_by_its_active_users() {
    let mut registry = with_farm();
    let own = &admins(4)[3..];
    attempt(&mut registry, &enrol("gone@Org04", 81, &[Role::Auditor]), own).unwrap();
    let suspend =
        ChangeUser { standing: Some(MemberStatus::Suspended), ..change_user("gone@Org04", 0) };
    attempt(&mut registry, &Change::ChangeUser(suspend), own).unwrap();
    attempt(
        &mut registry,
        &change(json!({"remove_organisation": {"organisation": "Org04", "revision": 0}})),
        &admins(3),
    )
    .unwrap();
    let reads = |(user, at)| registry.reader_at(user, &name(at)).is_some();
    let gone = identity("gone@Org04");
    assert_eq!(
        [(&own[0], "Org04"), (&own[0], "Org01"), (&gone, "Org04")].map(reads),
        [true, false, false]
    );
}

#[test]
fn request_keeps_its_signed_form() {
    let request = hosted("Farm", 80);
    let [admin, recovery] = [80, RECOVERY].map(public);
    let text = format!(
        r#"{{"network":"{}","created":{},"organisation":"Farm","admin":"admin","admin_key":"{admin}","host":"Org01","recovery_key":"{recovery}"}}"#,
        NETWORK.id,
        NOW.millis()
    );
    let parts: [&[u8]; 4] = [
        b"minidlt/join/v1\0",
        NETWORK.id.as_bytes(),
        &(text.len() as u64).to_be_bytes(),
        text.as_bytes(),
    ];
    assert_eq!(request.statement().message(), parts.concat());
}

#[test]
fn replaced_admins_lose_their_certificates_from_version_5() {
    for (rules, revoked) in [
        (RulesVersion::FOURTH, None),
        (RulesVersion::FIFTH, Some(NOW)),
        (RulesVersion::LATEST, Some(NOW)),
    ] {
        for admin in ["admin", "successor"] {
            let mut registry = with_farm();
            registry.rules = rules;
            let request = JoinRequest {
                moves: true,
                created: NOW.plus_millis(1),
                admin: name(admin),
                ..hosted("Farm", 81)
            };
            attempt(&mut registry, &signed(request, RECOVERY), &admins(1)).unwrap();
            assert_eq!(
                registry.revocations(&identity("admin@Farm")).unwrap().issued_before,
                revoked
            );
        }
    }
}

#[test]
fn lost_recovery_key_is_replaced_by_the_member_together_with_the_others() {
    for rules in [RulesVersion::FIFTH, RulesVersion::LATEST] {
        let mut registry = with_farm();
        registry.rules = RulesVersion::FOURTH;
        let moving = |key, admin: u8| JoinRequest {
            moves: true,
            created: NOW.plus_millis(admin.into()),
            recovery_key: Some(public(key)),
            ..hosted("Farm", admin)
        };
        let request = JoinRequest { next_recovery_key: Some(public(98)), ..moving(98, 80) };
        let replacement = signed(request.clone(), 98);
        let all = [vec![identity("admin@Farm")], admins(3)].concat();
        refuses(&registry, &replacement, &all, "only members of Org01");
        refuses(&registry, &replacement, &admins(4), "not the recovery key");

        registry.rules = rules;
        refuses(&registry, &replacement, &admins(4), "only members of Farm");
        // A host that has stolen the admin's key.
        refuses(&registry, &replacement, &all[..2], "'organisations' is not met");
        refuses(
            &registry,
            &signed(JoinRequest { host: Some(name("Org02")), ..request }, 98),
            &all,
            "ask for a new one",
        );
        let users = registry.users.clone();
        attempt(&mut registry, &replacement, &all).unwrap();
        assert_eq!(registry.users, users);
        refuses(&registry, &replacement, &all, "was approved before");
        refuses(
            &registry,
            &signed(moving(RECOVERY, 81), RECOVERY),
            &admins(1),
            "not the recovery key",
        );
        attempt(&mut registry, &signed(moving(98, 81), 98), &admins(1)).unwrap();
    }
}

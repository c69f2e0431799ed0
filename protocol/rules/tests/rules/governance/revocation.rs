//! Disabling stolen keys and certificates.

use minidlt_protocol::{
    governance::{Change, ChangeRefused},
    registry::{Registry, Role, Serial},
    types::RulesVersion,
};
use serde_json::{Value, json};

use super::{admins, attempt, enrol, public, registry_under};
use crate::common::{NOW, identity, node};

fn by_rules(rules: RulesVersion) -> Registry {
    let mut registry = registry_under(rules);
    attempt(
        &mut registry,
        &enrol("clerk@Org01", 50, &[Role::UserInvoker, "treasurer".parse().unwrap()]),
        &admins(1),
    )
    .unwrap();
    registry
}

fn change(json: Value) -> Change {
    serde_json::from_value(json).unwrap()
}

#[test]
fn neither_a_policy_nor_the_thief_prevents_a_suspension() {
    let clerk = identity("clerk@Org01");
    let set = |revision: u64, standing: &str| {
        change(json!({"change_user": {"user": clerk, "revision": revision, "standing": standing}}))
    };
    for rules in [RulesVersion::THIRD, RulesVersion::FOURTH, RulesVersion::LATEST] {
        let mut registry = by_rules(rules);
        let policy = json!({
            "set_policy": {
                "name": "orderers",
                "policy": {"organisation": "Org01", "role": "treasurer"},
            },
        });
        attempt(&mut registry, &change(policy), &admins(3)).unwrap();
        let theft = change(
            json!({"change_user": {"user": clerk, "revision": 0, "public_key": public(51)}}),
        );
        attempt(&mut registry, &theft, std::slice::from_ref(&clerk)).unwrap();
        let mut refusal = |change| {
            attempt(&mut registry, &change, &admins(1)).err().map(|refused| refused.kind())
        };
        if rules == RulesVersion::THIRD {
            assert_eq!(
                [set(0, "suspended"), set(1, "suspended")].map(refusal),
                [Some("stale-revision"), Some("bad-policy")]
            );
            continue;
        }
        assert_eq!(refusal(set(0, "suspended")), None);
        assert_eq!(
            [set(2, "revoked"), set(1, "active"), set(2, "active")].map(refusal),
            [Some("bad-policy"), Some("stale-revision"), None]
        );
    }
}

#[test]
fn revocations_only_grow_and_need_the_role_for_changing_the_member() {
    let mut registry = by_rules(RulesVersion::LATEST);
    let clerk = [identity("clerk@Org01")];
    let revoke = |member, time, count: u8| {
        let serials: Vec<_> = (0..count).map(|n| format!("{n:x}")).collect();
        change(json!({
            "revoke_certificates": {
                "member": member,
                "issued_before": NOW.plus_millis(time),
                "serials": serials,
            },
        }))
    };
    let admin = admins(1).remove(0);
    let own_node = node(0);
    for member in [&admin, &own_node] {
        assert!(matches!(
            attempt(&mut registry, &revoke(member, 1, 0), &clerk),
            Err(ChangeRefused::Role { .. })
        ));
        assert!(matches!(
            attempt(&mut registry, &revoke(member, 1, 0), &admins(4)[1..]),
            Err(ChangeRefused::OtherOrganisation { .. })
        ));
        attempt(&mut registry, &revoke(member, 1, 32), &admins(1)).unwrap();
        assert!(matches!(
            attempt(&mut registry, &revoke(member, 0, 0), &admins(1)),
            Err(ChangeRefused::Nothing(_))
        ));
        assert!(matches!(
            attempt(&mut registry, &revoke(member, 1, 33), &admins(1)),
            Err(ChangeRefused::TooMany { .. })
        ));
        attempt(&mut registry, &revoke(member, 2, 0), &admins(1))
            .expect("a full list prevents no revocation by time");
    }
}

#[test]
fn serial_is_typed_in_any_usual_form_and_signed_in_one() {
    for text in ["00:0A:1B", "serial=0A1B", "0xa1b", "0a 1b"] {
        assert_eq!(text.parse::<Serial>().unwrap().to_string(), "a1b");
        assert!(serde_json::from_value::<Serial>(text.into()).is_err());
    }
    assert!(["", "g", &"1".repeat(41)].iter().all(|text| text.parse::<Serial>().is_err()));
}

#[test]
fn ca_stands_in_for_users_whom_a_thief_has_suspended() {
    let mut registry = by_rules(RulesVersion::LATEST);
    let policy = json!({
        "set_policy": {
            "name": "organisations",
            "policy": {"organisation": "Org01", "role": "treasurer"},
        },
    });
    let suspend = json!({
        "change_user": {"user": identity("clerk@Org01"), "revision": 0, "standing": "suspended"},
    });
    [policy, suspend]
        .into_iter()
        .for_each(|one| drop(attempt(&mut registry, &change(one), &admins(3)).unwrap()));
    let request = json!({
        "network": super::NETWORK.id,
        "revision": 0,
        "admin": admins(1)[0],
        "public_key": public(52),
    });
    let replace = change(json!({"replace_admin": {"request": request, "certificate": ""}}));
    assert_eq!(super::permit(&replace, &admins(2)[1..], &registry), Ok(()));
    assert!(matches!(
        super::permit(&replace, &admins(1), &registry),
        Err(ChangeRefused::Approval(_))
    ));
}

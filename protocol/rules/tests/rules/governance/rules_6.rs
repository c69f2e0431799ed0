//! Rules 6: one signature accepts new holders, and revoked members leave room for others.

use minidlt_protocol::{
    governance::{Change, JoinRequest, TypeAcceptance, apply_signed},
    limits::MAX_NODES_PER_ORGANISATION,
    registry::{Entry, MemberStatus, Node, NodeRole, Registry},
    types::{Identity, RulesVersion},
};
use serde_json::{Value, json};

use super::{
    admins, attempt, enrol_node,
    joining::{hosted, signed},
    public,
};
use crate::common::{NOW, TRADER, identity, name};

fn order(revision: Option<u64>, holders: &[&str], readers: &[&str]) -> Value {
    let keyed = json!({"key": ["id"], "private": {"holders": holders, "readers": readers}});
    json!({"name": "order", "revision": revision, "schema": true, "keyed": keyed})
}

fn set(order: Value, accepts: Value) -> Change {
    let set = json!({"record_types": [order], "accepts": accepts});
    serde_json::from_value(json!({"set_definitions": set})).unwrap()
}

/// The type `order` has gained the holder `/agent`, which nobody has accepted.
fn with_agent() -> Registry {
    let mut registry = super::registry();
    for order in [order(None, &["/buyer"], &[]), order(Some(0), &["/buyer", "/agent"], &[])] {
        attempt(&mut registry, &set(order, json!([])), &admins(3)).unwrap();
    }
    registry
}

fn accepted(registry: &Registry) -> Value {
    json!(registry.privacy(&name("order")).unwrap().accepted)
}

#[test]
fn change_accepts_what_it_adds_and_names_for_the_admins_who_sign() {
    let mut registry = with_agent();
    let widened = order(Some(1), &["/buyer", "/agent", "/bank"], &["Org04"]);
    let signers: Vec<Identity> = [&admins(3)[1..], &[identity(TRADER.0)]].concat();

    let unseen = [json!({"holders": ["/agent"]}), json!({"holders": ["Org04"]})];
    for mut acceptance in unseen {
        acceptance["name"] = json!("order");
        let change = set(widened.clone(), json!([acceptance]));
        let refusal = apply_signed(&change, &signers, &mut registry, NOW).unwrap_err();
        assert!(refusal.to_string().contains("is not a holder or reader that was added"));
    }

    let change = set(widened, json!([{"name": "order", "holders": ["/bank"]}]));
    apply_signed(&change, &signers, &mut registry, NOW).unwrap();
    assert_eq!(
        accepted(&registry),
        json!({"/agent": [], "/bank": ["Org02", "Org03"], "Org04": []})
    );
}

#[test]
fn new_member_accepts_the_entries_that_its_request_names() {
    let mut registry = with_agent();
    let mut acceptance = TypeAcceptance::new(name("order"));
    acceptance.holders = vec!["/agent".into(), "/gone".into()];
    let request = JoinRequest { accepts: vec![acceptance], ..hosted("Farm", 80) };

    attempt(&mut registry, &signed(request, 80), &admins(3)).unwrap();
    assert_eq!(accepted(&registry), json!({"/agent": ["Farm"]}));
}

#[test]
fn revoked_nodes_leave_room_if_the_members_agree() {
    let mut registry = super::registry();
    for number in 1..MAX_NODES_PER_ORGANISATION {
        let name = identity(&format!("old{number}@Org01"));
        let node = Node::new(name, public(200), [NodeRole::Peer].into(), String::new());
        registry.put(Entry::Node(Node { standing: MemberStatus::Revoked, ..node }));
    }
    let enrolment = enrol_node("new@Org01", 60, &[NodeRole::Peer]);

    registry.rules = RulesVersion::FIFTH;
    let refusal = attempt(&mut registry, &enrolment, &admins(3)).unwrap_err();
    assert!(refusal.to_string().contains("nodes of this organisation"), "{refusal}");

    for rules in [RulesVersion::SIXTH, RulesVersion::LATEST] {
        let mut registry = registry.clone();
        registry.rules = rules;
        let refusal = attempt(&mut registry, &enrolment, &admins(1)).unwrap_err();
        assert!(refusal.to_string().contains("organisations"), "{refusal}");
        attempt(&mut registry, &enrolment, &admins(3)).unwrap();
    }
}

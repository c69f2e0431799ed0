//! A corrected row replaces the proposal that has its former values.

use minidlt_core::types::Hash;
use serde_json::{Value, json};

use super::Node;
use crate::proposals::{edits, private_rows};

fn row(key: &str, amount: u64) -> Value {
    json!({"id": key, "to": "Org02", "amount": amount})
}

/// Loads rows, and gives each proposal an id that a withdrawal can name.
fn load(node: &mut Node, options: Value, rows: &[Value]) -> Value {
    let outcome = node.load(options, &json!(rows));
    for (number, proposal) in (0..).zip(&mut node.proposals) {
        proposal["id"] = json!(Hash::from_bytes([number; 32]));
    }
    outcome
}

/// Returns the records that the signers are offered.
fn offered(node: &Node) -> Vec<Value> {
    let mut records = Vec::new();
    for proposal in node.proposals.iter().filter(|proposal| proposal["ended"].is_null()) {
        records.extend(edits(proposal).map(|edit| edit["content"].clone()));
        records.extend(private_rows(proposal).map(|(_, content)| content["record"].clone()));
    }
    records
}

#[test]
fn corrected_row_replaces_its_proposal_with_the_other_rows() {
    for options in [json!({}), json!({"holders": ["Org02"], "batch": true})] {
        let mut node = Node::default();
        load(&mut node, options.clone(), &[row("a", 9000), row("b", 5)]);

        let corrected = [row("a", 900), row("b", 5)];
        for _ in 0..2 {
            assert_eq!(load(&mut node, options.clone(), &corrected)["done"]["proposed"], 2);
            assert_eq!(offered(&node), corrected);
            assert_eq!(node.proposals.len(), 2);
        }
    }
}

#[test]
fn correction_may_name_another_holder() {
    let mut node = Node { is_private: true, ..Node::default() };
    let rows = ["Org02", "Org03"].map(|buyer| json!({"id": "a", "to": buyer, "buyer": buyer}));

    load(&mut node, json!({}), &rows[..1]);
    load(&mut node, json!({}), &rows[1..]);
    assert_eq!(offered(&node), rows[1..]);
}

#[test]
fn correction_loses_no_other_row_of_its_proposal() {
    let mut node = Node::default();
    let rows = [row("a", 9000), row("b", 5)];
    load(&mut node, json!({}), &rows);

    let outcome = load(&mut node, json!({}), &[row("a", 900)]);
    let detail = outcome["failed"]["refused"]["detail"].as_str().unwrap();
    assert!(detail.ends_with("propose them all together, or withdraw it first"), "{detail}");
    assert_eq!(offered(&node), rows);
}

#[test]
fn old_file_undoes_a_correction_only_by_force() {
    let mut node = Node::default();
    load(&mut node, json!({}), &[row("a", 9000)]);
    load(&mut node, json!({}), &[row("a", 900)]);

    let outcome = load(&mut node, json!({}), &[row("a", 9000)]);
    assert_eq!(outcome["failed"]["refused"]["kind"], "earlier-revision");
    assert_eq!(offered(&node), [row("a", 900)]);

    load(&mut node, json!({"force": true}), &[row("a", 9000)]);
    assert_eq!(offered(&node), [row("a", 9000)]);
}

#[test]
fn row_that_returns_to_its_record_names_the_proposal_that_it_contradicts() {
    let mut node = Node::default();
    node.records.insert("a".into(), row("a", 900));
    let amend = json!({"amend": "all"});
    load(&mut node, amend.clone(), &[row("a", 9000)]);

    let outcome = load(&mut node, amend.clone(), &[row("a", 900)]);
    let detail = outcome["failed"]["rows"][0]["detail"].as_str().unwrap();
    assert!(detail.contains(node.proposals[0]["id"].as_str().unwrap()), "{detail}");

    node.proposals[0]["ended"] = json!({"outcome": "withdrawn"});
    assert_eq!(load(&mut node, amend, &[row("a", 900)])["done"]["unchanged"], 1);
}

#[test]
fn proposal_of_another_user_is_never_withdrawn() {
    for author in [["clerk", "Org01"], ["trader", "Org02"]] {
        let mut node = Node::default();
        load(&mut node, json!({}), &[row("a", 9000)]);
        node.proposals[0]["author"] = json!({"name": author[0], "organisation": author[1]});

        load(&mut node, json!({}), &[row("a", 900)]);
        assert_eq!(offered(&node), [row("a", 9000), row("a", 900)]);
    }
}

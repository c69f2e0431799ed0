//! The rules of documents: their form, who must hold them, and how they stay with a record that has
//! a key.

use minidlt_protocol::{
    codec,
    genesis::Genesis,
    keyed::Edit,
    limits::{MAX_ATTACHMENTS, MAX_DOCUMENT_BYTES},
    private::Attachment,
    registry::{Entry, NodeRole},
    transaction::{Content, Operation, Transaction},
    types::{Hash, RulesVersion},
};
use serde_json::json;

use crate::common::{
    ADMINS, BROKER, TRADER,
    food::{Food, Signer, create, food_genesis},
    name, node,
};

const NODES: [Signer; 3] = [("node0@Org01", 1), ("node1@Org02", 2), ("node2@Org03", 3)];
const HELD: &[Signer] = &[TRADER, NODES[0], NODES[1]];

fn file(name: &str) -> Attachment {
    Attachment { name: name.into(), bytes: 3, sha256: Hash::ZERO }
}

fn record(documents: Vec<Attachment>) -> Operation {
    Operation::Record {
        record_type: None,
        contents: vec![Content::from_json(&json!(1))],
        documents,
    }
}

fn kind(food: &Food, signers: &[Signer], operation: Operation) -> &'static str {
    food.check(signers, operation).map_or_else(|refusal| refusal.kind(), |_| "ok")
}

#[test]
fn documents_need_peers_of_more_than_a_third() {
    let mut food = Food::new();
    let by = |food: &Food, signers: &[Signer]| kind(food, signers, record(vec![file("a.pdf")]));
    assert_eq!([by(&food, HELD), by(&food, &[TRADER, NODES[1], NODES[2]])], ["ok"; 2]);
    for signers in [&[TRADER][..], &[TRADER, NODES[0]], &[TRADER, NODES[0], ADMINS[1]]] {
        assert_eq!(by(&food, signers), "policy-not-met", "{signers:?}");
    }
    let mut registry = minidlt_protocol::registry::Registry::clone(&food.ledger.registry);
    for at in 1..4 {
        let mut orderer = registry.nodes[&node(at)].clone();
        orderer.roles.remove(&NodeRole::Peer);
        registry.put(Entry::Node(orderer));
    }
    food.ledger.registry = registry.into();
    assert_eq!(
        [by(&food, &[TRADER, NODES[0]]), by(&food, &[TRADER, NODES[1]])],
        ["ok", "policy-not-met"]
    );
}

#[test]
fn documents_stand_for_one_content_at_every_organisation() {
    let food = Food::new();
    let transaction: Transaction = food.check(HELD, record(vec![file("a.pdf")])).unwrap();
    let content = transaction.documents().unwrap();
    let id = transaction.contents_for(&name("Org04"))[0];
    assert!(content.is_public(&transaction.id) && content.attachments == [file("a.pdf")]);
    assert_eq!(transaction.check_contents(&[id], &[content], &food.ledger.registry), Ok(()));
    let plain = food.check(&[TRADER], record(vec![])).unwrap();
    assert_eq!((plain.documents(), plain.contents_for(&name("Org01"))), (None, vec![]));
}

#[test]
fn documents_are_refused_in_any_form_that_earlier_programs_refuse() {
    let old = Food::of(Genesis {
        rules: RulesVersion::SECOND,
        record_types: Default::default(),
        ..food_genesis()
    });
    assert_eq!(kind(&old, HELD, record(vec![file("a.pdf")])), "rules-too-old");
    let decoded = |record| {
        codec::decode::<Operation>(&codec::encode(&json!({ "record": record })), 100).is_ok()
    };
    assert!(decoded(json!({"contents": []})));
    assert!(
        !decoded(json!({"contents": [], "documents": []}))
            && !decoded(json!({"contents": [], "documents": null}))
    );
}

#[test]
fn documents_with_bad_names_or_sizes_are_malformed() {
    let food = Food::new();
    let many = (0..=MAX_ATTACHMENTS).map(|at| file(&at.to_string())).collect();
    let large = Attachment { bytes: MAX_DOCUMENT_BYTES + 1, ..file("a") };
    for bad in [vec![file("../a")], vec![file("a"), file("a")], many, vec![large]] {
        assert_eq!(kind(&food, HELD, record(bad)), "malformed-transaction");
    }
    let lot = |number: &str| Edit {
        documents: vec![file("a")],
        ..create("lot", json!({ "number": number }))
    };
    assert_eq!(
        kind(&food, HELD, Operation::Revise(vec![lot("1"), lot("2")])),
        "malformed-transaction"
    );
}

#[test]
fn documents_stay_with_their_record_and_need_consent_to_amend() {
    let mut food = Food::new();
    let with = |edit, documents| vec![Edit { documents, ..edit }];
    let names = |food: &Food| {
        food.get("lot", "L@Org01").documents.into_iter().map(|one| one.name).collect::<Vec<_>>()
    };
    assert_eq!(
        food.commit(HELD, with(create("lot", json!({"number": "L"})), vec![file("first")])),
        "ok"
    );
    assert_eq!(food.commit(&[TRADER], vec![food.set("lot", "L@Org01", json!({"kg": 1}))]), "ok");
    assert_eq!(names(&food), ["first"]);

    let more = (1..MAX_ATTACHMENTS).map(|at| file(&at.to_string())).chain([file("last")]).collect();
    let only_files = with(food.set("lot", "L@Org01", json!({})), more);
    assert_eq!(
        kind(&food, &[BROKER, NODES[0], NODES[1]], Operation::Revise(only_files.clone())),
        "policy-not-met"
    );
    assert_eq!(food.commit(HELD, only_files), "ok");
    let kept = names(&food);
    assert_eq!(
        (kept.len(), &*kept[0], &*kept[MAX_ATTACHMENTS - 1]),
        (MAX_ATTACHMENTS, "1", "last")
    );
}

//! Proofs of records.

use minidlt_protocol::{
    codec, record_proof::RecordProof, state_proof::Base64, transaction::Content,
};
use serde_json::json;

use super::{FARM, stocked};
use crate::common::{
    food::{Food, id},
    name,
};

#[test]
fn proof_shows_the_current_revision_and_no_other() {
    let mut food = stocked();
    let first = food.prove(&[id("lot", "L-1@Org01")]);
    food.commit(FARM, vec![food.set("lot", "L-1@Org01", json!({"kg": 510}))]);
    let proof = food.prove(&[id("lot", "L-1@Org01")]);
    let genesis = food.network.genesis.clone();
    let proven = RecordProof::from_text(&proof.to_text()).unwrap().verify(&genesis).unwrap();
    assert_eq!((proven.height.get(), proven.revision), (3, Some(food.get("lot", "L-1@Org01"))));
    assert_eq!(first.verify(&genesis).unwrap().height.get(), 1);

    let mut heavier = food.get("lot", "L-1@Org01");
    heavier.content = Content::from_json(&json!({"number": "L-1", "kg": 900}));
    let definition = food.prove(&[id("lot", "L-9@Org01")]).definition;
    let forged = [
        RecordProof { revision: first.revision.clone(), ..proof.clone() },
        RecordProof { revision: Some(Base64(codec::encode(&heavier))), ..proof.clone() },
        RecordProof { header: proof.header.clone(), ..first },
        RecordProof { key: "L-2".into(), ..proof.clone() },
        RecordProof { record_type: name("asset"), ..proof.clone() },
        RecordProof { revision: None, definition, ..proof.clone() },
        RecordProof { paths: vec![], ..proof.clone() },
        RecordProof { minidlt_record_proof: 2, ..proof },
    ];
    for (at, forged) in forged.iter().enumerate() {
        assert!(forged.verify(&genesis).is_err(), "{at}");
    }
}

#[test]
fn proof_of_absence_names_its_organisations_and_gives_no_record_away() {
    let mut empty = Food::new();
    let absent = [id("lot", "L-9@Org01"), id("lot", "L-9@Org02")];
    let before = empty.prove(&absent);
    let genesis = empty.network.genesis.clone();
    assert_eq!(before.verify(&genesis).unwrap().ids, absent);

    let mut food = stocked();
    let proof = food.prove(&absent);
    let proven = proof.verify(&genesis).unwrap();
    assert_eq!((proven.ids.as_slice(), proven.revision), (absent.as_slice(), None));
    assert!(
        proof.root.proof.0.windows(3).all(|bytes| bytes != b"L-1")
            && !proof.to_text().contains("L-1")
    );
    assert!(food.prove(&[id("asset", "Z")]).verify(&genesis).is_ok());

    // Each of these is true of the tree, and would mislead: the record lies elsewhere.
    let without_owner = food.prove(&[id("lot", "L-1")]);
    let with_owner = food.prove(&[id("asset", "A@Org01")]);
    let of_other_type =
        RecordProof { definition: with_owner.definition.clone(), ..without_owner.clone() };
    // So is the absence of any other entry of the state.
    let rootless = RecordProof {
        key: "L-1".into(),
        root: food.ledger.prove("nothing"),
        header: proof.header.clone(),
        ..before
    };
    let rootless = RecordProof { definition: proof.definition, ..rootless };
    let unkeyed = food.prove(&[id("note", "1@Org01")]);
    let misspelt = food.prove(&[id("shipment", "2026/S/1@Org01")]);
    for (at, forged) in
        [without_owner, with_owner, of_other_type, rootless, unkeyed, misspelt].iter().enumerate()
    {
        assert!(forged.verify(&genesis).is_err(), "{at}");
    }
}

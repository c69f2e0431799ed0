//! Blocks with evidence of equivocation, which change the state.

use minidlt_protocol::{
    block::DecidedBlock,
    codec,
    crypto::Signature,
    evidence::{Evidence, EvidenceRecord, Kind},
    receipt::Receipt,
    state::ExecutionResult,
    state_proof::Base64,
    transaction::{SignedTransaction, open},
    types::{Height, Round},
    vote::SignedVote,
};
use minidlt_storage::ledger::verify::verify;
use tempfile::tempdir;

use crate::support::{Network, certified, identity, node_key};

#[test]
fn evidence_is_recorded_and_proven_and_fails_the_second_time() {
    let dir = tempdir().unwrap();
    let mut network = Network::new();
    let (mut writer, reader) = network.open(dir.path()).unwrap();
    network.grow(&mut writer, &reader, 1, 2);
    assert_eq!(reader.evidence(&identity(3)).unwrap(), []);
    let at_genesis = (reader.head().state_version, reader.head().state_root);

    let head = reader.head();
    let [first, again] = [1, 2].map(|author| network.report(&head, author, network.lie(3, 1)));
    let id = first.id;
    let again_id = again.id;
    let record = network.transaction(&head);
    let block = network.decide(&head, vec![first, record]);
    writer.commit(&block).unwrap();
    let expected = [EvidenceRecord {
        height: Height::new(1),
        round: Round::ZERO,
        kind: Kind::Prevote,
        transaction: id,
    }];
    assert_eq!(reader.evidence(&identity(3)).unwrap(), expected);
    assert_eq!(reader.evidence(&identity(2)).unwrap(), []);
    let changed = (reader.head().state_version, reader.head().state_root);
    assert_eq!(changed.0, 1);
    assert_ne!(changed.1, at_genesis.1);
    let key = "evidence/node3@Org01";
    let genesis = network.genesis.clone();
    let proven = || {
        let proof = reader.state_proof(key).unwrap().unwrap();
        let height = proof.verify(&genesis).unwrap();
        assert_eq!(
            reader.entry(key).unwrap(),
            (height, proof.proven.value.clone().map(|Base64(value)| value))
        );
        (height, proof.proven.value)
    };
    assert_eq!(proven(), (Height::new(1), None), "its own header is of the state before it");

    writer.commit(&network.decide(&reader.head(), vec![again])).unwrap();
    let outcome = reader.locate(&again_id).unwrap().unwrap().outcome;
    assert_eq!(
        outcome.readable(),
        ExecutionResult::Failed { reason: format!("transaction {id} has recorded it") }
    );
    assert_eq!(
        (reader.head().state_version, reader.head().state_root),
        changed,
        "a failed one writes nothing"
    );

    assert_eq!(
        proven(),
        (Height::new(2), Some(Base64(codec::encode(&expected)))),
        "the next header is of it"
    );

    // The new root of the state is in the next header, and a restarted node reads the same.
    network.grow(&mut writer, &reader, 2, 1);
    assert_eq!(proven(), (Height::new(4), Some(Base64(codec::encode(&expected)))));
    for id in [id, again_id] {
        let text = reader.receipt(&id).unwrap().unwrap().to_text();
        let proven = Receipt::from_text(&text).unwrap().verify(&network.genesis).unwrap();
        assert_eq!(proven.id, id);
    }
    let head = reader.head();
    assert_eq!(verify(&reader).unwrap().head, head);
    drop((writer, reader));
    let (_, reader) = network.open(dir.path()).unwrap();
    assert_eq!(reader.evidence(&identity(3)).unwrap(), expected);
    assert_eq!((reader.head(), verify(&reader).unwrap().head), (head.clone(), head));
}

#[test]
fn evidence_gives_the_same_state_on_a_node_that_catches_up() {
    let dir = tempdir().unwrap();
    let other_dir = tempdir().unwrap();
    let mut network = Network::new();
    let (mut writer, reader) = network.open(dir.path()).unwrap();
    let (mut other, behind) = network.open(other_dir.path()).unwrap();
    for byzantine in [3, 2, 3] {
        let head = reader.head();
        let report = network.report(&head, 1, network.lie(byzantine, head.height.get()));
        writer.commit(&network.decide(&head, vec![report])).unwrap();
        network.grow(&mut writer, &reader, 1, 2);
    }
    for block in reader.blocks(Height::new(1), usize::MAX, 100).unwrap() {
        let block =
            DecidedBlock::certified(block, &network.id, &behind.head(), &network.registry).unwrap();
        other.commit(&block).unwrap();
    }
    assert_eq!(behind.head(), reader.head());
    assert_eq!(behind.head().state_version, 3);
    assert_eq!(behind.evidence(&identity(3)).unwrap(), reader.evidence(&identity(3)).unwrap());
    assert_eq!(behind.evidence(&identity(3)).unwrap().len(), 2);
}

/// A quorum has accepted the evidence, but verification checks its signatures again.
#[test]
fn evidence_with_a_forged_vote_is_detected_by_verify() {
    let dir = tempdir().unwrap();
    let mut network = Network::new();
    let (mut writer, reader) = network.open(dir.path()).unwrap();
    network.grow(&mut writer, &reader, 2, 1);
    let honest = network.report(&reader.head(), 1, network.lie(3, 1));
    let Evidence::Votes { first, second } = network.lie(3, 1) else { unreachable!() };
    let second = SignedVote { signature: Signature::from_bytes([1; 64]), ..second };
    let (_, mut body) = open(honest.bytes.as_slice()).unwrap();
    body.operation = minidlt_protocol::transaction::Operation::Evidence(
        Evidence::Votes { first, second }.into(),
    );
    let mut block = network.next(&reader.head(), 1).block();
    block.transactions.push((&SignedTransaction::sign(&body, &node_key(1))).into());
    let certified = network.collude(block);
    let decided =
        DecidedBlock::certified(certified, &network.id, &reader.head(), &network.registry).unwrap();
    writer.commit(&decided).unwrap();
    network.grow(&mut writer, &reader, 1, 1);
    let bad = crate::support::first_bad(verify(&reader));
    assert_eq!(bad.height, Height::new(3));
    assert!(
        bad.what
            .starts_with("transaction 1: the evidence proves nothing: the signature of the second"),
        "{bad}"
    );
}

#[test]
fn evidence_in_a_block_round_trips_through_the_ledger() {
    let dir = tempdir().unwrap();
    let network = Network::new();
    let (mut writer, reader) = network.open(dir.path()).unwrap();
    let block =
        network.decide(&reader.head(), vec![network.report(&reader.head(), 0, network.lie(3, 1))]);
    writer.commit(&block).unwrap();
    assert_eq!(reader.certified_block(Height::new(1)).unwrap(), Some(certified(&block)));
}

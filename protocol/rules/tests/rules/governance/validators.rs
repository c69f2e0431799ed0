//! Proofs must stay valid when the validators change.

use minidlt_protocol::{
    block::CertifiedBlock,
    governance::{Change, RemoveOrganisation},
    receipt::{CertifiedHeader, RECEIPT_VERSION, Receipt},
    registry::{EntryKey, NodeRole, Role},
    state::ExecutionResult,
    types::Height,
    validator_history::ValidatorSetChange,
    vote::ConsensusMode,
};

use super::{
    NETWORK, add_organisation,
    blocks::{Run, voters_keys},
    enrol, enrol_node,
};
use crate::common::{ADMINS, Ledger, identity, name};

/// Org05 joins, its node becomes a validator, and Org04 leaves. The receipts of all blocks verify
/// from the genesis of four organisations.
#[test]
fn receipts_verify_across_changes_of_validators() {
    for mode in [ConsensusMode::Bft, ConsensusMode::FullConsent] {
        let mut run = Run::new(mode);
        let keys = voters_keys();
        let add = run.sign(add_organisation("Org05", 80), &ADMINS[..3]);
        run.commit(&[add], &keys);
        let admin5 = ("admin@Org05", 80);
        let orderer = enrol_node("node4@Org05", 90, &[NodeRole::Peer, NodeRole::Orderer]);
        let orderer = run.sign(orderer, &[admin5, ADMINS[0], ADMINS[1]]);
        assert_eq!(run.commit(&[orderer], &keys), [ExecutionResult::Ok]);
        run.commit(&[], &keys);
        assert_eq!(run.ledger.registry.validators_at(Height::new(4)).as_slice().len(), 5);
        let goes = RemoveOrganisation { organisation: name("Org04"), revision: 0 };
        let goes = run.sign(Change::RemoveOrganisation(goes), &[ADMINS[0], ADMINS[1], admin5]);
        assert_eq!(run.commit(&[goes], &keys), [ExecutionResult::Ok]);
        let news = run.sign(enrol("new@Org05", 91, &[Role::Submitter]), &[admin5]);
        run.commit(&[news], &keys);
        for _ in 0..3 {
            run.commit(&[], &keys);
        }
        let counts: Vec<_> =
            run.chain.iter().map(|block| block.certificate.signatures.len()).collect();
        assert_eq!(counts, [4, 4, 4, 5, 5, 4, 4, 4]);
        for at in [0, 1, 3, 4] {
            let receipt = receipt(&run, at);
            receipt
                .verify(&run.network.genesis)
                .unwrap_or_else(|error| panic!("block {}: {error}", at + 1));
            let changes = receipt.voter_changes.len();
            assert_eq!(changes, [0, 0, 0, 1, 2][at]);
            if changes > 0 {
                let without = Receipt { voter_changes: vec![], ..receipt.clone() };
                assert!(without.verify(&run.network.genesis).is_err());
                let mut other = receipt.clone();
                other.voter_changes[0].proven.value = None;
                assert!(other.verify(&run.network.genesis).is_err());
            }
            let mut other = receipt.clone();
            other.signers[0] = run_at(&run, at).prove("user/trader@Org01");
            let error = other.verify(&run.network.genesis).unwrap_err().to_string();
            let who = identity(parsed_author(&run, at));
            assert_eq!(
                error,
                format!("signers[0]: user/trader@Org01 is no entry of {who} in good standing")
            );
        }
    }
}

fn parsed_author(run: &Run, at: usize) -> &'static str {
    let author = run.chain[at].block.parse(&run.network.id).unwrap()[0].author.to_string();
    ["admin@Org01", "admin@Org05"].into_iter().find(|who| *who == author).expect("one of them")
}

/// The ledger before block `at` of the chain, counted from 0.
fn run_at(run: &Run, at: usize) -> Ledger {
    let mut ledger = run.network.ledger();
    run.chain[..at].iter().for_each(|certified| drop(ledger.take(&run.network, certified)));
    ledger
}

fn certified_header(run: &Run, at: usize) -> CertifiedHeader {
    let CertifiedBlock { block, certificate } = &run.chain[at];
    let validators = run.ledger.registry.validators_at(block.header.height);
    CertifiedHeader::new(&run.network.id, block.header.clone(), certificate.clone(), validators)
}

fn receipt(run: &Run, at: usize) -> Receipt {
    let ledger = run_at(run, at);
    let plain = run.network.receipt(&run.chain, at, 0);
    let last = plain.next.header.height;
    let sets = run.ledger.registry.validator_epochs.iter().map(|set| set.from);
    let changes = sets.filter(|from| *from > Height::GENESIS && *from <= last).map(|from| {
        let at = usize::try_from(from.get()).unwrap() - 2;
        let proven = run_at(run, at).prove(&EntryKey::ValidatorSet(from).to_string());
        ValidatorSetChange { header: certified_header(run, at), proven }
    });
    let parsed = run.chain[at].block.parse(&run.network.id).unwrap();
    assert_eq!(plain.minidlt_receipt, RECEIPT_VERSION);
    Receipt {
        voter_changes: changes.collect(),
        signers: ledger.proven(&parsed[0].signers_entries(&ledger.registry)),
        block: certified_header(run, at),
        next: certified_header(run, at + 1),
        ..plain
    }
}

#[test]
fn changes_of_validators_that_do_not_fit_are_refused() {
    let genesis = &NETWORK.genesis;
    assert!(genesis.follow(&[], Height::new(9)).is_ok());
    let header = CertifiedHeader::new(
        &NETWORK.id,
        NETWORK.chain(&[vec![]])[0].block.header.clone(),
        NETWORK.chain(&[vec![]])[0].certificate.clone(),
        &NETWORK.validators,
    );
    let proven = NETWORK.ledger().prove(&EntryKey::ValidatorSet(Height::new(2)).to_string());
    let absent = ValidatorSetChange { header, proven };
    assert!(
        genesis.follow(std::slice::from_ref(&absent), Height::new(9)).is_err(),
        "there is no such entry"
    );
    assert!(genesis.follow(&[absent], Height::new(1)).is_err(), "it is not needed");
}

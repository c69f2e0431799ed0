//! Changes of members: what the ledger stores of them, and what it can prove later.

use std::sync::Arc;

use minidlt_protocol::{
    block::{CertifiedBlock, DecidedBlock},
    codec,
    receipt::Receipt,
    registry::{EntryKey, MemberStatus, REMEMBERED},
    state::ExecutionResult,
    state_proof::StateProof,
    types::Height,
    vote::ValidatorSet,
};
use minidlt_storage::ledger::{
    ChangePosition,
    reader::Reader,
    verify::{verify, verify_directory},
};
use tempfile::tempdir;

use crate::support::{BROKER, LAST, Ledger, Network, TRADER, identity, keep_log, key, logged};

fn node(n: u8) -> EntryKey {
    EntryKey::Node(identity(n))
}

fn voters_from(height: u64) -> EntryKey {
    EntryKey::ValidatorSet(Height::new(height))
}

fn at(height: u64, position: u64) -> ChangePosition {
    ChangePosition { height: Height::new(height), position }
}

fn names(validators: &ValidatorSet) -> Vec<String> {
    validators.as_slice().iter().map(|voter| voter.identity.name.to_string()).collect()
}

#[test]
fn registry_and_its_history_are_the_same_after_a_restart() {
    let ledger = Ledger::with_two_changes_of_voters();
    let registry = ledger.registry();
    let validators = |height| names(registry.validators_at(Height::new(height)));
    let first = ["node0", "node1", "node2", "node3"];
    let second = 5;
    let third = ["node0", "node1", "node2", "node4"];
    assert_eq!(
        (validators(0), validators(3)),
        (first.map(String::from).to_vec(), first.map(String::from).to_vec())
    );
    assert_eq!((validators(4).len(), validators(6).len()), (second, second));
    assert_eq!(
        (validators(7), validators(1_000)),
        (third.map(String::from).to_vec(), third.map(String::from).to_vec())
    );
    assert_eq!(registry.nodes[&identity(3)].standing, MemberStatus::Suspended);
    assert_eq!(registry.users[&BROKER.0.parse().unwrap()].public_key, key(110).public_key());

    let reader = &ledger.reader;
    let history = |key: &EntryKey| reader.history(&key.to_bytes(), None, 10).unwrap();
    let broker = EntryKey::User(BROKER.0.parse().unwrap());
    assert_eq!((history(&node(4)), history(&node(3))), (vec![at(2, 1)], vec![at(5, 2)]));
    assert_eq!(history(&broker), [at(5, 1)]);
    assert_eq!(
        (history(&voters_from(4)), history(&voters_from(7))),
        (vec![at(2, 1)], vec![at(5, 2)])
    );
    assert_eq!(
        (history(&node(0)), history(&EntryKey::User(TRADER.0.parse().unwrap()))),
        (vec![], vec![])
    );
    let stale = reader.locate(&ledger.blocks[4].transactions[3].id).unwrap().unwrap().outcome;
    let expected = "node/node3@Org01 has revision 1 by now, this is a change of revision 0; look \
                    at it and sign anew";
    assert_eq!(stale.readable(), ExecutionResult::Failed { reason: expected.into() });
    for (from, count) in [(0, 4), (4, 5), (7, 4)] {
        let (height, value) = reader.entry(&voters_from(from).to_string()).unwrap();
        assert_eq!(height, Height::new(LAST - 1));
        let entries: Vec<minidlt_protocol::registry::ValidatorEntry> =
            codec::decode(&value.unwrap(), usize::MAX).unwrap();
        assert_eq!(entries.len(), count, "from {from}");
    }

    let Ledger { dir, network, writer, reader, .. } = ledger;
    drop((writer, reader));
    let (_, reopened) = network.open(dir.path()).unwrap();
    assert_eq!(
        reopened.registry(),
        registry,
        "read from the state it is what execution left in memory"
    );
}

#[test]
fn history_of_an_entry_comes_in_pages() {
    let mut ledger = Ledger::new();
    for revision in 0..5 {
        let Ledger { network, writer, reader, .. } = &mut ledger;
        let head = reader.head();
        let address = |n: u64| format!("127.0.0.1:{}", 5_000 + n);
        let first = network.change_node(&head, 1, 2 * revision, |change| {
            change.address = Some(address(2 * revision))
        });
        let second = network.change_node(&head, 1, 2 * revision + 1, |change| {
            change.address = Some(address(2 * revision + 1))
        });
        network.commit(writer, reader, vec![first, second]);
    }
    let mut all = Vec::new();
    let mut after = None;
    loop {
        let page = ledger.reader.history(&node(1).to_bytes(), after, 3).unwrap();
        after = page.last().copied();
        all.extend(page.iter().copied());
        if page.len() < 3 {
            break;
        }
    }
    let expected: Vec<ChangePosition> =
        (1..=5).flat_map(|height| [at(height, 0), at(height, 1)]).collect();
    assert_eq!(all, expected);
    assert_eq!(
        ledger.reader.history(&node(0).to_bytes(), None, 3).unwrap(),
        [],
        "its neighbours have none"
    );
}

#[test]
fn receipt_verifies_after_two_changes_of_validators() {
    let ledger = Ledger::with_two_changes_of_voters();
    let reader = &ledger.reader;
    let genesis = &ledger.network.genesis;
    let mut checked = 0;
    for block in &ledger.blocks[..LAST as usize - 1] {
        let height = block.header.height;
        for transaction in &block.transactions {
            let text = reader
                .receipt(&transaction.id)
                .unwrap()
                .expect("the next block is there")
                .to_text();
            let receipt = Receipt::from_text(&text).unwrap();
            assert_eq!(
                receipt.verify(genesis).map(|proven| proven.id),
                Ok(transaction.id),
                "block {height}"
            );
            let changes =
                [4, 7].into_iter().filter(|from| height.next() >= Height::new(*from)).count();
            assert_eq!(receipt.voter_changes.len(), changes, "block {height}");
            for missing in 0..changes {
                let mut receipt = receipt.clone();
                receipt.voter_changes.remove(missing);
                assert!(
                    receipt.verify(genesis).is_err(),
                    "block {height} without change {missing}"
                );
            }
            checked += 1;
        }
    }
    assert_eq!(
        checked,
        LAST as usize - 1 + 4,
        "the changes have receipts, too, also that which failed"
    );

    for key in [
        "node/node4@Org01",
        "node/node3@Org01",
        "user/broker@Org01",
        "voters/00000000000000000007",
        "user/nobody@Org01",
    ] {
        let text = reader.state_proof(key).unwrap().unwrap().to_text();
        let proof = StateProof::from_text(&text).unwrap();
        assert_eq!(proof.verify(genesis), Ok(Height::new(LAST - 1)), "{key}");
        assert_eq!(proof.voter_changes.len(), 2);
        assert_eq!(proof.proven.value.is_none(), key.contains("nobody"));
        let mut early = proof;
        early.voter_changes.pop();
        assert!(early.verify(genesis).is_err(), "{key} by voters of before");
    }
}

/// Checks that the certificate of each height has exactly a quorum of the validators of that
/// height.
fn check_headers(
    reader: &Reader,
    blocks: &[DecidedBlock],
    validators: impl Fn(Height) -> Arc<ValidatorSet>,
) {
    for block in blocks {
        let height = block.header.height;
        let certified = reader.certified_header(height).unwrap().unwrap();
        certified
            .verify("header", &reader.network(), &validators(height))
            .unwrap_or_else(|error| panic!("{height}: {error}"));
    }
}

#[test]
fn header_is_certified_by_the_validators_of_its_height() {
    let ledger = Ledger::with_two_changes_of_voters();
    let registry = ledger.registry();
    check_headers(&ledger.reader, &ledger.blocks, |height| registry.validators_at(height).clone());
}

#[test]
fn validator_sets_no_longer_in_memory_are_read_from_the_state() {
    let mut ledger = Ledger::new();
    // Every block except the last few changes the validators.
    let changes = REMEMBERED as u64 + 6;
    let mut sets = vec![ledger.registry().validators_at(Height::new(1)).clone(); 2];
    for height in 1..=changes + 3 {
        let Ledger { network, writer, reader, .. } = &mut ledger;
        let head = reader.head();
        let mut transactions = vec![network.transaction(&head)];
        if height == 1 {
            // So the validators of the genesis are never in force again.
            transactions.push(network.enrol(&head, 4));
        } else if height <= changes {
            let standing = [MemberStatus::Suspended, MemberStatus::Active][(height % 2) as usize];
            transactions.push(
                network
                    .change_node(&head, 3, height - 2, |change| change.standing = Some(standing)),
            );
        }
        let block = network.commit(writer, reader, transactions);
        sets.push(network.registry.validators_at(Height::new(height + 1)).clone());
        ledger.blocks.push(block);
    }
    let reader = &ledger.reader;
    let genesis = &ledger.network.genesis;
    let registry = ledger.registry();
    assert_eq!(registry.validator_epochs.iter().count(), REMEMBERED);
    let oldest = registry.validator_epochs.iter().next().unwrap().from;
    assert!(oldest > Height::new(6), "{oldest}");
    assert_eq!(
        reader.entry(&voters_from(0).to_string()).unwrap().1,
        None,
        "the state has no more than memory has"
    );
    check_headers(reader, &ledger.blocks, |height| sets[height.get() as usize].clone());
    for block in [
        &ledger.blocks[0],
        &ledger.blocks[2],
        &ledger.blocks[oldest.get() as usize],
        &ledger.blocks[changes as usize],
    ] {
        let receipt = reader.receipt(&block.transactions[0].id).unwrap().unwrap();
        assert_eq!(receipt.verify(genesis).map(|proven| proven.id), Ok(block.transactions[0].id));
        assert_eq!(receipt.voter_changes.len() as u64, changes.min(block.header.height.get() - 1));
    }
    assert_eq!(verify(reader).unwrap().head, reader.head());
}

/// The node begins with the validators of the first blocks. It checks each block with the registry
/// after the one before.
#[test]
fn registry_is_the_same_on_a_node_that_catches_up() {
    let ledger = Ledger::with_two_changes_of_voters();
    let dir = tempdir().unwrap();
    let network = Network::new();
    let (mut writer, reader) = network.open(dir.path()).unwrap();
    for block in &ledger.blocks {
        let certified: CertifiedBlock = crate::support::certified(block);
        let checked =
            DecidedBlock::certified(certified, &network.id, &reader.head(), &reader.registry())
                .unwrap();
        writer.commit(&checked).unwrap();
    }
    assert_eq!((reader.head(), reader.registry()), (ledger.reader.head(), ledger.registry()));
    writer.flush().unwrap();
    drop((writer, reader));
    let summary = verify_directory(dir.path(), &network.genesis).unwrap();
    assert_eq!(summary.head, ledger.reader.head());
}

/// Node 3 gets another key with each block.
#[test]
#[ignore = "ci"]
fn log_warns_long_before_proofs_are_too_large() {
    keep_log();
    let mut ledger = Ledger::new();
    for revision in 0..700 {
        let Ledger { network, writer, reader, blocks, .. } = &mut ledger;
        let public_key = key(10 + (revision % 2) as u8).public_key();
        let change = network.change_node(&reader.head(), 3, revision, |change| {
            change.public_key = Some(public_key)
        });
        blocks.push(network.commit(writer, reader, vec![change]));
    }
    let receipt = |height: usize| {
        ledger.reader.receipt(&ledger.blocks[height - 1].transactions[0].id).unwrap().unwrap()
    };
    let warnings = || logged("the validators have changed");
    receipt(300);
    assert_eq!(warnings(), [""; 0]);
    let text = receipt(690).to_text();
    receipt(680);
    let warned = warnings();
    assert!(
        warned.len() == 1 && warned[0].contains("holds about 2 MiB"),
        "{} bytes: {warned:?}",
        text.len()
    );
}

//! Opens, writes and reads a ledger.

use std::{
    fs,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use minidlt_protocol::{
    block::DecidedBlock,
    codec,
    receipt::Receipt,
    state::genesis_head,
    state_proof::{Base64, StateProof},
    types::{Hash, Height, Timestamp},
};
use minidlt_storage::ledger::{CommitError, OpenError, open};
use tempfile::tempdir;

use crate::support::{self, Network, certified, identity};

#[test]
fn ledger_begins_at_genesis_and_keeps_its_blocks() {
    let dir = tempdir().unwrap();
    let mut network = Network::new();
    let data = dir.path().join("deep/data");
    let (mut writer, reader) = network.open(&data).unwrap();
    assert_eq!(reader.head(), genesis_head(&network.genesis).unwrap().0);
    assert_eq!(reader.network(), network.id);
    let watcher = reader.heads();
    let blocks = network.grow(&mut writer, &reader, 5, 3);
    assert!(watcher.has_changed().unwrap());
    let head = reader.head();
    assert_eq!((head.height, head.hash, head.transactions), (Height::new(5), blocks[4].hash, 3));
    drop((writer, reader));
    // Twice: first the blocks are read from the log, then from tables.
    for _ in 0..2 {
        let (writer, reader) = network.open(&data).unwrap();
        assert_eq!(reader.head(), head);
        for block in &blocks {
            assert_eq!(reader.block(block.header.height).unwrap().unwrap(), block.block());
        }
        writer.flush().unwrap();
    }
}

#[test]
fn latest_blocks_are_in_memory_and_agree_with_the_ledger() {
    let dir = tempdir().unwrap();
    let mut network = Network::new();
    let (mut writer, reader) = network.open(dir.path()).unwrap();
    assert!(reader.recent(Height::GENESIS).is_none());
    let blocks = network.grow(&mut writer, &reader, 12, 3);
    let ids: Vec<Hash> = blocks
        .iter()
        .flat_map(|block| &block.transactions)
        .map(|transaction| transaction.id)
        .collect();
    let is_kept = |block: &&DecidedBlock| match reader.recent(block.header.height) {
        Some(recent) => *recent == **block,
        None => false,
    };
    assert_eq!(blocks.iter().filter(is_kept).count(), 8);
    assert!(blocks.iter().skip(4).all(|block| is_kept(&block)), "the latest ones");
    for after in 0..=12 {
        // Before block 4, the answer comes from the ledger, which does not tell when a transaction
        // was committed.
        let found = if after < 4 {
            vec![true; 36]
        } else {
            (0..36).map(|at| at >= 3 * after).collect::<Vec<_>>()
        };
        assert_eq!(reader.contain_after(Height::new(after), &ids).unwrap(), found, "{after}");
    }
    let strangers = [Hash::from_bytes([9; 32]), ids[0]];
    assert_eq!(reader.contain(&strangers).unwrap(), [false, true]);
    drop(writer);
}

#[test]
fn committed_blocks_and_transactions_are_found() {
    let dir = tempdir().unwrap();
    let mut network = Network::new();
    let (mut writer, reader) = network.open(dir.path()).unwrap();
    let blocks = network.grow(&mut writer, &reader, 4, 5);
    for block in &blocks {
        let height = block.header.height;
        assert_eq!(reader.height_of(&block.hash).unwrap(), Some(height));
        assert_eq!(reader.certificate(height).unwrap().unwrap(), block.certificate);
        for (position, transaction) in block.transactions.iter().enumerate() {
            assert!(reader.contains(&transaction.id).unwrap());
            let (located, bytes) = reader.transaction(&transaction.id).unwrap().unwrap();
            assert_eq!(
                (located.height, located.position, &bytes),
                (height, position, &transaction.bytes)
            );
            let flipped = |at: usize| {
                let mut id = *transaction.id.as_bytes();
                id[at] ^= 1;
                reader.locate_prefix(&Hash::from_bytes(id)).unwrap()
            };
            assert_eq!([flipped(29), flipped(30)], [None, Some((transaction.id, located.clone()))]);
            assert_eq!(reader.locate(&transaction.id).unwrap(), Some(located));
        }
    }
    let unknown = Hash::from_bytes([9; 32]);
    assert!(!reader.contains(&unknown).unwrap());
    assert!(reader.transaction(&unknown).unwrap().is_none());
    assert!(reader.receipt(&unknown).unwrap().is_none());
    assert!(reader.height_of(&unknown).unwrap().is_none());
    assert!(reader.block(Height::GENESIS).unwrap().is_none());
    assert!(reader.block(Height::new(5)).unwrap().is_none());
    assert!(reader.certificate(Height::new(5)).unwrap().is_none());
}

#[test]
fn blocks_for_catching_up_are_limited_by_count_and_size() {
    let dir = tempdir().unwrap();
    let mut network = Network::new();
    let (mut writer, reader) = network.open(dir.path()).unwrap();
    let blocks = network.grow(&mut writer, &reader, 6, 4);
    let all: Vec<_> = blocks.iter().map(certified).collect();
    assert_eq!(reader.blocks(Height::GENESIS, usize::MAX, 100).unwrap(), all);
    assert_eq!(reader.blocks(Height::new(3), usize::MAX, 2).unwrap(), all[2..4]);
    assert_eq!(
        reader.blocks(Height::new(3), 0, 100).unwrap(),
        all[2..3],
        "one block, whatever its size"
    );
    assert_eq!(reader.blocks(Height::new(3), usize::MAX, 0).unwrap(), []);
    assert_eq!(reader.blocks(Height::new(7), usize::MAX, 100).unwrap(), []);
    let three: usize =
        all[..3].iter().map(|block| minidlt_protocol::codec::encode(block).len()).sum();
    assert!((1..=3).contains(&reader.blocks(Height::new(1), three, 100).unwrap().len()));
    // These blocks are valid for a node that has none yet.
    let (head, _) = genesis_head(&network.genesis).unwrap();
    DecidedBlock::certified(all[0].clone(), &network.id, &head, &network.registry).unwrap();
}

#[test]
fn receipt_verifies_with_only_the_genesis() {
    let dir = tempdir().unwrap();
    let mut network = Network::new();
    let (mut writer, reader) = network.open(dir.path()).unwrap();
    let blocks: Vec<_> = [1, 2, 3, 4, 5, 8, 33]
        .into_iter()
        .flat_map(|n| network.grow(&mut writer, &reader, 1, n))
        .collect();
    let (last, certain) = blocks.split_last().unwrap();
    for transaction in certain.iter().flat_map(|block| &block.transactions) {
        let text = reader.receipt(&transaction.id).unwrap().unwrap().to_text();
        let receipt = Receipt::from_text(&text).unwrap();
        assert_eq!(receipt.verify(&network.genesis).unwrap().bytes, transaction.bytes);
    }
    let waiting = last.transactions[0].id;
    assert!(
        reader.receipt(&waiting).unwrap().is_none(),
        "its result is certified by the block after"
    );
    network.grow(&mut writer, &reader, 1, 0);
    reader.receipt(&waiting).unwrap().unwrap().verify(&network.genesis).unwrap();
}

#[test]
fn receipt_with_another_position_is_refused() {
    let dir = tempdir().unwrap();
    let mut network = Network::new();
    let (mut writer, reader) = network.open(dir.path()).unwrap();
    let blocks = network.grow(&mut writer, &reader, 2, 3);
    // The inclusion path of the first of three leaves is also valid for the first of four. That of
    // the third of three is also valid for the second of two.
    for (at, position, count) in [(0, 0, 4), (2, 1, 2)] {
        let mut receipt = reader.receipt(&blocks[0].transactions[at].id).unwrap().unwrap();
        for inclusion in [&mut receipt.inclusion, &mut receipt.result_inclusion] {
            inclusion.position = position;
            inclusion.count = count;
        }
        assert!(
            receipt.verify(&network.genesis).is_err(),
            "transaction {at} as {position} of {count}"
        );
    }
}

#[test]
fn state_proof_shows_presence_or_absence_of_an_entry() {
    let dir = tempdir().unwrap();
    let mut network = Network::new();
    let (mut writer, reader) = network.open(dir.path()).unwrap();
    let there = "node/node0@Org01";
    let absent = "node/node9@Org01";
    let expected = Some(codec::encode(&network.genesis.nodes[0]));
    assert_eq!(reader.entry(there).unwrap(), (Height::GENESIS, expected.clone()));
    assert_eq!(reader.entry(absent).unwrap(), (Height::GENESIS, None));
    assert_eq!(reader.state_proof(there).unwrap(), None, "no header certifies genesis");
    for height in 1..=3 {
        network.grow(&mut writer, &reader, 1, 1);
        for (key, expected) in [(there, &expected), (absent, &None)] {
            let text = reader.state_proof(key).unwrap().unwrap().to_text();
            let proof = StateProof::from_text(&text).unwrap();
            assert_eq!(proof.verify(&network.genesis), Ok(Height::new(height - 1)));
            assert_eq!(proof.proven.value.map(|Base64(value)| value), *expected);
            assert_eq!(reader.entry(key).unwrap(), (Height::new(height - 1), expected.clone()));
        }
    }
}

#[test]
fn commit_of_an_invalid_block_is_refused_and_changes_nothing() {
    let dir = tempdir().unwrap();
    let mut network = Network::new();
    let (mut writer, reader) = network.open(dir.path()).unwrap();
    let first = network.next(&reader.head(), 2);
    writer.commit(&first).unwrap();
    let head = reader.head();
    let good = network.next(&reader.head(), 2);

    let again = network.decide(&head, vec![(**first.transactions[1]).clone()]);
    let id = first.transactions[1].id;
    assert_eq!(
        writer.commit(&again),
        Err(CommitError::AlreadyCommitted { id, height: Height::new(1) })
    );
    let twin = network.transaction(&head);
    let twice = network.decide(&head, vec![twin.clone(), twin.clone()]);
    assert_eq!(
        writer.commit(&twice),
        Err(CommitError::AlreadyCommitted { id: twin.id, height: Height::new(2) })
    );
    assert!(matches!(writer.commit(&first), Err(CommitError::DoesNotFollow(_))));
    let mut early = good.clone();
    early.header.created = Timestamp::from_millis(0);
    assert!(matches!(writer.commit(&early), Err(CommitError::Hash { .. })));
    let mut lacking = good.clone();
    lacking.transactions.pop();
    assert!(matches!(writer.commit(&lacking), Err(CommitError::TransactionsRoot { .. })));
    let mut other = good.clone();
    other.certificate = first.certificate.clone();
    assert!(matches!(writer.commit(&other), Err(CommitError::Certificate { .. })));

    assert_eq!(reader.head(), head);
    assert!(reader.block(Height::new(2)).unwrap().is_none());
    assert!(!reader.contains(&good.transactions[0].id).unwrap());
    writer.commit(&good).unwrap();
}

#[test]
fn ledger_of_another_node_or_network_is_refused_in_one_line() {
    let dir = tempdir().unwrap();
    let mut network = Network::new();
    let data = dir.path().join("data");
    let (mut writer, reader) = network.open(&data).unwrap();
    network.grow(&mut writer, &reader, 2, 2);
    let refused = |settings| {
        let error = open(settings).err().expect("it should be refused");
        assert!(!error.to_string().contains('\n'), "{error}");
        println!("{error}");
        error
    };
    let settings = network.settings(&data);
    assert!(matches!(refused(settings.clone()), OpenError::Locked(_)));
    drop(writer);
    assert!(matches!(refused(settings.clone()), OpenError::Locked(_)), "a reader is still there");
    drop(reader);

    let mut foreign = settings.clone();
    foreign.genesis = Arc::new(support::genesis("another"));
    assert!(matches!(refused(foreign), OpenError::OtherNetwork { .. }));
    let mut neighbour = settings.clone();
    neighbour.node = identity(1);
    assert!(matches!(refused(neighbour), OpenError::OtherNode { .. }));

    let file = dir.path().join("file");
    fs::write(&file, "text").unwrap();
    assert!(matches!(refused(network.settings(&file)), OpenError::NotADirectory(_)));
    assert!(matches!(refused(network.settings(&file.join("below"))), OpenError::CannotMake { .. }));

    fs::remove_file(data.join("CURRENT")).unwrap();
    assert!(network.open(&data).is_err(), "a damaged ledger is not begun anew");
}

#[test]
fn ledger_creation_that_was_interrupted_is_repeated() {
    let dir = tempdir().unwrap();
    let network = Network::new();
    rocksdb::DB::open_default(dir.path()).map(drop).unwrap();
    let (_writer, reader) = network.open(dir.path()).unwrap();
    assert_eq!(reader.head().height, Height::GENESIS);
}

#[test]
#[ignore = "ci"]
fn readers_see_only_whole_blocks_while_blocks_are_committed() {
    let dir = tempdir().unwrap();
    let mut network = Network::new();
    let (mut writer, reader) = network.open(dir.path()).unwrap();
    let done = AtomicBool::new(false);
    let transactions = 20;
    let looked = std::thread::scope(|scope| {
        let look = || {
            let mut looked = 0u64;
            while !done.load(Ordering::Relaxed) {
                let head = reader.head();
                // The block after the head may already be there. Then all of it must be there.
                for height in [head.height, head.height.next()] {
                    let Some(block) = reader.block(height).unwrap() else { continue };
                    assert!(reader.certificate(height).unwrap().is_some());
                    assert_eq!(
                        reader.height_of(&block.header.hash(&reader.network())).unwrap(),
                        Some(height)
                    );
                    for (position, transaction) in
                        block.parse(&reader.network()).unwrap().iter().enumerate()
                    {
                        let located = reader.locate(&transaction.id).unwrap().unwrap();
                        assert_eq!((located.height, located.position), (height, position));
                    }
                    looked += 1;
                }
            }
            looked
        };
        let threads = [scope.spawn(look), scope.spawn(look)];
        network.grow(&mut writer, &reader, 100, transactions);
        done.store(true, Ordering::Relaxed);
        threads.map(|thread| thread.join().unwrap())
    });
    println!("blocks looked at while 100 were written: {looked:?}");
    assert!(looked.iter().all(|count| *count > 0));
}

//! A chain that goes on after a recovery: who may take it over, and that all which came before
//! stays.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use minidlt_protocol::{
    block::DecidedBlock,
    genesis::{self, Genesis, Lineage},
    registry::{MemberStatus, Role},
    types::{Hash, Height},
};
use minidlt_storage::{
    ledger::{
        OpenError, Writer, open_copy,
        reader::Reader,
        verify::{verify_blocks, verify_directory, verify_with},
    },
    restore::RestoreError,
    succession::{Succession, note_start, take_over},
    vote_log::VoteLog,
};
use tempfile::{TempDir, tempdir};

use crate::{
    replay::{self, BlockList},
    support::{self, BROKER, Network, identity, signed},
};

/// The last block before the recovery.
const LAST: Height = Height::new(6);

/// The data directory of node 0, and all blocks.
struct Chain {
    dir: TempDir,
    network: Network,
    blocks: Vec<DecidedBlock>,
}

impl Chain {
    /// One change of validators is in force. The last block suspends a user, and enrols a validator
    /// who is not yet.
    fn halted() -> Self {
        let mut chain = Self { dir: tempdir().unwrap(), network: Network::new(), blocks: vec![] };
        let (mut writer, reader) = chain.open();
        chain.enrol(&mut writer, &reader, 4);
        chain.grow(&mut writer, &reader, 4);
        let network = &mut chain.network;
        let head = reader.head();
        let suspend = network
            .change_user(&head, BROKER.0, |user| user.standing = Some(MemberStatus::Suspended));
        let last = vec![network.enrol(&head, 5), suspend];
        chain.blocks.push(network.commit(&mut writer, &reader, last));
        drop(VoteLog::begin_at(chain.dir.path(), LAST).unwrap());
        chain
    }

    fn ledger(&self) -> PathBuf {
        self.dir.path().join("ledger")
    }

    fn open(&mut self) -> (Writer, Reader) {
        let (writer, reader) = self.network.open(&self.ledger()).unwrap();
        self.network.follow(&reader);
        (writer, reader)
    }

    fn grow(&mut self, writer: &mut Writer, reader: &Reader, blocks: usize) {
        self.blocks.extend(self.network.grow(writer, reader, blocks, 2));
    }

    fn enrol(&mut self, writer: &mut Writer, reader: &Reader, node: u8) {
        let enrol = self.network.enrol(&reader.head(), node);
        self.blocks.push(self.network.commit(writer, reader, vec![enrol]));
    }

    fn successor(&self, without: &[u8]) -> Genesis {
        support::successor(
            &open_copy(&self.ledger(), self.network.genesis.clone()).unwrap(),
            without,
        )
    }

    fn recover(&mut self, without: &[u8]) {
        let successor = self.successor(without);
        assert!(take(self.dir.path(), &successor, &self.ledger()).unwrap().votes);
        self.network = Network::of(successor.into());
    }

    /// A data directory whose ledger has the first blocks.
    fn shorter(&self, genesis: &Arc<Genesis>, blocks: usize) -> TempDir {
        let dir = tempdir().unwrap();
        let (mut writer, _) =
            Network::of(genesis.clone()).open(&dir.path().join("ledger")).unwrap();
        self.blocks[..blocks]
            .iter()
            .for_each(|block| assert_eq!(writer.commit(block).unwrap().hash, block.hash));
        dir
    }
}

fn take(data: &Path, genesis: &Genesis, from: &Path) -> Result<Succession, RestoreError> {
    take_over(data, genesis, &identity(0), from, &Default::default())
        .map(|taken| taken.expect("it is from before the recovery"))
}

#[test]
fn recovered_chain_proves_every_transaction_and_is_the_same_on_a_new_node() {
    let mut chain = Chain::halted();
    let founding = chain.network.genesis.clone();
    // A second node is lost before the first successor has decided a block.
    chain.recover(&[3, 5]);
    chain.recover(&[2]);
    let (mut writer, reader) = chain.open();
    let validators = |height| reader.validators_at(Height::new(height)).unwrap().as_slice().len();
    assert_eq!([1, 6, 7, 8].map(validators), [4, 5, 3, 3]);
    reader
        .state_proof("user/broker@Org01")
        .unwrap()
        .unwrap()
        .verify(&chain.network.genesis)
        .unwrap();
    chain.enrol(&mut writer, &reader, 6);
    chain.grow(&mut writer, &reader, 3);
    drop((writer, reader));
    chain.recover(&[6]);
    let (mut writer, reader) = chain.open();
    chain.grow(&mut writer, &reader, 2);

    let genesis = chain.network.genesis.clone();
    let head = reader.head();
    assert_eq!(genesis::check(&genesis), Ok(()));
    let lineage = Lineage::of(&genesis);
    let history =
        lineage.validators(&reader.voter_changes(head.height).unwrap(), head.height).unwrap();
    for DecidedBlock { header, transactions, certificate, .. } in
        &chain.blocks[..chain.blocks.len() - 1]
    {
        certificate.verify(&lineage.network_at(header.height), history.at(header.height)).unwrap();
        for transaction in transactions {
            let mut receipt = reader.receipt(&transaction.id).unwrap().unwrap();
            assert_eq!(receipt.verify(&genesis).unwrap().id, transaction.id);
            assert_eq!(
                receipt.verify(&founding).is_ok(),
                header.height < LAST,
                "{}",
                header.height
            );
            receipt.next.certificate.signatures.pop();
            assert!(receipt.verify(&genesis).is_err());
        }
    }

    // Both kinds of check go on from a checkpoint right at a recovery.
    let (_directory, scratch) = replay::checkpoint();
    for (stop, expected) in
        [(Some(LAST.get()), (None, None)), (None, (Some(head.clone()), Some(LAST.get())))]
    {
        let of_ledger = replay::run(&scratch, stop, |options| verify_with(&reader, options));
        let of_blocks = replay::run(&scratch, stop, |options| {
            verify_blocks(&BlockList::of(&reader), &genesis, options)
        });
        for (verified, resumed) in [of_ledger, of_blocks] {
            assert_eq!((verified.ok().map(|summary| summary.head), resumed), expected);
        }
    }

    let registry = reader.registry();
    drop((writer, reader));
    assert_eq!(
        chain.open().1.registry(),
        registry,
        "the state has all that the recoveries changed"
    );
    let fetched = chain.shorter(&genesis, chain.blocks.len());
    for ledger in [chain.ledger(), fetched.path().join("ledger")] {
        assert_eq!(verify_directory(&ledger, &genesis).unwrap().head, head);
    }
}

#[test]
fn ledger_that_is_shorter_or_a_copy_is_taken_over_and_only_its_owner_votes_at_once() {
    let chain = Chain::halted();
    let successor = Arc::new(chain.successor(&[3]));
    let behind = chain.shorter(&chain.network.genesis, 4);
    let empty = tempdir().unwrap();
    let own = behind.path().join("ledger");
    drop(VoteLog::begin_at(behind.path(), Height::new(5)).unwrap());
    assert!(matches!(
        Network::of(successor.clone()).open(&own),
        Err(OpenError::NetworkBefore { .. })
    ));
    for (data, from, height, votes) in [(&behind, own, 4, true), (&empty, chain.ledger(), 6, false)]
    {
        let taken = take(data.path(), &successor, &from).unwrap();
        let ledger = data.path().join("ledger");
        assert_eq!((taken.height.get(), taken.votes), (height, votes));
        assert_eq!(
            take(data.path(), &successor, &ledger).unwrap().votes,
            votes,
            "once more changes nothing"
        );
        let (mut writer, reader) = Network::of(successor.clone()).open(&ledger).unwrap();
        chain.blocks[height as usize..]
            .iter()
            .for_each(|block| assert_eq!(writer.commit(block).unwrap().hash, block.hash));
        assert_eq!(**reader.registry().validators_at(LAST.next()), successor.registry().orderers());
    }
}

#[test]
fn old_ledger_that_is_put_back_does_not_make_the_node_new_again() {
    let chain = Chain::halted();
    let successor = chain.successor(&[3]);
    note_start(chain.dir.path(), &Lineage::of(&successor)).unwrap();
    assert!(!take(chain.dir.path(), &successor, &chain.ledger()).unwrap().votes);
}

#[test]
fn successor_that_the_chain_does_not_lead_to_is_refused() {
    let mut chain = Chain::halted();
    let edited = |edit: fn(&mut Genesis)| {
        let mut successor = chain.successor(&[3]);
        edit(&mut successor);
        signed(successor)
    };
    let roots = edited(|it| {
        it.predecessor.as_mut().unwrap().roots.as_mut().unwrap().state_root = Hash::ZERO
    });
    let users = edited(|it| it.users[2].roles.extend([Role::Admin]));
    for (untrue, words) in
        [(roots, "roots: block 6 led to others"), (users, "users: not the members")]
    {
        assert_eq!(genesis::check(&untrue), Ok(()), "the file alone cannot tell");
        let refused = take(chain.dir.path(), &untrue, &chain.ledger()).unwrap_err().to_string();
        assert!(refused.contains(words), "{refused}");
        assert!(
            verify_directory(&chain.ledger(), &untrue).unwrap_err().to_string().contains(words)
        );
        let fetching = chain.shorter(&untrue.clone().into(), 5);
        let (mut writer, _) =
            Network::of(untrue.into()).open(&fetching.path().join("ledger")).unwrap();
        assert!(writer.commit(&chain.blocks[5]).unwrap_err().to_string().contains(words));
    }
    let check = |edit| genesis::check(&edited(edit)).unwrap_err().to_string();
    assert!(
        check(|it| it.predecessor.as_mut().unwrap().last.header.state_root = Hash::ZERO)
            .contains("last.hash")
    );
    assert!(
        check(|it| it.nodes[3].standing = MemberStatus::Active).contains("nodes: not the members")
    );
    assert!(check(|it| it.users.push(it.users[2].clone())).contains("users: not the members"));

    // One ledger has a later block, the other one another last block.
    let successor = chain.successor(&[3]);
    let founding = chain.network.genesis.clone();
    let forked = chain.shorter(&founding, 5);
    let mut network = Network::of(founding);
    let (mut writer, reader) = network.open(&forked.path().join("ledger")).unwrap();
    network.follow(&reader);
    let other = network.commit(&mut writer, &reader, vec![]);
    assert!(Lineage::of(&successor).is_abandoned(LAST, &other.hash));
    drop((writer, reader));
    let (mut writer, reader) = chain.open();
    chain.grow(&mut writer, &reader, 1);
    drop((writer, reader));
    for data in [chain.dir.path(), forked.path()] {
        let refused = take(data, &successor, &data.join("ledger")).unwrap_err();
        assert!(matches!(refused, RestoreError::OtherEnd { .. }), "{refused}");
    }
    assert!(VoteLog::open(chain.dir.path()).unwrap().is_some());
    chain.open();
}

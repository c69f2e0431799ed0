//! How `verify` and `restore` go through a chain: in batches, with scratch space, from a
//! checkpoint, and from blocks that are in no ledger.

use std::{
    cell::{Cell, RefCell},
    env, fs,
    num::NonZeroUsize,
    ops::ControlFlow,
    os::unix::process::ExitStatusExt,
    path::Path,
    process::Command,
};

use minidlt_protocol::{
    block::{CertifiedBlock, DecidedBlock, Head},
    books::{BalanceId, BookTable},
    crypto::Signature,
    keyed::Moment,
    state::ExecutionResult,
    transaction::{Content, Operation, SignedTransaction, Transaction, open},
    types::Height,
    verified::Verified,
};
use minidlt_storage::{
    ledger::{
        Settings, open_copy,
        reader::Reader,
        verify::{
            Blocks, Options, Progress, ScratchSpace, SourceError, Stage, Summary, VerifyError,
            verify, verify_blocks, verify_directory, verify_directory_with, verify_with,
        },
    },
    restore::{Restoration, RestoreError, restore_blocks, restore_with},
};
use nix::sys::signal::{Signal, raise};
use rocksdb::DB;
use serde_json::json;
use tempfile::{TempDir, tempdir};

use crate::{
    cash::{moving, with_cash},
    contracts::{deploy, invoke},
    support::{self, BROKER, LAST, Ledger, Network, TRADER, first_bad, identity, key},
};

/// The height of [`varied`].
const HEAD: u64 = LAST + 6;

impl Ledger {
    fn add(&mut self, transactions: impl FnOnce(&mut Network, &Head) -> Vec<Transaction>) {
        let transactions = transactions(&mut self.network, &self.reader.head());
        self.blocks.push(self.network.commit(&mut self.writer, &self.reader, transactions));
    }

    /// Commits a block that a quorum has certified without looking at it.
    fn collude(&mut self, transactions: Vec<Transaction>) {
        let mut block = self.network.next(&self.reader.head(), 0).block();
        block.transactions = transactions.iter().map(|one| one.bytes.clone()).collect();
        let CertifiedBlock { block, certificate } = self.network.collude(block);
        #[expect(clippy::disallowed_methods, reason = "this quorum checks nothing")]
        let transactions =
            transactions.into_iter().map(|one| Verified::new_unchecked(one).into()).collect();
        self.writer
            .commit(&DecidedBlock::decided(
                block.header,
                certificate.block,
                certificate,
                transactions,
            ))
            .unwrap();
    }

    /// A backup, in which this is changed.
    fn copy(&self, change: impl FnOnce(&DB)) -> TempDir {
        let copy = tempdir().unwrap();
        let options = rocksdb::Options::default();
        fs::remove_dir(copy.path()).unwrap();
        self.reader.backup(copy.path()).unwrap();
        change(
            &DB::open_cf(&options, copy.path(), DB::list_cf(&options, copy.path()).unwrap())
                .unwrap(),
        );
        copy
    }

    fn summary(&self) -> Summary {
        let transactions = self.blocks.iter().map(|block| block.transactions.len() as u64).sum();
        Summary {
            head: self.reader.head(),
            transactions,
            rules: self.registry().rules,
            balances: 0,
        }
    }
}

fn remove(db: &DB, family: &str, key: impl AsRef<[u8]>) {
    db.delete_cf(db.cf_handle(family).unwrap(), key).unwrap();
}

/// Validators and keys change, a transaction fails, and a contract reads its keys and a transaction
/// of block 1.
fn varied() -> Ledger {
    let mut ledger = Ledger::with_two_changes_of_voters();
    let first = ledger.blocks[0].transactions[0].id.to_string();
    ledger.add(|network, head| vec![deploy(network, head)]);
    for number in [5, 2, 8, 2, 1] {
        let calls = [("all", json!(null)), ("keep", json!(number)), ("look", json!(first))];
        ledger.add(|network, head| {
            calls.map(|(function, input)| invoke(network, head, function, input)).into()
        });
    }
    ledger
}

/// Runs a check that is interrupted after block `stop`, if there is one. Also returns the block
/// after which it went on.
pub fn run<T>(
    scratch: &ScratchSpace,
    stop: Option<u64>,
    check: impl FnOnce(&Options<'_>) -> T,
) -> (T, Option<u64>) {
    let resumed = Cell::new(None);
    let progress = &|progress| match progress {
        Progress::At { stage: Stage::Blocks, done, .. } if Some(done) == stop => {
            ControlFlow::Break(())
        }
        Progress::At { .. } => ControlFlow::Continue(()),
        Progress::Resumed(height) => {
            resumed.set(Some(height.get()));
            ControlFlow::Continue(())
        }
    };
    (check(&Options { scratch: scratch.clone(), progress, ..Options::default() }), resumed.get())
}

pub fn checkpoint() -> (TempDir, ScratchSpace) {
    let directory = tempdir().unwrap();
    let scratch = ScratchSpace::Checkpoint(directory.path().join("checkpoint"));
    (directory, scratch)
}

fn names(directory: &Path) -> Vec<String> {
    let entries = fs::read_dir(directory)
        .unwrap()
        .map(|entry| entry.unwrap().file_name().into_string().unwrap());
    entries.filter(|name| name != ".restore.lock").collect()
}

#[test]
fn state_beyond_the_memory_is_recomputed_on_disk_and_nothing_stays() {
    let ledger = varied();
    let within = tempdir().unwrap();
    for (memory_bytes, needs_disk) in [(0, true), (2_000, true), (1 << 20, false)] {
        let used_disk = Cell::new(false);
        let shares = RefCell::new(Vec::new());
        let progress = &|progress| {
            used_disk.set(used_disk.get() || !names(within.path()).is_empty());
            if let Progress::At { stage: Stage::Blocks, share, total: HEAD, .. } = progress {
                shares.borrow_mut().push(share);
            }
            ControlFlow::Continue(())
        };
        let scratch = ScratchSpace::Temporary(within.path().into());
        let options = Options { scratch, memory_bytes, progress, ..Options::default() };
        assert_eq!(verify_with(&ledger.reader, &options).unwrap(), ledger.summary());
        assert_eq!((used_disk.get(), names(within.path()).len()), (needs_disk, 0));
        let shares = shares.take();
        assert!(
            shares.is_sorted() && shares[0] == 0.0 && shares[HEAD as usize - 1] > 0.85,
            "{shares:?}"
        );
    }
    fs::write(within.path().join("file"), "").unwrap();
    let options = Options {
        scratch: ScratchSpace::Temporary(within.path().join("file")),
        memory_bytes: 0,
        ..Options::default()
    };
    let unusable = verify_with(&ledger.reader, &options);
    assert!(
        matches!(unusable, Err(VerifyError::Scratch { .. })),
        "the ledger is not blamed: {unusable:?}"
    );
}

#[test]
fn verify_goes_on_from_a_checkpoint_and_trusts_only_what_is_before_it() {
    let mut ledger = varied();
    let (_directory, scratch) = checkpoint();
    let mut last = None;
    for stop in [1, 3, 5, LAST + 2, HEAD - 1] {
        let (verified, resumed) =
            run(&scratch, Some(stop), |options| verify_with(&ledger.reader, options));
        assert!(matches!(verified, Err(VerifyError::Interrupted)), "{verified:?}");
        assert_eq!(resumed, last.replace(stop));
    }
    for after in [HEAD - 1, HEAD] {
        let (verified, resumed) =
            run(&scratch, None, |options| verify_with(&ledger.reader, options));
        assert_eq!((verified.unwrap(), resumed), (ledger.summary(), Some(after)));
    }

    ledger.add(|network, head| vec![invoke(network, head, "keep", json!(7))]);
    let genesis = &ledger.network.genesis;
    let go_on = |copy: &TempDir| {
        run(&scratch, None, |options| verify_directory_with(copy.path(), genesis, options)).0
    };
    for family in ["certificates", "versions"] {
        let later = ledger.copy(|db| remove(db, family, (HEAD + 1).to_be_bytes()));
        assert_eq!(first_bad(go_on(&later)).height.get(), HEAD + 1, "{family}");
    }
    let unindexed = ledger.copy(|db| remove(db, "hashes", ledger.blocks[1].hash.as_bytes()));
    assert_eq!(first_bad(go_on(&unindexed)).height.get(), 2, "the indexes are compared as a whole");
    let earlier = ledger.copy(|db| remove(db, "certificates", 2_u64.to_be_bytes()));
    assert_eq!(go_on(&earlier).unwrap(), ledger.summary());
    assert_eq!(first_bad(verify_directory(earlier.path(), genesis)).height.get(), 2);
}

#[test]
fn checkpoint_of_another_chain_is_refused() {
    let grown = |mut ledger: Ledger, blocks, transactions| {
        ledger.blocks =
            ledger.network.grow(&mut ledger.writer, &ledger.reader, blocks, transactions);
        ledger
    };
    let foreign = {
        let dir = tempdir().unwrap();
        let network = Network::of(crate::support::genesis("another").into());
        let (writer, reader) = network.open(dir.path()).unwrap();
        grown(Ledger { dir, network, writer, reader, blocks: vec![] }, 3, 1)
    };
    let ours = grown(Ledger::new(), 3, 1);
    let shorter = grown(Ledger::new(), 2, 1);
    let fork = grown(Ledger::new(), 4, 2);
    let (_directory, scratch) = checkpoint();
    for as_blocks in [false, true] {
        let check = |ledger: &Ledger| {
            run(&scratch, None, |options| {
                if as_blocks {
                    verify_blocks(&BlockList::of(&ledger.reader), &ledger.network.genesis, options)
                } else {
                    verify_with(&ledger.reader, options)
                }
            })
        };
        check(&ours).0.unwrap();
        for (other, reason) in
            [(&foreign, "network"), (&shorter, "a block 3 that"), (&fork, "a block 3 that")]
        {
            let refused = check(other).0.unwrap_err();
            assert!(matches!(refused, VerifyError::Checkpoint { .. }), "{refused}");
            assert!(refused.to_string().contains(reason), "{refused}");
        }
        let (verified, resumed) = check(&ours);
        assert_eq!((verified.unwrap(), resumed), (ours.summary(), Some(3)));
    }
}

/// The short chains are one batch, which is checked with the registry of the genesis.
#[test]
fn signatures_count_only_with_the_keys_of_their_height() {
    let mut ledger = Ledger::new();
    let new_key = Some(key(110).public_key());
    ledger.add(|network, head| {
        vec![network.change_user(head, BROKER.0, |user| user.public_key = new_key)]
    });
    let record = Operation::records(vec![Content::from_json(&json!({}))]);
    ledger.add(|network, head| vec![network.signed(head, (BROKER.0, 110), record.clone())]);
    verify(&ledger.reader).expect("the new key counts");
    let with_former_key = ledger.network.signed(&ledger.reader.head(), BROKER, record);
    ledger.collude(vec![with_former_key]);
    let bad = first_bad(verify(&ledger.reader));
    assert!(
        bad.height.get() == 3 && bad.what.starts_with("transaction 0: the author's signature"),
        "{bad}"
    );

    let ledger = Ledger::with_two_changes_of_voters();
    let mut blocks = BlockList::of(&ledger.reader);
    // Nodes 1 to 3, of which the last was suspended.
    blocks.0[7].0 = Network::new().collude(ledger.blocks[7].block());
    let bad = first_bad(verify_blocks(&blocks, &ledger.network.genesis, &Options::default()));
    assert!(bad.height.get() == 8 && bad.what.contains("node3@Org01 is not a voter"), "{bad}");
}

/// About 1 MB, half a batch.
fn bulk(network: &mut Network, head: &Head) -> Transaction {
    network.signed(
        head,
        TRADER,
        Operation::records(vec![Content::from_json(&json!("x".repeat(500_000))); 2]),
    )
}

#[test]
#[ignore = "ci"]
fn first_error_is_reported_whatever_is_found_first() {
    let mut ledger = Ledger::new();
    for height in 1..=20 {
        if height % 7 != 0 {
            ledger.add(|network, head| vec![bulk(network, head)]);
            continue;
        }
        let honest = ledger.network.transaction(&ledger.reader.head());
        let mut forged =
            SignedTransaction::sign(&open(honest.bytes.as_slice()).unwrap().1, &key(TRADER.1));
        forged.signature = Signature::from_bytes([1; 64]);
        ledger.collude(vec![Transaction::parse((&forged).into(), &ledger.network.id).unwrap()]);
    }
    let cut = ledger.copy(|db| remove(db, "blocks", 9_u64.to_be_bytes()));
    let unindexed = ledger
        .copy(|db| remove(db, "transactions", ledger.blocks[4].transactions[0].id.as_bytes()));
    for threads in [1, 2, 5] {
        let options =
            Options { threads: NonZeroUsize::new(threads).unwrap(), ..Options::default() };
        let height = |copy: &TempDir| {
            first_bad(verify_directory_with(copy.path(), &ledger.network.genesis, &options))
                .height
                .get()
        };
        assert_eq!([&cut, &unindexed].map(height), [7, 5], "{threads} threads");
    }
}

#[test]
fn row_that_misleads_a_contract_is_named_and_not_its_effect() {
    let ledger = varied();
    let copy = ledger
        .copy(|db| remove(db, "transactions", ledger.blocks[0].transactions[0].id.as_bytes()));
    let bad = first_bad(verify_directory(copy.path(), &ledger.network.genesis));
    assert!(bad.height.get() == 1 && bad.what.starts_with("transactions: "), "{bad}");
}

/// Blocks as an archive has them, and the height at which it cannot be read.
#[derive(Clone)]
pub struct BlockList(Vec<(CertifiedBlock, Vec<ExecutionResult>)>, Option<u64>);

impl BlockList {
    pub fn of(reader: &Reader) -> Self {
        let with_results = |certified: CertifiedBlock| {
            let network = reader.lineage().network_at(certified.block.header.height);
            let ids: Vec<_> =
                certified.block.parse(&network).unwrap().iter().map(|one| one.id).collect();
            (certified, reader.outcomes(&ids).unwrap())
        };
        let blocks = reader.blocks(Height::new(1), usize::MAX, usize::MAX).unwrap();
        Self(blocks.into_iter().map(with_results).collect(), None)
    }
}

impl Blocks for BlockList {
    fn last(&self) -> Height {
        Height::new(self.0.len() as u64)
    }

    fn from(
        &self,
        height: Height,
    ) -> impl Iterator<Item = Result<(CertifiedBlock, Vec<ExecutionResult>), SourceError>> {
        let read = |(block, at): (&(_, _), u64)| {
            if self.1 == Some(at) { Err("cut off".into()) } else { Ok(block.clone()) }
        };
        self.0.iter().zip(1..).skip(height.get() as usize - 1).map(read)
    }
}

#[test]
fn blocks_from_elsewhere_are_verified_with_their_results() {
    let mut ledger = varied();
    ledger.add(|_, _| vec![]);
    let sound = BlockList::of(&ledger.reader);
    let genesis = &ledger.network.genesis;
    assert_eq!(verify_blocks(&sound, genesis, &Options::default()).unwrap(), ledger.summary());
    type Change = fn(&mut Vec<(CertifiedBlock, Vec<ExecutionResult>)>);
    let changes: [(Change, u64, &str); 6] = [
        (|blocks| drop(blocks.remove(2)), 3, "its height is 4"),
        (|blocks| blocks.swap(0, 1), 1, "its height is 2"),
        (|blocks| drop(blocks[4].0.block.transactions.pop()), 5, "transactions root"),
        (|blocks| drop(blocks[5].0.certificate.signatures.pop()), 6, "precommits"),
        (|blocks| blocks[4].1[3] = ExecutionResult::Ok, 5, "the results"),
        (|blocks| blocks[HEAD as usize].1.push(ExecutionResult::Ok), HEAD + 1, "the results"),
    ];
    for (change, height, what) in changes {
        let mut blocks = sound.clone();
        let (_directory, scratch) = checkpoint();
        change(&mut blocks.0);
        for time in ["at first", "from the checkpoint"] {
            let bad = first_bad(
                run(&scratch, None, |options| verify_blocks(&blocks, genesis, options)).0,
            );
            assert!(bad.height.get() == height && bad.what.contains(what), "{time}: {bad}");
        }
    }

    let mut twice = BlockList::of(&ledger.reader);
    let mut block = ledger.network.next(&ledger.reader.head(), 0).block();
    block.transactions = ledger.blocks[0].block().transactions;
    twice.0.push((ledger.network.collude(block), vec![ExecutionResult::Ok]));
    let bad = first_bad(verify_blocks(&twice, &ledger.network.genesis, &Options::default()));
    assert!(bad.height.get() == HEAD + 2 && bad.what.contains("in block 1 already"), "{bad}");
}

/// Checks that the data directory has the ledger and nothing else, and that its node can start on
/// it.
#[test]
fn balances_are_recomputed_and_survive_restore_and_recovery() {
    let mut ledger = Ledger::of(Network::of(with_cash(support::genesis("test")).into()));
    let revise = |ledger: &mut Ledger, edits| {
        ledger.add(|network, head| vec![network.signed(head, TRADER, Operation::Revise(edits))]);
    };
    revise(
        &mut ledger,
        vec![moving("issue", "Org01", "EUR", "100.5"), moving("hold", "Org01/x", "EUR", "30")],
    );
    // More than are read at once.
    revise(
        &mut ledger,
        (0..70).map(|n| moving("pay", &format!("Org01/{n}"), "EUR", "1")).collect(),
    );
    revise(&mut ledger, vec![moving("pay", "Org01/uncovered", "EUR", "0.51")]);
    let expected = Summary { balances: 71, ..ledger.summary() };
    assert_eq!(verify(&ledger.reader).unwrap(), expected);
    assert!(expected.to_string().ends_with("; 71 balances recomputed from their records"));

    let data = tempdir().unwrap();
    let blocks = BlockList::of(&ledger.reader);
    let restored = restore_blocks(
        data.path(),
        &ledger.network.genesis,
        &identity(1),
        &blocks,
        &Options::default(),
    );
    assert_eq!(restored.unwrap().summary, expected);

    let mut recovered = ledger.recovered(&[2, 3]);
    revise(&mut recovered, vec![moving("pay", "Org01/later", "EUR", "0.5")]);
    let id = BalanceId::new(&"cash".parse().unwrap(), "Org01", "EUR");
    let left = BookTable::at(&*recovered.reader.state(), Moment::LATEST).balance(&id).unwrap();
    assert_eq!(json!(left), json!({"balance": "30", "reserved": "30"}));
    assert_eq!(verify(&recovered.reader).unwrap().balances, 72);
}

fn assert_restored(data: &Path, ledger: &Ledger) {
    assert_eq!(names(data), ["ledger"]);
    let settings = Settings::new(data.join("ledger"), ledger.network.genesis.clone(), identity(1));
    let (_writer, reader) = minidlt_storage::ledger::open(settings).unwrap();
    assert_eq!(verify(&reader).unwrap(), ledger.summary());
}

#[test]
#[ignore = "ci"]
fn restore_goes_on_only_with_what_it_made_of_the_same_source() {
    let ledger = varied();
    let data = tempdir().unwrap();
    let data = data.path();
    let genesis = &ledger.network.genesis;
    let unused = Options::default().scratch;
    let from_copy = |copy: &TempDir, stop| {
        run(&unused, stop, |options| {
            restore_with(data, genesis, &identity(1), copy.path(), options)
        })
    };
    let from_blocks = |blocks: &BlockList, stop| {
        run(&unused, stop, |options| restore_blocks(data, genesis, &identity(1), blocks, options))
    };
    let stopped = |(restored, resumed): (Result<Restoration, RestoreError>, Option<u64>)| {
        assert!(matches!(restored, Err(RestoreError::Unfinished { .. })), "{restored:?}");
        assert_eq!(names(data), [".ledger.unfinished"]);
        resumed
    };
    let done = |(restored, resumed): (Result<Restoration, RestoreError>, Option<u64>)| {
        assert_eq!(restored.unwrap().summary, ledger.summary());
        assert_restored(data, &ledger);
        fs::remove_dir_all(data.join("ledger")).unwrap();
        resumed
    };
    let sound = ledger.copy(|_| ());
    let blocks = BlockList::of(&ledger.reader);
    let damaged_at =
        |height: u64| ledger.copy(|db| remove(db, "certificates", height.to_be_bytes()));

    assert_eq!(stopped(from_copy(&sound, Some(6))), None);
    assert_eq!(done(from_copy(&sound, None)), Some(6));
    assert_eq!(stopped(from_blocks(&blocks, Some(4))), None);
    assert_eq!(stopped(from_blocks(&BlockList(blocks.0.clone(), Some(12)), None)), Some(4));
    assert_eq!(done(from_blocks(&blocks, None)), Some(11));

    stopped(from_copy(&sound, Some(6)));
    let (refused, resumed) = from_copy(&damaged_at(2), None);
    assert!(
        matches!(refused, Err(RestoreError::Bad(_))) && resumed.is_none() && names(data).is_empty(),
        "{refused:?}"
    );
    // Its damage has not been found yet.
    stopped(from_copy(&damaged_at(8), Some(6)));
    assert_eq!(done(from_blocks(&blocks, None)), None);

    let mut fork = Ledger::new();
    fork.network.grow(&mut fork.writer, &fork.reader, 5, 3);
    stopped(from_blocks(&BlockList::of(&fork.reader), Some(4)));
    assert_eq!(done(from_blocks(&blocks, None)), None);
}

/// Names the directory for the process that is killed.
const KILLED_IN: &str = "TEST_RESTORE_KILLED_IN";

#[test]
#[ignore = "ci"]
fn restore_from_blocks_goes_on_after_a_kill() {
    // More than RocksDB keeps in memory, so the first ones are in tables for certain.
    const BLOCKS: u64 = 40;
    if let Some(directory) = env::var_os(KILLED_IN) {
        let directory = Path::new(&directory);
        let genesis = Network::new().genesis;
        let blocks = BlockList::of(&open_copy(&directory.join("copy"), genesis.clone()).unwrap());
        let progress = &|progress| match progress {
            Progress::At { done, .. } if done == BLOCKS - 1 => {
                raise(Signal::SIGKILL).unwrap();
                ControlFlow::Break(())
            }
            _ => ControlFlow::Continue(()),
        };
        let options = Options { progress, ..Options::default() };
        return drop(restore_blocks(
            &directory.join("data"),
            &genesis,
            &identity(1),
            &blocks,
            &options,
        ));
    }
    let mut ledger = Ledger::new();
    let directory = tempdir().unwrap();
    (0..BLOCKS).for_each(|_| ledger.add(|network, head| vec![bulk(network, head)]));
    ledger.reader.backup(&directory.path().join("copy")).unwrap();
    let mut restoring = Command::new(env::current_exe().unwrap());
    restoring
        .args(["--exact", "replay::restore_from_blocks_goes_on_after_a_kill", "--include-ignored"])
        .env(KILLED_IN, directory.path());
    let output = restoring.output().unwrap();
    assert_eq!(output.status.signal(), Some(Signal::SIGKILL as i32), "{output:?}");

    let data = directory.path().join("data");
    let blocks = BlockList::of(&ledger.reader);
    assert_eq!(names(&data), [".ledger.unfinished"]);
    let restore = |options: &Options<'_>| {
        restore_blocks(&data, &ledger.network.genesis, &identity(1), &blocks, options)
    };
    let (restored, resumed) = run(&Options::default().scratch, None, restore);
    assert_eq!((restored.unwrap().summary, resumed.is_some()), (ledger.summary(), true));
    assert_restored(&data, &ledger);
}

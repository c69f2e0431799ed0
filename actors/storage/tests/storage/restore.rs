//! Restores a node's ledger from the copy of another node's ledger: complete and verified, or not
//! at all.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    sync::Arc,
};

use minidlt_protocol::{
    genesis::{self, ChainEnd, ChainSnapshot, Genesis, make_restart_genesis},
    registry::MemberStatus,
    state,
    types::{Height, RulesVersion},
};
use minidlt_storage::{
    fork::{self, FORK_FILE, Fork},
    ledger::{CopyError, OpenError, Settings, open, open_copy, verify::verify_directory},
    restore::{Restoration, RestoreError, restore},
    succession::{FormerChain, keep_predecessor},
    vote_log::{VoteLog, of_a_new_node},
};
use rocksdb::{BlockBasedOptions, ChecksumType, DB, Options};
use tempfile::{TempDir, tempdir};

use crate::support::{self, ADMIN, Network, TRADER, identity};

const BLOCKS: usize = 4;
/// The node that restores. The copy belongs to another one.
const OTHER: u8 = 1;

/// The ledger of node 0, which is stopped. Its last blocks are only in the log.
struct LostLedger {
    dir: TempDir,
    network: Network,
    copy: PathBuf,
}

impl LostLedger {
    fn new() -> Self {
        Self::of(Network::new())
    }

    fn of(mut network: Network) -> Self {
        let dir = tempdir().unwrap();
        let copy = dir.path().join("copy");
        let (mut writer, reader) = network.open(&copy).unwrap();
        network.grow(&mut writer, &reader, BLOCKS, 2);
        drop((writer, reader));
        Self { dir, network, copy }
    }

    fn data(&self) -> PathBuf {
        self.dir.path().join("data")
    }

    fn restore(&self, from: &Path) -> Result<Restoration, RestoreError> {
        restore(&self.data(), &self.network.genesis, &identity(OTHER), from)
    }

    /// Opens the restored ledger as the node does, and commits more blocks.
    fn goes_on(&mut self, blocks: u64) {
        let directory = self.data().join("ledger");
        let genesis = self.network.genesis.clone();
        let (mut writer, reader) =
            open(Settings::new(directory, genesis, identity(OTHER))).unwrap();
        assert_eq!(reader.head().height, Height::new(blocks));
        self.network.follow(&reader);
        self.network.grow(&mut writer, &reader, 2, 2);
    }
}

fn files(directory: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let paths = fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
    paths.map(|path| (path.clone(), fs::read(&path).unwrap())).collect()
}

#[test]
fn restored_ledger_belongs_to_its_new_node_with_its_own_mark() {
    let mut lost = LostLedger::new();
    let before = files(&lost.copy);
    let Restoration { summary, forgot_votes } = lost.restore(&lost.copy).unwrap();
    assert_eq!(
        (summary.head.height, summary.transactions),
        (Height::new(BLOCKS as u64), 2 * BLOCKS as u64)
    );
    assert!(!forgot_votes);
    assert_eq!(files(&lost.copy), before);
    let mark = |ledger: &Path| fs::read(ledger.join("write-mark")).unwrap();
    assert_ne!(
        mark(&lost.copy),
        mark(&lost.data().join("ledger")),
        "the copy's owner knows that one"
    );
    let network = &lost.network;
    let other = network.open(&lost.data().join("ledger")).map(drop);
    assert!(matches!(other, Err(OpenError::OtherNode { .. })), "{other:?}");
    lost.goes_on(BLOCKS as u64);
    verify_directory(&lost.data().join("ledger"), &lost.network.genesis).unwrap();
}

#[test]
fn restored_ledger_has_the_rows_that_a_filter_of_the_copy_hides() {
    let lost = LostLedger::new();
    let reader = |ledger: &Path| open_copy(ledger, lost.network.genesis.clone()).unwrap();
    let id =
        reader(&lost.copy).block(Height::new(1)).unwrap().unwrap().parse(&lost.network.id).unwrap()
            [0]
        .id;

    // Opening it moves the log into tables. These have one small filter each, and no checksums.
    let mut table = BlockBasedOptions::default();
    let mut options = Options::default();
    table.set_bloom_filter(10.0, false);
    table.set_optimize_filters_for_memory(false);
    table.set_checksum_type(ChecksumType::NoChecksum);
    options.set_block_based_table_factory(&table);
    let families =
        DB::list_cf(&options, &lost.copy).unwrap().into_iter().map(|name| (name, options.clone()));
    let tables =
        DB::open_cf_with_opts(&options, &lost.copy, families).unwrap().live_files().unwrap();
    let table = tables.iter().find(|table| table.column_family_name == "transactions").unwrap();
    let path = lost.copy.join(table.name.trim_start_matches('/'));
    // The filter is 64 bytes, and then its kind and the number of probes.
    let mut bytes = fs::read(&path).unwrap();
    let end = bytes.windows(6).rposition(|trailer| trailer == [0xff, 0, 6, 0, 0, 0]).unwrap();
    bytes[end - 64..end].fill(0);
    fs::write(path, bytes).unwrap();
    assert!(reader(&lost.copy).locate(&id).unwrap().is_none(), "it is hidden");

    lost.restore(&lost.copy).unwrap();
    assert!(reader(&lost.data().join("ledger")).locate(&id).unwrap().is_some());
}

#[test]
fn restore_cuts_off_a_torn_last_write_of_the_copy() {
    let mut lost = LostLedger::new();
    let logs = files(&lost.copy)
        .into_keys()
        .filter(|path| path.extension().is_some_and(|end| end == "log"));
    let log = logs.filter(|path| path.metadata().unwrap().len() > 0).max().unwrap();
    let bytes = fs::read(&log).unwrap();
    fs::write(&log, &bytes[..bytes.len() - 1]).unwrap();
    assert_eq!(
        lost.restore(&lost.copy).unwrap().summary.head.height,
        Height::new(BLOCKS as u64 - 1)
    );
    assert_eq!(fs::read(&log).unwrap().len(), bytes.len() - 1);
    lost.goes_on(BLOCKS as u64 - 1);
}

#[test]
fn restore_removes_an_old_vote_log() {
    let lost = LostLedger::new();
    fs::create_dir(lost.data()).unwrap();
    for (name, bytes) in of_a_new_node().unwrap() {
        fs::write(lost.data().join(name), bytes).unwrap();
    }
    fs::remove_file(lost.data().join("signer-1.log")).unwrap();
    fs::create_dir(lost.data().join("signer-1.log")).unwrap();
    assert!(
        matches!(lost.restore(&lost.copy), Err(RestoreError::Votes(_))),
        "it cannot be removed"
    );
    assert!(
        !lost.data().join("ledger").exists() && !lost.data().join(".ledger.unfinished").exists()
    );
    fs::remove_dir(lost.data().join("signer-1.log")).unwrap();
    fs::write(lost.data().join("signer-1.log"), "").unwrap();
    assert!(lost.restore(&lost.copy).unwrap().forgot_votes);
    assert!(VoteLog::open(&lost.data()).unwrap().is_none(), "it does not know what it signed");
}

#[test]
fn restore_of_a_running_node_is_refused() {
    let lost = LostLedger::new();
    let data = lost.data();
    let running = |what: &str| {
        let error = lost.restore(&lost.copy).unwrap_err();
        assert!(matches!(error, RestoreError::Running(_)), "{what}: {error}");
        assert!(!data.join(".ledger.unfinished").exists(), "{what}");
    };
    fs::create_dir(&data).unwrap();
    let opened = lost.network.open(&data.join("ledger")).unwrap();
    running("it uses its ledger");
    fs::rename(data.join("ledger"), lost.dir.path().join("away")).unwrap();
    let votes = VoteLog::begin_at(&data, Height::GENESIS).unwrap();
    running("its ledger was moved away");
    drop((opened, votes));
    lost.restore(&lost.copy).unwrap();
}

#[test]
fn restore_that_was_interrupted_can_be_repeated() {
    let mut lost = LostLedger::new();
    let unfinished = lost.data().join(".ledger.unfinished");
    fs::create_dir_all(&unfinished).unwrap();
    for (path, bytes) in files(&lost.copy) {
        fs::write(unfinished.join(path.file_name().unwrap()), &bytes[..bytes.len() / 2]).unwrap();
    }
    lost.restore(&lost.copy).unwrap();
    assert!(!unfinished.exists());
    lost.goes_on(BLOCKS as u64);
}

#[test]
#[ignore = "ci"]
fn restore_from_an_unusable_copy_is_refused_and_leaves_nothing() {
    let mut lost = LostLedger::new();
    let refused = |lost: &LostLedger, from: &Path| {
        let error = lost.restore(from).unwrap_err();
        assert!(
            !lost.data().join("ledger").exists()
                && !lost.data().join(".ledger.unfinished").exists(),
            "{error}"
        );
        error
    };
    let missing = refused(&lost, &lost.dir.path().join("nowhere"));
    assert!(
        matches!(missing, RestoreError::Copy(CopyError::Open(OpenError::Missing(_)))),
        "{missing}"
    );
    fs::create_dir(lost.dir.path().join("empty")).unwrap();
    let empty = refused(&lost, &lost.dir.path().join("empty"));
    assert!(matches!(empty, RestoreError::Copy(CopyError::Open(OpenError::Missing(_)))), "{empty}");
    let running = lost.network.open(&lost.copy).unwrap();
    let in_use = refused(&lost, &lost.copy);
    assert!(
        matches!(in_use, RestoreError::Copy(CopyError::Open(OpenError::Locked(_)))),
        "{in_use}"
    );
    drop(running);

    let genesis = support::genesis("another");
    let foreign = restore(&lost.data(), &genesis, &identity(OTHER), &lost.copy).unwrap_err();
    assert!(
        matches!(&foreign, RestoreError::Bad(_)) && foreign.to_string().contains("network"),
        "{foreign}"
    );

    // After another start, the blocks are in tables.
    drop(lost.network.open(&lost.copy).unwrap());
    let tables = files(&lost.copy)
        .into_iter()
        .filter(|(path, _)| path.extension().is_some_and(|end| end == "sst"));
    let tables: Vec<_> = tables.collect();
    assert!(!tables.is_empty());
    for (path, sound) in tables {
        let mut rotten = sound.clone();
        rotten[20] ^= 1;
        fs::write(&path, rotten).unwrap();
        refused(&lost, &lost.copy);
        fs::write(&path, sound).unwrap();
    }

    let other = fs::File::options().write(true).open(lost.data().join(".restore.lock")).unwrap();
    other.lock().unwrap();
    let busy = refused(&lost, &lost.copy);
    assert!(matches!(busy, RestoreError::Busy(_)), "{busy}");
    drop(other);
    lost.restore(&lost.copy).unwrap();
    let twice = lost.restore(&lost.copy).unwrap_err();
    assert!(matches!(twice, RestoreError::Exists(_)), "{twice}");
    lost.goes_on(BLOCKS as u64);
}

impl LostLedger {
    /// The proof of a fork in the network of `genesis`. It contains the same block twice.
    fn fork(&self, genesis: &Genesis) -> Fork {
        let reader = open_copy(&self.copy, self.network.genesis.clone()).unwrap();
        let mut ours = reader.certified_header(Height::new(2)).unwrap().expect("a block");
        ours.hash = ours.header.hash(&genesis.id());
        Fork { theirs: ours.clone(), ours, shown_by: identity(2), seen: genesis.created }
    }

    /// A restart that continues the state of the copy without the last node, signed by its admin.
    fn successor(&self) -> Genesis {
        let reader = open_copy(&self.copy, self.network.genesis.clone()).unwrap();
        let ChainEnd { head, last, voter_changes, .. } = reader.end().unwrap().expect("a block");
        let transactions = reader.block(head.height).unwrap().expect("a block").transactions;
        let state = state::entries(&reader.state(), head.certified_version).unwrap();
        let snapshot = ChainSnapshot { voter_changes, last, transactions, state };
        let mut successor = make_restart_genesis(
            &self.network.genesis,
            snapshot,
            [identity(3)].into(),
            self.network.genesis.created,
        )
        .unwrap();
        successor.consent(ADMIN.0.parse().unwrap(), &support::key(ADMIN.1));
        genesis::check(&successor).unwrap();
        successor
    }
}

/// Only up to rules 2 did a recovery begin a new chain.
fn restarting_network() -> Network {
    Network::of(Arc::new(Genesis { rules: RulesVersion::SECOND, ..support::genesis("test") }))
}

fn keep(data: &Path, genesis: &Genesis, from: &Path) -> Result<FormerChain, RestoreError> {
    keep_predecessor(data, genesis, &identity(OTHER), from, &Default::default())
        .map(|kept| kept.expect("it is from before the restart"))
}

#[test]
fn recovery_genesis_continues_the_state_of_a_ledger() {
    let dir = tempdir().unwrap();
    let mut network = restarting_network();
    let copy = dir.path().join("copy");
    let (mut writer, reader) = network.open(&copy).unwrap();
    let enrol = network.enrol(&reader.head(), 4);
    network.commit(&mut writer, &reader, vec![enrol]);
    network.grow(&mut writer, &reader, 3, 1);
    // The last block changes the state, too, although no header certifies that.
    let suspend = network.change_user(&reader.head(), TRADER.0, |user| {
        user.standing = Some(MemberStatus::Suspended)
    });
    network.commit(&mut writer, &reader, vec![suspend]);
    let before = reader.registry();
    drop((writer, reader));
    let lost = LostLedger { dir, network, copy };
    let successor = lost.successor();
    let after = successor.registry();
    assert_eq!((&after.users, &after.policies), (&before.users, &before.policies));
    assert_eq!(after.orderers().as_slice().len(), before.orderers().as_slice().len() - 1);

    let directory = lost.dir.path().join("new");
    let genesis = Arc::new(successor);
    let (writer, reader) =
        open(Settings::new(directory.clone(), genesis.clone(), identity(OTHER))).unwrap();
    assert_eq!(*reader.registry(), after);
    drop((writer, reader));
    verify_directory(&directory, &genesis).unwrap();
}

#[test]
fn recovery_genesis_keeps_the_chain_of_the_former_network() {
    let lost = LostLedger::of(restarting_network());
    let genesis = lost.successor();
    let kept = |data: &Path| data.join("predecessors").join(&lost.network.id.to_string()[..16]);
    // One node moves its own ledger, the other copies that of another node.
    let own = lost.dir.path().join("own");
    fs::create_dir_all(own.join("predecessors")).unwrap();
    restore(&own, &lost.network.genesis, &identity(OTHER), &lost.copy).unwrap();
    voted(&own, 4);
    let stale = lost.dir.path().join("elsewhere");
    let refused = keep(&own, &genesis, &lost.copy).unwrap_err();
    assert!(matches!(refused, RestoreError::Exists(_)), "{refused}");
    let before = keep(&own, &genesis, &own.join("ledger")).unwrap();
    assert_eq!((before.chain, before.fork, before.votes), (kept(&own), None, true));
    assert!(!own.join("ledger").exists());
    let copied = keep(&stale, &genesis, &lost.copy).unwrap();
    assert_eq!(
        (copied.chain, copied.fork, copied.votes),
        (kept(&stale), None, false),
        "it may have voted"
    );
    for (data, votes) in [(&own, true), (&stale, false)] {
        let summary = verify_directory(&kept(data), &lost.network.genesis).unwrap();
        assert_eq!(summary.head.height, Height::new(BLOCKS as u64));
        assert_eq!(
            record(data),
            votes.then_some(Height::GENESIS),
            "in this network it signed nothing"
        );
        // The command may have been interrupted before it reported success, so it can be repeated.
        for from in [&kept(data), &lost.copy] {
            keep(data, &genesis, from).unwrap();
            assert_eq!(record(data), votes.then_some(Height::GENESIS));
        }
        drop(
            open(Settings::new(data.join("ledger"), genesis.clone().into(), identity(OTHER)))
                .unwrap(),
        );
        let begun = keep(data, &genesis, &lost.copy).unwrap_err();
        assert!(matches!(begun, RestoreError::Exists(_)), "{begun}");
    }
}

/// The height of the vote log, if there is one. It is above 0 if the node has voted.
fn record(data: &Path) -> Option<Height> {
    let found = VoteLog::open(data).unwrap();
    found.map(|(journal, records)| {
        assert!(records.is_empty());
        journal.height()
    })
}

fn voted(data: &Path, at: u64) {
    drop(VoteLog::begin_at(data, Height::new(at)).unwrap());
}

#[test]
fn recovery_genesis_never_resets_votes_in_the_new_network() {
    let lost = LostLedger::of(restarting_network());
    let genesis = lost.successor();
    let data = lost.data();
    let again = |from: &Path| keep(&data, &genesis, from).unwrap();
    restore(&data, &lost.network.genesis, &identity(OTHER), &lost.copy).unwrap();
    voted(&data, 4);
    assert!(again(&data.join("ledger")).forgot_votes);
    assert_eq!(record(&data), Some(Height::GENESIS));
    voted(&data, 5);
    // The ledger of the new network is lost. The old chain, kept or copied, does not show whether
    // the node has voted.
    for from in [data.join("ledger"), lost.copy.clone()] {
        let restored = again(&from);
        assert!(!restored.forgot_votes && restored.votes);
        assert_eq!(record(&data), Some(Height::new(5)));
    }
    // The chain that was kept is lost, too. Now nobody can tell to which network the vote log
    // belongs.
    fs::remove_dir_all(data.join("predecessors")).unwrap();
    let restored = again(&lost.copy);
    assert!(restored.forgot_votes && !restored.votes);
    assert_eq!(record(&data), None, "it does not know what it signed");
    again(&lost.copy);
    assert_eq!(record(&data), None);
    // A copy in the place of the node's own ledger does not show it either.
    fs::rename(
        data.join("predecessors").join(&lost.network.id.to_string()[..16]),
        data.join("ledger"),
    )
    .unwrap();
    again(&data.join("ledger"));
    assert_eq!(record(&data), None);
}

const CUTS: [&str; 5] =
    ["before anything", "votes forgotten", "ledger moved", "fork moved", "votes begun"];

/// Repeats the command after a crash at any of its steps.
#[test]
#[ignore = "ci"]
fn recovery_genesis_restore_can_be_repeated_after_any_crash() {
    let lost = LostLedger::of(restarting_network());
    let genesis = lost.successor();
    for cut in CUTS {
        let reached = |step: &str| {
            let at = |cut| {
                ["votes forgotten", "ledger moved", "fork moved", "votes begun"]
                    .iter()
                    .position(|s| *s == cut)
            };
            at(cut) >= at(step)
        };
        let dir = tempdir().unwrap();
        let data = dir.path().join("data");
        restore(&data, &lost.network.genesis, &identity(OTHER), &lost.copy).unwrap();
        let kept = data.join("predecessors").join(&lost.network.id.to_string()[..16]);
        let seen = data.join(FORK_FILE);
        let beside = kept.with_extension(FORK_FILE);
        let proof = lost.fork(&lost.network.genesis);
        fork::store(&data, &proof).unwrap();
        if !reached("votes forgotten") {
            voted(&data, 4);
        }
        if reached("ledger moved") {
            fs::create_dir(data.join("predecessors")).unwrap();
            fs::rename(data.join("ledger"), &kept).unwrap();
        }
        if reached("fork moved") {
            fs::rename(&seen, &beside).unwrap();
        }
        if reached("votes begun") {
            voted(&data, 0);
        }
        let restored = keep(&data, &genesis, &data.join("ledger")).unwrap();
        assert_eq!(restored.forgot_votes, !reached("votes forgotten"), "{cut}");
        let fork = (!reached("fork moved")).then(|| beside.clone());
        let votes = !reached("votes forgotten") || reached("votes begun");
        assert_eq!((&restored.chain, restored.fork, restored.votes), (&kept, fork, votes), "{cut}");
        assert_eq!(
            record(&data),
            votes.then_some(Height::GENESIS),
            "{cut}: nothing of the old record"
        );
        assert!(kept.exists() && !data.join("ledger").exists() && !seen.exists(), "{cut}");
        assert!(
            fs::read_to_string(&beside).unwrap().contains(&proof.ours.hash.to_string()),
            "{cut}"
        );
    }
}

#[test]
fn recovery_genesis_keeps_the_fork_proof_of_the_new_network() {
    let lost = LostLedger::of(restarting_network());
    let genesis = lost.successor();
    let data = lost.data();
    fs::create_dir(&data).unwrap();
    let proof = lost.fork(&genesis);
    fork::store(&data, &proof).unwrap();
    let restored = keep(&data, &genesis, &lost.copy).unwrap();
    assert_eq!(restored.fork, None);
    assert_eq!(fork::load(&data).unwrap(), Some(proof));
    // An unreadable proof keeps the node from starting, so it must not be moved.
    fs::write(data.join(FORK_FILE), "torn").unwrap();
    let unreadable = keep(&data, &genesis, &lost.copy).unwrap_err();
    assert!(matches!(unreadable, RestoreError::Fork(_)), "{unreadable}");
}

#[test]
fn restore_from_a_missing_copy_is_refused() {
    let lost = LostLedger::of(restarting_network());
    let genesis = lost.successor();
    let data = lost.data();
    keep(&data, &genesis, &lost.copy).unwrap();
    let nowhere = keep(&data, &genesis, &lost.dir.path().join("nowhere")).unwrap_err();
    assert!(matches!(nowhere, RestoreError::Open(OpenError::Missing(_))), "{nowhere}");
}

#[test]
fn recovery_genesis_refuses_a_copy_with_another_last_block() {
    let mut lost = LostLedger::of(restarting_network());
    let genesis = lost.successor();
    let (mut writer, reader) = lost.network.open(&lost.copy).unwrap();
    lost.network.grow(&mut writer, &reader, 1, 1);
    drop((writer, reader));
    let refused = keep(&lost.data(), &genesis, &lost.copy).unwrap_err();
    assert!(matches!(refused, RestoreError::OtherEnd { .. }), "{refused}");
    let all = fs::read_dir(lost.data()).unwrap().map(|entry| entry.unwrap().file_name());
    let visible = all.filter(|name| name != ".restore.lock").collect::<Vec<_>>();
    assert_eq!(visible, ["predecessors"], "nothing else is left");
}

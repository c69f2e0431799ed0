//! A pruned ledger gives the same answers, and is smaller.

use std::{
    cell::Cell,
    fs,
    ops::ControlFlow,
    path::Path,
    sync::Arc,
    thread,
    time::{Duration, Instant},
};

use minidlt_protocol::{
    block::CertifiedBlock,
    contract::ContractQuery,
    genesis::Genesis,
    governance::{Change, SetPolicy},
    keyed::{Edit, Moment, RecordId, RecordTable},
    registry::{MemberStatus, Role, default_policy},
    state::{ExecutionResult, with_checksum},
    transaction::{Content, Operation, Transaction},
    types::{Height, RulesVersion},
};
use minidlt_storage::ledger::{
    Pruner, open_copy,
    reader::Reader,
    verify::{
        self, Blocks, Progress, ScratchSpace, SourceError, Stage, VerifyError, verify,
        verify_blocks, verify_directory_with, verify_with,
    },
};
use rocksdb::{DB, IteratorMode, Options};
use serde_json::json;
use tempfile::tempdir;

use crate::{
    contracts::{QUERY, call, deploy_module, invoke},
    support::{self, BROKER, Ledger, Network, TRADER, identity, key},
};

/// `put` stores a text under its first two characters, `remove` removes that key, and `all` lists
/// the entries.
const SHELF: &str = r#"(module
    (import "minidlt_v1" "input" (func $input (param i32 i32) (result i32)))
    (import "minidlt_v1" "output" (func $output (param i32 i32)))
    (import "minidlt_v1" "put" (func $put (param i32 i32 i32 i32)))
    (import "minidlt_v1" "delete" (func $delete (param i32 i32)))
    (import "minidlt_v1" "get" (func $get (param i32 i32 i32 i32) (result i32)))
    (memory (export "memory") 1)
    (func (export "put")
        (call $put (i32.const 1) (i32.const 2) (i32.const 0) (call $input (i32.const 0) (i32.const 64))))
    (func (export "remove")
        (drop (call $input (i32.const 0) (i32.const 64)))
        (call $delete (i32.const 1) (i32.const 2)))
    (func (export "get") (local $n i32)
        (drop (call $input (i32.const 0) (i32.const 64)))
        (local.set $n (call $get (i32.const 1) (i32.const 2) (i32.const 64) (i32.const 64)))
        (if (i32.gt_s (local.get $n) (i32.const 0)) (then (call $output (i32.const 64) (local.get $n))))))"#;
/// More versions than one run of kept paths has.
const BLOCKS: u64 = 90;

fn lot(n: u64) -> RecordId {
    RecordId { record_type: "lot".parse().unwrap(), key: n.to_string(), owner: None }
}

fn with_rules(rules: RulesVersion) -> Ledger {
    let lots = json!({"lot": {"schema": true, "keyed": {"key": ["n"], "common": true}}});
    let record_types =
        serde_json::from_value(if rules == RulesVersion::LATEST { lots } else { json!({}) })
            .unwrap();
    let mut genesis = Genesis { rules, record_types, ..support::genesis("test") };
    genesis.users.last_mut().unwrap().roles.insert(Role::PolicyInvoker);
    let mut ledger = Ledger::of(Network::of(Arc::new(genesis)));
    let deploy = deploy_module(&mut ledger.network, &ledger.reader.head(), SHELF);
    ledger.commit(vec![deploy]);
    ledger
}

fn put(Ledger { network, reader, .. }: &mut Ledger, key: u64) -> Transaction {
    let head = reader.head();
    invoke(network, &head, "put", json!(format!("{key:02} after {}", head.height)))
}

/// Creates or amends records.
fn revise(
    Ledger { network, reader, .. }: &mut Ledger,
    lots: impl Iterator<Item = u64>,
) -> Transaction {
    let head = reader.head();
    let state = reader.state();
    let edit = |n| {
        let content = Content::from_json(&json!({"n": n, "after": head.height}));
        match RecordTable::at(&*state, Moment::LATEST).get(&lot(n)).unwrap() {
            Some(current) => current.edit(lot(n).record_type, Some(content)),
            None => Edit::create(lot(n).record_type, content),
        }
    };
    network.signed(&head, TRADER, Operation::Revise(lots.map(edit).collect()))
}

/// Every kind of entry is written, replaced and removed, and every kind of member signs.
fn eventful() -> Ledger {
    let mut ledger = with_rules(RulesVersion::LATEST);
    for height in 2..=BLOCKS {
        let mut transactions = match height % 10 {
            0 | 1 => vec![],
            _ => vec![
                put(&mut ledger, height % 23),
                revise(&mut ledger, [height % 7, 100 * height].into_iter()),
            ],
        };
        let Ledger { network, reader, .. } = &mut ledger;
        let head = reader.head();
        transactions.push(match height {
            5 => network.enrol(&head, 4),
            20 => network
                .change_node(&head, 3, 0, |change| change.standing = Some(MemberStatus::Suspended)),
            30 | 31 => network.report(&head, 0, network.lie(1, height - 1)),
            50 => network.change_user(&head, BROKER.0, |change| {
                change.public_key = Some(key(110).public_key())
            }),
            11 | 41 | 61 => {
                let record = network.transaction(&head);
                network.endorsed(&record, (BROKER.0, if height < 50 { BROKER.1 } else { 110 }))
            }
            _ if height % 3 == 0 => {
                invoke(network, &head, "remove", json!(format!("{:02}", height * 5 % 23)))
            }
            _ => network.transaction(&head),
        });
        ledger.commit(transactions);
    }
    ledger
}

/// All that a node tells of the past and proves at the head.
fn answers(reader: &Reader) -> Vec<String> {
    let head = reader.head();
    let mut answers = Vec::new();
    let get = call("get", json!("05")).try_into().unwrap();
    let signers = [TRADER.0.parse().unwrap()];
    for height in (0..=head.height.get()).map(Height::new) {
        answers.push(format!("{:?}", reader.range_at(b"", b"record/", 1_000, height).unwrap()));
        answers.push(format!(
            "{:?}",
            reader.range_at(b"records", b"revision/", 1_000, height).unwrap()
        ));
        answers.push(format!("{:?}", reader.range_at(b"rules", b"~", 1_000, height).unwrap()));
        answers.push(format!("{:?}", reader.validators_at(height.next()).unwrap()));
        if let Some(block) = reader.block(height).unwrap() {
            let query = ContractQuery { invoke: &get, signers: &signers, mode: QUERY };
            answers.push(format!("{:?}", reader.ask(&query, Some(height)).unwrap()));
            let receipt = |transaction: &Transaction| {
                reader.receipt(&transaction.id).unwrap().map(|it| it.to_text())
            };
            answers.extend(block.parse(&reader.network()).unwrap().iter().filter_map(receipt));
        }
    }
    answers.push(format!(
        "{:?}",
        ["state/keeper/05", "absent"].map(|key| reader.state_proof(key).unwrap())
    ));
    answers.push(format!(
        "{:?}",
        reader.membership_proof_since(&identity(0), Height::GENESIS).unwrap()
    ));
    answers.push(format!("{:?}", [1, 999].map(|n| reader.record_proof(&head, &[lot(n)]).unwrap())));
    answers
}

fn assert_answers(reader: &Reader, expected: &[String]) {
    let found = answers(reader);
    assert_eq!(found.len(), expected.len());
    found.iter().zip(expected).for_each(|(found, expected)| assert_eq!(found, expected));
}

fn prune(reader: &Reader, to: u64) {
    let mut pruner = Pruner::new(reader.clone());
    let to = Height::new(to);
    while pruner.step(to).unwrap() < to {}
}

type StoredPair = (Box<[u8]>, Box<[u8]>);

fn rows(directory: &Path, family: &str) -> Vec<StoredPair> {
    let mut options = Options::default();
    options.set_track_and_verify_wals_in_manifest(true);
    // A compaction in the open ledger may remove a file meanwhile. Once it is open here, that does
    // no harm.
    let open =
        || DB::open_cf_for_read_only(&options, directory, DB::list_cf(&options, directory)?, false);
    let db = (0..20).find_map(|_| open().ok()).unwrap_or_else(|| open().unwrap());
    db.iterator_cf(db.cf_handle(family).unwrap(), IteratorMode::Start).map(Result::unwrap).collect()
}

#[test]
#[ignore = "ci"]
fn pruned_ledger_gives_the_same_answers_byte_for_byte() {
    let Ledger { dir, network, writer, reader, .. } = eventful();
    let expected = answers(&reader);
    let pages = rows(dir.path(), "state-pages").len();
    // Blocks 40 to 42 follow the same version.
    for to in [41, 42] {
        prune(&reader, to);
    }
    assert_answers(&reader, &expected);
    verify(&reader).unwrap();
    drop((writer, reader));
    let (_writer, reader) = network.open(dir.path()).unwrap();
    prune(&reader, BLOCKS);
    assert_answers(&reader, &expected);
    verify(&reader).unwrap();
    let left = rows(dir.path(), "state-pages");
    let tops = |depth: u8| left.iter().filter(|(key, _)| key[8] == depth).count();
    assert_eq!(
        (tops(0), tops(0x80)),
        (2, 1),
        "the last block changed the main tree only; {} of {pages}",
        left.len()
    );
}

#[test]
fn ledger_on_rules_2_is_pruned_only_after_it_has_adopted_newer_ones() {
    let mut ledger = with_rules(RulesVersion::SECOND);
    let agree = SetPolicy {
        name: format!("rules.{}.from.8", RulesVersion::LATEST).parse().unwrap(),
        revision: None,
        policy: default_policy(),
    };
    let agree = ledger.network.change(&ledger.reader.head(), Change::SetPolicy(agree));
    ledger.commit(vec![agree]);
    for key in 3..8 {
        let put = put(&mut ledger, key % 2);
        ledger.commit(vec![put]);
    }
    let stored = |ledger: &Ledger| {
        ["default", "history", "state-pages"].map(|family| rows(ledger.dir.path(), family))
    };
    let before = stored(&ledger);
    prune(&ledger.reader, 7);
    assert_eq!(stored(&ledger), before);

    ledger.network.rules = RulesVersion::LATEST;
    ledger.commit(vec![]);
    let expected = answers(&ledger.reader);
    prune(&ledger.reader, 8);
    assert_answers(&ledger.reader, &expected);
    assert!(!stored(&ledger)[2].contains(&before[2][0]), "the top page of the genesis is gone");
    verify(&ledger.reader).unwrap();
}

#[test]
#[ignore = "ci"]
fn pruner_gives_the_disk_back_while_readers_go_on() {
    let mut ledger = with_rules(RulesVersion::LATEST);
    for _ in 0..20 {
        // These keys share no stem, so each block replaces some 200 pages.
        let mut transactions = vec![put(&mut ledger, 5)];
        transactions.extend(
            (0..3).map(|part| revise(&mut ledger, (1..=200).map(|n| (3 * n + part) * 100))),
        );
        ledger.commit(transactions);
    }
    ledger.writer.flush().unwrap();
    let Ledger { dir, reader, .. } = &ledger;
    let tables = || {
        let files = fs::read_dir(dir.path()).unwrap().map(|file| file.unwrap().path());
        let tables =
            files.filter(|path| path.extension().is_some_and(|extension| extension == "sst"));
        tables.filter_map(|path| Some(path.metadata().ok()?.len())).sum::<u64>()
    };
    let pages: usize = rows(dir.path(), "state-pages").iter().map(|(_, page)| page.len()).sum();
    let past = || {
        (0..21)
            .map(|at| reader.value_at(b"state/keeper/05", Height::new(at)).unwrap())
            .collect::<Vec<_>>()
    };
    let before = tables();
    let expected = past();
    let began = Instant::now();
    let pruner =
        Pruner::new(reader.clone()).start(Duration::from_millis(10), Arc::new(())).unwrap();
    while tables() > before - pages as u64 / 2 {
        assert_eq!(past(), expected);
        assert!(
            began.elapsed() < Duration::from_secs(60),
            "{} of {before} bytes, {pages} of pages",
            tables()
        );
        thread::yield_now();
    }
    pruner.end();
}

#[test]
#[ignore = "ci"]
fn verify_finds_what_pruning_must_not_have_done() {
    let Ledger { dir, network, writer, reader, .. } = eventful();
    let unpruned = rows(dir.path(), "state-pages");
    prune(&reader, BLOCKS - 5);
    writer.flush().unwrap();
    drop((writer, reader));
    let put = |family: &str, key: &[u8], value: Option<&[u8]>| {
        let options = Options::default();
        let db =
            DB::open_cf(&options, dir.path(), DB::list_cf(&options, dir.path()).unwrap()).unwrap();
        let family = db.cf_handle(family).unwrap();
        value
            .map_or_else(|| db.delete_cf(family, key), |value| db.put_cf(family, key, value))
            .unwrap();
        db.flush_cf(family).unwrap();
    };
    // Interrupted after every few blocks, and run again until it has a verdict.
    let in_pieces = || {
        let scratch = tempdir().unwrap();
        let told = Cell::new(0);
        let progress = |progress| {
            told.set(
                told.get()
                    + u64::from(matches!(progress, Progress::At { stage: Stage::Blocks, .. })),
            );
            if told.get() == 18 && told.replace(0) > 0 {
                ControlFlow::Break(())
            } else {
                ControlFlow::Continue(())
            }
        };
        let scratch = ScratchSpace::Checkpoint(scratch.path().into());
        let options = verify::Options { scratch, progress: &progress, ..Default::default() };
        let runs =
            (0..BLOCKS).map(|_| verify_directory_with(dir.path(), &network.genesis, &options));
        runs.into_iter().find(|run| !matches!(run, Err(VerifyError::Interrupted))).unwrap()
    };
    let is_found = |family: &str| {
        let error = in_pieces().unwrap_err().to_string();
        assert!(error.contains(&format!("{family}: ")), "{error}");
    };
    let pages = rows(dir.path(), "state-pages");
    let history = rows(dir.path(), "history");
    let [leaf, path] =
        [0xfe, 0xff].map(|tag| history.iter().find(|(key, _)| key[0] == tag).unwrap());
    for (family, (key, value)) in [("state-pages", &pages[0]), ("history", leaf), ("history", path)]
    {
        // With the right checksum.
        let changed =
            with_checksum(key, [&value[..value.len() - 5], &[!value[value.len() - 5]]].concat());
        for wrong in [None, Some(&changed[..])] {
            put(family, key, wrong);
            is_found(family);
        }
        put(family, key, Some(value));
    }
    let (stale, page) = unpruned.iter().find(|row| !pages.contains(row)).unwrap();
    put("state-pages", stale, Some(page));
    is_found("state-pages");
    put("state-pages", stale, None);
    in_pieces().unwrap();
    put("versions", &[&17_u64.to_be_bytes()[..], &[0]].concat(), Some(b"x"));
    is_found("versions");
}

#[test]
fn verify_goes_on_from_a_checkpoint_however_far_the_ledger_is_pruned_since() {
    let mut ledger = with_rules(RulesVersion::LATEST);
    let scratch = tempdir().unwrap();
    let options = verify::Options {
        scratch: ScratchSpace::Checkpoint(scratch.path().into()),
        ..Default::default()
    };
    // Before the last checkpoint, at it, and beyond it.
    for pruned in [0, 3, 9, 10, 21] {
        for key in 0..4 {
            let block = vec![put(&mut ledger, key)];
            ledger.commit(block);
        }
        prune(&ledger.reader, pruned);
        verify_with(&ledger.reader, &options).unwrap();
    }
}

struct Chain<'a>(&'a Ledger);

impl Blocks for Chain<'_> {
    fn last(&self) -> Height {
        self.0.reader.head().height
    }

    fn from(
        &self,
        height: Height,
    ) -> impl Iterator<Item = Result<(CertifiedBlock, Vec<ExecutionResult>), SourceError>> {
        self.0.blocks.iter().filter(move |block| block.header.height >= height).map(|block| {
            let ids: Vec<_> = block.transactions.iter().map(|transaction| transaction.id).collect();
            Ok((support::certified(block), self.0.reader.outcomes(&ids)?))
        })
    }
}

#[test]
#[ignore = "ci"]
fn ledger_that_is_made_of_blocks_is_pruned_as_it_grows() {
    let ledger = eventful();
    let scratch = tempdir().unwrap();
    let options = verify::Options {
        scratch: ScratchSpace::Checkpoint(scratch.path().into()),
        ..Default::default()
    };
    verify_blocks(&Chain(&ledger), &ledger.network.genesis, &options).unwrap();
    let made = scratch.path().join("verified-ledger");
    assert!(rows(&made, "state-pages").len() < rows(ledger.dir.path(), "state-pages").len() / 2);
    assert_answers(
        &open_copy(&made, ledger.network.genesis.clone()).unwrap(),
        &answers(&ledger.reader),
    );
}

//! What an amendment and a settlement take of the disk in a large state, compared with their
//! transactions.
//!
//! `TEST_DISK_KEYS` sets the size of the state, and `TEST_DISK_SIGNERS` how many users take turns,
//! from 2 to 100. `TEST_SETTLEMENT` names the module of the example contract. Sizes are those of
//! compacted tables, so that they do not depend on what RocksDB happens to have done.

#[path = "../../../../protocol/tests/common/aim.rs"]
mod aim;
mod support;

use std::{
    collections::BTreeMap,
    env, fs,
    path::Path,
    sync::{Arc, Condvar, Mutex},
    thread,
    time::{Duration, Instant},
};

use minidlt_protocol::{
    contract::{ContractChange, Deploy, Invoke},
    genesis::Genesis,
    keyed::{Edit, Moment, RecordId, RecordTable},
    registry::{Policy, Role, User},
    transaction::{Content, Operation, Transaction},
    types::Height,
};
use minidlt_storage::{
    ledger::{Pruner, is_in_use, reader::Reader},
    observer::Observer,
};
use rocksdb::{BottommostLevelCompaction, Cache, CompactOptions, DB, Env, Options};
use serde_json::{Value, json};
use tempfile::{TempDir, tempdir};

use aim::Aim;
use support::{ADMIN, Network, identity, key};

/// Bytes of disk for a byte of a transaction.
const AIM: Aim = Aim::AtMost(2.5);
const FULL_BLOCK: u64 = 1_000;
const PARTIES: u64 = 1_000;
const ISIN: &str = "US5949181045";
/// What every block has, whatever is in it.
const OF_BLOCK: [&str; 3] = ["blocks", "certificates", "hashes"];

fn variable(name: &str, default: u64) -> u64 {
    env::var(name).map_or(default, |text| text.parse().expect("a number"))
}

/// A number below `bound` that looks unrelated to `n`.
fn scattered(n: u64, bound: u64) -> u64 {
    ((n + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 20) % bound
}

#[derive(Debug, Default)]
struct PrunerWatch(Mutex<Height>, Condvar);

impl Observer for PrunerWatch {
    fn pruned(&self, height: Height) {
        *self.0.lock().unwrap() = height;
        self.1.notify_all();
    }
}

struct Site {
    dir: TempDir,
    network: Network,
    keys: u64,
    signers: Vec<(String, u8)>,
    /// The bytes of each family after the last run.
    sizes: BTreeMap<String, f64>,
}

impl Site {
    fn new() -> Self {
        let signers = (0..variable("TEST_DISK_SIGNERS", 2) as u8)
            .map(|n| (format!("clerk{n}@Org01"), 150 + n));
        let signers: Vec<_> = signers.collect();
        let trades = json!({"trade": {"schema": true, "keyed": {"key": ["reference"]}}});
        let record_types = serde_json::from_value(trades).unwrap();
        let mut genesis = Genesis { record_types, ..support::genesis("test") };
        genesis.users.extend(signers.iter().map(|(who, seed)| {
            User::new(
                who.parse().unwrap(),
                key(*seed).public_key(),
                [Role::Submitter].into(),
                [identity(0)].into(),
            )
        }));
        let network = Network::of(Arc::new(genesis));
        let keys = variable("TEST_DISK_KEYS", 1_000_000);
        Self { dir: tempdir().unwrap(), network, keys, signers, sizes: BTreeMap::new() }
    }

    /// Signs as the user whose turn it is, and with `endorsed` also as the next one.
    fn sign(
        &mut self,
        reader: &Reader,
        n: u64,
        operation: Operation,
        endorsed: bool,
    ) -> Transaction {
        let first = scattered(n, self.signers.len() as u64) as usize;
        let [author, endorser] =
            [first, first + 1].map(|at| &self.signers[at % self.signers.len()]);
        let signed = self.network.signed(&reader.head(), (&author.0, author.1), operation);
        if endorsed { self.network.endorsed(&signed, (&endorser.0, endorser.1)) } else { signed }
    }

    /// Commits transactions beside a pruner. Returns their bytes, and by how much each family has
    /// grown.
    fn run(
        &mut self,
        (count, in_block): (u64, u64),
        make: impl Fn(&mut Self, &Reader, u64) -> Transaction,
    ) -> (f64, BTreeMap<String, f64>) {
        let (mut writer, reader) = self.network.open(self.dir.path()).unwrap();
        let pruned = Arc::new(PrunerWatch::default());
        let mut bytes = 0;
        let pruner =
            Pruner::new(reader.clone()).start(Duration::from_millis(200), pruned.clone()).unwrap();
        for first in (0..count).step_by(in_block as usize) {
            let block: Vec<_> =
                (first..count.min(first + in_block)).map(|n| make(self, &reader, n)).collect();
            bytes +=
                block.iter().map(|transaction| transaction.bytes.as_slice().len()).sum::<usize>();
            let ids: Vec<_> = block.iter().map(|transaction| transaction.id).collect();
            self.network.commit(&mut writer, &reader, block);
            reader
                .outcomes(&ids)
                .unwrap()
                .iter()
                .for_each(|outcome| assert!(outcome.is_ok(), "{outcome:?}"));
        }
        self.network.commit(&mut writer, &reader, vec![]);
        let head = reader.head().height;
        let ended = Instant::now();
        let waited =
            pruned.1.wait_timeout_while(pruned.0.lock().unwrap(), Duration::from_secs(60), |at| {
                *at < head
            });
        assert!(!waited.unwrap().1.timed_out(), "the pruner keeps up");
        let lag = ended.elapsed();
        pruner.end();
        writer.flush().unwrap();
        drop((writer, reader));
        // A compaction may still have it open.
        while is_in_use(self.dir.path()) {
            thread::sleep(Duration::from_millis(50));
        }
        let (left, sizes) = compact(self.dir.path());
        let megabytes = [left, sizes.values().sum()].map(|bytes: f64| bytes / 1e6);
        println!(
            "{count} transactions, pruned {lag:.1?} later; tables as left, and compacted: \
             {megabytes:.1?} MB"
        );
        let before = std::mem::replace(&mut self.sizes, sizes.clone());
        let grown =
            |(name, size): (String, f64)| (name.clone(), size - before.get(&name).unwrap_or(&0.0));
        (bytes as f64, sizes.into_iter().map(grown).collect())
    }

    /// `make` gets numbers that go on from `keys`.
    fn measure(&mut self, what: &str, make: impl Fn(&mut Self, &Reader, u64) -> Transaction) {
        let mut next = self.keys;
        for (count, in_block) in
            [((self.keys / 20).max(FULL_BLOCK), FULL_BLOCK), ((self.keys / 100).max(500), 1)]
        {
            let (bytes, grown) =
                self.run((count, in_block), |site, reader, n| make(site, reader, next + n));
            next += count;
            let all: f64 = grown.values().sum();
            let own = all - OF_BLOCK.iter().filter_map(|family| grown.get(*family)).sum::<f64>();
            let each = |bytes: f64| (bytes / count as f64).round();
            println!(
                "{what} of {} bytes, {in_block} in a block, at {} keys: {} bytes, {:.2} times; \
                 with the block's header and certificate {} bytes, {:.2} times\n  {:?}",
                each(bytes),
                self.keys,
                each(own),
                own / bytes,
                each(all),
                all / bytes,
                grown
                    .iter()
                    .map(|(family, bytes)| (family, each(*bytes)))
                    .collect::<BTreeMap<_, _>>(),
            );
            AIM.report(
                &format!("bytes of disk for a byte of {what}, {in_block} in a block"),
                own / bytes,
            );
        }
    }
}

/// Returns the bytes of all tables before, and those of each family afterwards.
fn compact(directory: &Path) -> (f64, BTreeMap<String, f64>) {
    let cache = Cache::new_lru_cache(32 << 20);
    let (options, families) =
        Options::load_latest(directory, Env::new().unwrap(), false, cache).unwrap();
    let db = DB::open_cf_descriptors(&options, directory, families).unwrap();
    let before = db.live_files().unwrap().iter().map(|file| file.size as f64).sum();
    let mut whole = CompactOptions::default();
    whole.set_bottommost_level_compaction(BottommostLevelCompaction::ForceOptimized);
    for family in DB::list_cf(&options, directory).unwrap() {
        db.compact_range_cf_opt(
            db.cf_handle(&family).unwrap(),
            None::<&[u8]>,
            None::<&[u8]>,
            &whole,
        );
    }
    let mut sizes = BTreeMap::new();
    for file in db.live_files().unwrap() {
        *sizes.entry(file.column_family_name).or_default() += file.size as f64;
    }
    (before, sizes)
}

fn party(n: u64) -> String {
    format!("Capital Partners {}", n % PARTIES)
}

fn trade(n: u64) -> Value {
    let seller = scattered(n, PARTIES);
    let price = scattered(n, 9_973);
    let volume = 1 + scattered(n, 9_967);
    let (seller, buyer) = (party(seller), party(seller + 1 + scattered(n, PARTIES - 1)));
    let price = price as f64 / 100.0;
    json!({
        "date": "2000-01-01",
        "ISIN": ISIN,
        "price": price,
        "volume": volume,
        "seller": seller,
        "buyer": buyer,
    })
}

#[test]
fn amendment_takes_disk_in_proportion() {
    const IN_TRANSACTION: u64 = 200;
    let id = |key: u64| RecordId {
        record_type: "trade".parse().unwrap(),
        key: format!("T-{key:07}"),
        owner: Some(identity(0).organisation),
    };
    let content = |key: u64, n: u64| {
        let mut trade = trade(n);
        trade["reference"] = id(key).key.into();
        Content::from_json(&trade)
    };
    let mut site = Site::new();
    site.run((site.keys / IN_TRANSACTION, 10), |site, reader, n| {
        let keys = n * IN_TRANSACTION..(n + 1) * IN_TRANSACTION;
        let edits = keys.map(|key| Edit::create(id(key).record_type, content(key, key)));
        site.sign(reader, n, Operation::Revise(edits.collect()), false)
    });
    site.measure("an amendment", |site, reader, n| {
        // A prime, so no key comes twice in a block.
        let key = n * 104_729 % site.keys;
        let current =
            RecordTable::at(&*reader.state(), Moment::LATEST).get(&id(key)).unwrap().unwrap();
        site.sign(
            reader,
            n,
            Operation::Revise(vec![current.edit(id(key).record_type, Some(content(key, n)))]),
            false,
        )
    });
}

#[test]
fn settlement_takes_disk_in_proportion() {
    let module =
        fs::read(env::var("TEST_SETTLEMENT").expect("TEST_SETTLEMENT names the module")).unwrap();
    let call = |site: &mut Site, reader: &Reader, n, function: &str, arguments: Value| {
        let contract = "settlement".parse().unwrap();
        let function = function.parse().unwrap();
        let arguments = Some(Content::from_json(&arguments));
        let invoke = Invoke { contract, function, arguments, fuel: 500_000, needs: None };
        site.sign(reader, n, Operation::Invoke(invoke.into()), true)
    };
    let settle = |site: &mut Site, reader: &Reader, n| {
        call(
            site,
            reader,
            n,
            "settle",
            json!({"reference": format!("T-{n:07}"), "trade": trade(n)}),
        )
    };
    let mut site = Site::new();
    site.run((1, 1), |site, reader, _| {
        let of =
            |role: Role| Policy::Leaf { organisation: identity(0).organisation, role: role.into() };
        let deploy = Deploy {
            name: "settlement".parse().unwrap(),
            version: "1".parse().unwrap(),
            module: module.clone().into(),
            policy: Policy::Any { any: vec![of(Role::Admin), of(Role::Submitter)] },
            invokers: Some(of(Role::Submitter)),
            in_force: false,
        };
        site.network.signed(
            &reader.head(),
            ADMIN,
            Operation::Contract(ContractChange::Deploy(deploy).into()),
        )
    });
    site.run((1 + 2 * PARTIES, FULL_BLOCK), |site, reader, n| {
        let (function, arguments) = match n {
            0 => ("open", json!("Org01")),
            1..=PARTIES => ("enrol", json!({"party": party(n), "organisation": "Org01"})),
            _ => (
                "deposit",
                json!({
                    "party": party(n),
                    "cash": "900000000000",
                    "ISIN": ISIN,
                    "volume": 900_000_000,
                }),
            ),
        };
        call(site, reader, n, function, arguments)
    });
    site.run((site.keys, FULL_BLOCK), settle);
    site.measure("a settlement", settle);
}

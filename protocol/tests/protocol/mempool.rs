//! Compares the mempool with a model that is so simple that it is obviously correct.

use std::{collections::BTreeMap, sync::LazyLock};

use minidlt_protocol::{
    block::SharedTransaction,
    limits::{MAX_BLOCK_BYTES, MAX_BLOCK_TRANSACTIONS, MEMPOOL_USER_SHARE},
    mempool::{BlockBudget, Bounds, Mempool},
    registry::{Registry, Role, User},
    transaction::{Refusal, SignedTransaction},
    types::{Hash, Identity, Timestamp},
};
use proptest::prelude::*;

use crate::common::{ADMIN, BROKER, NOW, Network, TRADER, identity, key, node};

/// The registry of a network without record types.
static REGISTRY: LazyLock<Registry> = LazyLock::new(|| Network::bft().genesis.registry());

/// The waiting transactions, oldest first.
struct Model {
    bounds: Bounds,
    waiting: Vec<SharedTransaction>,
    /// The numbers of the steps in which transactions came, and in which a block last had one of a
    /// user.
    came: BTreeMap<Hash, usize>,
    served: BTreeMap<Identity, usize>,
    steps: usize,
}

impl Model {
    fn new(bounds: Bounds) -> Self {
        Self { bounds, waiting: vec![], came: BTreeMap::new(), served: BTreeMap::new(), steps: 0 }
    }

    fn bytes(&self) -> usize {
        self.waiting.iter().map(|t| t.size()).sum()
    }

    fn insert(
        &mut self,
        transaction: &SharedTransaction,
        now: Timestamp,
    ) -> Result<(), &'static str> {
        transaction.check_time(now).map_err(|refusal| refusal.kind())?;
        let own = || self.waiting.iter().filter(|t| t.author == transaction.author);
        let own_bytes: usize = own().map(|t| t.size()).sum();
        if self.waiting.iter().any(|t| t.id == transaction.id) {
            return Err("already-pending");
        }
        if self.waiting.len() + 1 > self.bounds.transactions
            || self.bytes() + transaction.size() > self.bounds.bytes
        {
            return Err("mempool-full");
        }
        let colleagues = || {
            self.waiting
                .iter()
                .filter(|t| t.author.organisation == transaction.author.organisation)
                .map(|t| t.size())
        };
        let is_over = |whole: usize, all: usize, organisation: usize, wanted: usize, own: usize| {
            // Three quarters of what others leave, rounded up.
            let of_organisation = (3 * (whole - (all - organisation))).div_ceil(4);
            let of_user = (3 * of_organisation.saturating_sub(organisation - own)).div_ceil(4);
            (own + wanted > whole.div_ceil(MEMPOOL_USER_SHARE), own + wanted > of_user)
        };
        let all = self.waiting.len();
        let organisation = colleagues().count();
        let by_count = is_over(self.bounds.transactions, all, organisation, 1, own().count());
        let by_bytes = is_over(
            self.bounds.bytes,
            self.bytes(),
            colleagues().sum(),
            transaction.size(),
            own_bytes,
        );
        for (of_user, of_organisation) in [by_count, by_bytes] {
            if of_user {
                return Err("user-share-full");
            }
            if of_organisation {
                return Err("mempool-full");
            }
        }
        self.steps += 1;
        self.came.insert(transaction.id, self.steps);
        self.waiting.push(transaction.clone());
        Ok(())
    }

    fn take(&mut self, gone: impl Fn(&SharedTransaction) -> bool) -> Vec<Hash> {
        let (out, kept): (Vec<_>, Vec<_>) = self.waiting.drain(..).partition(gone);
        self.waiting = kept;
        ids(&out)
    }

    fn commit(&mut self, transaction: &SharedTransaction) {
        self.steps += 1;
        self.served.insert(transaction.author.clone(), self.steps);
        self.take(|t| t.id == transaction.id);
    }

    /// Repeats: picks the oldest transaction of the user who has the fewest bytes in the block so
    /// far. If several users have the same, picks that of the user who has waited longest. If it
    /// does not fit, the user gets nothing more.
    fn pick(&self, created: Timestamp) -> Vec<Hash> {
        let mut left: Vec<_> =
            self.waiting.iter().filter(|t| t.check_time(created).is_ok()).collect();
        let mut picked: Vec<&SharedTransaction> = Vec::new();
        while picked.len() < MAX_BLOCK_TRANSACTIONS {
            let since = |t: &SharedTransaction| {
                self.came[&t.id].max(self.served.get(&t.author).copied().unwrap_or(0))
            };
            let order =
                |t: &SharedTransaction| (bytes_of(&picked, &t.author), since(t), self.came[&t.id]);
            let next = left.iter().enumerate().min_by_key(|(_, t)| order(t)).map(|(at, _)| at);
            let Some(next) = next.map(|at| left.remove(at)) else { break };
            let bytes: usize = picked.iter().map(|t| t.size()).sum();
            if bytes + next.size() > MAX_BLOCK_BYTES {
                left.retain(|t| t.author != next.author);
            } else {
                picked.push(next);
            }
        }
        picked.iter().map(|t| t.id).collect()
    }
}

fn bytes_of<'a>(
    transactions: impl IntoIterator<Item = &'a &'a SharedTransaction>,
    author: &Identity,
) -> usize {
    transactions.into_iter().filter(|t| t.author == *author).map(|t| t.size()).sum()
}

fn ids(transactions: &[SharedTransaction]) -> Vec<Hash> {
    transactions.iter().map(|t| t.id).collect()
}

/// Transactions of three users with lifetimes of 1 to 6 seconds. They are made once, because
/// signing takes long.
static POOL: LazyLock<Vec<SharedTransaction>> = LazyLock::new(|| {
    let network = Network::bft();
    let make = |n: u64| {
        let author = [TRADER, BROKER, ADMIN][n as usize % 3];
        let mut body = network.body(author.0, n);
        body.created = NOW.plus_millis(n % 5 * 15_000);
        body.expires = body.created.plus_millis(1_000 + n % 6 * 1_000);
        network.shared(&SignedTransaction::sign(&body, &key(author.1)))
    };
    (0..48).map(make).collect()
});

/// Eight transactions of 700,000 bytes each, of two users. A block has room for five.
static LARGE: LazyLock<Vec<SharedTransaction>> = LazyLock::new(|| {
    let network = Network::bft();
    let text = serde_json::Value::from("x".repeat(350_000));
    let make = |n: u64| {
        let author = [TRADER, BROKER][n as usize % 2];
        let body = network.body_of(author.0, n, &[text.clone(), text.clone()]);
        network.shared(&SignedTransaction::sign(&body, &key(author.1)))
    };
    (0..8).map(make).collect()
});

/// Transactions of three users, from a few hundred bytes to almost 1 MiB. A block has room for a
/// few.
static MIXED: LazyLock<Vec<SharedTransaction>> = LazyLock::new(|| {
    let network = Network::bft();
    let make = |n: u64| {
        let author = [TRADER, BROKER, ADMIN][n as usize % 3];
        let text = |part: u64| {
            serde_json::Value::from("x".repeat(((n + part) * 104_729 % 500_000) as usize))
        };
        let body = network.body_of(author.0, n, &[text(1), text(7)]);
        network.shared(&SignedTransaction::sign(&body, &key(author.1)))
    };
    (0..45).map(make).collect()
});

#[derive(Debug, Clone)]
enum Step {
    Insert(usize),
    Remove(usize),
    Commit(usize),
    Expire(u64),
    Pick(u64),
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let step = prop_oneof![
        6 => (0usize..48).prop_map(Step::Insert),
        1 => (0usize..48).prop_map(Step::Remove),
        2 => (0usize..48).prop_map(Step::Commit),
        1 => (0u64..70_000).prop_map(Step::Expire),
        2 => (0u64..70_000).prop_map(Step::Pick),
    ];
    prop::collection::vec(step, 0..120)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]

    #[test]
    fn mempool_equals_the_model(steps in steps(), transactions in 1usize..40, kilobytes in 1usize..12) {
        let bounds = Bounds { transactions, bytes: kilobytes << 10 };
        let (mut pool, mut model) = (Mempool::new(bounds), Model::new(bounds));
        let mut now = NOW;
        for step in steps {
            match step {
                Step::Insert(at) => {
                    let given = &POOL[at];
                    let expected = model.insert(given, now);
                    prop_assert_eq!(pool.insert(given.clone(), now).map_err(|refusal| refusal.kind()), expected);
                }
                Step::Remove(at) => {
                    let id = POOL[at].id;
                    let expected = model.take(|t| t.id == id);
                    prop_assert_eq!(pool.remove(&id).map(|t| t.id), expected.first().copied());
                }
                Step::Commit(at) => {
                    pool.commit(&POOL[at]);
                    model.commit(&POOL[at]);
                }
                Step::Expire(after) => {
                    now = now.max(NOW.plus_millis(after));
                    let mut expected = model.take(|t| t.expires < now);
                    let mut expired = ids(&pool.expire(now));
                    expected.sort();
                    expired.sort();
                    prop_assert_eq!(expired, expected);
                }
                Step::Pick(after) => {
                    let created = NOW.plus_millis(after);
                    prop_assert_eq!(ids(&pool.pick(BlockBudget::UNLIMITED, created, &REGISTRY)), model.pick(created));
                }
            }
            prop_assert_eq!(pool.len(), model.waiting.len());
            prop_assert_eq!(pool.is_empty(), model.waiting.is_empty());
            prop_assert_eq!(pool.bytes(), model.bytes());
            prop_assert!(pool.len() <= bounds.transactions && pool.bytes() <= bounds.bytes);
            for known in POOL.iter() {
                let waits = model.waiting.iter().any(|t| t.id == known.id);
                prop_assert_eq!(pool.get(&known.id).map(|t| t.id), waits.then_some(known.id));
                prop_assert_eq!(pool.by_leaf(&known.leaf).map(|t| t.id), waits.then_some(known.id));
            }
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(300))]

    /// As long as the next transaction of a user fits, no other user gets more than this one and
    /// one transaction. At the end, the next transaction of no user fits.
    #[test]
    fn block_is_shared_fairly_between_users(order in Just((0..45).collect::<Vec<usize>>()).prop_shuffle(), size in 1usize..45) {
        let mut pool = Mempool::default();
        let waiting: Vec<&SharedTransaction> = order.iter().take(size).map(|at| &MIXED[*at]).collect();
        for transaction in &waiting {
            pool.insert((*transaction).clone(), NOW).expect("there is room");
        }
        let picked = pool.pick(BlockBudget::UNLIMITED, NOW, &REGISTRY);
        let picked: Vec<&SharedTransaction> = picked.iter().collect();
        let left: Vec<&&SharedTransaction> = waiting.iter().filter(|t| picked.iter().all(|p| p.id != t.id)).collect();
        let next = |author: &Identity| left.iter().find(|t| t.author == *author);
        for one in [TRADER, BROKER, ADMIN].iter().filter_map(|(name, _)| next(&identity(name))) {
            let (own, mut bytes) = (bytes_of(&picked, &one.author), 0);
            for (at, other) in picked.iter().enumerate() {
                if bytes + one.size() > MAX_BLOCK_BYTES {
                    break;
                }
                let before = bytes_of(&picked[..at], &other.author);
                prop_assert!(before <= own, "{} had {before} bytes and got more, {} has {own}", other.author, one.author);
                bytes += other.size();
            }
            prop_assert!(bytes + one.size() > MAX_BLOCK_BYTES, "there was room for {}", one.author);
        }
        prop_assert!(picked.iter().map(|t| t.size()).sum::<usize>() <= MAX_BLOCK_BYTES);
        // The transactions of each user stay in order.
        for author in [TRADER, BROKER, ADMIN].map(|(name, _)| identity(name)) {
            let came = waiting.iter().filter(|t| t.author == author).map(|t| t.id);
            let went: Vec<Hash> = picked.iter().filter(|t| t.author == author).map(|t| t.id).collect();
            prop_assert!(came.take(went.len()).eq(went.iter().copied()), "{author}: {went:?}");
        }
    }
}

#[test]
#[ignore = "ci"]
fn user_with_one_transaction_is_in_the_next_block() {
    let network = Network::bft();
    let mut pool = Mempool::default();
    for n in 0..=MAX_BLOCK_TRANSACTIONS as u64 {
        pool.insert(network.transaction(TRADER, n), NOW).expect("there is room");
    }
    let late = network.transaction(BROKER, 1);
    pool.insert(late.clone(), NOW).expect("there is room");
    let picked = pool.pick(BlockBudget::UNLIMITED, NOW, &REGISTRY);
    assert_eq!(picked.len(), MAX_BLOCK_TRANSACTIONS);
    assert_eq!(picked[1].id, late.id);
}

#[test]
fn picked_transactions_fit_a_block_in_their_order() {
    let mut pool = Mempool::default();
    for transaction in LARGE.iter() {
        pool.insert(transaction.clone(), NOW).expect("there is room");
    }
    let picked = pool.pick(BlockBudget::UNLIMITED, NOW, &REGISTRY);
    assert_eq!(ids(&picked), ids(&LARGE[..5]), "five of 700,000 bytes fit 4 MiB, six do not");
    let large: usize = picked.iter().map(|t| t.size()).sum();
    assert!(large <= MAX_BLOCK_BYTES && large + LARGE[5].size() > MAX_BLOCK_BYTES);
}

/// Adds this number of submitters to a network, in turns from Org01 to Org04.
fn crowd(network: &mut Network, size: usize) -> Vec<(String, u8)> {
    let users: Vec<(String, u8)> =
        (0..size).map(|n| (format!("user{n}@Org0{}", n % 4 + 1), 100 + n as u8)).collect();
    let enrolled = users.iter().map(|(who, seed)| {
        User::new(
            identity(who),
            key(*seed).public_key(),
            [Role::Submitter].into(),
            [node(0)].into(),
        )
    });
    network.genesis.users.extend(enrolled);
    network.registry = network.genesis.registry().into();
    users
}

/// A transaction with two records of this size together.
fn sized(
    network: &Network,
    (who, seed): (&str, u8),
    nonce: u64,
    bytes: usize,
) -> SharedTransaction {
    let text = serde_json::Value::from("x".repeat(bytes / 2));
    let body = network.body_of(who, nonce, &[text.clone(), text]);
    network.shared(&SignedTransaction::sign(&body, &key(seed)))
}

/// A block has room for four large ones.
#[test]
fn transaction_that_does_not_fit_holds_up_only_its_author() {
    let mut network = Network::bft();
    let mut pool = Mempool::default();
    let users = crowd(&mut network, 6);
    let of = |at: usize, nonce, bytes| sized(&network, (&users[at].0, users[at].1), nonce, bytes);
    let mut all: Vec<_> = (0..5).map(|at| of(at, 1, 1_000_000)).collect();
    all.extend([of(4, 2, 10), of(5, 1, 10)]);
    all.iter()
        .for_each(|transaction| pool.insert(transaction.clone(), NOW).expect("there is room"));
    let expected = [&all[..4], &all[6..]].concat();
    assert_eq!(
        ids(&pool.pick(BlockBudget::UNLIMITED, NOW, &REGISTRY)),
        ids(&expected),
        "a user's own transactions stay in order"
    );
}

/// Ten transactions of the others fill a block. They have more waiting, and all of it is older.
#[test]
fn large_transaction_without_room_comes_first_in_the_next_block() {
    let mut network = Network::bft();
    let mut pool = Mempool::default();
    let users = crowd(&mut network, 12);
    for n in 0..4 {
        users.iter().for_each(|(who, seed)| {
            pool.insert(sized(&network, (who, *seed), n, 410_000), NOW).expect("there is room")
        });
    }
    let large = sized(&network, ADMIN, 1, 1_000_000);
    pool.insert(large.clone(), NOW).expect("there is room");
    let mut blocks = Vec::new();
    while !pool.is_empty() {
        let picked = pool.pick(BlockBudget::UNLIMITED, NOW, &REGISTRY);
        picked.iter().for_each(|transaction| pool.commit(transaction));
        blocks.push(picked);
    }
    let authors = |block: &[SharedTransaction]| {
        block.iter().map(|t| t.author.to_string()).collect::<Vec<_>>()
    };
    assert_eq!(
        authors(&blocks[0]),
        users.iter().take(10).map(|(who, _)| who.clone()).collect::<Vec<_>>()
    );
    assert_eq!(
        authors(&blocks[1])[..3],
        [users[10].0.as_str(), &users[11].0, ADMIN.0],
        "those who have waited longest"
    );
    assert_eq!(blocks.iter().map(Vec::len).sum::<usize>(), 49);
}

#[test]
fn organisation_leaves_room_to_others_and_its_users_to_each_other() {
    let mut network = Network::bft();
    let users = crowd(&mut network, 40);
    let of = |organisation: &'static str| {
        users.iter().filter(move |(who, _)| who.ends_with(organisation))
    };
    let mut pool = Mempool::new(Bounds { transactions: 100, bytes: 1 << 20 });
    let fill = |pool: &mut Mempool, (who, seed): &(String, u8)| {
        let mut all = (0..).map(|n| pool.insert(network.transaction((who, *seed), n), NOW));
        let taken = all.by_ref().take_while(Result::is_ok).count();
        (taken, all.next().and_then(Result::err).map(|refusal| refusal.kind()))
    };
    let whole = Some("user-share-full");
    let full = Some("mempool-full");
    let of_first: Vec<_> = of("Org01").map(|user| fill(&mut pool, user)).collect();
    assert_eq!(of_first[..5], [(25, whole), (25, whole), (19, full), (5, full), (1, full)]);
    assert!(of_first[5..].iter().all(|filled| *filled == (0, full)), "{of_first:?}");
    let of_second: Vec<_> = of("Org02").map(|user| fill(&mut pool, user)).collect();
    assert_eq!(of_second[..2], [(15, full), (3, full)]);
    let (taken, _) = of("Org03").map(|user| fill(&mut pool, user)).next().expect("it has users");
    assert!(taken > 0, "two organisations leave room to a third");
}

#[test]
fn size_of_transactions_does_not_overflow() {
    let mut pool = Mempool::default();
    pool.insert(POOL[0].clone(), NOW).expect("there is room");
    let full = pool.admits(&Hash::ZERO, &POOL[0].author, usize::MAX);
    assert_eq!(full, Err(Refusal::MempoolFull("too many bytes")));
}

#[test]
fn transaction_with_other_endorsements_is_already_pending() {
    let network = Network::bft();
    let plain = network.signed(TRADER, 7);
    let mut endorsed = plain.clone();
    network.endorse(&mut endorsed, ADMIN.0, ADMIN.1);
    let plain = network.shared(&plain);
    let endorsed = network.shared(&endorsed);
    assert_eq!(plain.id, endorsed.id);
    assert_ne!(plain.leaf, endorsed.leaf);
    let mut pool = Mempool::default();
    pool.insert(plain.clone(), NOW).expect("there is room");
    assert_eq!(pool.insert(endorsed.clone(), NOW), Err(Refusal::AlreadyPending));
    assert!(pool.by_leaf(&endorsed.leaf).is_none());
    pool.remove(&endorsed.id);
    assert!(pool.by_leaf(&plain.leaf).is_none() && pool.bytes() == 0);
}

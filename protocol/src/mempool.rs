//! The mempool: which transactions may wait for a block, in which order they leave, and how many
//! there may be. The caller passes in the time.
//!
//! Each block is divided fairly between the authors of waiting transactions. Each author gets the
//! same share, give or take one transaction, or less if it has less waiting. So an author with few
//! transactions gets into the next block, however many the others submit. Shares are measured by
//! [`BlockUsage::weight`], because a block can be full by any of several limits.
//!
//! The room in the mempool is shared, too. An organisation gets at most three quarters of what the
//! others leave free. Of that, a user gets at most three quarters of what the rest of the
//! organisation leaves, and never more than [`MEMPOOL_USER_SHARE`] allows. So an organisation can
//! submit nearly everything, but even one with thousands of users leaves room to the others, and a
//! few users leave room to their admin.
//!
//! A transaction that needs a keeper's decision leaves only together with that, in the turn of the
//! decision's author.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet, BinaryHeap, HashMap},
};

use crate::{
    block::SharedTransaction,
    decision::{Basis, KeeperEntry},
    limits::{MAX_BLOCK_TRANSACTIONS, MEMPOOL_BYTES, MEMPOOL_TRANSACTIONS, MEMPOOL_USER_SHARE},
    load::BlockUsage,
    registry::Registry,
    transaction::{BlockWithdrawals, Refusal, Transaction},
    types::{Hash, Identity, Name, Timestamp},
};

/// The limits of the mempool.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Bounds {
    pub transactions: usize,
    pub bytes: usize,
}

impl Default for Bounds {
    fn default() -> Self {
        Self { transactions: MEMPOOL_TRANSACTIONS, bytes: MEMPOOL_BYTES }
    }
}

/// How much a proposer puts into a block, so that it does not take long. No rule of blocks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BlockBudget {
    /// Only the first call may exceed it.
    pub fuel: u64,
    /// Public edits. Only the first transaction of each author may exceed it.
    pub edits: usize,
}

impl BlockBudget {
    pub const UNLIMITED: Self = Self { fuel: u64::MAX, edits: usize::MAX };
}

/// The waiting transactions of one author.
#[derive(Clone, Default)]
struct Own {
    by_arrival: BTreeMap<u64, SharedTransaction>,
    bytes: usize,
    /// When a block last had a transaction of this author, on the clock of [`Mempool::arrivals`].
    served: u64,
}

impl Own {
    fn used(&self) -> Usage {
        Usage { transactions: self.by_arrival.len(), bytes: self.bytes }
    }

    /// The transactions that a block created at `created` may contain, oldest first, and since when
    /// the author waits for each.
    fn line(&self, created: Timestamp) -> impl Iterator<Item = (u64, &SharedTransaction)> {
        let valid = self
            .by_arrival
            .iter()
            .filter(move |(_, one)| is_due(one, created) && !one.needs_decision());
        valid.map(|(arrival, one)| (self.served.max(*arrival), one))
    }
}

fn is_due(transaction: &Transaction, created: Timestamp) -> bool {
    transaction.check_time(created).is_ok() && created <= transaction.deadline()
}

/// The room that some transactions take.
#[derive(Clone, Copy, Default)]
struct Usage {
    transactions: usize,
    bytes: usize,
}

#[derive(Clone)]
struct Entry {
    transaction: SharedTransaction,
    arrival: u64,
}

/// All waiting transactions.
#[derive(Clone, Default)]
pub struct Mempool {
    bounds: Bounds,
    /// By id, and by leaf hash. These are hash maps, because each transaction is looked up often.
    /// Nothing iterates over them, as their order differs from run to run.
    entries: HashMap<Hash, Entry>,
    by_leaf: HashMap<Hash, SharedTransaction>,
    /// The ids, by the time of expiry and the order of arrival.
    by_expiry: BTreeMap<(Timestamp, u64), Hash>,
    by_author: BTreeMap<Identity, Own>,
    by_organisation: BTreeMap<Name, Usage>,
    /// Those that need a decision, in the order of arrival.
    undecided: BTreeMap<u64, SharedTransaction>,
    /// The latest decision of each node of a keeper.
    decisions: BTreeMap<Identity, SharedTransaction>,
    /// What the next decision of each keeper follows.
    bases: BTreeMap<Name, Basis>,
    bytes: usize,
    /// Counts arrivals and commits, to tell who has waited longest.
    arrivals: u64,
}

impl Mempool {
    pub fn new(bounds: Bounds) -> Self {
        Self { bounds, ..Self::default() }
    }

    pub fn len(&self) -> usize {
        self.entries.len()
    }

    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// The total size of the waiting transactions, in bytes.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    pub fn get(&self, id: &Hash) -> Option<&SharedTransaction> {
        self.entries.get(id).map(|entry| &entry.transaction)
    }

    /// The transactions that wait for a keeper, the oldest first.
    pub fn undecided(&self) -> impl Iterator<Item = &SharedTransaction> {
        self.undecided.values()
    }

    /// Whether a block created now would take a transaction, or end the wait of an expired one.
    pub fn has_work(&self, now: Timestamp, registry: &Registry) -> bool {
        self.len() > self.undecided.len() + self.decisions.len()
            || self.by_expiry.first_key_value().is_some_and(|((deadline, _), _)| *deadline < now)
            || self
                .decisions
                .values()
                .any(|decision| self.decided_by(decision, now, registry).is_some())
    }

    /// The keepers that have a decision here.
    pub fn deciding(&self) -> BTreeSet<Name> {
        self.decisions.keys().map(|node| node.organisation.clone()).collect()
    }

    /// Notes what a keeper's next decision follows.
    pub fn set_basis(&mut self, keeper: Name, basis: Basis) {
        self.bases.insert(keeper, basis);
    }

    /// The same up to version 4 of the rules.
    pub fn set_follows(&mut self, keeper: Name, last: Hash) {
        self.set_basis(keeper, KeeperEntry { last, ..KeeperEntry::default() }.into());
    }

    /// Removes the decisions that follow something else, or have expired. Their keepers decide
    /// again.
    pub fn drop_stale_decisions(&mut self, now: Timestamp) {
        let stale =
            self.decisions.values().filter(|one| !self.is_current(one) || one.deadline() < now);
        stale.map(|one| one.id).collect::<Vec<_>>().iter().for_each(|id| drop(self.remove(id)));
    }

    fn is_current(&self, transaction: &Transaction) -> bool {
        let basis = self.bases.get(&transaction.author.organisation).cloned().unwrap_or_default();
        transaction
            .decision()
            .is_some_and(|decision| basis.check(decision, transaction.expires).is_ok())
    }

    /// The transactions of a decision, if a block created at this time may have it and all of them.
    fn decided_by(
        &self,
        by: &Transaction,
        created: Timestamp,
        registry: &Registry,
    ) -> Option<Vec<&SharedTransaction>> {
        let ids = by
            .decision()
            .filter(|_| self.is_current(by) && is_due(by, created))?
            .transactions
            .iter();
        let all: Vec<_> =
            ids.map(|id| self.get(id).filter(|one| is_due(one, created))).collect::<Option<_>>()?;
        let load = all.iter().fold(BlockUsage::of(by, registry), |load, one| {
            load.plus(BlockUsage::of(one, registry))
        });
        let is_valid =
            by.check_decided(&all.iter().map(|one| &****one).collect::<Vec<_>>(), registry).is_ok();
        (is_valid && load.fits()).then_some(all)
    }

    pub fn by_leaf(&self, leaf: &Hash) -> Option<&SharedTransaction> {
        self.by_leaf.get(leaf)
    }

    /// Checks whether there is room for a transaction of `size` bytes by `author`. [`Self::insert`]
    /// calls this, too.
    pub fn admits(&self, id: &Hash, author: &Identity, size: usize) -> Result<(), Refusal> {
        if self.entries.contains_key(id) {
            return Err(Refusal::AlreadyPending);
        }
        if self.entries.len() >= self.bounds.transactions {
            return Err(Refusal::MempoolFull("too many transactions"));
        }
        if self.bytes.saturating_add(size) > self.bounds.bytes {
            return Err(Refusal::MempoolFull("too many bytes"));
        }
        let own = self.by_author.get(author).map(Own::used).unwrap_or_default();
        let organisation =
            self.by_organisation.get(&author.organisation).copied().unwrap_or_default();
        let transactions = [self.entries.len(), organisation.transactions, own.transactions];
        let bytes = [self.bytes, organisation.bytes, own.bytes];
        check_share(
            self.bounds.transactions,
            transactions,
            1,
            author,
            "too many transactions of this organisation",
        )?;
        check_share(self.bounds.bytes, bytes, size, author, "too many bytes of this organisation")
    }

    /// Adds a transaction, or returns why it is refused.
    pub fn insert(
        &mut self,
        transaction: SharedTransaction,
        now: Timestamp,
    ) -> Result<(), Refusal> {
        transaction.check_time(now)?;
        let size = transaction.waiting_size();
        self.admits(&transaction.id, &transaction.author, size)?;
        let id = transaction.id;
        let arrival = self.arrivals;
        if transaction.needs_decision() {
            self.undecided.insert(arrival, transaction.clone());
        } else if transaction.decision().is_some() {
            // A node decides again only if its last decision cannot be committed.
            let earlier = self
                .decisions
                .get(&transaction.author)
                .map(|earlier| (earlier.id, earlier.created));
            if earlier.is_some_and(|(_, created)| created > transaction.created) {
                return Err(Refusal::AlreadyPending);
            }
            earlier.iter().for_each(|(id, _)| drop(self.remove(id)));
            self.decisions.insert(transaction.author.clone(), transaction.clone());
        }
        self.arrivals += 1;
        self.bytes += size;
        let own = self.by_author.entry(transaction.author.clone()).or_default();
        own.bytes += size;
        own.by_arrival.insert(arrival, transaction.clone());
        let organisation =
            self.by_organisation.entry(transaction.author.organisation.clone()).or_default();
        organisation.transactions += 1;
        organisation.bytes += size;
        self.by_leaf.insert(transaction.leaf, transaction.clone());
        self.by_expiry.insert((transaction.deadline(), arrival), id);
        self.entries.insert(id, Entry { transaction, arrival });
        Ok(())
    }

    /// Removes a transaction that a block contains. Its author's next ones come after those of
    /// authors who have waited longer.
    pub fn commit(&mut self, transaction: &SharedTransaction) {
        if let Some(own) = self.by_author.get_mut(&transaction.author) {
            own.served = self.arrivals;
            self.arrivals += 1;
        }
        self.remove(&transaction.id);
    }

    /// Removes a transaction that cannot be committed any more.
    pub fn remove(&mut self, id: &Hash) -> Option<SharedTransaction> {
        let Entry { transaction, arrival } = self.entries.remove(id)?;
        let size = transaction.waiting_size();
        self.bytes -= size;
        self.by_leaf.remove(&transaction.leaf);
        self.undecided.remove(&arrival);
        if transaction.decision().is_some() {
            self.decisions.remove(&transaction.author);
        }
        self.by_expiry.remove(&(transaction.deadline(), arrival));
        if let Some(own) = self.by_author.get_mut(&transaction.author) {
            own.bytes -= size;
            own.by_arrival.remove(&arrival);
            if own.by_arrival.is_empty() {
                self.by_author.remove(&transaction.author);
            }
        }
        if let Some(organisation) = self.by_organisation.get_mut(&transaction.author.organisation) {
            organisation.transactions -= 1;
            organisation.bytes -= size;
            if organisation.transactions == 0 {
                self.by_organisation.remove(&transaction.author.organisation);
            }
        }
        Some(transaction)
    }

    /// Removes the transactions that are expired for any block created at `created` or later.
    pub fn expire(&mut self, created: Timestamp) -> Vec<SharedTransaction> {
        let expired: Vec<Hash> = self.by_expiry.range(..(created, 0)).map(|(_, id)| *id).collect();
        expired.iter().filter_map(|id| self.remove(id)).collect()
    }

    /// Finds the transactions that became invalid when the registry changed from `before` to `now`,
    /// with the reasons.
    pub fn refused_by(&self, before: &Registry, now: &Registry) -> Vec<(Hash, Refusal)> {
        let all = before.organisations != now.organisations || before.rules != now.rules;
        let waiting = self.by_author.values().flat_map(|own| own.by_arrival.values());
        let affected = waiting.filter(|transaction| all || transaction.is_affected(before, now));
        affected
            .filter_map(|transaction| Some((transaction.id, transaction.check_rules(now).err()?)))
            .collect()
    }

    /// Selects the transactions for a block created at `created`. `registry` is the one after the
    /// previous block.
    ///
    /// The next transaction is always the oldest of the author with the least weight in the block
    /// so far; among equals, of the one that has waited longest since a block had something of
    /// theirs. An author whose next transaction does not fit is passed over, and the others go on.
    /// This cannot keep a large transaction waiting for ever: its author has then waited longer
    /// than those who went on, and comes before them in the next blocks.
    pub fn pick(
        &self,
        BlockBudget { fuel, mut edits }: BlockBudget,
        created: Timestamp,
        registry: &Registry,
    ) -> Vec<SharedTransaction> {
        let mut lines: Vec<_> =
            self.by_author.values().map(|own| own.line(created).peekable()).collect();
        let heads = lines
            .iter_mut()
            .enumerate()
            .filter_map(|(at, line)| line.peek().map(|(since, _)| (0, *since, at)));
        let mut turns: BinaryHeap<_> = heads.map(Reverse).collect();
        let mut picked = Vec::new();
        let mut load = BlockUsage::default();
        let mut first = Vec::new();
        let mut keepers = BTreeSet::new();
        while first.len() + picked.len() < MAX_BLOCK_TRANSACTIONS
            && let Some(Reverse((so_far, _, at))) = turns.pop()
        {
            let Some((_, transaction)) = lines[at].next() else { continue };
            let keeper = &transaction.author.organisation;
            let room = MAX_BLOCK_TRANSACTIONS - first.len() - picked.len();
            let decided = match transaction
                .decision()
                .map(|_| self.decided_by(transaction, created, registry))
            {
                None => vec![],
                Some(Some(decided)) if decided.len() < room && !keepers.contains(keeper) => decided,
                Some(_) => {
                    turns.extend(lines[at].peek().map(|(since, _)| Reverse((so_far, *since, at))));
                    continue;
                }
            };
            let usage = |one: &SharedTransaction| BlockUsage::of(one, registry);
            let own = decided.iter().fold(usage(transaction), |own, one| own.plus(usage(one)));
            let is_over_budget = own.fuel > 0 && load.fuel > 0 && load.plus(own).fuel > fuel;
            if is_over_budget
                || (so_far > 0 && transaction.edit_count() > edits)
                || !load.plus(own).fits()
            {
                continue;
            }
            load = load.plus(own);
            edits = edits.saturating_sub(transaction.edit_count());
            if decided.is_empty() {
                picked.push(transaction.clone());
            } else {
                keepers.insert(keeper);
                first.extend([transaction].into_iter().chain(decided).cloned());
            }
            if let Some((since, _)) = lines[at].peek() {
                turns.push(Reverse((so_far + own.weight(), *since, at)));
            }
        }
        let mut withdrawals = BlockWithdrawals::default();
        picked.retain(|transaction| withdrawals.admit(transaction, registry).is_ok());
        first.extend(picked);
        first
    }
}

/// Checks whether a user may take `more` of the `whole` room, of which all users, those of its
/// organisation, and the user itself have taken so much.
fn check_share(
    whole: usize,
    [all, organisation, own]: [usize; 3],
    more: usize,
    author: &Identity,
    full: &'static str,
) -> Result<(), Refusal> {
    let wanted = own.saturating_add(more);
    if wanted > whole.div_ceil(MEMPOOL_USER_SHARE) {
        return Err(Refusal::UserShareFull(author.clone()));
    }
    let of_organisation = most_beside(whole, all - organisation);
    if wanted > most_beside(of_organisation, organisation - own) {
        return Err(Refusal::MempoolFull(full));
    }
    Ok(())
}

/// The most that one may take of the room that others leave: three quarters, rounded up.
pub fn most_beside(whole: usize, others: usize) -> usize {
    let free = whole.saturating_sub(others);
    free - free / 4
}

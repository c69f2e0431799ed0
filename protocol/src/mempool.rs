//! The mempool: which transactions may wait for a block, in which order they leave, and how many
//! there may be. The Mempool actor and the sandbox each keep one, and pass in the time.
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

mod selection;

use std::collections::{BTreeMap, BTreeSet, HashMap};

use crate::{
    block::SharedTransaction,
    decision::Basis,
    limits::{MEMPOOL_BYTES, MEMPOOL_TRANSACTIONS, MEMPOOL_USER_SHARE},
    load::BlockUsage,
    registry::Registry,
    transaction::{Refusal, Transaction},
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

/// How much a proposer puts into a block, so that it does not take long. This is not a rule of
/// blocks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BlockBudget {
    /// The fuel for calls of contracts. Only the first call may exceed it.
    pub fuel: u64,
    /// The number of public edits. Only the first transaction of each author may exceed it.
    pub edits: usize,
}

impl BlockBudget {
    pub const UNLIMITED: Self = Self { fuel: u64::MAX, edits: usize::MAX };
}

/// The waiting transactions of one author.
#[derive(Clone, Default)]
struct AuthorQueue {
    by_arrival: BTreeMap<u64, SharedTransaction>,
    bytes: usize,
    /// When a block last had a transaction of this author, by [`Mempool::clock`].
    last_commit: u64,
}

impl AuthorQueue {
    fn usage(&self) -> Usage {
        Usage { transactions: self.by_arrival.len(), bytes: self.bytes }
    }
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
    /// When the transaction arrived, by [`Mempool::clock`].
    arrival: u64,
}

/// All waiting transactions.
#[derive(Clone, Default)]
pub struct Mempool {
    bounds: Bounds,
    bytes: usize,
    /// A logical clock that counts arrivals and commits, to tell who has waited longest.
    clock: u64,

    // These two are hash maps, because each transaction is looked up often. Nothing iterates over
    // them, as their order differs from run to run.
    by_id: HashMap<Hash, Entry>,
    by_leaf: HashMap<Hash, SharedTransaction>,

    /// The ids, by the time of expiry and the order of arrival.
    by_expiry: BTreeMap<(Timestamp, u64), Hash>,
    by_author: BTreeMap<Identity, AuthorQueue>,
    by_organisation: BTreeMap<Name, Usage>,

    /// The transactions that need a keeper's decision, in the order of arrival.
    undecided: BTreeMap<u64, SharedTransaction>,
    /// The latest decision of each node of a keeper.
    decisions: BTreeMap<Identity, SharedTransaction>,
    /// What the next decision of each keeper must follow.
    bases: BTreeMap<Name, Basis>,
}

impl Mempool {
    pub fn new(bounds: Bounds) -> Self {
        Self { bounds, ..Self::default() }
    }

    pub fn len(&self) -> usize {
        self.by_id.len()
    }

    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    /// Returns the total size of the waiting transactions, in bytes.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    pub fn get(&self, id: &Hash) -> Option<&SharedTransaction> {
        self.by_id.get(id).map(|entry| &entry.transaction)
    }

    /// Finds a transaction by the hash under which a proposed block lists it.
    pub fn by_leaf(&self, leaf: &Hash) -> Option<&SharedTransaction> {
        self.by_leaf.get(leaf)
    }

    /// Checks whether there is room for a transaction of `size` bytes by `author`. [`Self::insert`]
    /// calls this, too.
    pub fn admits(&self, id: &Hash, author: &Identity, size: usize) -> Result<(), Refusal> {
        if self.by_id.contains_key(id) {
            return Err(Refusal::AlreadyPending);
        }
        if self.len() >= self.bounds.transactions {
            return Err(Refusal::MempoolFull("too many transactions"));
        }
        if self.bytes.saturating_add(size) > self.bounds.bytes {
            return Err(Refusal::MempoolFull("too many bytes"));
        }

        let user = self.by_author.get(author).map(AuthorQueue::usage).unwrap_or_default();
        let organisation =
            self.by_organisation.get(&author.organisation).copied().unwrap_or_default();

        let transactions = Occupancy {
            capacity: self.bounds.transactions,
            total: self.len(),
            organisation: organisation.transactions,
            user: user.transactions,
        };
        transactions.check_share(1, author, "too many transactions of this organisation")?;

        let bytes = Occupancy {
            capacity: self.bounds.bytes,
            total: self.bytes,
            organisation: organisation.bytes,
            user: user.bytes,
        };
        bytes.check_share(size, author, "too many bytes of this organisation")
    }

    /// Adds a transaction, or returns why it is refused.
    pub fn insert(
        &mut self,
        transaction: SharedTransaction,
        now: Timestamp,
    ) -> Result<(), Refusal> {
        transaction.check_time(now)?;
        let id = transaction.id;
        let author = &transaction.author;
        let size = transaction.waiting_size();
        self.admits(&id, author, size)?;

        let arrival = self.clock;
        if transaction.needs_decision() {
            self.undecided.insert(arrival, transaction.clone());
        } else if transaction.decision().is_some() {
            self.replace_decision(&transaction)?;
        }
        self.clock += 1;

        let queue = self.by_author.entry(author.clone()).or_default();
        queue.bytes += size;
        queue.by_arrival.insert(arrival, transaction.clone());

        let organisation = self.by_organisation.entry(author.organisation.clone()).or_default();
        organisation.transactions += 1;
        organisation.bytes += size;

        self.bytes += size;
        self.by_leaf.insert(transaction.leaf, transaction.clone());
        self.by_expiry.insert((transaction.deadline(), arrival), id);
        self.by_id.insert(id, Entry { transaction, arrival });
        Ok(())
    }

    /// Returns whether a block created now would take a transaction, or end the wait of an expired
    /// one.
    pub fn has_work(&self, now: Timestamp, registry: &Registry) -> bool {
        let has_ordinary_transactions = self.len() > self.undecided.len() + self.decisions.len();
        if has_ordinary_transactions {
            return true;
        }

        if let Some((first_deadline, _)) = self.by_expiry.keys().next()
            && *first_deadline < now
        {
            return true;
        }

        self.decisions.values().any(|decision| self.decided_by(decision, now, registry).is_some())
    }

    /// Selects the transactions for a block created at `created`. `registry` is the one after the
    /// previous block.
    ///
    /// The next transaction is always the oldest of the author with the least weight in the block
    /// so far; among equals, of the one that has waited longest since a block had something of
    /// theirs. An author whose next transaction does not fit is skipped, and the others continue.
    /// This cannot keep a large transaction waiting for ever: its author has then waited longer
    /// than those who continued, and comes before them in the next blocks.
    pub fn pick(
        &self,
        budget: BlockBudget,
        created: Timestamp,
        registry: &Registry,
    ) -> Vec<SharedTransaction> {
        selection::select(self, budget, created, registry)
    }

    /// Removes a transaction that a block contains. Its author's next ones come after those of
    /// authors who have waited longer.
    pub fn commit(&mut self, transaction: &SharedTransaction) {
        if let Some(queue) = self.by_author.get_mut(&transaction.author) {
            queue.last_commit = self.clock;
            self.clock += 1;
        }
        self.remove(&transaction.id);
    }

    /// Removes a transaction that cannot be committed any more.
    pub fn remove(&mut self, id: &Hash) -> Option<SharedTransaction> {
        let Entry { transaction, arrival } = self.by_id.remove(id)?;
        let author = &transaction.author;
        let size = transaction.waiting_size();

        self.bytes -= size;
        self.by_leaf.remove(&transaction.leaf);
        self.by_expiry.remove(&(transaction.deadline(), arrival));
        self.undecided.remove(&arrival);
        if transaction.decision().is_some() {
            self.decisions.remove(author);
        }

        if let Some(queue) = self.by_author.get_mut(author) {
            queue.bytes -= size;
            queue.by_arrival.remove(&arrival);
            if queue.by_arrival.is_empty() {
                self.by_author.remove(author);
            }
        }

        if let Some(organisation) = self.by_organisation.get_mut(&author.organisation) {
            organisation.transactions -= 1;
            organisation.bytes -= size;
            if organisation.transactions == 0 {
                self.by_organisation.remove(&author.organisation);
            }
        }

        Some(transaction)
    }

    /// Removes the transactions that are expired for any block created at `created` or later.
    pub fn expire(&mut self, created: Timestamp) -> Vec<SharedTransaction> {
        let expired: Vec<Hash> = self.by_expiry.range(..(created, 0)).map(|(_, id)| *id).collect();
        expired.iter().filter_map(|id| self.remove(id)).collect()
    }

    /// Finds the transactions that became invalid when the registry changed from `before` to
    /// `after`, with the reasons.
    pub fn refused_by(&self, before: &Registry, after: &Registry) -> Vec<(Hash, Refusal)> {
        let affects_all =
            before.organisations != after.organisations || before.rules != after.rules;

        let mut refusals = Vec::new();
        for transaction in self.by_author.values().flat_map(|queue| queue.by_arrival.values()) {
            let is_affected = affects_all || transaction.is_affected(before, after);
            if is_affected && let Err(refusal) = transaction.check_rules(after) {
                refusals.push((transaction.id, refusal));
            }
        }
        refusals
    }
}

/// Keepers' decisions, and the transactions that wait for them.
impl Mempool {
    /// Returns the transactions that wait for a keeper, the oldest first.
    pub fn undecided(&self) -> impl Iterator<Item = &SharedTransaction> {
        self.undecided.values()
    }

    /// Returns the keepers that have a decision in the pool.
    pub fn deciding(&self) -> BTreeSet<Name> {
        self.decisions.keys().map(|node| node.organisation.clone()).collect()
    }

    /// Sets what a keeper's next decision must follow.
    pub fn set_basis(&mut self, keeper: Name, basis: Basis) {
        self.bases.insert(keeper, basis);
    }

    /// Removes the decisions that have an outdated basis, or have expired. Their keepers decide
    /// again.
    pub fn drop_stale_decisions(&mut self, now: Timestamp) {
        let stale: Vec<Hash> = self
            .decisions
            .values()
            .filter(|decision| !self.has_current_basis(decision) || decision.deadline() < now)
            .map(|decision| decision.id)
            .collect();

        for id in &stale {
            self.remove(id);
        }
    }

    /// Keeps only the latest decision of a node, because a node decides again only if its previous
    /// decision cannot be committed.
    fn replace_decision(&mut self, decision: &SharedTransaction) -> Result<(), Refusal> {
        if let Some(previous) = self.decisions.get(&decision.author) {
            if previous.created > decision.created {
                return Err(Refusal::AlreadyPending);
            }
            let previous_id = previous.id;
            self.remove(&previous_id);
        }

        self.decisions.insert(decision.author.clone(), decision.clone());
        Ok(())
    }

    fn has_current_basis(&self, transaction: &Transaction) -> bool {
        let Some(decision) = transaction.decision() else { return false };
        let basis = self.bases.get(&transaction.author.organisation).cloned().unwrap_or_default();
        basis.check(decision, transaction.expires).is_ok()
    }

    /// Returns the transactions that a decision names, if a block created at `created` may contain
    /// the decision and all of them.
    fn decided_by(
        &self,
        decision: &Transaction,
        created: Timestamp,
        registry: &Registry,
    ) -> Option<Vec<&SharedTransaction>> {
        let ids = &decision.decision()?.transactions;
        if !self.has_current_basis(decision) || !is_timely(decision, created) {
            return None;
        }

        let mut transactions = Vec::new();
        for id in ids {
            let transaction = self.get(id)?;
            if !is_timely(transaction, created) {
                return None;
            }
            transactions.push(transaction);
        }

        let usage = block_usage(decision, &transactions, registry);
        let plain: Vec<&Transaction> = transactions.iter().map(|&shared| &***shared).collect();
        if decision.check_decided(&plain, registry).is_err() || !usage.fits() {
            return None;
        }
        Some(transactions)
    }
}

/// Returns whether a block created at `created` is neither too early nor too late for a
/// transaction.
fn is_timely(transaction: &Transaction, created: Timestamp) -> bool {
    transaction.check_time(created).is_ok() && created <= transaction.deadline()
}

/// Returns how much of a block a transaction uses, together with the transactions that it decides.
fn block_usage(
    transaction: &Transaction,
    decided: &[&SharedTransaction],
    registry: &Registry,
) -> BlockUsage {
    let mut usage = BlockUsage::of(transaction, registry);
    for transaction in decided {
        usage = usage.plus(BlockUsage::of(transaction, registry));
    }
    usage
}

/// How much of one limit of the mempool is in use: by everybody, by an organisation, and by one of
/// its users.
struct Occupancy {
    capacity: usize,
    total: usize,
    organisation: usize,
    user: usize,
}

impl Occupancy {
    /// Checks that the user may take `amount` more. `reason` is given if the organisation's share
    /// does not allow it.
    fn check_share(
        &self,
        amount: usize,
        user: &Identity,
        reason: &'static str,
    ) -> Result<(), Refusal> {
        let demand = self.user.saturating_add(amount);
        if demand > self.capacity.div_ceil(MEMPOOL_USER_SHARE) {
            return Err(Refusal::UserShareFull(user.clone()));
        }

        let organisation_share = most_beside(self.capacity, self.total - self.organisation);
        let user_share = most_beside(organisation_share, self.organisation - self.user);
        if demand > user_share {
            return Err(Refusal::MempoolFull(reason));
        }
        Ok(())
    }
}

/// Returns how much of a capacity one party may take: three quarters of what the others leave free,
/// rounded up.
pub fn most_beside(capacity: usize, used_by_others: usize) -> usize {
    let free = capacity.saturating_sub(used_by_others);
    free - free / 4
}

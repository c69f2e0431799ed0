//! Fills a block for [`Mempool::pick`]. Authors take turns, and each turn offers one transaction.

use std::{
    cmp::Reverse,
    collections::{BTreeSet, BinaryHeap},
};

use super::{AuthorQueue, BlockBudget, Mempool, block_usage, is_timely};
use crate::{
    block::SharedTransaction,
    limits::MAX_BLOCK_TRANSACTIONS,
    load::BlockUsage,
    registry::Registry,
    transaction::BlockWithdrawals,
    types::{Name, Timestamp},
};

/// An author's next turn. The least goes first, so the order of the fields matters.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Turn {
    /// The weight that the author has in the block so far.
    weight: u64,
    waiting_since: u64,
    /// The index of the author's queue.
    author: usize,
}

/// A transaction that the block may contain.
struct Candidate<'a> {
    transaction: &'a SharedTransaction,
    /// Its arrival, or its author's last commit if that was later.
    waiting_since: u64,
}

/// What came of offering a transaction to the block.
enum Outcome {
    Added {
        weight: u64,
    },
    /// The block cannot contain this decision, but it may contain its author's next transaction.
    Skipped,
    /// The transaction exceeds a limit or the budget, so its author gets no further turn.
    DoesNotFit,
}

pub(super) fn select(
    pool: &Mempool,
    budget: BlockBudget,
    created: Timestamp,
    registry: &Registry,
) -> Vec<SharedTransaction> {
    let mut queues: Vec<_> =
        pool.by_author.values().map(|queue| candidates(queue, created).peekable()).collect();
    let mut turns = BinaryHeap::new();
    for (author, queue) in queues.iter_mut().enumerate() {
        if let Some(first) = queue.peek() {
            turns.push(Reverse(Turn { weight: 0, waiting_since: first.waiting_since, author }));
        }
    }

    let mut block = Selection::new(pool, budget, created, registry);
    while block.len() < MAX_BLOCK_TRANSACTIONS
        && let Some(Reverse(turn)) = turns.pop()
    {
        let queue = &mut queues[turn.author];
        let Some(candidate) = queue.next() else { continue };

        let weight = match block.offer(candidate.transaction, turn.weight) {
            Outcome::Added { weight } => turn.weight + weight,
            Outcome::Skipped => turn.weight,
            Outcome::DoesNotFit => continue,
        };
        if let Some(next) = queue.peek() {
            turns.push(Reverse(Turn { weight, waiting_since: next.waiting_since, ..turn }));
        }
    }

    block.finish()
}

/// Returns an author's candidates, the oldest first. A transaction that needs a keeper's decision
/// is none: it enters the block with that decision.
fn candidates(queue: &AuthorQueue, created: Timestamp) -> impl Iterator<Item = Candidate<'_>> {
    queue
        .by_arrival
        .iter()
        .filter(move |(_, transaction)| is_timely(transaction, created))
        .filter(|(_, transaction)| !transaction.needs_decision())
        .map(|(arrival, transaction)| Candidate {
            transaction,
            waiting_since: queue.last_commit.max(*arrival),
        })
}

/// The block that is being filled.
struct Selection<'a> {
    pool: &'a Mempool,
    registry: &'a Registry,
    created: Timestamp,
    max_fuel: u64,
    edits_left: usize,
    usage: BlockUsage,
    /// The beginning of the block: decisions, each followed by the transactions that it decides.
    decisions: Vec<SharedTransaction>,
    /// The keepers that made those decisions. A block takes one decision of each.
    keepers: BTreeSet<&'a Name>,
    /// The rest of the block.
    ordinary: Vec<SharedTransaction>,
}

impl<'a> Selection<'a> {
    fn new(
        pool: &'a Mempool,
        budget: BlockBudget,
        created: Timestamp,
        registry: &'a Registry,
    ) -> Self {
        Self {
            pool,
            registry,
            created,
            max_fuel: budget.fuel,
            edits_left: budget.edits,
            usage: BlockUsage::default(),
            decisions: Vec::new(),
            keepers: BTreeSet::new(),
            ordinary: Vec::new(),
        }
    }

    fn len(&self) -> usize {
        self.decisions.len() + self.ordinary.len()
    }

    /// Adds a transaction if it fits. `author_weight` is what its author has in the block already.
    fn offer(&mut self, transaction: &'a SharedTransaction, author_weight: u64) -> Outcome {
        let Some(decided) = self.decided_by(transaction) else { return Outcome::Skipped };
        let usage = block_usage(transaction, &decided, self.registry);
        let total = self.usage.plus(usage);

        // The block's first call, and each author's first transaction, may exceed the budget.
        let exceeds_fuel = usage.fuel > 0 && self.usage.fuel > 0 && total.fuel > self.max_fuel;
        let exceeds_edits = author_weight > 0 && transaction.edit_count() > self.edits_left;
        if exceeds_fuel || exceeds_edits || !total.fits() {
            return Outcome::DoesNotFit;
        }

        self.usage = total;
        self.edits_left = self.edits_left.saturating_sub(transaction.edit_count());
        if decided.is_empty() {
            self.ordinary.push(transaction.clone());
        } else {
            self.keepers.insert(&transaction.author.organisation);
            self.decisions.extend([transaction].into_iter().chain(decided).cloned());
        }
        Outcome::Added { weight: usage.weight() }
    }

    /// Returns the transactions that must follow this one in the block, which only a decision has.
    /// Returns `None` for a decision that the block cannot contain.
    fn decided_by(&self, transaction: &SharedTransaction) -> Option<Vec<&'a SharedTransaction>> {
        if transaction.decision().is_none() {
            return Some(Vec::new());
        }

        let decided = self.pool.decided_by(transaction, self.created, self.registry)?;
        if self.len() + 1 + decided.len() > MAX_BLOCK_TRANSACTIONS {
            return None;
        }
        if self.keepers.contains(&transaction.author.organisation) {
            return None;
        }
        Some(decided)
    }

    /// Returns the block's transactions, without those that an earlier withdrawal in it forbids.
    fn finish(mut self) -> Vec<SharedTransaction> {
        let mut withdrawals = BlockWithdrawals::default();
        self.ordinary.retain(|transaction| withdrawals.admit(transaction, self.registry).is_ok());

        let mut transactions = self.decisions;
        transactions.extend(self.ordinary);
        transactions
    }
}

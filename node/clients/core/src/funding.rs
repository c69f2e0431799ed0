//! Finds the rows that balances cover, and an order in which they fund each other.
//!
//! This only predicts what the ledger will decide. A *leg* is what one row does to one account.
//! Rows *net* if they are covered together, although not one by one. A *ring* is such a group
//! across several sets of holders, which only a keeper can net.

mod account;
#[cfg(test)]
mod tests;

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
};

use minidlt_core::{decimal::Decimal, types::Name};
use minidlt_rules::{
    api::rows::{COMPARED_ROWS, Objection},
    books::{BalanceId, Funds, Transfer},
    detail::ErrorDetail,
    netting::MAX_GROUP_TRANSACTIONS,
};

use self::account::{Account, Leg, add, plus};
use crate::{
    error::{Reason, RowError},
    order::groups,
};

#[derive(Default)]
pub(crate) struct Funding {
    numbers: BTreeMap<BalanceId, usize>,
    accounts: Vec<Account>,
    /// The rows that are not covered yet, with the names of their records.
    open: BTreeMap<usize, Option<String>>,
    legs: BTreeMap<usize, Vec<Leg>>,
    /// The rows that pay an account from itself, each with that account. Such a credit funds only
    /// later transactions.
    self_transfers: BTreeSet<(usize, usize)>,
    /// The rows of each set of holders. Only these can share a transaction.
    sets: BTreeMap<Vec<Name>, Vec<usize>>,
    /// The rows that a keeper nets with those of other holders.
    ring_rows: BTreeMap<usize, RingRow>,
    /// The rows to be tried alone.
    due: BTreeSet<usize>,
    covered: Coverage,
}

#[derive(Default)]
pub(crate) struct Coverage {
    pub shortfalls: Vec<RowError>,
    /// Each row with one that it must not precede.
    pub links: Vec<(usize, usize)>,
    /// The rows that must be judged together, each with its wave. Only earlier waves fund it, so
    /// all transactions of one wave can be sent at once.
    pub groups: Vec<(Vec<usize>, usize)>,
}

struct RingRow {
    /// The first row with the same holders.
    set: usize,
    /// Its moves in the book in which it has the most.
    moves: usize,
}

/// What is left of an account while rows are netted.
struct Budget {
    /// What the account has moved before these rows.
    earlier: Decimal,
    moved: Decimal,
    /// The least opening amount of its debits so far. Cover is judged at the end, so that binds the
    /// later ones, too.
    opening: Option<Decimal>,
}

impl Budget {
    fn opening_with(&self, leg: &Leg) -> Decimal {
        // An account beyond its limit may pass on what it gets from the same rows.
        let own = if leg.has_limit { leg.opening.max(-self.earlier) } else { leg.opening };
        self.opening.map_or(own, |opening| opening.min(own))
    }

    fn covers(&self, leg: &Leg) -> bool {
        plus(self.opening_with(leg), self.moved) >= -leg.change.min(Decimal::ZERO)
    }

    fn spend(&mut self, leg: &Leg) {
        self.opening = Some(self.opening_with(leg));
        add(&mut self.moved, leg.change.min(Decimal::ZERO));
    }
}

impl Funding {
    /// `funds` lack the accounts of a private book that the node does not have. Those are left to
    /// the keeper.
    pub fn add(&mut self, row: usize, name: &Option<String>, funds: &[Funds], holders: &[Name]) {
        if funds.is_empty() {
            return;
        }

        self.sets.entry(holders.to_vec()).or_default().push(row);
        self.open.insert(row, name.clone());

        let legs = self.legs.entry(row).or_default();
        for funds in funds {
            let at = *self.numbers.entry(funds.id()).or_insert(self.accounts.len());
            if at == self.accounts.len() {
                self.accounts.push(Account::default());
            }
            if legs.last().is_some_and(|previous| previous.account == at) {
                self.self_transfers.insert((row, at));
            }
            legs.push(self.accounts[at].add_leg(at, funds));
        }
    }

    /// Lets an added row net with those of other holders, unless its moves [prevent
    /// that](BalanceId::prevents_netting).
    pub fn allow_in_rings(&mut self, row: usize, transfers: &[Transfer], holders: &[Name]) {
        let mut moves = BTreeMap::<_, usize>::new();
        for transfer in transfers {
            if transfer.needs_authority() || transfer.from == transfer.to {
                return;
            }
            *moves.entry(&transfer.book).or_default() += 1;
        }

        if let Some(rows) = self.sets.get(holders) {
            self.ring_rows.insert(
                row,
                RingRow { set: rows[0], moves: moves.into_values().max().unwrap_or(1) },
            );
        }
    }

    pub fn forbid_rings(&mut self) {
        self.ring_rows.clear();
    }

    /// Covers as many rows as it can, earlier rows first, and explains why the others lack cover.
    pub fn cover(mut self) -> Coverage {
        let mut sets: Vec<_> = mem::take(&mut self.sets).into_values().collect();
        for rows in &mut sets {
            rows.sort_unstable();
        }
        self.due = self.open.keys().copied().collect();

        loop {
            self.take_single_rows();

            for rows in &mut sets {
                rows.retain(|row| self.open.contains_key(row));
            }
            sets.retain(|rows| !rows.is_empty());
            self.ring_rows.retain(|row, _| self.open.contains_key(row));

            // Cycles come first: a row outside of one could claim the amount that it passes around.
            let has_netted =
                self.take_cycles(&sets) || self.take_rings() || self.take_any_netted(&sets);
            if !has_netted {
                break;
            }
        }

        let shortfalls = self.open.keys().filter_map(|&row| self.shortfall(row)).collect();
        Coverage { shortfalls, ..self.covered }
    }

    /// Returns the refusal that an open row would get from the ledger.
    fn shortfall(&self, row: usize) -> Option<RowError> {
        let leg = self.lack(row)?;
        let refusal = self.accounts[leg.account].shortfall(&leg);

        let errors = refusal
            .details()
            .into_iter()
            .map(|error| ErrorDetail { index: Some(row), ..error })
            .collect();
        let objection =
            Objection { kind: refusal.kind().into(), detail: refusal.to_string(), errors };

        let name = self.open[&row].clone();
        Some(RowError { row, name, changes: vec![], reason: Reason::Refused(objection) })
    }

    fn take_single_rows(&mut self) {
        while let Some(row) = self.due.pop_first() {
            if !self.open.contains_key(&row) {
                continue;
            }
            match self.lack(row) {
                Some(leg) => self.accounts[leg.account].blocked.push(row),
                None => self.take(&[row]),
            }
        }
    }

    /// Nets the cycles within each set of holders. Returns whether that has covered a row.
    fn take_cycles(&mut self, sets: &[Vec<usize>]) -> bool {
        let before = self.open.len();
        let cycles: Vec<_> = sets.iter().flat_map(|rows| self.cycles(rows)).collect();
        for cycle in cycles.iter().flat_map(|cycle| cycle.chunks(COMPARED_ROWS)) {
            self.take(&self.netted(cycle));
        }
        self.open.len() < before
    }

    /// Nets the cycles across sets of holders. Returns whether that has covered a row.
    fn take_rings(&mut self) -> bool {
        let before = self.open.len();
        for cycle in self.cycles(&self.ring_rows.keys().copied().collect::<Vec<_>>()) {
            for rows in self.cut_for_keeper(&cycle, usize::MAX) {
                self.take(&self.netted_by_keeper(rows));
            }
        }
        self.open.len() < before
    }

    /// Takes the first group of rows that net, even without a cycle. Returns whether there was one.
    fn take_any_netted(&mut self, sets: &[Vec<usize>]) -> bool {
        let ring_rows: Vec<_> = self.ring_rows.keys().copied().collect();
        let within =
            sets.iter().flat_map(|rows| rows.chunks(COMPARED_ROWS)).map(|rows| self.netted(rows));
        let across = self
            .cut_for_keeper(&ring_rows, usize::MAX)
            .into_iter()
            .map(|rows| self.netted_by_keeper(rows));
        let Some(group) = within.chain(across).find(|group| !group.is_empty()) else {
            return false;
        };
        self.take(&group);
        true
    }

    /// Returns the first leg of a row that its account does not cover now.
    fn lack(&self, row: usize) -> Option<Leg> {
        self.legs[&row].iter().copied().find(|leg| self.accounts[leg.account].lacks(leg))
    }

    /// Applies rows that are judged together. Those that they may fund become due.
    fn take(&mut self, group: &[usize]) {
        for (&row, &next) in group.iter().zip(group.iter().cycle().skip(1)) {
            self.open.remove(&row);
            if row != next {
                self.covered.links.push((row, next));
            }
            for leg in &self.legs[&row] {
                let account = &mut self.accounts[leg.account];
                add(&mut account.moved, leg.change);
                if let Some(last) =
                    account.last_row.replace(row).filter(|last| *last != row && account.is_tight())
                {
                    self.covered.links.push((row, last));
                }
                if leg.change > Decimal::ZERO {
                    self.due.extend(account.blocked.drain(..));
                }
            }
        }

        let legs = self.net_legs(group);
        let debits = legs.iter().filter(|leg| leg.change < Decimal::ZERO);
        let wave = debits.map(|leg| self.accounts[leg.account].spend(leg)).max().unwrap_or(0);
        legs.iter().for_each(|leg| self.accounts[leg.account].schedule(leg, wave));
        self.covered.groups.push((group.to_vec(), wave));
    }

    /// One leg for each account, and those by which an account gets back what it pays itself.
    fn net_legs(&self, group: &[usize]) -> Vec<Leg> {
        let mut sums = BTreeMap::<usize, Leg>::new();
        let mut returned = Vec::new();
        for &row in group {
            for &leg in &self.legs[&row] {
                if leg.change > Decimal::ZERO && self.self_transfers.contains(&(row, leg.account)) {
                    returned.push(leg);
                } else if let Some(sum) = sums.get_mut(&leg.account) {
                    add(&mut sum.change, leg.change);
                    sum.opening = sum.opening.min(leg.opening);
                    sum.is_forced |= leg.is_forced;
                } else {
                    sums.insert(leg.account, leg);
                }
            }
        }
        sums.into_values().chain(returned).collect()
    }

    /// Returns the sets of rows that wait for each other's credits.
    fn cycles(&self, rows: &[usize]) -> Vec<Vec<usize>> {
        if rows.is_empty() {
            return vec![];
        }

        // The graph's nodes are the rows, and then the accounts. A row points to each account that
        // fails to cover it, and an account to each row that credits it.
        let mut edges = vec![Vec::new(); rows.len() + self.accounts.len()];
        for (row_node, row) in rows.iter().enumerate() {
            for leg in &self.legs[row] {
                let account_node = rows.len() + leg.account;
                if leg.change > Decimal::ZERO {
                    edges[account_node].push(row_node);
                } else if self.accounts[leg.account].lacks(leg) {
                    edges[row_node].push(account_node);
                }
            }
        }

        let mut cycles = Vec::new();
        for group in groups(&edges).into_iter().filter(|group| group.len() > 1) {
            let nodes: BTreeSet<_> = group.into_iter().collect();
            cycles.push(nodes.into_iter().filter_map(|node| rows.get(node)).copied().collect());
        }
        cycles
    }

    /// Parts whose moves fit into one decision, each with at most so many sets of holders.
    fn cut_for_keeper<'r>(&self, mut rows: &'r [usize], most_sets: usize) -> Vec<&'r [usize]> {
        let mut parts = Vec::new();
        while !rows.is_empty() {
            let mut sets = BTreeSet::new();
            let mut moves = 0;
            let fits = |row: &&usize| {
                sets.insert(self.ring_rows[*row].set);
                moves += self.ring_rows[*row].moves;
                sets.len() <= most_sets && moves <= COMPARED_ROWS
            };
            let (part, rest) = rows.split_at(rows.iter().take_while(fits).count().max(1));
            parts.push(part);
            rows = rest;
        }
        parts
    }

    /// Returns a subset of `rows` that is covered as one group of transactions.
    fn netted_by_keeper(&self, rows: &[usize]) -> Vec<usize> {
        let netted = self.netted(rows);
        let parts = self.cut_for_keeper(&netted, MAX_GROUP_TRANSACTIONS);
        parts
            .into_iter()
            .map(|part| self.netted(part))
            .find(|group| !group.is_empty())
            .unwrap_or_default()
    }

    /// Returns a subset of `rows` that is covered if its rows are judged together. Finding such a
    /// set is as hard as subset sum, so only two orders are tried: an early row may claim the
    /// credit that later ones need to net.
    fn netted(&self, rows: &[usize]) -> Vec<usize> {
        let group = self.netted_in_order(rows.to_vec());
        if group.is_empty() {
            self.netted_in_order(rows.iter().rev().copied().collect())
        } else {
            group
        }
    }

    /// Drops uncovered rows, and with them their credits, until all remaining rows are covered.
    fn netted_in_order(&self, mut rows: Vec<usize>) -> Vec<usize> {
        let mut count = 0;
        while mem::replace(&mut count, rows.len()) != rows.len() {
            let mut budgets = self.budgets(&rows);
            rows.retain(|row| {
                let debits = || self.legs[row].iter().filter(|leg| leg.needs_cover());
                if !debits().all(|leg| budgets[&leg.account].covers(leg)) {
                    return false;
                }

                for leg in debits() {
                    budgets.entry(leg.account).and_modify(|budget| budget.spend(leg));
                }
                true
            });
        }
        rows
    }

    /// What each account has after the credits of these rows.
    fn budgets(&self, rows: &[usize]) -> BTreeMap<usize, Budget> {
        let mut budgets = BTreeMap::new();
        for &row in rows {
            for leg in &self.legs[&row] {
                let moved = self.accounts[leg.account].moved;
                let budget = budgets.entry(leg.account).or_insert(Budget {
                    earlier: moved,
                    moved,
                    opening: None,
                });
                if !self.self_transfers.contains(&(row, leg.account)) {
                    add(&mut budget.moved, leg.change.max(Decimal::ZERO));
                }
            }
        }
        budgets
    }
}

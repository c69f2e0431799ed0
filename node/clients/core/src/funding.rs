//! Finds the rows that balances cover, and an order in which they fund each other.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem, slice,
};

use minidlt_core::{decimal::Decimal, types::Name};
use minidlt_rules::{
    books::{BalanceId, Funds},
    detail::ErrorDetail,
    rows::{COMPARED_ROWS, Objection},
};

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
    /// What each row adds to accounts.
    changes: BTreeMap<usize, Vec<(usize, Decimal)>>,
    /// The rows that pay an account from itself, each with that account. Such a credit funds only later transactions.
    self_transfers: BTreeSet<(usize, usize)>,
    /// The rows of each set of holders. Only these can share a transaction.
    sets: BTreeMap<Vec<Name>, Vec<usize>>,
    covered: Coverage,
}

#[derive(Default)]
pub(crate) struct Coverage {
    pub shortfalls: Vec<RowError>,
    /// Each row with one that it must not precede.
    pub links: Vec<(usize, usize)>,
    /// The rows that must share a transaction, each with its wave. Only earlier waves fund it, so all transactions of
    /// one wave can be sent at once.
    pub groups: Vec<(Vec<usize>, usize)>,
}

struct Account {
    id: BalanceId,
    available: Decimal,
    /// What is left if all its debits come first. The order of its rows matters only if this is negative.
    lowest: Decimal,
    last_row: Option<usize>,
    /// The rows that wait for a credit.
    blocked: Vec<usize>,
    /// What is left to spend in `wave`, which is the earliest for its next debit.
    usable: Decimal,
    wave: usize,
    /// The rest of what is available, by the first wave that can spend it.
    later: BTreeMap<usize, Decimal>,
}

impl Account {
    /// Returns the first wave in which the debit is covered.
    fn spend(&mut self, change: Decimal) -> usize {
        add(&mut self.usable, change);
        while self.usable < Decimal::ZERO
            && let Some((wave, credit)) = self.later.pop_first()
        {
            add(&mut self.usable, credit);
            self.wave = self.wave.max(wave);
        }
        self.wave
    }
}

/// A sum that overflows is left for the ledger to refuse.
fn add(sum: &mut Decimal, amount: Decimal) {
    *sum = sum.checked_add(amount).unwrap_or(*sum);
}

impl Funding {
    /// `funds` lack the accounts of a private book that the node does not have. Those are left to the keeper.
    pub fn add(&mut self, row: usize, name: &Option<String>, funds: &[Funds], holders: &[Name]) {
        if !funds.is_empty() {
            self.sets.entry(holders.to_vec()).or_default().push(row);
        }
        for funds @ &Funds { available, change, .. } in funds {
            let at = *self.numbers.entry(funds.id()).or_insert(self.accounts.len());
            if at == self.accounts.len() {
                self.accounts.push(Account {
                    id: funds.id(),
                    available,
                    lowest: available,
                    last_row: None,
                    blocked: vec![],
                    usable: available,
                    wave: 0,
                    later: BTreeMap::new(),
                });
            }
            add(&mut self.accounts[at].lowest, change.min(Decimal::ZERO));
            let changes = self.changes.entry(row).or_default();
            if changes.last().is_some_and(|(previous, _)| *previous == at) {
                self.self_transfers.insert((row, at));
            }
            changes.push((at, change));
            self.open.insert(row, name.clone());
        }
    }

    /// Earlier rows have priority.
    pub fn cover(mut self) -> Coverage {
        let mut sets = Vec::from_iter(mem::take(&mut self.sets).into_values());
        sets.iter_mut().for_each(|rows| rows.sort_unstable());
        let mut due = BTreeSet::from_iter(self.open.keys().copied());
        loop {
            while let Some(row) = due.pop_first() {
                match self.lack(row) {
                    _ if !self.open.contains_key(&row) => {}
                    Some((at, _)) => self.accounts[at].blocked.push(row),
                    None => due.extend(self.take(slice::from_ref(&row))),
                }
            }
            sets.iter_mut().for_each(|rows| rows.retain(|row| self.open.contains_key(row)));
            sets.retain(|rows| !rows.is_empty());
            let (cycles, mut is_done) = (Vec::from_iter(sets.iter().flat_map(|rows| self.cycles(rows))), true);
            // Cycles come first: a row outside of one could claim the amount that it passes around.
            for cycle in cycles.iter().flat_map(|cycle| cycle.chunks(COMPARED_ROWS)) {
                let group = self.netted(cycle);
                is_done &= group.is_empty();
                due.extend(self.take(&group));
            }
            if is_done {
                let mut netted = sets.iter().flat_map(|rows| rows.chunks(COMPARED_ROWS)).map(|rows| self.netted(rows));
                let Some(group) = netted.find(|group| !group.is_empty()) else { break };
                due.extend(self.take(&group));
            }
        }
        let shortfall = |(&row, name): (&usize, &Option<String>)| {
            let (at, change) = self.lack(row)?;
            let refusal = self.accounts[at].id.shortfall(self.accounts[at].available, -change);
            let errors = vec![ErrorDetail { index: Some(row), ..refusal.detail() }];
            let refusal = Objection { kind: refusal.kind().into(), detail: refusal.to_string(), errors };
            Some(RowError { row, name: name.clone(), changes: vec![], reason: Reason::Refused(refusal) })
        };
        Coverage { shortfalls: self.open.iter().filter_map(shortfall).collect(), ..self.covered }
    }

    fn lack(&self, row: usize) -> Option<(usize, Decimal)> {
        self.changes[&row].iter().copied().find(|&(at, change)| self.accounts[at].available < -change)
    }

    /// Applies the rows of one transaction, and returns those that they may fund.
    fn take(&mut self, group: &[usize]) -> Vec<usize> {
        let (mut funded, mut sums) = (Vec::new(), BTreeMap::new());
        let mut returned = Vec::new();
        for (&row, &next) in group.iter().zip(group.iter().cycle().skip(1)) {
            self.open.remove(&row);
            if row != next {
                self.covered.links.push((row, next));
            }
            for &(at, change) in &self.changes[&row] {
                let account = &mut self.accounts[at];
                add(&mut account.available, change);
                if change > Decimal::ZERO && self.self_transfers.contains(&(row, at)) {
                    returned.push((at, change));
                } else {
                    add(sums.entry(at).or_default(), change);
                }
                if let Some(last) =
                    account.last_row.replace(row).filter(|last| *last != row && account.lowest < Decimal::ZERO)
                {
                    self.covered.links.push((row, last));
                }
                if change > Decimal::ZERO {
                    funded.append(&mut account.blocked);
                }
            }
        }
        let (debits, credits): (Vec<_>, _) = sums.into_iter().partition(|(_, sum)| *sum < Decimal::ZERO);
        let wave = debits.into_iter().map(|(at, sum)| self.accounts[at].spend(sum)).max().unwrap_or(0);
        for (at, sum) in credits.into_iter().chain(returned) {
            add(self.accounts[at].later.entry(wave + 1).or_default(), sum);
        }
        self.covered.groups.push((group.to_vec(), wave));
        funded
    }

    /// The sets of rows that wait for each other's credits. In the graph, the accounts follow the rows.
    fn cycles(&self, rows: &[usize]) -> Vec<Vec<usize>> {
        let mut named = vec![Vec::new(); rows.len() + self.accounts.len()];
        for (place, row) in rows.iter().enumerate() {
            for &(at, change) in &self.changes[row] {
                if change > Decimal::ZERO {
                    named[rows.len() + at].push(place);
                } else if self.accounts[at].available < -change {
                    named[place].push(rows.len() + at);
                }
            }
        }
        let sorted = |group: Vec<usize>| BTreeSet::from_iter(group).into_iter().filter_map(|at| rows.get(at)).copied();
        groups(&named).into_iter().filter(|group| group.len() > 1).map(|group| sorted(group).collect()).collect()
    }

    /// Those of these rows that are covered if they share a transaction. Finding such a set is as hard as subset sum,
    /// so only two orders are tried: an early row may claim the credit that later ones need to net.
    fn netted(&self, rows: &[usize]) -> Vec<usize> {
        let group = self.netted_in_order(rows.to_vec());
        if group.is_empty() { self.netted_in_order(rows.iter().rev().copied().collect()) } else { group }
    }

    fn netted_in_order(&self, mut rows: Vec<usize>) -> Vec<usize> {
        let mut count = 0;
        while mem::replace(&mut count, rows.len()) != rows.len() {
            let mut budgets = BTreeMap::new();
            for &row in &rows {
                for &(at, change) in &self.changes[&row] {
                    let budget = budgets.entry(at).or_insert(self.accounts[at].available);
                    if !self.self_transfers.contains(&(row, at)) {
                        add(budget, change.max(Decimal::ZERO));
                    }
                }
            }
            rows.retain(|row| {
                let is_covered = self.changes[row].iter().all(|&(at, change)| budgets[&at] >= -change);
                for &(at, change) in self.changes[row].iter().filter(|_| is_covered) {
                    add(budgets.entry(at).or_default(), change.min(Decimal::ZERO));
                }
                is_covered
            });
        }
        rows
    }
}

//! Finds the rows that balances cover, and an order in which they fund each other.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem, slice,
};

use minidlt_core::decimal::Decimal;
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
}

struct Account {
    id: BalanceId,
    available: Decimal,
    /// What is left if all its debits come first. The order of its rows matters only if this is negative.
    lowest: Decimal,
    last_row: Option<usize>,
    /// The rows that wait for a credit.
    blocked: Vec<usize>,
}

/// A sum that overflows is left for the ledger to refuse.
fn add(sum: &mut Decimal, amount: Decimal) {
    *sum = sum.checked_add(amount).unwrap_or(*sum);
}

impl Funding {
    pub fn add(&mut self, row: usize, name: &Option<String>, funds: &[Funds]) {
        for funds @ &Funds { available, change, .. } in funds {
            let at = *self.numbers.entry(funds.id()).or_insert(self.accounts.len());
            if at == self.accounts.len() {
                self.accounts.push(Account {
                    id: funds.id(),
                    available,
                    lowest: available,
                    last_row: None,
                    blocked: vec![],
                });
            }
            add(&mut self.accounts[at].lowest, change.min(Decimal::ZERO));
            self.changes.entry(row).or_default().push((at, change));
            self.open.insert(row, name.clone());
        }
    }

    /// Returns the shortfalls; earlier rows have priority. `link` gets a row and one that it must not precede.
    pub fn cover(mut self, mut link: impl FnMut(usize, usize)) -> Vec<RowError> {
        let mut due = BTreeSet::from_iter(self.open.keys().copied());
        loop {
            while let Some(row) = due.pop_first() {
                match self.lack(row) {
                    _ if !self.open.contains_key(&row) => {}
                    Some((at, _)) => self.accounts[at].blocked.push(row),
                    None => due.extend(self.take(slice::from_ref(&row), &mut link)),
                }
            }
            let (all, mut is_done) = (Vec::from_iter(self.open.keys().copied()), true);
            // Cycles come first: a row outside of one could claim the amount that it passes around.
            for cycle in self.cycles(&all).iter().flat_map(|cycle| cycle.chunks(COMPARED_ROWS)) {
                let group = self.netted(cycle);
                is_done &= group.is_empty();
                due.extend(self.take(&group, &mut link));
            }
            if is_done {
                let mut netted = all.chunks(COMPARED_ROWS).map(|rows| self.netted(rows));
                let Some(group) = netted.find(|group| !group.is_empty()) else { break };
                due.extend(self.take(&group, &mut link));
            }
        }
        let shortfall = |(&row, name): (&usize, &Option<String>)| {
            let (at, change) = self.lack(row)?;
            let refusal = self.accounts[at].id.shortfall(self.accounts[at].available, -change);
            let errors = vec![ErrorDetail { index: Some(row), ..refusal.detail() }];
            let refusal = Objection { kind: refusal.kind().into(), detail: refusal.to_string(), errors };
            Some(RowError { row, name: name.clone(), changes: vec![], reason: Reason::Refused(refusal) })
        };
        self.open.iter().filter_map(shortfall).collect()
    }

    fn lack(&self, row: usize) -> Option<(usize, Decimal)> {
        self.changes[&row].iter().copied().find(|&(at, change)| self.accounts[at].available < -change)
    }

    /// Applies the rows of one transaction, and returns those that they may fund.
    fn take(&mut self, group: &[usize], link: &mut impl FnMut(usize, usize)) -> Vec<usize> {
        let mut funded = Vec::new();
        for (&row, &next) in group.iter().zip(group.iter().cycle().skip(1)) {
            self.open.remove(&row);
            if row != next {
                link(row, next);
            }
            for &(at, change) in &self.changes[&row] {
                let account = &mut self.accounts[at];
                add(&mut account.available, change);
                if let Some(last) = account.last_row.replace(row).filter(|_| account.lowest < Decimal::ZERO) {
                    link(row, last);
                }
                if change > Decimal::ZERO {
                    funded.append(&mut account.blocked);
                }
            }
        }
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
            for &(at, change) in rows.iter().flat_map(|row| &self.changes[row]) {
                add(budgets.entry(at).or_insert(self.accounts[at].available), change.max(Decimal::ZERO));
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

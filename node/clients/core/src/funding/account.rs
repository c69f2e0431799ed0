//! One balance while rows are planned.
//!
//! A forced move cannot use credit, so rows differ in what they find available. All sums here are
//! therefore changes since the comparison, and each row adds them to its own opening amount.

use std::collections::BTreeMap;

use minidlt_core::decimal::Decimal;
use minidlt_rules::{books::Funds, keyed::EditRefusal};

/// What a row does to an account.
#[derive(Clone, Copy)]
pub(super) struct Leg {
    pub account: usize,
    pub change: Decimal,
    /// What is available to this row before any other.
    pub opening: Decimal,
    pub is_forced: bool,
    pub has_limit: bool,
    view: usize,
}

#[derive(Default)]
pub(super) struct Account {
    /// How the node first showed it to each kind of row.
    views: Vec<Funds>,
    /// The sum of the debits of all rows.
    debits: Decimal,
    /// The sum of the covered rows.
    pub moved: Decimal,
    pub last_row: Option<usize>,
    /// The rows that wait for a credit.
    pub blocked: Vec<usize>,
    /// The part of `moved` that counts in `wave`, which is the earliest for its next debit.
    usable: Decimal,
    wave: usize,
    /// The rest, by the first wave that can spend it.
    later: BTreeMap<usize, Decimal>,
    /// The first wave after its forced moves. They would fail if credit were used before them.
    credit_wave: usize,
}

/// A sum that overflows is left for the ledger to refuse.
pub(super) fn plus(sum: Decimal, amount: Decimal) -> Decimal {
    sum.checked_add(amount).unwrap_or(sum)
}

pub(super) fn add(sum: &mut Decimal, amount: Decimal) {
    *sum = plus(*sum, amount);
}

impl Leg {
    /// An overdrawn account may still receive.
    pub fn needs_cover(&self) -> bool {
        self.change < Decimal::ZERO || self.is_forced
    }
}

impl Account {
    /// `account` is its own number.
    pub fn add_leg(&mut self, account: usize, funds: &Funds) -> Leg {
        let is_alike = |view: &Funds| view.forced == funds.forced && view.limit == funds.limit;
        let view = self.views.iter().position(is_alike).unwrap_or(self.views.len());
        if view == self.views.len() {
            self.views.push(funds.clone());
        }
        add(&mut self.debits, funds.change.min(Decimal::ZERO));
        Leg {
            account,
            change: funds.change,
            opening: self.views[view].available,
            is_forced: funds.forced,
            has_limit: funds.limit.is_some(),
            view,
        }
    }

    /// Whether the order of its rows matters.
    pub fn is_tight(&self) -> bool {
        self.views.iter().any(|view| view.available < -self.debits)
    }

    pub fn lacks(&self, leg: &Leg) -> bool {
        leg.needs_cover() && plus(leg.opening, self.moved) < -leg.change
    }

    pub fn shortfall(&self, leg: &Leg) -> EditRefusal {
        Funds { change: leg.change, ..self.views[leg.view].clone() }
            .shortfall(plus(leg.opening, self.moved))
    }

    /// Returns the first wave in which the debit is covered.
    pub fn spend(&mut self, debit: &Leg) -> usize {
        add(&mut self.usable, debit.change);
        while debit.opening < -self.usable
            && let Some((wave, credit)) = self.later.pop_first()
        {
            add(&mut self.usable, credit);
            self.wave = self.wave.max(wave);
        }
        let uses_credit =
            self.views.iter().any(|view| view.forced && view.available < -self.usable);
        if uses_credit {
            self.wave = self.wave.max(self.credit_wave);
        }
        self.wave
    }

    /// Notes the wave that a leg has got.
    pub fn schedule(&mut self, leg: &Leg, wave: usize) {
        if leg.change > Decimal::ZERO {
            add(self.later.entry(wave + 1).or_default(), leg.change);
        }
        if leg.is_forced {
            self.credit_wave = self.credit_wave.max(wave + 1);
        }
    }
}

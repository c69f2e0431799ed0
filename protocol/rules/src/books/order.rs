//! Decides the order in which a transaction changes balances, for the journal and for previews.
//! Credits come first, so a balance falls below zero only if it would end there.
//!
//! Up to version 4 of the rules, a move from an account to itself therefore funds itself. From
//! version 5 on, it is debited before it is credited, so it needs cover. Taking it back posts
//! nothing, because an old one may never have had cover.

use super::{table::BalanceId, transfer::Transfer};
use crate::postings::Balance;
use minidlt_core::{decimal::Decimal, types::RulesVersion};

/// What a transfer does to one balance.
#[derive(Debug, Clone)]
pub struct Side<'a> {
    pub id: BalanceId,
    pub change: Balance,
    pub counterparty: Option<&'a String>,
    pub transfer: &'a Transfer,
    /// The sides of a transaction are sorted by their turn, and otherwise keep their order.
    pub turn: Turn,
}

/// When a side is posted within its transaction. The variants are in the order of posting.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Turn {
    /// A side that does not lower what is available.
    Credit,
    /// Both sides of a move from an account to itself, unless its reservation covers it.
    SelfTransfer,
    /// A side that lowers what is available.
    Debit,
}

impl Transfer {
    /// Returns the [sides](Self::sides) of the transfer as this version of the rules posts them.
    pub fn posted_sides(&self, rules: RulesVersion) -> impl Iterator<Item = Side<'_>> {
        let is_self_transfer = rules.self_transfer_needs_cover() && self.from == self.to;
        let is_reversal = self.amount < Decimal::ZERO;
        let needs_cover = is_self_transfer && self.amount > self.released_reservation();

        self.sides().filter_map(move |(id, mut change, counterparty)| {
            if is_self_transfer && is_reversal {
                change.balance = Decimal::ZERO;
            }
            if change == Balance::default() {
                return None;
            }

            let turn = if needs_cover {
                Turn::SelfTransfer
            } else if change.balance < change.reserved {
                Turn::Debit
            } else {
                Turn::Credit
            };
            Some(Side { id, change, counterparty, transfer: self, turn })
        })
    }

    fn released_reservation(&self) -> Decimal {
        Decimal::ZERO.max(-self.reserved)
    }
}

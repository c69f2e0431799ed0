//! Defines a transfer, and what it does to the balances on its two sides.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::table::{BalanceId, OUTSTANDING};
use crate::{day::Day, postings::Balance, registry::Control};
use minidlt_core::{decimal::Decimal, types::Name};

/// An amount that goes from one account to another.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Transfer {
    pub book: Name,
    pub asset: String,
    /// Left out if the amount is issued.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<String>,
    /// Left out if the amount is consumed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<String>,
    /// Negative if it is taken back.
    pub amount: Decimal,
    /// The change of what the payer has reserved for it.
    pub reserved: Decimal,
    /// Its value date. If left out, the day on which it was committed.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::optional::present"
    )]
    #[schemars(with = "Day")]
    pub date: Option<Day>,
    /// Whether the book's authority signed instead of the payer.
    #[serde(
        default,
        skip_serializing_if = "std::ops::Not::not",
        deserialize_with = "crate::optional::true_if_signed"
    )]
    pub forced: bool,
}

impl Transfer {
    /// Creates a transfer that has no accounts yet.
    pub fn new(book: Name, asset: String, amount: Decimal) -> Self {
        Self {
            book,
            asset,
            from: None,
            to: None,
            amount,
            reserved: Decimal::ZERO,
            date: None,
            forced: false,
        }
    }

    /// Returns the control that the transfer puts on the receiver, if its asset is a memo asset.
    pub fn control(&self) -> Option<Control> {
        Control::of_asset(&self.asset).map(|(control, _)| control)
    }

    /// Returns whether the book's authority must sign the transfer.
    pub fn needs_authority(&self) -> bool {
        self.forced || self.control().is_some()
    }

    /// Returns whether the transfer creates an amount of a real asset.
    pub fn is_issue(&self) -> bool {
        self.from.is_none() && self.control().is_none()
    }

    /// Returns the paying account, if its owner must consent.
    pub fn consenting_payer(&self) -> Option<&str> {
        if self.forced {
            return None;
        }
        self.from.as_deref()
    }

    /// Returns the balances that the transfer changes, the payer's first. Each comes with its
    /// change and the other account.
    pub fn sides(&self) -> impl Iterator<Item = (BalanceId, Balance, Option<&String>)> {
        let payer = self.from.as_ref();
        let receiver = self.to.as_ref();
        let debit = Balance { balance: -self.amount, reserved: self.reserved };
        let credit = Balance { balance: self.amount, reserved: Decimal::ZERO };

        let sides = [(payer, debit, receiver), (receiver, credit, payer)];
        sides.into_iter().filter_map(move |(account, mut change, counterparty)| {
            // The amount outstanding has the opposite sign: it rises when it pays an issue.
            if account.is_none() {
                change.balance = -change.balance;
            }
            if change == Balance::default() {
                return None;
            }

            let account = account.map_or(OUTSTANDING, String::as_str);
            Some((BalanceId::new(&self.book, account, &self.asset), change, counterparty))
        })
    }

    /// Returns the accounts that the transfer names, the payer first.
    pub(super) fn accounts(&self) -> impl Iterator<Item = &str> {
        [self.from.as_deref(), self.to.as_deref()].into_iter().flatten()
    }
}

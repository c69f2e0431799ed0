//! An amount that goes from one account to another.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::table::{BalanceId, OUTSTANDING};
use crate::{day::Day, postings::Balance, registry::Control, unstable::if_unstable};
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
    #[cfg(feature = "unstable-types")]
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::optional::present"
    )]
    #[schemars(with = "Day")]
    pub date: Option<Day>,
    /// Whether the book's authority signed instead of the payer.
    #[cfg(feature = "unstable-types")]
    #[serde(
        default,
        skip_serializing_if = "std::ops::Not::not",
        deserialize_with = "crate::optional::true_if_signed"
    )]
    pub forced: bool,
}

impl Transfer {
    /// A transfer that has no accounts yet.
    pub fn new(book: Name, asset: String, amount: Decimal) -> Self {
        Self {
            book,
            asset,
            from: None,
            to: None,
            amount,
            reserved: Decimal::ZERO,
            #[cfg(feature = "unstable-types")]
            date: None,
            #[cfg(feature = "unstable-types")]
            forced: false,
        }
    }

    pub fn date(&self) -> Option<Day> {
        if_unstable!(self.date)
    }

    pub fn is_forced(&self) -> bool {
        if_unstable!(self.forced)
    }

    #[cfg_attr(not(feature = "unstable-types"), expect(unused_variables))]
    pub(super) fn set_date(&mut self, date: Option<Day>) {
        if_unstable!(self.date.clone_from(&date))
    }

    /// What it puts on the account `to`, if its asset is a memo asset.
    pub fn control(&self) -> Option<Control> {
        Control::of_asset(&self.asset).map(|(control, _)| control)
    }

    pub fn needs_authority(&self) -> bool {
        self.is_forced() || self.control().is_some()
    }

    /// Whether it creates an amount of a real asset.
    pub fn is_issue(&self) -> bool {
        self.from.is_none() && self.control().is_none()
    }

    /// The paying account, if its owner must consent.
    pub fn consenting_payer(&self) -> Option<&str> {
        self.from.as_deref().filter(|_| !self.is_forced())
    }

    /// The balances that it changes, each with the change and the other account.
    pub fn sides(&self) -> impl Iterator<Item = (BalanceId, Balance, Option<&String>)> {
        let from = self.from.as_ref();
        let to = self.to.as_ref();
        let sides =
            [(from, -self.amount, self.reserved, to), (to, self.amount, Decimal::ZERO, from)];
        sides.into_iter().filter_map(move |(account, amount, reserved, other)| {
            let (account, balance) =
                account.map_or((OUTSTANDING, -amount), |account| (account.as_str(), amount));
            let change = Balance { balance, reserved };
            (change != Balance::default())
                .then(|| (BalanceId::new(&self.book, account, &self.asset), change, other))
        })
    }

    pub(super) fn accounts(&self) -> impl Iterator<Item = &str> {
        self.from.iter().chain(&self.to).map(String::as_str)
    }
}

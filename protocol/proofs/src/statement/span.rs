//! What the proof of a balance is about.

use serde::{Deserialize, Serialize};

use crate::value_dates::{DatedPeriod, DayEnd};
use minidlt_core::types::{Name, Timestamp};
use minidlt_rules::{
    books::{BalanceId, Control, OUTSTANDING, organisation_of},
    keyed::{MAX_RECORD_KEY_BYTES, check_key},
};

/// A balance at a time, and optionally the movements that led to it. Both times are inclusive.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BalanceSpan {
    pub book: Name,
    /// Empty for the amount outstanding.
    pub account: String,
    pub asset: String,
    /// `None` for no movements.
    pub since: Option<Timestamp>,
    /// `None` for the state that the header certifies.
    pub at: Option<Timestamp>,
}

impl BalanceSpan {
    pub fn id(&self) -> BalanceId {
        BalanceId::new(&self.book, &self.account, &self.asset)
    }

    /// `Bank/` would have the key of `Bank`. The name of a record is longer than its key.
    pub(super) fn check(&self) -> Result<(), &'static str> {
        let Self { account, asset, since, at, .. } = self;
        let is_unnamed_limit = matches!(Control::of_asset(asset), Some((_, Some(""))));
        if account != OUTSTANDING
            && (check_key(account).is_err() || organisation_of(account).is_none())
        {
            Err("an account is written ORGANISATION or ORGANISATION/NAME")
        } else if is_unnamed_limit || !(1..=2 * MAX_RECORD_KEY_BYTES).contains(&asset.len()) {
            Err("the name of the asset is empty or too long")
        } else {
            (at.is_none() || since <= at).then_some(()).ok_or("the period ends before it begins")
        }
    }

    /// Its days, in a proof by value date.
    pub(super) fn period(&self, end: DayEnd) -> Result<DatedPeriod, &'static str> {
        match self.at {
            Some(_) => Err("a proof ends with a time or with a value date; give one of them"),
            None => DatedPeriod::new(self.since, end),
        }
    }

    /// Whether a header of this time can prove it. Its own block and later ones may have the same
    /// time.
    pub(super) fn is_covered(&self, header: Timestamp) -> bool {
        self.at < Some(header) && self.since <= Some(header)
    }

    /// Whether a posting of this time is part of the opening balance.
    pub(super) fn is_early(&self, time: Timestamp) -> bool {
        self.since.map_or(!self.is_late(time), |since| time < since)
    }

    pub(super) fn is_late(&self, time: Timestamp) -> bool {
        self.at.is_some_and(|at| at < time)
    }
}

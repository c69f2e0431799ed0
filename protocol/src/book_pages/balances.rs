//! The balances of a book as readers see them: with limits and freezes in place of memo assets, or
//! by value date.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::PageLimits;
use crate::{
    books::{Balance, BalanceEntry, BalanceId, BookTable, Control, Controls, OUTSTANDING},
    decimal::Decimal,
    keyed::Moment,
    registry::Book,
    state::{StateError, StateReader},
    types::Name,
    value_dates::{DayEnd, DaySum, unreserved},
};

const ROWS_AT_ONCE: usize = 100;
/// If none of so many rows after a freeze shows it, it gets a row of its own.
const ROWS_AFTER_FREEZE: usize = 4;

/// Which balances to list.
pub struct BalanceList<'a> {
    books: &'a dyn StateReader,
    table: BookTable<'a, dyn StateReader + 'a>,
    book: &'a Name,
    has_authority: bool,
    /// As for [`BookTable::list`].
    pub account: Option<&'a str>,
    pub asset: Option<&'a str>,
    pub includes_zero: bool,
    pub value_date: Option<DayEnd>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListedBalance {
    /// The asset is empty for a frozen account that has none.
    pub id: BalanceId,
    pub balance: Balance,
    pub controls: Controls,
}

#[derive(Debug)]
pub struct BalancePage {
    pub rows: Vec<ListedBalance>,
    pub next: Option<BalancePlace>,
}

/// The balance after which a page begins.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct BalancePlace {
    book: Name,
    account: String,
    asset: String,
    /// The partial sum of the next balance, if the previous page could not finish it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    sum: Option<DaySum>,
}

/// The balances that were read already. `None` for one without an entry.
type Cache = BTreeMap<BalanceId, Option<Balance>>;

impl BalancePage {
    fn continued(
        rows: Vec<ListedBalance>,
        BalanceId { book, account, asset }: BalanceId,
        sum: Option<DaySum>,
    ) -> Self {
        Self { rows, next: Some(BalancePlace { book, account, asset, sum }) }
    }
}

impl ListedBalance {
    fn plain(id: &BalanceId, balance: Balance) -> Self {
        Self { id: id.clone(), balance, controls: Controls::default() }
    }

    fn is_empty(&self) -> bool {
        self.balance == Balance::default() && self.controls == Controls::default()
    }
}

impl<'a> BalanceList<'a> {
    /// All of a book, except the empty ones.
    pub fn new(
        books: &'a dyn StateReader,
        moment: Moment,
        book: &'a Name,
        definition: &Book,
    ) -> Self {
        Self {
            books,
            table: BookTable::at(books, moment),
            book,
            has_authority: definition.authority.is_some(),
            account: None,
            asset: None,
            includes_zero: false,
            value_date: None,
        }
    }

    pub fn page(
        &self,
        begin: Option<BalancePlace>,
        limits: PageLimits,
    ) -> Result<BalancePage, StateError> {
        let mut begun = begin.as_ref().and_then(|place| place.sum);
        let mut after = match begin {
            Some(BalancePlace { book, account, asset, .. }) => BalanceId { book, account, asset },
            None => BalanceId::new(self.book, OUTSTANDING, ""),
        };
        let mut budget = limits.scanned_movements;
        let mut rows = Vec::new();
        let at_once = ROWS_AT_ONCE.min(limits.scanned_balances).max(1);
        for _ in 0..limits.scanned_balances / at_once {
            let stored = self.table.list(self.book, self.account, Some(&after), at_once)?;
            let cached = stored.iter().filter(|_| self.shows_controls());
            let mut cache = cached
                .map(|(id, entry)| (id.clone(), entry.as_ref().map(BalanceEntry::balance)))
                .collect();
            let is_last = stored.len() < at_once;
            for (id, entry) in stored {
                let row = match (entry, self.value_date) {
                    (None, _) => None,
                    (Some(entry), _) if self.shows_controls() => {
                        self.with_controls(&id, entry.balance(), &mut cache)?
                    }
                    _ if id.control().is_some() || !self.has_asset(&id.asset) => None,
                    (Some(entry), None) => Some(ListedBalance::plain(&id, entry.balance())),
                    (Some(entry), Some(end)) => {
                        let mut sum =
                            begun.take().map_or_else(|| end.begin(self.books, &id, &entry), Ok)?;
                        let Some(balance) = end.advance(self.books, &id, &mut sum, &mut budget)?
                        else {
                            return Ok(BalancePage::continued(rows, after, Some(sum)));
                        };
                        Some(ListedBalance::plain(&id, unreserved(balance)))
                    }
                };
                if let Some(row) = row.filter(|row| self.includes_zero || !row.is_empty()) {
                    if rows.len() == limits.rows {
                        return Ok(BalancePage::continued(rows, after, None));
                    }
                    rows.push(row);
                }
                after = id;
            }
            if is_last {
                return Ok(BalancePage { rows, next: None });
            }
            after = self.skip_other_assets(after);
        }
        Ok(BalancePage::continued(rows, after, begun))
    }

    fn shows_controls(&self) -> bool {
        self.has_authority && self.value_date.is_none()
    }

    fn has_asset(&self, asset: &str) -> bool {
        self.asset.is_none_or(|asked| asked == asset)
    }

    /// The row for a stored balance. A control has one only if no other row shows it.
    fn with_controls(
        &self,
        stored: &BalanceId,
        balance: Balance,
        cache: &mut Cache,
    ) -> Result<Option<ListedBalance>, StateError> {
        let of_asset = |asset: &str| BalanceId::new(self.book, &stored.account, asset);
        let mut has_entry =
            |asset: &str| self.read(&of_asset(asset), cache).map(|found| found.is_some());
        let asset = match (Control::of_asset(&stored.asset), self.asset) {
            (None, _) => Some(stored.asset.as_str()).filter(|asset| self.has_asset(asset)),
            (Some((_, Some(limited))), _) => {
                (self.has_asset(limited) && !has_entry(limited)?).then_some(limited)
            }
            // What remains is a freeze.
            _ if stored.account == OUTSTANDING || balance.balance == Decimal::ZERO => None,
            // Whoever asks for the holders of an asset does not want every frozen account.
            (_, Some(_)) if self.account.is_none() => None,
            (_, Some(asked)) => (!has_entry(asked)?
                && !has_entry(&Control::Limit.memo_asset(asked))?)
            .then_some(asked),
            (_, None) => (!self.has_rows_after(stored)?).then_some(""),
        };
        let Some(id) = asset.map(of_asset) else { return Ok(None) };
        let controls =
            Controls::read(&id, |memo| self.read(memo, cache).map(Option::unwrap_or_default))?;
        let balance = if id == *stored { balance } else { Balance::default() };
        Ok(Some(ListedBalance { id, balance, controls }))
    }

    fn has_rows_after(&self, freeze: &BalanceId) -> Result<bool, StateError> {
        let following =
            self.table.list(self.book, Some(&freeze.account), Some(freeze), ROWS_AFTER_FREEZE)?;
        Ok(following.iter().any(|(id, entry)| id.account == freeze.account && entry.is_some()))
    }

    fn read(&self, id: &BalanceId, cache: &mut Cache) -> Result<Option<Balance>, StateError> {
        if let Some(known) = cache.get(id) {
            return Ok(*known);
        }
        let found = self.table.entry(id)?.map(|entry| entry.balance());
        cache.insert(id.clone(), found);
        Ok(found)
    }

    /// An account may have millions. Skips to just before the asked one or its limit, or to the
    /// account's end.
    fn skip_other_assets(&self, last: BalanceId) -> BalanceId {
        let Some(asked) = self.asset else { return last };
        let wanted = [Control::Limit.memo_asset(asked), asked.to_owned()];
        let target = match wanted.iter().find(|asset| last.asset < **asset) {
            Some(asset) => asset.strip_suffix(|_: char| true).unwrap_or_default().to_owned(),
            None => char::MAX.to_string(),
        };
        BalanceId { asset: target.max(last.asset), ..last }
    }
}

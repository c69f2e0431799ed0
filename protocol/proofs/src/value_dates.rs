//! Balances by value date, for lists, statements and proofs alike.
//!
//! Postings are in the order of commits. For one day, they fall into three parts, and only the
//! middle one is read:
//!
//! ```text
//!   early: all movements count  │  each counts unless it is dated later  │  late: none counts
//!                     first_commit_after(day)                the block of its closing
//! ```

use std::ops::Range;

use serde::{Deserialize, Serialize};

use minidlt_core::{
    decimal::Decimal,
    types::{Height, Name, Timestamp},
};
use minidlt_rules::{
    books::{Balance, BalanceEntry, BalanceId, Closing, Movement, first_commit_after},
    day::Day,
    keyed::Moment,
    registry::Book,
    tally::PostingLog as _,
};
use minidlt_state::{StateError, StateReader};

/// The end of a value date.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DayEnd {
    pub day: Day,
    /// `None` while the day is open.
    pub closing: Option<Closing>,
}

/// A day's balance while it is computed, from the last posting backwards. A cursor can carry it to
/// the next request.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DaySum {
    /// The number of postings that may still have movements with a later date.
    unread: u64,
    balance: Decimal,
}

/// The value dates of a statement.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DatedPeriod {
    /// The day's end at which the opening balance is taken. `None` if the period begins with the
    /// first of all days.
    before: Option<DayEnd>,
    pub end: DayEnd,
}

/// Reservations have no value date.
pub fn unreserved(balance: Decimal) -> Balance {
    Balance { balance, reserved: Decimal::ZERO }
}

/// Whether a book has what a reader asks for. `id` may be that of a control.
pub fn check_question(
    book: &Book,
    id: &BalanceId,
    value_date: Option<Day>,
) -> Result<(), &'static str> {
    match (id.control(), value_date) {
        (Some(_), _) if book.authority.is_none() => {
            Err("this book has no authority, and so no limits or freezes")
        }
        (Some(_), _) if id.account.is_empty() => {
            Err("a limit or a freeze belongs to an account; name one")
        }
        (Some(_), Some(_)) => Err("limits and freezes have no value dates; ask for a time instead"),
        (None, Some(_)) if !book.dated => {
            Err("this book has no value dates; ask for a time instead")
        }
        _ => Ok(()),
    }
}

impl DayEnd {
    /// With its closing, if the ledger had that at this moment.
    pub fn read(
        ledger: &dyn StateReader,
        book: &Name,
        day: Day,
        moment: Moment,
    ) -> Result<Self, StateError> {
        let is_known = |closing: &Closing| {
            Moment { created: closing.created, height: closing.height } <= moment
        };
        Ok(Self { day, closing: Closing::of_day(ledger, book, day)?.filter(is_known) })
    }

    fn is_early(&self, committed: Timestamp) -> bool {
        committed < first_commit_after(self.day)
    }

    /// By height, because the next block may have the same time as the closing.
    pub(crate) fn is_late(&self, block: Height) -> bool {
        self.closing.is_some_and(|closing| closing.height < block)
    }

    fn counts(&self, movement: &Movement, committed: Timestamp) -> bool {
        movement.value_date(committed) <= self.day
    }

    /// The number of postings that are not late.
    fn count(
        &self,
        books: &dyn StateReader,
        id: &BalanceId,
        entry: &BalanceEntry,
    ) -> Result<u64, StateError> {
        if !self.is_late(entry.last.height) {
            return Ok(entry.count);
        }
        id.count_while(books, entry.count.saturating_sub(1), |posting| {
            !self.is_late(posting.height)
        })
    }

    /// Begins with the balance at the closing. An account that has not moved since the day before
    /// needs no read at all.
    pub fn begin(
        &self,
        books: &dyn StateReader,
        id: &BalanceId,
        entry: &BalanceEntry,
    ) -> Result<DaySum, StateError> {
        let count = self.count(books, id, entry)?;
        let last = match count {
            0 => return Ok(DaySum::default()),
            _ if count == entry.count => entry.last,
            _ => id.posting(books, count - 1)?,
        };
        let unread = if self.is_early(last.created) { 0 } else { count };
        Ok(DaySum { unread, balance: last.balance.unwrap_or_default().balance })
    }

    /// Takes out the movements with later dates. Returns the day's balance, or `None` if it has
    /// read `budget` movements before it knows that.
    pub fn advance(
        &self,
        books: &dyn StateReader,
        id: &BalanceId,
        sum: &mut DaySum,
        budget: &mut usize,
    ) -> Result<Option<Decimal>, StateError> {
        while sum.unread > 0 && *budget > 0 {
            sum.unread -= 1;
            let (posting, movements) = id.movements(books, sum.unread)?;
            *budget = budget.saturating_sub(movements.len());
            if self.is_early(posting.created) {
                sum.unread = 0;
                break;
            }
            for later in movements.iter().filter(|movement| !self.counts(movement, posting.created))
            {
                let rest = sum.balance.checked_sub(later.amount);
                sum.balance = rest.map_err(|_| StateError(format!("{id} overflows")))?;
            }
        }
        Ok((sum.unread == 0).then_some(sum.balance))
    }
}

impl DatedPeriod {
    /// `since` is the start of its first day. Without that it is empty, and opens with its closing
    /// balance.
    pub fn new(since: Option<Timestamp>, end: DayEnd) -> Result<Self, &'static str> {
        let Some(since) = since else { return Ok(Self { before: Some(end), end }) };
        let first = Day::of(since);
        if first.start() != since {
            return Err(
                "with a value date, the period begins with a whole day; leave out the time of day",
            );
        }
        if first > end.day {
            return Err("the period ends before it begins");
        }
        Ok(Self { before: first.previous().map(|day| DayEnd { day, ..end }), end })
    }

    /// Whether all movements of a block are part of the opening balance.
    pub(crate) fn is_early(&self, committed: Timestamp) -> bool {
        self.before.is_some_and(|before| before.is_early(committed))
    }

    /// Whether a movement is part of the opening balance.
    pub(crate) fn opens_with(&self, movement: &Movement, committed: Timestamp) -> bool {
        self.before.is_some_and(|before| before.counts(movement, committed))
    }

    /// Whether a movement is a line of the statement.
    pub fn lists(&self, movement: &Movement, committed: Timestamp) -> bool {
        movement.amount != Decimal::ZERO
            && self.end.counts(movement, committed)
            && !self.opens_with(movement, committed)
    }

    /// The numbers of the postings that are neither early nor late.
    pub fn postings(
        &self,
        books: &dyn StateReader,
        id: &BalanceId,
        entry: &BalanceEntry,
    ) -> Result<Range<u64>, StateError> {
        let end = self.end.count(books, id, entry)?;
        Ok(id.count_while(books, end, |posting| self.is_early(posting.created))?..end)
    }

    /// [`DayEnd::begin`] for the opening balance.
    pub fn begin_opening(
        &self,
        books: &dyn StateReader,
        id: &BalanceId,
        entry: &BalanceEntry,
    ) -> Result<DaySum, StateError> {
        self.before.map_or(Ok(DaySum::default()), |before| before.begin(books, id, entry))
    }

    /// [`DayEnd::advance`] for the opening balance.
    pub fn advance_opening(
        &self,
        books: &dyn StateReader,
        id: &BalanceId,
        sum: &mut DaySum,
        budget: &mut usize,
    ) -> Result<Option<Decimal>, StateError> {
        self.before.map_or(Ok(Some(Decimal::ZERO)), |before| before.advance(books, id, sum, budget))
    }
}

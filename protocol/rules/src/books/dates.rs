//! Value dates and closings.
//!
//! No amount is posted with a date after tomorrow, or with a closed one. So the balance of a day is
//! that at the time [`first_commit_after`] it, plus the movements from then to its [`Closing`] that
//! are not dated later.

use serde::{Deserialize, Serialize};

use super::transfer::Transfer;
use crate::{
    day::Day,
    keyed::{BookRefusal, EditRefusal},
    postings::decode,
    registry::Registry,
};
use minidlt_core::{
    decimal::Decimal,
    limits::CLOCK_WINDOW_MILLIS,
    types::{Hash, Height, Name, Timestamp},
};
use minidlt_state::{self as state, StateError, StateReader};

/// What the state has of each closing. It holds from the block after its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Closing {
    pub through: Day,
    pub transaction: Hash,
    pub height: Height,
    /// The time of its block.
    pub created: Timestamp,
}

impl Closing {
    pub fn new(through: Day, transaction: Hash, height: Height, created: Timestamp) -> Self {
        Self { through, transaction, height, created }
    }

    pub fn key(book: &Name, through: Day) -> String {
        format!("closing/{book}/{through}")
    }

    /// The one that closed this day. `None` while that is open.
    pub fn of_day(
        reader: &(impl StateReader + ?Sized),
        book: &Name,
        day: Day,
    ) -> Result<Option<Self>, StateError> {
        let end = format!("closing/{book}/~");
        let mut rows =
            state::range(reader, u64::MAX, Self::key(book, day).as_bytes(), end.as_bytes(), 1)?;
        rows.pop().and_then(|(_, value)| value).as_deref().map(decode).transpose()
    }

    /// The first day from this one on that was open in a block.
    pub fn first_open_day(
        reader: &(impl StateReader + ?Sized),
        book: &Name,
        mut day: Day,
        block: Height,
    ) -> Result<Day, StateError> {
        while let Some(closing) =
            Self::of_day(reader, book, day)?.filter(|closing| closing.height < block)
        {
            day = closing.through.next();
        }
        Ok(day)
    }
}

/// The earliest time of a block that can post an amount with a later value date. An author's clock
/// may be ahead.
pub fn first_commit_after(day: Day) -> Timestamp {
    Timestamp::from_millis(day.start().millis().saturating_sub(CLOCK_WINDOW_MILLIS))
}

impl Transfer {
    /// The last closed day of its book, if its date is closed.
    fn closed_through(&self, registry: &Registry) -> Option<Day> {
        let date = self.date?;
        registry.books.get(&self.book)?.closed_through.filter(|closed| date <= *closed)
    }

    pub(crate) fn check_open(&self, registry: &Registry) -> Result<(), EditRefusal> {
        let Some((date, through)) = self.date.zip(self.closed_through(registry)) else {
            return Ok(());
        };
        Err(BookRefusal::ClosedDate { book: self.book.clone(), date, through }.into())
    }

    /// `created` is the time of its transaction.
    pub(crate) fn check_due(&self, created: Timestamp) -> Result<(), EditRefusal> {
        let future =
            self.date.filter(|date| self.amount > Decimal::ZERO && *date > Day::of(created).next());
        future.map_or(Ok(()), |date| Err(BookRefusal::FutureDate(date).into()))
    }

    /// Moves a closed date to the first open day. Only an agreed step has such a date.
    pub fn defer(&mut self, registry: &Registry) {
        if let Some(closed) = self.closed_through(registry) {
            self.defer_to(closed.next());
        }
    }

    pub fn defer_to(&mut self, first_open: Day) {
        self.date = self.date.map(|date| date.max(first_open));
    }
}

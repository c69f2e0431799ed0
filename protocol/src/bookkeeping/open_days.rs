//! The value dates to which a committed block could post. The state has all closings, so a node
//! comes to the same answer whenever it asks.

use std::collections::BTreeMap;

use super::{extract::Extract, view::Bookkeeping};
use crate::{
    books::{Closing, Transfer, first_commit_after},
    day::Day,
    keyed::Moment,
    registry::Registry,
    state::{StateError, StateReader},
    types::Name,
};

pub(super) struct OpenDays<'a> {
    ledger: &'a dyn StateReader,
    registry: &'a Registry,
    block: Moment,
    /// By book.
    known: BTreeMap<Name, OpenDay>,
}

#[derive(Clone, Copy)]
struct OpenDay {
    day: Day,
    /// Whether the day before it is known to be closed.
    is_first: bool,
}

impl<'a> OpenDays<'a> {
    pub fn new(books: &Bookkeeping<'a>, block: Moment) -> Self {
        Self { ledger: books.ledger, registry: books.registry, block, known: BTreeMap::new() }
    }

    /// Moves a closed date to the first open day.
    pub fn defer(&mut self, transfer: &mut Transfer) -> Result<(), StateError> {
        if let Some(date) = transfer.date {
            transfer.defer_to(self.first_from(&transfer.book, date)?);
        }
        Ok(())
    }

    /// Whether no line has a closed or a future date. A line does not show whether it takes an
    /// amount back, so the time of the block counts instead of that of its transaction.
    pub fn admit(&mut self, book: &Name, extract: &Extract) -> Result<bool, StateError> {
        let is_dated = self.registry.books.get(book).is_none_or(|it| it.dated);
        for date in extract.lines.iter().filter_map(|line| line.movement.date) {
            let is_future =
                date.previous().is_some_and(|eve| self.block.created < first_commit_after(eve));
            if !is_dated || is_future || self.first_from(book, date)? != date {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn first_from(&mut self, book: &Name, date: Day) -> Result<Day, StateError> {
        if let Some(open) = self.known.get(book).filter(|open| open.is_first || open.day <= date) {
            return Ok(date.max(open.day));
        }
        let day = Closing::first_open_day(self.ledger, book, date, self.block.height)?;
        self.known.insert(book.clone(), OpenDay { day, is_first: day > date });
        Ok(day)
    }
}

//! Value dates and closings.

use minidlt_protocol::{calendar::DAY_MILLIS, day::Day, types::Timestamp};

use super::Generator;
use crate::{
    history::{Action, Request, Transaction},
    model::Model,
    world::World,
};

impl Generator {
    /// So many days after today.
    pub(super) fn day(&self, offset: i64) -> String {
        Day::of(Timestamp::from_millis(
            self.now_millis.saturating_add_signed(offset * DAY_MILLIS as i64),
        ))
        .to_string()
    }

    /// Mostly one that is open and due.
    pub(super) fn value_date(&mut self, model: &Model) -> String {
        let offset = if self.chance(5) { 2 } else { self.one_of([-4, -3, -2, -1, -1, 0, 0, 1]) };
        let day = self.day(offset);
        let is_closed = model.definitions.closed.values().any(|last| day <= *last);
        if is_closed && self.chance(80) { self.day(0) } else { day }
    }

    pub(super) fn pass_day(&mut self, _: &World, model: &Model) -> Option<Action> {
        let has_dates = model.definitions.books.values().any(|book| book.dated);
        has_dates.then(|| Action::Wait { hours: self.one_of([16, 24, 24, 48]) })
    }

    pub(super) fn close(&mut self, _: &World, model: &Model) -> Option<Action> {
        let book = self.pick(model.definitions.books.keys())?;
        let offset = self.one_of([-3, -2, -1, -1, -1, 0]);
        let Transaction { author, request, .. } = self.closing(book, self.day(offset), model)?;
        Some(self.submit(author, request))
    }

    /// A payment is signed, and then its day is closed.
    pub(super) fn close_before_payment(&mut self, _: &World, model: &Model) -> Option<Action> {
        let dated = model.definitions.types["payment"]
            .keyed
            .moves
            .iter()
            .find(|rule| rule.date.is_some())?;
        let (payment, content) = self.next_payment(model)?;
        let closing = self.closing(&dated.book, content.text("/day")?.into(), model)?;
        self.race(payment, closing)
    }

    /// Rarely one that the book does not allow.
    fn closing(&mut self, book: &str, through: String, model: &Model) -> Option<Transaction> {
        let officer = self.officer(book, model);
        let is_open =
            model.definitions.is_dated(book) && !model.definitions.is_closed(book, &through);
        if !(officer.is_some() && is_open && through < self.day(0)) && self.chance(90) {
            return None;
        }
        let author =
            officer.filter(|_| self.chance(70)).unwrap_or_else(|| self.organisation(model));
        Some(Transaction::new(
            self.person(author),
            Request::CloseBook { book: book.into(), through },
        ))
    }
}

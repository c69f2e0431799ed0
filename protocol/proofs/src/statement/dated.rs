//! Checks what the proof of a balance says by value date.

use super::{BalanceSpan, DatedProof, StatementError, ensure, roots::Roots};
use crate::{
    proven::ProvenEntry,
    value_dates::{DatedPeriod, DayEnd, unreserved},
};
use minidlt_core::{
    codec,
    decimal::Decimal,
    limits::MAX_FRAME_BYTES,
    types::{Name, Timestamp},
};
use minidlt_rules::{
    books::{Balance, Closing, Movement},
    registry::Book,
};

pub(super) struct DatedCheck {
    pub period: DatedPeriod,
    stated_opening: Decimal,
    /// What the postings so far make of it.
    opening: Decimal,
    /// The stated opening balance, plus the lines so far.
    closing: Decimal,
}

impl DatedCheck {
    /// `early` is the balance before the first posting of the proof.
    pub fn new(
        proof: &DatedProof,
        span: &BalanceSpan,
        book: &Book,
        early: Decimal,
        roots: &Roots,
    ) -> Result<Self, StatementError> {
        let day = proof.value_date;
        let closing =
            proof.closing.as_ref().map(|proven| closing(proven, &span.book, roots)).transpose()?;
        match closing {
            Some(closing) => {
                ensure(day <= closing.through, "its closing is that of an earlier day")?
            }
            None => ensure(book.closed_through < Some(day), "it lacks the closing of its day")?,
        }
        let period = span.period(DayEnd { day, closing }).map_err(StatementError::Part)?;
        Ok(Self { period, stated_opening: proof.opening, opening: early, closing: proof.opening })
    }

    /// Returns the balance after a movement, if that is a line of the statement.
    pub fn add(
        &mut self,
        movement: &Movement,
        committed: Timestamp,
    ) -> Result<Option<Balance>, StatementError> {
        let added =
            |sum: Decimal| sum.checked_add(movement.amount).map_err(|_| StatementError::Records);
        if self.period.opens_with(movement, committed) {
            self.opening = added(self.opening)?;
        }
        if !self.period.lists(movement, committed) {
            return Ok(None);
        }
        self.closing = added(self.closing)?;
        Ok(Some(unreserved(self.closing)))
    }

    /// Returns the opening and the closing balance.
    pub fn end(self) -> Result<[Balance; 2], StatementError> {
        ensure(self.opening == self.stated_opening, "its balance is not the sum of its movements")?;
        Ok([self.opening, self.closing].map(unreserved))
    }
}

fn closing(proven: &ProvenEntry, book: &Name, roots: &Roots) -> Result<Closing, StatementError> {
    let value = proven.value.as_ref().ok_or(StatementError::Part("there is no such closing"))?;
    let closing: Closing = codec::decode(&value.0, MAX_FRAME_BYTES)?;
    roots.value(&Closing::key(book, closing.through), proven)?;
    Ok(closing)
}

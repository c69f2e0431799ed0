//! The statement of an account by value date. Its lines are in the order of commits.
//!
//! The last movement may be dated before the first line. So both balances are summed before any
//! line is given.

use serde::{Deserialize, Serialize};

use super::PageLimits;
use crate::{
    books::{BalanceId, BookTable},
    decimal::Decimal,
    keyed::Moment,
    state::{StateError, StateReader},
    statement::AccountMovement,
    value_dates::{DatedPeriod, DaySum, unreserved},
};

#[derive(Debug, Default)]
pub struct DatedPage {
    /// If so, it has nothing but `next`.
    pub is_summing: bool,
    pub opening: Decimal,
    pub closing: Decimal,
    pub movements: Vec<AccountMovement>,
    pub next: Option<DatedPlace>,
}

/// Where a page begins.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct DatedPlace {
    opening: DaySum,
    closing: DaySum,
    posting: u64,
    /// Among the movements of that posting.
    position: usize,
    /// The balance after the lines so far. `None` before the first.
    balance: Option<Decimal>,
}

impl DatedPage {
    pub fn read(
        books: &dyn StateReader,
        moment: Moment,
        id: &BalanceId,
        period: DatedPeriod,
        begin: Option<DatedPlace>,
        limits: PageLimits,
    ) -> Result<Self, StateError> {
        let Some(entry) = BookTable::at(books, moment).entry(id)? else {
            return Ok(Self::default());
        };
        let postings = period.postings(books, id, &entry)?;
        let mut place = match begin {
            Some(place) => place,
            None => DatedPlace {
                opening: period.begin_opening(books, id, &entry)?,
                closing: period.end.begin(books, id, &entry)?,
                posting: postings.start,
                position: 0,
                balance: None,
            },
        };

        let mut budget = limits.scanned_movements;
        let opening = period.advance_opening(books, id, &mut place.opening, &mut budget)?;
        let closing = period.end.advance(books, id, &mut place.closing, &mut budget)?;
        let Some((opening, closing)) = opening.zip(closing) else {
            return Ok(Self { is_summing: true, next: Some(place), ..Self::default() });
        };

        let mut page = Self { opening, closing, ..Self::default() };
        while place.posting < postings.end && budget > 0 {
            let (posting, movements) = id.movements(books, place.posting)?;
            budget = budget.saturating_sub(movements.len());
            let unread = movements.into_iter().enumerate().skip(place.position);
            for (position, movement) in
                unread.filter(|(_, movement)| period.lists(movement, posting.created))
            {
                if page.movements.len() == limits.rows {
                    return Ok(Self { next: Some(DatedPlace { position, ..place }), ..page });
                }
                let after = place.balance.unwrap_or(opening).checked_add(movement.amount);
                let after = unreserved(after.map_err(|_| StateError(format!("{id} overflows")))?);
                place.balance = Some(after.balance);
                let line = AccountMovement::new(movement, posting.height, posting.created, after);
                page.movements.push(line);
            }
            place.posting += 1;
            place.position = 0;
        }
        Ok(Self { next: (place.posting < postings.end).then_some(place), ..page })
    }
}

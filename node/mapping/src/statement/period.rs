//! What a statement says about its account as a whole.

use minidlt_core::decimal::Decimal;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::error::excerpt;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Booking {
    /// It is the same in each statement of the account.
    pub(super) id: String,
    pub(super) amount: Decimal,
    #[serde(skip)]
    pub(super) currency: String,
    #[serde(skip)]
    pub(super) has_reference: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Balance {
    pub amount: Decimal,
    pub currency: String,
    pub day: String,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Balances {
    pub(super) account: String,
    pub(super) opening: Balance,
    pub(super) closing: Balance,
}

impl Balances {
    /// `None` unless the statement has both, in one currency.
    pub fn of(stated: Map<String, Value>) -> Option<Self> {
        let balances: Self = serde_json::from_value(stated.into()).ok()?;
        (balances.opening.currency == balances.closing.currency).then_some(balances)
    }
}

/// The balances and bookings of one statement, by which it is compared with others.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Period {
    pub(super) file: String,
    /// Its number among the statements of its account.
    pub(super) sequence: Option<u64>,
    pub(super) balances: Balances,
    pub(super) bookings: Vec<Booking>,
}

impl Period {
    pub(super) fn new(
        file: &str,
        sequence: Option<u64>,
        balances: Balances,
        mut bookings: Vec<Booking>,
    ) -> Self {
        bookings.retain(|booking| booking.currency == balances.closing.currency);
        Self { file: file.into(), sequence, balances, bookings }
    }

    /// Says how its entries differ from its balances, if they do.
    pub(super) fn mismatch(&self) -> Option<String> {
        let Balances { opening, closing, .. } = &self.balances;
        let reached = sum(opening.amount, &self.bookings)?;
        (reached != closing.amount).then(|| {
            format!(
                "its entries lead from {} to {reached} {}, but it closes with {}",
                opening.amount,
                excerpt(&closing.currency),
                closing.amount
            )
        })
    }
}

/// `None` if it has too many digits.
pub(super) fn sum<'a>(
    start: Decimal,
    bookings: impl IntoIterator<Item = &'a Booking>,
) -> Option<Decimal> {
    bookings.into_iter().try_fold(start, |sum, booking| sum.checked_add(booking.amount).ok())
}

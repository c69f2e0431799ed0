//! Finds what is missing between the statements of an account.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_core::decimal::Decimal;

use super::period::{Balance, Balances, Period, sum};
use crate::error::excerpt;

/// Returns a sentence for each gap. The statements may overlap, and come in any order.
pub fn gaps(periods: &[Period]) -> Vec<String> {
    let mut accounts: BTreeMap<_, Vec<&Period>> = BTreeMap::new();
    for period in periods {
        let Balances { account, closing, .. } = &period.balances;
        accounts.entry([account, &closing.currency]).or_default().push(period);
    }
    accounts.into_values().flat_map(gaps_of_account).collect()
}

fn gaps_of_account(mut periods: Vec<&Period>) -> Vec<String> {
    periods.sort_by_key(|period| &period.balances.opening.day);
    let gaps = gaps_between_days(&periods);
    if !gaps.is_empty() {
        return gaps;
    }
    difference_in_total(&periods).into_iter().collect()
}

/// The statements that close on the latest day so far. Nothing tells their order within that day.
#[derive(Default)]
struct End<'a> {
    last: Option<&'a Period>,
    amounts: BTreeSet<Decimal>,
}

impl<'a> End<'a> {
    fn extend(&mut self, period: &'a Period) {
        let closing = &period.balances.closing;
        let day = self.last.map(|last| &last.balances.closing.day);
        if day < Some(&closing.day) {
            self.amounts.clear();
        }
        if day <= Some(&closing.day) {
            self.amounts.insert(closing.amount);
            self.last = Some(period);
        }
    }
}

fn gaps_between_days(periods: &[&Period]) -> Vec<String> {
    let mut gaps = Vec::new();
    let mut end = End::default();
    for next in
        periods.chunk_by(|one, other| one.balances.opening.day == other.balances.opening.day)
    {
        let opening = &next[0].balances.opening;
        let continues =
            next.iter().any(|period| end.amounts.contains(&period.balances.opening.amount));
        if let Some(last) = end.last
            && last.balances.closing.day < opening.day
            && !continues
        {
            gaps.push(format!(
                "there is a gap in the account {}: {} closes with {}, and {} opens with {}; load \
                 the statements between them",
                excerpt(&last.balances.account),
                last.file,
                described(&last.balances.closing),
                next[0].file,
                described(opening)
            ));
        }
        next.iter().for_each(|period| end.extend(period));
    }
    gaps
}

/// Finds a gap within a day, and equal entries that were counted too seldom or too often.
fn difference_in_total(periods: &[&Period]) -> Option<String> {
    let bookings = periods.iter().flat_map(|period| &period.bookings);
    let distinct: BTreeMap<_, _> = bookings.map(|booking| (&booking.id, booking)).collect();
    let total = sum(Decimal::ZERO, distinct.into_values())?;

    let mut end = End::default();
    periods.iter().for_each(|period| end.extend(period));

    // Any statement of the first day may be the earliest.
    let first = &periods[0].balances;
    let earliest =
        periods.iter().take_while(|period| period.balances.opening.day == first.opening.day);
    let mut reached =
        earliest.filter_map(|period| period.balances.opening.amount.checked_add(total).ok());
    if reached.any(|amount| end.amounts.contains(&amount)) {
        return None;
    }

    Some(format!(
        "the bookings of the account {} do not lead from {} to {}; a part of a day is missing, or \
         entries without the bank's reference cannot be told apart, so load whole days only",
        excerpt(&first.account),
        described(&first.opening),
        described(&end.last?.balances.closing)
    ))
}

fn described(Balance { amount, currency, day }: &Balance) -> String {
    format!("{amount} {} on {day}", excerpt(currency))
}

//! Finds what is missing between the statements of an account, and refuses a load that lacks it.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_core::decimal::Decimal;
use serde::{Deserialize, Serialize};

use super::period::{Balance, Balances, Period, sum};
use crate::error::excerpt;

/// Limit: most doubts that a refusal of statements lists.
const MAX_DOUBTS: usize = 20;

/// What a statement contributes to the verdict on its load.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Evidence {
    Period(Box<Period>),
    /// A doubt that no other file can remove.
    Doubt(String),
}

/// Refuses the statements of a load unless they add up. They may overlap, and come in any order. The
/// error says each doubt; the caller adds how its user can accept them.
pub fn check_statements(evidence: &[Evidence]) -> Result<(), String> {
    let mut doubts = Vec::new();
    let mut by_balances: BTreeMap<&Balances, Vec<&Period>> = BTreeMap::new();
    for one in evidence {
        match one {
            Evidence::Period(period) => {
                by_balances.entry(&period.balances).or_default().push(period)
            }
            Evidence::Doubt(doubt) => doubts.push(doubt.clone()),
        }
    }

    let mut periods = Vec::new();
    for alike in by_balances.into_values() {
        let (whole, parts): (Vec<_>, Vec<_>) =
            alike.into_iter().partition(|period| period.mismatch().is_none());
        if let Some(joined) = join(&parts, &whole) {
            match joined.mismatch() {
                Some(mismatch) => doubts.push(format!(
                    "{}: {mismatch}; it is only a part, so load it together with the rest",
                    joined.file
                )),
                None => periods.push(joined),
            }
        }
        periods.extend(whole.into_iter().cloned());
    }

    doubts.extend(gaps(&periods));
    doubts.dedup();
    doubts.truncate(MAX_DOUBTS);
    if doubts.is_empty() { Ok(()) } else { Err(doubts.join("; ")) }
}

/// Joins the pages that each repeat the balances of their whole statement.
fn join(parts: &[&Period], whole: &[&Period]) -> Option<Period> {
    let first = *parts.first()?;
    let bookings = parts.iter().chain(whole).flat_map(|period| &period.bookings);
    let distinct: BTreeMap<_, _> = bookings.map(|booking| (&booking.id, booking)).collect();
    Some(Period { bookings: distinct.into_values().cloned().collect(), ..first.clone() })
}

/// Returns a sentence for each gap.
fn gaps(periods: &[Period]) -> Vec<String> {
    let mut accounts: BTreeMap<_, Vec<&Period>> = BTreeMap::new();
    for period in periods {
        let Balances { account, closing, .. } = &period.balances;
        accounts.entry([account, &closing.currency]).or_default().push(period);
    }
    accounts.into_values().flat_map(gaps_of_account).collect()
}

/// The statements that close on the latest day so far. Nothing tells their order within that day.
#[derive(Default)]
struct End<'a> {
    last: Option<&'a Period>,
    amounts: BTreeSet<Decimal>,
    /// The highest of their numbers.
    sequence: Option<u64>,
}

impl<'a> End<'a> {
    fn extend(&mut self, period: &'a Period) {
        let closing = &period.balances.closing;
        let day = self.last.map(|last| &last.balances.closing.day);
        if day < Some(&closing.day) {
            self.amounts.clear();
            self.sequence = None;
        }
        if day <= Some(&closing.day) {
            self.amounts.insert(closing.amount);
            self.sequence = self.sequence.max(period.sequence);
            self.last = Some(period);
        }
    }
}

fn gaps_of_account(mut periods: Vec<&Period>) -> Vec<String> {
    periods.sort_by_key(|period| &period.balances.opening.day);

    let mut gaps = Vec::new();
    let mut end = End::default();
    let mut unbroken = Vec::new();
    for next in
        periods.chunk_by(|one, other| one.balances.opening.day == other.balances.opening.day)
    {
        if let Some(gap) = gap_between(&end, next) {
            gaps.extend(difference_in_total(&unbroken));
            gaps.push(gap);
            unbroken.clear();
        }
        next.iter().for_each(|period| end.extend(period));
        unbroken.extend(next);
    }
    gaps.extend(difference_in_total(&unbroken));
    gaps
}

/// `next` are the statements that open on the next day.
fn gap_between(end: &End<'_>, next: &[&Period]) -> Option<String> {
    let last = end.last?;
    let opening = &next[0].balances.opening;
    let continues = next.iter().any(|period| end.amounts.contains(&period.balances.opening.amount));
    if opening.day <= last.balances.closing.day {
        return None;
    }
    if continues {
        return skipped_numbers(end, next);
    }

    Some(format!(
        "there is a gap in the account {}: {} closes with {}, and {} opens with {}; load the \
         statements between them",
        excerpt(&last.balances.account),
        last.file,
        described(&last.balances.closing),
        next[0].file,
        described(opening)
    ))
}

/// The balances hide a missing statement whose entries cancel out, as in a cash pool.
fn skipped_numbers(end: &End<'_>, next: &[&Period]) -> Option<String> {
    let last = end.last?;
    let before = end.sequence?;
    let first = next.iter().min_by_key(|period| period.sequence)?;
    let after = first.sequence?;
    if after.saturating_sub(before) <= 1 {
        return None;
    }

    Some(format!(
        "there may be a gap in the account {}: statement {after} in {} follows statement {before}; \
         load the statements between them",
        excerpt(&last.balances.account),
        first.file
    ))
}

/// Finds a gap within a day, and equal entries that were counted too seldom or too often.
fn difference_in_total(periods: &[&Period]) -> Option<String> {
    let bookings = periods.iter().flat_map(|period| &period.bookings);
    let distinct: BTreeMap<_, _> = bookings.map(|booking| (&booking.id, booking)).collect();
    let total = sum(Decimal::ZERO, distinct.into_values())?;

    let mut end = End::default();
    periods.iter().for_each(|period| end.extend(period));
    let first = &periods.first()?.balances;
    let last = &end.last?.balances;

    let opening_on = |day: &str| -> BTreeSet<_> {
        let openings = periods.iter().map(|period| &period.balances.opening);
        openings.filter(|opening| opening.day == day).map(|opening| opening.amount).collect()
    };
    let closings = periods.iter().map(|period| &period.balances.closing);
    let closings = closings.filter(|closing| closing.day == first.opening.day);
    let first_closings = closings.map(|closing| closing.amount).collect();
    let starts = outermost(&opening_on(&first.opening.day), &first_closings);
    let ends = outermost(&end.amounts, &opening_on(&last.closing.day));

    let mut reached = starts.iter().filter_map(|start| start.checked_add(total).ok());
    if reached.any(|amount| ends.contains(&amount)) {
        return None;
    }
    Some(format!(
        "the bookings of the account {} do not lead from {} to {}; a part of a day is missing, or \
         equal entries in different files cannot be told apart, so export whole days as one file",
        excerpt(&first.account),
        described(&first.opening),
        described(&last.closing)
    ))
}

/// Leaves out the balances at which two statements of a day meet, unless none would remain.
fn outermost(balances: &BTreeSet<Decimal>, others: &BTreeSet<Decimal>) -> BTreeSet<Decimal> {
    let rest = balances - others;
    if rest.is_empty() { balances.clone() } else { rest }
}

fn described(Balance { amount, currency, day }: &Balance) -> String {
    format!("{amount} {} on {day}", excerpt(currency))
}

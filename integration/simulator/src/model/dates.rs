//! Value dates and closings. A day is text such as `2030-01-01`, which sorts as the calendar does.

use std::collections::BTreeMap;

use super::{
    balances::{Account, Flows, Route},
    definitions::Definitions,
    fields::Amount,
    record::Origin,
    terms::{Breach, Transition},
};

/// What each account of a dated book has gained on each day. Nothing in it is zero, or a control.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Turnover(pub BTreeMap<Account, BTreeMap<String, Amount>>);

impl Turnover {
    pub fn add(&mut self, account: &Account, day: &str, amount: Amount) {
        if amount == 0 || account.is_control() {
            return;
        }
        let days = self.0.entry(account.clone()).or_default();
        *days.entry(day.into()).or_default() += amount;
        days.retain(|_, sum| *sum != 0);
        if days.is_empty() {
            self.0.remove(account);
        }
    }

    pub(super) fn apply(&mut self, flows: &Flows, origin: &Origin) {
        for (route, flow) in
            flows.iter().filter(|(route, _)| origin.definitions.is_dated(&route.book))
        {
            let day = origin.value_date(route).unwrap_or_else(|| origin.day.clone());
            route
                .sides(*flow)
                .for_each(|(account, change)| self.add(&account, &day, change.posted));
        }
    }

    pub fn through<'a>(
        &'a self,
        account: &Account,
        last: &'a str,
    ) -> impl Iterator<Item = (&'a String, &'a Amount)> + use<'a> {
        self.0.get(account).into_iter().flatten().take_while(move |(day, _)| day.as_str() <= last)
    }
}

impl Definitions {
    pub fn is_dated(&self, book: &str) -> bool {
        self.books.get(book).is_some_and(|book| book.dated)
    }

    pub fn is_closed(&self, book: &str, day: &str) -> bool {
        self.closed.get(book).is_some_and(|last| day <= last.as_str())
    }
}

impl Origin {
    pub(super) fn is_too_early_for(&self, route: &Route) -> bool {
        route.date > day_after(&self.signed_day)
    }

    /// The date with which it posts on a route. `None` stands for the day of its block.
    pub fn value_date(&self, route: &Route) -> Option<String> {
        let written = route.date.clone()?;
        let first_open = self.definitions.closed.get(&route.book).and_then(|last| day_after(last));
        first_open.max(Some(written))
    }
}

impl Transition<'_> {
    /// No signature can foresee a closing, so those of `definitions` count.
    pub fn check_dates(&self, definitions: &Definitions) -> Result<(), Breach> {
        if definitions.books.values().all(|book| !book.dated) {
            return Ok(());
        }
        for (route, change) in self.change() {
            let Some(date) = route.date.as_ref().filter(|_| change.posted != 0) else { continue };
            if change.posted > 0 && self.after.origin.is_too_early_for(&route) {
                return Err(Breach::FutureDate);
            }
            if definitions.is_closed(&route.book, date) && !self.is_agreed_step() {
                return Err(Breach::ClosedDate);
            }
        }
        Ok(())
    }
}

/// No history reaches 2100, which has no leap day.
fn day_after(day: &str) -> Option<String> {
    let numbers: Vec<_> = day.split('-').filter_map(|number| number.parse::<u32>().ok()).collect();
    let [year, month, day] = numbers[..] else { return None };
    let length = match month {
        2 => 28 + u32::from(year.is_multiple_of(4)),
        4 | 6 | 9 | 11 => 30,
        _ => 31,
    };
    Some(match month {
        _ if day < length => format!("{year}-{month:02}-{:02}", day + 1),
        12 => format!("{}-01-01", year + 1),
        _ => format!("{year}-{:02}-01", month + 1),
    })
}

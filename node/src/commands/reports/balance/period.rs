//! `--through`: the last day of an account statement, counted as its book counts.

use minidlt_protocol::{books::Control, day::Day, registry::Book};

use crate::say;

#[derive(Debug, Clone, Copy, clap::Args)]
pub struct Through {
    /// Last day of the period, in UTC; a dated book then counts by value date, and any other by
    /// time of booking
    #[arg(long, value_name = "DAY", conflicts_with_all = ["until", "value_date"])]
    through: Option<Day>,
}

/// At most one of the two is given.
#[derive(Debug, Clone, Copy, Default)]
pub struct LastDay {
    pub by_value_date: Option<Day>,
    pub by_booking: Option<Day>,
}

impl Through {
    /// The book is `None` if it is unknown, which the node then explains.
    pub fn resolve(self, book: Option<&Book>, control: Option<Control>) -> LastDay {
        if has_value_dates(book, control) {
            LastDay { by_value_date: self.through, ..LastDay::default() }
        } else {
            LastDay { by_booking: self.through, ..LastDay::default() }
        }
    }
}

/// Warns that the figure for a time of booking is not what is owed for that day.
pub fn warn_of_booking_time(book: Option<&Book>, control: Option<Control>) {
    if has_value_dates(book, control) {
        say::warn(
            "the book has value dates, but this counts by time of booking; for what is owed for a \
             period, end it with --through DAY",
        );
    }
}

/// Limits and freezes have none.
fn has_value_dates(book: Option<&Book>, control: Option<Control>) -> bool {
    book.is_some_and(|it| it.dated) && control.is_none()
}

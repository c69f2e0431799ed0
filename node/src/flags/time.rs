//! Flags that take a time. A date is the end of its day for balances, and its start for all else,
//! so commands say which moment they took.

use minidlt_protocol::{
    calendar::{is_date, parse_time},
    day::Day,
    types::{Height, Timestamp},
};
use minidlt_wire::RecordQuery;

use crate::say;

/// No chain is so long, and no time so early, in seconds or milliseconds.
const FIRST_TIME: u64 = 1_000_000_000;

/// A flag's value, and how it was written.
#[derive(Debug, Clone)]
pub struct Given<T> {
    pub value: T,
    pub text: String,
}

impl<T> Given<T> {
    /// For a date, says that `flag` means its start.
    pub fn note_start_of_day(&self, flag: &str) {
        let day = &self.text;
        if is_date(day) {
            say::note(format_args!(
                "{flag} {day} means the start of that day, {day}T00:00:00Z; to include the day, \
                 write {day}T23:59:59.999Z"
            ));
        }
    }

    /// For a date, says that `flag` means its end.
    pub fn note_end_of_day(&self, flag: &str) {
        let day = &self.text;
        if is_date(day) {
            say::note(format_args!("{flag} {day} means the end of that day, {day}T23:59:59.999Z"));
        }
    }
}

/// Returns the last millisecond of a day in UTC.
pub fn end_of(day: Day) -> Timestamp {
    Timestamp::from_millis(day.next().start().millis() - 1)
}

/// Parses a time. 0 and 1 stand for the beginning; another small number was meant as a day or a
/// height.
pub fn time(text: &str) -> Result<Timestamp, String> {
    match text.parse() {
        Ok(2..FIRST_TIME) => {
            Err("as milliseconds, this is in 1970; write a date such as 2026-12-22".into())
        }
        _ => parse_time(text),
    }
}

pub fn given_time(text: &str) -> Result<Given<Timestamp>, String> {
    Ok(Given { value: time(text)?, text: text.into() })
}

/// Parses a height or a time.
pub fn moment(text: &str) -> Result<Given<RecordQuery>, String> {
    let value = match text.parse() {
        Ok(height @ ..FIRST_TIME) => RecordQuery { height: Some(Height::new(height)), time: None },
        _ => RecordQuery { height: None, time: Some(parse_time(text)?) },
    };
    Ok(Given { value, text: text.into() })
}
